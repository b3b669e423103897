#include "reconfig/run/map/replace.h"

#include "core/base/minmax.h"
#include "core/cluster/address.h"
#include "core/cluster/domains.h"
#include "core/cluster/map_pools.h"
#include "core/cluster/removed_hosts.h"
#include "reconfig/run/map/host_command.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int compare_ports(const void *a, const void *b)
{
    const unsigned long first = address_port(((const struct keyed_host *)a)->member.address);
    const unsigned long second = address_port(((const struct keyed_host *)b)->member.address);
    return u64_compare(first, second);
}

/* A search for the old hosts. */
struct search {
    const struct map *map;
    const struct cluster_settings *settings;
    const char *name;
    bool is_of_host;
    unsigned found_count;
    struct keyed_hosts *hosts; /* as many as fit */
};

static bool is_on_machine(struct map_host host, const struct cluster_settings *settings, const char *name)
{
    char machine[ADDRESS_BYTES_MAX + 1];
    host_name_machine(&host, settings);
    return address_names_equal(host_machine(&host, machine), name);
}

static void take_if_named(struct search *search, struct map_host host)
{
    const bool is_named = search->is_of_host ? strcmp(host.id.text, search->name) == 0
                                             : is_on_machine(host, search->settings, search->name);
    if (!is_named || search->found_count++ >= CHANGE_HOST_COUNT_MAX)
        return;
    struct member *member = &search->hosts->at[search->hosts->count++].member;
    member->id = host.id;
    memcpy(member->address, host.address, sizeof member->address);
}

static void take_removed(struct search *search, bool is_automatic)
{
    struct removed_host removed;
    for (size_t offset = 0; removed_host_next(search->settings, search->map, &offset, &removed);)
        if (removed.is_automatic == is_automatic)
            take_if_named(search, removed.host);
}

/* A disk that an admin has removed is no part of its machine any more, unless all of them were removed. */
static void search_hosts(struct search *search)
{
    for (unsigned i = 0; i < search->map->host_count; i++)
        if (!search->map->hosts[i].is_leaving)
            take_if_named(search, search->map->hosts[i]);
    take_removed(search, true);
    if (search->found_count == 0)
        take_removed(search, false);
}

static enum exit_code find_old(const struct admin *admin, struct search *search)
{
    struct keyed_hosts *hosts = search->hosts;
    hosts->count = 0;
    search->is_of_host = true;
    search_hosts(search);
    search->is_of_host = false;
    if (search->found_count == 0)
        search_hosts(search);
    qsort(hosts->at, hosts->count, sizeof hosts->at[0], compare_ports);
    if (search->found_count > hosts->count)
        return admin_fail_with(admin, EXIT_CODE_REFUSED, "%s has more than %d hosts; replace them one by one",
                               search->name, CHANGE_HOST_COUNT_MAX);
    if (hosts->count > 0)
        return EXIT_CODE_OK;
    return admin_fail_with(admin, EXIT_CODE_NOT_FOUND,
                           "the cluster has no host or machine %s (see: areg-reconfig host list); for a further one, "
                           "see: areg-reconfig init-host --help",
                           search->name);
}

static enum exit_code move(const struct admin *admin, const struct replace_wish *wish, struct keyed_hosts *hosts)
{
    const int name_bytes = (int)(strrchr(wish->address, ':') - wish->address);
    for (unsigned i = 0; i < hosts->count; i++) {
        char *address = hosts->at[i].member.address;
        const unsigned long port = wish->has_port ? address_port(wish->address) + i : address_port(address);
        if (snprintf(address, ADDRESS_BYTES_MAX + 1, "%.*s:%lu", name_bytes, wish->address, port) > ADDRESS_BYTES_MAX)
            return admin_fail_usage(admin, "the new address is too long");
    }
    return EXIT_CODE_OK;
}

/* An old host may go on running, as a source of the data, if the new one has another address. */
static enum exit_code check_address(const struct admin *admin, const struct map *map, const struct cluster_view *view,
                                    const struct member *heir, const char *old)
{
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++) {
        const struct host_asked *asked = hosts_find(view->hosts, view->host_count, &host->id);
        if (!address_names_equal(host->address, heir->address))
            continue;
        if (!host_id_equal(&host->id, &heir->id))
            return admin_fail_with(admin, EXIT_CODE_REFUSED, "%s cannot take the address of %s, %s; give another port",
                                   heir->id.text, host->id.text, host->address);
        if (asked && host_is_there(asked))
            return admin_fail_with(admin, EXIT_CODE_REFUSED,
                                   "%s runs at %s; give a new address, or stop %s if this agrees: "
                                   "areg-reconfig ok-to-stop %s%s",
                                   host->id.text, host->address, old,
                                   strcmp(old, host->id.text) != 0 ? "--machine " : "", old);
    }
    struct removed_host removed;
    for (size_t offset = 0; removed_host_next(&view->settings, map, &offset, &removed);)
        if (removed.is_automatic && address_names_equal(removed.host.address, heir->address) &&
            !host_id_equal(&removed.host.id, &heir->id))
            return admin_fail_with(admin, EXIT_CODE_REFUSED,
                                   "%s cannot take the address of %s, %s, which may return; give another port",
                                   heir->id.text, removed.host.id.text, removed.host.address);
    return EXIT_CODE_OK;
}

