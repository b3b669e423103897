#include "reconfig/cli/hosts.h"

#include "client/lib/handle.h"
#include "core/os/clock.h"
#include "core/text/json_reader.h"
#include "reconfig/cli/knock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The retry interval for a connected host that has not answered. */
#define ASK_AGAIN_NS UINT64_C(500000000)
/* How long to wait for the other hosts after the first answer. Without this limit, one host that is down would make
 * every command take the whole timeout. */
#define SILENCE_NS UINT64_C(1000000000)
/* The longer limit for hosts that are connected: an overloaded machine is not down. */
#define BUSY_NS UINT64_C(4000000000)
/* On an overloaded machine, setting up a connection can take more than a second. So if an awaited host is not connected
 * after this time, its address is probed, and the wait ends early only if nothing listens there. */
#define KNOCK_NS UINT64_C(500000000)
/* A host that has just started serves nothing until its peers confirm that they know no other host with its id. Allow
 * this much time for that, unless the host already reports that it has lost its disk. */
#define STARTED_NS UINT64_C(3000000000)
/* How long to wait for an optional host after the first answer. */
#define OPTIONAL_NS UINT64_C(200000000)
/* The retry interval for a host whose allow-list does not show our changes yet: about the time of a commit. */
#define STORING_NS UINT64_C(20000000)
/* The retry interval for a host that is waiting for the other members after its start. */
#define WAITING_NS UINT64_C(20000000)
/* How often the result of probing an address is polled. */
#define LOOK_NS UINT64_C(100000000)

/* The state of the connection to one host. */
struct host_line {
    uint64_t asked_ns; /* 0: not yet */
    uint64_t again_ns; /* when to retry, once it was asked */
    uint64_t heard_ns; /* when the host first answered HELLO; 0: not yet */
    struct knock *knock;
};

struct asking {
    struct host_asked *hosts;
    unsigned host_count;
    struct dealers *dealers;
    struct packet_writer *writer;
    uint64_t begun_ns;
    uint64_t until_ns;
    uint64_t first_ns;       /* when the first host had answered; 0: none has */
    struct host_line *lines; /* one for each host */
};

enum {
    OP_HELLO = 1,
    OP_REQUEST = 2,
    OP_LIST = 3,
    OP_PROBE = 4, /* probe i uses OP_PROBE + i */
};

static void send_packet(struct asking *asking, unsigned index)
{
    struct packet packet;
    if (packet_message_count(asking->writer) == 0)
        return;
    packet_take(asking->writer, &packet);
    dealers_send(asking->dealers, index, &packet);
}

/* Add a request to the packet. Without memory it is dropped, and sent with the next retry. */
static void post(struct asking *asking, unsigned index, const struct request *request)
{
    if (packet_add_request(asking->writer, request) != AREG_EBUSY)
        return;
    send_packet(asking, index);
    if (packet_add_request(asking->writer, request) != AREG_OK)
        return;
}

static bool awaits_list(const struct host_asked *host)
{
    if (!host->asks_list || host->proof.role < ROLE_ADMIN)
        return false;
    return !host->list || (host->changes && !allow_covers(host->list, host->changes));
}

static bool awaits_request(const struct host_asked *host)
{
    return host->request.kind != 0 && !host->has_answered;
}

static void post_list_request(struct asking *asking, unsigned index)
{
    const struct host_asked *host = &asking->hosts[index];
    struct request request = {.kind = MESSAGE_ALLOW, .op = OP_LIST};
    if (host->list)
        memcpy(request.allow.known, host->list->digest, sizeof request.allow.known);
    if (host->changes)
        request.payload = host->changes->encoded;
    post(asking, index, &request);
}

/* Send the requests that the host has not answered yet. */
static void ask(struct asking *asking, unsigned index)
{
    struct host_asked *host = &asking->hosts[index];
    const struct request hello = {.kind = MESSAGE_HELLO, .op = OP_HELLO};
    host->request.op = OP_REQUEST;
    post(asking, index, &hello);
    if (awaits_request(host))
        post(asking, index, &host->request);
    if (awaits_list(host))
        post_list_request(asking, index);
    for (unsigned i = 0; i < host->probe_count; i++) {
        const struct host_probe *probe = &host->probes[i];
        const struct request request = {
            .kind = MESSAGE_READ_CONFIG, .op = OP_PROBE + i, .shard = probe->shard, .config = probe->config};
        if (!probe->has_answered)
            post(asking, index, &request);
    }
    send_packet(asking, index);
    asking->lines[index].asked_ns = clock_now_ns();
    asking->lines[index].again_ns = asking->lines[index].asked_ns + ASK_AGAIN_NS;
}

