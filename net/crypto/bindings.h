/*
 * A program may export a function with the same name as one of our libraries'. Node.js exports its own OpenSSL, whose
 * gf_mul() would be called instead of ISA-L's, even inside ISA-L, and whose EVP functions would be called inside
 * libcrypto. RTLD_DEEPBIND is no cure: it bypasses the program's allocator, and the sanitizers refuse it.
 */
#ifndef NET_CRYPTO_BINDINGS_H
#define NET_CRYPTO_BINDINGS_H

#include <stdint.h>

/**
 * Bind the shared library that contains `function`, and the libraries that it needs, to their own functions. One thread
 * at a time. What the program may have chosen is left alone: functions of the C library, such as the allocator;
 * variables that have changed since the library was loaded; and the libraries that the program itself is linked with,
 * except ISA-L, where a stranger's function would corrupt fragments.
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
