/* Counts how often a test's program compares keys. Link with -Wl,--wrap=slice_compare. */
#ifndef TESTS_UNIT_SERVER_STORE_COMPARISONS_H
#define TESTS_UNIT_SERVER_STORE_COMPARISONS_H

#include "core/base/buffer.h"

static uint64_t comparison_count;

int __real_slice_compare(struct slice a, struct slice b);
int __wrap_slice_compare(struct slice a, struct slice b);
int __wrap_slice_compare(struct slice a, struct slice b)
{
    comparison_count++;
    return __real_slice_compare(a, b);
}

#endif
