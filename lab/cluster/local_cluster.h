/*
 * The directory of a cluster on this machine:
 *
 *     DIR/genesis.conf   the description of the cluster
 *     DIR/state.jsonl    its processes: one line for the cluster, one for each host
 *     DIR/s1/ ...        the hosts' data
 *     DIR/s1.log ...     the hosts' logs
 *     DIR/_spread.log    with further pools, or more hosts than the code takes: the output of areg-reconfig
 *     DIR/targets.json   with metrics: where the hosts serve them, for file_sd_configs of Prometheus
 *     DIR/lock           held while any of these is changed
 *
 * A secure cluster also has (lab/cluster/local_keys.h):
 *
 *     DIR/s1.secret ...  the key files of the hosts, and admin.secret
 *     DIR/allow.conf     the allow-list that the hosts start with
 *     DIR/client.conf    client settings with the hosts' keys and the admin's key file
 *
 * A cluster with a gateway also has (lab/cluster/local_gateway.h):
 *
 *     DIR/_gateway.log    its log
 *     DIR/s3-users.conf   with S3: its file of users
 *     DIR/users.secret    with the API: the key that seals the users in the cluster
 *     DIR/api-token.conf  with the API: the token of their admin
 *
 * No other file is ever written or removed. The state records which processes were started. To find out which still
 * run, compare pids and start times (lab/cluster/process.h).
 */
#ifndef LAB_CLUSTER_LOCAL_CLUSTER_H
#define LAB_CLUSTER_LOCAL_CLUSTER_H

#include "core/cluster/access.h"
#include "core/cluster/config.h"
#include "core/text/json_writer.h"
#include "core/text/why.h"
#include "lab/cluster/process.h"

#include <linux/limits.h>
#include <stdio.h>

#define LOCAL_GENESIS_NAME "genesis.conf"
#define LOCAL_TARGETS_NAME "targets.json"
#define LOCAL_SPREAD_LOG_NAME "_spread.log"
#define LOCAL_GATEWAY_LOG_NAME "_gateway.log" /* s3.log is a host's */
#define OBJECT_POOL_NAME "objects"

struct local_host {
    struct host_id id;
    char address[ADDRESS_BYTES_MAX + 1];
    char listens_at[ADDRESS_BYTES_MAX + 1]; /* "": at `address`; otherwise a relay forwards from there */
    uint16_t metrics_port;                  /* of 127.0.0.1; 0: none */
    bool joins;                             /* added later, so not in genesis.conf */
    struct public_key key;                  /* set by local_keys_publish(); not saved */
    struct process process;
};

/** What a gateway serves. */
struct local_services {
    bool s3;
    bool api;
};

struct local_gateway {
    /* Of 127.0.0.1; 0: not served. */
    uint16_t s3_port;
    uint16_t api_port;
    uint16_t metrics_port;
    struct process process;
    /* Set by local_gateway_start(); not saved. */
    char endpoint[sizeof "http://127.0.0.1:65535"];
    char access_key[256];
    char secret_key[256];
    char url[sizeof "http://127.0.0.1:65535"];
    char token[256];
};

struct local_cluster {
    char dir[PATH_MAX]; /* absolute */
    char aregd[PATH_MAX];
    char sync[8]; /* "batch" or "none" */
    struct code code;
    enum pool_kind kind; /* in genesis.conf */
    bool has_pools;      /* a transactional pool beside the plain one */
    bool has_objects;    /* an object pool, which only the map has */
    bool is_secure;
    bool has_metrics;
    bool is_part; /* see local_cluster_create_part(); not saved */
    uint32_t ip;  /* of a part */
    unsigned host_count;
    struct local_host hosts[HOST_COUNT_MAX];
    struct local_gateway gateway;
    enum process_bond bond; /* for hosts started from now on; not saved */
    int lock_fd;            /* -1: not locked */
};

/** The settings of a new cluster. */
struct local_options {
    unsigned host_count; /* the first code.n of them are members */
    struct code code;
    enum pool_kind kind;
    bool has_pools;
    bool has_objects;
    bool is_secure;
    bool has_metrics;
    unsigned rack_count;    /* the hosts are in r1, r2, ... in turn; 0: in none */
    unsigned machine_count; /* the same for the machines m1, m2, ... */
    unsigned delta;
    unsigned shard_count; /* of the default pool, and of the object pool */
    const char *sync;
    const char *aregd;
    char (*addresses)[ADDRESS_BYTES_MAX + 1]; /* of hosts that run elsewhere; NULL: pick ports of 127.0.0.1 */
};

/** The hosts at the positions `first`, `first + step`, and so on. */
struct local_part {
    unsigned first;
    unsigned step;
    uint32_t ip; /* at which they listen, in host byte order; 0: 127.0.0.1 */
};

enum { LOCAL_WHY_BYTES = WHY_TEXT_BYTES, LOCAL_PATH_BYTES = PATH_MAX + 64 };

