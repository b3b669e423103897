/*
 * The load of Boki (Jia and Witchel, SOSP 2021). A write appends one record with a tag to a log, and a read finds the
 * newest record with a tag.
 *
 * So each tag of each log behaves like a register, whose versions are the positions. Histories record it as one.
 */
#include "codec/checksum.h"
#include "lab/load/load_client.h"

#include <stdlib.h>
#include <string.h>

/* Takes `call`. A read pauses with the first record that it finds. */
static void end(struct areg_call *call)
{
    struct load_slot *slot = call->arg;
    struct areg_result result = {.error = call->error, .detail = call->detail};
    if (slot->op == AREG_GET && call->count > 0) {
        const struct slice data = slice_borrow(call->records->data, call->records->data_bytes);
        slot->value_hash = slot->client->shared->options.history ? checksum_value_pieces(&data, 1) : 0;
        result = (struct areg_result){.tag.z = call->records->position, .value_bytes = data.bytes};
    } else if (slot->op == AREG_GET && !call->error) {
        result.error = AREG_ENOTFOUND;
    } else if (!call->error) {
        result.tag.z = call->position;
    }
    load_slot_complete(&result, slot);
    areg_call_free(call);
}

void load_log_begin(const struct areg_request *request)
{
    struct load_slot *slot = request->arg;
    struct areg_client *handle = slot->client->handle;
    const char *mark = strrchr(slot->key, '#');
    const uint64_t tag = strtoull(mark + 1, NULL, 10);
    struct areg_record record = {.tags = &tag, .tag_count = 1};
    struct areg_call_request call_request = {
        .struct_bytes = sizeof call_request,
        .flags = AREG_CALL_REPORT,
        .arg = slot,
        .key = slot->key,
        .key_bytes = (size_t)(mark - slot->key),
    };
    if (request->op == AREG_PUT) {
        record.data = areg_value_data(request->value);
        record.data_bytes = areg_value_bytes(request->value);
        call_request.kind = AREG_CALL_LOG_APPEND;
        call_request.records = &record;
        call_request.record_count = 1;
    } else {
        call_request.kind = AREG_CALL_LOG_PREV;
        call_request.position = AREG_LOG_END;
        call_request.tag = tag;
        call_request.count_max = 1;
    }
    struct areg_call *call;
    const enum areg_error error = areg_call_begin(handle, &call_request, &call);
    areg_value_free(request->value);
    if (error)
        load_slot_complete(&(struct areg_result){.error = error, .detail = areg_detail(handle)}, slot);
}

void load_logs_run(struct load_client *client, uint32_t wait_ms)
{
    struct areg_call *call;
    for (; areg_call_next(client->handle, wait_ms, &call); wait_ms = AREG_NO_WAIT)
        end(call);
}
