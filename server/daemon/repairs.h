/*
 * Drives the mender (server/tasks/mender.h) on the agent's thread, starts the scrub thread, and keeps the figures of
 * both.
 */
#ifndef SERVER_DAEMON_REPAIRS_H
#define SERVER_DAEMON_REPAIRS_H

#include "server/daemon/scrub.h"
#include "server/tasks/mender.h"

struct repairs;
struct areg_client;

/** All of these must outlive the repairs. */
struct repairs_options {
    struct host *host;
    struct work_queue *jobs;
    struct areg_client *client; /* the agent's */
    void (*wake)(void *arg);    /* any thread: have the agent call repairs_turn() */
    void *arg;
};

/** AREG_ENOMEM only. */
enum areg_error repairs_create(struct repairs **repairs, const struct repairs_options *options) MUST_USE;
/** NULL is allowed. */
void repairs_destroy(struct repairs *repairs);

/* ---------------------------------------------------------------- the agent */

struct mender *repairs_mender(struct repairs *repairs);
/** Do the work that is due. The hub must not be locked, since this may wait for the disk. */
void repairs_turn(struct repairs *repairs);

/* ---------------------------------------------------------------- any thread */

/** MESSAGE_SCRUB. */
void repairs_ask(struct repairs *repairs, bool reads_fragments);
void repairs_set_pace(struct repairs *repairs, struct scrub_pace pace);

/* So many fit a status. */
enum { REPORTED_SHARD_COUNT_MAX = 16 };

struct reported_lacks {
    uint32_t shard;
    bool is_catching_up;
    uint64_t missing_since_ns;
    uint64_t counts[LACK_COUNT];
};

struct repair_figures {
    struct scrub_state scrub;
    bool is_asked;
    struct mender_counters counters;
    unsigned shard_count;
    unsigned named_count; /* the one after these, if there is one, sums up all other shards */
    struct reported_lacks shards[REPORTED_SHARD_COUNT_MAX + 1];
    uint32_t example_shard;
    struct examples examples; /* of the worst lack in any shard */
};
void repairs_figures(struct repairs *repairs, struct repair_figures *figures);

#endif
