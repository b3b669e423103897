/*
 * Passes a handle's operations on registers through its cache (client/call/cache.h). All of it belongs to the handle's
 * thread, and runs without the hub's lock.
 */
#ifndef CLIENT_LIB_CACHING_H
#define CLIENT_LIB_CACHING_H

#include "client/lib/handle.h"

/** What the cache must know about an operation when it ends. */
struct cache_use {
    struct cache_name name;
    uint64_t began_ns;
    uint32_t rounds;     /* of a STAT that has found the cached value outdated */
    bool is_checking;    /* the engine runs a STAT in place of the GET in `op` */
    bool is_canceled;    /* no GET may follow that STAT */
    bool is_taken;       /* its value belongs in the cache; otherwise a write drops the key */
    struct slice value;  /* of a PUT that `is_taken`; counted */
    struct client_op op; /* if `is_checking` */
    uint8_t key[];       /* of `op` */
};

/** NULL: the operation bypasses the cache. A borrowed value in `op` may be replaced by the result's counted copy. */
struct cache_use *caching_begin(struct areg_client *client, struct client_op *op, const struct ticket *how);
/** The STAT of a check has ended. True: `done` is now the outcome of the GET. False: the GET must run. */
bool caching_check(struct areg_client *client, struct cache_use *use, struct client_done *done);
/** Tell the cache the outcome of any other operation, after decryption. */
void caching_end(struct areg_client *client, const struct cache_use *use, const struct client_done *done);
/** NULL is allowed. */
void caching_free(struct cache_use *use);
/** Forget all values. */
void caching_clear(struct areg_client *client);

#endif
