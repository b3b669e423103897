#include "client/backup/listing.h"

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

bool backup_list(struct backup *backup, struct listing_options options, struct listing *listing)
{
    listing_close(listing);
    if (!backup_tick(backup) || !backup_cluster(backup))
        return false;
    const struct areg_call_request request = {.kind = AREG_CALL_LIST,
                                              .key = options.prefix.at,
                                              .key_bytes = options.prefix.bytes,
                                              .data = options.after.at,
                                              .data_bytes = options.after.bytes,
                                              .timeout_ms = backup->timeout_ms};
    const struct list_options shards = {.shard_first = backup->pool.shard_first,
                                        .shard_count = backup->pool.shard_count,
                                        .lists_deleted = true,
                                        .key_count_max = options.key_count_max};
    const char *detail;
    listing->backup = backup;
    const enum areg_error error = backup->driver->begin_call(backup, &request, &shards, &listing->call, &detail);
    return !error || fail(backup, error, detail);
}

void listing_close(struct listing *listing)
{
    if (listing->call)
        listing->backup->driver->free_call(listing->backup, listing->call);
    *listing = (struct listing){0};
}

enum areg_error listing_next(struct listing *listing, struct listed_key *listed)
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

bool backup_next_key(struct backup *backup, struct listing *listing, struct listed_key *listed)
{
    if (!backup_tick(backup))
        return false;
    const enum areg_error error = listing_next(listing, listed);
    return !error || (error != AREG_ENOTFOUND && listing_fail(listing, error));
}
