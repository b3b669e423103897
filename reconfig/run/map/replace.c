#include "reconfig/run/map/replace.h"

#include "core/base/minmax.h"
#include "core/cluster/address.h"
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

static enum exit_code find_old(const struct admin *admin, const struct map *map, const char *name,
                               struct keyed_hosts *hosts)
{
    struct host_id id;
    const int position = host_id_parse(name, &id) ? map_host_index(map, &id) : -1;
    hosts->count = 0;
    for (int i = 0; i < map->host_count; i++) {
        const struct map_host *host = &map->hosts[i];
        char machine[ADDRESS_BYTES_MAX + 1];
        if (position >= 0 ? i != position : strcmp(address_machine(host->address, machine), name) != 0)
            continue;
        if (hosts->count == CHANGE_HOST_COUNT_MAX)
            return admin_fail_with(admin, EXIT_CODE_REFUSED, "%s has more than %d hosts; replace them one by one", name,
                                   CHANGE_HOST_COUNT_MAX);
        struct member *member = &hosts->at[hosts->count++].member;
        member->id = host->id;
        memcpy(member->address, host->address, sizeof member->address);
    }
    qsort(hosts->at, hosts->count, sizeof hosts->at[0], compare_ports);
    if (hosts->count > 0)
        return EXIT_CODE_OK;
    return admin_fail_with(admin, EXIT_CODE_NOT_FOUND,
                           "the cluster has no host or machine %s (see: areg-reconfig host list); for a further one, "
                           "see: areg-reconfig init-host --help",
                           name);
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
                                    const struct member *heir)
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
                                   "%s runs at %s; give a new address, or stop it if this agrees: "
                                   "areg-reconfig ok-to-stop %s",
                                   host->id.text, host->address, host->id.text);
    }
    return EXIT_CODE_OK;
}

enum exit_code replace_choose(const struct admin *admin, const struct map *map, const struct cluster_view *view,
                              const struct replace_wish *wish, struct keyed_hosts *hosts)
{
    enum exit_code code = find_old(admin, map, wish->old, hosts);
    if (!code && wish->address)
        code = move(admin, wish, hosts);
    for (unsigned i = 0; i < hosts->count && !code; i++)
        code = check_address(admin, map, view, &hosts->at[i].member);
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