static bool is_complete(const struct host_asked *host)
{
    if (host->denial || (host->is_up && host->has_answered && (host->facts.is_fenced || host->facts.is_waiting)))
        return true; /* It would not answer the other requests. */
    for (unsigned i = 0; i < host->probe_count; i++)
        if (!host->probes[i].has_answered)
            return false;
    return host->is_up && !awaits_request(host) && !awaits_list(host);
}

static bool is_newly_heard(const struct host_line *line)
{
    return line->heard_ns == 0 || clock_now_ns() < line->heard_ns + STARTED_NS;
}

static void hear_request(struct asking *asking, unsigned index, const struct reply *reply)
{
    struct host_asked *host = &asking->hosts[index];
    host->has_answered = true;
    host->status = reply->status;
    if (reply->kind == MESSAGE_TRANSFER && reply->status == REPLY_OK)
        host->transfer = reply->transfer;
    if (reply->kind != MESSAGE_STATUS || reply->status != REPLY_OK || reply->payload.bytes > STATUS_BYTES_MAX)
        return;
    free(host->text);
    host->text = strndup((const char *)reply->payload.at, reply->payload.bytes);
    host_take_fence(host);
    if (host->facts.is_waiting && is_newly_heard(&asking->lines[index])) {
        host->has_answered = false;
        asking->lines[index].again_ns = clock_now_ns() + WAITING_NS;
    }
}

/* The payload is empty if the list is still the known one. */
static void hear_list(struct asking *asking, unsigned index, struct slice payload)
{
    struct host_asked *host = &asking->hosts[index];
    struct allow_list *list;
    if (payload.bytes > 0 && allow_decode(&list, payload) == AREG_OK) {
        allow_unref(host->list);
        host->list = list;
    }
    if (host->list && awaits_list(host))
        asking->lines[index].again_ns = clock_now_ns() + STORING_NS;
}

/* A host that has just started gets some time to begin serving. */
static void hear_probe(struct asking *asking, unsigned index, struct host_probe *probe, enum reply_status status)
{
    const struct host_asked *host = &asking->hosts[index];
    const bool is_final = host_says(host, FIGURE_HAS_LOST_DATA, "true") || host_is_foreign(host, probe->cluster);
    const bool is_new = is_newly_heard(&asking->lines[index]);
    probe->status = status;
    probe->has_answered = (status != REPLY_UNKNOWN_CONFIG && status != REPLY_BUSY) || !is_new || is_final;
}

/* A BUSY reply is ignored, so the request is retried, unless it shows that the host waits for other members. */
static void hear_reply(struct asking *asking, unsigned index, const struct reply *reply)
{
    struct host_asked *host = &asking->hosts[index];
    if (reply->status == REPLY_BUSY && (reply->fence != FENCE_WAITING || reply->op < OP_PROBE))
        return;
    if (reply->op == OP_HELLO && reply->kind == MESSAGE_HELLO && reply->status == REPLY_OK && !host->is_up) {
        const uint64_t round_trip_us = (clock_now_ns() - asking->lines[index].asked_ns) / 1000;
        asking->lines[index].heard_ns = clock_now_ns();
        host->is_up = true;
        host->hello = reply->hello;
        if (host->proof.role != ROLE_OPEN)
            host->hello.host = host->proof.host;
        host->round_trip_us = round_trip_us < UINT32_MAX ? (uint32_t)round_trip_us : UINT32_MAX;
    } else if (reply->op == OP_REQUEST && reply->kind == host->request.kind && !host->has_answered) {
        hear_request(asking, index, reply);
    } else if (reply->op == OP_LIST && reply->kind == MESSAGE_ALLOW && reply->status == REPLY_OK) {
        hear_list(asking, index, reply->payload);
    } else if (reply->op >= OP_PROBE && reply->op - OP_PROBE < host->probe_count &&
               reply->kind == MESSAGE_READ_CONFIG) {
        hear_probe(asking, index, &host->probes[reply->op - OP_PROBE], reply->status);
    }
}

static void hear(struct asking *asking, unsigned index, const struct packet *packet)
{
    struct packet_reader reader;
    struct reply reply;
    uint32_t version;
    if (asking->lines[index].asked_ns == 0 || packet_open(&reader, packet, &version) != AREG_OK)
        return;
    while (packet_next_reply(&reader, &reply) == AREG_OK)
        hear_reply(asking, index, &reply);
}

/* Replies of a host count only for the id that it has proved, so forget them if another host takes its address. */
static void hear_connected(struct asking *asking, unsigned index)
{
    struct host_asked *host = &asking->hosts[index];
    const struct proof proof = dealers_proof(asking->dealers, index);
    if (!host_id_equal(&proof.host, &host->proof.host)) {
        allow_unref(host->list);
        free(host->text);
        host->list = NULL;
        host->text = NULL;
        host->is_up = host->has_answered = false;
    }
    host->proof = proof;
    host->denial = DENIAL_NONE;
    if (!is_complete(host))
        ask(asking, index);
}

