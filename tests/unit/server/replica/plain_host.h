/*
 * A host over a store in memory, and what it is asked.
 */
#ifndef TESTS_PLAIN_HOST_H
#define TESTS_PLAIN_HOST_H

#include "server/replica/replica.h"

#define MS UINT64_C(1000000)
#define START_NS (1000 * MS)
#define GRACE_NS (500 * MS)

/* Four hosts; "s1" to "s3" keep rs:3,1 in two shards, "s1" and "s4" copies of what begins with "copy". */
extern struct cluster cluster;

void make_cluster(void);

struct host {
    struct store *store;
    struct replica *replica;
    uint64_t now_ns;
};

void start(struct host *host, unsigned host_index);
void open_host(struct host *host, unsigned host_index);
void close_host(struct host *host);
struct tag tag_of(uint64_t z);
struct request request_of(enum message_kind kind, uint32_t shard, const char *key);

/** A value of `value_bytes` bytes that follow from its tag; shards 0 and 1 have k = 1, so it is its own fragment. */
struct request put_of(uint32_t shard, const char *key, struct tag tag, size_t value_bytes);
struct request confirm_of(uint32_t shard, const char *key, struct tag tag);

extern struct reply reply;

void read_one(struct host *host, const struct request *request);

/** Handle the requests in one transaction, which commits or aborts. Returns the status of the last reply. */
enum reply_status write_all(struct host *host, const struct request *requests, unsigned count, bool commits);
enum reply_status write_one(struct host *host, struct request request);
void tick(struct host *host, bool commits);

/** Time passes, and ticks come when they are wanted. Returns how many. */
unsigned pass(struct host *host, uint64_t ns);
const struct data_reply *list(struct host *host, uint32_t shard, const char *key);
struct replica_counters counters_of(const struct host *host);

#endif
