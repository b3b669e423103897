/* The smaller and the larger of two sizes, counts or times. */
#ifndef CORE_MINMAX_H
#define CORE_MINMAX_H

#include <stdint.h>

static inline uint64_t u64_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t u64_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

#endif
