/*
 * The state of a host's network thread, for its files: service.c takes requests, service_reads.c answers those that
 * only read the store, and service_status.c takes the samples for the status.
 */
#ifndef SERVER_DAEMON_SERVICE_STATE_H
#define SERVER_DAEMON_SERVICE_STATE_H

#include "net/server/tcp_server.h"
#include "server/daemon/heartbeat_driver.h"
#include "server/daemon/peers.h"
#include "server/daemon/readers.h"
#include "server/daemon/sample.h"
#include "server/daemon/service.h"
#include "server/daemon/watch_driver.h"

#include <stdatomic.h>

struct service {
    struct host *host;
    struct tcp_server *server;
    struct gate *gate; /* for the allow-list; NULL: the host has no key */
    struct heartbeat_driver *heartbeat;
    struct refusals *refusals;
    struct peers *peers;
    struct watch_driver watches;
    struct config_snapshot *hinted; /* the configurations that peers were told of */
    struct work_queue *jobs;        /* for the writer */
    struct work_queue *requests;    /* for tasks */
    struct done_queue *done;
    struct writer *writer;
    struct readers *readers;
    struct task_runner *runner;
    pthread_t thread;
    atomic_bool is_stopping;
    atomic_bool wants_dump;
    atomic_bool wants_sample; /* ends under the lock, when `sample` is there */
    pthread_mutex_t sample_lock;
    pthread_cond_t has_sample;
    struct status_sample *sample; /* under that lock */
    struct service_figures figures;
    struct log_limit malformed;
    struct log_limit trouble;
    uint64_t now_ns;           /* of this turn */
    bool is_confirmed;         /* the allow-list, at the start of this turn; true without a key */
    struct store_txn *txn;     /* a snapshot for all reads of this turn, opened by the first */
    size_t read_bytes;         /* of fragments, in this turn */
    unsigned prompt_get_count; /* gets of this turn that were never parked */
    uint64_t fault_count;      /* of the network thread, at `fault_look_ns` */
    uint64_t fault_look_ns;
    uint64_t recent_fault_count; /* see service_index_is_cold() */
    uint64_t cold_until_ns;
    struct parked_read *kept; /* reads that wait for the end of an intent, oldest first */
    unsigned kept_count;
    atomic_bool has_committed; /* since these were last looked at */
    struct packet packet;      /* the packet being handled */
    bool sender_is_admin;      /* of that packet; others may be limited to some keys */
    unsigned mutating_count;
    struct request mutating[PACKET_MESSAGE_COUNT_MAX]; /* of that packet */
};

/** If the reply cannot be queued, it counts as lost, and the client retries. */
static inline void service_add_reply(struct service *service, struct peer *to, const struct reply *reply)
{
    (void)!link_post_reply(peer_link_of(to), service->now_ns, reply);
}

static inline enum areg_error service_open_snapshot(struct service *service)
{
    return service->txn ? AREG_OK : store_begin(service->host->store, STORE_READ, &service->txn);
}

/** Log an error that may recur, with a rate limit. */
static inline void service_complain(struct service *service, const char *what, enum areg_error error)
{
    log_limited(service->host->log, &service->trouble, LOG_ERROR, "%s: %s", what, error_name(error));
}

/** The status as a counted slice; empty without memory. A damaged host has no `txn`. */
struct slice service_print_status(struct service *service, struct store_txn *txn, bool shows_keys);
/** What service_dump() has asked for. */
void service_dump_status(struct service *service);
/** What service_sample() has asked for. */
void service_hand_over_sample(struct service *service);

#endif
