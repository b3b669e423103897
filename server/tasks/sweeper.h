/*
 * The task that looks after a host's object pools, apart from the timers of names (expiry.c). It follows their holds
 * (client/call/object/hold.h), counts the garbage that their names list, and sweeps their shards after each scrub.
 */
#ifndef SERVER_TASKS_SWEEPER_H
#define SERVER_TASKS_SWEEPER_H

#include "server/tasks/task.h"

/** Whether it is in vain to begin a collection in the pool of this shard. */
bool sweeper_holds(const struct task *task, uint32_t shard);

#endif
