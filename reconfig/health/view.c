#include "reconfig/health/view.h"

#include "client/engine/locate.h"
#include "client/engine/moved.h"
#include "client/map/job.h"
#include "core/base/minmax.h"
#include "core/cluster/domains.h"
#include "core/text/json_writer.h"
#include "reconfig/health/findings.h"
#include "reconfig/health/health.h"
#include "reconfig/health/lost.h"
#include "reconfig/health/predecessors.h"

#include <stdlib.h>
#include <string.h>

#define GREETING_NS UINT64_C(500000000)
#define REGISTER_NS UINT64_C(2000000000)
enum { LOST_TEXT_BYTES_FIRST = 1024 };

/* ---------------------------------------------------------------- majorities */

const struct shard *view_find_minority(const struct cluster_view *view, host_counts_fn *counts, const void *arg)
{
    for (unsigned i = 0; i < view->shards.count; i++) {
        const struct shard *shard = &view->shards.at[i];
        unsigned count = 0;
        for (unsigned j = 0; shard->has_current && j < shard->current.member_count; j++)
            count += counts(&shard->current.members[j].id, arg);
        if (!shard->has_current || count < quorum_majority(shard->current.member_count))
            return shard;
    }
    return NULL;
}

bool view_has_list_of(const struct host_id *id, const void *arg)
{
    const struct cluster_view *view = arg;
    const struct host_asked *host = hosts_find(view->hosts, view->host_count, id);
    return host && host->list && host_is_proved(host);
}

/* ---------------------------------------------------------------- asking */

/* A host of the map that is no member may still be a client's seed. */
static bool add_other_hosts(const struct map *map, enum direct_wait wait, struct cluster_view *view)
{
    struct host_asked *hosts = realloc(view->hosts, (view->host_count + map->host_count) * sizeof *hosts);
    if (!hosts)
        return false;
    view->hosts = hosts;
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++)
        if (!hosts_find(hosts, view->host_count, &host->id))
            hosts[view->host_count++] = host_query(&host->id, host->address, wait);
    shards_count_memberships(&view->shards, hosts, view->host_count);
    return true;
}

/* Hosts that joined later are not in the cluster file, but the engine may have met them. */
static bool add_peers(const struct client *engine, struct cluster_view *view)
{
    struct host_asked *hosts = realloc(view->hosts, (view->host_count + client_peer_count(engine)) * sizeof *hosts);
    if (!hosts)
        return false;
    view->hosts = hosts;
    for (unsigned i = 0; i < client_peer_count(engine); i++) {
        const struct host_id id = client_peer_name(engine, i).host;
        if (id.text[0] && client_peer_address(engine, i)[0] && !hosts_find(hosts, view->host_count, &id))
            hosts[view->host_count++] = host_query(&id, client_peer_address(engine, i), DIRECT_OPTIONAL);
    }
    return true;
}

static bool has_unserved_data(const struct cluster_view *view, const struct host_asked *host)
{
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->error && shard->has_current && host_is_there(host) && host_keeps_data(host, &shard->current))
            return true;
    return false;
}

static enum direct_verdict hear_hint(struct direct *direct, struct direct_request *asked)
{
    (void)direct;
    struct host_probe *probe = asked->context;
    probe->has_answered = true;
    if (asked->reply.next.descriptor.bytes > 0)
        probe->next = (struct link){asked->reply.next.status, slice_copy(asked->reply.next.descriptor)};
    return DIRECT_ACCEPT;
}

/*
 * A restored host that is no member of a shard without a quorum may have an earlier configuration. Ask which one it
 * knows as finalized, by a request that it also answers while it waits for other hosts.
 */
static enum areg_error probe_restored(struct inquiry *inquiry, const struct shards *shards, struct host_asked *host)
{
    const unsigned probe_count = host->probe_count;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard->error && shard->has_current && host_is_there(host) && host_is_restored(host, &shard->current) &&
            shard_count_memberships(shard, &host->id) == 0 && !host_probe_add(host, &shard->current))
            return AREG_ENOMEM;
    if (host->probe_count == probe_count)
        return AREG_OK;
    struct direct direct = {.port = inquiry->port, .on_reply = hear_hint};
    direct_add_host(&direct, host->address, DIRECT_QUICK);
    for (struct host_probe *probe = host->probes + probe_count; probe < host->probes + host->probe_count; probe++)
        direct_add(&direct, 0, &(struct request){.kind = MESSAGE_HINT, .shard = probe->shard}, probe);
    const enum areg_error error = direct_run(&direct, inquiry_polling_end_ns(inquiry, GREETING_NS));
    direct_fini(&direct);
    return error;
}

