/*
 * The holds that a host has granted (docs/internals/protocol.md, "Holds"). They only delay requests, so safety does not
 * depend on them, and a host may forget them. Only the thread that receives requests uses the table.
 */
#ifndef SERVER_REPLICA_KEY_HOLDS_H
#define SERVER_REPLICA_KEY_HOLDS_H

#include "core/cluster/map.h"
#include "core/message.h"

enum { DENIED_CLAIM_COUNT = 512 };

/** The hold of a consistent export, on all keys with a prefix. A pool has one at a time. */
struct pause {
    uint64_t id;
    uint32_t pool_first; /* the first shard of that pool */
    uint32_t shard_first;
    uint32_t shard_count;
    struct slice prefix; /* counted */
    uint64_t begin_ns;
    uint64_t end_ns;
};

/** All zero: empty. */
struct key_holds {
    struct pause pauses[POOL_COUNT_MAX];
    uint64_t unpaused_ns;                /* from then on, no pool is paused */
    struct held_key *keys;               /* NULL before the first hold */
    uint64_t idle_ns;                    /* from then on, no key is held */
    uint64_t denied[DENIED_CLAIM_COUNT]; /* digests of recently denied claims that had no id */
};

void key_holds_fini(struct key_holds *holds);
/**
 * Take note of a permitted request of any kind, in the order of arrival. False: answer it with REPLY_HELD.
 * The request can get a hold or a pause only in the pools of `map`. With NULL, it gets none, and a read waits for none.
 */
bool key_holds_admit(struct key_holds *holds, uint64_t now_ns, const struct map *map, const struct request *request);

#endif
