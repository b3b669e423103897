/* Reads from a host's status which fragments the host lacks [FIGURE_REPAIR_SHARDS, FIGURE_REPAIR_KEYS]. */
#ifndef RECONFIG_HEALTH_LACK_H
#define RECONFIG_HEALTH_LACK_H

#include "reconfig/health/hosts.h"

/* Each code allows for members that miss a write, and they usually fetch it at once. Only an older gap is a fault. */
enum { MISSING_S_MIN = 60 };

/* Stands for the shards that did not fit into a host's status. */
#define SHARD_OTHERS UINT32_MAX

/** Registers of one host. The counts are disjoint. */
struct lack {
    bool is_catching_up;       /* the host may lack anything */
    bool is_behind;            /* some are missing that do not count yet */
    uint64_t missing_count;    /* 0 until they count: see MISSING_S_MIN */
    uint64_t missing_s;        /* for how long the host has known of missing ones */
    uint64_t hollow_count;     /* with a handoff that the host has had no room for */
    uint64_t damaged_count;    /* not rebuilt yet */
    uint64_t bad_record_count; /* the host does not answer for these, and cannot rebuild them by itself */
    uint64_t lost_count;       /* the members that are up have too few intact fragments of these */
    /* Only of one shard: lack_add() leaves these out. */
    struct voters hollow;     /* the positions of the hollow handoffs */
    bool is_unchecked;        /* the host has yet to count its damaged fragments and hollow handoffs, */
    uint64_t unchecked_index; /* in configurations from this index on */
};

/** The registers that the host repairs by itself. */
uint64_t lack_repairable_count(struct lack lack);
/** The registers that lack a fragment, and are not known to be lost. */
uint64_t lack_count(struct lack lack);
/** Whether the host lacks, or may lack, a fragment of a value that is not known to be lost. */
bool lack_is_open(struct lack lack);
void lack_add(struct lack *sum, struct lack more);
enum { LACK_TEXT_BYTES = 160 };
/** "3 damaged, 5 missing, 1 lost", or "nothing". Returns `text`. */
const char *lack_print(struct lack lack, char text[LACK_TEXT_BYTES]);

/** A reader for lack_next(). It borrows the host's status. */
struct json_reader lack_reader_on(const struct host_asked *host);
/** The next shard in which the host lacks something, or SHARD_OTHERS. */
bool lack_next(const struct host_asked *host, struct json_reader *reader, uint32_t *shard, struct lack *lack);
/** What the host lacks in one shard. If its list is cut short, assume that all the rest is in this shard. */
struct lack lack_in_shard(const struct host_asked *host, uint32_t shard);
/** What the host lacks in all shards. */
struct lack lack_in_all(const struct host_asked *host);

/** One of the registers that a host names. The fields borrow its status. */
struct lacking_key {
    uint32_t shard;
    struct json_field key;
    struct json_field state;
    struct json_field object; /* its name; no text: the pool has no objects */
    bool is_base64;           /* the key is no UTF-8 */
    bool is_object_base64;
    bool is_lost;
    bool is_damaged;
};

/** A reader for lacking_key_next(). Hosts name only some registers, and only to admins. */
struct json_reader lacking_key_reader_on(const struct host_asked *host);
bool lacking_key_next(struct json_reader *reader, struct lacking_key *key);

#endif