/* Of the hosts from `first` on, only restored ones matter that have data of a shard without a quorum. */
static void drop_other_hosts(struct cluster_view *view, unsigned first)
{
    unsigned count = first;
    for (unsigned i = first; i < view->host_count; i++)
        if (has_unserved_data(view, &view->hosts[i]))
            view->hosts[count++] = view->hosts[i];
        else
            hosts_fini(&view->hosts[i], 1);
    view->host_count = count;
}

static int compare_hosts(const void *a, const void *b)
{
    return strverscmp(((const struct host_asked *)a)->id.text, ((const struct host_asked *)b)->id.text);
}

static enum areg_error ask(struct inquiry *inquiry, enum view_kind kind, struct cluster_view *view)
{
    if (!shards_list_hosts(&view->shards, &view->hosts, &view->host_count))
        return AREG_ENOMEM;
    const unsigned member_count = view->host_count;
    const bool is_founded = shards_founded_map(&view->shards) != NULL;
    const bool seeks_data = kind == VIEW_MEMBERS_LIST && view->shards.unknown_count > 0 && !is_founded;
    if (seeks_data && !add_peers(inquiry->port->engine, view))
        return AREG_ENOMEM;
    if ((kind >= VIEW_ALL_LIST || seeks_data || is_founded) &&
        !add_other_hosts(inquiry->map, is_founded ? DIRECT_USUAL : DIRECT_OPTIONAL, view))
        return AREG_ENOMEM;
    if (is_founded) /* The order of the members says nothing then. */
        qsort(view->hosts, view->host_count, sizeof *view->hosts, compare_hosts);
    for (unsigned i = 0; i < view->host_count; i++) {
        view->hosts[i].asks_list = kind != VIEW_MEMBERS;
        if (kind == VIEW_ALL_QUICK && view->hosts[i].wait == DIRECT_AWAITED) {
            view->hosts[i].wait = DIRECT_USUAL;
            view->hosts[i].probe_count = 0;
        }
    }
    enum areg_error error = hosts_ask(inquiry, view->hosts, view->host_count, inquiry_answer_ns(inquiry));
    for (unsigned i = 0; i < view->host_count && kind == VIEW_MEMBERS_LIST && !error; i++)
        error = probe_restored(inquiry, &view->shards, &view->hosts[i]);
    if (seeks_data)
        drop_other_hosts(view, member_count);
    return error;
}

/* Waiting helps only if the shards have quorums, and we may read the list. */
static bool needs_slow_members(const struct cluster_view *view)
{
    const enum role role = hosts_role(view->hosts, view->host_count);
    return view->shards.unknown_count == 0 && role != ROLE_READ && role != ROLE_WRITE &&
           view_find_minority(view, view_has_list_of, view);
}

/* A rescue must begin at the configuration for which it was planned. The engine cannot get there without a quorum. */
static void adopt_current(struct inquiry *inquiry, struct shard *shard)
{
    uint8_t descriptor[CONFIG_ENCODED_BYTES_MAX];
    const size_t bytes = config_encode(&shard->current, descriptor, sizeof descriptor);
    port_adopt_config(inquiry->port, slice_borrow(descriptor, bytes));
}

/* Without a quorum, single members still show the successors that they store. */
static bool follow_links(struct inquiry *inquiry, struct cluster_view *view)
{
    bool has_news = false;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        for (unsigned i = 0; i < host->probe_count; i++) {
            struct shard *shard = shards_find(&view->shards, host->probes[i].shard);
            if (!shard->error || !shard_follow(shard, host->probes[i].next))
                continue;
            adopt_current(inquiry, shard);
            has_news = true;
        }
    return has_news;
}

static enum areg_error ask_and_follow(struct inquiry *inquiry, enum view_kind kind, struct cluster_view *view)
{
    enum areg_error error = ask(inquiry, kind, view);
    while (!error && follow_links(inquiry, view)) {
        hosts_free(view->hosts, view->host_count);
        error = ask(inquiry, kind, view);
    }
    return error;
}

static bool is_elsewhere_in(const struct config *config, const struct host_asked *host)
{
    const int position = config_member_index(config, &host->id);
    return position >= 0 && strcmp(config->members[position].address, host->address) != 0;
}

