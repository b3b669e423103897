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
#include "core/cluster/shard_table.h"

enum stage {
    STAGE_GET,      /* `key`, into `got` */
    STAGE_PUT,      /* `subject` to `key`, if that still has `got_tag` */
    STAGE_VISIT,    /* exchange copies with the hosts of `subject`; the engine gets the newest one */
    STAGE_JOIN,     /* each of `shards`: the first configuration, as `subject` wants it */
    STAGE_VOTE,     /* on c0 of the map's shard, which is the only one in `shards` */
    STAGE_FINALIZE, /* each of `shards` */
    STAGE_SWEEP,    /* each of `shards`, under the number of `subject` */
};

/** Begins a stage, or ends the job. The first error of the last stage is in the job's result. */
typedef void then_fn(struct map_job *job);

/** All its maps are referenced. */
struct map_job {
    struct runner runner;
    struct map_job_options options; /* without `edited` */
    struct map *draft;              /* the copy of `edited` */
    struct client *client;          /* of the running step */
    struct map_result result;
    bool is_over;
    unsigned retry_count;
    uint64_t delay_ns; /* before the next stage begins */
    uint64_t begin_ns; /* of the stage */

    /* The stage. */
    enum stage stage;
    then_fn *then;
    uint32_t item_count; /* hosts or shards; otherwise 1 */
    uint32_t begun_count;
    uint32_t items[RUNNER_SLOT_COUNT]; /* of the running operations */
    struct member host;                /* of the offered operation */
    struct config wanted;              /* likewise */

    /* Its arguments and results. */
    char key[24];
    struct map *got; /* NULL: the register is empty */
    struct tag got_tag;
    bool has_shard; /* GET: the map's shard exists */
    bool is_blind;  /* PUT: it replaces a value that is lost */
    struct map *subject;
    struct shard_table shards; /* each slot is a counted slice: the configuration that the last stage has returned */
    uint64_t later_serial;     /* of a refusal */
    uint64_t serial_seen;      /* the register must have reached this number */

    /* register.c */
    then_fn *after_read;
    then_fn *after_write;
    struct map *held; /* by the register, at the last read; NULL: none */
    struct tag held_tag;
    struct map *next;  /* to be written */
    bool is_uncertain; /* a put of `next` may have taken effect, or may still do so */
};

/* job.c */

/** Does nothing if the job has ended. `subject` is NULL if the stage has none. */
void job_begin(struct map_job *job, enum stage stage, struct map *subject, then_fn *then);
/** End the job with the error of the last stage, or with AREG_OK. */
void job_end(struct map_job *job);
__attribute__((format(printf, 3, 4))) void job_fail(struct map_job *job, enum areg_error error, const char *format,
                                                    ...);
/** End the job if the stage has failed. */
bool job_has_failed(struct map_job *job);
/** Count a retry, and delay the next stage. After too many, end the job. */
void job_retry(struct map_job *job);
/** Add to `shards`, without configurations. Without memory, end the job. */
void job_add_shards(struct map_job *job, uint32_t first, uint32_t count);
/** Reference `map` in `place`, and release the previous one. */
void map_set(struct map **place, struct map *map);

/* register.c */

/** Read the register into `held` and the result, and repair it if it is behind. Errors end the job. */
void register_read(struct map_job *job, then_fn *then);
/** Only read it into `got`. */
void register_get(struct map_job *job, then_fn *then);
/** Read an earlier map's place into `got`, which may then be another map. */
void register_get_earlier(struct map_job *job, uint64_t serial, then_fn *then);
/**
 * Seal `edited`, which is taken (NULL: out of memory), and write it in place of `held`. `then` finds AREG_OK or
 * AREG_ESTALE in the result, and the register's map in `held`. Other errors end the job.
 */
void register_write(struct map_job *job, struct map *edited, then_fn *then);

/* founding.c and goals.c */

then_fn founding_begin, goal_begin;

#endif
