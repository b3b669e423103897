#include "reconfig/health/awaited.h"

#include "core/cluster/map_pools.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/rebuild.h"

#include <stdlib.h>
#include <string.h>

/* Another host at its address is its successor. */
static bool is_replaced(const struct map *map, const struct removed_host *record)
{
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++)
        if (!host->is_leaving && strcmp(host->address, record->host.address) == 0)
            return true;
    return false;
}

bool awaited_hosts_next(const struct cluster_view *view, size_t *offset, struct removed_host *record)
{
    const struct map *map = shards_founded_map(&view->shards);
    while (map && removed_host_next(&view->settings, map, offset, record))
        if (record->is_automatic && !is_replaced(map, record))
            return true;
    return false;
}

bool awaited_hosts_have(const struct cluster_view *view, const struct host_id *id)
{
    struct removed_host record;
    for (size_t offset = 0; awaited_hosts_next(view, &offset, &record);)
        if (host_id_equal(&record.host.id, id))
            return map_rebuild_after_s(view->shards.map) > 0;
    return false;
}

/* ---------------------------------------------------------------- judging a reply */

/*
 * A record is written before its map, and release 0.3.0 edits the map without it. So only the kept maps prove that the
 * automatic rebuild has made the removal, and that no admin has added and removed the host since.
 */
static const char *find_doubt(struct inquiry *inquiry, const struct map *present, const struct removed_host *record)
{
    static const char UNPROVED[] = "the kept maps do not show that its last removal was automatic";
    const char *doubt = present->serial - record->map_serial - 1 < MAP_EARLIER_COUNT ? NULL : UNPROVED;
    for (uint64_t serial = record->map_serial + 1; !doubt && serial < present->serial; serial++) {
        struct map_job *job = NULL;
        const struct map_job_options options = {MAP_READ_EARLIER, .serial = serial, .patience_ns = inquiry->timeout_ns};
        const enum areg_error error = port_run_map_job(inquiry->port, &options, &job);
        const struct map *map = error ? NULL : map_job_result(job)->map;
        const int position = map ? map_host_index(map, &record->host.id) : -1;
        if (error && error != AREG_ENOTFOUND)
            doubt = "the earlier maps cannot be read";
        else if (!map || map->serial != serial || (position >= 0 && !map->hosts[position].is_leaving) ||
                 (serial == record->map_serial + 1 && rebuild_last_ns(map) == 0))
            doubt = UNPROVED;
        map_job_destroy(job, NULL, 0);
    }
    return doubt;
}

/* The map has no incarnation of a host that was down at the founding. The host's own report then stands in. */
static bool has_new_directory(const struct removed_host *record, const struct host_asked *host)
{
    const uint64_t former = record->host.incarnation;
    return (former != 0 ? host->hello.incarnation != former : host->status.has_lost_data) && !host->status.is_fenced &&
           host->status.register_count.value == 0;
}

static const char *find_hold(struct inquiry *inquiry, const struct map *map, const struct removed_host *record,
                             const struct host_asked *host)
{
    if (inquiry->port->is_secure && !host_is_proved(host))
        return "it runs without its key";
    if (host->facts.is_stalled || host->status.has_lost_files)
        return "its new disk has failed, too";
    if (map_host_index(map, &record->host.id) >= 0)
        return "its removal must end first; see: areg-reconfig progress";
    return find_doubt(inquiry, map, record);
}

static void judge(struct inquiry *inquiry, const struct map *map, const struct host_asked *host,
                  struct awaited_host *awaited)
{
    awaited->state = AWAITED_HELD;
    if (host->is_too_old)
        awaited->why = "it needs an upgrade";
    else if (!host->is_up && host->denial)
        awaited->why = denial_sentence(host->denial);
    else if (!host->is_up || !host->text)
        awaited->state = AWAITED_AWAY;
    else if (!host_is_there(host))
        awaited->why = "a host with another id runs at its address";
    else if (host_is_foreign(host, map->cluster))
        awaited->why = "it was started from another cluster file";
    else if (!has_new_directory(&awaited->record, host))
        awaited->state = AWAITED_OLD;
    else if (!(awaited->why = find_hold(inquiry, map, &awaited->record, host)))
        awaited->state = AWAITED_NEW;
    awaited->incarnation = host->hello.incarnation;
    awaited->used_bytes = host->status.used_bytes.value;
    awaited->capacity_bytes = host_capacity_bytes(host);
}

/* ---------------------------------------------------------------- asking */

enum areg_error awaited_hosts_ask(struct inquiry *inquiry, const struct cluster_view *view,
                                  struct awaited_hosts *awaited)
{
    struct removed_host record;
    awaited->count = 0;
    for (size_t offset = 0; awaited->count < REMOVED_COUNT_MAX && awaited_hosts_next(view, &offset, &record);)
        awaited->at[awaited->count++] = (struct awaited_host){.record = record};
    if (awaited->count == 0 || map_rebuild_after_s(view->shards.map) == 0)
        return AREG_OK;
    struct host_asked *hosts = calloc(awaited->count + 1, sizeof *hosts);
    if (!hosts)
        return AREG_ENOMEM;
    unsigned count = 0;
    for (; count < awaited->count; count++)
        hosts[count] =
            host_query(&awaited->at[count].record.host.id, awaited->at[count].record.host.address, DIRECT_USUAL);
    /* The wait for silent hosts ends soon after the first reply. So ask one that is up, too. */
    for (unsigned i = 0; i < view->host_count && count == awaited->count; i++)
        if (host_is_there(&view->hosts[i]) && !hosts_find(hosts, count, &view->hosts[i].id))
            hosts[count++] = host_query(&view->hosts[i].id, view->hosts[i].address, DIRECT_QUICK);
    const enum areg_error error = hosts_ask(inquiry, hosts, count, inquiry_answer_ns(inquiry));
    hosts_take_facts(hosts, error ? 0 : count);
    for (unsigned i = 0; i < awaited->count && !error; i++)
        judge(inquiry, view->shards.map, &hosts[i], &awaited->at[i]);
    hosts_free(hosts, count);
    return error;
}
