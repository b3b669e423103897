/*
 * What an export and an import share: the report, waiting, and operations on registers as they are stored, without
 * encryption. Both are procedures: they reach the world only through their port and their driver.
 *
 * The first failure stays in `error`, with its text in the report, and ends the call. The functions of this folder that
 * return a bool return false from then on, unless they state otherwise.
 *
 * Any wait may run the application's callbacks, which may throw an exception or end the thread. So whatever a caller
 * holds across these functions needs a cleanup attribute.
 */
#ifndef CLIENT_BACKUP_BACKUP_H
#define CLIENT_BACKUP_BACKUP_H

#include "client/backup/driver.h"
#include "client/backup/format.h"
#include "client/engine/floor.h"
#include "client/port/port.h"
#include "core/cluster/shard_table.h"

struct snapshot;

enum {
    /* Operations in flight, and the bytes of their values. One value is always allowed. */
    BACKUP_WINDOW_COUNT = 256,
    BACKUP_WINDOW_BYTES = 16 << 20,
};

/** The caller sets the first group of fields, and zeroes the rest. backup_fini() must follow in any case. */
struct backup {
    const struct backup_driver *driver;
    struct port *port;        /* NULL: a file is only checked */
    const char *own_pool;     /* that the client uses; "": those of the cluster file */
    uint32_t timeout_ms;      /* for each operation; not 0 */
    areg_problem_fn *problem; /* or NULL */
    void *arg;

    const struct cluster *cluster; /* lent by the engine, after backup_cluster() */
    struct map *map;               /* of backup_map(), one reference */
    bool is_map_a_copy;            /* its register was unavailable, so it may lack pools */
    struct pool pool;              /* "the call's pool", for all operations; zeroed: those of the cluster file */
    bool is_partial;               /* an export goes on past shards without a quorum, */
    struct shard_table missing;    /* which are these */
    char missing_pools[EXPORT_POOL_NAMES_BYTES]; /* their pools, each after a space; cut if it is full */
    struct snapshot *snapshot; /* borrowed; if set, it answers the reads and listings of the call's pool */
    enum areg_error error;
    struct areg_backup_report report;
};

/** A key in memory of its own. */
struct key_copy {
    size_t bytes;
    uint8_t at[AREG_KEY_BYTES_MAX];
};

void key_copy_set(struct key_copy *copy, struct slice key);

static inline struct slice key_copy_slice(const struct key_copy *copy)
{
    return slice_borrow(copy->at, copy->bytes);
}

void backup_fini(struct backup *backup);

