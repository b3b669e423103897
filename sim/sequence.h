/*
 * The configurations of each shard as the disks show them, and the checks of disks and replies.
 */
#ifndef SIM_SEQUENCE_H
#define SIM_SEQUENCE_H

#include "core/cluster/map.h"
#include "core/cluster/quorum.h"
#include "server/store/store.h"

struct config_shadow;
struct host_job_item;
struct sim;

/*
 * Configurations get a `number` in the order in which they first appear on a disk; c0 of a genesis shard has the
 * shard's number. This differs from their `index` in the sequence, because hosts also join proposals that are never
 * decided.
 */
enum { CONFIG_NONE = UINT32_MAX };
enum { CONFIG_COUNT_MAX = 128 /* in one sequence */, CONFIG_BUCKET_COUNT = 4096 };

/** Members of a configuration that have accepted a successor under a ballot. */
struct votes {
    struct ballot ballot;
    uint32_t successor; /* of an empty vote: the configuration itself */
    struct voters voters;
};

struct sim_config {
    struct config config;
    struct slice descriptor; /* holds a reference */
    struct sequence *sequence;
    uint32_t next_by_id; /* in its buckets: a number plus 1, or 0 */
    uint32_t next_by_bytes;
    uint8_t hosts[MEMBER_COUNT_MAX];
    struct config_shadow *shadows; /* by member */
    struct voters rotted;          /* members that may have corrupted fragments */
    struct voters unjudged;        /* members that have started with it, until they may vote there */
    uint64_t accepted_as_retired;  /* hosts on which it was retired when --accept-data ran */
    uint32_t removals; /* bitmap of the removals of admins that were done here (sim/subjects/allow_lists.h) */
    /* The remaining fields accumulate everything seen on disks, including disks that were lost later. */
    struct voters joined;
    struct voters linked; /* members that stored a successor, pending or finalized */
    struct voters gone;   /* members that a roll call has declared gone */
    uint32_t parts_moved; /* bitmap of parts that workers reported as moved into this configuration */
    uint32_t chosen;      /* the successor that a deciding quorum accepted, or CONFIG_NONE */
    bool is_finalized;    /* at least one host has recorded it as finalized */
    uint32_t quiet_count; /* changes begun up to the latest finish that has found no successor, that one included */
    struct votes *votes;
    uint32_t votes_count;
    size_t votes_room;
    /* Of genesis: each member's first incarnation that has registered or served; 0: none has. */
    uint64_t founders[MEMBER_COUNT_MAX];
    struct tag chosen_versions[]; /* by the key's place; see decisions_chosen() */
};

/** What one host has of a shard. */
struct sequence_host {
    uint32_t final;  /* the last configuration that it has recorded as finalized, or CONFIG_NONE */
    bool is_touched; /* by a request since the last check */
    bool is_listed;  /* among the host's sequences */
};

/** A shard's configurations, reconstructed from the disks. */
struct sequence {
    uint32_t shard;
    uint32_t numbers[CONFIG_COUNT_MAX]; /* maps an index in the sequence to a configuration number */
    uint32_t count;                     /* 0: no host has recorded a c0 as finalized */
    uint32_t base;                      /* index of the last finalized configuration */
    uint32_t first;                     /* the c0 that hosts have joined, outside the cluster file; or CONFIG_NONE */
    uint32_t floor;                     /* largest finalized index that a reconfiguration has returned */
    uint32_t config_count;              /* with the proposals */
    bool is_dropped;                    /* a map has dropped its pool, so hosts may delete it */
    uint32_t *keys;                     /* the indexes of its registers, by their places */
    uint32_t key_count;
    uint32_t key_room;
    struct sequence_host *hosts;
};

/* configs.c: the tables. */

/** Add the genesis shards, and put each register into its shard. */
void sequence_init(struct sim *sim);
void sequence_fini(struct sim *sim);
/** The shard's sequence, which is added if necessary. */
struct sequence *sequence_of_shard(struct sim *sim, uint32_t shard);
/** NULL: the shard has not appeared. */
struct sequence *sequence_find_shard(const struct sim *sim, uint32_t shard);
/** By ascending shard; `position` is below sim->sequences.count. */
struct sequence *sequence_at(const struct sim *sim, uint32_t position);
void sequence_add_key(struct sim *sim, struct sequence *sequence, uint32_t key_index);
static inline uint32_t sequence_base(const struct sequence *sequence)
{
    return sequence->numbers[sequence->base];
}

