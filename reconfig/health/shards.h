/* Reads the current and pending configurations of all shards, and queries their hosts. */
#ifndef RECONFIG_HEALTH_SHARDS_H
#define RECONFIG_HEALTH_SHARDS_H

#include "reconfig/health/hosts.h"

/** The last known state of one shard. */
struct shard {
    uint32_t shard;
    const struct pool *pool; /* in the map of its `struct shards` */
    bool is_selected;        /* by --pool */
    enum areg_error error;   /* of the last attempt to read its configuration */
    char detail[256];
    bool has_current; /* after an error, `current` may be outdated */
    bool is_guess;    /* see shard_guess() */
    bool has_pending;
    bool has_lost;            /* workers have listed lost registers: see lost_keys_add() */
    uint64_t restored_serial; /* see shards_note_restores() */
    struct config current;
    struct config pending;
    struct port_op look; /* private */
};

struct shards {
    struct map *map;        /* one reference: that of the inquiry at the time of shards_look() */
    unsigned count;         /* all shards of the pools that are ready, and the map's own shard */
    unsigned unknown_count; /* selected shards whose configuration could not be read */
    struct shard *at;       /* by ascending number; numbers have gaps, so a position is no number */
};

/** NULL: there is no such shard. */
struct shard *shards_find(const struct shards *shards, uint32_t number);
/** The position in `at` of a shard that is there. */
unsigned shards_position(const struct shards *shards, uint32_t number);

/** The map of the shards; NULL until it is founded. */
const struct map *shards_founded_map(const struct shards *shards);

/** Update the shard from a completed operation. Takes the descriptors out of `done`. */
void shard_take(struct shard *shard, struct client_done *done);
/**
 * If no host has named a configuration of the shard, its members are down or empty. Then take the one that the map
 * wants as `current`, to have their names. Returns `has_current`.
 */
bool shard_guess(struct shard *shard, const struct map *map);
/** Take note of a link that one host has shown. Returns whether it leads beyond what was known. */
bool shard_follow(struct shard *shard, struct link link);

/**
 * Read the configurations of all shards, waiting `patience_ns` for quorums. A shard without one only has its `error`
 * set. Call shards_fini() in any case. AREG_ENOMEM, AREG_ECANCELED.
 */
enum areg_error shards_look(struct inquiry *inquiry, uint64_t patience_ns, struct shards *shards) MUST_USE;
/** The same for those of `shards` that have `is_selected`. The others stay as they are. */
enum areg_error shards_look_again(struct inquiry *inquiry, uint64_t patience_ns, struct shards *shards) MUST_USE;
void shards_fini(struct shards *shards);

/**
 * Prepare status queries for all members of current and pending configurations, listed in that order, for
 * hosts_free(). False: out of memory; the list is empty.
 */
bool shards_list_hosts(const struct shards *shards, struct host_asked **hosts, unsigned *host_count) MUST_USE;
/** The same, and query them until `until_ns` at most. After an error there is nothing to free. */
enum areg_error shards_ask_hosts(struct inquiry *inquiry, const struct shards *shards, uint64_t until_ns,
                                 struct host_asked **hosts, unsigned *host_count) MUST_USE;

/** In how many of the shard's configurations the host is a member: 0, 1 or 2. */
unsigned shard_count_memberships(const struct shard *shard, const struct host_id *id);
/** Set each host's `membership_count`, its current and pending configurations in all shards, and its `apart`. */
void shards_count_memberships(const struct shards *shards, struct host_asked *hosts, unsigned host_count);
/**
 * Set each shard's `restored_serial`: the latest map that any member had seen when its directory was accepted. Only
 * members count that have joined the current configuration since then.
 */
void shards_note_restores(struct shards *shards, const struct host_asked *hosts, unsigned host_count);
/** The next shard after `after` (NULL: the first) in which the host is not known to be `apart`; NULL: there is none. */
const struct shard *shards_next_of(const struct shards *shards, const struct shard *after,
                                   const struct host_asked *host);
/** What one holder stores of one shard. A figure is 0 if it is unknown. */
struct shard_share {
    double register_count;
    double tombstone_count;
    double entry_count;
    double fragment_bytes;
    double used_bytes;
};
/**
 * An estimate, since hosts report only totals: the least of the holders' totals, each divided by its memberships. Only
 * the holders with the least gaps count.
 */
struct shard_share shard_share(const struct shard *shard, const struct host_asked *hosts, unsigned host_count);

/** Whether a host is a member of any current or pending configuration. */
bool shards_have_host(const struct shards *shards, const struct host_id *id);
/** Whether a host is a member of the current configuration of a selected shard. */
bool shards_select_host(const struct shards *shards, const struct host_id *id);
/** A rack with several members of a shard of the pool, more than its code tolerates, now or by the map; or NULL. */
const char *shards_fatal_rack(const struct shards *shards, const struct pool *pool);
/** Whether two configurations of different shards have the same index, members, code, delta and kind. */
bool configs_are_alike(const struct config *a, const struct config *b);

struct shard_name {
    char text[POOL_NAME_BYTES_MAX + 32];
};
/** "pool default, shard 3", or "the map". */
struct shard_name shard_name(const struct shard *shard);
/** Whether the shard is on its way to a transactional configuration. */
bool shard_is_switching(const struct shard *shard);

#endif
