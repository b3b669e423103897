/*
 * A restored directory may hold the only copy of its data, even if another host shows a later configuration: the
 * members of that one may be gone. So if a change in which the host had no part retires a configuration, the host keeps
 * the registers, and stores how to undo the retirement. It deletes them after a change in which it has a part.
 *
 * A copy that was started without --accept-data looks like a host that was down. So any host does the same for the
 * configurations that it has found at its start. But it also deletes them when it has seen a quorum serve the later
 * configuration (server/tasks/release.c).
 */
#ifndef SERVER_REPLICA_KEEP_H
#define SERVER_REPLICA_KEEP_H

#include "server/replica/memberships.h"
#include "server/store/store.h"

/** The store has this name from keep_accept() until MESSAGE_HOLDS_PUT. */
#define KEEP_OWES_HOLDS_NAME "owes-holds"

/**
 * Note that the directory was restored, with its last slot, undo what was kept, and forget the progress of pending
 * transfers. `*revived_count`: configurations.
 */
enum areg_error keep_accept(struct store_txn *txn, unsigned *revived_count) MUST_USE;
/** The last slot that the directory had at keep_accept(); AREG_ENOTFOUND if it was never restored. */
enum areg_error keep_last_slot(struct store_txn *txn, uint32_t *last_slot) MUST_USE;
/** The largest serial number of a map that the directory had seen at keep_accept(); 0: none, or it is not known. */
uint64_t keep_restored_serial(struct store_txn *txn);

/**
 * Call it when `final` has replaced `earlier` (empty: none; not lent by `txn`) as the shard's latest finalized
 * configuration, before any membership retires. `found_slot` is the last one that the directory had at the host's
 * start.
 */
enum areg_error keep_on_finalize(struct memberships *memberships, struct store_txn *txn, const struct config *final,
                                 struct slice earlier, uint32_t found_slot) MUST_USE;
/** Let go of the data that a change has retired in this shard, unless the directory was ever restored. */
enum areg_error keep_release(struct memberships *memberships, struct store_txn *txn, uint32_t shard) MUST_USE;
/**
 * Call it when a map drops a membership's pool, before the membership retires. The map may come from a host that was
 * not restored, and so belong to another history. So the registers are kept if they came with a restored directory, or
 * if no map has shown that their pool `is_deleted`. keep_accept() then deletes the map.
 */
enum areg_error keep_on_drop(struct store_txn *txn, uint32_t slot, bool is_deleted) MUST_USE;
/** Delete what is stored of a dropped shard that has no kept configuration. */
enum areg_error keep_forget(struct store_txn *txn, uint32_t shard) MUST_USE;
/** Whether keep_release() would let go of this configuration. */
enum areg_error keep_awaits_release(struct store_txn *txn, uint32_t slot, bool *awaits) MUST_USE;
/** Whether the registers of a retired configuration must stay. */
enum areg_error keep_has(struct store_txn *txn, uint32_t slot, bool *is_kept) MUST_USE;

#endif
