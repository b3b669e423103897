/*
 * A common fixture for both stores, so that each test runs on LMDB (in its own directory) and in memory.
 */
#ifndef TESTS_UNIT_SERVER_STORE_BENCH_H
#define TESTS_UNIT_SERVER_STORE_BENCH_H

#include "server/store/store.h"

enum bench_kind { BENCH_LMDB, BENCH_MEMORY };

struct bench {
    enum bench_kind kind;
    struct store *store;
    char path[64]; /* of the directory; LMDB only */
};

/** Fails the test if anything goes wrong, as all functions here do. */
void bench_init(struct bench *bench, enum bench_kind kind);
void bench_fini(struct bench *bench);
/** Close and open again; in memory: crash. What was committed must be there. */
void bench_reopen(struct bench *bench);

struct store_txn *bench_begin(struct bench *bench, enum store_mode mode);
void bench_commit(struct store_txn *txn);

/** For cases whose state is a bench; BENCH_CASES is one for each store. */
int bench_set_up_lmdb(void **state);
int bench_set_up_memory(void **state);
int bench_tear_down(void **state);
#define BENCH_CASES(claim)                                                                                             \
    {#claim " (LMDB)", claim, bench_set_up_lmdb, bench_tear_down, NULL},                                               \
    {                                                                                                                  \
        #claim " (memory)", claim, bench_set_up_memory, bench_tear_down, NULL                                          \
    }

/** A new empty directory, and what deletes it with the files in it. */
void directory_make(char path[64]);
void directory_remove(const char *path);

#endif
