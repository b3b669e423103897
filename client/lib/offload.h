/*
 * Lets one handle use several cores (areg_hubs_set()). Each of its workers is a thread with a clone of the handle on
 * another hub. A large value is encoded, sent, received and checked there, and only its outcome returns to the handle.
 *
 * These functions belong to the handle's thread.
 */
#ifndef CLIENT_LIB_OFFLOAD_H
#define CLIENT_LIB_OFFLOAD_H

#include "client/lib/handle.h"

/**
 * Give an operation on a stored value to the worker that has least to do. The result is lent until the outcome is
 * delivered. NULL: the handle has one hub, the value is small, or there is no memory or thread for a worker.
 */
struct offloaded *offload_begin(struct areg_client *client, const struct client_op *op);
/** Its outcome comes as usual. */
void offload_cancel(struct offloaded *offloaded);
/** With the hub's lock: as client_next_done(). */
bool offload_next_done(struct areg_client *client, struct client_done *done);
/** Whether any outcome has not been delivered yet. */
bool offload_is_busy(const struct areg_client *client);
/** The workers' share of areg_counter(). */
uint64_t offload_counter(const struct areg_client *client, enum areg_counter counter);
/** End the workers. Their operations are canceled, and the outcomes are ready for offload_next_done(). */
void offload_stop(struct areg_client *client);
/** After offload_stop(), or in a forked child. */
void offload_destroy(struct areg_client *client);

#endif
