/*
 * Fragments that several entries name, as the two configurations of a change do. Such a fragment has a count of its
 * shares, the names beyond the first, and is deleted with its last name (P2). Either all its names are handoffs or none
 * is, so that `handoff_bytes` can count it once.
 *
 * The count is a record of TABLE_FRAGMENTS. Its key is the fragment's key and one more byte.
 */
#ifndef SERVER_STORE_SHARE_H
#define SERVER_STORE_SHARE_H

#include "server/store/backend.h"

/** Whether a key of TABLE_FRAGMENTS is that of a count. */
static inline bool share_key_is(struct slice key)
{
    return key.bytes == FRAGMENT_KEY_BYTES + 1;
}

/** The names of this fragment beyond the first. */
enum areg_error share_count_get(struct store_txn *txn, uint64_t number, uint32_t *count) MUST_USE;
/** One more entry names the fragment at this entry's place. */
enum areg_error share_take(struct store_txn *txn, const struct stored_entry *entry, bool is_handoff) MUST_USE;
/** This entry is removed. If its fragment is outside the record, and has no other name, delete the fragment. */
enum areg_error share_drop(struct store_txn *txn, const struct stored_entry *entry, bool is_handoff) MUST_USE;
/** After a recount: so many entries name this fragment. With none, it is deleted. The caller sets the state. */
enum areg_error share_correct(struct store_txn *txn, uint64_t number, uint32_t name_count) MUST_USE;

#endif
