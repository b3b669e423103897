#include "local_hosts.h"

#include "core/base/array.h"
#include "core/base/check.h"
#include "core/os/clock.h"
#include "net/crypto/cipher.h"
#include "net/link/link.h"
#include "net/server/gate.h"
#include "net/server/tcp_server.h"
#include "net/wire/packet.h"
#include "tests/unit/fixture/host.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct local_peer {
    struct peer_id id;
    struct peer_link *link; /* its context is this struct */
};

struct local_host {
    struct test_host host;
    struct tcp_server *server;
    struct room *room;
    struct local_peer **peers; /* all that have ever come */
    size_t peer_count;
    size_t peer_room;
    struct key_pair key;
    atomic_uint faults;
    atomic_uint_least64_t puts;
    pthread_t thread;
    struct local_hosts *all;
};

struct local_hosts {
    struct cluster cluster;
    unsigned count;
    struct local_host hosts[LOCAL_HOST_MAX];
    struct allow_list *allowed; /* NULL: the hosts have no keys */
    atomic_bool is_ending;
    char seeds[LOCAL_SEEDS_BYTES];
};

/* A host's reply, altered by its faults. False: no reply. */
static bool answer(struct local_host *host, const struct request *request, struct test_reply *answered)
{
    struct reply *reply = &answered->reply;
    const unsigned faults = atomic_load(&host->faults);
    *answered = (struct test_reply){.reply = {.kind = request->kind, .op = request->op, .phase = request->phase}};
    if (faults & LOCAL_FUTURE) {
        reply->status = REPLY_VERSION;
        reply->hello.host = host->host.options.host;
        reply->hello.version_min = reply->hello.version_max = PROTOCOL_VERSION + 1;
        return true;
    }
    if (host_release_is_query(request)) {
        const char *status = faults & LOCAL_0_2_0 ? "{\"version\":\"0.2.0\"}" : "{\"version\":\"0.3.0\"}";
        reply->payload = slice_copy(slice_borrow(status, strlen(status)));
        return faults & (LOCAL_0_2_0 | LOCAL_0_3_0);
    }
    if (request->kind == MESSAGE_STATUS) {
        static const char status[] = "{\"faults\":0}";
        reply->payload = slice_copy(slice_borrow(status, strlen(status)));
        return true;
    }
    if ((faults & LOCAL_NO_SHARD_0) && request->key.bytes > 0 && request->shard == 0)
        return false;
    if ((faults & LOCAL_NO_POOL_B) && request->key.bytes >= 2 && memcmp(request->key.at, "b/", 2) == 0)
        return false;
    if (message_is_put(request->kind)) {
        atomic_fetch_add(&host->puts, 1);
        if (faults & LOCAL_DROPS_PUTS)
            return false;
        if (faults & (LOCAL_BUSY | LOCAL_FULL)) {
            reply->status = faults & LOCAL_BUSY ? REPLY_BUSY : REPLY_FULL;
            return true;
        }
    }
    host->host.now_ns = clock_now_ns();
    const bool has_reply = test_host_serve(&host->host, request, answered);
    if (request->kind == MESSAGE_HELLO && faults & (LOCAL_0_2_0 | LOCAL_0_3_0))
        reply->hello.level = 0;
    return has_reply;
}

static void send(struct local_host *host, const struct peer_id *peer, struct packet *packet)
{
    struct ledger *ledger = ledger_create();
    CHECK(ledger != NULL);
    tcp_server_send(host->server, peer, packet, ledger);
    ledger_unref(ledger);
}

static void send_garbage(struct local_host *host, const struct peer_id *peer)
{
    static const uint8_t bytes[] = {0xDD, 0xFF, 0xFF, 0xFF, 0xFF, 0x00};
    struct packet packet = {.header = slice_copy(slice_borrow(bytes, sizeof bytes))};
    send(host, peer, &packet);
}

static void send_parcels(struct local_host *host, const struct local_peer *peer)
{
    struct packet parcel;
    while (link_next_parcel(peer->link, clock_now_ns(), &parcel))
        send(host, &peer->id, &parcel);
}

static struct local_peer *find_peer(struct local_host *host, const struct peer_id *id)
{
    for (size_t i = host->peer_count; i-- > 0;)
        if (peer_id_equal(&host->peers[i]->id, id))
            return host->peers[i];
    struct local_peer *peer = malloc(sizeof *peer);
    CHECK(peer && array_grow((void **)&host->peers, host->peer_count, &host->peer_room, sizeof(struct local_peer *)));
    *peer = (struct local_peer){*id, link_create_host(host->room, peer, host->peer_count)};
    CHECK(peer->link != NULL);
    host->peers[host->peer_count++] = peer;
    return peer;
}

