/*
 * areg_list() and areg_scan(): each waits for a call, and gives its batches to the application.
 */
#include "client/lib/calls.h"
#include "core/register/key.h"

#include <stdio.h>
#include <string.h>

enum areg_error areg_list(struct areg_client *client, const void *prefix, size_t prefix_bytes,
                          const struct areg_op_options *options, areg_key_fn *each, void *arg)
{
    const struct areg_call_request request = {.kind = AREG_CALL_LIST,
                                              .key = prefix,
                                              .key_bytes = prefix_bytes,
                                              .timeout_ms = options ? options->timeout_ms : 0};
    /* The cleanup runs also when `each` throws an exception or ends its thread. */
    BLOCKING blocking = {0};
    enum areg_error error = blocking_run(&blocking, client, request, NULL);
    for (; !error; error = blocking_resume(&blocking, AREG_LEAVE, (struct slice){0})) {
        const struct areg_call *call = blocking.call;
        const struct listed_key *first = machine_listed_keys(&handle_call_of(blocking.call)->machine);
        const struct listed_key *listed = first;
        while (listed < first + call->count &&
               each(listed->key.at, listed->key.bytes, (struct areg_tag){listed->tag.z, listed->tag.w}, arg))
            listed++;
        if (listed < first + call->count || call->state == AREG_CALL_ENDED)
            return handle_detail(client, AREG_OK, "");
    }
    return error;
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
                                              .flags = chosen.wants_sizes ? AREG_CALL_SIZES : 0,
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
