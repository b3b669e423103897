#include "reconfig/health/hosts.h"

#include "client/engine/moved.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A host that has just started serves nothing until its peers confirm that they know no other host with its id. Allow
 * this much time for that, unless the host already reports that it has lost its disk. */
#define STARTED_NS UINT64_C(3000000000)

/* A slow host takes so many times as long as a peer, and so much longer. Writes with `ec` wait as long for a member. */
enum { SLOW_FACTOR = 4, SLOW_MARGIN_US = 20000 };

struct host_asked host_query(const struct host_id *id, const char *address, enum direct_wait wait)
{
    struct host_asked host = {.id = *id, .request.kind = MESSAGE_STATUS, .wait = wait};
    snprintf(host.address, sizeof host.address, "%s", address);
    return host;
}

void host_set_status(struct host_asked *host, char *text)
{
    host->text = text;
    host->status = host_status_decode(text);
}

static bool awaits_list(const struct host_asked *host)
{
    if (!host->asks_list || host->proof.role < ROLE_ADMIN)
        return false;
    return !host->list || (host->changes && !allow_covers(host->list, host->changes));
}

static struct request list_request(const struct host_asked *host)
{
    struct request request = {.kind = MESSAGE_ALLOW};
    if (host->list)
        memcpy(request.allow.known, host->list->digest, sizeof request.allow.known);
    if (host->changes)
        request.payload = host->changes->encoded;
    return request;
}

/* A host that does not serve would not answer the other requests. */
static void dismiss_if_idle(struct direct *direct, unsigned index)
{
    const struct host_asked *host = (const struct host_asked *)direct->arg + index;
    direct->hosts[index].is_dismissed =
        host->is_up && host->has_answered && (host->status.is_fenced || host->status.is_waiting);
}

static void forget_replies(struct host_asked *host)
{
    allow_unref(host->list);
    free(host->text);
    host->list = NULL;
    host_set_status(host, NULL);
    host->is_up = host->has_answered = false;
}

/* Ask for all that the host has not answered yet. Only the handshake shows whether we may ask for its list. */
static void ask(struct direct *direct, unsigned index)
{
    struct host_asked *host = (struct host_asked *)direct->arg + index;
    /* Replies of a host count only for the id that it has proved, so forget them if another host takes its address. */
    if (!host_id_equal(&direct->hosts[index].proof.host, &host->proof.host))
        forget_replies(host);
    host->proof = direct->hosts[index].proof;
    dismiss_if_idle(direct, index);
    direct_cancel(direct, index);
    if (!host->is_up)
        direct_add(direct, index, &(struct request){.kind = MESSAGE_HELLO}, NULL);
    if (host->request.kind != 0 && !host->has_answered)
        direct_add(direct, index, &host->request, &host->request);
    const struct request for_list = list_request(host);
    if (awaits_list(host))
        direct_add(direct, index, &for_list, NULL);
    for (unsigned i = 0; i < host->probe_count; i++) {
        struct host_probe *probe = &host->probes[i];
        const struct request request = {.kind = MESSAGE_READ_CONFIG, .shard = probe->shard, .config = probe->config};
        if (!probe->has_answered)
            direct_add(direct, index, &request, probe);
    }
}

static bool is_newly_heard(const struct host_asked *host, uint64_t now_ns)
{
    return !host->is_hurried && (host->heard_ns == 0 || now_ns < host->heard_ns + STARTED_NS);
}

static enum direct_verdict hear_hello(struct host_asked *host, const struct direct_request *asked, uint64_t now_ns)
{
    host->is_up = true;
    host->heard_ns = now_ns;
    host->hello = asked->reply.hello;
    if (host->proof.role != ROLE_OPEN)
        host->hello.host = host->proof.host;
    host->round_trip_us = asked->round_trip_us;
    return DIRECT_ACCEPT;
}

static enum direct_verdict hear_request(struct host_asked *host, const struct reply *reply, uint64_t now_ns)
{
    host->has_answered = true;
    host->reply_status = reply->status;
    if (reply->kind == MESSAGE_TRANSFER && reply->status == REPLY_OK)
        host->transfer = reply->transfer;
    if (reply->kind != MESSAGE_STATUS || reply->status != REPLY_OK || reply->payload.bytes > STATUS_BYTES_MAX)
        return DIRECT_ACCEPT;
    free(host->text);
    host_set_status(host, strndup((const char *)reply->payload.at, reply->payload.bytes));
    host->has_answered = !host->status.is_waiting || !is_newly_heard(host, now_ns);
    return host->has_answered ? DIRECT_ACCEPT : DIRECT_RETRY_SOON;
}

