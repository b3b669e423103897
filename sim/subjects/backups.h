/*
 * Runs with backups (docs/internals/simulator.md, "Backups"). An operator runs the real export and import beside an
 * application, in two clusters, the *sites*. Each site is a simulated world with its own faults.
 *
 *     origin:  application works ....................... stops   import the chain   read everything
 *                      full export   incremental exports
 *     spare:                                                     import the chain   read everything
 *
 *   backups.c          the operator, and the checks of the files
 *   backup_data.c      the application, what it knows about its data, and the checks of a site
 *   backup_disaster.c  a disaster at the origin before the imports, and the checks of what survives it
 *   backup_process.c   a process that runs calls on a port; the driver of backups, with files in memory
 */
#ifndef SIM_SUBJECTS_BACKUPS_H
#define SIM_SUBJECTS_BACKUPS_H

#include "client/backup/procedures.h"
#include "sim/port.h"
#include "sim/sim.h"

/* ---------------------------------------------------------------- backup_process.c */

/** Operations of one process time out on some shards. Faults of a few hosts would hit all shards at once. */
struct shard_outage {
    uint64_t shard_mask; /* by the shard's number, modulo 63 */
    uint64_t ops_left;   /* until it begins */
};

struct backup_process {
    struct sim_port port; /* first */
    struct port_driver port_driver;
    const struct port_driver *base_driver;
    struct shard_outage outage;
    uint64_t wall_offset_ns;
    struct process_call *calls;
};

/** Start the process anew. Its wall clock is ahead of the world's by `wall_offset_ns`. */
void backup_process_open(struct backup_process *process, struct sim *sim, uint32_t client_index,
                         uint64_t wall_offset_ns);
/** All its calls must be freed. */
void backup_process_close(struct backup_process *process);
/** A call on these shards, with small parts and pieces. The request's data is borrowed until the call has ended. */
struct machine *backup_process_begin(struct backup_process *process, const struct areg_call_request *request,
                                     const struct list_options *shards);
void backup_process_resume(struct backup_process *process, struct machine *call);
void backup_process_free(struct backup_process *process, struct machine *call);
/** Carry out the steps of its calls that are due. Outcomes arrive in port_wait(). */
void backup_process_advance(struct backup_process *process);

struct memory_file {
    uint8_t *at;
    size_t bytes;
};

struct memory_source {
    struct source source; /* first */
    struct slice unread;
    struct sim_port *slow_port; /* if set, the file comes through a slow pipe, and this process may die in the wait */
};

struct memory_sink {
    struct sink sink; /* first */
    struct memory_file file;
};

struct memory_spool {
    struct spool spool; /* first */
    struct memory_sink output;
    struct backup *limited; /* if set, this export fails to append beyond `bytes_max` */
    uint64_t bytes_max;
};

/** The caller frees `output.file.at`. */
struct memory_spool memory_spool_create(void);
/** `bytes` are borrowed. */
struct memory_source memory_source_of(struct slice bytes);
/** The caller frees `file.at`. */
struct memory_sink memory_sink_create(void);

/** One export or import. */
struct sim_backup {
    struct backup backup; /* first */
    struct backup_process *process;
    uint64_t ticks_left; /* until its process is killed */
};

/** `process` may be NULL, to read a file. backup_fini() must follow. */
struct sim_backup sim_backup_of(struct backup_process *process);

/* ---------------------------------------------------------------- backup_data.c */

#define SITE_PREFIX "b/"

enum { SITE_POOL_COUNT_MAX = 3, SITE_KEY_COUNT = 5, SITE_WORKER_COUNT = 3, SITE_VALUE_BYTES_MAX = 1024 };

/** A write of a register or an object. */
struct site_write {
    uint32_t value; /* its size, which is unique for its key, and determines the bytes and the TTL. 0: a deletion */
    uint64_t begin_ns;
    uint64_t end_ns; /* UINT64_MAX: it may take effect at any later time */
};

struct site_key {
    uint32_t last_value;
    struct site_write *writes;
    size_t write_count;
    size_t write_room;
    /* After a disaster: what site_take_stock() has read, or an import has written since. */
    uint32_t found;
    bool is_broken; /* an object that lacks a piece */
};

enum { SITE_RECORD_COUNT_MAX = 512 };

/** What a restore must bring back of a pool's log, queue and lock. */
struct site_marks {
    uint64_t log_last;    /* the position of the last record that is known */
    uint64_t log_trimmed; /* records before this position may be gone */
    uint64_t pushed_count;
    uint64_t finished_count; /* also those with an unknown outcome */
    uint64_t token;          /* the largest that the lock has given out */
};

