/*
 * JSON paths of those metrics of a host that other programs read. The table in server/daemon/metrics.h describes all
 * metrics, and takes these paths from here. Other releases use them, too, so never rename one.
 */
#ifndef CORE_CLUSTER_FIGURES_H
#define CORE_CLUSTER_FIGURES_H

#define FIGURE_VERSION "version"
#define FIGURE_GENESIS "genesis"
#define FIGURE_UPTIME_S "uptime_s"
#define FIGURE_SYNC "sync"
#define FIGURE_HAS_LOST_DATA "has_lost_data"
#define FIGURE_REGISTER_COUNT "store.register_count"
#define FIGURE_ENTRY_COUNT "store.entry_count"
#define FIGURE_FRAGMENT_BYTES "store.fragment_bytes"
#define FIGURE_USED_BYTES "store.used_bytes"
#define FIGURE_INDEX_BYTES "store.index_bytes"
#define FIGURE_FILE_BYTES "store.file_bytes"
#define FIGURE_QUOTA_BYTES "store.quota_bytes"
#define FIGURE_DISK_FREE_BYTES "store.disk_free_bytes"
#define FIGURE_IS_FULL "store.is_full"
#define FIGURE_PUTS "replica.puts"
#define FIGURE_PUT_BYTES "replica.put_bytes"
#define FIGURE_REFUSED "replica.full"
#define FIGURE_DAMAGED "replica.damaged"
#define FIGURE_MEMBERSHIPS "replica.memberships"
#define FIGURE_COMMIT_P50_US "writer.commit_p50_us"
#define FIGURE_COMMIT_P99_US "writer.commit_p99_us"
#define FIGURE_BATCH_AGE_US "writer.batch_age_us"
#define FIGURE_RECENT_COMMIT_US "writer.recent_commit_us"
#define FIGURE_RECENT_ROUND_TRIP_US "net.recent_round_trip_us"
#define FIGURE_GETS "service.gets"
#define FIGURE_BYTES_IN "net.bytes_in"
#define FIGURE_BYTES_OUT "net.bytes_out"
#define FIGURE_HEARD_MS "heard_ms"

/* Earlier commands take the first two, `history_max` and `repair.shards` as signs of what a host can do. */
#define FIGURE_CAN_DECIDE "can_decide"
#define FIGURE_CAN_COMPACT "can_compact"
#define FIGURE_TOMBSTONE_COUNT "store.tombstone_count"
#define FIGURE_POOL_TOMBSTONES "store.pool_tombstones"
#define FIGURE_POOL_USAGE "store.pool_usage"
#define FIGURE_HISTORY_MAX "history_max"
#define FIGURE_FENCE "fence.state"
#define FIGURE_FENCE_WHY "fence.why"
#define FIGURE_FREE_BYTES "store.free_bytes"
#define FIGURE_LIMITED_BY "store.limited_by"
#define FIGURE_SCRUB_IS_RUNNING "scrub.is_running"
#define FIGURE_SCRUB_CHECKS_INDEX "scrub.checks_index"
#define FIGURE_SCRUB_REGISTERS "scrub.registers"
#define FIGURE_SCRUB_BYTES "scrub.bytes"
#define FIGURE_SCRUB_DAMAGED "scrub.damaged"
#define FIGURE_SCRUB_AGE_S "scrub.age_s"
#define FIGURE_SCRUB_EVERY_S "scrub.every_s"
#define FIGURE_REPAIR_IS_RUNNING "repair.is_running"
#define FIGURE_REPAIR_COMPARED "repair.compared"
#define FIGURE_REPAIR_FRAGMENTS "repair.fragments"
#define FIGURE_REPAIR_SHARDS "repair.shards"
#define FIGURE_REPAIR_KEYS "repair.keys"
#define FIGURE_SECURITY_STATE "security.state"
#define FIGURE_SECURITY_KEY "security.key"
#define FIGURE_SECURITY_IS_CONFIRMED "security.is_confirmed"
#define FIGURE_SECURITY_LIST "security.list"
#define FIGURE_SEALED_CONNECTIONS "security.sealed_connections"
#define FIGURE_OPEN_CONNECTIONS "security.open_connections"
#define FIGURE_OPEN_CALLERS "security.open_callers"
#define FIGURE_TRANSFERS "transfers"

/* Since 0.4.0. */
#define FIGURE_MOUNT "mount"
#define FIGURE_FOUNDER "founder"
#define FIGURE_FIRST_REBUILD_AFTER_S "settings.first_map.auto_rebuild"
#define FIGURE_PENDING "pending"
#define FIGURE_HAS_LOST_FILES "has_lost_files"

/* Since 0.3.0, whose commands take it as the sign that a host knows the code ec. */
#define FIGURE_HANDOFF_BYTES "store.handoff_bytes"

/* Since 0.2.0. */
#define FIGURE_IS_READY "is_ready"
#define FIGURE_METRICS_ADDRESS "metrics_address"
#define FIGURE_HELD_UP "rebalancer.held_up"
#define FIGURE_RESTORED "restored"
#define FIGURE_RESTORED_SHARDS "restored_shards"
#define FIGURE_RESTORED_SERIAL "restored_map_serial"
#define FIGURE_KEPT_SHARDS "kept_shards"
#define FIGURE_EXPIRY_LATE_S "expiry.late_s"
#define FIGURE_EXPIRY_STUCK "expiry.stuck"
#define FIGURE_POOL_GARBAGE "expiry.garbage"
#define FIGURE_FENCE_CAN_MEND "fence.can_mend"
#define FIGURE_FENCE_HAS_INDEX "fence.has_index"
/* Arrays of counts, in the buckets of core/base/latency.h. */
#define FIGURE_COMMIT_US "writer.commit_us"
#define FIGURE_READ_US "service.read_us"
#define FIGURE_WRITE_US "service.write_us"

/* The most that FIGURE_HEARD_MS shows for a link that works. */
enum { GREETING_INTERVAL_MS = 2000 };

/* A host counts as stalled when FIGURE_BATCH_AGE_US is above this: twice the default timeout of clients. */
enum { STALLED_S = 10 };

#endif
