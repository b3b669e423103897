/* The reads and writes of a load in an object pool. Each is one call, which streams its object piece by piece. */
#include "lab/load/load_client.h"

#include "codec/checksum.h"
#include "core/base/minmax.h"

#include <string.h>

/* Histories have the stamp, which is unique, mixed with the CRC of all bytes: that can be computed in steps. */
static void take_bytes(struct load_slot *slot, const void *data, size_t data_bytes)
{
    struct load_object *object = &slot->object;
    if (object->offset == 0 && data_bytes > 0)
        memcpy(&slot->value_hash, data, u64_min(data_bytes, LOAD_STAMP_BYTES));
    if (slot->client->shared->options.history)
        object->crc = checksum_crc32(object->crc, slice_borrow(data, data_bytes));
    object->offset += data_bytes;
}

/* Takes over `call`, which may be NULL. */
static void end(struct load_slot *slot, struct areg_call *call, enum areg_error error)
{
    struct load_client *client = slot->client;
    const struct areg_result result = {
        .error = error,
        .value_bytes = slot->object.offset,
        .detail = call && call->error ? call->detail : areg_detail(client->handle),
    };
    slot->value_hash ^= (uint64_t)slot->object.crc << 32;
    if (error && slot->op == AREG_PUT)
        slot->value_bytes = slot->object.offset;
    if (slot->object.is_abandoned)
        client->free_slots[client->free_count++] = slot->index;
    else
        load_slot_complete(&result, slot);
    areg_call_free(call);
}

static enum areg_error write_more(struct load_slot *slot, struct areg_call *call)
{
    const size_t bytes = u64_min(call->room_bytes, slot->value_bytes - slot->object.offset);
    if (bytes == 0)
        return areg_call_commit(slot->client->handle, call, NULL);
    /* All pieces differ, so a history shows one that is read in place of another. */
    load_client_write_noise(slot->client, slot->object.stamp ^ slot->object.offset, call->room, bytes);
    take_bytes(slot, call->room, bytes);
    return areg_call_write(slot->client->handle, call, call->room, bytes);
}

static void advance(struct areg_call *call)
{
    struct load_slot *slot = call->arg;
    struct load_client *client = slot->client;
    const bool reads = slot->op == AREG_GET && !call->error;
    if (reads) {
        slot->value_bytes = call->object->bytes;
        take_bytes(slot, call->data, call->data_bytes);
    }
    const uint64_t left_bytes = slot->value_bytes - slot->object.offset;
    if (call->error || call->state == AREG_CALL_ENDED || (reads && left_bytes == 0)) {
        end(slot, call, call->error);
        return;
    }
    /* A load that is stopped waits for the last few pieces only. */
    slot->object.is_abandoned = left_bytes > AREG_VALUE_BYTES_MAX && atomic_load(&client->shared->is_stopped);
    const enum areg_error error = slot->object.is_abandoned ? areg_call_cancel(client->handle, call)
                                  : reads ? areg_call_read(client->handle, call, slot->object.offset, left_bytes)
                                          : write_more(slot, call);
    if (error)
        end(slot, call, error);
}

void load_object_begin(struct load_slot *slot)
{
    const bool writes = slot->op == AREG_PUT;
    const struct areg_object_options sized = {.flags = AREG_OBJECT_HAS_SIZE, .size_bytes = slot->value_bytes};
    const struct areg_call_request request = {
        .struct_bytes = sizeof request,
        .kind = writes ? AREG_CALL_OBJECT_WRITE : AREG_CALL_OBJECT_READ,
        .flags = AREG_CALL_REPORT,
        .arg = slot,
        .key = slot->key,
        .key_bytes = strlen(slot->key),
        .object = writes ? &sized : NULL,
    };
    slot->object = (struct load_object){.stamp = slot->client->next_stamp++};
    slot->value_hash = 0;
    struct areg_call *call;
    const enum areg_error error = areg_call_begin(slot->client->handle, &request, &call);
    if (error)
        end(slot, NULL, error);
}

void load_objects_run(struct load_client *client, uint32_t wait_ms)
{
    struct areg_call *call;
    for (; areg_call_next(client->handle, wait_ms, &call); wait_ms = AREG_NO_WAIT)
        advance(call);
}
