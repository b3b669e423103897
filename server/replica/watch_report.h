/*
 * Writes one reply to a WATCH, from the ring of hints and from the store. Only watchers.c and warm.c use it.
 */
#ifndef SERVER_REPLICA_WATCH_REPORT_H
#define SERVER_REPLICA_WATCH_REPORT_H

#include "core/register/watch_page.h"
#include "server/replica/hints.h"
#include "server/replica/watchers.h"

enum listing_stage {
    LISTING_NONE,
    LISTING_SHARD,  /* next: the shard's latest finalized configuration */
    LISTING_CONFIG, /* next: the newest configuration whose slot is at most `slot` */
    LISTING_KEYS,   /* next: the keys of `slot` after `after` */
};

/** All that a host needs to know of a watch between two requests. */
struct watch_cursor {
    uint64_t run;      /* of the host */
    uint64_t position; /* the number of the next hint */
    enum listing_stage stage;
    bool is_single; /* the listing is of one configuration; otherwise of all that are watched */
    bool is_final;
    bool has_gap;
    uint32_t shard;
    uint32_t slot;
    struct slice after; /* borrowed */
};

/** Set `options`, `ring` and `index`. The rest is the scratch memory of one reply. */
struct watch_report {
    const struct watchers_options *options;
    const struct hint_ring *ring;
    enum index_state index;
    struct store_txn *txn;
    const struct request *request;
    struct reply *reply;
    struct watch_cursor cursor;
    uint32_t skipped_count; /* configurations that the fence has kept from the listing; it travels with the cursor */
    struct bytes_writer page;
    uint32_t step_count;
    bool has_more_keys;
    uint8_t after[AREG_KEY_BYTES_MAX];
    uint8_t encoded_cursor[WATCH_CURSOR_BYTES_MAX];
    uint8_t page_room[WATCH_PAGE_BYTES_MAX];
    /* Results. */
    bool is_overrun; /* the request's cursor had left the ring */
    bool has_listed;
};

/** Whether a watch is to hear of this hint. */
bool watch_wants(const struct request *request, const struct hint *hint, struct slice key);

/**
 * Write the reply. Its cursor is lent until the next call, and its payload is counted. Errors are those of the store,
 * and AREG_ENOMEM.
 *
 * @quiet_end  The hints before this number are known not to concern the watch; 0: nothing is known.
 */
enum areg_error watch_report_write(struct watch_report *report, struct store_txn *txn, const struct request *request,
                                   uint64_t quiet_end, struct reply *reply) MUST_USE;

/** Whether the request's cursor is inside a listing. If so, `cursor` is set, and borrows from the request. */
bool watch_continues_listing(const struct request *request, struct watch_cursor *cursor);

#endif