/* The payload is empty if the list is still the known one. */
static enum direct_verdict hear_list(struct host_asked *host, struct direct_request *asked)
{
    struct allow_list *list;
    if (asked->reply.payload.bytes > 0 && allow_decode(&list, asked->reply.payload) == AREG_OK) {
        allow_unref(host->list);
        host->list = list;
        asked->request.allow = list_request(host).allow;
    }
    if (!host->list)
        return DIRECT_RETRY;
    return awaits_list(host) ? DIRECT_RETRY_SOON : DIRECT_ACCEPT;
}

/* A host that has just started gets some time to begin serving. BUSY counts only if it waits for other members. */
static enum direct_verdict hear_probe(struct host_asked *host, struct host_probe *probe, const struct reply *reply,
                                      uint64_t now_ns)
{
    if (reply->status == REPLY_BUSY && reply->fence != FENCE_WAITING)
        return DIRECT_RETRY;
    const bool is_serving = reply->status != REPLY_UNKNOWN_CONFIG && reply->status != REPLY_BUSY;
    probe->status = reply->status;
    host->has_refused |= !is_serving;
    slice_unref(&probe->next.descriptor);
    if (reply->next.descriptor.bytes > 0)
        probe->next = (struct link){reply->next.status, slice_copy(reply->next.descriptor)};
    probe->has_answered = is_serving || !is_newly_heard(host, now_ns) || host->status.has_lost_data ||
                          host_is_foreign(host, probe->cluster);
    return probe->has_answered ? DIRECT_ACCEPT : DIRECT_RETRY;
}

static enum direct_verdict hear(struct direct *direct, struct direct_request *asked)
{
    struct host_asked *host = (struct host_asked *)direct->arg + asked->host;
    const struct reply *reply = &asked->reply;
    const uint64_t now_ns = port_now_ns(direct->port);
    enum direct_verdict verdict = DIRECT_RETRY;
    if (asked->context == &host->request)
        verdict = reply->status == REPLY_BUSY ? DIRECT_RETRY : hear_request(host, reply, now_ns);
    else if (reply->kind == MESSAGE_READ_CONFIG)
        verdict = hear_probe(host, asked->context, reply, now_ns);
    else if (reply->status == REPLY_OK)
        verdict = reply->kind == MESSAGE_HELLO ? hear_hello(host, asked, now_ns) : hear_list(host, asked);
    direct->hosts[asked->host].wait = host->wait; /* It is no longer silent. */
    dismiss_if_idle(direct, asked->host);
    return verdict;
}

/*
 * Whether a reply is missing without which the host cannot be judged. A greeting does not show that it has its data,
 * since the first members are named without an incarnation. A report does not show that it knows a configuration.
 */
static bool is_missing(const struct direct *direct, const struct direct_request *asked)
{
    const bool is_needed = asked->request.kind == MESSAGE_STATUS || asked->request.kind == MESSAGE_READ_CONFIG;
    return is_needed && asked->error == AREG_EUNAVAIL && !asked->has_reply && !direct->hosts[asked->host].is_dismissed;
}

static void note_silence(struct inquiry *inquiry, const struct host_asked *hosts, unsigned host_count,
                         uint64_t waited_ns)
{
    bool is_wasted = false;
    for (const struct host_asked *host = hosts; host < hosts + host_count; host++) {
        if (host->is_up || host->denial || host->is_too_old) {
            inquiry_note_heard(inquiry, host->address);
        } else if (host->wait != DIRECT_OPTIONAL) {
            inquiry_note_silent(inquiry, host->address);
            is_wasted = true;
        }
    }
    inquiry->wasted_ns += is_wasted ? waited_ns : 0;
}

