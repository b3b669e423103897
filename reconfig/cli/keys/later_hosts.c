#include "reconfig/cli/keys/later_hosts.h"

#include "core/cli/file.h"
#include "core/cluster/address.h"
#include "core/cluster/removed_hosts.h"
#include "reconfig/cli/keys/setup_files.h"

#include <string.h>
#include <strings.h>
#include <sys/stat.h>

/* A host that the automatic rebuild has removed comes back on its port. */
static void add_removed(struct setup *setup, const struct cluster_view *view)
{
    struct cluster *cluster = &setup->cluster;
    struct removed_host removed;
    for (size_t offset = 0; removed_host_next(&view->settings, view->shards.map, &offset, &removed);) {
        setup_note_id(setup, removed.host.id.text);
        if (!removed.is_automatic || cluster->host_count == HOST_COUNT_MAX ||
            cluster_host_index(cluster, &removed.host.id) >= 0)
            continue;
        struct cluster_host *host = &cluster->hosts[cluster->host_count++];
        host->id = removed.host.id;
        memcpy(host->address, removed.host.address, sizeof host->address);
    }
}

/* Hosts on one machine need different ports for their metrics. */
void later_hosts_begin(struct setup *setup, const struct admin *admin, const struct cluster_view *view)
{
    const struct cluster *first = admin->inquiry->cluster;
    struct cluster *cluster = &setup->cluster;
    setup->is_open = !admin->inquiry->port->is_secure;
    setup->next_number = 1;
    memcpy(cluster->name, first->name, sizeof cluster->name);
    for (unsigned i = 0; i < view->host_count && i < HOST_COUNT_MAX; i++) {
        const struct host_asked *host = &view->hosts[i];
        cluster->hosts[cluster->host_count++].id = host->id;
        memcpy(cluster->hosts[i].address, host->address, sizeof host->address);
        status_copy_text(&host->status.metrics_address, setup->hosts[i].metrics, sizeof setup->hosts[i].metrics);
        setup_note_id(setup, host->id.text);
    }
    add_removed(setup, view);
    for (unsigned i = 0; i < first->host_count; i++)
        setup_note_id(setup, first->hosts[i].id.text);
    for (unsigned i = 0; view->list && i < view->list->record_count; i++)
        setup_note_id(setup, view->list->records[i].name);
}

static bool has_disk(const struct host_asked *host, const char *address, struct slice disk)
{
    char names[2][ADDRESS_BYTES_MAX + 1];
    char mount[PATH_MAX];
    address_split(host->address, names[0]);
    address_split(address, names[1]);
    return strcasecmp(names[0], names[1]) == 0 && status_copy_text(&host->status.mount, mount, sizeof mount) &&
           slice_equal(disk, slice_borrow(mount, strlen(mount)));
}

enum exit_code later_hosts_join(struct setup *setup, const struct admin *admin, const struct cluster_view *view)
{
    const struct cluster *cluster = &setup->cluster;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (!host_is_there(host) || setup->join_count == HOST_COUNT_MAX)
            continue;
        bool is_replaced = false;
        for (unsigned i = cluster->host_count - setup->later_count; i < cluster->host_count; i++) {
            is_replaced |= host_id_equal(&host->id, &cluster->hosts[i].id);
            if (strcasecmp(host->address, cluster->hosts[i].address) == 0)
                return admin_fail_usage(admin, "%s runs at %s; hosts on one machine need different ports",
                                        host->id.text, host->address);
            if (has_disk(host, cluster->hosts[i].address, setup->hosts[i].disk))
                return admin_fail_usage(admin, "%s runs on the disk %.*s of that machine; give another disk",
                                        host->id.text, (int)setup->hosts[i].disk.bytes,
                                        (const char *)setup->hosts[i].disk.at);
        }
        struct seed *seed = &setup->join[setup->join_count];
        snprintf(seed->address, sizeof seed->address, "%s", host->address);
        seed->has_key = !setup->is_open && host_key(host, &seed->key);
        setup->join_count += !is_replaced && (setup->is_open || seed->has_key);
    }
    return setup->join_count > 0 ? EXIT_CODE_OK
                                 : admin_fail_with(admin, EXIT_CODE_UNAVAILABLE,
                                                   "no other host runs, which the new one could join; for the next "
                                                   "step, run: areg-reconfig status");
}

enum exit_code later_hosts_write(const struct setup *setup, const struct admin *admin, const char *parent,
                                 char path[PATH_MAX], struct keyed_hosts *hosts)
{
    const struct cluster *cluster = &setup->cluster;
    hosts->count = 0;
    (void)mkdir(parent, S_IRWXU); /* If that fails, the next step says why. */
    for (unsigned i = cluster->host_count - setup->later_count; i < cluster->host_count; i++) {
        struct keyed_host *host = &hosts->at[hosts->count];
        char dir[PATH_MAX];
        char why[WHY_TEXT_BYTES];
        *host = (struct keyed_host){.member.id = cluster->hosts[i].id};
        memcpy(host->member.address, cluster->hosts[i].address, sizeof host->member.address);
        snprintf(dir, sizeof dir, "%s/%s", parent, host->member.id.text);
        const enum areg_error error = setup_write_later(setup, i, dir, path, &host->key, why);
        if (error) {
            later_hosts_remove(parent, hosts);
            return admin_fail_with(admin, exit_code_of(error), "%s", why);
        }
        hosts->count++;
    }
    *strrchr(path, '/') = 0;
    return EXIT_CODE_OK;
}

void later_hosts_remove(const char *parent, const struct keyed_hosts *hosts)
{
    for (unsigned i = 0; i < hosts->count; i++) {
        char dir[PATH_MAX];
        snprintf(dir, sizeof dir, "%s/%s", parent, hosts->at[i].member.id.text);
        file_remove_tree(dir);
    }
}
