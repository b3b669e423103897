/* The verbs and options of the commands that change hosts and pools. */
#ifndef RECONFIG_RUN_EDIT_FLAGS_H
#define RECONFIG_RUN_EDIT_FLAGS_H

#include <stdint.h>

#define NOT_GIVEN UINT64_MAX

enum edit_verb {
    EDIT_APPLY = 1 << 0, /* also undo and host move */
    EDIT_HOST_ADD = 1 << 1,
    EDIT_HOST_REMOVE = 1 << 2,
    EDIT_HOST_SET = 1 << 3,
    EDIT_POOL_CREATE = 1 << 4,
    EDIT_POOL_SET = 1 << 5,
    EDIT_POOL_DELETE = 1 << 6,
    EDIT_LIST = 1 << 7,
    EDIT_POOL_COMPACT = 1 << 8,
    EDIT_HOST = EDIT_APPLY | EDIT_HOST_ADD | EDIT_HOST_REMOVE | EDIT_HOST_SET,
    EDIT_POOL = EDIT_POOL_CREATE | EDIT_POOL_SET | EDIT_POOL_DELETE | EDIT_POOL_COMPACT,
};

/** Texts are NULL, and numbers NOT_GIVEN, without their flag. */
struct edit_flags {
    const char *reason;
    const char *rate;
    const char *rack;
    const char *machine;
    const char *code;
    const char *on;
    uint64_t weight;
    uint64_t shard_count;
    bool is_plain;
    bool is_decided;
    bool is_transactional;
    bool has_objects;
    bool is_confirmed;
    bool is_forced;
    bool is_detached;
    uint64_t bytes_per_s; /* of `rate`, by edit_flags_check() */
};

#endif