/* Whether the host at this address is that member, and not a successor with its id and an empty directory. */
static bool has_data_at(struct inquiry *inquiry, const struct shards *shards, const struct host_id *id,
                        const char *address)
{
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        const int position = shard->has_current ? config_member_index(&shard->current, id) : -1;
        if (position < 0)
            continue;
        struct host_asked host = host_query(id, address, DIRECT_USUAL);
        const bool is_asked = host_probe_add(&host, &shard->current) &&
                              hosts_ask(inquiry, &host, 1, inquiry_answer_ns(inquiry)) == AREG_OK;
        const enum member_state state = member_state(&shard->current, (unsigned)position, &host);
        hosts_fini(&host, 1);
        return is_asked && (state == MEMBER_UP || state == MEMBER_WAITING);
    }
    return false;
}

/* The setting `moved` has led us to the host, or a seed has answered with the id of a member that is down. */
static const char *find_new_address(struct inquiry *inquiry, const struct shards *shards, const struct host_asked *host)
{
    const struct client *engine = inquiry->port->engine;
    for (const struct shard *shard = NULL; host_is_there(host) && (shard = shards_next_of(shards, shard, host));)
        if (shard->is_selected && is_elsewhere_in(&shard->current, host))
            return client_address_of(engine, &host->id, NULL);
    for (unsigned i = 0; i < client_peer_count(engine) && !host_is_there(host); i++) {
        const struct client_peer_name name = client_peer_name(engine, i);
        const char *address = client_peer_address(engine, i);
        if (host_id_equal(&name.host, &host->id) && strcmp(address, host->address) != 0 &&
            has_data_at(inquiry, shards, &host->id, address))
            return address;
    }
    return NULL;
}

static bool has_address(const struct cluster_view *view, const char *address)
{
    for (unsigned i = 0; i < view->host_count; i++)
        if (strcmp(view->hosts[i].address, address) == 0)
            return true;
    return false;
}

static const char *lend_address(const struct client *engine, const char *address)
{
    for (unsigned i = 0; i < client_peer_count(engine); i++)
        if (strcmp(client_peer_address(engine, i), address) == 0)
            return client_peer_address(engine, i);
    return NULL;
}

/* The engine stops greeting seeds when it has the cluster map, so it may lack the ids of the slower ones. */
static enum areg_error find_at_unnamed_seeds(struct inquiry *inquiry, struct cluster_view *view)
{
    const struct client *engine = inquiry->port->engine;
    struct host_asked *seeds = calloc(client_seed_count(engine), sizeof *seeds);
    if (!seeds)
        return AREG_ENOMEM;
    unsigned count = 0;
    for (unsigned i = 0; i < client_seed_count(engine); i++)
        if (!client_peer_name(engine, i).host.text[0] && !has_address(view, client_peer_address(engine, i)))
            seeds[count++] = host_query(&(struct host_id){{0}}, client_peer_address(engine, i), DIRECT_OPTIONAL);
    const uint64_t until_ns = inquiry_polling_end_ns(inquiry, GREETING_NS);
    const enum areg_error error = count > 0 ? hosts_ask(inquiry, seeds, count, until_ns) : AREG_OK;
    for (const struct host_asked *seed = seeds; seed < seeds + count && !error; seed++)
        for (struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
            if (seed->is_up && host_id_equal(&seed->hello.host, &host->id) && !host_is_there(host) &&
                !host->new_address && has_data_at(inquiry, &view->shards, &host->id, seed->address))
                host->new_address = lend_address(engine, seed->address);
    hosts_free(seeds, count);
    return error;
}

static void fetch_copy(struct inquiry *inquiry, const struct host_asked *holder)
{
    struct direct direct = {.port = inquiry->port};
    struct map *map = NULL;
    direct_add_host(&direct, holder->address, DIRECT_USUAL);
    direct_add(&direct, 0, &(struct request){.kind = MESSAGE_READ_MAP}, NULL);
    if (direct_run(&direct, inquiry_answer_ns(inquiry)) == AREG_OK && direct.requests[0].error == AREG_OK &&
        map_decode(direct.requests[0].reply.payload, &map) == AREG_OK)
        port_adopt_map(inquiry->port, map);
    direct_fini(&direct);
    map_unref(map);
}

enum areg_error view_take_settings(struct cluster_view *view, const struct cluster_settings *settings)
{
    struct shards *shards = &view->shards;
    if (settings->serial > view->settings.serial && config_id_equal(settings->cluster, shards->map->cluster)) {
        cluster_settings_fini(&view->settings);
        view->settings = cluster_settings_ref(settings);
    }
    struct map *named = map_with_machines(shards->map, &view->settings);
    if (!named)
        return AREG_ENOMEM;
    for (struct shard *shard = shards->at; named != shards->map && shard < shards->at + shards->count; shard++)
        shard->pool = &map_pool_of_shard(named, shard->shard)->pool;
    map_unref(shards->map);
    shards->map = named;
    return AREG_OK;
}

static bool has_newer_settings(const struct cluster_view *view, const struct host_asked *host)
{
    return host_is_there(host) && host->hello.settings_serial > view->settings.serial && !host->status.is_fenced &&
           !host->status.is_waiting && !host_is_foreign(host, view->shards.map->cluster);
}

static enum areg_error fetch_settings(struct inquiry *inquiry, struct cluster_view *view)
{
    struct direct direct = {.port = inquiry->port};
    struct cluster_settings copy = {0};
    const struct host_asked *holder = NULL;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (has_newer_settings(view, host) && (!holder || host->hello.settings_serial > holder->hello.settings_serial))
            holder = host;
    view->lacks_settings = false;
    if (!holder)
        return AREG_OK;
    direct_add_host(&direct, holder->address, DIRECT_USUAL);
    direct_add(&direct, 0, &(struct request){.kind = MESSAGE_READ_SETTINGS}, NULL);
    enum areg_error error = direct_run(&direct, inquiry_answer_ns(inquiry));
    view->lacks_settings = error || direct.requests[0].error == AREG_EUNAVAIL;
    if (!error && direct.requests[0].error == AREG_OK &&
        cluster_settings_decode(direct.requests[0].reply.payload, &copy) == AREG_OK)
        error = view_take_settings(view, &copy);
    cluster_settings_fini(&copy);
    direct_fini(&direct);
    return error;
}

/* The job hands the map to the engine. Without a quorum, the view reports the hosts that are missing. */
static void read_register(struct inquiry *inquiry)
{
    const struct map_job_options options = {.goal = MAP_READ,
                                            .patience_ns = u64_min(inquiry_polling_ns(inquiry), REGISTER_NS)};
    struct map_job *job;
    const enum areg_error error = port_run_map_job(inquiry->port, &options, &job);
    (void)error;
    map_job_destroy(job, NULL, 0);
}

/* Hosts learn of the map that a forced rescue has raised only when the rebalancer next looks at the register. */
static bool may_miss_leap(const struct shards *shards, const struct map *map)
{
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard_awaits_leap(shard, map))
            return true;
    return false;
}

