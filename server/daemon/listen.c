#include "server/daemon/listen.h"

#include <string.h>

/* Overwrite `own` with the host's entry in the finalized configuration that was made last. */
static void find_latest(struct host *host, struct member *own)
{
    struct config_snapshot *configs = host_configs(host);
    struct config config;
    uint64_t latest_ns = 0;
    for (uint32_t i = 0; configs && i < configs->joined_count; i++) {
        if (!config_snapshot_is_final(configs, &configs->joined[i]))
            continue;
        config_entry_decode(&configs->joined[i], &config);
        if (config.time_ns <= latest_ns)
            continue;
        latest_ns = config.time_ns;
        *own = config.members[configs->joined[i].member_index];
    }
    config_snapshot_unref(configs);
}

enum areg_error listen_by_default(struct service **service, struct host *host, char why[NET_WHY_BYTES])
{
    const char *moved = moved_address(host_settings(host).moved, &host->id, NULL);
    if (moved)
        return service_start(service, host, moved, why);
    const char *first = host->cluster->hosts[cluster_host_index(host->cluster, &host->id)].address;
    struct member own = {0};
    find_latest(host, &own);
    if (!own.address[0] || strcmp(own.address, first) == 0)
        return service_start(service, host, first, why);
    /* The address may be that of a proxy. */
    if (service_start(service, host, own.address, why) == AREG_OK)
        return AREG_OK;
    log_write(host->log, LOG_WARN, "%s; trying the address in the cluster file. To choose one, set listen", why);
    return service_start(service, host, first, why);
}
