/*
 * Counts what the records of all slots refer to. The store keeps such counts as it goes, so that it needs no scan. An
 * inventory corrects them after damage, and store_check_invariants() compares them with one.
 */
#ifndef SERVER_STORE_INVENTORY_H
#define SERVER_STORE_INVENTORY_H

#include "server/store/backend.h"

/**
 * Set the counts anew, and delete the fragments that no record names. It begins at this key of TABLE_REGISTERS, and
 * does nothing if it meets a corrupt record. After an error, the transaction can only be aborted.
 */
enum areg_error inventory_recount(struct store_txn *txn, struct slice first) MUST_USE;

#endif
