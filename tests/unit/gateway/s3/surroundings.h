/*
 * What surrounds the gateway in a test: a pool of objects in memory, in place of the library; the clocks; and the log.
 * The test can act before any call of the library, or make that call fail. The pool stores the records of buckets, but
 * is full for the data of objects.
 */
#ifndef TESTS_UNIT_GATEWAY_S3_SURROUNDINGS_H
#define TESTS_UNIT_GATEWAY_S3_SURROUNDINGS_H

#include "gateway/s3/stored.h"

#include <sys/queue.h>

/** A midnight in 2041, when seconds need more than 31 bits. */
#define TODAY_S (INT64_C(26000) * 24 * 3600)

/** An object or an upload. */
struct item {
    struct areg_object_info info;
    char name[128];
    char metadata[128];
    char data[1536];
    bool is_upload;
    bool is_damaged;
    SLIST_ENTRY(item) link;
};

extern struct surroundings {
    uint64_t wall_ns;
    uint64_t now_ns;
    char log[1024]; /* lines like "warn: text" */
    SLIST_HEAD(, item) items;
    unsigned call_count;   /* of those that can fail */
    unsigned wait_count;   /* of these, the waits for a call that has begun */
    unsigned change_count; /* tries to write or delete */
    unsigned held_count;   /* handles, objects and calls that are open */
    /* It runs before the call with this number, which then fails with its error. */
    unsigned event_call;
    enum areg_error (*event)(void);
} around;

/** Empty the pool, and set the clock to TODAY_S. The gateway must have closed all that it has opened. */
void surroundings_reset(void);
/** Let `event` happen before the `nth` call from now on, counted from 1. */
void surroundings_plan(unsigned nth, enum areg_error (*event)(void));

/** NULL: there is none. */
struct item *pool_find(const char *name);
/** Write an empty object now, with a new id. It replaces the item of this name. */
struct item *pool_put(const char *name, struct s3_label label);
void pool_delete(const char *name);
unsigned pool_count(const char *prefix);

/** Write the record of a bucket that belongs to "owner". */
void pool_put_bucket(const char *name, uint64_t id);
/** Change a setting of this bucket. An empty document deletes it. */
void pool_set(const char *name, enum setting setting, const char *document);
/** `tags` is like the text of struct tags. */
void item_set_tags(struct item *item, const char *tags);

#endif