static void answer_packet(struct local_host *host, struct peer_link *link, const struct packet *packet)
{
    struct packet_reader reader;
    struct request request;
    uint32_t version;
    enum areg_error error = packet_open(&reader, packet, &version);
    while (!error && (error = packet_next_request(&reader, &request)) == AREG_OK) {
        struct test_reply answered;
        if (answer(host, &request, &answered))
            (void)!link_post_reply(link, clock_now_ns(), &answered.reply); /* or else the client asks again */
        test_reply_fini(&answered);
    }
    CHECK(error == AREG_ENOTFOUND);
}

/* Takes the packet. */
static void handle_packet(struct local_host *host, const struct peer_id *id, struct packet *packet)
{
    const struct local_peer *peer = find_peer(host, id);
    if (link_receive(peer->link, clock_now_ns(), packet) == AREG_OK) {
        answer_packet(host, peer->link, packet);
        packet_fini(packet);
    }
    send_parcels(host, peer);
    for (const struct peer_link *link; (link = room_next_link(host->room, clock_now_ns()));)
        send_parcels(host, link_context(link));
}

static void *serve(void *arg)
{
    struct local_host *host = arg;
    while (!atomic_load(&host->all->is_ending)) {
        tcp_server_wait(host->server, -1);
        struct peer_id peer;
        struct packet packet;
        while (tcp_server_receive(host->server, &peer, &packet)) {
            const unsigned faults = atomic_load(&host->faults);
            if (faults & LOCAL_GARBAGE)
                send_garbage(host, &peer);
            if (faults & (LOCAL_GARBAGE | LOCAL_SILENT))
                packet_fini(&packet);
            else
                handle_packet(host, &peer, &packet);
        }
    }
    return NULL;
}

static void make_keys(struct local_hosts *hosts, const char *secret_path)
{
    char why[KEY_FILE_WHY_BYTES];
    struct key_pair writer;
    CHECK(cipher_load(why) == AREG_OK && key_pair_generate(&writer, "writer") == AREG_OK);
    CHECK(key_file_write(secret_path, &writer, why) == AREG_OK);
    struct allow_record records[1 + LOCAL_HOST_MAX] = {
        {.key = writer.public, .name = "writer", .grant.role = ROLE_WRITE}};
    for (unsigned i = 0; i < hosts->count; i++) {
        const char *name = hosts->cluster.hosts[i].id.text;
        CHECK(key_pair_generate(&hosts->hosts[i].key, name) == AREG_OK);
        records[1 + i] = (struct allow_record){.key = hosts->hosts[i].key.public, .grant.role = ROLE_HOST};
        snprintf(records[1 + i].name, sizeof records[1 + i].name, "%s", name);
    }
    CHECK(allow_create(&hosts->allowed, records, 1 + hosts->count, (struct allow_closing){0}) == AREG_OK);
}

static void ignore_refusal(enum refusal refusal, const struct caller *caller, void *arg)
{
    (void)refusal, (void)caller, (void)arg;
}

static void open_routers(struct local_hosts *hosts)
{
    for (unsigned i = 0; i < hosts->count; i++) {
        char why[NET_WHY_BYTES];
        char key[1 + PUBLIC_KEY_TEXT_BYTES] = "/";
        struct cluster_host *host = &hosts->cluster.hosts[i];
        const struct gate_options gate = {
            .host = host->id, .own = &hosts->hosts[i].key, .list = hosts->allowed, .refused = ignore_refusal};
        CHECK(tcp_server_open(&hosts->hosts[i].server, "tcp://127.0.0.1:*", gate.list ? &gate : NULL, why) == AREG_OK);
        if (gate.list)
            gate_set_list(gate_of(hosts->hosts[i].server), gate.list, true);
        public_key_print(&gate.own->public, key + 1);
        snprintf(host->address, sizeof host->address, "%s", tcp_server_address(hosts->hosts[i].server));
        snprintf(hosts->seeds + strlen(hosts->seeds), sizeof hosts->seeds - strlen(hosts->seeds), "%s%s%s",
                 i > 0 ? "," : "", host->address, gate.list ? key : "");
    }
}

