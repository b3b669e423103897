#include "server/store/share.h"

#include "core/base/bytes.h"
#include "core/plant.h"
#include "server/store/record.h"

enum { SHARE_KEY_BYTES = FRAGMENT_KEY_BYTES + 1, COUNT_BYTES = 4 };

/* Stands for a corrupt count, which keeps its fragment. The next check of the index reports the damage. */
#define COUNT_UNKNOWN UINT32_MAX

static struct slice share_key(uint64_t number, uint8_t at[SHARE_KEY_BYTES])
{
    at[fragment_key(number, at).bytes] = 0;
    return slice_borrow(at, SHARE_KEY_BYTES);
}

enum areg_error share_count_get(struct store_txn *txn, uint64_t number, uint32_t *count)
{
    uint8_t key[SHARE_KEY_BYTES];
    struct slice record;
    struct slice body;
    *count = 0;
    const enum areg_error error = txn->store->backend->get(txn, TABLE_FRAGMENTS, share_key(number, key), &record);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    const bool is_intact = record_unseal(record, &body) == AREG_OK && body.bytes == COUNT_BYTES;
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    *count = is_intact ? bytes_get_u32(&reader) : COUNT_UNKNOWN;
    return AREG_OK;
}

/** The count must differ from the stored one. */
static enum areg_error count_put(struct store_txn *txn, uint64_t number, uint32_t count)
{
    uint8_t key[SHARE_KEY_BYTES];
    uint8_t *room;
    if (count == 0)
        return txn->store->backend->del(txn, TABLE_FRAGMENTS, share_key(number, key));
    const enum areg_error error =
        txn->store->backend->put(txn, TABLE_FRAGMENTS, share_key(number, key), RECORD_SEAL_BYTES + COUNT_BYTES, &room);
    if (error)
        return error;
    struct bytes_writer writer = bytes_writer_on(room + RECORD_SEAL_BYTES, COUNT_BYTES);
    bytes_put_u32(&writer, count);
    record_seal(room, COUNT_BYTES);
    return AREG_OK;
}

enum areg_error share_take(struct store_txn *txn, const struct stored_entry *entry, bool is_handoff)
{
    uint32_t count;
    const enum areg_error error = share_count_get(txn, entry->place, &count);
    txn->state.shared_bytes += entry->fragment_bytes;
    txn->state.handoff_bytes -= is_handoff ? entry->fragment_bytes : 0;
    return error || count == COUNT_UNKNOWN ? error : count_put(txn, entry->place, count + 1);
}

enum areg_error share_drop(struct store_txn *txn, const struct stored_entry *entry, bool is_handoff)
{
    if (entry->place == PLACE_INLINE)
        return AREG_OK;
    uint32_t count = 0;
    const enum areg_error error = txn->state.shared_bytes > 0 ? share_count_get(txn, entry->place, &count) : AREG_OK;
    if (error)
        return error;
    if (count == 0 || PLANTED(PLANT_FRAGMENT_FREED_EARLY))
        return txn->store->backend->fragment_del(txn, entry->place);
    txn->state.handoff_bytes += is_handoff ? entry->fragment_bytes : 0;
    if (count == COUNT_UNKNOWN)
        return AREG_OK;
    txn->state.shared_bytes -= entry->fragment_bytes;
    return count_put(txn, entry->place, count - 1);
}

enum areg_error share_correct(struct store_txn *txn, uint64_t number, uint32_t name_count)
{
    const uint32_t share_count = name_count > 0 ? name_count - 1 : 0;
    uint32_t stored_count;
    enum areg_error error = share_count_get(txn, number, &stored_count);
    if (error == AREG_OK && stored_count != share_count)
        error = count_put(txn, number, share_count);
    return error || name_count > 0 ? error : txn->store->backend->fragment_del(txn, number);
}
