/*
 * A program may export a function with the same name as one of our libraries'. Node.js exports its own OpenSSL, whose
 * gf_mul() would be called instead of ISA-L's, even inside ISA-L, and whose EVP functions would be called inside
 * libcrypto. RTLD_DEEPBIND is no cure: it bypasses the program's allocator, and the sanitizers refuse it.
 */
#ifndef NET_CRYPTO_BINDINGS_H
#define NET_CRYPTO_BINDINGS_H

#include <stdbool.h>
#include <stdint.h>

/**
 * Bind the shared library that contains `function`, and the libraries that it needs, to their own functions. Functions
 * of the C library are left alone, because a program may well replace the allocator. One thread at a time.
 */
void bindings_isolate(uintptr_t function);

/** The RELRO segment of a loaded library. */
struct bindings_relro {
    uintptr_t at;
    uintptr_t bytes;
};

/** Whether the loader made the page of `at` read-only. It rounds both ends of the segment down to whole pages. */
bool bindings_is_read_only(struct bindings_relro relro, uintptr_t at, uintptr_t page_bytes);

#endif
