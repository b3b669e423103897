/* Small helpers that tests of any folder use. */
#ifndef TESTS_UNIT_HELPERS_H
#define TESTS_UNIT_HELPERS_H

#include "core/base/buffer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define GIB (UINT64_C(1) << 30)
#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

static inline struct slice text_slice(const char *text)
{
    return slice_borrow(text, strlen(text));
}

static inline void assert_contains(const char *text, const char *part)
{
    if (!text || !strstr(text, part))
        fail_msg("\"%s\" is not in \"%s\"", part, text ? text : "NULL");
}

#endif
