/*
 * Hosts for tests of the library: real sockets on free ports of loopback, real replicas, stores in memory, and one
 * thread for all of them; with ways to misbehave.
 */
#ifndef TESTS_LIB_LOCAL_HOSTS_H
#define TESTS_LIB_LOCAL_HOSTS_H

#include <stdint.h>

struct local_hosts;

enum { LOCAL_HOST_MAX = 8, LOCAL_SEEDS_BYTES = 512 };

/** Faults that a host can be given; a bit mask. */
enum local_fault {
    LOCAL_SILENT = 1 << 0,     /* takes everything in and answers nothing, like one that is frozen */
    LOCAL_DROPS_PUTS = 1 << 1, /* ignores put-data only */
    LOCAL_BUSY = 1 << 2,       /* answers put-data with BUSY */
    LOCAL_FULL = 1 << 3,       /* answers put-data with FULL */
    LOCAL_GARBAGE = 1 << 4,    /* answers with malformed packets */
    LOCAL_FUTURE = 1 << 5,     /* answers as a host of another protocol version */
    LOCAL_NO_SHARD_0 = 1 << 6, /* ignores requests about keys of shard 0 */
    LOCAL_NO_POOL_B = 1 << 7,  /* ignores requests about keys that begin with "b/" */
    LOCAL_0_2_0 = 1 << 8,      /* greets like a host of that release */
    LOCAL_0_3_0 = 1 << 9,      /* likewise */
};

/** Start `code.n` hosts with one pool of that code, "rs:5,3"; fails the test if it cannot. */
struct local_hosts *local_hosts_start(const char *code, unsigned shard_count);
struct local_hosts *local_hosts_start_decided(const char *code, unsigned shard_count);
/** Two such pools: the second has the keys that begin with "b/". */
struct local_hosts *local_hosts_start_two_pools(const char *code, unsigned shard_count);
/** The same, but both are transactional. The hosts run no timers. */
struct local_hosts *local_hosts_start_transactional(const char *code, unsigned shard_count);
/** A decided pool on hosts with keys. They admit the writer whose key file this function creates. */
struct local_hosts *local_hosts_start_sealed(const char *code, const char *secret_path);
void local_hosts_stop(struct local_hosts *hosts);

/** Addresses of all hosts, as areg_open() wants them. */
const char *local_hosts_seeds(const struct local_hosts *hosts);
const char *local_hosts_address(const struct local_hosts *hosts, unsigned host_index);
unsigned local_hosts_shard_of(const struct local_hosts *hosts, const char *key);
/** From now on; any thread. */
void local_hosts_set_faults(struct local_hosts *hosts, unsigned host_index, unsigned faults);
/** Put-data messages that came to this host, also those that it ignored. */
uint64_t local_hosts_puts(const struct local_hosts *hosts, unsigned host_index);

#endif
