#include "changing_host.h"

#include "server/replica/replica.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct cluster cluster;
struct described genesis[2];

static void make_cluster(void)
{
    make_cluster_of_three(&cluster, 2);
    for (uint32_t shard = 0; shard < 2; shard++) {
        cluster_genesis_config(&cluster, shard, &genesis[shard].config);
        describe(&genesis[shard]);
    }
}

static void start(struct host *host)
{
    struct store_txn *txn;
    struct replica_options options = {.incarnation = 100 + host->number, .cluster = &cluster, .grace_ns = GRACE_NS};
    snprintf(options.host.text, sizeof options.host.text, "s%u", host->number);
    CHECK(store_begin(host->store, STORE_WRITE, &txn) == AREG_OK);
    CHECK(replica_create(&host->replica, &options, txn) == AREG_OK);
    CHECK(store_commit(txn) == AREG_OK);
}

void open_host(struct host *host, unsigned number)
{
    const struct store_options options = {.path = "", .sync = true};
    *host = (struct host){.number = number, .now_ns = 1000 * MS};
    make_cluster();
    CHECK(store_memory_open(&host->store, &options) == AREG_OK);
    start(host);
}

void close_host(struct host *host)
{
    replica_destroy(host->replica);
    store_close(host->store);
}

void crash(struct host *host)
{
    replica_destroy(host->replica);
    store_memory_crash(host->store);
    start(host);
}

struct reply reply;
static uint8_t next_at[CONFIG_ENCODED_BYTES_MAX]; /* the reply's `next`, which was only lent */

static void keep_next(void)
{
    CHECK(reply.next.descriptor.bytes <= sizeof next_at);
    if (reply.next.descriptor.bytes)
        memcpy(next_at, reply.next.descriptor.at, reply.next.descriptor.bytes);
    reply.next.descriptor = slice_borrow(next_at, reply.next.descriptor.bytes);
}

struct request request_of(enum message_kind kind, const struct described *about)
{
    return (struct request){.kind = kind,
                            .op = 5,
                            .phase = 6,
                            .shard = about->config.shard,
                            .config = about->config.id,
                            .key = slice_borrow("k", 1)};
}

struct request request_with(enum message_kind kind, const struct described *about, const struct described *what)
{
    struct request request = request_of(kind, about);
    request.descriptor = descriptor_of(what);
    return request;
}

struct request put_of(const struct described *to, const char *key, uint64_t z)
{
    struct request request = request_of(MESSAGE_PUT_DATA, to);
    request.key = slice_borrow(key, strlen(key));
    request.put_data.entry.tag = (struct tag){z, 1};
    return request;
}

enum reply_status read_one(struct host *host, struct request request)
{
    struct store_txn *txn;
    CHECK(store_begin(host->store, STORE_READ, &txn) == AREG_OK);
    CHECK(replica_read(host->replica, txn, &request, &reply) == AREG_OK);
    keep_next();
    assert_true(reply.status == REPLY_OK || reply.payload.bytes == 0);
    slice_unref(&reply.payload);
    store_abort(txn);
    return reply.status;
}

enum reply_status write_all(struct host *host, const struct request *requests, unsigned count, bool commits)
{
    struct store_txn *txn;
    bool has_reply;
    CHECK(store_begin(host->store, STORE_WRITE, &txn) == AREG_OK);
    for (unsigned i = 0; i < count; i++) {
        CHECK(replica_write(host->replica, txn, host->now_ns, &requests[i], &reply, &has_reply) == AREG_OK);
        CHECK(has_reply == (requests[i].kind != MESSAGE_CONFIRM && requests[i].kind != MESSAGE_TRANSFERRED));
        keep_next();
    }
    if (commits)
        CHECK(store_commit(txn) == AREG_OK);
    else
        store_abort(txn);
    replica_settle(host->replica, commits);
    return reply.status;
}

enum reply_status write_one(struct host *host, struct request request)
{
    return write_all(host, &request, 1, true);
}

enum reply_status join(struct host *host, const struct described *d)
{
    return write_one(host, request_with(MESSAGE_JOIN, d, d));
}

enum reply_status finalize(struct host *host, const struct described *d)
{
    return write_one(host, request_with(MESSAGE_FINALIZE, d, d));
}

void expect_next(enum link_status status, const struct described *next)
{
    assert_int_equal(reply.next.status, status);
    assert_true(slice_equal(reply.next.descriptor, next ? descriptor_of(next) : (struct slice){0}));
}

struct replica_counters counters_of(const struct host *host)
{
    struct replica_counters counters;
    replica_counters(host->replica, &counters);
    return counters;
}

const unsigned HOSTS[] = {1, 2, 3};
const unsigned OTHERS[] = {2, 3, 4};