/* How long to wait for this host, counted from the first answer of any host. */
static uint64_t patience_ns(const struct asking *asking, unsigned index)
{
    const bool is_there = dealers_is_up(asking->dealers, index) || !knock_is_refused(asking->lines[index].knock);
    if (asking->hosts[index].is_optional)
        return OPTIONAL_NS;
    if (asking->hosts[index].is_awaited && is_there)
        return UINT64_MAX;
    return asking->lines[index].asked_ns != 0 ? BUSY_NS : SILENCE_NS;
}

/* When to stop waiting for the remaining hosts; in the past if no host remains. */
static uint64_t end_ns(const struct asking *asking)
{
    uint64_t longest_ns = 0;
    if (asking->first_ns == 0)
        return asking->until_ns;
    for (unsigned i = 0; i < asking->host_count; i++)
        if (!is_complete(&asking->hosts[i]) && patience_ns(asking, i) > longest_ns)
            longest_ns = patience_ns(asking, i);
    const uint64_t left_ns = asking->until_ns > asking->first_ns ? asking->until_ns - asking->first_ns : 0;
    return asking->first_ns + (longest_ns < left_ns ? longest_ns : left_ns);
}

/* Retry or probe a host that has not answered, if that is due. Returns when to call this again. */
static uint64_t press(struct asking *asking, unsigned index, uint64_t now_ns)
{
    struct host_line *line = &asking->lines[index];
    const uint64_t knock_ns = asking->begun_ns + KNOCK_NS;
    if (line->asked_ns != 0 && now_ns >= line->again_ns)
        ask(asking, index);
    if (dealers_is_up(asking->dealers, index))
        return line->again_ns;
    if (!asking->hosts[index].is_awaited)
        return UINT64_MAX;
    if (now_ns < knock_ns)
        return knock_ns;
    if (!line->knock)
        line->knock = knock_begin(asking->hosts[index].address);
    return now_ns + LOOK_NS;
}

/* Handle new connections, replies and retries. Returns the next time to wake up. */
static uint64_t take_turn(struct asking *asking)
{
    unsigned index;
    bool is_up;
    enum denial denial;
    while (dealers_next_refusal(asking->dealers, &index, &denial))
        asking->hosts[index].denial = denial;
    while (dealers_next_change(asking->dealers, &index, &is_up))
        if (is_up)
            hear_connected(asking, index);
    struct packet packet;
    while (dealers_receive(asking->dealers, &index, &packet)) {
        hear(asking, index, &packet);
        packet_fini(&packet);
    }
    const uint64_t now_ns = clock_now_ns();
    for (unsigned i = 0; i < asking->host_count && asking->first_ns == 0; i++)
        if (is_complete(&asking->hosts[i]))
            asking->first_ns = now_ns;
    uint64_t wake_ns = end_ns(asking);
    for (unsigned i = 0; i < asking->host_count; i++) {
        const uint64_t due_ns = is_complete(&asking->hosts[i]) ? UINT64_MAX : press(asking, i, now_ns);
        wake_ns = due_ns < wake_ns ? due_ns : wake_ns;
    }
    return wake_ns;
}

enum areg_error hosts_ask(struct keyring *keyring, struct host_asked *hosts, unsigned host_count, uint64_t until_ns)
{
    struct asking asking = {.hosts = hosts, .host_count = host_count, .begun_ns = clock_now_ns(), .until_ns = until_ns};
    if (host_count == 0)
        return AREG_OK;
    asking.lines = calloc(host_count, sizeof *asking.lines);
    asking.writer = packet_writer_create();
    enum areg_error error = asking.lines && asking.writer ? dealers_create(&asking.dealers) : AREG_ENOMEM;
    for (unsigned i = 0; i < host_count && !error; i++)
        error = dealers_add_sealed(asking.dealers, hosts[i].address, keyring);
    while (!error) {
        const uint64_t wake_ns = take_turn(&asking);
        if (clock_now_ns() >= end_ns(&asking))
            break;
        dealers_set_timer(asking.dealers, wake_ns);
        dealers_wait(asking.dealers, -1);
    }
    dealers_destroy(asking.dealers, 0);
    packet_writer_destroy(asking.writer);
    for (unsigned i = 0; i < host_count && asking.lines; i++)
        knock_end(asking.lines[i].knock);
    free(asking.lines);
    return error;
}

void hosts_fini(struct host_asked *hosts, unsigned host_count)
{
    for (unsigned i = 0; i < host_count; i++) {
        free(hosts[i].text);
        free(hosts[i].probes);
        allow_unref(hosts[i].list);
        hosts[i].list = NULL;
        hosts[i].text = NULL;
        hosts[i].probes = NULL;
    }
}

