/*
 * The inside of a job. A job is a chain of stages. A stage runs operations of one kind, and then calls the function
 * that begins the next stage, or ends the job.
 *
 *   goals.c      what each goal does
 *   founding.c   the founding
 *   register.c   reads and conditional writes of the map's register
 *   job.c        runs stages
 */
#ifndef CLIENT_MAP_INSIDE_H
#define CLIENT_MAP_INSIDE_H

#include "client/map/job.h"
#include "core/shard_table.h"

enum stage {
    STAGE_GET,      /* `key`, into `got` */
    STAGE_PUT,      /* `value` to `key`, if it still has `got_tag` */
    STAGE_JOIN,     /* c0 of `shards`, as `subject` wants it; into `configs` */
    STAGE_VOTE,     /* on c0 of the map's shard, from and into `configs` */
    STAGE_FINALIZE, /* the `configs` of `shards` */
    STAGE_SWEEP,    /* `shards` under the number of `subject`; into `configs` */
    STAGE_VISIT,    /* the hosts of `subject` */
};

/** Begins a stage, or ends the job. The first error of the last stage is in the job's result. */
typedef void then_fn(struct map_job *job, struct client *client);

/* Operations of one job at a time: enough to share commits, and few enough to leave room for a host's other tasks. */
enum { JOB_OPERATION_COUNT_MAX = 64 };

struct map_job {
    struct map_job_options options; /* without `edited`; `base` is referenced */
    struct map *draft;              /* the copy of `edited` */
    struct map_result result;
    bool is_over;
    unsigned retry_count;
    uint64_t wake_ns;
    uint64_t delay_ns; /* before the stage begins */

    /* The stage. */
    enum stage stage;
    then_fn *then;
    uint64_t patience_ns;
    uint32_t item_count;
    uint32_t begun_count;
    unsigned running_count;
    struct running {
        uint64_t id;
        uint32_t item;
    } running[JOB_OPERATION_COUNT_MAX];

    /* Its arguments and results. All maps are referenced. */
    char key[24];
    struct map *got; /* NULL: the register is empty. VISIT: the latest copy that was fetched */
    struct tag got_tag;
    bool has_shard; /* GET: the map's shard exists */
    bool is_blind;  /* PUT: it replaces a value that is lost */
    struct map *value;
    struct map *subject;
    uint32_t *shards;
    uint32_t shard_count;
    struct shard_table configs; /* each slot is a counted slice with a descriptor */
    uint64_t later_serial;      /* of a refusal */
    uint64_t serial_seen; /* the largest number that a host has shown, or whose map the client had before a read */

    /* register.c */
    then_fn *after_read;
    then_fn *after_write;
    struct map *held; /* by the register, at the last read; NULL: none */
    struct tag held_tag;
    struct map *next;  /* to be written */
    bool is_uncertain; /* a put of `next` may have taken effect, or may still do so */
};

/* job.c */

void job_begin(struct map_job *job, enum stage stage, then_fn *then);
void job_end(struct map_job *job, enum areg_error error);
/** The same with a new detail. */
__attribute__((format(printf, 3, 4))) void job_fail(struct map_job *job, enum areg_error error, const char *format,
                                                    ...);
/** End the job if the stage has failed. */
bool job_has_failed(struct map_job *job);
/** Count a retry, and delay the next stage. False: there were too many, and the job has ended. */
bool job_may_retry(struct map_job *job);
/** Make room for `count` numbers in `shards`. False: the job has ended. */
bool job_reserve_shards(struct map_job *job, uint32_t count);
/** Add the shards of a pool to them. */
void job_add_shards(struct map_job *job, const struct pool *pool);
/** The encoded configuration that the job has for a shard; empty: none. */
struct slice job_config(const struct map_job *job, uint32_t shard);
/** Reference `map` in `place`, and release the previous one. */
void map_set(struct map **place, struct map *map);

/* register.c */

/** Read the register into `held` and the result, and repair it if it is behind. Errors end the job. */
void register_read(struct map_job *job, struct client *client, then_fn *then);
/** Only read it into `got`. */
void register_get(struct map_job *job, then_fn *then);
/** Read an earlier map's place into `got`, which may then be another map. */
void register_read_earlier(struct map_job *job, uint64_t serial, then_fn *then);
/**
 * Seal `edited`, which is taken (NULL: out of memory), and write it in place of `held`. `then` finds AREG_OK or
 * AREG_ESTALE in the result, and the register's map in `held`. Other errors end the job.
 */
void register_write(struct map_job *job, struct map *edited, then_fn *then);

/* founding.c */

void founding_begin(struct map_job *job, struct client *client);

/* goals.c */

void goal_begin(struct map_job *job, struct client *client);
/** Hand the result's map to the hosts that are up, and end the job with AREG_OK. */
void goal_announce(struct map_job *job);

#endif
