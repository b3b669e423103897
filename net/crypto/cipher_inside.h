/*
 * What the two libraries behind cipher.h have in common. Only cipher*.c and their test use this.
 */
#ifndef NET_CRYPTO_CIPHER_INSIDE_H
#define NET_CRYPTO_CIPHER_INSIDE_H

#include "net/crypto/cipher.h"

/** The first member of each library's own struct. */
struct cipher {
    const struct cipher_library *library;
};

/** The functions of cipher.h, for one library. */
struct cipher_library {
    const char *name;
    bool (*load)(char why[CIPHER_WHY_BYTES]);
    struct cipher *(*create)(void); /* without a key */
    void (*set_key)(struct cipher *cipher, const uint8_t key[CIPHER_KEY_BYTES]);
    void (*destroy)(struct cipher *cipher);
    void (*seal)(struct cipher *cipher, const struct cipher_message *message, uint8_t tag[CIPHER_TAG_BYTES]);
    bool (*open)(struct cipher *cipher, const struct cipher_message *message, const uint8_t tag[CIPHER_TAG_BYTES]);
};

extern const struct cipher_library cipher_ipsec;
extern const struct cipher_library cipher_openssl;

/** A function of a shared library, and the pointer that receives its address. */
struct cipher_import {
    const char *name;
    void *pointer;
};

/** Load a shared library for good, find the functions, and isolate the library from the program's symbols. */
bool cipher_import(const char *file, const struct cipher_import *imports, size_t import_count,
                   char why[CIPHER_WHY_BYTES]) MUST_USE;
/** Whether an imported function is from the Python wheel's own copy of its library, not from the system's. */
bool cipher_is_bundled(uintptr_t function);

#endif
