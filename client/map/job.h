/*
 * The protocol of the map (docs/internals/map.md), as jobs: machines that tasks, commands and the simulator run through
 * map_job_runner(), until map_job_result() is not NULL.
 *
 * The map is one register, which many admins may edit at once, and any of them may die. So an edit is a conditional
 * write, and its writer must be able to learn its outcome later. For example, MAP_WRITE replaces map 7 like this:
 *
 *     GET map 7 --> PUT it among the earlier maps --> PUT map 8, on the tag of 7 --> VISIT the hosts, with map 8
 *                                                       |      ^
 *                                  conflict, or unknown v      | the register is unchanged
 *                                                       GET the register --> which map has taken the number 8?
 *
 * A job may be dropped at any step, as if its process had died. It hands every map that it reads or writes to the
 * engine, so client_map() is at least as late as its result.
 */
#ifndef CLIENT_MAP_JOB_H
#define CLIENT_MAP_JOB_H

#include "client/runner/runner.h"
#include "core/cluster/map.h"

struct map_job;

/** The number of earlier maps that are kept. Their keys depend on it. */
enum { MAP_EARLIER_COUNT = 128 };

/* Hosts that are off during a forced rescue may have later maps. Their numbers must not be used again (P1). */
enum { FORCED_SERIAL_LEAP = 1 << 20, FORCED_POOL_LEAP = 1 << 10 };

enum map_goal {
    /*
     * Read the register. Before the founding, the result is map 0. After a restore, the register may be behind `serial`
     * or client_map(). With `may_write`, the newest copy of any host is then written under a larger number.
     * AREG_EUNAVAIL: that copy is behind, too.
     */
    MAP_READ,
    /* The kept map `serial`, or an earlier one in its place, after a leap. AREG_ENOTFOUND: there is neither. */
    MAP_READ_EARLIER,
    /*
     * Found the map, or complete a founding. `edited` is map 0 with the present hosts (racks, weights, incarnations),
     * and with the map's own pool, whose members must be up. Hosts that only the configurations name are added.
     * AREG_EVERSION: a member's release is too old. Without `edited`, only a founding that has begun is completed;
     * AREG_ENOTFOUND: there is none.
     */
    MAP_FOUND,
    /*
     * Write `edited` under the next serial number, if the register still has `base`. Then hand it to the hosts that are
     * up. AREG_ESTALE: the register has another map, which is the result; edit that one.
     */
    MAP_WRITE,
    /*
     * The same for an edit that adds a pool in the state POOL_CREATING, with the largest number. Then create c0 of its
     * shards, and set it ready. AREG_ESTALE with `is_written`: a later edit has taken the reservation or a member away.
     */
    MAP_CREATE_POOL,
    /* Create `shards` anew and empty, as `edited` wants them. A forced MAP_READ then writes the map again. */
    MAP_RECREATE,
};

struct map_job_options {
    enum map_goal goal;
    void *context;            /* of its operations */
    uint64_t patience_ns;     /* each of its operations ends after this time without progress */
    struct map *base;         /* WRITE, CREATE_POOL: sealed; referenced */
    const struct map *edited; /* copied, with its time, author and reason. The job numbers and seals it */
    uint64_t serial;          /* READ, RECREATE: the largest that a host has shown, or 0. READ_EARLIER */
    const uint32_t *shards;   /* RECREATE: those that have lost all members; copied */
    uint32_t shard_count;
    bool is_forced; /* READ, after a forced rescue: write the newest copy in any case, with far larger numbers */
    bool may_write; /* READ: the client is an admin or a host */
    bool spreads;   /* READ: then hand the map to the hosts that are up, as WRITE does */
};

/** Errors are those of the engine's operations, and those named above. AREG_EMAYBE: the map may still be written. */
struct map_result {
    enum areg_error error;
    char detail[CLUSTER_WHY_BYTES];
    struct map *map; /* the last one that was read or written; NULL only after an error */
    bool is_written; /* `edited` has taken effect; FOUND: this job has completed the founding */
};

/** Whether the founding is complete. Only then may a map be edited. */
static inline bool map_is_founded(const struct map *map)
{
    return map_shard(map, MAP_SHARD) != NULL;
}

/** NULL: out of memory. */
struct map_job *map_job_create(const struct map_job_options *options);
/** NULL is allowed. With a `client`, operations that still run are canceled. Ignore their outcomes. */
void map_job_destroy(struct map_job *job, struct client *client, uint64_t now_ns);

/** Its driver has the job's `context`. The job also uses the engine of runner_run() itself. */
struct runner *map_job_runner(struct map_job *job);
/** NULL while the job runs, and until the step after its last outcome. Lent for the life of the job. */
const struct map_result *map_job_result(const struct map_job *job);

#endif