static inline uint32_t sequence_last(const struct sequence *sequence)
{
    return sequence->numbers[sequence->count - 1];
}

/** The configuration's last seen state on a host's disk. For a host that is no member, it is read-only. */
struct config_shadow *shadow_of(const struct sim *sim, uint32_t host_index, uint32_t number);
/** Whether the configuration is c0, or a host has stored it as a successor. */
bool sequence_contains(const struct sim *sim, uint32_t number);
/** Whether the configuration was decided as its parent's successor. */
bool sequence_has_chosen(const struct sim *sim, uint32_t number);
/** "c2 (r1.1: change 3)", for messages; with its shard if there are several. */
struct config_text {
    char text[112];
};
struct config_text sequence_describe(const struct sim *sim, uint32_t number);
/** The number of the configuration with this descriptor; CONFIG_NONE: it does not decode. */
uint32_t sequence_number(struct sim *sim, struct slice descriptor);
struct sim_change;
bool sequence_is_proposed_by(const struct sim *sim, uint32_t number, const struct sim_change *change);
/** Whether the configuration that this change proposes was decided. */
bool sequence_has_decided(const struct sim *sim, const struct sim_change *change);
/** Like sequence_number(), but an unknown configuration gives CONFIG_NONE. */
uint32_t sequence_find_descriptor(const struct sim *sim, struct slice descriptor);
uint32_t sequence_find(const struct sim *sim, struct config_id id);
/** The position of a host among the members, or -1. */
int sequence_member(const struct sim_config *config, uint32_t host_index);
/** Whether a member has lost the disk that it had in this configuration, and so must not serve it. */
bool sequence_has_forgotten(const struct sim *sim, uint32_t number, unsigned member_index);
/** Whether the host's record of a register is corrupt in this configuration, or has been. */
bool sequence_was_corrupt(const struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index);

/* sequence.c: the checks. */

/** Whether operations may still need the configuration. This ends when a deciding quorum of its members has recorded it
 * as retired, and a deciding quorum of the successor has recorded the successor as finalized. */
bool sequence_is_live(const struct sim *sim, uint32_t number);

/** After a restore, or before a forced rescue: forget the past, and take the sequence from the disks as they are. */
void sequence_rewind(struct sim *sim);

/** Check all committed data of a host (I1, I2, I4, I7, I9, I10). */
void watch_disk(struct sim *sim, uint32_t host_index);
/** Before watch_disk(): a crash may have lowered `trimmed` and `confirmed`, as I7 allows after lazy commits. */
void watch_lost_sweeps(struct sim *sim, uint32_t host_index);
/** A request or a note of the host's next commit concerns this shard. */
void watch_touch(struct sim *sim, uint32_t host_index, const struct request *request);
/** Like watch_disk(), after a commit. Usually skips data that the commit should not have changed. */
void watch_commit(struct sim *sim, uint32_t host_index);
/** Check a reply against the state in `txn`. Returns the configuration that the reply's `next` names. */
uint32_t watch_answer(struct sim *sim, uint32_t host_index, struct store_txn *txn, const struct request *request,
                      const struct reply *reply);
/** Check that a configuration in a host's reply is in the sequence (I3). */
void watch_told(struct sim *sim, uint32_t host_index, uint32_t told);
/** Check a configuration that a process returned as finalized or as pending (I3). */
void watch_known(struct sim *sim, uint32_t client_index, uint32_t number, bool is_finalized);
/** An operation completed only in the pending configuration `index`: check that later operations find it (I11). */
void watch_propagated(struct sim *sim, const struct sequence *sequence, uint32_t index);
/** The finish with this index has found no successor of the configuration (I9). */
void watch_finished(struct sim *sim, uint32_t number, uint32_t change_index);
/** Check that a request about configurations has taken effect on disk before its reply is sent (I8, I9). */
void watch_config_reply(struct sim *sim, uint32_t host_index, const struct host_job_item *item);

#endif
