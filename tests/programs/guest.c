/*
 * A program that has set up its process and the libraries that libareg uses, too, and only then loads libareg. Its
 * arguments are the paths of libareg, a settings file and a file of value keys. It is linked with libsodium, and loads
 * libcrypto as an interpreter would.
 */
#define _GNU_SOURCE /* NOLINT(cert-dcl51-cpp) */
#include "program.h"

#include <dlfcn.h>
#include <locale.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <signal.h>
#include <sodium.h>

#define IN(library, function) ((__typeof__(function) *)dlsym(library, #function))

/* With a header before each block, so that no other allocator can free it. */
static void *own_realloc(void *at, size_t bytes, const char *file, int line)
{
    (void)file, (void)line;
    char *block = realloc(at ? (char *)at - 16 : NULL, bytes + 16);
    return block ? block + 16 : NULL;
}

static void *own_malloc(size_t bytes, const char *file, int line)
{
    return own_realloc(NULL, bytes, file, line);
}

static void own_free(void *at, const char *file, int line)
{
    (void)file, (void)line;
    free(at ? (char *)at - 16 : NULL);
}

/* Replaces the function inside libsodium. */
void randombytes_buf(void *const buf, const size_t size)
{
    memset(buf, 7, size);
}

static bool sodium_uses_own_randomness(void)
{
    unsigned char key[crypto_secretbox_KEYBYTES];
    crypto_secretbox_keygen(key);
    return key[0] == 7 && memcmp(key, key + 1, sizeof key - 1) == 0;
}

struct signals {
    void (*handlers[NSIG])(int);
    int is_blocked[NSIG];
};

static void note_signals(struct signals *signals)
{
    sigset_t blocked;
    pthread_sigmask(SIG_SETMASK, NULL, &blocked);
    for (int i = 1; i < NSIG; i++) {
        struct sigaction action = {0};
        sigaction(i, NULL, &action);
        signals->handlers[i] = action.sa_handler;
        signals->is_blocked[i] = sigismember(&blocked, i);
    }
}

static void use_areg(char **arguments)
{
    void *areg = dlopen(arguments[1], RTLD_NOW);
    struct areg_client *client;
    struct areg_value *value;
    MUST(areg != NULL);
    const struct areg_keys keys = {.values = arguments[3]};
    MUST(IN(areg, areg_open_with_keys)(&client, arguments[2], NULL, &keys) == AREG_OK);
    MUST(IN(areg, areg_put)(client, "k", 1, "v", 1, NULL, NULL) == AREG_OK);
    MUST(IN(areg, areg_get)(client, "k", 1, NULL, &value, NULL) == AREG_OK);
    IN(areg, areg_value_free)(value);
    IN(areg, areg_close)(client);
}

int main(int argc, char **argv)
{
    void *crypto = dlopen("libcrypto.so.3", RTLD_NOW);
    MUST(argc == 4 && crypto != NULL);
    MUST(IN(crypto, CRYPTO_set_mem_functions)(own_malloc, own_realloc, own_free));
    MUST(IN(crypto, EVP_set_default_properties)(NULL, "provider=none"));
    IN(crypto, ERR_new)();
    IN(crypto, ERR_set_error)(ERR_LIB_USER, 42, NULL);
    const bool had_own_randomness = sodium_uses_own_randomness(); /* not if libsodium is linked with -Bsymbolic */
    const locale_t locale = newlocale(LC_ALL_MASK, "C.UTF-8", (locale_t)0);
    MUST(locale && uselocale(locale));
    struct signals before;
    note_signals(&before);

    use_areg(argv);

    CRYPTO_malloc_fn allocator;
    IN(crypto, CRYPTO_get_mem_functions)(&allocator, NULL, NULL);
    MUST(allocator == own_malloc);
    MUST(ERR_GET_REASON(IN(crypto, ERR_get_error)()) == 42 && IN(crypto, ERR_get_error)() == 0);
    /* If libareg had used the default provider, it would be available here, too. */
    MUST(IN(crypto, OSSL_PROVIDER_load)(NULL, "null") && !IN(crypto, OSSL_PROVIDER_available)(NULL, "default"));
    MUST(sodium_uses_own_randomness() == had_own_randomness);
    MUST(uselocale((locale_t)0) == locale);
    struct signals after;
    note_signals(&after);
    for (int i = 1; i < NSIG; i++)
        MUST(before.handlers[i] == after.handlers[i] && before.is_blocked[i] == after.is_blocked[i]);
    return 0;
}