static void start_host(struct local_hosts *hosts, unsigned host_index)
{
    struct local_host *host = &hosts->hosts[host_index];
    const struct replica_options options = {
        .host = hosts->cluster.hosts[host_index].id, .incarnation = host_index + 1, .cluster = &hosts->cluster};
    test_host_open(&host->host, options);
    host->all = hosts;
    host->room = room_create(16 * (uint64_t)AREG_VALUE_BYTES_MAX);
    CHECK(host->room != NULL);
    CHECK(pthread_create(&host->thread, NULL, serve, host) == 0);
}

/* `pools` ends with one that has no shards. */
static struct local_hosts *start_pools(const char *code, const struct pool *pools, const char *secret_path)
{
    struct local_hosts *hosts = calloc(1, sizeof *hosts);
    CHECK(hosts != NULL);
    struct code parsed;
    CHECK(code_parse(code, &parsed) == AREG_OK && parsed.n <= LOCAL_HOST_MAX);
    hosts->count = parsed.n;
    test_cluster_init(&hosts->cluster, 1, hosts->count);
    if (secret_path)
        make_keys(hosts, secret_path);
    open_routers(hosts);
    for (const struct pool *pool = pools; pool->shard_count > 0; pool++)
        test_cluster_add_pool(&hosts->cluster, *pool, code, NULL);
    for (unsigned i = 0; i < hosts->count; i++)
        start_host(hosts, i);
    return hosts;
}

struct local_hosts *local_hosts_start(const char *code, unsigned shard_count)
{
    return start_pools(code, (struct pool[2]){{.name = "default", .shard_count = (uint16_t)shard_count}}, NULL);
}

struct local_hosts *local_hosts_start_decided(const char *code, unsigned shard_count)
{
    const struct pool pools[2] = {{.name = "default", .shard_count = (uint16_t)shard_count, .kind = POOL_DECIDED}};
    return start_pools(code, pools, NULL);
}

struct local_hosts *local_hosts_start_two_pools(const char *code, unsigned shard_count)
{
    const struct pool pools[3] = {
        {.name = "default", .shard_count = (uint16_t)shard_count, .kind = POOL_DECIDED},
        {.name = "b", .prefix = "b/", .shard_count = (uint16_t)shard_count, .kind = POOL_DECIDED}};
    return start_pools(code, pools, NULL);
}

struct local_hosts *local_hosts_start_transactional(const char *code, unsigned shard_count)
{
    struct pool pools[3] = {{.name = "default"}, {.name = "b", .prefix = "b/"}};
    for (unsigned i = 0; i < 2; i++) {
        pools[i].shard_count = (uint16_t)shard_count;
        pools[i].kind = POOL_TRANSACTIONAL;
    }
    return start_pools(code, pools, NULL);
}

struct local_hosts *local_hosts_start_sealed(const char *code, const char *secret_path)
{
    return start_pools(code, (struct pool[2]){{.name = "default", .shard_count = 1, .kind = POOL_DECIDED}},
                       secret_path);
}

void local_hosts_stop(struct local_hosts *hosts)
{
    atomic_store(&hosts->is_ending, true);
    for (unsigned i = 0; i < hosts->count; i++)
        tcp_server_wake(hosts->hosts[i].server);
    for (unsigned i = 0; i < hosts->count; i++) {
        struct local_host *host = &hosts->hosts[i];
        CHECK(pthread_join(host->thread, NULL) == 0);
        for (size_t j = 0; j < host->peer_count; j++) {
            link_destroy(host->peers[j]->link);
            free(host->peers[j]);
        }
        free((void *)host->peers);
        room_destroy(host->room);
        tcp_server_close(host->server, 0);
        test_host_close(&host->host);
    }
    allow_unref(hosts->allowed);
    free(hosts);
}

const char *local_hosts_seeds(const struct local_hosts *hosts)
{
    return hosts->seeds;
}

const char *local_hosts_address(const struct local_hosts *hosts, unsigned host_index)
{
    return hosts->cluster.hosts[host_index].address;
}

unsigned local_hosts_shard_of(const struct local_hosts *hosts, const char *key)
{
    return (unsigned)cluster_shard_of_key(&hosts->cluster, slice_borrow(key, strlen(key)));
}

void local_hosts_set_faults(struct local_hosts *hosts, unsigned host_index, unsigned faults)
{
    atomic_store(&hosts->hosts[host_index].faults, faults);
}

uint64_t local_hosts_puts(const struct local_hosts *hosts, unsigned host_index)
{
    return atomic_load(&hosts->hosts[host_index].puts);
}
