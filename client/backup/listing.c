#include "client/backup/listing.h"

#include "client/backup/snapshot.h"

static bool fail(struct backup *backup, enum areg_error error, const char *detail)
{
    if (error == AREG_ECANCELED)
        return backup_fail(backup, error, "interrupted");
    /* For the backup, AREG_ECORRUPT means that it has reached the end of the file. */
    return backup_fail(backup, error == AREG_ECORRUPT ? AREG_EUNAVAIL : error, "cannot list the keys: %s", detail);
}

bool listing_fail(const struct listing *listing, enum areg_error error)
{
    return !listing->backup->error && fail(listing->backup, error, listing->call->result.detail);
}

bool listing_is_dispensable(const struct listing *listing, enum areg_error error, struct slice key)
{
    if (error == AREG_ECANCELED || (error == AREG_EUNAVAIL && !backup_probe(listing->backup, key)))
        listing_fail(listing, error);
    return !listing->backup->error;
}

static bool begin_call(struct listing *listing)
{
    struct backup *backup = listing->backup;
    const struct areg_call_request request = {.kind = AREG_CALL_LIST,
                                              .key = listing->prefix.at,
                                              .key_bytes = listing->prefix.bytes,
                                              .data = listing->last_key.at,
                                              .data_bytes = listing->last_key.bytes,
                                              .timeout_ms = backup->timeout_ms};
    const struct list_options shards = {.shard_first = backup->pool.shard_first,
                                        .shard_count = backup->pool.shard_count,
                                        .lists_deleted = true,
                                        .key_count_max = listing->key_count_max,
                                        .left_out = &backup->missing};
    const char *detail;
    listing->next = 0;
    listing->missing_count = backup->missing.count;
    const enum areg_error error = backup->driver->begin_call(backup, &request, &shards, &listing->call, &detail);
    return !error || fail(backup, error, detail);
}

bool backup_list(struct backup *backup, struct listing_options options, struct listing *listing)
{
    listing_close(listing);
    if (!backup_tick(backup) || !backup_cluster(backup))
        return false;
    listing->backup = backup;
    listing->key_count_max = options.key_count_max;
    key_copy_set(&listing->prefix, options.prefix);
    key_copy_set(&listing->last_key, options.after);
    if (!backup->snapshot)
        return begin_call(listing);
    listing->next = snapshot_seek(backup->snapshot, options.prefix, options.after);
    return true;
}

void listing_close(struct listing *listing)
{
    if (listing->call)
        listing->backup->driver->free_call(listing->backup, listing->call);
    *listing = (struct listing){0};
}

static enum areg_error next_of_call(struct listing *listing, struct listed_key *listed)
{
    struct backup *backup = listing->backup;
    const struct areg_call *result = &listing->call->result;
    while (backup_await_call(backup, listing->call) && result->state == AREG_CALL_PAUSED &&
           listing->next == result->count) {
        listing->next = 0;
        const enum areg_error error = backup->driver->resume_call(backup, listing->call);
        if (error)
            fail(backup, error, error_sentence(error));
    }
    if (backup->error || result->error)
        return backup->error ? backup->error : result->error;
    if (listing->next == result->count)
        return AREG_ENOTFOUND;
    *listed = machine_listed_keys(listing->call)[listing->next++];
    return AREG_OK;
}

/* A partial export lists again, without the shards that have become silent. Returns false if all shards answer. */
static bool list_others(struct listing *listing)
{
    struct backup *backup = listing->backup;
    if (!backup->is_partial || !backup_probe_shards(backup, key_copy_slice(&listing->prefix)) ||
        backup->missing.count == listing->missing_count)
        return false;
    backup->driver->free_call(backup, listing->call);
    listing->call = NULL;
    return begin_call(listing);
}

enum areg_error listing_next(struct listing *listing, struct listed_key *listed)
{
    struct backup *backup = listing->backup;
    if (backup->error)
        return backup->error;
    if (!listing->call) {
        const bool has_key = snapshot_next(backup->snapshot, key_copy_slice(&listing->prefix), &listing->next, listed);
        return has_key ? AREG_OK : AREG_ENOTFOUND;
    }
    enum areg_error error = next_of_call(listing, listed);
    while (error == AREG_EUNAVAIL && list_others(listing))
        error = next_of_call(listing, listed);
    if (!error && backup->is_partial)
        key_copy_set(&listing->last_key, listed->key);
    return error;
}

bool backup_next_key(struct backup *backup, struct listing *listing, struct listed_key *listed)
{
    if (!backup_tick(backup))
        return false;
    const enum areg_error error = listing_next(listing, listed);
    return !error || (error != AREG_ENOTFOUND && listing_fail(listing, error));
}
