/*
 * Runs the collector of client/call/ on a host's engine, for a name whose timer is due, or for a shard. It ends with
 * AREG_EBUSY instead of a write while the pool has a hold.
 */
#ifndef SERVER_TASKS_COLLECTION_H
#define SERVER_TASKS_COLLECTION_H

#include "server/tasks/task.h"

struct collection;

/** `key` is that of the name; `tag` and `version` are those of the timer's entry. NULL: no memory, or no such key. */
struct collection *collection_create(const struct pool *pool, struct slice key, struct tag tag, struct tag version,
                                     uint64_t now_ns);
/** Delete the garbage among the keys of one shard. NULL: no memory. */
struct collection *collection_create_sweep(const struct pool *pool, uint32_t shard, uint64_t now_ns);
/** NULL is allowed. */
void collection_destroy(struct collection *collection);
/** Submit its operations, and plan the task's next step. True: it has ended with `*error`, and no operation runs. */
bool collection_step(struct collection *collection, struct task *task, struct client *client, uint64_t now_ns,
                     enum areg_error *error);
/** Lent. */
const struct areg_call *collection_result(const struct collection *collection);
/** False: the operation is not one of this collection, which may be NULL. */
bool collection_take(struct collection *collection, uint64_t now_ns, const struct client_done *done);

#endif
