/*
 * The metrics of a host: one sample of their values, and the table that describes them. The table drives the host's
 * status, its series for Prometheus, and the reference page.
 *
 * A new metric needs a field and a row here, and the code that sets the field. Never rename or remove a path.
 */
#ifndef SERVER_DAEMON_METRICS_H
#define SERVER_DAEMON_METRICS_H

#include "core/base/histogram.h"
#include "core/base/latency.h"
#include "core/cluster/figures.h"
#include "net/server/tcp_server.h"
#include "server/daemon/allow_driver.h"
#include "server/daemon/recent.h"
#include "server/daemon/refusals.h"
#include "server/daemon/work.h"
#include "server/replica/watchers.h"
#include "server/tasks/tasks.h"

/** What the network thread has counted. */
struct service_figures {
    uint64_t read_count, get_count, fetch_count, read_failed_count, write_count, settle_count;
    uint64_t busy_count, held_count, confirm_dropped_count, malformed_count, version_count, unsupported_count;
    struct latency reads, writes;
};

/** What the writer thread has counted. */
struct writer_figures {
    uint64_t batch_count, sweep_count, message_count, full_count, lost_count, failed_count;
    struct histogram commits_us; /* of batches */
    struct latency commits;      /* the same, in the buckets that are reported */
    struct recent recent_commits;
};

/** One sample. A text that is NULL is not reported, and a negative number is reported as null. */
struct metrics {
    /* The network thread gathers these from the parts of the host. */
    struct store_stats store;
    struct work_figures queue;
    struct writer_figures writer;
    struct service_figures service;
    struct watch_figures watch;
    struct net_counters net;
    struct task_status repair;
    struct allow_status allow;
    struct gate_figures gate;
    struct refusal_figures refusals;
    const char *address, *fence_why, *heard;
    int64_t recent_round_trip_us;
    /* status.c derives the rest. */
    struct settings settings;
    struct replica_counters replica;
    bool has_store, is_fenced, has_key; /* these have no rows: they decide which rows are reported */
    bool is_ready, can_decide, can_compact, has_lost_data, has_lost_files, is_restored, can_mend, has_index;
    uint64_t format_version, protocol, history_max, uptime_s, commit_p50_us, commit_p99_us, batch_age_us, now_ns;
    int64_t scrub_age_s, recent_commit_us;
    double messages_per_batch;
    const char *host, *cluster, *genesis, *incarnation, *version, *sync, *fence_state, *limited_by;
    const char *metrics_address, *mount, *founder, *clock_id;
    const char *security_state, *key, *cipher, *list_digest;
    const char *held_up, *stuck_intent;
    uint64_t map_serial, restored_serial, kept_tombstone_count;
    const char *pool_tombstones, *pool_usage, *pool_garbage;
    const char *repair_shards, *repair_keys, *open_callers, *numbers, *transfers, *restored_shards, *kept_shards;
    const char *pending;
};

enum metric_kind {
    METRIC_COUNTER, /* starts at 0 with the host, and only grows */
    METRIC_GAUGE,   /* the present value */
    METRIC_TEXT,
    METRIC_JSON, /* an object or an array, which the field holds as text */
    METRIC_HISTOGRAM,
};

enum metric_type { METRIC_U64, METRIC_I64, METRIC_UNSIGNED, METRIC_BOOL, METRIC_DOUBLE, METRIC_STRING, METRIC_LATENCY };

struct metric {
    const char *path; /* "store.used_bytes" is in the object "store"; the rows of one object are consecutive */
    enum metric_kind kind;
    enum metric_type type;
    const char *unit; /* "bytes", "bytes/s", "s" or "us"; empty: none */
    size_t offset;    /* of its field in struct metrics */
    const char *help;
    /* A number's series is "areg_", the path and the unit. A text has none, unless it has `label` or `states`. */
    const char *series; /* in place of the path; NO_SERIES: none */
    const char *label;  /* the text is this label of areg_host_info */
    const char *states; /* all values of the text, with spaces between them; each is a series that is 0 or 1 */
};

/** The field of a row in a complete sample; NULL if this host does not report it. */
const void *metric_field(const struct metric *metric, const struct metrics *sample);

