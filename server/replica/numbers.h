/*
 * Commit numbers (docs/internals/protocol.md, "Directories that went back in time"): a host's own, those that it has
 * heard of other hosts, and the reports in which they travel. Only fence.c uses them.
 *
 * All three records in the store, and reports, may have further bytes at their end, for later releases.
 */
#ifndef SERVER_REPLICA_NUMBERS_H
#define SERVER_REPLICA_NUMBERS_H

#include "server/store/store.h"

/**
 * The count goes on over restarts. An old copy that is started again reaches the same counts with other commits, so
 * each start of a host draws a random `run`.
 */
struct commit_number {
    uint64_t run;
    uint64_t count; /* 0: no commit */
};

/* No host gets this far, and a count up to here can be raised without overflow. */
#define COMMIT_COUNT_MAX (UINT64_C(1) << 62)

/* No host draws this run. A forced rescue gives it to a gone member, so every directory of that member lacks it. */
#define GONE_RUN UINT64_MAX

/* ---------------------------------------------------------------- a host's own */

/** The commits that a data directory has made. */
struct past {
    struct commit_number last;
    uint64_t unchecked_count; /* up to this count, a number of any run is taken as the directory's own */
    unsigned end_count;
    struct commit_number ends[PAST_RUN_COUNT_MAX]; /* the last commit of each earlier run, oldest first */
};

/** An empty past if the store has none. Errors of the store. */
enum areg_error past_load(struct past *past, struct store_txn *txn) MUST_USE;
bool past_has(const struct past *past, struct commit_number number);
/** Write the next number, of this run. Call past_advance() once the transaction is committed. */
enum areg_error past_put_next(const struct past *past, struct store_txn *txn, uint64_t run) MUST_USE;
void past_advance(struct past *past, uint64_t run);
/** Write a past that has all numbers up to `count`, of any run. */
enum areg_error past_put_all(struct store_txn *txn, uint64_t count) MUST_USE;

/* ---------------------------------------------------------------- those of other hosts */

/** What a host knows of one data directory of another host. */
struct heard {
    struct registration of;
    struct commit_number latest; /* with the largest count */
    /*
     * A number that one of another run has replaced. That run may have begun from an old copy, so this one is kept
     * until its host has checked it. Meanwhile `latest` stays in its run, since it would have to be kept, too.
     */
    struct commit_number replaced;
    uint64_t stored_count;  /* of `latest`, as far as it is on the disk */
    uint64_t storing_count; /* the same in the open transaction */
    uint64_t shown_op;      /* of the first request that has carried `replaced`; 0: none has */
    bool is_of_contact;     /* its host is a member beside this one */
};

struct hearsay {
    unsigned count;
    unsigned next_told; /* the next report's numbers of other hosts begin here */
    struct heard items[HEARD_COUNT_MAX];
};

enum areg_error hearsay_load(struct hearsay *hearsay, struct store_txn *txn) MUST_USE;
/** `room` is scratch memory of REPORT_BYTES_MAX. Call hearsay_note_stored() once the transaction is committed. */
enum areg_error hearsay_put(struct hearsay *hearsay, struct store_txn *txn, uint8_t *room) MUST_USE;
void hearsay_note_stored(struct hearsay *hearsay);
/** NULL: nothing was heard of it. */
struct heard *hearsay_find(struct hearsay *hearsay, const struct registration *of);
/** Add an empty item for a contact. At the limit it replaces one of a host that is none; NULL: there is no such item.
 */
struct heard *hearsay_add(struct hearsay *hearsay, const struct registration *of);
/** Take a number if it is later than the known one, and need not wait for `replaced`. Returns whether it was taken. */
bool heard_raise(struct heard *heard, struct commit_number number);

/* ---------------------------------------------------------------- reports */

struct report_head {
    struct config_id cluster;
    struct registration sender;
    bool is_urgent; /* a vote of the sender waits until its number is stored */
};

struct report_item {
    struct registration of;
    struct commit_number number;
    uint64_t stored_count; /* the sender has stored this count of that directory, or a larger one */
};

enum {
    REPORT_ITEM_BYTES_MAX = 2 + HOST_ID_BYTES_MAX + 4 * 8,
    REPORT_BYTES_MAX = (2 * HEARD_COUNT_MAX + 3) * REPORT_ITEM_BYTES_MAX,
};
static_assert((int)REPORT_BYTES_MAX <= CLUSTER_ENCODED_BYTES_MAX, "it must fit a value of the store, and a HELLO");

/**
 * Encode a report into `room`, of REPORT_BYTES_MAX: the sender's own number, and what it has heard of the receiver and
 * of the next few other contacts in turn.
 */
struct slice report_encode(const struct report_head *head, struct commit_number own, struct hearsay *hearsay,
                           const struct host_id *receiver, uint8_t *room);

struct report {
    struct report_head head;
    unsigned left_count;
    struct bytes_reader items;
};

/** Check a whole report, and begin to read it; it borrows `encoded`. False: it is malformed. */
bool report_open(struct report *report, struct slice encoded) MUST_USE;
bool report_next(struct report *report, struct report_item *item);

#endif
