/*
 * A listing for a thread that waits for each key (client/call/listing/listing.c). areg_list() is built on it.
 */
#ifndef CLIENT_LIB_LIST_H
#define CLIENT_LIB_LIST_H

#include "client/lib/handle.h"

struct listing;

struct listing_options {
    struct slice prefix;     /* copied */
    struct slice after;      /* copied; empty: from the first key */
    const struct pool *pool; /* the only one to list; NULL: those of the handle */
    bool lists_deleted;      /* as in struct client_op */
    uint32_t timeout_ms;     /* for each page */
    uint32_t key_count_max;  /* on the pages of all shards together; 0: the default */
};

/** Wait for the first keys. Fails, and sets the handle's detail, only if there is no cluster map. */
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
