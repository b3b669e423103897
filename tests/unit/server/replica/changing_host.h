/*
 * A host over a store in memory, whose configurations come and go.
 */
#ifndef TESTS_CHANGING_HOST_H
#define TESTS_CHANGING_HOST_H

#include "server/store/store_memory.h"
#include "tests/unit/described.h"

#define MS UINT64_C(1000000)
#define GRACE_NS (500 * MS)

/* Two shards with three members each, of which "s1" is the first. */
extern struct described genesis[2];

struct host {
    struct store *store;
    struct replica *replica;
    unsigned number;
    uint64_t now_ns;
};

void open_host(struct host *host, unsigned number);
void close_host(struct host *host);
void crash(struct host *host);

extern struct reply reply;

struct request request_of(enum message_kind kind, const struct described *about);
struct request request_with(enum message_kind kind, const struct described *about, const struct described *what);

/** A value of no bytes is its own fragment, whatever the code. */
struct request put_of(const struct described *to, const char *key, uint64_t z);
enum reply_status read_one(struct host *host, struct request request);

/** Handle the requests in one transaction, which commits or aborts. Returns the status of the last reply. */
enum reply_status write_all(struct host *host, const struct request *requests, unsigned count, bool commits);
enum reply_status write_one(struct host *host, struct request request);
enum reply_status join(struct host *host, const struct described *d);
enum reply_status finalize(struct host *host, const struct described *d);
void expect_next(enum link_status status, const struct described *next);
struct replica_counters counters_of(const struct host *host);

/* Successors of one another on hosts 1, 2, 3, and one on hosts that are not this one. */
extern const unsigned HOSTS[];
extern const unsigned OTHERS[];

#endif