bool host_probe_add(struct host_asked *host, const struct config *config)
{
    /* The array doubles whenever the count is a power of two. */
    const bool is_filled = (host->probe_count & (host->probe_count - 1)) == 0;
    if (is_filled) {
        const size_t room = host->probe_count ? 2 * (size_t)host->probe_count : 1;
        struct host_probe *probes = realloc(host->probes, room * sizeof *probes);
        if (!probes)
            return false;
        host->probes = probes;
    }
    host->probes[host->probe_count++] =
        (struct host_probe){.shard = config->shard, .config = config->id, .cluster = config->cluster};
    return true;
}

const struct host_asked *hosts_find(const struct host_asked *hosts, unsigned host_count, const struct host_id *id)
{
    for (unsigned i = 0; i < host_count; i++)
        if (host_id_equal(&hosts[i].id, id))
            return &hosts[i];
    return NULL;
}

/* ---------------------------------------------------------------- reading a host's replies */

bool host_number(const struct host_asked *host, const char *path, uint64_t *number)
{
    struct json_field figure;
    return host->text && json_find(host->text, path, &figure) && json_get_count(&figure, number);
}

bool host_says(const struct host_asked *host, const char *path, const char *text)
{
    struct json_field figure;
    return host->text && json_find(host->text, path, &figure) && figure.text_bytes == strlen(text) &&
           memcmp(figure.text, text, figure.text_bytes) == 0;
}

enum areg_error hosts_merge_lists(const struct host_asked *hosts, unsigned host_count, struct allow_list **list)
{
    *list = NULL;
    for (unsigned i = 0; i < host_count; i++) {
        struct allow_list *earlier = *list;
        if (!hosts[i].list || (earlier && allow_covers(earlier, hosts[i].list)))
            continue;
        *list = earlier ? NULL : allow_ref(hosts[i].list);
        const enum areg_error error = earlier ? allow_merge(list, earlier, hosts[i].list) : AREG_OK;
        allow_unref(earlier);
        if (error)
            return error;
    }
    return AREG_OK;
}

enum role hosts_role(const struct host_asked *hosts, unsigned host_count)
{
    enum role role = ROLE_OPEN;
    for (unsigned i = 0; i < host_count; i++)
        role = hosts[i].proof.role > role ? hosts[i].proof.role : role;
    return role;
}

bool host_is_proved(const struct host_asked *host)
{
    return host->proof.role != ROLE_OPEN && host_id_equal(&host->proof.host, &host->id);
}

bool host_key(const struct host_asked *host, struct public_key *key)
{
    struct json_field figure;
    char text[PUBLIC_KEY_TEXT_BYTES];
    return host->text && json_find(host->text, FIGURE_SECURITY_KEY, &figure) &&
           json_get_string(&figure, text, sizeof text) && public_key_parse(text, key);
}

bool host_genesis(const struct host_asked *host, struct config_id *digest)
{
    static const char DIGITS[] = "0123456789abcdef";
    struct json_field figure;
    if (!host->text || !json_find(host->text, FIGURE_GENESIS, &figure) || figure.text_bytes != 2 * sizeof digest->bytes)
        return false;
    *digest = (struct config_id){0};
    for (size_t i = 0; i < figure.text_bytes; i++) {
        const char *digit = strchr(DIGITS, figure.text[i]);
        if (!digit)
            return false;
        digest->bytes[i / 2] = (uint8_t)(digest->bytes[i / 2] << 4 | (digit - DIGITS));
    }
    return true;
}

bool host_is_foreign(const struct host_asked *host, struct config_id cluster)
{
    struct config_id digest;
    return host_genesis(host, &digest) && !config_id_equal(digest, cluster);
}

static enum reply_status probed_status(const struct config *config, const struct host_asked *host)
{
    for (unsigned i = 0; i < host->probe_count; i++)
        if (config_id_equal(host->probes[i].config, config->id))
            return host->probes[i].status;
    return REPLY_OK;
}

enum member_state member_state(const struct config *config, unsigned member_index, const struct host_asked *host)
{
    const struct member *member = &config->members[member_index];
    if (!host || !host->is_up)
        return host && host->denial ? MEMBER_DENIED : MEMBER_DOWN;
    if (!host_id_equal(&member->id, &host->hello.host))
        return MEMBER_STRANGER;
    if (host->facts.is_fenced)
        return MEMBER_FENCED;
    const enum reply_status status = probed_status(config, host);
    if (status == REPLY_BUSY || host->facts.is_waiting)
        return host_is_foreign(host, config->cluster) ? MEMBER_FOREIGN : MEMBER_WAITING;
    if ((member->incarnation == 0 || member->incarnation == host->hello.incarnation) && status != REPLY_UNKNOWN_CONFIG)
        return MEMBER_UP;
    return host_is_foreign(host, config->cluster) ? MEMBER_FOREIGN : MEMBER_SILENT;
}
