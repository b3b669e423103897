/*
 * Turns the pages of one shard from the order of the hosts (core/register/key.h) into the order of the keys' bytes.
 *
 * The two differ only within a *group*: the longer keys that share their first KEY_SORT_PREFIX_BYTES. A group is held
 * back until its last page has come. Of one that is too large, the smallest keys are shown, and then it is read again.
 */
#ifndef CLIENT_CALL_LISTING_BYTE_ORDER_H
#define CLIENT_CALL_LISTING_BYTE_ORDER_H

#include "core/register/key_page.h"

/** A page of keys, and where the next one begins. The slices are counted. */
struct listed_page {
    struct slice keys;
    struct slice after;
    bool has_more;
};

/** The slices are counted. */
struct byte_order {
    uint32_t kept_count_max; /* of a group that has more than twice as many keys; at least 1 */
    struct slice passed;     /* keys up to this one are left out */
    struct slice held;       /* the keys of the unfinished group, as a page */
    struct slice held_max;   /* if not empty, the larger keys of that group were dropped */
};

/** The key after which hosts must begin, so that they list all keys above `key`. It points into `key`. */
struct slice byte_order_host_start(struct slice key);
/** Replace the hosts' next page by the keys that can be shown now; there may be none. AREG_ENOMEM ends the listing. */
enum areg_error byte_order_sort(struct byte_order *order, struct listed_page *page) MUST_USE;
/** Forget the unfinished group, because the listing jumps past it. */
void byte_order_drop_held(struct byte_order *order);
void byte_order_fini(struct byte_order *order);

#endif
