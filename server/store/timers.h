/* What timers.c and register.c need of each other. */
#ifndef SERVER_STORE_TIMERS_H
#define SERVER_STORE_TIMERS_H

#include "server/store/backend.h"

/** A key of TABLE_REGISTERS begins with the slot, big-endian. */
enum { SLOT_BYTES = 4 };

/** Set the due times of an entry that is now added to the register `before`. */
void timers_set_due(const struct store_txn *txn, const struct stored_register *before, struct stored_entry *added);
/** Fill in `ttl_left_ms` of the entries. */
void timers_show_left(const struct store_txn *txn, struct stored_register *found);
/** Update the index after a change of a register. It reads no slices of the two. `after` is NULL for a deletion. */
enum areg_error timers_follow(struct store_txn *txn, struct slice table_key, const struct stored_register *before,
                              const struct stored_register *after) MUST_USE;

/** The register under a key of TABLE_REGISTERS. `*key` is lent by the record, or by `table_key`. */
enum areg_error register_at(struct store_txn *txn, struct slice table_key, struct slice *key,
                            struct stored_register *found) MUST_USE;

#endif
