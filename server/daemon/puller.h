/*
 * The keeper's connections to the hosts on its roll. Each host is asked for its allow-list once a second, and at once
 * when its connection comes up. A host without a key may be an older release, and is only greeted.
 *
 * All functions except puller_wake() belong to one thread.
 */
#ifndef SERVER_DAEMON_PULLER_H
#define SERVER_DAEMON_PULLER_H

#include "server/daemon/host.h"
#include "server/daemon/roll.h"
#include "server/daemon/work.h"

#define PULL_NS UINT64_C(1000000000)

struct puller;

/** Merge the list of another host. False: that has failed, and the host does not count as heard. */
typedef bool puller_merge_fn(const struct allow_list *list, const struct host_id *from, void *arg);

/** All of these must outlive the puller. */
struct puller_options {
    const struct host *host;
    struct roll *roll;
    struct work_queue *jobs; /* for the configurations that a search finds */
    puller_merge_fn *merge;
    void *arg;
};

/** AREG_ENOMEM, AREG_EIO. */
enum areg_error puller_create(struct puller **puller, const struct puller_options *options) MUST_USE;
/** NULL is allowed. */
void puller_destroy(struct puller *puller);

/** Open and close connections, after each roll_end(). */
void puller_follow(struct puller *puller);
/**
 * Whether to ask for later configurations, too. A host that has missed a finalization, or has lost its disk, may wait
 * for members that have left the cluster.
 */
void puller_set_searching(struct puller *puller, bool is_searching);
/** Take the replies that have come, and hold them. */
void puller_receive(struct puller *puller);
/**
 * Merge the held lists, and record their senders in the roll, except senders whose key one of these lists has removed.
 *
 * @is_wary  This host's list may be old, and still trust a removed host, whose forged list would spread from here. So
 *           first wait until all hosts have replied, for up to half a second.
 */
void puller_release(struct puller *puller, bool is_wary);
/** Ask the hosts that are due, and those last asked before `since_ns`. `own` is the list of this host. */
void puller_ask(struct puller *puller, const struct allow_list *own, uint64_t since_ns);
/** Sleep until there is something to do, at most until `until_ns`. */
void puller_wait(struct puller *puller, uint64_t until_ns);
/** Any thread: end the present puller_wait(), or the next one. */
void puller_wake(const struct puller *puller);

/** Why a contact is not heard, for the log; static. */
const char *puller_obstacle(const struct puller *puller, unsigned contact_index);

#endif
