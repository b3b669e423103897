#include "net/crypto/cipher.h"

#include "core/base/check.h"
#include "core/os/fork_guard.h"
#include "net/crypto/bindings.h"
#include "net/crypto/cipher_inside.h"

#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <sodium/core.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#endif

static struct {
    const struct cipher_library *_Atomic library;
    _Atomic pid_t loading_pid; /* the process in which a thread is loading; 0: none */
    bool has_begun_sodium;
} loaded;

/* The Python wheel has its own copies beside libareg, under names that nothing else loads (python/bundle.py). */
#define BUNDLED_PREFIX "areg-"

static void *open_library(const char *file)
{
    char bundled[NAME_MAX + 1];
    snprintf(bundled, sizeof bundled, BUNDLED_PREFIX "%s", file);
    void *library = dlopen(bundled, RTLD_NOW | RTLD_LOCAL);
    return library ? library : dlopen(file, RTLD_NOW | RTLD_LOCAL);
}

bool cipher_is_bundled(uintptr_t function)
{
    Dl_info info;
    const char *name = dladdr((void *)function, &info) ? strrchr(info.dli_fname, '/') : NULL;
    return name && strncmp(name + 1, BUNDLED_PREFIX, strlen(BUNDLED_PREFIX)) == 0;
}

bool cipher_import(const char *file, const struct cipher_import *imports, size_t import_count,
                   char why[CIPHER_WHY_BYTES])
{
    void *library = open_library(file);
    void *function = library;
    for (size_t i = 0; function && i < import_count; i++) {
        function = dlsym(library, imports[i].name);
        memcpy(imports[i].pointer, &function, sizeof function);
    }
    if (function) {
        bindings_isolate((uintptr_t)function);
        return true;
    }
    const char *problem = dlerror();
    snprintf(why, CIPHER_WHY_BYTES, "%s", problem ? problem : file);
    if (library)
        dlclose(library);
    return false;
}

static enum areg_error choose(char why[CIPHER_WHY_BYTES])
{
    const struct cipher_library *const libraries[] = {&cipher_ipsec, &cipher_openssl};
    const char *wanted = secure_getenv("AREG_CIPHER");
    const struct cipher_library *tried = NULL;
    char problem[CIPHER_WHY_BYTES];
    for (unsigned i = 0; i < sizeof libraries / sizeof libraries[0]; i++) {
        if (wanted && *wanted && strcmp(wanted, libraries[i]->name) != 0)
            continue;
        tried = libraries[i];
        errno = 0;
        if (tried->load(problem)) {
            loaded.library = tried;
            return AREG_OK;
        }
    }
    if (!tried) {
        snprintf(why, CIPHER_WHY_BYTES, "AREG_CIPHER must be ipsec-mb or openssl");
        return AREG_EINVAL;
    }
    const enum areg_error error = errno == ENOMEM ? AREG_ENOMEM : AREG_EIO;
    snprintf(why, CIPHER_WHY_BYTES, "cannot load the cipher library %s: %.150s; %s", tried->name, problem,
             tried == &cipher_openssl ? "install OpenSSL 3 (libssl3)" : "unset AREG_CIPHER to use OpenSSL");
    return error;
}

/* Not a mutex, which would stay locked in a child that is forked meanwhile; not pthread_once(), because a failure, such
 * as a lack of descriptors, may pass. */
static void lock_loading(void)
{
    const pid_t pid = getpid();
    while (atomic_exchange(&loaded.loading_pid, pid) == pid)
        usleep(200);
}

/* Lets libsodium choose its fastest code; its portable code gives the same results. It is tried only once, because a
 * child that is forked meanwhile would wait for libsodium's mutex for ever. */
static void init_sodium(void)
{
    if (loaded.has_begun_sodium)
        return;
    loaded.has_begun_sodium = true;
    const int result = sodium_init();
    (void)result;
}

enum areg_error cipher_load(char why[CIPHER_WHY_BYTES])
{
    if (loaded.library)
        return AREG_OK;
    int cancel_state;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state);
    lock_loading();
    const struct fork_guard guard = fork_guard_enter();
    init_sodium();
    const enum areg_error error = loaded.library ? AREG_OK : choose(why);
    fork_guard_leave(guard);
    loaded.loading_pid = 0;
    pthread_setcancelstate(cancel_state, NULL);
    return error;
}

const char *cipher_library(void)
{
    CHECK(loaded.library);
    return loaded.library->name;
}

struct cipher *cipher_create(const uint8_t key[CIPHER_KEY_BYTES])
{
    CHECK(loaded.library);
    struct cipher *cipher = loaded.library->create();
    if (cipher)
        cipher_set_key(cipher, key);
    return cipher;
}

void cipher_set_key(struct cipher *cipher, const uint8_t key[CIPHER_KEY_BYTES])
{
    cipher->library->set_key(cipher, key);
}

void cipher_destroy(struct cipher *cipher)
{
    if (cipher)
        cipher->library->destroy(cipher);
}

/* AddressSanitizer does not see what the libraries' assembly code reads and writes, so it is asked beforehand. */
static void check_memory(const struct cipher_message *message)
{
#ifdef __SANITIZE_ADDRESS__
    CHECK(!__asan_region_is_poisoned((void *)(uintptr_t)message->extra.at, message->extra.bytes));
    for (unsigned i = 0; i < message->piece_count; i++) {
        const struct cipher_piece *piece = &message->pieces[i];
        CHECK(!__asan_region_is_poisoned((void *)(uintptr_t)piece->from, piece->bytes));
        CHECK(!__asan_region_is_poisoned(piece->to, piece->bytes));
    }
#else
    (void)message;
#endif
}

void cipher_seal(struct cipher *cipher, const struct cipher_message *message, uint8_t tag[CIPHER_TAG_BYTES])
{
    check_memory(message);
    cipher->library->seal(cipher, message, tag);
}

bool cipher_open(struct cipher *cipher, const struct cipher_message *message, const uint8_t tag[CIPHER_TAG_BYTES])
{
    check_memory(message);
    return cipher->library->open(cipher, message, tag);
}
