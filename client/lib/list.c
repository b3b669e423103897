#include "client/lib/list.h"

#include "client/lib/calls.h"
#include "core/key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct listing {
    struct blocking_call blocking;
    size_t next; /* in the call's batch */
    enum areg_error error;
};

enum areg_error listing_create(struct listing **listing, struct areg_client *client,
                               const struct listing_options *options)
{
    const struct areg_call_request request = {.kind = AREG_CALL_LIST,
                                              .key = options->prefix.at,
                                              .key_bytes = options->prefix.bytes,
                                              .data = options->after.at,
                                              .data_bytes = options->after.bytes,
                                              .timeout_ms = options->timeout_ms};
    const struct list_options more = {.shard_first = options->pool ? options->pool->shard_first : 0,
                                      .shard_count = options->pool ? options->pool->shard_count : 0,
                                      .lists_deleted = options->lists_deleted,
                                      .key_count_max = options->key_count_max};
    *listing = calloc(1, sizeof **listing);
    if (!*listing)
        return handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    const enum areg_error error = blocking_run(&(*listing)->blocking, client, request, &more);
    const struct areg_call *call = (*listing)->blocking.call;
    (*listing)->error = error;
    if (call && (!error || client->calls->cluster))
        return AREG_OK;
    listing_destroy(listing);
    return error;
}

void listing_destroy(struct listing **listing)
{
    if (*listing)
        blocking_fini(&(*listing)->blocking);
    free(*listing);
    *listing = NULL;
}

enum areg_error listing_next(struct listing *listing, struct listed_key *listed)
{
    struct areg_call *call = listing->blocking.call;
    if (!listing->error && listing->next == call->count && call->state == AREG_CALL_PAUSED) {
        listing->next = 0;
        listing->error = blocking_resume(&listing->blocking, AREG_LEAVE, (struct slice){0});
    }
    if (listing->error == AREG_ECANCELED)
        return handle_interrupted(listing->blocking.client);
    if (listing->error)
        return call->error ? handle_detail(listing->blocking.client, listing->error, call->detail) : listing->error;
    if (listing->next == call->count)
        return AREG_ENOTFOUND;
    *listed = machine_listed_keys(&handle_call_of(call)->machine)[listing->next++];
    return AREG_OK;
}

enum areg_error areg_list(struct areg_client *client, const void *prefix, size_t prefix_bytes,
                          const struct areg_op_options *options, areg_key_fn *each, void *arg)
{
    const struct listing_options chosen = {.prefix = slice_borrow(prefix, prefix_bytes),
                                           .timeout_ms = options ? options->timeout_ms : 0};
    /* The cleanup runs also when `each` throws an exception or ends its thread. */
    __attribute__((cleanup(listing_destroy))) struct listing *listing = NULL;
    enum areg_error error = listing_create(&listing, client, &chosen);
    struct listed_key listed = {0};
    while (listing && (error = listing_next(listing, &listed)) == AREG_OK &&
           each(listed.key.at, listed.key.bytes, (struct areg_tag){listed.tag.z, listed.tag.w}, arg))
        continue;
    return error && error != AREG_ENOTFOUND ? error : handle_detail(client, AREG_OK, "");
}

/* ---------------------------------------------------------------- scans */

static enum areg_error refuse_entry(struct areg_client *client, const struct areg_entry *entry)
{
    char key[KEY_TEXT_BYTES];
    char detail[sizeof client->detail];
    snprintf(detail, sizeof detail, "the scan has stopped at %s (wants_unreadable lets it go on): %s",
             key_print(slice_borrow(entry->key, entry->key_bytes), key), entry->detail);
    return handle_detail(client, entry->error, detail);
}

enum areg_error areg_scan(struct areg_client *client, const void *prefix, size_t prefix_bytes,
                          const struct areg_scan_options *options, areg_entry_fn *each, void *arg)
{
    __attribute__((cleanup(blocking_fini))) struct blocking_call blocking = {0};
    struct areg_scan_options chosen = {0};
    static const uint8_t zeros[sizeof chosen.reserved];
    if (!options_copy(&chosen, sizeof chosen, options) || memcmp(chosen.reserved, zeros, sizeof zeros) != 0)
        return handle_detail(client, AREG_EINVAL, "an option needs a later release of the library");
    if (!each)
        return handle_detail(client, AREG_EINVAL, "the callback is missing");
    const struct areg_call_request request = {.kind = chosen.wants_values ? AREG_CALL_SCAN : AREG_CALL_SCAN_KEYS,
                                              .key = prefix,
                                              .key_bytes = prefix_bytes,
                                              .data = chosen.start,
                                              .data_bytes = chosen.start_bytes,
                                              .count_max = chosen.limit,
                                              .timeout_ms = chosen.timeout_ms};
    enum areg_error error = blocking_run(&blocking, client, request, NULL);
    for (; !error; error = blocking_resume(&blocking, AREG_LEAVE, (struct slice){0})) {
        const struct areg_call *call = blocking.call;
        const struct areg_entry *entry = call->entries;
        for (; entry < call->entries + call->count; entry++) {
            if (entry->error && !chosen.wants_unreadable)
                return refuse_entry(client, entry);
            if (!each(entry, arg))
                break;
        }
        if (entry < call->entries + call->count || call->state == AREG_CALL_ENDED)
            return handle_detail(client, AREG_OK, "");
    }
    return error;
}
