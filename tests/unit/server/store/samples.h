/*
 * Registers with handoffs and TTLs that own no memory, and access to a store's tables behind its back. All functions
 * fail the test if anything goes wrong.
 */
#ifndef TESTS_UNIT_SERVER_STORE_SAMPLES_H
#define TESTS_UNIT_SERVER_STORE_SAMPLES_H

#include "core/register/lineage.h"
#include "server/store/backend.h"
#include "server/store/record.h"
#include "tests/unit/helpers.h"

#include <string.h>

/** A case whose state is a bench with the store in memory. */
#define MEMORY_CASE(claim) cmocka_unit_test_setup_teardown(claim, bench_set_up_memory, bench_tear_down)

enum {
    SAMPLE_INLINE_BYTES = 10,
    SAMPLE_OUTSIDE_BYTES = FRAGMENT_INLINE_BYTES_MAX + 1,
    SAMPLE_BYTES_MAX = PIECE_BYTES_MAX + 1,
};

/* ---------------------------------------------------------------- registers */

/** Append an entry with the tag (z, 1). One without bytes is a tombstone. */
struct stored_entry *sample_add(struct stored_register *to, uint64_t z, uint32_t fragment_bytes);
/** Give an entry of the register a handoff with its bytes. Returns the row. */
struct stored_entry *sample_add_handoff(struct stored_register *to, struct stored_entry *entry, unsigned position);
/** The entry borrows `lineage`. */
void sample_set_ttl(struct stored_entry *entry, struct lineage *lineage, uint64_t ttl_ms);
/** Make `to` a new register with the entries and handoffs of a stored one, and share what can be shared. */
void sample_share(struct stored_register *to, const struct stored_register *stored);

void sample_put(struct store_txn *txn, uint32_t slot, const char *key, const struct stored_register *now);
/** A register with one entry, whose tag is (1, 1). */
void sample_put_one(struct store_txn *txn, uint32_t slot, const char *key, uint32_t fragment_bytes);
void sample_get(struct store_txn *txn, uint32_t slot, const char *key, struct stored_register *found);
void sample_delete(struct store_txn *txn, uint32_t slot, const char *key);
/** All fragments of a stored register must have the bytes that the functions above have given them. */
void sample_expect_fragments(struct store_txn *txn, const struct stored_register *stored);

struct store_stats stats_of(struct store_txn *txn);

/* ---------------------------------------------------------------- tables */

struct raw_key {
    enum table table;
    size_t bytes;
    uint8_t at[TABLE_KEY_BYTES_MAX];
};

struct slice raw_key_slice(const struct raw_key *key);
struct raw_key raw_register_key(uint32_t slot, struct slice sorted_form);
struct raw_key raw_host_key(enum host_key_kind kind, struct slice rest);
struct raw_key raw_slot_key(enum host_key_kind kind, uint32_t slot);
struct raw_key raw_fragment_key(uint64_t number);
struct raw_key raw_share_key(uint64_t number);

/** Lent by the transaction; empty if there is no such record. */
struct slice raw_get(struct store_txn *txn, struct raw_key key);
void raw_put(struct store_txn *txn, struct raw_key key, struct slice value);
void raw_put_sealed(struct store_txn *txn, struct raw_key key, struct slice body);
void raw_delete(struct store_txn *txn, struct raw_key key);
/** Flip a bit in the first byte of the record, which is part of its seal. */
void raw_damage(struct store_txn *txn, struct raw_key key);

#endif
