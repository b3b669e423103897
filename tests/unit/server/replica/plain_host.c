#include "plain_host.h"

#include "codec/checksum.h"
#include "core/check.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

struct cluster cluster;

void make_cluster(void)
{
    static const char *const codes[] = {"rs:3,1", "repl:2"};
    static const char *const prefixes[] = {"", "copy"};
    static const uint8_t member_hosts[2][3] = {{0, 1, 2}, {0, 3}};
    cluster = (struct cluster){.name = "test", .host_count = 4, .pool_count = 2};
    for (unsigned i = 0; i < 4; i++) {
        snprintf(cluster.hosts[i].id.text, sizeof cluster.hosts[i].id.text, "s%u", i + 1);
        snprintf(cluster.hosts[i].address, sizeof cluster.hosts[i].address, "tcp://10.0.0.%u:1", i + 1);
    }
    for (unsigned i = 0; i < 2; i++) {
        struct pool *pool = &cluster.pools[i];
        snprintf(pool->name, sizeof pool->name, "pool%u", i);
        snprintf(pool->prefix, sizeof pool->prefix, "%s", prefixes[i]);
        CHECK(code_parse(codes[i], &pool->code) == AREG_OK);
        pool->delta = 4;
        pool->shard_count = i == 0 ? 2 : 1;
        memcpy(pool->member_hosts, member_hosts[i], 3);
    }
    char why[CLUSTER_WHY_BYTES];
    CHECK(cluster_settle(&cluster, why) == AREG_OK);
}

void start(struct host *host, unsigned host_index)
{
    struct store_txn *txn;
    const struct replica_options options = {
        .host = cluster.hosts[host_index].id, .incarnation = 77, .cluster = &cluster, .grace_ns = GRACE_NS};
    CHECK(store_begin(host->store, STORE_WRITE, &txn) == AREG_OK);
    CHECK(replica_create(&host->replica, &options, txn) == AREG_OK);
    CHECK(store_commit(txn) == AREG_OK);
}

void open_host(struct host *host, unsigned host_index)
{
    const struct store_options options = {.path = "", .sync = true};
    *host = (struct host){.now_ns = START_NS};
    make_cluster();
    CHECK(store_memory_open(&host->store, &options) == AREG_OK);
    start(host, host_index);
}

void close_host(struct host *host)
{
    replica_destroy(host->replica);
    store_close(host->store);
}

struct tag tag_of(uint64_t z)
{
    return (struct tag){z, 1};
}

struct request request_of(enum message_kind kind, uint32_t shard, const char *key)
{
    struct config config;
    cluster_genesis_config(&cluster, shard, &config);
    return (struct request){
        .kind = kind, .op = 5, .phase = 6, .shard = shard, .config = config.id, .key = slice_borrow(key, strlen(key))};
}

struct request put_of(uint32_t shard, const char *key, struct tag tag, size_t value_bytes)
{
    static uint8_t value[1 << 16];
    struct request request = request_of(MESSAGE_PUT_DATA, shard, key);
    CHECK(value_bytes <= sizeof value);
    memset(value, (int)(tag.z * 31 + tag.w), value_bytes);
    request.payload = slice_borrow(value, value_bytes);
    request.put_data.entry = (struct entry){.tag = tag,
                                            .value_digest = tag.z,
                                            .value_bytes = (uint32_t)value_bytes,
                                            .fragment_checksum = checksum_fragment(request.payload)};
    return request;
}

struct request confirm_of(uint32_t shard, const char *key, struct tag tag)
{
    struct request request = request_of(MESSAGE_CONFIRM, shard, key);
    request.confirm.tag = tag;
    return request;
}

struct reply reply;

void read_one(struct host *host, const struct request *request)
{
    struct store_txn *txn;
    CHECK(store_begin(host->store, STORE_READ, &txn) == AREG_OK);
    CHECK(replica_read(host->replica, txn, request, &reply) == AREG_OK);
    store_abort(txn);
}

enum reply_status write_all(struct host *host, const struct request *requests, unsigned count, bool commits)
{
    struct store_txn *txn;
    CHECK(store_begin(host->store, STORE_WRITE, &txn) == AREG_OK);
    for (unsigned i = 0; i < count; i++) {
        bool has_reply;
        CHECK(replica_write(host->replica, txn, host->now_ns, &requests[i], &reply, &has_reply) == AREG_OK);
        CHECK(has_reply == (requests[i].kind != MESSAGE_CONFIRM));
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

void tick(struct host *host, bool commits)
{
    struct store_txn *txn;
    CHECK(store_begin(host->store, STORE_WRITE, &txn) == AREG_OK);
    CHECK(replica_tick(host->replica, txn, host->now_ns) == AREG_OK);
    if (commits)
        CHECK(store_commit(txn) == AREG_OK);
    else
        store_abort(txn);
    replica_settle(host->replica, commits);
}

unsigned pass(struct host *host, uint64_t ns)
{
    const uint64_t until_ns = host->now_ns + ns;
    unsigned ticks = 0;
    while (replica_wake_ns(host->replica) <= until_ns) {
        if (replica_wake_ns(host->replica) > host->now_ns)
            host->now_ns = replica_wake_ns(host->replica);
        tick(host, true);
        CHECK(++ticks < 1000000);
    }
    host->now_ns = until_ns;
    return ticks;
}

const struct data_reply *list(struct host *host, uint32_t shard, const char *key)
{
    struct request request = request_of(MESSAGE_GET_DATA, shard, key);
    request.get_data.want = WANT_TAGS;
    read_one(host, &request);
    CHECK(reply.status == REPLY_OK && reply.payload.bytes == 0);
    return &reply.data;
}

struct replica_counters counters_of(const struct host *host)
{
    struct replica_counters counters;
    replica_counters(host->replica, &counters);
    return counters;
}
