/*
 * Parses the `where` argument of areg_open(): a list of seeds, or a client settings file.
 */
#ifndef CLIENT_LIB_WHERE_H
#define CLIENT_LIB_WHERE_H

#include "core/error.h"
#include "core/limits.h"

struct where {
    unsigned seed_count; /* at least 1 */
    char seeds[HOST_COUNT_MAX][ADDRESS_BYTES_MAX + 1];
    uint32_t timeout_ms; /* 0: not set */
};

enum { WHERE_WHY_BYTES = 256 };

/**
 * Parse `text`: comma-separated seeds, or the path of a client settings file. Returns AREG_EINVAL for bad input or an
 * unreadable file, AREG_EIO if out of descriptors, or AREG_ENOMEM. `why` is the message, with file and line.
 */
enum areg_error where_parse(const char *text, struct where *where, char why[WHERE_WHY_BYTES]) MUST_USE;

#endif
