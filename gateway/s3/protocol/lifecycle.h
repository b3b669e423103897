/*
 * The lifecycle rules of a bucket: when its objects expire, and when its unfinished uploads are aborted.
 */
#ifndef GATEWAY_S3_PROTOCOL_LIFECYCLE_H
#define GATEWAY_S3_PROTOCOL_LIFECYCLE_H

#include "gateway/s3/protocol/tags.h"

#define NEVER INT64_MAX

enum { DAY_S = 24 * 3600, RULE_ID_BYTES_MAX = 255, RULE_PREFIX_BYTES_MAX = 1024 };

struct lifecycle_rule {
    char id[RULE_ID_BYTES_MAX + 1];
    /* It covers what meets all of these. */
    char prefix[RULE_PREFIX_BYTES_MAX + 1];
    struct tags tags;
    uint64_t bytes_min;
    uint64_t bytes_end;
    /* What it does. */
    uint64_t days;       /* 0: no expiry by age */
    int64_t date_s;      /* NEVER: no expiry by date */
    uint64_t abort_days; /* 0: it aborts no uploads */
};

/** An object or an upload. */
struct lifecycle_subject {
    struct slice key;
    uint64_t bytes;
    uint64_t time_ms;
};

typedef void lifecycle_rule_fn(const struct lifecycle_rule *rule, void *arg);

/**
 * Check the whole document, and only then lend each enabled rule to `each`, unless that is NULL. After an error, `*why`
 * is static, or NULL.
 */
enum s3_error lifecycle_read(struct slice document, lifecycle_rule_fn *each, void *arg, const char **why);

/* As in S3, a time is rounded up to midnight UTC. Both return seconds since 1970, or NEVER. */
/** The caller compares the tags. */
int64_t lifecycle_expiry_s(const struct lifecycle_rule *rule, struct lifecycle_subject object, uint64_t day_s);
int64_t lifecycle_abort_s(const struct lifecycle_rule *rule, struct lifecycle_subject upload, uint64_t day_s);

#endif
