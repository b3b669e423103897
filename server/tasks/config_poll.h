/*
 * The task that asks about once a minute for the latest configuration of each shard that the host stores. A host may
 * have missed a finalization, for example while it was down. Once it has caught up, it can delete retired data and
 * redirect clients.
 *
 * The poll also detects that the host has lost its disk: the host is then a member under another incarnation. A host
 * with an empty store polls every shard.
 */
#ifndef SERVER_TASKS_CONFIG_POLL_H
#define SERVER_TASKS_CONFIG_POLL_H

#include "server/tasks/task.h"

#define CONFIG_POLL_NS UINT64_C(60000000000)

/** If an operation of another task has met a later finalized configuration, treat that like one that was polled. */
void config_poll_hear(struct task *other, const struct client_done *done);

#endif
