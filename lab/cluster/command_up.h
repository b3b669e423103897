/* Starts and stops a local cluster, for the commands up, down and shell. */
#ifndef LAB_CLUSTER_COMMAND_UP_H
#define LAB_CLUSTER_COMMAND_UP_H

#include "lab/cluster/local_hosts.h"
#include "lab/program.h"

/** The flags of `up`. NULL and UINT64_MAX mean that a flag was not given. */
struct up_flags {
    struct common_flags common;
    uint64_t host_count;
    const char *code;
    bool is_decided;
    bool is_transactional;
    bool has_pools;
    bool has_objects;
    struct local_services gateway;
    bool is_secure;
    bool has_metrics;
    bool has_spares;
    uint64_t rack_count;    /* 0: not given */
    uint64_t machine_count; /* 0: not given */
    uint64_t delta;
    uint64_t shard_count;
    const char *dir;
    const char *sync;
    const char *aregd;
};

#define UP_FLAGS_DEFAULT {.host_count = UINT64_MAX, .delta = UINT64_MAX, .shard_count = UINT64_MAX}

/** Rows for a command's table of flags. */
#define UP_FLAGS(up)                                                                                                    \
    {"hosts", 'n', FLAG_COUNT, &(up)->host_count, "N", "hosts to start (default: 5)", 1, HOST_COUNT_MAX},               \
        {"code", 0, FLAG_TEXT, &(up)->code, "CODE", CODE_FORMS " (default: rs:N,N-2)", 0, 0},                           \
        {"transactional",                                                                                               \
         0,                                                                                                             \
         FLAG_SWITCH,                                                                                                   \
         &(up)->is_transactional,                                                                                       \
         NULL,                                                                                                          \
         "a pool with compare-and-set and expiry",                                                                      \
         0,                                                                                                             \
         0},                                                                                                            \
        {"decided", 0, FLAG_SWITCH, &(up)->is_decided, NULL, "only compare-and-set, for clients of 0.1.0", 0, 0},       \
        {"pools", 0, FLAG_SWITCH, &(up)->has_pools, NULL, "a plain pool, and a transactional one for meta/", 0, 0},     \
        {"objects", 0, FLAG_SWITCH, &(up)->has_objects, NULL, "also an object pool, named objects", 0, 0},              \
        {"s3", 0, FLAG_SWITCH, &(up)->gateway.s3, NULL, "also an object pool with an S3 gateway", 0, 0},                \
        {"api", 0, FLAG_SWITCH, &(up)->gateway.api, NULL, "also a gateway with the HTTP API", 0, 0},                    \
        {"secure", 0, FLAG_SWITCH, &(up)->is_secure, NULL, "make keys, and admit only listed ones", 0, 0},              \
        {"metrics", 0, FLAG_SWITCH, &(up)->has_metrics, NULL, "serve metrics, at the ports in DIR/targets.json", 0, 0}, \
        {"delta", 0, FLAG_COUNT, &(up)->delta, "D", "superseded values kept under load (default: 8)", 0, DELTA_MAX},    \
        {"shards",       0, FLAG_COUNT, &(up)->shard_count, "N", "shards (default: 1; to spread, 64 or more)", 1,       \
         SHARD_COUNT_MAX},                                                                                              \
        {"racks",       0, FLAG_COUNT, &(up)->rack_count, "N", "put the hosts into the racks r1, r2, ... in turn", 1,   \
         HOST_COUNT_MAX},                                                                                               \
        {"machines", 0,                                                                                                 \
         FLAG_COUNT, &(up)->machine_count,                                                                              \
         "N",        "count the hosts as on the machines m1, m2, ... in turn",                                          \
         1,          HOST_COUNT_MAX},                                                                                   \
        {"spare", 0, FLAG_SWITCH, &(up)->has_spares, NULL, "leave the hosts empty that the code does not take", 0, 0},  \
        {"dir", 0, FLAG_TEXT, &(up)->dir, "DIR", "its directory (default: $AREG_LAB_DIR or ./areg-cluster)", 0, 0},     \
        {"sync", 0, FLAG_TEXT, &(up)->sync, "MODE", "batch or none (default: batch)", 0, 0},                            \
        {"aregd", 0, FLAG_TEXT, &(up)->aregd, "PATH", "the program aregd (default: beside this one, else in PATH)",     \
         0,       0}

/**
 * Start a new cluster, or the stopped hosts of an existing one. Prints its own messages, and leaves the cluster
 * unlocked.
 *
 * @signal_fd  From program_open_signals(); a signal cancels the start.
 * Returns     The exit code. After an error, none of the hosts started by this call is running.
 */
int up_start(struct local_cluster *cluster, const struct up_flags *up, const char *dir, int signal_fd);

/** Stop all hosts of the cluster in `dir`, and print a summary. Returns the exit code. */
int up_end(const char *dir, const struct common_flags *common);

#endif
