/* The options of the commands that change hosts and pools. */
#ifndef RECONFIG_RUN_EDIT_FLAGS_H
#define RECONFIG_RUN_EDIT_FLAGS_H

#include <stdbool.h>
#include <stdint.h>

#define NOT_GIVEN UINT64_MAX

/** Texts are NULL, and numbers NOT_GIVEN, without their flag. */
struct edit_flags {
    const char *reason;
    const char *rate;
    const char *rack;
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
