/*
 * What an export and an import share: the report, the application's callbacks, waiting, and operations on registers as
 * they are stored, without encryption.
 *
 * The first failure stays in `error`, with its text in the report, and ends the call. The functions of this folder that
 * return a bool return false from then on, unless they state otherwise.
 *
 * Any wait may run the application's callbacks, which may throw an exception or end the thread. So whatever a caller
 * holds across these functions needs a cleanup attribute.
 */
#ifndef CLIENT_LIB_BACKUP_BACKUP_H
#define CLIENT_LIB_BACKUP_BACKUP_H

#include "client/engine/floor.h"
#include "client/lib/backup/format.h"
#include "client/lib/list.h"

enum {
    /* Operations in flight, and the bytes of their values. One value is always allowed. */
    BACKUP_WINDOW_COUNT = 256,
    BACKUP_WINDOW_BYTES = 16 << 20,
};

struct backup {
    struct areg_client *client; /* NULL: a file is only checked */
    uint32_t timeout_ms;
    areg_progress_fn *progress;
    areg_problem_fn *problem;
    void *arg;
    uint64_t progress_ns;          /* when `progress` is due; 0: the call has not begun */
    const struct cluster *cluster; /* lent by the engine, after backup_cluster() */
    struct map *map;               /* of backup_map(), one reference */
    struct pool pool;              /* "the call's pool", for all operations; zeroed: those of the cluster file */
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

/** Copy the application's options, which may be NULL, or of an earlier or later release, into the zeroed `to`. */
void backup_take_options(struct backup *backup, void *to, size_t to_bytes, const void *options);
/** `backup` must have its client, and backup_fini() as its cleanup. The other arguments are from the options. */
bool backup_begin(struct backup *backup, uint32_t timeout_ms, areg_progress_fn *progress, areg_problem_fn *problem,
                  void *arg);
void backup_fini(struct backup *backup);
/** Give the outcome to the application; `report` may be NULL. */
enum areg_error backup_end(struct backup *backup, struct areg_backup_report *report) MUST_USE;

/** These three return false. */
bool backup_fail(struct backup *backup, enum areg_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/** AREG_EIO, "cannot DOING PATH: " and the text of errno. */
bool backup_fail_io(struct backup *backup, const char *doing, const char *path);
bool backup_fail_memory(struct backup *backup);

/** Count a problem, and pass it to the application. */
void backup_problem(struct backup *backup, struct areg_problem problem, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
struct areg_problem problem_of_key(enum areg_problem_kind kind, struct slice key);
/** What users call this key: in an object pool, the name of its object. */
struct slice shown_key(struct slice key, bool is_of_object);
/** Count a register's record in the report. */
void backup_count(struct backup *backup, const struct export_record *record);

/** Take an interrupt, and call `progress` if it is due. */
bool backup_tick(struct backup *backup);
/** Wait until an operation has ended, or for a short time. */
bool backup_wait(struct backup *backup);
/** Wait until poll() shows these events. The handle's operations go on meanwhile. */
bool backup_await_fd(struct backup *backup, int fd, short events);

/** Wait for the cluster map; NULL after a failure. */
const struct cluster *backup_cluster(struct backup *backup);
/** The map, read once for each call; map 0 if there is none. Lent. NULL after a failure. */
const struct map *backup_map(struct backup *backup);
/** The pool of this name if it is ready, or NULL; lent. A pool of the cluster file is found without the map. */
const struct pool *backup_find_pool(struct backup *backup, const char *name);
/** Make the handle's pool the call's. */
bool backup_use_own_pool(struct backup *backup);
/** The name of the call's pool, or "" for the pools of the cluster file. */
const char *backup_new_pool(const struct backup *backup);
/** How the keys begin that stand for this prefix in a pool. The result may point into `room`. */
struct slice backup_key_prefix(const struct pool *pool, struct slice prefix, struct key_copy *room);
/** After backup_cluster(): the call's pool, or else all those of the cluster file. */
const struct pool *backup_pools(const struct backup *backup, unsigned *count);
struct known_floor backup_known_floor(struct backup *backup, const struct pool *pool);
/** client_known_rescue_ns() for backup_pools(). */
uint64_t backup_known_rescue_ns(struct backup *backup);
/** After backup_cluster(); -1: no pool matches the key. */
int64_t backup_shard_of_key(const struct backup *backup, struct slice key);
/** Fail with the error of a listing. Returns false. */
bool backup_fail_listing(struct backup *backup, enum areg_error error);
/**
 * After a timeout: whether the key's shard answers, so that another try is worth a whole timeout. Waits for a quarter
 * of one. If the shard is silent, the caller must fail.
 */
bool backup_probe(struct backup *backup, struct slice key);
/** Whether the call can go on with `key` after this outcome of a listing that it can do without. Fails otherwise. */
bool backup_survives_listing(struct backup *backup, enum areg_error error, struct slice key);
/** listing_create() for keys and tombstones, with the call's timeout. */
bool backup_list(struct backup *backup, struct listing_options options, struct listing **listing);
/** listing_next(). Also false after the last key. */
bool backup_next_key(struct backup *backup, struct listing *listing, struct listed_key *listed);

/** One operation on a register, and its outcome. Zeroed, or cleared by access_clear(), before its first use. */
struct access {
    struct areg_client *client;
    uint64_t id; /* 0: the operation is not running */
    enum areg_error error;
    bool is_in_shard; /* so AREG_EINVAL means that the pool was deleted */
    enum denial denial;
    uint64_t end_ns;
    struct tag tag;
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