/** These two return false. */
bool backup_fail(struct backup *backup, enum areg_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool backup_fail_memory(struct backup *backup);

/** Count a problem, and pass it to the application. */
void backup_problem(struct backup *backup, struct areg_problem problem, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
struct areg_problem problem_of_key(enum areg_problem_kind kind, struct slice key);
/** What users call this key: in an object pool, the name of its object. */
struct slice shown_key(struct slice key, bool is_of_object);
/** Count a register's record in the report. */
void backup_count(struct backup *backup, const struct export_record *record);

/** Let the driver show the progress, and take an interrupt. */
bool backup_tick(struct backup *backup);
/** Wait until an operation has ended, or for a short time. */
bool backup_wait(struct backup *backup);
/** Wait until the call has paused or ended. */
bool backup_await_call(struct backup *backup, const struct machine *call);

/** Wait for the cluster file; NULL after a failure. */
const struct cluster *backup_cluster(struct backup *backup);
/** The map, read once for each call; map 0 if there is none. Lent. NULL after a failure. */
const struct map *backup_map(struct backup *backup);
/** After a partial export has probed its shards: report the map as missing if map 0 may have hidden pools. */
bool backup_check_no_map(struct backup *backup);
/** The pool of this name if it is ready, or NULL; lent. A pool of the cluster file is found without the map. */
const struct pool *backup_find_pool(struct backup *backup, const char *name);
/** Make the client's own pool the call's. */
bool backup_use_own_pool(struct backup *backup);
/** The name of the call's pool, or "" for the pools of the cluster file. */
const char *backup_new_pool(const struct backup *backup);
/** How the keys begin that stand for this prefix in a pool. The result may point into `room`. */
struct slice backup_key_prefix(const struct pool *pool, struct slice prefix, struct key_copy *room);
/** After backup_cluster(): the call's pool, or else all those of the cluster file. */
const struct pool *backup_pools(const struct backup *backup, unsigned *count);
/** Copy the latest configuration of a shard that the engine knows. False: it knows none, which is no failure. */
bool backup_known_config(struct backup *backup, uint32_t shard, struct config *config);
struct known_floor backup_known_floor(struct backup *backup, const struct pool *pool);
/** client_known_rescue_ns() for backup_pools(). */
uint64_t backup_known_rescue_ns(struct backup *backup);
/** After backup_cluster(); -1: no pool matches the key. */
int64_t backup_shard_of_key(const struct backup *backup, struct slice key);
/**
 * After a timeout: whether the key's shard answers, so that another try is worth a whole timeout. Waits for a quarter
 * of one. If the shard is silent, the caller must fail; but a partial export gives the shard up, and gets true.
 */
bool backup_probe(struct backup *backup, struct slice key);
/**
 * List one key of each shard that may hold keys with this prefix, so that the engine knows its configuration. A partial
 * export gives up the shards that are silent; other errors are left to later operations.
 */
bool backup_probe_shards(struct backup *backup, struct slice prefix);
/** In a partial export: give up all shards of the call's pool. `why` is a predicate, such as "has no quorum". */
bool backup_leave_out_pool(struct backup *backup, const char *why);
/** Whether a partial export has given up the shard of this key. */
bool backup_misses_key(const struct backup *backup, struct slice key);
/** After backup_cluster(): whether backup_pools() use this shard for keys with the prefix, and it is not given up. */
bool backup_needs_shard(const struct backup *backup, uint32_t shard, struct slice prefix);
/** The shards of backup_pools(). */
struct shard_range backup_shards(const struct backup *backup);

/** One operation on a register, and its outcome. Zeroed, or cleared by access_clear(), before its first use. */
struct access {
    struct port *port;
    struct port_op op;
    enum areg_error error;
    bool is_in_shard; /* so AREG_EINVAL means that the pool was deleted */
    enum denial denial;
    uint64_t end_ns;
    struct tag tag;
    struct tag version;    /* as in struct client_done, */
    uint32_t config_index; /* and its `configuration` */
    bool is_decided;
    uint64_t ttl_ms; /* that is left */
    uint32_t value_bytes;
    unsigned piece_count;
    struct slice pieces[MEMBER_COUNT_MAX]; /* counted */
    char detail[sizeof((struct client_done *)NULL)->detail];
};

/** Clear the access, and begin the operation. Without a deadline it gets the call's timeout. */
bool access_begin(struct backup *backup, struct access *access, struct client_op op);
bool access_wait(struct backup *backup, struct access *access);
/** Both of them. The operation's own error is left to the caller. */
bool access_run(struct backup *backup, struct access *access, struct client_op op);
/** Abandon the operation if it is running, and free the value. */
void access_clear(struct access *access);
/** Make `pieces[0]` the whole value of a successful GET. */
bool access_join(struct backup *backup, struct access *access);
/** Fail with the operation's error: "cannot DOING KEY: ...". `key` may be empty. Returns false. */
bool access_fail(struct backup *backup, const struct access *access, const char *doing, struct slice key);
/** Whether the operation has failed because no pool matches its key, or the client is limited to other prefixes. */
bool access_is_out_of_reach(const struct access *access);
/** The text for the operation's error. */
const char *access_why(const struct access *access);

#endif
