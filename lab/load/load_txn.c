/* The transactions of a load. Each is an AREG_CALL_TRANSACT, and each of its tries reads with one AREG_CALL_TXN_GET. */
#include "lab/load/load_client.h"

#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/os/clock.h"

#include <string.h>

static uint64_t hash_bytes(const void *data, size_t data_bytes)
{
    const struct slice piece = slice_borrow(data, data_bytes);
    return checksum_value_pieces(&piece, 1);
}

static struct tag tag_of(struct areg_tag tag)
{
    return (struct tag){.z = tag.z, .w = tag.writer};
}

/* ---------------------------------------------------------------- the history */

static void record_reads(const struct load_slot *slot, const struct areg_entry *entries)
{
    for (unsigned i = 0; slot->client->shared->options.history && i < slot->txn.key_count; i++) {
        const struct history_op op = {
            .txn = slot->txn.try_number,
            .kind = HISTORY_READ,
            .has_value = entries[i].error == AREG_OK,
            .value_hash = entries[i].error ? 0 : hash_bytes(entries[i].data, entries[i].data_bytes),
            .has_version = true,
            .version = tag_of(entries[i].tag),
        };
        load_slot_record(slot, op, slot->txn.keys[i]);
    }
}

/* Record the outcome of the commit in progress, if there is one. `tags` are those of the written keys. */
static void record_writes(struct load_slot *slot, enum history_status status, const struct areg_key *tags, size_t count)
{
    const struct load_txn *txn = &slot->txn;
    for (unsigned i = 0; slot->client->shared->options.history && txn->is_committing && i < txn->key_count; i++) {
        struct history_op op = {
            .txn = txn->try_number,
            .kind = HISTORY_WRITE,
            .status = status,
            .has_value = true,
            .value_hash = txn->value_hashes[i],
        };
        for (size_t j = 0; j < count; j++)
            if (slice_equal(slice_borrow(tags[j].key, tags[j].key_bytes),
                            slice_borrow(txn->keys[i], strlen(txn->keys[i])))) {
                op.has_version = true;
                op.version = tag_of(tags[j].tag);
            }
        load_slot_record(slot, op, txn->keys[i]);
    }
    slot->txn.is_committing = false;
}

/* ---------------------------------------------------------------- one try */

/* The balance follows the stamp, and wraps around. It is 0 for a key without one. */
static enum areg_error add_to_balance(struct load_slot *slot, unsigned index, const struct areg_entry *old,
                                      int64_t amount)
{
    struct load_client *client = slot->client;
    uint64_t balance = 0;
    if (old->data_bytes >= LOAD_ACCOUNT_BYTES)
        memcpy(&balance, (const uint8_t *)old->data + LOAD_STAMP_BYTES, sizeof balance);
    balance += (uint64_t)amount;
    struct areg_value *value = load_client_make_value(client);
    if (!value)
        return AREG_ENOMEM;
    uint8_t *data = areg_value_data_mutable(value);
    const size_t data_bytes = areg_value_bytes(value);
    CHECK(data_bytes >= LOAD_ACCOUNT_BYTES);
    memcpy(data + LOAD_STAMP_BYTES, &balance, sizeof balance);
    slot->txn.value_hashes[index] = client->shared->options.history ? hash_bytes(data, data_bytes) : 0;
    const char *key = slot->txn.keys[index];
    const enum areg_error error = areg_txn_put(slot->txn.call->txn, key, strlen(key), data, data_bytes, 0);
    areg_value_free(value);
    pthread_mutex_lock(&client->window_lock);
    client->window.bytes_written += data_bytes;
    pthread_mutex_unlock(&client->window_lock);
    return error;
}