/**
 * Create a cluster in `dir`, and `dir` itself if necessary: pick ports and write the files. No host is started. The
 * directory is locked until local_cluster_close().
 *
 * Returns AREG_EINVAL (bad options, or a cluster exists), AREG_EBUSY (still locked after `wait_ms`) or AREG_EIO, with a
 * message in `why`.
 */
enum areg_error local_cluster_create(struct local_cluster *cluster, const char *dir,
                                     const struct local_options *options, uint32_t wait_ms,
                                     char why[LOCAL_WHY_BYTES]) MUST_USE;
/**
 * Pick ports for some hosts of a cluster, which end with us. The caller puts genesis.conf, allow.conf and their key
 * files into `dir`, which exists. AREG_EIO.
 */
enum areg_error local_cluster_create_part(struct local_cluster *cluster, const char *dir,
                                          const struct local_options *options, struct local_part part,
                                          char why[LOCAL_WHY_BYTES]) MUST_USE;
/** Lock and read an existing cluster. Errors as for local_cluster_create(), and AREG_ENOTFOUND. */
enum areg_error local_cluster_open(struct local_cluster *cluster, const char *dir, uint32_t wait_ms,
                                   char why[LOCAL_WHY_BYTES]) MUST_USE;
/** Read a cluster without locking it, for callers that change nothing. */
enum areg_error local_cluster_look(struct local_cluster *cluster, const char *dir, char why[LOCAL_WHY_BYTES]) MUST_USE;
/** Write state.jsonl and targets.json, each atomically. */
enum areg_error local_cluster_save(const struct local_cluster *cluster, char why[LOCAL_WHY_BYTES]) MUST_USE;
/** Release the lock. */
void local_cluster_close(struct local_cluster *cluster);

/**
 * Remove the files of a cluster that failed its first start, except the logs. If a host is still running, removes
 * nothing and returns false.
 */
bool local_cluster_forget(struct local_cluster *cluster) MUST_USE;
/** Remove the data and keys of the hosts from index `first` on. False: one still runs, and nothing is removed. */
bool local_cluster_forget_hosts(struct local_cluster *cluster, unsigned first) MUST_USE;
/** After local_cluster_forget(): pick other ports and write the files again. */
enum areg_error local_cluster_begin_anew(struct local_cluster *cluster, const struct local_options *options,
                                         char why[LOCAL_WHY_BYTES]) MUST_USE;
/** Whether a host's ports can be listened on at present. */
bool local_host_port_is_free(const struct local_host *host);

/**
 * Add a host that will join the cluster, and pick its port. The host is not started, and the state is not saved.
 *
 * Returns AREG_EINVAL (invalid or duplicate id, its data directory exists, too many hosts) or AREG_EIO, with a message
 * in `why`.
 */
enum areg_error local_cluster_add(struct local_cluster *cluster, const char *id, char why[LOCAL_WHY_BYTES]) MUST_USE;
/** Pick a port for the metrics of each host, if they have none yet. Not saved. AREG_EINVAL: a host runs. AREG_EIO. */
enum areg_error local_cluster_add_metrics(struct local_cluster *cluster, char why[LOCAL_WHY_BYTES]) MUST_USE;
/** Pick the ports of a gateway that is down; it keeps those that are still free. Not saved. AREG_EIO. */
enum areg_error local_cluster_pick_gateway_ports(struct local_cluster *cluster, struct local_services services,
                                                 char why[LOCAL_WHY_BYTES]) MUST_USE;
/** Give a host, before it starts, a listening port other than the published one. Not saved. False: no free port. */
bool local_cluster_listen_apart(struct local_cluster *cluster, unsigned host_index, uint16_t *port);
/** The number of hosts in genesis.conf. */
unsigned local_cluster_genesis_count(const struct local_cluster *cluster);

/** The index of a host; -1 if it does not exist. */
int local_cluster_find(const struct local_cluster *cluster, const char *id);
/**
 * The hosts' addresses, separated by commas, without `except` (may be NULL). In a secure cluster they have keys, so the
 * hosts must have been started through this `cluster`. The caller frees it; NULL: no memory.
 */
char *local_cluster_seeds(const struct local_cluster *cluster, const struct local_host *except);
/** What clients give to areg_open(): the seeds, or the settings file of a secure cluster. Freed like the seeds. */
char *local_cluster_where(const struct local_cluster *cluster);
/** Write "127.0.0.1:PORT", or nothing for port 0. */
void local_json_address(struct json_writer *json, const char *name, unsigned port);
/** Whether there is a cluster in `dir`. */
bool local_cluster_exists(const char *dir);

/** The path of a file in the cluster's directory. */
const char *local_file_path(const struct local_cluster *cluster, const char *name, char path[LOCAL_PATH_BYTES]);
/** Whether the file exists already; if so, `why` gets the error message. */
bool local_file_is_in_the_way(const struct local_cluster *cluster, const char *name, char why[LOCAL_WHY_BYTES]);
/** mkdir -p; false with errno. */
bool local_make_dirs(const char *dir);

#endif
