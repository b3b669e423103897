/*
 * Reads what a request asks for: its route, its parameters and its conditions. It needs no server and no cluster.
 */
#ifndef GATEWAY_API_TARGET_H
#define GATEWAY_API_TARGET_H

#include "gateway/api/routes.h"
#include "gateway/fields.h"

enum { PAGE_COUNT_MAX = 1000 };

#define LEASE_MS_MAX UINT64_C(4233600000) /* 49 days; also of a delay */

/** As they were sent. A header that is absent is NULL. */
struct target_text {
    const char *method;
    char *uri; /* is decoded in place */
    const char *if_match;
    const char *if_none_match;
    const char *last_event_id;
};

/** Its slices are lent by the URI, and a NUL follows each. `at` is NULL for a parameter that is absent. */
struct target {
    const struct route *route; /* NULL: there is none */
    unsigned other_methods;    /* if so: those that the path has */
    struct slice key;          /* or the prefix */
    bool is_prefix;
    const char *pool; /* "": none */
    const char *name;
    const char *access_key;
    struct slice after_key;
    struct slice order_key;
    uint64_t timeout_ms, wait_ms, lease_ms, delay_ms, ttl_ms;
    uint64_t token, id, position, limit, partition_count, attempt_max;
    int64_t delta;
    bool wants_values;
    bool is_long;
    bool must_be_absent;
    bool has_base;
    struct areg_tag base;
    /* Of logs. */
    bool has_after;
    uint64_t after;
    uint64_t tag;
    size_t tag_count;
    uint64_t tags[AREG_LOG_TAGS_MAX];
};

void target_parse(struct fields *fields, const struct target_text *text, struct target *target);
/** The library's form of it. The request borrows from the target. */
struct areg_call_request target_request(const struct target *target);

/** The names of these methods, like "GET, POST". */
struct method_names {
    char text[32];
};
struct method_names method_names_of(unsigned methods);

#endif