static enum areg_error use_values(struct load_slot *slot, const struct areg_entry *entries)
{
    uint64_t read_bytes = 0;
    for (unsigned i = 0; i < slot->txn.key_count; i++) {
        if (entries[i].error && entries[i].error != AREG_ENOTFOUND)
            return entries[i].error;
        read_bytes += entries[i].data_bytes;
    }
    pthread_mutex_lock(&slot->client->window_lock);
    slot->client->window.bytes_read += read_bytes;
    pthread_mutex_unlock(&slot->client->window_lock);
    record_reads(slot, entries);
    if (slot->kind != LOAD_TRANSFER)
        return AREG_OK;
    const enum areg_error error = add_to_balance(slot, 0, &entries[0], -1);
    return error ? error : add_to_balance(slot, 1, &entries[1], 1);
}

static void end_txn(struct load_slot *slot, enum areg_error error)
{
    areg_call_free(slot->txn.call);
    load_slot_end(slot, error, clock_now_ns());
}

/* Commit, unless the try has failed with `error`. */
static void end_try(struct load_slot *slot, enum areg_error error)
{
    slot->txn.error = error;
    slot->start_ns = clock_now_ns();
    const enum areg_error refusal =
        areg_call_resume(slot->client->handle, slot->txn.call, error ? AREG_LEAVE : AREG_WRITE, NULL, 0);
    slot->txn.is_committing = !error && !refusal && slot->kind == LOAD_TRANSFER;
    if (refusal)
        end_txn(slot, refusal);
}

static void begin_try(struct load_slot *slot)
{
    struct load_client *client = slot->client;
    struct load_txn *txn = &slot->txn;
    record_writes(slot, HISTORY_FAIL, NULL, 0);
    pthread_mutex_lock(&client->window_lock);
    client->window.kinds[slot->kind].conflict_count += txn->has_tried;
    pthread_mutex_unlock(&client->window_lock);
    txn->has_tried = true;
    txn->try_number++;
    struct areg_key keys[LOAD_TXN_KEYS_MAX];
    for (unsigned i = 0; i < txn->key_count; i++)
        keys[i] = (struct areg_key){.key = txn->keys[i], .key_bytes = strlen(txn->keys[i])};
    const struct areg_call_request request = {
        .struct_bytes = sizeof request,
        .kind = AREG_CALL_TXN_GET,
        .flags = AREG_CALL_REPORT,
        .arg = slot,
        .txn = txn->call->txn,
        .keys = keys,
        .key_count = txn->key_count,
    };
    slot->start_ns = clock_now_ns();
    struct areg_call *read;
    const enum areg_error error = areg_call_begin(client->handle, &request, &read);
    if (error)
        end_try(slot, error);
}

/* ---------------------------------------------------------------- transactions */

void load_txn_begin(struct load_slot *slot)
{
    const struct areg_call_request request = {
        .struct_bytes = sizeof request, .kind = AREG_CALL_TRANSACT, .flags = AREG_CALL_REPORT, .arg = slot};
    slot->txn.has_tried = false;
    slot->txn.error = AREG_OK;
    const enum areg_error error = areg_call_begin(slot->client->handle, &request, &slot->txn.call);
    if (error)
        end_txn(slot, error);
}

static void advance(struct areg_call *call)
{
    struct load_slot *slot = call->arg;
    if (call != slot->txn.call) {
        const enum areg_error error = call->error ? call->error : use_values(slot, call->entries);
        areg_call_free(call);
        end_try(slot, error);
    } else if (call->state == AREG_CALL_PAUSED) {
        begin_try(slot);
    } else if (call->error) {
        record_writes(slot, call->error == AREG_EMAYBE ? HISTORY_INFO : HISTORY_FAIL, NULL, 0);
        end_txn(slot, call->error);
    } else {
        record_writes(slot, HISTORY_OK, call->keys, call->count);
        end_txn(slot, slot->txn.error);
    }
}

void load_txn_run(struct load_client *client, uint32_t wait_ms)
{
    struct areg_call *call;
    for (; areg_call_next(client->handle, wait_ms, &call); wait_ms = AREG_NO_WAIT)
        advance(call);
}
