#include "server/daemon/readiness.h"

#include "core/cluster/figures.h"
#include "server/replica/recognition.h"

bool readiness_is_unregistered(struct host *host)
{
    struct config_snapshot *configs = host_configs(host);
    const bool is_new = recognition_is_awaited(configs);
    config_snapshot_unref(configs);
    return is_new;
}

/* The flag stays set after the host has been rebuilt, so the configurations decide. */
bool readiness_has_lost_data(struct host *host)
{
    if (!atomic_load(&host->has_lost_data))
        return false;
    struct config_snapshot *configs = host_configs(host);
    const bool is_refused = recognition_is_lacking(configs, &host->id, host->incarnation);
    config_snapshot_unref(configs);
    return is_refused;
}

const char *readiness_stall(const struct host *host)
{
    const bool is_stalled = host_batch_age_ns(host) > STALLED_S * UINT64_C(1000000000);
    return is_stalled ? "stalled: a commit or a read has taken over 10 s; check the disk" : NULL;
}

const char *readiness_problem(struct host *host)
{
    const enum fence_state state = host_fence_state(host);
    if (state == FENCE_DAMAGED)
        return "fenced: the store is damaged; see areg-reconfig status";
    if (state == FENCE_WENT_BACK)
        return "fenced: the data directory is older than the other members know it; see areg-reconfig status";
    const char *stall = readiness_stall(host);
    if (stall)
        return stall;
    if (atomic_load(&host->is_outvoted))
        return "other cluster: most other hosts were started from another cluster file";
    if (state == FENCE_WAITING)
        return "starting: waiting for other members";
    if (!atomic_load(&host->is_confirmed))
        return "starting: other hosts have not confirmed the allow-list yet";
    if (readiness_has_lost_data(host))
        return "data gone: the other members know this host with another data directory; see areg-reconfig status";
    return readiness_is_unregistered(host) ? "starting: the other members have not accepted this host yet" : NULL;
}
