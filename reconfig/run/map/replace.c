#include "reconfig/run/map/replace.h"

#include "core/base/minmax.h"
#include "core/cluster/domains.h"
#include "core/cluster/removed_hosts.h"
#include "reconfig/run/map/host_command.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static unsigned long port_of(const char *address)
{
    return strtoul(strrchr(address, ':') + 1, NULL, 10);
}

static int compare_ports(const void *a, const void *b)
{
    const unsigned long first = port_of(((const struct keyed_host *)a)->member.address);
    const unsigned long second = port_of(((const struct keyed_host *)b)->member.address);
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

static void take_if_named(struct search *search, struct map_host host)
{
    char machine[ADDRESS_BYTES_MAX + 1];
    host_name_machine(&host, search->settings);
    if (strcmp(search->is_of_host ? host.id.text : host_machine(&host, machine), search->name) != 0 ||
        search->found_count++ >= CHANGE_HOST_COUNT_MAX)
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
        const unsigned long port = wish->has_port ? port_of(wish->address) + i : port_of(address);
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
        if (strcmp(host->address, heir->address) != 0)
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
    return EXIT_CODE_OK;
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
    return code;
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
