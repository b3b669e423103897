/*
 * Starts and stops the hosts of a local cluster, which must be locked. The state is saved before any waiting, so that
 * `areg-lab down` finds the started hosts even if this program is killed.
 */
#ifndef LAB_CLUSTER_LOCAL_HOSTS_H
#define LAB_CLUSTER_LOCAL_HOSTS_H

#include "lab/cluster/local_cluster.h"

#include <areg.h>

/**
 * Start the wanted hosts that are down, and wait until they are ready. On failure, the started hosts are killed.
 * In a secure cluster, all hosts first get the present keys (local_keys_publish(), which may fail, too).
 *
 * @wanted        One flag for each host; NULL: all.
 * @interrupt_fd  Cancels the wait when it becomes readable; -1: none.
 * Returns        AREG_EUNAVAIL (not ready within `wait_ms`), AREG_ECANCELED (interrupted), AREG_EIO (the host at
 *                `failed_index` exited before it was ready; `why` has the last line of its log).
 */
enum areg_error local_hosts_start(struct local_cluster *cluster, const bool *wanted, uint32_t wait_ms, int interrupt_fd,
                                  unsigned *failed_index, char why[LOCAL_WHY_BYTES]) MUST_USE;

/**
 * Start all hosts of a new cluster, retrying with other ports if one has been taken meanwhile. Errors as for
 * local_hosts_start(); the cluster's files are removed then, except the logs.
 *
 * Then wait up to `wait_ms` more until all hosts serve. A timeout of this wait only prints a warning.
 */
enum areg_error local_hosts_start_new(struct local_cluster *cluster, const struct local_options *options,
                                      uint32_t wait_ms, int interrupt_fd, char why[LOCAL_WHY_BYTES]) MUST_USE;
/**
 * With areg-reconfig, spread the pools of a new cluster over all its hosts, and create its object pool if it has one.
 * That uses the shards and the delta of `options`. After an error, the cluster is removed.
 */
enum areg_error local_hosts_arrange(struct local_cluster *cluster, const struct local_options *options, bool spreads,
                                    int interrupt_fd, char why[LOCAL_WHY_BYTES]) MUST_USE;

/**
 * Create the pool of the gateway's users, unless it exists. Unless it `spreads`, it is on the first hosts, and the
 * others stay spare.
 */
enum areg_error local_hosts_add_users_pool(const struct local_cluster *cluster, bool spreads, int interrupt_fd,
                                           char why[LOCAL_WHY_BYTES]) MUST_USE;

/** End the gateway if it runs, and kill it after `wait_ms`. Not saved. AREG_EIO. */
enum areg_error local_hosts_end_gateway(struct local_cluster *cluster, uint32_t wait_ms,
                                        char why[LOCAL_WHY_BYTES]) MUST_USE;
/**
 * End the gateway. Then send SIGTERM to all running hosts, and wait. Hosts still running after `wait_ms` are killed,
 * and counted.
 */
enum areg_error local_hosts_end_all(struct local_cluster *cluster, uint32_t wait_ms, unsigned *ended_count,
                                    unsigned *killed_count, char why[LOCAL_WHY_BYTES]) MUST_USE;

/** Open a client, with the admin's key if the cluster is secure. */
enum areg_error local_hosts_connect(const struct local_cluster *cluster, struct areg_client **handle,
                                    char why[LOCAL_WHY_BYTES]) MUST_USE;

/** A program that has just been started. */
struct local_start {
    const char *name;
    const char *log_path;
    int ready_fd;
};

/** Wait until it is ready. Errors as for local_hosts_start(). */
enum areg_error local_await_ready(struct local_start start, uint64_t deadline_ms, int interrupt_fd,
                                  char why[LOCAL_WHY_BYTES]) MUST_USE;
/** Send SIGKILL, and wait; false if the process is still there. */
bool local_kill(struct process process);

/** The last line of a program's log, which usually explains why it exited; "" if there is none. */
void local_last_log_line(const char *path, char *line, size_t room_bytes);

#endif
