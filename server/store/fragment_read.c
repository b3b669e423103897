/*
 * Reads a fragment into memory, and checks it: at once, or in steps on two threads.
 *
 * A fetch pins no blocks, so it may read those of a deleted fragment after they were reused. But a number is never
 * given to a second fragment. So if a later snapshot still names this one, its blocks were its own all the time.
 */
#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/plant.h"
#include "server/store/backend.h"
#include "server/store/record.h"

#include <string.h>

/* Returns the place for the bytes of `*room`; NULL if out of memory. */
static uint8_t *make_room(uint32_t fragment_bytes, struct slice *room)
{
    struct buffer *const buffer = buffer_create(fragment_bytes);
    if (!buffer)
        return NULL;
    *room = slice_of(buffer, 0, fragment_bytes);
    return buffer_at(buffer);
}

/* Release the fragment unless it was read, and is intact. */
static enum areg_error keep_if_intact(enum areg_error error, uint32_t checksum, struct slice *fragment)
{
    if (error == AREG_OK && checksum_fragment(*fragment) != checksum)
        error = AREG_ECORRUPT;
    if (error)
        slice_unref(fragment);
    return error;
}

static bool has_fetched(const struct fragment_fetch *fetch, const struct stored_entry *entry)
{
    return fetch->is_done && ((fetch->place == entry->place && fetch->checksum == entry->entry.fragment_checksum &&
                               fetch->fragment_bytes == entry->fragment_bytes) ||
                              PLANTED(PLANT_FETCHED_OTHER_FRAGMENT));
}

static bool tries_cache(const struct fragment_fetch *fetch, const struct stored_entry *entry)
{
    return fetch->is_done || entry->fragment_bytes <= fetch->cached_bytes_max;
}

static enum areg_error defer(struct fragment_fetch *fetch, const struct stored_entry *entry)
{
    slice_unref(&fetch->fragment);
    *fetch = (struct fragment_fetch){.cached_bytes_max = fetch->cached_bytes_max,
                                     .done_count = fetch->done_count,
                                     .place = entry->place,
                                     .fragment_bytes = entry->fragment_bytes,
                                     .checksum = entry->entry.fragment_checksum};
    return AREG_EBUSY;
}

enum areg_error store_fragment_get(struct store_txn *txn, const struct stored_entry *entry, struct slice *fragment)
{
    const struct backend *backend = txn->store->backend;
    *fragment = (struct slice){0};
    CHECK(entry->place != 0);
    if (entry->fragment_bytes == 0)
        return store_fragment_verify(txn, entry);
    struct fragment_fetch *fetch = entry->place == PLACE_INLINE ? NULL : txn->fetch;
    if (fetch && has_fetched(fetch, entry)) {
        *fragment = slice_ref(fetch->fragment);
        return fetch->error;
    }
    if (fetch && fetch->done_count >= FETCH_COUNT_MAX)
        fetch = NULL;
    if (fetch && !(backend->fragment_get_cached && tries_cache(fetch, entry)))
        return defer(fetch, entry);
    uint8_t *const to = make_room(entry->fragment_bytes, fragment);
    if (!to)
        return AREG_ENOMEM;
    enum areg_error error = AREG_OK;
    if (entry->place == PLACE_INLINE)
        memcpy(to, entry->payload.at, entry->fragment_bytes);
    else
        error = (fetch ? backend->fragment_get_cached : backend->fragment_get)(txn, entry->place, to, fragment->bytes);
    error = keep_if_intact(error, entry->entry.fragment_checksum, fragment);
    return fetch && error == AREG_EBUSY ? defer(fetch, entry) : error;
}

void store_defer_reads(struct store_txn *txn, struct fragment_fetch *fetch)
{
    CHECK(txn->mode == STORE_READ);
    txn->fetch = fetch;
}

void store_fragment_fetch(struct store *store, struct fragment_fetch *fetch)
{
    CHECK(fetch->place != 0 && !fetch->is_done);
    struct store_txn *txn;
    uint8_t *const to = make_room(fetch->fragment_bytes, &fetch->fragment);
    enum areg_error error = to ? store_begin(store, STORE_READ, &txn) : AREG_ENOMEM;
    if (error == AREG_OK)
        error = store->backend->fragment_fetch(txn, fetch->place, to, fetch->fragment_bytes);
    /* From store_fragment_get(), AREG_EBUSY would ask for another fetch. */
    fetch->error = keep_if_intact(error == AREG_EBUSY ? AREG_ENOMEM : error, fetch->checksum, &fetch->fragment);
    fetch->is_done = true;
    fetch->done_count++;
}