/* `aregd --accept-data` may delete a host's copy, and so leave none at all. The host keeps the map's serial number. */
static bool take_newer_map(struct inquiry *inquiry, const struct cluster_view *view)
{
    const struct host_asked *holder = NULL;
    bool has_had_map = false;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (!host_is_there(host) || host_is_foreign(host, inquiry->map->cluster))
            continue;
        has_had_map |= host->hello.map_serial > 0;
        if (host->hello.copy_serial > (holder ? holder->hello.copy_serial : inquiry->map->serial))
            holder = host;
    }
    if (holder)
        fetch_copy(inquiry, holder);
    const bool has_fetched = holder && inquiry_update_map(inquiry);
    const bool lacks_copy = !holder && has_had_map && inquiry->map->serial == 0;
    if (!lacks_copy && !may_miss_leap(&view->shards, inquiry->map))
        return has_fetched;
    read_register(inquiry);
    return inquiry_update_map(inquiry) || has_fetched;
}

static bool has_restored_member(const struct cluster_view *view, const struct shard *shard)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (shard_count_memberships(shard, &host->id) > 0 && host_is_restored(host, &shard->current))
            return true;
    return false;
}

/*
 * After a restore from copies of different ages, a configuration may serve although another host knows a later one.
 * A rescue asks all hosts, and goes on from the latest. So its plan, and the advice, must be about that one.
 */
static bool take_later_configs(struct inquiry *inquiry, const struct cluster_view *view)
{
    const struct shard *const end = view->shards.at + view->shards.count;
    struct client *engine = port_lock(inquiry->port);
    bool has_asked = false;
    for (const struct shard *shard = view->shards.at; shard < end; shard++) {
        if (shard->error || !has_restored_member(view, shard))
            continue;
        sequence_want_hint(engine, shard->shard, port_now_ns(inquiry->port));
        has_asked = true;
    }
    port_unlock(inquiry->port);
    if (!has_asked)
        return false;
    port_pause(inquiry->port, HINT_NS_AGAIN);
    bool has_news = false;
    engine = port_lock(inquiry->port);
    for (const struct shard *shard = view->shards.at; shard < end; shard++) {
        const struct config *known = sequence_known_config(engine, shard->shard);
        has_news |= !shard->error && known && known->index > shard->current.index;
    }
    port_unlock(inquiry->port);
    return has_news;
}

bool view_take_news(struct inquiry *inquiry, const struct cluster_view *view)
{
    return take_newer_map(inquiry, view) || take_later_configs(inquiry, view);
}

