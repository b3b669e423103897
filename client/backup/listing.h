/*
 * Lists the keys and tombstones of the backup's pool, one by one.
 */
#ifndef CLIENT_BACKUP_LISTING_H
#define CLIENT_BACKUP_LISTING_H

#include "client/backup/backup.h"

/** Zeroed before its first use. */
struct listing {
    struct backup *backup; /* NULL: it has not begun */
    struct machine *call;  /* NULL: it lists the backup's snapshot */
    size_t next;           /* in the call's batch, or in the snapshot */
    struct key_copy prefix;
    struct key_copy last_key; /* only in a partial export, which may have to list again from there */
    uint32_t key_count_max;
    uint32_t missing_count; /* shards that the call leaves out */
};

struct listing_options {
    struct slice prefix;    /* copied */
    struct slice after;     /* copied; empty: from the first key */
    uint32_t key_count_max; /* on the pages of all shards together; 0: the default */
};

/** End a former listing, and begin one. */
bool backup_list(struct backup *backup, struct listing_options options, struct listing *listing);
void listing_close(struct listing *listing);
/** The next key, lent until the next call; AREG_ENOTFOUND after the last one. Other errors are left to the caller. */
enum areg_error listing_next(struct listing *listing, struct listed_key *listed) MUST_USE;
/** The same, but an error fails the backup. Also false after the last key. */
bool backup_next_key(struct backup *backup, struct listing *listing, struct listed_key *listed);
/** Fail the backup with an error of listing_next(). Returns false. */
bool listing_fail(const struct listing *listing, enum areg_error error);
/** Whether the backup can go on with `key` after this outcome of a listing that it can do without. Fails otherwise. */
bool listing_is_dispensable(const struct listing *listing, enum areg_error error, struct slice key);

#endif
