/*
 * Encodes and validates the store's records. Pure: it uses no store and allocates nothing.
 *
 * Every record begins with a seal, the CRC32C of the rest, so that corruption is detected before use. In a register's
 * record the seal covers only the head. Each fragment has its own checksum (entry.fragment_checksum), so a corrupt
 * fragment does not lose the whole register.
 */
#ifndef SERVER_STORE_RECORD_H
#define SERVER_STORE_RECORD_H

#include "server/store/blocks.h"
#include "server/store/store.h"

enum { RECORD_SEAL_BYTES = 4 };

/** Write the seal at the start of `record`, over the `body_bytes` bytes that follow it. */
void record_seal(uint8_t *record, size_t body_bytes);
/** The body of an intact record, borrowed from it; AREG_ECORRUPT. */
enum areg_error record_unseal(struct slice record, struct slice *body) MUST_USE;

enum {
    /* One LMDB page without its header: a value up to this size never needs a run of pages. */
    RECORD_PAGE_BYTES = 4096 - 16,
    /* Fragments up to this size are stored inline in the register's record, as long as that fits one page. */
    FRAGMENT_INLINE_BYTES_MAX = 2048,

    /* Upper bounds for the head of a record, without its key, lineages, due times and handoffs. */
    REGISTER_FIXED_BYTES_MAX = 62,
    REGISTER_ENTRY_BYTES_MAX = 53,
    REGISTER_DUE_BYTES_MAX = 1 + 2 * 10,
    REGISTER_POSITIONS_BYTES_MAX = 2 * 5,
    REGISTER_HANDOFF_BYTES_MAX = 4 + 10,
    REGISTER_HEAD_BYTES_MAX = REGISTER_FIXED_BYTES_MAX + AREG_KEY_BYTES_MAX +
                              ENTRY_COUNT_MAX * (REGISTER_ENTRY_BYTES_MAX + LINEAGE_BYTES_MAX + REGISTER_DUE_BYTES_MAX +
                                                 REGISTER_POSITIONS_BYTES_MAX) +
                              HANDOFF_COUNT_MAX * REGISTER_HANDOFF_BYTES_MAX,
    REGISTER_RECORD_BYTES_MAX =
        REGISTER_HEAD_BYTES_MAX > RECORD_PAGE_BYTES ? REGISTER_HEAD_BYTES_MAX : RECORD_PAGE_BYTES,
};

/* `place` of a fragment inside the record; other places are numbers of fragments (backend.h). */
#define PLACE_INLINE UINT64_MAX

/* ---------------------------------------------------------------- registers */

/** The most bytes that a register's record has without fragments, whatever the places of its entries. */
size_t register_head_bytes_max(struct slice key, const struct stored_register *of);

/**
 * Write the head of a register's record. All fragments must have their places, and the handoffs must ascend by tag and
 * position. The inline fragments follow the head, in the order of store_fragment_at(). Returns the head's size.
 */
size_t register_head_encode(struct slice key, const struct stored_register *from, uint8_t *to, size_t room_bytes);

/**
 * Decode and validate a record of any release; AREG_ECORRUPT. `*key_kept` is the full key if its sorted form is
 * shortened, else empty. It is borrowed from the record, as are the payloads of inline entries; other payloads are
 * empty.
 */
enum areg_error register_decode(struct slice record, struct slice *key_kept, struct stored_register *to) MUST_USE;

/** `key_kept` of a corrupt record. It is not validated: compare its sorted form with the table's key. */
struct slice register_key_kept(struct slice record);

/** Whether the newest entry is a tombstone. */
static inline bool register_is_deleted(const struct stored_register *of)
{
    return of->entry_count > 0 && (of->entries[of->entry_count - 1].entry.flags & ENTRY_TOMBSTONE);
}

static inline uint64_t register_handoff_bytes(const struct stored_register *of)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < of->handoff_count; i++)
        sum += of->handoffs[i].fragment_bytes;
    return sum;
}

/** With the handoffs. */
static inline uint64_t register_fragment_bytes(const struct stored_register *of)
{
    uint64_t sum = register_handoff_bytes(of);
    for (uint32_t i = 0; i < of->entry_count; i++)
        sum += of->entries[i].fragment_bytes;
    return sum;
}

/* ---------------------------------------------------------------- extents */

enum { EXTENTS_RECORD_BYTES_MAX = RECORD_SEAL_BYTES + EXTENT_COUNT_MAX * (8 + 4) };

/** Where a fragment is in the fragment file; returns the record's size. */
size_t extents_encode(const struct extent *extents, uint32_t extent_count, uint8_t to[EXTENTS_RECORD_BYTES_MAX]);
/** AREG_ECORRUPT. Does not check that the blocks exist. */
enum areg_error extents_decode(struct slice record, struct extent extents[EXTENT_COUNT_MAX],
                               uint32_t *extent_count) MUST_USE;

#endif