static enum areg_error look_and_ask(struct inquiry *inquiry, enum view_kind kind, struct cluster_view *view)
{
    view_drop(view);
    *view = (struct cluster_view){0};
    const enum areg_error error = shards_look(inquiry, inquiry_replies_ns(inquiry), &view->shards);
    return error ? error : view_ask(inquiry, kind, view);
}

enum areg_error view_take(struct inquiry *inquiry, enum view_kind kind, struct cluster_view *view)
{
    *view = (struct cluster_view){0};
    enum areg_error error = look_and_ask(inquiry, kind, view);
    if (!error && take_newer_map(inquiry, view))
        error = look_and_ask(inquiry, kind, view);
    if (!error && kind == VIEW_MEMBERS_LIST && take_later_configs(inquiry, view))
        error = look_and_ask(inquiry, kind, view);
    return error;
}

enum areg_error view_ask(struct inquiry *inquiry, enum view_kind kind, struct cluster_view *view)
{
    hosts_free(view->hosts, view->host_count);
    allow_unref(view->list);
    view->list = NULL;
    enum areg_error error = ask_and_follow(inquiry, kind, view);
    if (!error && kind == VIEW_ALL_QUICK && needs_slow_members(view)) {
        hosts_free(view->hosts, view->host_count);
        error = ask(inquiry, VIEW_ALL_LIST, view);
    }
    if (!error && kind != VIEW_ALL_QUICK)
        error = predecessors_ask(inquiry, &view->shards, view->hosts, view->host_count);
    if (!error)
        shards_note_restores(&view->shards, view->hosts, view->host_count);
    for (unsigned i = 0; i < view->host_count && !error; i++)
        view->hosts[i].new_address = find_new_address(inquiry, &view->shards, &view->hosts[i]);
    if (!error && view->shards.unknown_count > 0)
        error = find_at_unnamed_seeds(inquiry, view);
    if (!error)
        error = fetch_settings(inquiry, view);
    return error ? error : hosts_merge_lists(view->hosts, view->host_count, &view->list);
}

/* In the form in which hosts name their lost keys. NULL: out of memory. */
static char *describe_lost(const struct lost_keys *lost)
{
    for (size_t room_bytes = LOST_TEXT_BYTES_FIRST;; room_bytes *= 4) {
        char *text = malloc(room_bytes);
        if (!text)
            return NULL;
        struct json_writer json = json_writer_in(text, room_bytes);
        lost_keys_print_json(&json, NULL, lost);
        if (!json.is_cut)
            return text;
        free(text);
    }
}

enum areg_error view_ask_lost(struct inquiry *inquiry, struct cluster_view *view)
{
    struct lost_keys lost = {0};
    enum areg_error error = AREG_OK;
    for (struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count && !error; shard++)
        if (shard->is_selected && shard_health(shard, view->hosts, view->host_count, NULL, 0).change == CHANGE_STUCK)
            error = lost_keys_add(&lost, inquiry, shard, view->hosts, view->host_count);
    if (!error)
        view->stuck_keys = describe_lost(&lost);
    view->stuck_count = lost.count;
    view->has_more_stuck = lost.has_more;
    lost_keys_fini(&lost);
    return !error && view->stuck_keys ? AREG_OK : AREG_ENOMEM;
}

void view_drop(struct cluster_view *view)
{
    free(view->stuck_keys);
    cluster_settings_fini(&view->settings);
    hosts_free(view->hosts, view->host_count);
    allow_unref(view->list);
    shards_fini(&view->shards);
}

struct host_asked *view_list_up(const struct cluster_view *view, unsigned *host_count)
{
    struct host_asked *hosts = calloc(view->host_count + 1, sizeof *hosts);
    *host_count = 0;
    for (unsigned i = 0; i < view->host_count && hosts; i++) {
        const struct host_asked *seen = &view->hosts[i];
        if (!host_is_there(seen))
            continue;
        const enum direct_wait wait = seen->wait == DIRECT_OPTIONAL ? DIRECT_OPTIONAL : DIRECT_AWAITED;
        hosts[*host_count] = host_query(&seen->id, seen->address, wait);
        hosts[(*host_count)++].membership_count = seen->membership_count;
    }
    return hosts;
}

struct host_asked *view_ask_again(struct inquiry *inquiry, const struct cluster_view *view, uint64_t until_ns,
                                  unsigned *host_count)
{
    struct host_asked *hosts = view_list_up(view, host_count);
    if (hosts_ask(inquiry, hosts, *host_count, until_ns) == AREG_OK)
        return hosts;
    hosts_free(hosts, *host_count);
    *host_count = 0;
    return NULL;
}
