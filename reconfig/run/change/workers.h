/*
 * Reads the progress of a pending configuration's workers, and pauses or throttles them. They are queried directly,
 * because the engine tracks them only while this process runs the reconfiguration.
 */
#ifndef RECONFIG_RUN_CHANGE_WORKERS_H
#define RECONFIG_RUN_CHANGE_WORKERS_H

#include "reconfig/health/shards.h"
#include "reconfig/run/admin.h"

/** The workers of one shard. */
struct workers {
    unsigned count; /* members of the pending configuration, in their order */
    struct host_asked hosts[MEMBER_COUNT_MAX];
    struct transfer_progress sum; /* over the workers that answered; is_paused if any is paused */
    unsigned silent_count;        /* workers that did not answer */
};

/** Ask all members of the shard's pending configuration. AREG_ENOMEM, AREG_EIO. */
enum areg_error workers_ask(const struct admin *admin, const struct shard *shard, struct workers *workers) MUST_USE;

/** New transfer settings. A setting whose `sets_` flag is false stays unchanged on each worker. */
struct pace {
    bool sets_paused;
    bool is_paused;
    bool sets_rate;
    uint64_t bytes_per_s;
};
/**
 * Change the workers' transfer settings, durably. AREG_EUNAVAIL if some did not answer, AREG_EACCES if a connection was
 * refused; `workers` shows which.
 */
enum areg_error workers_set_pace(const struct admin *admin, const struct shard *shard, const struct pace *pace,
                                 struct workers *workers) MUST_USE;

/** Whether the worker has reported its progress. */
bool worker_has_told(const struct host_asked *host);
/** Whether all that have answered have this limit. */
bool workers_have_rate(const struct workers *workers, uint64_t bytes_per_s);
/** The workers that report unfinished work. */
struct voters workers_busy(const struct workers *workers);
/** List the workers that did not answer: "s3 (tcp://...), s4 (why it was refused)". */
void workers_list_silent(const struct workers *workers, char *to, size_t room_bytes);
/** Name each worker that has registers it cannot move, with their count. Empty if there is no such worker. */
void workers_list_stuck(const struct workers *workers, char *to, size_t room_bytes);

#endif
