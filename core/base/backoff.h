/* A wait that doubles with each try, up to a limit. The caller counts the tries, and adds jitter if it needs any. */
#ifndef CORE_BASE_BACKOFF_H
#define CORE_BASE_BACKOFF_H

#include <stdint.h>

struct backoff {
    uint64_t first_ns;
    uint64_t max_ns; /* also limits the first wait */
};

/** The wait after `wait_count` earlier ones. The count may have any size. */
static inline uint64_t backoff_ns(struct backoff backoff, uint64_t wait_count)
{
    const unsigned shift = wait_count < 63 ? (unsigned)wait_count : 63;
    return backoff.first_ns <= backoff.max_ns >> shift ? backoff.first_ns << shift : backoff.max_ns;
}

#endif
