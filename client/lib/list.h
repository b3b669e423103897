/*
 * A listing of keys: fetches pages from every shard that may hold the prefix, and merges them in the order of
 * core/key.h. areg_list() is built on it.
 *
 * The keys of a shard form a sorted stream that arrives page by page. The smallest head of all streams goes first, so
 * no key can be delivered while any stream waits for its next page.
 */
#ifndef CLIENT_LIB_LIST_H
#define CLIENT_LIB_LIST_H

#include "client/lib/handle.h"

struct listing;

struct listing_options {
    struct slice prefix;    /* borrowed until listing_destroy() */
    struct slice after;     /* copied; empty: from the first key */
    const char *pool;       /* the name of the only pool to list; NULL: all */
    bool lists_deleted;     /* as in struct client_op */
    uint32_t timeout_ms;    /* for each page */
    uint32_t key_count_max; /* on the pages of all shards together; 0: the default */
};

/** Wait for the cluster map, after handle_may_block(). Sets the handle's detail after an error. */
enum areg_error listing_create(struct listing **listing, struct areg_client *client,
                               const struct listing_options *options) MUST_USE;
/** Free the listing and set it to NULL; also for cleanup attributes. NULL is allowed. */
void listing_destroy(struct listing **listing);
/**
 * The next key, lent until the next call; AREG_ENOTFOUND after the last one. Other errors are those of areg_list(), and
 * set the handle's detail. Callbacks of other operations may run inside.
 */
enum areg_error listing_next(struct listing *listing, struct listed_key *listed) MUST_USE;

#endif
