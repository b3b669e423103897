#include "net/crypto/bindings.h"
#include "net/crypto/cipher_inside.h"
#include "tests/unit/seed.h"

#include <pthread.h>
#include <setjmp.h>
#include <sodium/core.h>
#include <sodium/utils.h>
#include <stdarg.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { LARGE_BYTES = (256 << 10) + 7 };

static struct random_source source;
static struct cipher *ciphers[2]; /* one of each library that this machine has, with the same key */
static unsigned cipher_count;

static void create_ciphers(void)
{
    const struct cipher_library *const libraries[] = {&cipher_openssl, &cipher_ipsec};
    uint8_t key[CIPHER_KEY_BYTES];
    random_fill(&source, key, sizeof key);
    for (unsigned i = 0; i < 2; i++) {
        char why[CIPHER_WHY_BYTES];
        if (!libraries[i]->load(why)) {
            printf("without %s: %s\n", libraries[i]->name, why);
            continue;
        }
        ciphers[cipher_count] = libraries[i]->create();
        cipher_set_key(ciphers[cipher_count++], key);
    }
}

static int set_up(void **)
{
    create_ciphers();
    return cipher_count > 0 ? 0 : -1;
}

static int tear_down(void **)
{
    while (cipher_count > 0)
        cipher_destroy(ciphers[--cipher_count]);
    return 0;
}

/* Seal `plain` whole with the first library. Each library must then do the same in three pieces, and undo it in place.
 */
static void check_split(const uint8_t *plain, size_t bytes, size_t first_cut, size_t second_cut)
{
    uint8_t *expected = malloc(bytes + 1);
    uint8_t *sealed = malloc(bytes + 1);
    uint8_t extra[40] = {0}, expected_tag[CIPHER_TAG_BYTES], tag[CIPHER_TAG_BYTES];
    struct cipher_piece pieces[3] = {{plain, expected, bytes}};
    struct cipher_message message = {
        .extra = slice_borrow(extra, random_next(&source) % sizeof extra), .pieces = pieces, .piece_count = 1};
    random_fill(&source, extra, sizeof extra);
    random_fill(&source, message.nonce, sizeof message.nonce);
    cipher_seal(ciphers[0], &message, expected_tag);
    const size_t cuts[] = {0, first_cut, second_cut, bytes};
    message.piece_count = first_cut == bytes ? 1 : 3;
    for (unsigned c = 0; c < cipher_count; c++) {
        for (unsigned i = 0; i < 3; i++)
            pieces[i] = (struct cipher_piece){plain + cuts[i], sealed + cuts[i], cuts[i + 1] - cuts[i]};
        cipher_seal(ciphers[c], &message, tag);
        assert_int_equal(memcmp(sealed, expected, bytes), 0);
        assert_memory_equal(tag, expected_tag, sizeof tag);
        for (unsigned i = 0; i < 3; i++)
            pieces[i].from = pieces[i].to;
        assert_true(cipher_open(ciphers[c], &message, tag));
        assert_int_equal(memcmp(sealed, plain, bytes), 0);
    }
    free(expected);
    free(sealed);
}

static void each_library_opens_what_the_other_sealed_in_any_pieces(void **)
{
    uint8_t *plain = malloc(LARGE_BYTES);
    random_fill(&source, plain, LARGE_BYTES);
    for (size_t bytes = 0; bytes <= 50; bytes++)
        for (size_t first = 0; first <= bytes; first++)
            for (size_t second = first; second <= bytes; second++)
                check_split(plain, bytes, first, second);
    /* The wide code takes up to 48 blocks at a time. */
    for (size_t bytes = 0; bytes <= 2400; bytes++) {
        check_split(plain, bytes, bytes, bytes);
        check_split(plain, 2400, bytes, bytes + random_next(&source) % (2401 - bytes));
    }
    for (unsigned i = 0; i < 20; i++) {
        const size_t first = random_next(&source) % LARGE_BYTES;
        check_split(plain, LARGE_BYTES, first, first + random_next(&source) % (LARGE_BYTES - first));
    }
    free(plain);
}

/* Test cases 13 and 14 of the GCM specification: key, nonce and plaintext are zeroes. */
static void the_cipher_is_aes_256_gcm(void **)
{
    const uint8_t zeroes[CIPHER_KEY_BYTES] = {0};
    for (unsigned c = 0; c < cipher_count; c++) {
        struct cipher *cipher = ciphers[c]->library->create();
        uint8_t sealed[16 + CIPHER_TAG_BYTES];
        char text[2 * sizeof sealed + 1];
        const struct cipher_piece piece = {zeroes, sealed, 16};
        cipher_set_key(cipher, zeroes);
        cipher_seal(cipher, &(struct cipher_message){0}, sealed);
        assert_string_equal(sodium_bin2hex(text, sizeof text, sealed, 16), "530f8afbc74536b9a963b4f1c4cb738b");
        cipher_seal(cipher, &(struct cipher_message){.pieces = &piece, .piece_count = 1}, sealed + 16);
        assert_string_equal(sodium_bin2hex(text, sizeof text, sealed, sizeof sealed),
                            "cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919");
        cipher_destroy(cipher);
    }
}