// clang-format off
#define ROW(row_path, row_kind, row_unit, field, ...)                                                                  \
    {.path = (row_path), .kind = (row_kind),                                                                           \
     .type = _Generic(((struct metrics *)0)->field, uint64_t: METRIC_U64, int64_t: METRIC_I64,                         \
                      unsigned: METRIC_UNSIGNED, bool: METRIC_BOOL, double: METRIC_DOUBLE,                             \
                      const char *: METRIC_STRING, struct latency: METRIC_LATENCY),                                    \
     .unit = (row_unit), .offset = offsetof(struct metrics, field), .help = __VA_ARGS__}
#define COUNTER(path, unit, field, ...) ROW(path, METRIC_COUNTER, unit, field, __VA_ARGS__)
#define GAUGE(path, unit, field, ...) ROW(path, METRIC_GAUGE, unit, field, __VA_ARGS__)
#define TEXT(path, field, ...) ROW(path, METRIC_TEXT, "", field, __VA_ARGS__)
#define JSON(path, field, ...) ROW(path, METRIC_JSON, "", field, __VA_ARGS__)
#define HISTOGRAM(path, field, ...) ROW(path, METRIC_HISTOGRAM, "us", field, __VA_ARGS__)
#define NO_SERIES ""

static const struct metric METRICS[] = {
    GAUGE("v", "", format_version, "version of this format: 1", .series = NO_SERIES),
    TEXT("host", host, "the host's id", .label = "host"),
    TEXT("cluster", cluster, "the cluster's name", .label = "cluster"),
    TEXT(FIGURE_GENESIS, genesis, "digest of the cluster file; the same on all hosts", .label = "genesis"),
    TEXT("incarnation", incarnation, "random number, drawn when the data directory was created",
        .label = "incarnation"),
    TEXT(FIGURE_VERSION, version, "release of `aregd`", .label = "version"),
    GAUGE("protocol", "", protocol, "version of the protocol between programs"),
    GAUGE(FIGURE_CAN_DECIDE, "", can_decide, "`true`: the host can serve decided pools",
        .series = NO_SERIES),
    GAUGE(FIGURE_CAN_COMPACT, "", can_compact, "`true`: the host can serve transactional pools",
        .series = NO_SERIES),
    GAUGE(FIGURE_HISTORY_MAX, "", history_max,
        "finalized configurations of each shard that the host keeps for `areg-reconfig history`",
        .series = NO_SERIES),
    TEXT("address", address, "where the host listens", .label = "address"),
    TEXT(FIGURE_METRICS_ADDRESS, metrics_address, "where it serves `/metrics`, if it does"),
    TEXT(FIGURE_MOUNT, mount, "the mount point of its disk, if `storage.mount` is set; since 0.4.0"),
    TEXT(FIGURE_FOUNDER, founder, "`hosts`, if that is its setting `first_map.founder`; since 0.4.0"),
    GAUGE(FIGURE_IS_READY, "", is_ready, "`true`: the host can serve, and `/readyz` says so"),
    GAUGE(FIGURE_UPTIME_S, "s", uptime_s, "time since the host's start"),
    TEXT("clock_id", clock_id, "identifies the host's monotonic clock, for histories of several machines"),
    GAUGE("now_ns", "", now_ns, "the time of that clock, in nanoseconds", .series = NO_SERIES),
    TEXT(FIGURE_SYNC, sync, "`batch`: acknowledged writes are on the disk; `none`: a power failure may lose them",
        .label = "sync"),
    GAUGE(FIGURE_HAS_LOST_DATA, "", has_lost_data,
        "`true`: the host is fenced, or started with an empty directory though the other hosts know it with data"),
    GAUGE(FIGURE_HAS_LOST_FILES, "", has_lost_files,
        "`true`: its files were deleted or replaced; it serves, but its next start loses the data; since 0.4.0"),
    GAUGE("map_serial", "", map_serial, "serial number of the host's copy of the map; 0: it has none"),
    GAUGE(FIGURE_RESTORED, "", is_restored,
        "`true`: the host still serves a configuration from before `aregd --accept-data`"),
    JSON(FIGURE_RESTORED_SHARDS, restored_shards,
        "the shards of these configurations; after 1,024 of them, `\"*\"` for all others"),
    GAUGE(FIGURE_RESTORED_SERIAL, "", restored_serial,
        "the latest map that the host had seen at its last `aregd --accept-data`; 0: none"),
    JSON(FIGURE_KEPT_SHARDS, kept_shards,
        "shards in which the host keeps the data of a retired configuration"),
    TEXT(FIGURE_FENCE, fence_state, "`none`: the host serves; `waiting`: it has started, and waits for other members; "
        "`went_back` or `damaged`: it is fenced", .states = "none waiting went_back damaged"),
    TEXT(FIGURE_FENCE_WHY, fence_why, "the cause, as a sentence; empty in the state `none`"),
    GAUGE(FIGURE_FENCE_CAN_MEND, "", can_mend, "`true`: `aregd --accept-data` can mend the damage"),
    GAUGE(FIGURE_FENCE_HAS_INDEX, "", has_index, "`true`: only the log is damaged"),
    GAUGE(FIGURE_REGISTER_COUNT, "", store.register_count, "stored registers; a deleted one leaves a tombstone",
        .series = "store.registers"),
    GAUGE(FIGURE_TOMBSTONE_COUNT, "", store.tombstone_count, "deleted registers among them",
        .series = "store.tombstones"),
    GAUGE("store.kept_tombstone_count", "", kept_tombstone_count,
        "of these, those that stay until `areg-reconfig pool set NAME --transactional`",
        .series = "store.kept_tombstones"),
    JSON(FIGURE_POOL_TOMBSTONES, pool_tombstones,
        "the tombstones of each pool that has some, by the number of its first shard"),
    JSON(FIGURE_POOL_USAGE, pool_usage,
        "by the number of each pool's first shard: [slots, keys, value bytes, fragment bytes]"),
    GAUGE(FIGURE_ENTRY_COUNT, "", store.entry_count, "entries of all registers, one for each tag",
        .series = "store.entries"),
    GAUGE(FIGURE_FRAGMENT_BYTES, "bytes", store.fragment_bytes, "size of all fragments; a shared one counts once"),
    GAUGE(FIGURE_HANDOFF_BYTES, "bytes", store.handoff_bytes,
        "the part of `store.fragment_bytes` for members of `ec` pools that missed writes; "
        "freed when they have caught up"),
    GAUGE("store.shared_bytes", "bytes", store.shared_bytes,
        "space saved by sharing fragments between the configurations of a change"),
    GAUGE(FIGURE_USED_BYTES, "bytes", store.used_bytes,
        "space in use in the store's files; this counts against the quota"),
    GAUGE(FIGURE_INDEX_BYTES, "bytes", store.index_bytes,
        "the part of `store.used_bytes` for records and fragments of up to 2 KiB, which a change copies"),
    GAUGE(FIGURE_FILE_BYTES, "bytes", store.file_bytes, "size of the files, including space that will be reused"),
    COUNTER("store.checkpoints", "", store.checkpoint_count,
            "times that the log was written into the index"),
    GAUGE("store.is_checkpoint_stalled", "", store.is_checkpoint_stalled,
          "whether a checkpoint waits for free space or memory"),
    GAUGE(FIGURE_QUOTA_BYTES, "bytes", store.quota_bytes, "`storage.quota`; 0: none"),
    GAUGE(FIGURE_DISK_FREE_BYTES, "bytes", store.disk_free_bytes,
        "how much the files may still grow: free space of the disk, or less if file sizes are limited"),
    GAUGE(FIGURE_FREE_BYTES, "bytes", store.free_bytes,
        "how much the host may still store, within the quota, the reserve and the limit on file sizes"),
    TEXT(FIGURE_LIMITED_BY, limited_by, "what bounds the free space: `disk`, `quota` or `file_size`",
        .states = "disk quota file_size"),
    GAUGE(FIGURE_IS_FULL, "", store.is_full, "whether values are refused for lack of space"),
    COUNTER(FIGURE_PUTS, "", replica.puts,
        "acknowledged writes and deletes, including those by reads that complete a write, and by transfers"),
    COUNTER(FIGURE_PUT_BYTES, "bytes", replica.put_bytes, "size of the fragments of these writes"),
    COUNTER("replica.puts_stale", "", replica.puts_stale,
        "writes with nothing to store: the host had this value, or a newer one"),
    COUNTER("replica.confirms", "", replica.confirms, "notices that a value is complete, so that older ones can go"),
    COUNTER("replica.trims", "", replica.trims, "older values dropped"),
    COUNTER("replica.trims_forced", "", replica.trims_forced, "values dropped early: a register had too many"),
    COUNTER(FIGURE_DAMAGED, "", replica.damaged, "fragments found with a wrong checksum, each time that they are read"),
    COUNTER(FIGURE_REFUSED, "", replica.full, "replies \"no room\" to writes. A write asks for space before it sends "
        "its value, and again while it waits; refused writes that sent their value anyway count, too"),
    COUNTER("replica.invalid", "", replica.invalid, "invalid requests, which were refused"),
    GAUGE(FIGURE_MEMBERSHIPS, "", replica.memberships, "configurations that the host is a member of"),
    GAUGE("replica.retired", "", replica.retired, "retired configurations whose data is being deleted"),
    COUNTER("replica.registers_deleted", "", replica.registers_deleted, "registers deleted with them"),
    COUNTER("replica.successors_refused", "", replica.successors_refused,
        "second successors of one configuration; always 0, unless a program is faulty"),
    COUNTER("replica.adoptions", "", replica.adoptions,
        "fragments reused from the previous configuration, without the network"),
    GAUGE("writer.queued_messages", "", queue.message_count, "requests that wait for the writer"),
    GAUGE("writer.queued_bytes", "bytes", queue.bytes, "size of the requests that wait for the writer"),
    COUNTER("writer.batches", "", writer.batch_count, "transactions with requests in them"),
    COUNTER("writer.sweeps", "", writer.sweep_count,
        "transactions without requests: they note what is complete, and delete what is no longer needed"),
    COUNTER("writer.messages", "", writer.message_count, "requests handled in batches"),
    GAUGE("writer.messages_per_batch", "", messages_per_batch, "mean number of requests in a batch",
        .series = NO_SERIES),
    GAUGE(FIGURE_COMMIT_P50_US, "us", commit_p50_us, "median time of a commit", .series = NO_SERIES),
    GAUGE(FIGURE_COMMIT_P99_US, "us", commit_p99_us, "99th percentile of the time of a commit", .series = NO_SERIES),
    GAUGE("writer.commit_max_us", "us", writer.commits_us.max, "the longest commit"),
    GAUGE(FIGURE_RECENT_COMMIT_US, "us", recent_commit_us, "median time of a commit in the last 20 seconds that had "
        "one; `null`: fewer than 6 seconds of the last minute had one; since 0.4.0"),
    GAUGE(FIGURE_BATCH_AGE_US, "us", batch_age_us,
        "time that the present commit or the oldest read has taken so far; it grows while the disk hangs"),
    HISTOGRAM(FIGURE_COMMIT_US, writer.commits, "time of a commit"),
    COUNTER("writer.full", "", writer.full_count, "requests that reached the writer and were refused for lack of "
        "space. This may stay 0 on a full host, since writes ask before: watch `replica.full`"),
    COUNTER("writer.lost", "", writer.lost_count, "requests refused because their register's record is corrupt"),
    COUNTER("writer.failed_batches", "", writer.failed_count, "batches dropped for lack of memory; clients retry"),
    COUNTER("service.reads", "", service.read_count, "requests answered without the writer"),
    COUNTER(FIGURE_GETS, "", service.get_count, "reads of registers; part of `service.reads`"),
    COUNTER("service.fetches", "", service.fetch_count,
        "reads by the reader threads: of large fragments, and of what the page cache lacks; since 0.4.0"),
    COUNTER("service.reads_failed", "", service.read_failed_count, "failed reads: a corrupt record, or no memory"),
    COUNTER("service.writes", "", service.write_count, "requests handed to the writer"),
    HISTOGRAM(FIGURE_READ_US, service.reads,
        "time from taking up a read of a register until its reply is sent"),
    HISTOGRAM(FIGURE_WRITE_US, service.writes,
        "time from taking up a request for the writer until its reply is sent, with the commit"),
    COUNTER("service.settles", "", service.settle_count,
        "requests to take a helping step for a reader or a writer, or to read a busy key for a distant client"),
    COUNTER("service.busy", "", service.busy_count,
        "requests refused because too many were waiting, or the allow-list was not confirmed yet; clients retry"),
    COUNTER("service.held", "", service.held_count,
        "requests put off because a slow call had its turn on the key; clients retry"),
    COUNTER("service.confirms_dropped", "", service.confirm_dropped_count,
        "notices (`replica.confirms`) dropped for the reasons of `service.busy`, without harm"),
    COUNTER("service.malformed", "", service.malformed_count, "malformed packets"),
    COUNTER("service.other_versions", "", service.version_count, "packets of other versions of the protocol"),
    COUNTER("service.unsupported", "", service.unsupported_count, "requests of a later release's kind"),
    GAUGE("watch.held", "", watch.held_count, "requests of watchers that wait for a change"),
    COUNTER("watch.requests", "", watch.request_count, "requests of watchers"),
    COUNTER("watch.overruns", "", watch.overrun_count,
        "listings for watchers that were further behind than the host remembers"),
    COUNTER("watch.crowded", "", watch.crowded_count,
        "requests that could not wait, because 16,384 others did; these watchers poll"),
    COUNTER("net.packets_in", "", net.packets_received, "packets received"),
    COUNTER("net.packets_out", "", net.packets_sent, "packets sent"),
    COUNTER("net.packets_unsent", "", net.packets_unsent, "packets dropped: the other end was gone or too slow"),
    COUNTER(FIGURE_BYTES_IN, "bytes", net.bytes_received, "data received", .series = "net.in"),
    COUNTER(FIGURE_BYTES_OUT, "bytes", net.bytes_sent, "data sent", .series = "net.out"),
    GAUGE(FIGURE_RECENT_ROUND_TRIP_US, "us", recent_round_trip_us,
        "like `writer.recent_commit_us`, for the round trips of heartbeats to other hosts; since 0.4.0"),
    GAUGE(FIGURE_SCRUB_IS_RUNNING, "", repair.scrub.figures.is_running, "whether a scrub is reading the fragments"),
    GAUGE(FIGURE_SCRUB_CHECKS_INDEX, "", repair.scrub.checks_index,
        "whether a scrub is at its last step, the check of the store's index"),
    GAUGE(FIGURE_SCRUB_REGISTERS, "", repair.scrub.figures.register_count,
        "registers that the running scrub has read, or else the last one; also after a restart"),
    GAUGE(FIGURE_SCRUB_BYTES, "bytes", repair.scrub.figures.bytes, "size of the fragments that this scrub has read"),
    GAUGE(FIGURE_SCRUB_DAMAGED, "", repair.scrub.figures.damaged_count, "damaged fragments and records among them"),
    GAUGE(FIGURE_SCRUB_AGE_S, "s", scrub_age_s, "time since the last whole scrub ended; `null`: there was none"),
    GAUGE(FIGURE_SCRUB_EVERY_S, "s", settings.scrub.every_s, "`scrub.every`; 0: never"),
    GAUGE("scrub.bytes_per_s", "bytes/s", settings.scrub.bytes_per_s, "`scrub.rate`"),
    GAUGE(FIGURE_REPAIR_IS_RUNNING, "", repair.is_asked,
        "whether the survey after a scrub, or one that an admin has asked for, is under way with its repairs"),
    COUNTER(FIGURE_REPAIR_COMPARED, "", repair.counters.compared_count,
        "registers that surveys have compared with the other members"),
    COUNTER(FIGURE_REPAIR_FRAGMENTS, "", repair.counters.fragment_count, "fragments rebuilt"),
    COUNTER("repair.bytes", "bytes", repair.counters.fragment_bytes, "size of the rebuilt fragments"),
    JSON(FIGURE_REPAIR_SHARDS, repair_shards, "for each shard in which the host lacks something: `is_catching_up`, "
        "`missing_s`, the numbers of `missing`, `damaged`, `lost` and `bad_records`, and where they apply `hollow`, "
        "`hollow_positions` and `unchecked_from`; `*` sums up the shards after the first 16"),
    JSON(FIGURE_REPAIR_KEYS, repair_keys, "up to 8 of the registers in the worst state, each with `shard`, `key` or "
        "`key_base64`, `state`, and in an object pool `object`; empty for the roles `read` and `write`"),
    GAUGE("expiry.timers", "", store.timer_count, "stored values with a TTL, intents, and names with garbage"),
    GAUGE(FIGURE_EXPIRY_LATE_S, "s", repair.expiry.late_s,
        "for how long the oldest of them has been due; above a few seconds, expired keys are still readable"),
    COUNTER("expiry.deleted", "", repair.expiry.deleted_count, "expired keys that this host has deleted"),
    COUNTER("expiry.failed", "", repair.expiry.failed_count, "deletes and clean-ups that failed, and are repeated"),
    COUNTER("expiry.completed", "", repair.expiry.applied_count, "locked keys that this host has committed"),
    COUNTER("expiry.rolled_back", "", repair.expiry.rolled_back_count, "locked keys that this host has rolled back"),
    TEXT(FIGURE_EXPIRY_STUCK, stuck_intent,
        "a key that stays locked, with the next step; empty: none, and for the roles `read` and `write`"),
    JSON(FIGURE_POOL_GARBAGE, pool_garbage, "for each object pool, by the number of its first shard: the `bytes` "
        "and open `uploads` of the names on this host, and `is_held`"),
    GAUGE("rebalancer.is_active", "", repair.rebalancer.is_active,
        "`true`: this host brings the shards to the hosts that the map wants"),
    GAUGE("rebalancer.serial", "", repair.rebalancer.serial, "number of the map that it follows"),
    GAUGE("rebalancer.left", "", repair.rebalancer.left_count, "shards that it has yet to check or to change"),
    GAUGE("rebalancer.moving", "", repair.rebalancer.moving_count, "those of them whose change has begun"),
    GAUGE("rebalancer.waiting", "", repair.rebalancer.waiting_count, "those of them that are blocked"),
    TEXT(FIGURE_HELD_UP, held_up, "what holds the work up, with the next step; empty: nothing"),
    TEXT(FIGURE_SECURITY_STATE, security_state, "`off`: the host has no key; `open`: it has one, and also serves "
        "connections without a key; `closed`: only listed keys get in", .states = "off open closed"),
    TEXT(FIGURE_SECURITY_KEY, key, "the host's public key"),
    TEXT("security.cipher", cipher, "the library that encrypts packets: `ipsec-mb` or `openssl`", .label = "cipher"),
    GAUGE(FIGURE_SECURITY_IS_CONFIRMED, "", allow.is_confirmed,
        "`true`: other hosts have confirmed the allow-list since the start. Until then, the host serves no clients"),
    TEXT(FIGURE_SECURITY_LIST, list_digest, "digest of the allow-list; the same on all hosts once a change has spread"),
    GAUGE(FIGURE_SEALED_CONNECTIONS, "", gate.sealed_count, "connections with a key"),
    GAUGE(FIGURE_OPEN_CONNECTIONS, "", gate.open_count, "connections without a key"),
    GAUGE("security.handshakes", "", gate.handshake_count, "connections whose handshake is not finished"),
    COUNTER("security.refused_unlisted", "", refusals.counts[REFUSAL_UNLISTED],
        "connections refused because their key is not in the allow-list"),
    COUNTER("security.refused_removed", "", refusals.counts[REFUSAL_REMOVED],
        "connections refused or closed because their key was removed"),
    COUNTER("security.refused_open", "", refusals.counts[REFUSAL_OPEN],
        "connections without a key, refused or closed because the cluster is closed"),
    COUNTER("security.refused_handshakes", "", refusals.counts[REFUSAL_HANDSHAKE],
        "handshakes that were malformed, forged or replayed"),
    COUNTER("security.forged_packets", "", refusals.counts[REFUSAL_FORGED],
        "sealed packets that were changed, invented or replayed; each closes its connection"),
    COUNTER("security.denied_requests", "", refusals.denied_count,
        "requests outside the role or the prefixes of their key"),
    JSON(FIGURE_OPEN_CALLERS, open_callers, "up to 64 addresses that connect without a key, each with its `address`, "
        "its present `connections`, and `idle_s`, the seconds since its last connection ended"),
    JSON("settings", numbers, "the value in force of each setting that is a number, by its name, in bytes, seconds or "
        "bytes a second"),
    JSON(FIGURE_TRANSFERS, transfers, "for each unfinished transfer of this host, by `SHARD/cINDEX`: `moving`, "
        "`paused`, or `stuck` if registers cannot be moved"),
    JSON(FIGURE_PENDING, pending, "the configurations that this host has joined, and does not know to be finalized, as "
        "`SHARD/cINDEX`; a long list is cut; since 0.4.0"),
    JSON(FIGURE_HEARD_MS, heard, "for each host that this one reaches, by `ID@ADDRESS`: milliseconds since its last "
        "reply to a heartbeat; the wait for its turn counts as at most 500"),
};
// clang-format on

enum { METRIC_COUNT = sizeof METRICS / sizeof METRICS[0] };

#undef ROW
#undef COUNTER
#undef GAUGE
#undef TEXT
#undef JSON
#undef HISTOGRAM
#undef NO_SERIES

#endif