enum areg_error hosts_ask(struct inquiry *inquiry, struct host_asked *hosts, unsigned host_count, uint64_t until_ns)
{
    const uint64_t begun_ns = port_now_ns(inquiry->port);
    const bool is_hurried = inquiry_is_used_up(inquiry);
    struct direct direct = {.port = inquiry->port, .on_connect = ask, .on_reply = hear, .arg = hosts};
    for (unsigned i = 0; i < host_count; i++) {
        const char *address = client_address_of(inquiry->port->engine, &hosts[i].id, hosts[i].address);
        memmove(hosts[i].address, address, strlen(address) + 1);
        const bool is_skipped = is_hurried && inquiry_was_silent(inquiry, hosts[i].address);
        hosts[i].is_hurried = is_hurried;
        hosts[i].is_too_old = false;
        direct_add_host(&direct, hosts[i].address, is_skipped ? DIRECT_NEVER : hosts[i].wait);
        direct_add(&direct, i, &(struct request){.kind = MESSAGE_HELLO}, NULL);
    }
    const enum areg_error error = direct_run(&direct, until_ns);
    for (unsigned i = 0; i < direct.host_count; i++)
        hosts[i].denial = direct.hosts[i].denial;
    for (unsigned i = 0; i < direct.request_count; i++) {
        const struct direct_request *asked = &direct.requests[i];
        if (direct_is_too_old(asked))
            hosts[asked->host].is_too_old = true;
        else if (asked->error == AREG_EVERSION && asked->context == &hosts[asked->host].request)
            hear_request(&hosts[asked->host], &asked->reply, port_now_ns(inquiry->port));
        else if (is_missing(&direct, asked))
            forget_replies(&hosts[asked->host]);
    }
    direct_fini(&direct);
    if (!error)
        note_silence(inquiry, hosts, host_count, port_now_ns(inquiry->port) - begun_ns);
    return !error && inquiry_is_interrupted(inquiry) ? AREG_ECANCELED : error;
}

void hosts_find_silent(struct inquiry *inquiry, uint64_t until_ns)
{
    const unsigned peer_count = client_peer_count(inquiry->port->engine);
    struct host_asked *hosts = calloc(peer_count, sizeof *hosts);
    if (!hosts)
        return;
    unsigned count = 0;
    for (unsigned i = 0; i < peer_count; i++) {
        const char *address = client_peer_address(inquiry->port->engine, i);
        hosts[count] = host_query(&(struct host_id){{0}}, address, DIRECT_AWAITED);
        hosts[count].request = (struct request){0};
        count += address[0] != 0;
    }
    const enum areg_error error = hosts_ask(inquiry, hosts, count, until_ns);
    (void)error; /* It only costs time. */
    hosts_free(hosts, count);
}

static void host_fini(struct host_asked *host)
{
    for (unsigned i = 0; host->probes && i < host->probe_count; i++)
        slice_unref(&host->probes[i].next.descriptor);
    free(host->text);
    free(host->probes);
    allow_unref(host->list);
    host->list = NULL;
    host_set_status(host, NULL);
    host->probes = NULL;
}

void hosts_fini(struct host_asked *hosts, unsigned host_count)
{
    for (unsigned i = 0; i < host_count; i++) {
        if (hosts[i].predecessor)
            host_fini(hosts[i].predecessor);
        free(hosts[i].predecessor);
        hosts[i].predecessor = NULL;
        host_fini(&hosts[i]);
    }
}

