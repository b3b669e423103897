/*
 * A host's record of the latest HISTORY_COUNT_MAX finalized configurations of each shard, for admins. The host need not
 * be a member of any of them. The protocol never reads the record, and nothing fails for lack of it: an entry that is
 * corrupt, or that found no room, is missing until an admin's program hands it over again.
 */
#ifndef SERVER_DAP_HISTORY_H
#define SERVER_DAP_HISTORY_H

#include "server/store/store.h"

/** Record the shard's latest finalized configuration, if there is room. */
enum areg_error history_keep_final(struct store_txn *txn, uint32_t shard) MUST_USE;

/** Delete all entries of a shard. */
enum areg_error history_delete(struct store_txn *txn, uint32_t shard) MUST_USE;

/** READ_HISTORY: list all entries, with the descriptors from `index_max` downwards, as far as they fit. */
enum areg_error history_answer_read(struct store_txn *txn, const struct request *request, struct reply *reply) MUST_USE;

/**
 * WRITE_HISTORY: like a FINALIZE, the request states that its configuration is finalized. The page must begin with that
 * one, and go on from parent to parent. Otherwise the reply is INVALID, and without room it is FULL; then nothing is
 * stored.
 */
enum areg_error history_answer_write(struct store_txn *txn, struct config_id cluster, const struct request *request,
                                     struct reply *reply) MUST_USE;

#endif
