/*
 * The changes that the index does not have yet: a sorted table in memory that keeps every version of a record.
 *
 * One thread writes while any number of others read, without locks. Nothing is freed before the whole table is, so a
 * slice stays valid for as long as the table. A hash table finds a key, and a skip list keeps the order.
 */
#ifndef SERVER_STORE_MEMTABLE_H
#define SERVER_STORE_MEMTABLE_H

#include "server/store/backend.h"

struct memtable;
struct memtable_node;

/** One version of a record. */
struct change {
    enum table table;
    struct slice key;
    struct slice value; /* empty for a deletion */
    bool is_deletion;
};

/** It may grow beyond `expected_bytes`, and is then slower. `seed` must be secret. NULL: out of memory. */
struct memtable *memtable_create(uint64_t expected_bytes, uint64_t seed);
/** NULL is allowed. */
void memtable_destroy(struct memtable *memtable);

/* ---------------------------------------------------------------- the writer */

/**
 * Add a version for readers of `commit` or later, which must not exist yet. Only the size of the value is used; the
 * result is its room. NULL: out of memory, and nothing has changed.
 */
uint8_t *memtable_add(struct memtable *memtable, const struct change *change, uint64_t commit);
/** The keys that were added since the last memtable_settle(), each once: the first for NULL. NULL: no more. */
const struct memtable_node *memtable_next_unsettled(const struct memtable *memtable, const struct memtable_node *after);
/** Keep the versions of `commit`, or take them back. */
void memtable_settle(struct memtable *memtable, uint64_t commit, bool is_kept);
/** The memory that the keys and all their versions take. */
uint64_t memtable_bytes(const struct memtable *memtable);
uint64_t memtable_key_count(const struct memtable *memtable);

/* ---------------------------------------------------------------- any thread */

/** The hash of a key, which is the same for all memtables. */
uint64_t memtable_hash(enum table table, struct slice key);
/** NULL: the memtable has no such key. */
const struct memtable_node *memtable_find(const struct memtable *memtable, uint64_t hash, enum table table,
                                          struct slice key);
/** The first key from this one on, in the order of tables and then of keys. NULL: there is none. */
const struct memtable_node *memtable_seek(const struct memtable *memtable, enum table table, struct slice from);
const struct memtable_node *memtable_next(const struct memtable_node *node);
/** What a reader of `commit` sees. False: there is no version for it, and only table and key are set. */
bool memtable_read(const struct memtable_node *node, uint64_t commit, struct change *change);

#endif
