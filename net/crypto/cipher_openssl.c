/*
 * The cipher by OpenSSL's libcrypto. Only create() allocates, so the later calls fail only through a bug.
 */
#include "core/base/check.h"
#include "net/crypto/cipher_inside.h"

#include <limits.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct {
    typeof(EVP_CIPHER_CTX_new) *create;
    typeof(EVP_CIPHER_CTX_free) *destroy;
    typeof(EVP_CIPHER_CTX_ctrl) *control;
    typeof(EVP_CipherInit_ex) *init;
    typeof(EVP_CipherUpdate) *update;
    typeof(EVP_CipherFinal_ex) *finalize;
    OSSL_LIB_CTX *library_context; /* our own: the default one has the application's providers and properties */
    EVP_CIPHER *algorithm;
} openssl;

/* As EVP_CipherInit_ex() numbers them. */
enum direction { DIRECTION_OPEN = 0, DIRECTION_SEAL = 1 };

struct openssl_cipher {
    struct cipher cipher;
    EVP_CIPHER_CTX *context;
};

static EVP_CIPHER_CTX *context_of(struct cipher *cipher)
{
    return ((struct openssl_cipher *)cipher)->context;
}

static bool load(char why[CIPHER_WHY_BYTES])
{
    typeof(OPENSSL_init_crypto) *init_library;
    typeof(OSSL_LIB_CTX_new) *create_library_context;
    typeof(EVP_CIPHER_fetch) *fetch;
    const struct cipher_import imports[] = {{"OPENSSL_init_crypto", &init_library},
                                            {"OSSL_LIB_CTX_new", &create_library_context},
                                            {"EVP_CIPHER_fetch", &fetch},
                                            {"EVP_CIPHER_CTX_new", &openssl.create},
                                            {"EVP_CIPHER_CTX_free", &openssl.destroy},
                                            {"EVP_CIPHER_CTX_ctrl", &openssl.control},
                                            {"EVP_CipherInit_ex", &openssl.init},
                                            {"EVP_CipherUpdate", &openssl.update},
                                            {"EVP_CipherFinal_ex", &openssl.finalize}};
    char file[32];
    snprintf(file, sizeof file, "libcrypto.so.%d", OPENSSL_SHLIB_VERSION);
    if (!cipher_import(file, imports, sizeof imports / sizeof imports[0], why))
        return false;
    /* No clean-up at exit: other threads, or the program's own exit handlers, may still use a handle then. */
    uint64_t options = OPENSSL_INIT_NO_ATEXIT;
    /* The system's openssl.cnf may load modules that are linked with another libcrypto. */
    if (cipher_is_bundled((uintptr_t)init_library))
        options |= OPENSSL_INIT_NO_LOAD_CONFIG;
    if (!openssl.library_context && init_library(options, NULL))
        openssl.library_context = create_library_context();
    if (openssl.library_context)
        openssl.algorithm = fetch(openssl.library_context, "AES-256-GCM", NULL);
    if (!openssl.algorithm)
        snprintf(why, CIPHER_WHY_BYTES, "it offers no AES-256-GCM");
    return openssl.algorithm != NULL;
}

static void destroy(struct cipher *cipher)
{
    openssl.destroy(context_of(cipher)); /* wipes the key */
    free(cipher);
}

static struct cipher *create(void)
{
    struct openssl_cipher *own = malloc(sizeof *own);
    if (!own)
        return NULL;
    *own = (struct openssl_cipher){{&cipher_openssl}, openssl.create()};
    if (own->context && openssl.init(own->context, openssl.algorithm, NULL, NULL, NULL, DIRECTION_SEAL))
        return &own->cipher;
    destroy(&own->cipher);
    return NULL;
}

static void set_key(struct cipher *cipher, const uint8_t key[CIPHER_KEY_BYTES])
{
    CHECK(openssl.init(context_of(cipher), NULL, NULL, key, NULL, DIRECTION_SEAL));
}

/* Without `to`, the bytes are only authenticated. */
static void update(EVP_CIPHER_CTX *context, uint8_t *to, const uint8_t *from, size_t bytes)
{
    int written_bytes;
    CHECK(bytes <= INT_MAX);
    if (bytes > 0)
        CHECK(openssl.update(context, to, &written_bytes, from, (int)bytes));
}

static void run(EVP_CIPHER_CTX *context, enum direction direction, const struct cipher_message *message)
{
    CHECK(openssl.init(context, NULL, NULL, NULL, message->nonce, (int)direction));
    update(context, NULL, message->extra.at, message->extra.bytes);
    for (unsigned i = 0; i < message->piece_count; i++)
        update(context, message->pieces[i].to, message->pieces[i].from, message->pieces[i].bytes);
}

static bool finalize(EVP_CIPHER_CTX *context)
{
    uint8_t rest[EVP_MAX_BLOCK_LENGTH]; /* GCM leaves none */
    int rest_bytes;
    return openssl.finalize(context, rest, &rest_bytes) > 0;
}

static void seal_message(struct cipher *cipher, const struct cipher_message *message, uint8_t tag[CIPHER_TAG_BYTES])
{
    EVP_CIPHER_CTX *context = context_of(cipher);
    run(context, DIRECTION_SEAL, message);
    CHECK(finalize(context));
    CHECK(openssl.control(context, EVP_CTRL_AEAD_GET_TAG, CIPHER_TAG_BYTES, tag) > 0);
}

static bool open_message(struct cipher *cipher, const struct cipher_message *message,
                         const uint8_t tag[CIPHER_TAG_BYTES])
{
    EVP_CIPHER_CTX *context = context_of(cipher);
    uint8_t expected[CIPHER_TAG_BYTES];
    memcpy(expected, tag, sizeof expected);
    run(context, DIRECTION_OPEN, message);
    CHECK(openssl.control(context, EVP_CTRL_AEAD_SET_TAG, CIPHER_TAG_BYTES, expected) > 0);
    return finalize(context);
}

const struct cipher_library cipher_openssl = {"openssl", load, create, set_key, destroy, seal_message, open_message};
