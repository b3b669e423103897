/*
 * The network thread's answers to requests that only read the store. It never waits for a fragment itself:
 *
 *     request --> answered from a snapshot ----------------------------------------> reply
 *                   |  the fragment is large, or not cached          ^
 *                   '--> parked --> a reader fetches it --> answered again, from a new snapshot
 *
 * So the whole reply is from one snapshot, as if the request had arrived later.
 */
#ifndef SERVER_DAEMON_SERVICE_READS_H
#define SERVER_DAEMON_SERVICE_READS_H

#include "server/daemon/service_state.h"

/** Answer a request of the present packet, or park it. */
void service_take_read(struct service *service, struct peer *from, const struct request *request);
/** Before the turn's snapshot is opened: answer the reads that the readers have finished. */
void service_answer_fetched(struct service *service);
/** Then the same for kept reads whose intent is gone, or whose time is over. `has_news`: a commit has happened. */
void service_answer_kept(struct service *service, bool has_news);
/** The shorter of `wait_ms` (-1: for ever) and the time until the wait of such a read is over. */
int service_kept_wait_ms(const struct service *service, int wait_ms);
void service_drop_kept(struct service *service);
/** Answer the reads that have waited for memory. Returns whether there may be more. */
bool service_answer_parked(struct service *service);
/** Give the readers the reads that wait for them. */
void service_start_fetches(struct service *service);
/** Whether this turn may go on: replies are sent at its end, and clients wait for them. */
bool service_has_time(const struct service *service);

/** Only on the network thread itself: notice whether it has waited for the disk. */
void service_look_for_faults(struct service *service);
/** Whether the page cache has recently lacked a part of the index. Other threads then make all look-ups first. */
bool service_index_is_cold(const struct service *service);

/** A damaged host has no `txn`. AREG_ENOMEM. */
enum areg_error service_answer_status(struct service *service, struct store_txn *txn, const struct request *request,
                                      struct reply *reply) MUST_USE;

#endif
