/*
 * The cipher by libipsec-mb, which uses the wide AES instructions. It is optional at build time and at run time.
 */
#include "net/crypto/cipher_inside.h"

#include <stdio.h>

#ifdef AREG_HAS_IPSEC_MB

#include <intel-ipsec-mb.h>
#include <sodium/crypto_verify_16.h>
#include <sodium/utils.h>
#include <stdlib.h>

struct direction {
    aes_gcm_enc_dec_t whole;
    aes_gcm_enc_dec_update_t update;
    aes_gcm_enc_dec_finalize_t finalize;
};

/* The functions that the library has chosen for this processor. */
static struct {
    aes_gcm_pre_t expand_key;
    aes_gcm_init_t init;
    struct direction seal;
    struct direction open;
} ipsec;

struct ipsec_cipher {
    struct cipher cipher;
    struct gcm_context_data context;
    alignas(64) struct gcm_key_data key;
};

static void copy_functions(const IMB_MGR *manager)
{
    ipsec.expand_key = manager->gcm256_pre;
    ipsec.init = manager->gcm256_init;
    ipsec.seal = (struct direction){manager->gcm256_enc, manager->gcm256_enc_update, manager->gcm256_enc_finalize};
    ipsec.open = (struct direction){manager->gcm256_dec, manager->gcm256_dec_update, manager->gcm256_dec_finalize};
}

static bool load(char why[CIPHER_WHY_BYTES])
{
    typeof(imb_get_version) *get_version;
    typeof(alloc_mb_mgr) *create_manager;
    typeof(init_mb_mgr_auto) *init_manager;
    typeof(free_mb_mgr) *destroy_manager;
    const struct cipher_import imports[] = {{"imb_get_version", &get_version},
                                            {"alloc_mb_mgr", &create_manager},
                                            {"init_mb_mgr_auto", &init_manager},
                                            {"free_mb_mgr", &destroy_manager}};
    char file[32];
    snprintf(file, sizeof file, "libIPSec_MB.so.%d", IMB_VERSION_NUM >> 16);
    if (!cipher_import(file, imports, sizeof imports / sizeof imports[0], why))
        return false;
    /* The library's structs change between minor versions, although its file name stays. */
    if (get_version() >> 8 != IMB_VERSION_NUM >> 8) {
        snprintf(why, CIPHER_WHY_BYTES, "areg was built for version %s, and another one is installed", IMB_VERSION_STR);
        return false;
    }
    IMB_MGR *manager = create_manager(0);
    if (!manager) {
        snprintf(why, CIPHER_WHY_BYTES, "out of memory");
        return false;
    }
    IMB_ARCH architecture = IMB_ARCH_NONE;
    init_manager(manager, &architecture);
    /* Without AES instructions the library has at best an emulation, which is slower than OpenSSL. */
    const bool is_usable = architecture >= IMB_ARCH_SSE && manager->imb_errno == 0;
    if (is_usable)
        copy_functions(manager);
    else
        snprintf(why, CIPHER_WHY_BYTES, "it does not support this processor");
    destroy_manager(manager);
    return is_usable;
}

static struct cipher *create(void)
{
    struct ipsec_cipher *own = aligned_alloc(alignof(struct ipsec_cipher), sizeof *own);
    if (!own)
        return NULL;
    /* Zeroed, because the library loads whole blocks of the context, which valgrind would report. */
    *own = (struct ipsec_cipher){.cipher = {&cipher_ipsec}};
    return &own->cipher;
}

static void set_key(struct cipher *cipher, const uint8_t key[CIPHER_KEY_BYTES])
{
    ipsec.expand_key(key, &((struct ipsec_cipher *)cipher)->key);
}

static void destroy(struct cipher *cipher)
{
    sodium_memzero(cipher, sizeof(struct ipsec_cipher));
    free(cipher);
}

static void run(struct cipher *cipher, const struct direction *direction, const struct cipher_message *message,
                uint8_t tag[CIPHER_TAG_BYTES])
{
    struct ipsec_cipher *own = (struct ipsec_cipher *)cipher;
    const struct cipher_piece *pieces = message->pieces;
    if (message->piece_count == 1) {
        direction->whole(&own->key, &own->context, pieces->to, pieces->from, pieces->bytes, message->nonce,
                         message->extra.at, message->extra.bytes, tag, CIPHER_TAG_BYTES);
        return;
    }
    ipsec.init(&own->key, &own->context, message->nonce, message->extra.at, message->extra.bytes);
    for (unsigned i = 0; i < message->piece_count; i++)
        if (pieces[i].bytes > 0)
            direction->update(&own->key, &own->context, pieces[i].to, pieces[i].from, pieces[i].bytes);
    direction->finalize(&own->key, &own->context, tag, CIPHER_TAG_BYTES);
}

static void seal_message(struct cipher *cipher, const struct cipher_message *message, uint8_t tag[CIPHER_TAG_BYTES])
{
    run(cipher, &ipsec.seal, message, tag);
}

static bool open_message(struct cipher *cipher, const struct cipher_message *message,
                         const uint8_t tag[CIPHER_TAG_BYTES])
{
    uint8_t computed[CIPHER_TAG_BYTES];
    run(cipher, &ipsec.open, message, computed);
    return crypto_verify_16(computed, tag) == 0;
}

const struct cipher_library cipher_ipsec = {"ipsec-mb", load, create, set_key, destroy, seal_message, open_message};

#else

static bool load(char why[CIPHER_WHY_BYTES])
{
    snprintf(why, CIPHER_WHY_BYTES, "areg was built without it");
    return false;
}

const struct cipher_library cipher_ipsec = {.name = "ipsec-mb", .load = load};

#endif
