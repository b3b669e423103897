#include "reconfig/run/status/stop_check.h"

#include "core/cluster/address.h"
#include "core/cluster/domains.h"
#include "reconfig/health/findings.h"
#include "reconfig/health/settle.h"
#include "reconfig/run/checks.h"

#include <string.h>

/* The judgement assumes that all lacking members lack the same value. */
static void warn_of_doubts(const struct admin *admin, const struct cluster_view *view, const struct host_id *ids,
                           unsigned id_count)
{
    unsigned lacking_count = 0;
    bool is_one_stopped = false;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        const bool is_lacking = lack_is_open(findings_lack(view, host));
        lacking_count += is_lacking;
        for (unsigned i = 0; i < id_count; i++)
            is_one_stopped |= is_lacking && host_id_equal(&host->id, &ids[i]);
    }
    if (is_one_stopped && lacking_count > id_count)
        admin_warn(admin,
                   "other hosts lack fragments, too: their values may need the hosts that you stop; if "
                   "you can, first run: areg-reconfig repair%s",
                   view_has_limited_key(view) ? " (that needs an admin's key)" : "");
}

static void judge(struct stop_check *check, const struct host_id *ids, unsigned id_count)
{
    const struct cluster_view *view = &check->view;
    check->health = findings_worst_health(view); /* A host that stops no longer reports its lost values. */
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        if (!shard->is_selected)
            continue;
        const struct shard_health health = shard_health(shard, view->hosts, view->host_count, ids, id_count);
        check->shortage = shard_shortage(shard, view->hosts, view->host_count, ids, id_count);
        if (check->shortage) {
            check->shard = shard;
            check->shard_health = health;
            return;
        }
        check->health = health.health > check->health ? health.health : check->health;
    }
}

static bool is_on_machine(const struct stop_check *check, const struct host_asked *host)
{
    char machine[ADDRESS_BYTES_MAX + 1];
    return host && map_machine_of(check->view.shards.map, &host->id, host->address, machine)[0] &&
           address_names_equal(machine, check->machine);
}

static enum exit_code add_hosts_of_machine(const struct admin *admin, struct stop_check *check)
{
    const struct cluster_view *view = &check->view;
    bool is_found = false;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (!is_on_machine(check, host) && !is_on_machine(check, host->predecessor))
            continue;
        unsigned i = 0;
        while (i < check->id_count && !host_id_equal(&check->ids[i], &host->id))
            i++;
        check->ids[i] = host->id;
        check->id_count += i == check->id_count;
        is_found = true;
    }
    return is_found ? EXIT_CODE_OK
                    : admin_fail_with(admin, EXIT_CODE_NOT_FOUND,
                                      "no member is on machine \"%s\"; see the machines in: areg-reconfig host list",
                                      check->machine);
}

enum exit_code stop_check_take(struct admin *admin, struct stop_check *check)
{
    enum exit_code code = admin_take_view(admin, VIEW_MEMBERS, &check->view);
    if (!code)
        code = shards_check_access(admin, &check->view.shards);
    if (!code)
        code = view_check_members(admin, &check->view, check->ids, check->id_count);
    if (!code && check->machine)
        code = add_hosts_of_machine(admin, check);
    if (code)
        return code;
    settle_view(admin->inquiry, &check->view);
    judge(check, check->ids, check->id_count);
    if (!check->shortage)
        warn_of_doubts(admin, &check->view, check->ids, check->id_count);
    else if (!check->shard->has_current)
        code = admin_fail_with(admin, EXIT_CODE_UNAVAILABLE, "%s: %s", shard_name(check->shard).text,
                               check->shard->detail);
    return code;
}
