/*
 * Whether a cluster is half restored. `areg-reconfig restore` notes that in the cluster's settings. An import has no
 * admin's key, and notes it in the journals of its pools.
 */
#ifndef CLIENT_BACKUP_RESTORE_STATE_H
#define CLIENT_BACKUP_RESTORE_STATE_H

#include "client/backup/backup.h"
#include "core/cluster/cluster_settings.h"

struct restore_state {
    bool is_open;         /* a restore, or an import of whole pools, is unfinished */
    bool is_import;       /* it is only an import */
    uint64_t open_id;     /* of the restore's last export, or of the one that the import has reached */
    uint64_t restored_id; /* of the last export of a complete restore, or else of a complete import; 0: none */
    char pool[POOL_NAME_BYTES_MAX + 1]; /* whose journal shows the import; "": the pools of the cluster file */
};

/** Without the imports. */
struct restore_state restore_state_of(const struct cluster_settings *settings);
/** Add what the journal of the call's pool shows. A key that is limited to a prefix finds nothing there. */
bool restore_state_add_import(struct backup *backup, struct restore_state *state);
/** Both, from the cluster, with any key. */
bool restore_state_read(struct backup *backup, struct restore_state *state);
/** Close the open imports of all pools. The report gets the id of one. */
bool restore_state_abandon_imports(struct backup *backup);

/** The cluster's settings; from the hosts' copies if the call goes without the map's register. */
bool backup_read_settings(struct backup *backup, struct cluster_settings *settings);

#endif
