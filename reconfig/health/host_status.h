/*
 * The status of a host, decoded once from its JSON (core/cluster/figures.h). A figure of the wrong type counts as
 * missing. What a host can do is not in here: ask core/level.h about the level in its HELLO.
 */
#ifndef RECONFIG_HEALTH_HOST_STATUS_H
#define RECONFIG_HEALTH_HOST_STATUS_H

#include "core/base/latency.h"
#include "core/cluster/access.h"
#include "core/cluster/config.h"
#include "core/text/json_reader.h"

struct status_number {
    bool is_known;
    uint64_t value; /* 0 if it is unknown */
};

/** What bounds the free space of a host. */
enum space_limit { SPACE_LIMIT_UNKNOWN, SPACE_LIMIT_DISK, SPACE_LIMIT_QUOTA, SPACE_LIMIT_FILE_SIZE };

enum host_security {
    SECURITY_UNKNOWN, /* no answer, or another host's */
    SECURITY_OFF,     /* it has no key */
    SECURITY_OPEN,    /* it has a key, and also serves open connections */
    SECURITY_CLOSED,
};

/**
 * All zero for a host that has sent no status. Texts and lists have no bound, so they stay inside the JSON, and the
 * functions below read them. The `text` of a missing one is NULL.
 */
struct host_status {
    struct json_field version;
    bool has_genesis;
    struct config_id genesis; /* the digest of its cluster file */
    struct status_number uptime_s;
    struct json_field metrics_address;
    struct json_field mount;
    bool founds_map;                            /* by its settings, the hosts make the first map */
    struct status_number first_rebuild_after_s; /* of that map; 0: never */
    bool skips_sync;
    bool is_unready;
    bool has_lost_data;
    bool has_lost_files; /* it runs on files that its next start will not find */

    bool is_waiting;  /* it has just started, and does not serve until other members have answered it */
    bool is_fenced;   /* it does not serve, because its data directory went back in time or is damaged */
    bool is_old_copy; /* fenced, because the directory went back in time */
    bool can_mend;    /* fenced, and aregd --accept-data keeps all data */
    bool has_index;   /* fenced, and only the log is damaged */
    struct json_field fence_why;

    struct status_number register_count;
    struct status_number tombstone_count;
    struct status_number entry_count;
    struct status_number fragment_bytes;
    struct status_number handoff_bytes; /* part of fragment_bytes */
    struct status_number index_bytes;
    struct status_number used_bytes;
    struct status_number quota_bytes; /* 0: none */
    struct status_number disk_free_bytes;
    struct status_number free_bytes; /* that areg may still use */
    enum space_limit space_limit;

    /* Since its start. */
    struct status_number get_count;
    struct status_number put_count;
    struct status_number put_bytes;
    struct status_number refused_count; /* writes that found no room */
    struct status_number damaged_count; /* reads that have met a damaged fragment */
    struct status_number received_bytes;
    struct status_number sent_bytes;
    struct status_number commit_p50_us;
    struct status_number commit_p99_us;
    struct status_number batch_age_us; /* of the commit that is under way */
    struct status_number recent_commit_us;
    struct status_number recent_round_trip_us; /* to the other hosts */
    struct json_field read_latencies;
    struct json_field write_latencies;
    struct json_field commit_latencies;

    struct {
        bool is_running;
        bool checks_index;
        bool is_off; /* it never begins by itself */
        struct status_number register_count;
        struct status_number bytes;
        struct status_number damaged_count;
        struct status_number age_s; /* unknown: there was no whole scrub */
    } scrub;

    struct {
        bool is_running;
        struct status_number compared_count;
        struct status_number fragment_count;
        struct json_field shards; /* reconfig/health/lack.h reads these two lists */
        struct json_field keys;
    } repair;

    struct {
        enum host_security state;
        bool has_key;
        struct public_key key;
        bool is_unconfirmed; /* its allow-list */
        struct json_field list_digest;
        struct status_number sealed_count; /* connections */
        struct status_number open_count;
        struct json_field open_callers;
    } security;

    struct status_number expiry_late_s;
    struct json_field stuck_intent; /* a sentence about a key that stays locked */
    struct json_field held_up;      /* a sentence about what holds its rebalancer up */

    struct status_number restored_serial; /* of the latest map that it had seen at aregd --accept-data */

    struct json_field transfers;
    struct json_field pending;
    struct json_field heard;
    struct json_field restored_shards;
    struct json_field kept_shards;
    struct json_field pool_tombstones;
    struct json_field pool_usage;
    struct json_field pool_garbage;
};

/** The status borrows `json`, which may be NULL. Malformed JSON counts as far as it can be read. */
struct host_status host_status_decode(const char *json);

/** Copy one of the texts. False if it is missing or empty, or does not fit. */
bool status_copy_text(const struct json_field *text, char *to, size_t room_bytes);
/** Whether `restored_shards` or `kept_shards` has this shard. */
bool status_lists_shard(const struct json_field *shards, uint32_t shard);
/** Copy one of the lists of latencies. Missing buckets are 0. */
void status_copy_latencies(const struct json_field *latencies, uint64_t counts[LATENCY_BUCKET_COUNT]);

enum reported_transfer { REPORTED_IDLE, REPORTED_MOVING, REPORTED_PAUSED, REPORTED_STUCK };
/** The state of the host's transfer into a configuration. */
enum reported_transfer status_transfer_into(const struct host_status *status, const struct config *config);
/** Whether the host has joined a configuration, and does not know it to be finalized. */
bool status_is_pending(const struct host_status *status, const struct config *config);

/** A peer that the host reaches. */
struct heard_peer {
    struct host_id id;
    char address[ADDRESS_BYTES_MAX + 1];
    uint64_t age_ms; /* of its last reply */
};
/** A reader for status_next_heard(). */
struct json_reader status_heard_reader(const struct host_status *status);
bool status_next_heard(struct json_reader *reader, struct heard_peer *peer);

/** An address that has connected without a key. */
struct keyless_caller {
    char address[ADDRESS_BYTES_MAX + 1];
    unsigned connection_count; /* at present */
    uint64_t idle_ms;          /* since its last connection ended; 0 while it has one */
};
/** Returns the number of callers. Their addresses are printable. */
unsigned status_copy_callers(const struct host_status *status, struct keyless_caller callers[OPEN_CALLER_COUNT_MAX]);

/** The host's tombstones in the pool with this first shard. */
uint64_t status_tombstones_in(const struct host_status *status, uint32_t shard_first);
/** The sum over all pools, which leaves out retired configurations. */
double status_tombstones_in_pools(const struct host_status *status);

/** What the slots of one host hold of a pool. All zero if it is not known. */
struct reported_usage {
    uint64_t slot_count;
    uint64_t key_count;
    uint64_t value_bytes;
    uint64_t fragment_bytes;
};
struct reported_usage status_usage_in(const struct host_status *status, uint32_t shard_first);

/** What the names of an object pool list, in the slots of one host. */
struct reported_garbage {
    bool is_known;
    bool is_held;
    uint64_t bytes;
    uint64_t upload_count;
};
struct reported_garbage status_garbage_in(const struct host_status *status, uint32_t shard_first);

#endif
