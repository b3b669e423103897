/*
 * Large fragments: their bytes are in the fragment file, and their extents in TABLE_FRAGMENTS. They do not go into
 * LMDB, because a value of many pages needs a run of free ones there, and small records leave none.
 */
#include "server/store/store_lmdb.h"

#include "server/store/share.h"

#include <string.h>

enum areg_error lmdb_fragment_put(struct store_txn *txn, uint64_t number, struct slice fragment)
{
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t extent_count;
    uint8_t record[EXTENTS_RECORD_BYTES_MAX];
    uint8_t key[FRAGMENT_KEY_BYTES];
    uint8_t *room;
    enum areg_error error = fragment_file_write(&lmdb_store_of(txn)->fragments, fragment, extents, &extent_count);
    if (error)
        return error;
    const size_t record_bytes = extents_encode(extents, extent_count, record);
    error = txn->store->backend->put(txn, TABLE_FRAGMENTS, fragment_key(number, key), record_bytes, &room);
    if (error == AREG_OK)
        memcpy(room, record, record_bytes);
    return error;
}

static enum areg_error extents_find(struct store_txn *txn, struct slice key, struct extent extents[EXTENT_COUNT_MAX],
                                    uint32_t *extent_count)
{
    struct slice record;
    const enum areg_error error = lmdb_get(txn, TABLE_FRAGMENTS, key, &record);
    if (error || extents_decode(record, extents, extent_count) == AREG_OK)
        return error;
    guard_report(&lmdb_store_of(txn)->guard, "a record in the table of fragments is corrupt");
    return AREG_ECORRUPT;
}

/* A record names the fragment, so its absence is damage. */
static enum areg_error extents_of(struct store_txn *txn, uint64_t number, struct extent extents[EXTENT_COUNT_MAX],
                                  uint32_t *extent_count)
{
    uint8_t key[FRAGMENT_KEY_BYTES];
    const enum areg_error error = extents_find(txn, fragment_key(number, key), extents, extent_count);
    return error == AREG_ENOTFOUND ? AREG_ECORRUPT : error;
}

enum areg_error lmdb_fragment_get(struct store_txn *txn, uint64_t number, uint8_t *to, size_t fragment_bytes)
{
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t count;
    const enum areg_error error = extents_of(txn, number, extents, &count);
    return error ? error : fragment_file_read(&lmdb_store_of(txn)->fragments, extents, count, to, fragment_bytes);
}

enum areg_error lmdb_fragment_get_cached(struct store_txn *txn, uint64_t number, uint8_t *to, size_t fragment_bytes)
{
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t count;
    const enum areg_error error = extents_of(txn, number, extents, &count);
    if (error)
        return error;
    return fragment_file_read_cached(&lmdb_store_of(txn)->fragments, extents, count, to, fragment_bytes) ? AREG_OK
                                                                                                         : AREG_EBUSY;
}

enum areg_error lmdb_fragment_fetch(struct store_txn *txn, uint64_t number, uint8_t *to, size_t fragment_bytes)
{
    struct fragment_file *const file = &lmdb_store_of(txn)->fragments;
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t count;
    const enum areg_error error = extents_of(txn, number, extents, &count);
    store_abort(txn);
    return error ? error : fragment_file_read(file, extents, count, to, fragment_bytes);
}

enum areg_error lmdb_fragment_checksum(struct store_txn *txn, uint64_t number, size_t fragment_bytes,
                                       uint32_t *checksum)
{
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t count;
    const enum areg_error error = extents_of(txn, number, extents, &count);
    return error ? error
                 : fragment_file_checksum(&lmdb_store_of(txn)->fragments, extents, count, fragment_bytes, checksum);
}

/* Fragments in several extents are rare, or so large that they cost few calls. */
void lmdb_fragments_probe(struct store_txn *txn, struct fragment_probe *probes, unsigned count)
{
    struct extent places[FRAGMENT_PROBE_COUNT_MAX] = {0};
    for (unsigned i = 0; i < count; i++) {
        struct extent extents[EXTENT_COUNT_MAX];
        uint32_t extent_count;
        uint8_t key[FRAGMENT_KEY_BYTES];
        if (probes[i].place != PLACE_INLINE &&
            extents_find(txn, fragment_key(probes[i].place, key), extents, &extent_count) == AREG_OK &&
            extent_count == 1)
            places[i] = extents[0];
    }
    fragment_file_probe(&lmdb_store_of(txn)->fragments, places, probes, count);
}

enum areg_error lmdb_fragment_del(struct store_txn *txn, uint64_t number)
{
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t extent_count;
    uint8_t key[FRAGMENT_KEY_BYTES];
    enum areg_error error = extents_find(txn, fragment_key(number, key), extents, &extent_count);
    if (error == AREG_ENOTFOUND)
        return AREG_OK;
    if (error == AREG_OK)
        error = fragment_file_drop(&lmdb_store_of(txn)->fragments, extents, extent_count, txn->commit);
    return error ? error : txn->store->backend->del(txn, TABLE_FRAGMENTS, fragment_key(number, key));
}

enum areg_error lmdb_fragments_claim(struct store_txn *txn, uint64_t *last_place)
{
    uint8_t from[TABLE_KEY_BYTES_MAX + 1] = {0};
    uint64_t end_block = 0;
    *last_place = 0;
    for (size_t from_bytes = 1;;) {
        struct extent extents[EXTENT_COUNT_MAX];
        uint32_t extent_count = 0;
        struct slice key;
        struct slice record;
        enum areg_error error = lmdb_seek(txn, TABLE_FRAGMENTS, slice_borrow(from, from_bytes), 0, &key, &record);
        if (error)
            return error == AREG_ENOTFOUND ? AREG_OK : error;
        if (!share_key_is(key))
            error = key.bytes == FRAGMENT_KEY_BYTES ? extents_decode(record, extents, &extent_count) : AREG_ECORRUPT;
        for (uint32_t i = 0; i < extent_count && error == AREG_OK; i++) {
            error = fragment_file_claim(&lmdb_store_of(txn)->fragments, extents[i]);
            if (extents[i].block >= end_block) {
                end_block = extents[i].block + extents[i].count;
                *last_place = fragment_number(key);
            }
        }
        if (error)
            return error;
        memcpy(from, key.at, key.bytes);
        from[key.bytes] = 0;
        from_bytes = key.bytes + 1;
    }
}