static void every_flipped_bit_fails(void **)
{
    struct {
        uint8_t nonce[CIPHER_NONCE_BYTES], extra[21], text[70], tag[CIPHER_TAG_BYTES];
    } sent;
    uint8_t plain[sizeof sent.text];
    for (unsigned c = 0; c < cipher_count; c++) {
        random_fill(&source, &sent, sizeof sent);
        struct cipher_piece piece = {sent.text, sent.text, sizeof sent.text};
        struct cipher_message message = {
            .extra = slice_borrow(sent.extra, sizeof sent.extra), .pieces = &piece, .piece_count = 1};
        memcpy(message.nonce, sent.nonce, sizeof sent.nonce);
        cipher_seal(ciphers[c], &message, sent.tag);
        piece.to = plain;
        for (size_t i = 0; i < 2 * 8 * sizeof sent; i++) { /* each bit is flipped, and flipped back */
            ((uint8_t *)&sent)[i / 16] ^= (uint8_t)(1 << i / 2 % 8);
            memcpy(message.nonce, sent.nonce, sizeof sent.nonce);
            assert_int_equal(cipher_open(ciphers[c], &message, sent.tag), i % 2);
        }
    }
}

static void no_byte_behind_a_piece_is_touched(void **)
{
    const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    uint8_t *pages = mmap(NULL, 2 * page_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    uint8_t *end = pages + page_bytes;
    assert_int_equal(mprotect(end, page_bytes, PROT_NONE), 0);
    for (unsigned c = 0; c < cipher_count; c++) {
        for (size_t bytes = 0; bytes < 1700; bytes++) {
            uint8_t tag[CIPHER_TAG_BYTES];
            const struct cipher_piece pieces[] = {{end - bytes, end - bytes, bytes},
                                                  {end - bytes / 7, end - bytes / 7, bytes / 7}};
            for (unsigned count = 1; count <= 2; count++) {
                const struct cipher_message message = {
                    .extra = slice_borrow(end - bytes, bytes), .pieces = pieces, .piece_count = count};
                cipher_seal(ciphers[c], &message, tag);
                tag[0] = cipher_open(ciphers[c], &message, tag);
            }
        }
    }
    munmap(pages, 2 * page_bytes);
}

static void *load_and_seal(void *name)
{
    char why[CIPHER_WHY_BYTES];
    uint8_t key[CIPHER_KEY_BYTES] = {0}, tag[CIPHER_TAG_BYTES];
    if (cipher_load(why) != AREG_OK || strcmp(cipher_library(), name) != 0)
        _exit(1);
    struct cipher *cipher = cipher_create(key);
    cipher_seal(cipher, &(struct cipher_message){0}, tag);
    cipher_destroy(cipher);
    return NULL;
}

/* In a child, because a process chooses once. A bad choice comes first, and must not stick. */
static void check_choice(const char *wanted, const char *expected)
{
    const pid_t pid = fork();
    if (pid == 0) {
        char why[CIPHER_WHY_BYTES], name[16];
        setenv("AREG_CIPHER", "aes", 1);
        if (cipher_load(why) != AREG_EINVAL || !strstr(why, "AREG_CIPHER"))
            _exit(2);
        setenv("AREG_CIPHER", wanted, 1);
        strcpy(name, expected);
        pthread_t threads[4];
        for (unsigned i = 0; i < 4; i++)
            pthread_create(&threads[i], NULL, load_and_seal, name);
        for (unsigned i = 0; i < 4; i++)
            pthread_join(threads[i], NULL);
        _exit(0);
    }
    int status;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static void the_environment_chooses_the_library_and_the_default_is_the_faster(void **)
{
    for (unsigned c = 0; c < cipher_count; c++)
        check_choice(ciphers[c]->library->name, ciphers[c]->library->name);
    check_choice("", ciphers[cipher_count - 1]->library->name);
}

static void a_missing_library_or_function_is_named(void **)
{
    char why[CIPHER_WHY_BYTES];
    void (*function)(void);
    const struct cipher_import import = {"no_such_function", &function};
    assert_false(cipher_import("libmissing.so.1", &import, 1, why));
    assert_non_null(strstr(why, "libmissing.so.1"));
    assert_false(cipher_import("libc.so.6", &import, 1, why));
    assert_non_null(strstr(why, "no_such_function"));
}

/* This program exports a function that libcrypto calls inside itself, as Node.js does. */
__attribute__((visibility("default"))) void *CRYPTO_zalloc(void);
void *CRYPTO_zalloc(void)
{
    abort();
}

static void loading_the_cipher_also_initializes_libsodium(void **)
{
    char why[CIPHER_WHY_BYTES];
    assert_int_equal(cipher_load(why), AREG_OK);
    assert_int_equal(sodium_init(), 1); /* it was initialized already */
}

static void the_last_part_of_relro_is_writable_if_it_shares_its_page_with_data(void **)
{
    const struct bindings_relro relro = {.at = 0x1f000, .bytes = 0x12000};
    assert_false(bindings_is_read_only(relro, 0x1eff8, 0x1000));
    assert_true(bindings_is_read_only(relro, 0x1f000, 0x1000));
    assert_true(bindings_is_read_only(relro, 0x30ff8, 0x1000));
    assert_false(bindings_is_read_only(relro, 0x31000, 0x1000));

    assert_true(bindings_is_read_only(relro, 0x1f000, 0x10000));
    assert_true(bindings_is_read_only(relro, 0x2fff8, 0x10000));
    assert_false(bindings_is_read_only(relro, 0x30000, 0x10000));
}

int main(void)
{
    source = test_random();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_cipher_is_aes_256_gcm),
        cmocka_unit_test(each_library_opens_what_the_other_sealed_in_any_pieces),
        cmocka_unit_test(every_flipped_bit_fails),
        cmocka_unit_test(no_byte_behind_a_piece_is_touched),
        cmocka_unit_test(the_environment_chooses_the_library_and_the_default_is_the_faster),
        cmocka_unit_test(a_missing_library_or_function_is_named),
        cmocka_unit_test(loading_the_cipher_also_initializes_libsodium),
        cmocka_unit_test(the_last_part_of_relro_is_writable_if_it_shares_its_page_with_data),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