/* A host that stays, and has the name of this address in its own. NULL: there is none. */
static const struct map_host *find_mate(const struct map *map, const struct keyed_hosts *hosts, const char *address)
{
    char names[2][ADDRESS_BYTES_MAX + 1];
    if (!address_machine(address, names[0])[0])
        return NULL;
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++)
        if (!host->is_leaving && !new_keys_find(hosts, host->id.text) &&
            strcmp(address_machine(host->address, names[1]), names[0]) == 0)
            return host;
    return NULL;
}

/* The new hosts keep slots, rack and the machine's name, which need not suit a machine that has other hosts. */
static bool find_misfit(const struct map *before, struct map *after, const struct keyed_hosts *hosts,
                        char why[DOMAINS_WHY_BYTES])
{
    for (const struct keyed_host *heir = hosts->at; heir < hosts->at + hosts->count; heir++) {
        const int position = map_host_index(after, &heir->member.id);
        char names[2][ADDRESS_BYTES_MAX + 1];
        if (position < 0)
            continue;
        struct map_host *host = &after->hosts[position];
        const bool stays =
            strcmp(address_machine(host->address, names[0]), address_machine(heir->member.address, names[1])) == 0;
        const struct map_host *mate = stays ? NULL : find_mate(before, hosts, heir->member.address);
        memcpy(host->address, heir->member.address, sizeof host->address);
        if (mate && (strcmp(mate->rack, host->rack) != 0 || strcmp(mate->machine, host->machine) != 0)) {
            snprintf(why, DOMAINS_WHY_BYTES, "%s would share a machine with %s, but not its %s", host->id.text,
                     mate->id.text, strcmp(mate->rack, host->rack) != 0 ? "rack" : "name");
            return true;
        }
    }
    for (const struct map_pool *pool = after->pools; pool < after->pools + after->pool_count; pool++)
        if (map_pool_is_chosen(pool, NULL) && domains_become_fatal(before, after, pool, why))
            return true;
    return false;
}

static enum exit_code check_machine(const struct admin *admin, const struct map *map, const struct cluster_view *view,
                                    const struct keyed_hosts *hosts)
{
    char why[DOMAINS_WHY_BYTES];
    struct map *before = map_copy(map);
    if (before)
        map_name_machines(before, &view->settings);
    struct map *after = before ? map_copy(before) : NULL;
    enum exit_code code = after ? EXIT_CODE_OK : admin_fail(admin, AREG_ENOMEM);
    if (after && find_misfit(before, after, hosts, why))
        code = admin_fail_with(admin, EXIT_CODE_REFUSED,
                               "%s; nothing was changed. Give the address of a new machine. Or add a further host to "
                               "that one, with init-host and host add, and then run: areg-reconfig host remove %s",
                               why, hosts->at[0].member.id.text);
    map_unref(after);
    map_unref(before);
    return code;
}

enum exit_code replace_choose(const struct admin *admin, const struct map *map, const struct cluster_view *view,
                              const struct replace_wish *wish, struct keyed_hosts *hosts)
{
    struct search search = {.map = map, .settings = &view->settings, .name = wish->old, .hosts = hosts};
    enum exit_code code = find_old(admin, &search);
    if (!code && wish->address)
        code = move(admin, wish, hosts);
    for (unsigned i = 0; i < hosts->count && !code; i++)
        code = check_address(admin, map, view, &hosts->at[i].member, wish->old);
    return code || !wish->address ? code : check_machine(admin, map, view, hosts);
}

static bool has_host_key(const struct allow_list *list, const struct host_id *id)
{
    for (unsigned i = 0; list && i < list->record_count; i++)
        if (!list->records[i].is_removed && list->records[i].grant.role == ROLE_HOST &&
            strcmp(list->records[i].name, id->text) == 0)
            return true;
    return false;
}

void replace_warn_of_keys(const struct admin *admin, const struct map *map, const struct cluster_view *view,
                          const char *old, const struct keyed_hosts *hosts)
{
    struct removed_host removed;
    for (size_t offset = 0; removed_host_next(&view->settings, map, &offset, &removed);) {
        const char *id = removed.host.id.text;
        if (is_on_machine(removed.host, &view->settings, old) && !new_keys_find(hosts, id) &&
            has_host_key(view->list, &removed.host.id))
            admin_warn(admin,
                       "warning: %s was removed from %s earlier, and its key still has full access; run: "
                       "areg-reconfig allow del %s --all",
                       id, old, id);
    }
}

enum exit_code replace_take_over(struct admin *admin, const struct edit_flags *flags, const struct keyed_hosts *hosts)
{
    struct host_command command = {
        .admin = admin, .flags = flags, .verb = EDIT_HOST_ADD, .replaces = true, .host_count = hosts->count};
    for (unsigned i = 0; i < hosts->count; i++) {
        command.hosts[i].id = hosts->at[i].member.id;
        memcpy(command.hosts[i].address, hosts->at[i].member.address, sizeof command.hosts[i].address);
    }
    inquiry_renew(admin->inquiry);
    return host_command_run(&command);
}