struct site_pool {
    struct pool pool; /* as in struct backup, but with its kind */
    struct site_key keys[SITE_KEY_COUNT];
    struct site_marks marks;
    uint32_t record_count;
    uint64_t positions[SITE_RECORD_COUNT_MAX]; /* by the record's number; 0: unknown */
    /* After a disaster. */
    uint64_t log_tail;      /* the head's last position, as site_take_stock() has found it */
    uint64_t log_read_last; /* the last record that it could read */
    bool may_log_fail;      /* at a hole after marks.log_last */
    bool may_queue_fail;
};

/** One call of the application. */
struct site_worker {
    struct machine *call; /* NULL: it is idle */
    struct site_pool *pool;
    unsigned key_index;
    size_t write_index;
    uint32_t written_bytes; /* of an object */
    uint32_t record_number;
    struct areg_record record;
    uint8_t data[SITE_VALUE_BYTES_MAX];
    uint64_t next_ns;
};

enum site_load {
    SITE_LOAD_ALL,
    SITE_LOAD_LOCKS,
    SITE_LOAD_DISTURBANCE, /* writes of keys, and trims of logs */
};

struct site {
    struct sim *sim;
    uint64_t wall_offset_ns;
    const char *log_name;
    unsigned pool_count;
    struct site_pool pools[SITE_POOL_COUNT_MAX];

    struct backup_process application;
    struct site_worker workers[SITE_WORKER_COUNT];
    uint64_t think_ns;
    uint32_t calls_left;
    enum site_load load;
    unsigned loss_permyriad; /* of the weather, during a rest */
    unsigned corrupt_permyriad;
    bool is_running; /* the application's process is open */
    bool is_harmed;  /* a disaster may have cost acknowledged writes */
};

/** Found the pools, and start the application, which is idle. `origin` is NULL, or the site that this one replaces. */
void site_init(struct site *site, struct sim *sim, const struct site *origin);
void site_fini(struct site *site);
/** Let the application take its turn. It is the `on_step` of a port, and `arg` is the site. */
void site_step(void *arg);
/** Let the application begin this many calls, and wait for their ends. */
void site_work(struct site *site, uint32_t call_count);
/** Stop the application in the middle of some calls. */
void site_abandon_work(struct site *site);
/** These two do nothing if the application runs already, or is stopped already. */
void site_start(struct site *site);
void site_stop(struct site *site);
/** Begin no faults, and lose no messages, until site_end_rest(). */
void site_rest(struct site *site);
void site_end_rest(struct site *site);
/** End all faults. The process of the operator must be closed. */
void site_heal(struct site *site);
/** Of the queue; 0: it has none. */
uint32_t site_partition_count(const struct site *site);
/** Without faults: read all data, and check B2 to B4. */
void site_check(struct site *site);
/** The same without logs, queues and locks. */
void site_check_keys(struct site *site);

/** After a disaster: read the keys and logs, and check that their data is the application's (B5). */
void site_take_stock(struct site *site);
/** From now on, each key has the value that was found, unless a later write replaces it. */
void site_accept_stock(struct site *site);

/** The index of the register or object with this name, or -1. */
int site_key_index(struct slice name);
struct slice site_key_name(unsigned key_index);
void site_add_write(struct site_key *key, struct site_write write);
/** Whether the key may have had this value at some time from `begin_ns` until now. */
bool site_may_have(const struct site_key *key, uint32_t value, uint64_t begin_ns);
/** Whether a value has the bytes and the TTL that its size demands. */
bool site_is_intact(const struct site_pool *pool, unsigned key_index, struct slice value, uint64_t ttl_ms);

#define SITE_LOCK SITE_PREFIX "lock"
#define SITE_QUEUE SITE_PREFIX "queue"

/* ---------------------------------------------------------------- backups.c */

struct operator_state;

/** Let the application work, and then export until that succeeds. */
void operator_export(struct operator_state *state);
/** Let the application do work that no file has. */
void operator_work_on(struct operator_state *state);
/** During a recovery: run `import --keep-existing --force` once for each file, whatever comes of it. */
void operator_try_to_fill(struct operator_state *state);
/** sim_run() for options with `has_backups`. */
void backups_run(const struct sim_options *options, struct sim_report *report);

/* ---------------------------------------------------------------- backup_disaster.c */

/** Make a last export, strike, and recover. False: a check has failed, or only a new cluster can help. */
bool backup_disaster_run(struct operator_state *state, struct site *site);

#endif
