/*
 * The configurations that a host stores, as of one commit. The writer makes a new snapshot after each commit that
 * has changed them (replica_has_changed_configs()), and everything that follows the configurations reads that, not the
 * store.
 *
 * A snapshot is immutable and counted. Any thread may read it, and take or drop a reference.
 */
#ifndef SERVER_REPLICA_CONFIG_SNAPSHOT_H
#define SERVER_REPLICA_CONFIG_SNAPSHOT_H

#include "server/store/store.h"

#include <stdatomic.h>

struct config_entry {
    struct slice descriptor; /* counted, and known to decode; empty: there is no such configuration */
    struct config_id id;
    uint32_t shard;
    uint32_t index; /* in the shard's sequence */

    /* Only for a configuration that the host has joined. */
    uint32_t slot;
    unsigned member_index;
    enum link_status next; /* LINK_FINALIZED: it is retired. A pending successor alone makes no new snapshot. */
    bool must_register;    /* the host does not serve it yet (docs/internals/protocol.md, "Who may answer") */
};

struct config_snapshot {
    atomic_uint reference_count;
    uint32_t joined_count;
    uint32_t shard_count;
    struct config_entry *joined; /* by ascending slot; also the retired ones */
    struct config_entry final[]; /* by shard: the latest finalized configuration, also without this host */
};

/**
 * Make a snapshot of what `txn` shows to the host `self`. It shares unchanged descriptors with `earlier`, which may be
 * NULL. AREG_ENOMEM, and errors of the store.
 */
enum areg_error config_snapshot_load(struct config_snapshot **snapshot, const struct config_snapshot *earlier,
                                     struct store_txn *txn, const struct host_id *self, uint32_t shard_count) MUST_USE;
/** Both allow NULL. */
struct config_snapshot *config_snapshot_ref(struct config_snapshot *snapshot);
void config_snapshot_unref(struct config_snapshot *snapshot);

/** NULL: the host has joined no configuration in this slot. */
const struct config_entry *config_snapshot_find(const struct config_snapshot *snapshot, uint32_t slot);
/** Whether a configuration is the latest finalized one of its shard. */
bool config_snapshot_is_final(const struct config_snapshot *snapshot, const struct config_entry *entry);
void config_entry_decode(const struct config_entry *entry, struct config *config);

#endif
