#include "reconfig/run/status/cluster_status.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "reconfig/health/findings.h"
#include "reconfig/health/settle.h"
#include "reconfig/run/checks.h"

#include <string.h>

/* Hosts compare their allow-lists once a second, so a difference that lasts this long does not heal by itself. */
#define DRIFT_NS (3 * SECOND)
#define DRIFT_LOOK_NS (200 * MS)

enum { EXPIRY_LATE_S_MIN = 5 };

const struct map_host *view_find_in_map(const struct cluster_view *view, const struct host_asked *host)
{
    const struct map *map = shards_founded_map(&view->shards);
    const int position = map ? map_host_index(map, &host->id) : -1;
    return position < 0 ? NULL : &map->hosts[position];
}

static void note_drift(const struct host_asked *hosts, unsigned host_count, struct cluster_status *status)
{
    bool is_adrift[DEALER_COUNT_MAX];
    hosts_find_adrift(hosts, host_count, is_adrift);
    status->adrift_count = 0;
    for (unsigned i = 0; i < host_count && status->adrift_count < HOST_COUNT_MAX; i++)
        if (is_adrift[i])
            status->adrift[status->adrift_count++] = hosts[i].id;
}

static void find_drift(const struct admin *admin, struct cluster_status *status)
{
    const struct cluster_view *view = &status->view;
    const uint64_t until_ns = inquiry_polling_end_ns(admin->inquiry, DRIFT_NS);
    note_drift(view->hosts, view->host_count, status);
    while (status->adrift_count > 0 && !admin->looks_again && port_now_ns(admin->inquiry->port) < until_ns &&
           !inquiry_is_interrupted(admin->inquiry)) {
        unsigned host_count;
        inquiry_pause(admin->inquiry, u64_min(DRIFT_LOOK_NS, admin->inquiry->timeout_ns / 8));
        struct host_asked *hosts = view_ask_again(admin->inquiry, view, inquiry_answer_ns(admin->inquiry), &host_count);
        if (hosts)
            note_drift(hosts, host_count, status);
        hosts_free(hosts, host_count);
    }
}

bool cluster_status_is_spare_host(const struct cluster_status *status, unsigned index)
{
    const struct cluster_view *view = &status->view;
    const struct allow_record *records = view->list->records;
    struct host_id id;
    if (records[index].is_removed || records[index].grant.role != ROLE_HOST || view->shards.unknown_count > 0)
        return false;
    for (unsigned i = 0; i < index; i++)
        if (!records[i].is_removed && records[i].grant.role == ROLE_HOST &&
            strcmp(records[i].name, records[index].name) == 0)
            return false;
    if (!host_id_parse(records[index].name, &id) || awaited_hosts_have(view, &id))
        return false;
    if (status->first_map.is_due && map_host_index(view->shards.map, &id) >= 0)
        return false;
    const struct host_asked *host = hosts_find(view->hosts, view->host_count, &id);
    return !host || (host->membership_count == 0 && !view_find_in_map(view, host));
}

static const struct host_asked *find_late_host(const struct cluster_view *view)
{
    const struct host_asked *latest = NULL;
    uint64_t latest_s = EXPIRY_LATE_S_MIN;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        const uint64_t late_s = host->status.expiry_late_s.value;
        if (late_s >= latest_s) {
            latest = host;
            latest_s = late_s;
        }
    }
    return latest;
}

enum exit_code cluster_status_take(struct admin *admin, struct cluster_status *status)
{
    struct cluster_view *view = &status->view;
    enum exit_code code = admin_take_view(admin, VIEW_MEMBERS_LIST, view);
    if (!code)
        code = shards_check_access(admin, &view->shards);
    if (code)
        return code;
    if (admin->looks_again)
        hosts_take_facts(view->hosts, view->host_count);
    else
        settle_view(admin->inquiry, view);
    code = admin_fail(admin, view_ask_lost(admin->inquiry, view));
    if (code)
        return code;
    find_drift(admin, status);
    status->health = findings_worst_health(view);
    status->exposure = exposure_of(view->hosts, view->host_count);
    status->late_host = find_late_host(view);
    census_take(view, &status->census);
    next_step_take(view, admin->pool_name, &status->next);
    if (admin->pool_name)
        return EXIT_CODE_OK;
    code = admin_fail(admin, first_map_find_delay(admin->inquiry, view, &status->first_map));
    return code ? code : admin_fail(admin, awaited_hosts_ask(admin->inquiry, view, &status->awaited));
}
