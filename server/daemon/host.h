/*
 * The state that a host's threads share: its data directory, the store in it, and the replica.
 *
 * A data directory permanently belongs to one host of one cluster. A host that finds another id or another cluster in
 * its directory refuses to start: its replies would count as votes for data that it does not have.
 */
#ifndef SERVER_DAEMON_HOST_H
#define SERVER_DAEMON_HOST_H

#include "core/cluster/cluster.h"
#include "core/os/clock.h"
#include "net/daemon/log.h"
#include "net/socket/keyring.h"
#include "server/daemon/settings.h"
#include "server/daemon/troubles.h"
#include "server/replica/heartbeat.h"
#include "server/replica/replica.h"

#include <pthread.h>
#include <stdatomic.h>

enum { HOST_WHY_BYTES = 512 };

struct host {
    struct host_id id;
    uint64_t incarnation;
    uint64_t run; /* random, drawn at each start */
    uint64_t started_ns;
    pthread_mutex_t settings_lock;
    struct settings settings;    /* under that lock: see host_settings() */
    const struct log *log;       /* borrowed */
    struct cluster *cluster;     /* borrowed */
    const char *data;            /* borrowed: the path of the directory */
    const char *metrics_address; /* borrowed; NULL: none. Set before the service starts */
    struct heartbeat *heartbeat; /* while the service runs, use it through heartbeat_lock() */
    /* In FENCE_DAMAGED there is no store, replica or snapshot. A joined host then does not know `cluster` either. */
    struct store *store;
    struct replica *replica;
    pthread_mutex_t configs_lock;
    struct config_snapshot *configs; /* host_configs() */
    _Atomic enum fence_state fence_state;
    char damage[HOST_WHY_BYTES]; /* the cause of FENCE_DAMAGED */
    bool can_mend;               /* that damage, by `aregd --accept-data` */
    const char *seeds;           /* borrowed; NULL: the host has started from genesis */
    struct keyring *keyring;     /* NULL: the host has no key */
    bool has_keyed_seed;
    /* As at the start. The heartbeat has the present ones. */
    struct public_key first_key;
    struct allow_list *first_stored;      /* on the disk; empty if there is none */
    struct allow_list *first_list;        /* merged with the file */
    atomic_bool has_lost_data;            /* others know another incarnation of it; set by the task runner */
    atomic_uint_least64_t batch_begun_ns; /* of the writer's present batch; 0: it has none */
    _Atomic uint64_t read_begun_ns;       /* of the oldest read that a reader makes now; 0: there is none */
    /* Results of the heartbeat, like `fence_state`. */
    atomic_bool is_confirmed; /* its allow-list; always true without a key */
    atomic_bool is_outvoted;  /* most of its peers have another cluster file */
    struct returns returns;   /* under `configs_lock` */
    struct troubles troubles;
    struct {
        uint64_t looked_ns;
        bool are_missing; /* the shortage is logged, but not its end */
    } descriptors;        /* host_watch_descriptors() */
};

/**
 * Open the data directory, creating it if needed. A host that joins fills in `cluster`: from its seeds at the first
 * start, later from the directory. The other arguments must outlive the host. On an error `why` is the message, and
 * host_close() is not needed. A damaged store is no error: the host is then in FENCE_DAMAGED.
 */
enum areg_error host_open(struct host *host, const struct settings *settings, struct cluster *cluster,
                          const struct log *log, char why[HOST_WHY_BYTES]) MUST_USE;
void host_close(struct host *host);
/** The message for an error of the store. The messages of areg.h are worded for clients. */
const char *store_error_sentence(enum areg_error error);

/** Any thread: a reference to the latest snapshot of the configurations; NULL in FENCE_DAMAGED. */
struct config_snapshot *host_configs(struct host *host);
/** The writer: publish a new snapshot. After an error (AREG_ENOMEM, or of the store), the old one stays. */
enum areg_error host_publish_configs(struct host *host, struct store_txn *txn) MUST_USE;

/** The heartbeat's thread. Returns whether they have changed. */
bool host_publish_returns(struct host *host, const struct returns *returns);
/** Any thread. */
struct returns host_returns(struct host *host);

/**
 * Any thread: a snapshot of the settings in force. A thread that sleeps for long must be woken by service_reload(). The
 * strings are those of the start, and are lent for the life of the host.
 */
struct settings host_settings(struct host *host);
/** Publish the settings that reload, and apply the limits of the store. `loaded` is borrowed. */
void host_reload(struct host *host, const struct settings *loaded);

/** Any thread. */
static inline enum fence_state host_fence_state(const struct host *host)
{
    return atomic_load(&host->fence_state);
}

/** Any thread: whether the host has been judged, and is not fenced. Until then, nothing may change its store. */
static inline bool host_may_serve(const struct host *host)
{
    return host_fence_state(host) == FENCE_NONE;
}

/** Any thread: for how long the writer has been busy with one batch, or a reader with one read; 0: they all wait. */
static inline uint64_t host_batch_age_ns(const struct host *host)
{
    const uint64_t batch_ns = atomic_load(&host->batch_begun_ns);
    const uint64_t read_ns = atomic_load(&host->read_begun_ns);
    const uint64_t begun_ns = batch_ns == 0 || (read_ns != 0 && read_ns < batch_ns) ? read_ns : batch_ns;
    return begun_ns ? clock_now_ns() - begun_ns : 0;
}

static inline bool host_is_fenced(const struct host *host)
{
    const enum fence_state state = host_fence_state(host);
    return state == FENCE_WENT_BACK || state == FENCE_DAMAGED;
}

/** The cluster map, counted; empty for a damaged host that had it only in its store, and without memory. */
struct slice host_encode_cluster(const struct host *host);

/** Log that the host is fenced, with the cause and the remedies. */
void host_tell_fenced(const struct host *host, const char *why);

/** Let the keyring reach hosts without a key, if this allow-list permits it. */
void host_allow_open(const struct host *host, const struct allow_list *list);
/** Warn of each line of the allow file that has lost against an earlier file's line for the same key. */
void host_tell_ignored(const struct host *host, const struct allow_list *list, const struct allow_list *file);

/**
 * Check once a second for a free descriptor, and for a shortage that the listener has met meanwhile. Log when
 * descriptors run out (at most once a minute) and when they are available again. For the heartbeat's thread.
 */
void host_watch_descriptors(struct host *host);

/**
 * Log a failure of the store and exit at once, so that no reply is sent from a state that may be lost. Committed data
 * is safe, and is served again after a restart. After AREG_ECORRUPT the host comes up again at once, fenced.
 */
[[noreturn]] void host_fail(const struct host *host, const char *doing, enum areg_error error);

#endif
