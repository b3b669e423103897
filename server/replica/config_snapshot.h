/*
 * The configurations and the map that a host stores, as of one commit. The writer makes a new snapshot after each
 * commit that has changed them (replica_has_changed_configs()), and everything that follows the configurations reads
 * that, not the store.
 *
 * A snapshot is immutable and counted. Any thread may read it, and take or drop a reference.
 */
#ifndef SERVER_REPLICA_CONFIG_SNAPSHOT_H
#define SERVER_REPLICA_CONFIG_SNAPSHOT_H

#include "core/cluster/cluster_settings.h"
#include "core/cluster/map.h"
#include "core/cluster/shard_table.h"
#include "server/store/store.h"

#include <stdatomic.h>

struct config_entry {
    struct slice descriptor; /* counted, and known to decode */
    struct config_id id;
    uint32_t shard;
    uint32_t index; /* in the shard's sequence */
    enum pool_kind kind;
    unsigned member_count;
    uint64_t named_incarnation; /* of this host; 0: the configuration names none */

    /* Only for a configuration that the host has joined. */
    uint32_t slot;
    unsigned member_index;
    enum link_status next; /* LINK_FINALIZED: it is retired. A pending successor alone makes no new snapshot. */
    bool is_final;         /* it is the latest finalized configuration of its shard, and not retired */
    bool awaits_release;   /* it is retired, and its data stays until a quorum serves a later one (keep.h) */
    bool must_register;    /* the host does not serve it yet (docs/internals/protocol.md, "Who may answer") */
};

struct config_snapshot {
    atomic_uint reference_count;
    struct map *map;                  /* counted: the host's copy, or map 0 */
    bool is_refused;                  /* the host had another data directory before (registration.h) */
    struct cluster_settings settings; /* the host's copy */
    uint32_t joined_count;
    uint32_t final_count;
    struct config_entry *joined; /* by ascending slot; also retired ones, until the host deletes their records */
    struct config_entry *final;  /* by ascending shard: the latest finalized configuration, also without this host */
};

/** What a snapshot is made of. */
struct config_source {
    struct store_txn *txn;
    const struct host_id *self;
    struct map *map;                       /* referenced */
    const struct config_snapshot *earlier; /* NULL: read everything from the store */
    const struct shard_table *changed;     /* since `earlier`; only these shards are read again */
};

/** Unchanged entries share their descriptors with the earlier snapshot. AREG_ENOMEM, and errors of the store. */
enum areg_error config_snapshot_load(struct config_snapshot **snapshot, const struct config_source *source) MUST_USE;
/** Both allow NULL. */
struct config_snapshot *config_snapshot_ref(struct config_snapshot *snapshot);
void config_snapshot_unref(struct config_snapshot *snapshot);

/** NULL: the host has joined no configuration in this slot. */
const struct config_entry *config_snapshot_find(const struct config_snapshot *snapshot, uint32_t slot);
/** NULL: the host has stored no finalized configuration of this shard. */
const struct config_entry *config_snapshot_final(const struct config_snapshot *snapshot, uint32_t shard);
/** Whether a transfer into a joined configuration may be under way: neither it nor a later one is finalized. */
static inline bool config_entry_is_pending(const struct config_entry *entry)
{
    return !entry->is_final && entry->next != LINK_FINALIZED;
}
void config_entry_decode(const struct config_entry *entry, struct config *config);

#endif