void hosts_free(struct host_asked *hosts, unsigned host_count)
{
    hosts_fini(hosts, host_count);
    free(hosts);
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

bool host_is_there(const struct host_asked *host)
{
    return host->is_up && host_id_equal(&host->hello.host, &host->id);
}

bool host_is_proved(const struct host_asked *host)
{
    return host->proof.role != ROLE_OPEN && host_id_equal(&host->proof.host, &host->id);
}

bool host_key(const struct host_asked *host, struct public_key *key)
{
    *key = host->status.security.key;
    return host->status.security.has_key;
}

bool host_is_restored(const struct host_asked *host, const struct config *config)
{
    return status_lists_shard(&host->status.restored_shards, config->shard);
}

/* Such a host has retired all earlier configurations. What it still has is a proposal that was never finalized. */
static bool knows_as_final(const struct host_asked *host, const struct config *config)
{
    struct config final;
    for (unsigned i = 0; i < host->probe_count; i++) {
        const struct host_probe *probe = &host->probes[i];
        if (probe->shard == config->shard && probe->next.status == LINK_FINALIZED &&
            config_decode(probe->next.descriptor, &final) == AREG_OK && config_id_equal(final.id, config->id))
            return true;
    }
    return false;
}

/* Only a refusal matters, so the many probes of a host without one are not searched. */
static enum reply_status probed_status(const struct config *config, const struct host_asked *host)
{
    for (unsigned i = 0; host->has_refused && i < host->probe_count; i++)
        if (host->probes[i].shard == config->shard && config_id_equal(host->probes[i].config, config->id))
            return host->probes[i].status;
    return REPLY_OK;
}

bool host_keeps_data(const struct host_asked *host, const struct config *current)
{
    const bool lacks_current =
        config_member_index(current, &host->id) < 0 || probed_status(current, host) == REPLY_UNKNOWN_CONFIG;
    return status_lists_shard(&host->status.kept_shards, current->shard) ||
           (host_is_restored(host, current) && lacks_current && !knows_as_final(host, current));
}

bool host_has_lost_files(const struct host_asked *host)
{
    return host_is_there(host) && host->status.has_lost_files && !host->status.is_fenced;
}

bool host_is_foreign(const struct host_asked *host, struct config_id cluster)
{
    return host->status.has_genesis && !config_id_equal(host->status.genesis, cluster);
}

/*
 * The one judgement of whether a host serves: as `member`, whose incarnation may be 0 for any. `status` is its answer
 * to the question whether it has that member's data.
 */
static enum member_state judge_host(const struct host_asked *host, const struct member *member,
                                    struct config_id cluster, enum reply_status status)
{
    if (host && host->is_too_old)
        return MEMBER_TOO_OLD;
    if (!host || !host->is_up)
        return host && host->denial ? MEMBER_DENIED : MEMBER_DOWN;
    if (!host_id_equal(&member->id, &host->hello.host))
        return MEMBER_STRANGER;
    if (host->status.is_fenced)
        return MEMBER_FENCED;
    const bool has_directory = member->incarnation == 0 || member->incarnation == host->hello.incarnation;
    if (!has_directory || status == REPLY_UNKNOWN_CONFIG)
        return host_is_foreign(host, cluster) ? MEMBER_FOREIGN : MEMBER_SILENT;
    if (host->facts.is_stalled)
        return MEMBER_STALLED;
    if (status == REPLY_BUSY || host->status.is_waiting)
        return host_is_foreign(host, cluster) ? MEMBER_FOREIGN : MEMBER_WAITING;
    return MEMBER_UP;
}

const struct host_asked *host_as_member(const struct host_asked *host, const struct member *member)
{
    return host && host->predecessor && strcmp(host->predecessor->address, member->address) == 0 ? host->predecessor
                                                                                                 : host;
}

enum member_state member_state(const struct config *config, unsigned member_index, const struct host_asked *host)
{
    host = host_as_member(host, &config->members[member_index]);
    return judge_host(host, &config->members[member_index], config->cluster,
                      host ? probed_status(config, host) : REPLY_OK);
}

/* The map has no incarnation of a host that was down at the founding. The host's own report then stands in. */
enum member_state map_host_state(const struct map *map, unsigned position, const struct host_asked *host)
{
    const struct member member = {.id = map->hosts[position].id, .incarnation = map->hosts[position].incarnation};
    const bool lacks_data =
        host && (host_is_foreign(host, map->cluster) || (member.incarnation == 0 && host->status.has_lost_data));
    return judge_host(host, &member, map->cluster, lacks_data ? REPLY_UNKNOWN_CONFIG : REPLY_OK);
}

/* ---------------------------------------------------------------- slow hosts */

const char *slow_cause_name(enum slow_cause cause)
{
    static const char *const NAMES[] = {[SLOW_NONE] = "none", [SLOW_DISK] = "disk", [SLOW_NETWORK] = "network"};
    return NAMES[cause];
}

/* Unknown for a host that does not serve: its figures are old, or those of other work. */
static struct status_number recent_time_of(const struct host_asked *host, enum slow_cause cause)
{
    if (host->status.has_lost_data ||
        judge_host(host, &(struct member){.id = host->id}, host->status.genesis, REPLY_OK) != MEMBER_UP)
        return (struct status_number){0};
    return cause == SLOW_DISK ? host->status.recent_commit_us : host->status.recent_round_trip_us;
}

/* Hosts of different pools may have different kinds of disks on purpose. */
static bool share_shard(const struct host_asked *a, const struct host_asked *b)
{
    for (size_t i = 0; i < sizeof a->apart / sizeof a->apart[0]; i++)
        if ((a->apart[i] | b->apart[i]) != UINT64_MAX)
            return true;
    return false;
}

struct slowness host_slowness(const struct host_asked *hosts, unsigned host_count, const struct host_asked *host)
{
    for (enum slow_cause cause = SLOW_DISK; cause <= SLOW_NETWORK; cause++) {
        struct slowness slowness = {.cause = cause, .own_us = recent_time_of(host, cause).value};
        int lead = 0; /* of the much faster peers over the others */
        for (const struct host_asked *peer = hosts; peer < hosts + host_count && slowness.own_us >= SLOW_MARGIN_US;
             peer++) {
            const struct status_number time = recent_time_of(peer, cause);
            if (peer == host || !time.is_known || !share_shard(host, peer))
                continue;
            const bool is_faster =
                time.value <= u64_min(slowness.own_us / SLOW_FACTOR, slowness.own_us - SLOW_MARGIN_US);
            slowness.peers_us = u64_max(slowness.peers_us, is_faster ? time.value : 0);
            lead += is_faster ? 1 : -1;
        }
        if (lead > 0)
            return slowness;
    }
    return (struct slowness){0};
}
