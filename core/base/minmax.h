/* The smaller and the larger of two sizes, counts or times, and their order. */
#ifndef CORE_BASE_MINMAX_H
#define CORE_BASE_MINMAX_H

#include <stdint.h>

static inline uint64_t u64_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t u64_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/**
 * -1, 0 or 1. Do not subtract two comparisons instead: gcc 12 for arm64 turned a test of that difference into one
 * comparison of signed numbers, which is wrong from 2^63 up. Our tests for arm64 use clang, and would miss that.
 */
static inline int u64_compare(uint64_t a, uint64_t b)
{
    if (a == b)
        return 0;
    return a < b ? -1 : 1;
}

#endif
