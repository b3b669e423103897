/*
 * The set-up of a cluster, as the header of an admin's export has it (docs/reference/export-format.md, "The set-up").
 */
#ifndef CLIENT_BACKUP_SETUP_H
#define CLIENT_BACKUP_SETUP_H

#include "client/backup/backup.h"
#include "core/cluster/allow.h"
#include "core/cluster/cluster_settings.h"

struct cluster_setup {
    unsigned pool_count;
    struct pool pools[POOL_COUNT_MAX]; /* without members. `shard_first` is 0 for all those of the cluster file */
    uint32_t rebuild_after_s;          /* see map_rebuild_after_s() */
    struct allow_list *list;           /* one reference; NULL: the cluster has no keys */
    struct cluster_settings settings;
};

/** After backup_map(): ask the cluster. `*encoded` is counted, and stays empty without an admin's key. */
bool setup_take(struct backup *backup, struct slice *encoded);
/** AREG_EINVAL, AREG_ENOMEM. Call setup_fini() in any case. */
enum areg_error setup_decode(struct slice encoded, struct cluster_setup *setup) MUST_USE;
void setup_fini(struct cluster_setup *setup);

#endif
