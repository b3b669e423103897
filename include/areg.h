/*
 * areg.h - the client library of areg, a cluster of atomic registers.
 *
 * A register is a named value. Every operation on a register is atomic (linearizable): it appears to
 * take effect at one instant between its call and its completion, even if other clients use the register
 * or hosts crash and restart, as long as the register's configuration keeps a quorum.
 *
 * Conventions for all functions:
 *
 * Threads     Only one thread at a time may use a client handle. Open one handle for each thread: all
 *             handles of a process share its connections, unless it asks for more hubs (areg_clone_on_hub()).
 *             Values may be read and freed on any thread.
 * Priority    With AREG_THROTTLE=on in the environment, the library slows large values down while they delay the small
 *             operations of the process, until one has used a quarter of its timeout. The default is off.
 * Time        Relative, in milliseconds. 0 means the default; see AREG_NO_WAIT and AREG_FOREVER.
 * Ownership   "borrowed": used until the call returns. "copied": the caller keeps its own. "taken": the
 *             library frees it, also if the call fails. "lent": valid until the stated event.
 * Errors      Every function that can fail returns an enum areg_error. AREG_OK: done. AREG_EMAYBE: outcome
 *             unknown, the write may take effect now, later, or never; reads never return it. All others:
 *             no effect, now or ever.
 * Zero        A zeroed struct of options selects the defaults.
 */
#ifndef AREG_H
#define AREG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define AREG_VERSION_MAJOR 0
#define AREG_VERSION_MINOR 4
#define AREG_VERSION_PATCH 0

#if defined(__GNUC__)
#define AREG_MUST_USE __attribute__((warn_unused_result))
#define AREG_API __attribute__((visibility("default")))
#else
#define AREG_MUST_USE
#define AREG_API
#endif

#define AREG_KEY_BYTES_MAX 1024u         /* a key has 1..1024 bytes of any content */
#define AREG_VALUE_BYTES_MAX (16u << 20) /* a value has 0..16 MiB */
#define AREG_ENCRYPTION_BYTES 48u        /* with encrypted values, limits that derive from 16 MiB are so much lower */

#define AREG_NO_WAIT 0u /* areg_run: do not wait */
#define AREG_FOREVER UINT32_MAX

/** The outcome of a call or an operation. The numbers are part of the ABI. */
enum areg_error {
    AREG_OK = 0,
    /* No effect, now or ever. */
    AREG_ENOTFOUND = 1,  /* the register holds no value */
    AREG_ESTALE = 2,     /* conditional write: the register has a tag other than `base` */
    AREG_EINVAL = 3,     /* a bad argument */
    AREG_ETOOBIG = 4,    /* value above AREG_VALUE_BYTES_MAX; see also AREG_ENCRYPTION_BYTES */
    AREG_EBUSY = 5,      /* too many operations in flight, or the lock is held; try again */
    AREG_EUNAVAIL = 6,   /* no quorum answered before the deadline */
    AREG_EFULL = 7,      /* too many hosts have no free space for the value, or the queue is full */
    AREG_EACCES = 8,     /* this client or operation was refused, or a key is missing or unusable */
    AREG_EVERSION = 9,   /* a host speaks another version of the protocol, or runs a release before 0.3.0 */
    AREG_ECORRUPT = 10,  /* the newest value is lost: too few intact fragments, or forged ciphertext */
    AREG_ECANCELED = 11, /* canceled before any effect */
    AREG_ENOMEM = 12,    /* out of memory */
    AREG_EIO = 13,       /* a local file, socket or disk failed */
    /* Outcome unknown. */
    AREG_EMAYBE = 14, /* the write may take effect now, later, or never */
};

/**
 * The tag of a value identifies the write that it is from. No two writes have the same tag. Tags are ordered by z, then
 * by writer. {0,0} is the tag of a register that was never written. In a transactional pool, a register without a value
 * may show a floor tag {z,0} instead, which is only a base for a conditional write.
 */
struct areg_tag {
    uint64_t z;
    uint64_t writer;
};

/** Room for a printed tag, "z.writer" with the writer in hexadecimal, and its final NUL. */
#define AREG_TAG_TEXT_BYTES 40

struct areg_client;
struct areg_value;

/* ---------------------------------------------------------------- errors */

/** One English sentence for an error; never NULL; static. */
AREG_API const char *areg_strerror(enum areg_error error);
/** The constant's own name, "AREG_EUNAVAIL"; never NULL; static. */
AREG_API const char *areg_error_name(enum areg_error error);
/** Whether the same call is safe to repeat, and may succeed later. Not AREG_EACCES, which needs a change of keys. */
AREG_API bool areg_may_retry(enum areg_error error);

/* ---------------------------------------------------------------- tags */

/** Print `tag` as "z.writer" into `text`; returns `text`. */
AREG_API const char *areg_tag_print(struct areg_tag tag, char text[AREG_TAG_TEXT_BYTES]);
/** Parse what areg_tag_print() printed; AREG_EINVAL for anything else. */
AREG_API enum areg_error areg_tag_parse(const char *text, struct areg_tag *tag) AREG_MUST_USE;

/* ---------------------------------------------------------------- values */

/** Frees memory that was given to areg_value_wrap(). May run on any thread that calls the library; must not throw. */
typedef void areg_free_fn(void *data, void *arg);

/**
 * A new value of `value_bytes` bytes, to be filled in through areg_value_data_mutable() before it is written.
 * NULL if there is no memory or the value is above AREG_VALUE_BYTES_MAX.
 */
AREG_API struct areg_value *areg_value_create(size_t value_bytes) AREG_MUST_USE;
/**
 * A value that uses the caller's memory, without a copy. The memory must not change until `free_fn` runs, which happens
 * once, possibly long after the write has completed, because the value may still be sent to slow hosts.
 * `free_fn` may be NULL for memory that stays valid as long as the process uses the library.
 * NULL if there is no memory or the value is too large: then the memory still belongs to the caller.
 */
AREG_API struct areg_value *areg_value_wrap(const void *data, size_t value_bytes, areg_free_fn *free_fn,
                                            void *arg) AREG_MUST_USE;
/** Add a reference to the value; returns `value`. */
AREG_API struct areg_value *areg_value_ref(struct areg_value *value);
/** Release one reference; NULL is allowed. */
AREG_API void areg_value_free(struct areg_value *value);
/** The value's size in bytes. */
AREG_API size_t areg_value_bytes(const struct areg_value *value);
/**
 * All bytes in one piece, lent until the value is freed; an empty value has a valid pointer, too.
 * A value that was read may have arrived in up to k pieces. The first call then copies them into one, and keeps it;
 * areg_value_pieces() avoids this copy. NULL if there is no memory for it.
 */
AREG_API const void *areg_value_data(struct areg_value *value);
/** The bytes of a value made by areg_value_create() and not yet written; else NULL. */
AREG_API void *areg_value_data_mutable(struct areg_value *value);

/** One contiguous part of a value. */
struct areg_piece {
    const void *data;
    size_t piece_bytes;
};
#define AREG_PIECES_MAX 32u
/** The value as up to AREG_PIECES_MAX pieces in order, lent until it is freed; returns their number. */
AREG_API size_t areg_value_pieces(const struct areg_value *value, struct areg_piece pieces[AREG_PIECES_MAX]);

/* ---------------------------------------------------------------- client */

struct areg_options {
    uint32_t timeout_ms;   /* default deadline of an operation; 0 = 5000 */
    uint32_t inflight_max; /* concurrent operations, 1..4096; 0 = 1024 */
    char *detail;          /* room for one line that explains why areg_open() failed; or NULL */
    size_t detail_bytes;
};

/**
 * Open a client handle.
 *
 * @where    Seeds, "tcp://h1:7600,tcp://h2:7600" (any one live host is enough), or the path of a client
 *           settings file (one that contains no "://"), which holds, in libconfig's syntax,
 *               seeds = [ "tcp://h1:7600", "tcp://h2:7600" ];
 *               timeout = "5 s";      # optional; options->timeout_ms overrides it
 *               pool = "videos";      # optional, else AREG_POOL; see areg_use_pool()
 *               security: { secret = "web.secret"; values = "web.values"; };   # each optional; relative to this file
 *               moved = [ "s1@tcp://h9:7600" ];   # optional: new addresses that the cluster has not stored yet
 *           Seeds of that form set `moved`, too; without either, AREG_MOVED does. Copied.
 * @options  NULL for the defaults; copied, but `detail` is written to before this call returns.
 *
 * Secret   With a key file (`secret`, else the environment's AREG_SECURITY_SECRET), all connections are authenticated
 *          and encrypted. At least one seed must then carry its host's public key, as in "tcp://h1:7600/KEY".
 *          Operations that the hosts refuse fail with AREG_EACCES, and their detail says why.
 * Values   With a file of value keys (`values`, else AREG_SECURITY_VALUES), the handle encrypts all that it writes,
 *          in place of the copy of a put; a struct areg_value is copied, too. A read never returns a value that it
 *          cannot authenticate: AREG_EACCES (unknown key, or not encrypted), AREG_ECORRUPT (changed, or copied from
 *          another register). A STAT gives the size of the plaintext, but does not authenticate the value. Changes of
 *          this file take effect within a second.
 *
 * Returns at once, without waiting for a host: operations wait for the cluster, up to their timeouts.
 * A handle cannot be used after fork() in the child: its functions return AREG_EINVAL, and areg_close() only frees
 * memory. The child can open its own handles.
 * Returns  AREG_EINVAL (malformed address, file or option), AREG_EACCES (a file of keys is missing, unreadable, or
 *          accessible to other users; or only one of client and seeds has a key), AREG_ENOMEM, AREG_EIO.
 */
AREG_API enum areg_error areg_open(struct areg_client **client, const char *where,
                                   const struct areg_options *options) AREG_MUST_USE;

/** Key files of one handle. NULL selects the file that the settings or the environment name; "" selects none. */
struct areg_keys {
    const char *secret; /* as security.secret */
    const char *values; /* as security.values */
};

/** Like areg_open(), with key files that override the settings and the environment. `keys` is borrowed, or NULL. */
AREG_API enum areg_error areg_open_with_keys(struct areg_client **client, const char *where,
                                             const struct areg_options *options,
                                             const struct areg_keys *keys) AREG_MUST_USE;

/**
 * Use the pool of this name for all keys, listings, locks, queues and logs of the handle. Each pool that was made by
 * "areg-reconfig pool create" has keys of its own. With a pool of the cluster file, a key is refused if its prefix
 * selects another pool.
 *
 * @name     Copied; it overrides the settings and AREG_POOL. NULL or "": the pools of the cluster file, by prefix.
 *
 * Returns at once. The first operation looks for the pool, and fails with AREG_EINVAL if it does not exist. From then
 * on the handle stays with the pool that it has found: once that is deleted, operations fail with AREG_EINVAL (writes
 * under way with AREG_EMAYBE). To reach a later pool of the same name, call this function again.
 * Returns  AREG_EINVAL (malformed name, or inside a callback), AREG_EBUSY (operations or calls are under way).
 */
AREG_API enum areg_error areg_use_pool(struct areg_client *client, const char *name) AREG_MUST_USE;

/**
 * Open another handle, for another thread, with the options, keys and pool of `client`. It reads no file, and finds the
 * hosts that `client` has found, also if the seeds are gone. AREG_ENOMEM, AREG_EIO, and AREG_EINVAL in a forked child.
 */
AREG_API enum areg_error areg_clone(struct areg_client **copy, struct areg_client *client) AREG_MUST_USE;

/*
 * A hub is one connection to each host, which its handles share. Only one thread at a time works for a hub, so each hub
 * uses at most one core. areg_open() takes hub 0, areg_clone() the original's, and a handle never leaves its hub.
 * Hubs are independent clients: their requests share no packets, and AREG_THROTTLE sees only one hub.
 */
#define AREG_HUB_COUNT_MAX 64u

/** Like areg_clone(), on the hub with this index. AREG_EINVAL unless it is below AREG_HUB_COUNT_MAX. Since 0.4.0. */
AREG_API enum areg_error areg_clone_on_hub(struct areg_client **copy, struct areg_client *client,
                                           uint32_t hub_index) AREG_MUST_USE;
/**
 * Let one thread use several cores for objects, exports and imports. With a `hub_count` above 1, the handle starts up
 * to that many threads, each on its own hub, which move the pieces and values of 64 KiB and more. The threads run no
 * callbacks, get no signals, and end in areg_close(). One object uses at most 8. Clones begin with a count of 1.
 * Since 0.4.0.
 *
 * Returns  AREG_EINVAL (not 1..AREG_HUB_COUNT_MAX, or inside a callback), AREG_EBUSY (operations or calls are under
 * way, or an object is open).
 */
AREG_API enum areg_error areg_hubs_set(struct areg_client *client, uint32_t hub_count) AREG_MUST_USE;

/**
 * Close the handle. Operations in progress are completed first, with AREG_ECANCELED or AREG_EMAYBE; their callbacks run
 * inside this call, and cannot submit new ones. Calls are canceled as by areg_call_cancel(), and have one second to
 * give back their leases. The last write of a commit, and data for slow hosts, each have up to one second, too. NULL is
 * allowed. The call is ignored inside callbacks of this handle, and inside any areg_free_fn.
 */
AREG_API void areg_close(struct areg_client *client);

/* ---------------------------------------------------------------- operations */

enum areg_op {
    AREG_GET = 1,  /* the value and its tag */
    AREG_PUT = 2,  /* a new value */
    AREG_DEL = 3,  /* delete the value */
    AREG_STAT = 4, /* the tag and the size, without the value */
};

/** The outcome of one operation; lent to the callback until it returns, except `value`, which the callback owns. */
struct areg_result {
    uint64_t id; /* from areg_submit() */
    enum areg_error error;
    /* AREG_OK: tag of the value read or written; AREG_ENOTFOUND: of the delete, or {0,0}; AREG_ESTALE: of the newer
     * value; AREG_EMAYBE: of this write, or {0,0} if it had none yet or, outside plain pools, has tried several. */
    struct areg_tag tag;
    struct areg_value *value; /* GET, AREG_OK: the callback frees it with areg_value_free(); else NULL */
    uint64_t value_bytes;     /* GET, STAT */
    uint32_t rounds;          /* number of message rounds */
    uint32_t configuration;   /* number of the newest configuration that was used; the first one is 0 */
    const char *detail;       /* one readable line, such as the hosts that did not answer; never NULL */
    void *arg;                /* as in the request */
};

/**
 * Runs exactly once for each admitted operation, inside areg_run(), areg_wait(), areg_close() or a blocking call.
 * It may submit and cancel operations on the same handle. Calls that run, wait, block or close are refused there.
 */
typedef void areg_done_fn(const struct areg_result *result, void *arg);

/** Instead of a callback: areg_next() returns the outcome. */
#define AREG_KEEP ((areg_done_fn *)1)

/** One operation to submit. */
struct areg_request {
    enum areg_op op;
    const void *key; /* 1..AREG_KEY_BYTES_MAX bytes of any content; copied */
    size_t key_bytes;
    const void *data; /* PUT without `value`: copied */
    size_t data_bytes;
    struct areg_value *value; /* PUT: written without a copy; one more reference is held while needed; or NULL */
    /* PUT, DEL: a conditional write, which is refused with AREG_ESTALE if the register has a different tag;
     * copied; or NULL. {0,0} matches a register that was never written; a deleted one has the tag of its delete.
     * {0,0} also matches any floor tag. In a transactional or decided pool this is a compare-and-set: at most one
     * write on a base takes effect. In a plain pool, several concurrent writes with the same base may all succeed, and
     * the last one stays. */
    const struct areg_tag *base;
    uint32_t timeout_ms; /* 0 = the handle's default; AREG_FOREVER = no deadline */
    areg_done_fn *done;  /* AREG_KEEP; or NULL: the outcome is dropped, and a value that was read is freed */
    void *arg;
};

/**
 * Start operations: either all of them or none.
 *
 * Two writes of one handle to one key take effect in the order of submission; reads may take effect in any order.
 * Requests are sent by the next areg_run(), and requests that are sent together share packets. So submit everything
 * first, then run.
 *
 * @ids      Room for `count` ids, or NULL.
 *
 * Returns   AREG_EINVAL (also for more than `inflight_max` at once), AREG_ETOOBIG, AREG_EBUSY (`inflight_max` reached),
 *           AREG_ENOMEM: no operation was started, and areg_detail() explains why.
 * Delivers  GET, STAT: AREG_OK, AREG_ENOTFOUND, AREG_EUNAVAIL, AREG_ECORRUPT, AREG_ECANCELED, AREG_EVERSION,
 *           AREG_EACCES, AREG_ENOMEM, and AREG_EIO if the process has no descriptor or thread left for a connection.
 *           PUT, DEL: AREG_OK, AREG_EMAYBE, AREG_EFULL, and the same errors except AREG_ENOTFOUND and AREG_ECORRUPT;
 *           with `base` also AREG_ESTALE and AREG_ECORRUPT.
 * Cost      GET: one round of messages and one value received, two rounds when hosts disagree. PUT: two
 *           rounds, n/k values sent. DEL, STAT: no value. Outside plain pools, concurrent writers of one register
 *           take turns, which costs further rounds. In a decided pool, hosts flush in both rounds of a write, and a
 *           third round is needed if the handle has not seen the register's latest tag. Outside plain pools, a PUT
 *           of up to 16 KiB takes one round if the handle has read or written its `base` within about 20 ms, 2k > n,
 *           and no others compete for the register. While members of an ec pool are down, a PUT also sends their
 *           fragments to other members, which may take a further round.
 */
AREG_API enum areg_error areg_submit(struct areg_client *client, const struct areg_request *requests, size_t count,
                                     uint64_t *ids) AREG_MUST_USE;

/**
 * Send, receive and run callbacks, until at least one operation has completed or `wait_ms` is over; with AREG_FOREVER
 * also until no operation is in progress. Returns the number of operations that completed; each step of a call
 * (areg_call_begin()) counts as one, and so does the stat that finds a cached value outdated.
 */
AREG_API size_t areg_run(struct areg_client *client, uint32_t wait_ms);
/**
 * The outcome of the next operation that was submitted with AREG_KEEP, in the order in which they end. Waits like
 * areg_run(); false if there is none. The caller owns `result->value`; `result->detail` is lent until the next call
 * with this handle. An operation counts towards `inflight_max` until its outcome has been returned here.
 */
AREG_API bool areg_next(struct areg_client *client, uint32_t wait_ms, struct areg_result *result);
/** areg_run() until the operation `id` has completed; AREG_EINVAL if no such operation is in progress. */
AREG_API enum areg_error areg_wait(struct areg_client *client, uint64_t id) AREG_MUST_USE;
/**
 * Cancel an operation: it completes in the next areg_run(), with AREG_ECANCELED, or AREG_EMAYBE for a write that may
 * have reached a host. AREG_EINVAL if no such operation is in progress.
 */
AREG_API enum areg_error areg_cancel(struct areg_client *client, uint64_t id) AREG_MUST_USE;
/**
 * Stop the handle's current wait; if it is not waiting, its next wait returns at once. areg_run() and areg_next() then
 * return without an outcome, and areg_wait() returns AREG_ECANCELED. A blocking call cancels its operation, and returns
 * AREG_ECANCELED, or AREG_EMAYBE for a write that may have reached a host. Safe on any thread and in signal handlers,
 * for example to end a call at once on Ctrl-C.
 */
AREG_API void areg_interrupt(struct areg_client *client);
/**
 * A file descriptor that becomes readable when areg_run(client, AREG_NO_WAIT) has something to do: replies, timers, or
 * new operations. It belongs to the handle: poll it, but do not read from it. -1: the process has no descriptor left.
 */
AREG_API int areg_fd(struct areg_client *client);

/* ---------------------------------------------------------------- blocking calls */

/*
 * Each returns the outcome of its operation, or why it was not started; areg_detail() explains it. While they wait,
 * they work like areg_run(), so callbacks of other operations may run inside them. `tag` may be NULL; it is set as in
 * struct areg_result on AREG_OK, AREG_ENOTFOUND, AREG_ESTALE and AREG_EMAYBE, and zeroed otherwise.
 */

/** Options of one blocking operation; NULL or zeroed for the defaults. */
struct areg_op_options {
    uint32_t timeout_ms;
    const struct areg_tag *base; /* as in struct areg_request */
};

/** Read; on AREG_OK the caller frees `*value` with areg_value_free(); otherwise it is NULL. */
AREG_API enum areg_error areg_get(struct areg_client *client, const void *key, size_t key_bytes,
                                  const struct areg_op_options *options, struct areg_value **value,
                                  struct areg_tag *tag) AREG_MUST_USE;
/** Write the bytes at `data` (copied once). */
AREG_API enum areg_error areg_put(struct areg_client *client, const void *key, size_t key_bytes, const void *data,
                                  size_t data_bytes, const struct areg_op_options *options,
                                  struct areg_tag *tag) AREG_MUST_USE;
/** Write a struct areg_value, without a copy; the caller keeps its reference. */
AREG_API enum areg_error areg_put_value(struct areg_client *client, const void *key, size_t key_bytes,
                                        struct areg_value *value, const struct areg_op_options *options,
                                        struct areg_tag *tag) AREG_MUST_USE;
/** Delete: the register holds no value afterwards. Deleting a register without a value is AREG_OK. */
AREG_API enum areg_error areg_del(struct areg_client *client, const void *key, size_t key_bytes,
                                  const struct areg_op_options *options, struct areg_tag *tag) AREG_MUST_USE;
/** Tag and size of the value, without transferring it. */
AREG_API enum areg_error areg_stat(struct areg_client *client, const void *key, size_t key_bytes,
                                   const struct areg_op_options *options, struct areg_tag *tag,
                                   uint64_t *value_bytes) AREG_MUST_USE;
/** The detail line of the handle's last blocking call or areg_submit(), never NULL; lent until the next one. */
AREG_API const char *areg_detail(const struct areg_client *client);
/** Whether the handle encrypts all that it writes. Since 0.3.0. */
AREG_API bool areg_has_value_keys(const struct areg_client *client);

/** One listed key; lent to the callback until it returns. */
typedef bool areg_key_fn(const void *key, size_t key_bytes, struct areg_tag tag, void *arg);
/**
 * List the keys that begin with `prefix`, in the order of their bytes. Long keys that share their first 448 bytes are
 * all fetched before the first of them is shown. `each` returns false to stop.
 *
 * The list is not a snapshot: keys being written or deleted during the call may or may not be listed.
 * Returns AREG_OK, AREG_EUNAVAIL, AREG_EACCES, AREG_EINVAL, AREG_ENOMEM, AREG_EIO, AREG_ECANCELED. The timeout is for
 * each page of keys. Here, and in scans, watches, exports and reads of objects, many reads share the link: their
 * timeouts start again while the hosts deliver other replies.
 */
AREG_API enum areg_error areg_list(struct areg_client *client, const void *prefix, size_t prefix_bytes,
                                   const struct areg_op_options *options, areg_key_fn *each, void *arg) AREG_MUST_USE;

/** One key of a scan. */
struct areg_entry {
    const void *key;
    size_t key_bytes;
    struct areg_tag tag;
    const void *data; /* empty unless the scan wants values */
    size_t data_bytes;
    /* The value is unreadable: AREG_ECORRUPT (lost), AREG_EACCES (such as for an unknown value key), AREG_EVERSION. */
    enum areg_error error;
    const char *detail; /* of the error; never NULL */
};

/** One entry; lent to the callback until it returns. Return false to stop. */
typedef bool areg_entry_fn(const struct areg_entry *entry, void *arg);

/** Options of a scan; NULL or zeroed for the defaults. */
struct areg_scan_options {
    size_t struct_bytes; /* its size, since later releases add fields; 0 = its first size */
    const void *start;   /* leave out the keys before this one; borrowed. Next page: the last key and a zero byte */
    size_t start_bytes;
    uint32_t limit;      /* of entries; 0 = none */
    uint32_t timeout_ms; /* for each page of keys, and each value */
    bool wants_values;
    bool wants_unreadable; /* `each` also gets entries with an `error`; otherwise that error ends the scan */
    bool wants_sizes;      /* without values: `data` is empty, but `data_bytes` is the stored size; since 0.3.0 */
    uint8_t reserved[5];   /* must be 0 */
};

/**
 * Like areg_list(), with a first key, a limit and values. Each value is an atomic read, and a key that has lost its
 * value to a delete by then is left out. The scan reads up to 64 values, or about 16 MiB, ahead of `each`.
 */
AREG_API enum areg_error areg_scan(struct areg_client *client, const void *prefix, size_t prefix_bytes,
                                   const struct areg_scan_options *options, areg_entry_fn *each,
                                   void *arg) AREG_MUST_USE;

/** How one host answered a ping. */
struct areg_host_status {
    const char *id;      /* "s1" */
    const char *address; /* "tcp://127.0.0.1:7601" */
    bool is_up;
    uint32_t round_trip_us;
    const char *status; /* a JSON object with the host's counters, "" when it is down */
};
typedef void areg_host_fn(const struct areg_host_status *host, void *arg);
/**
 * Ask the present members of all shards for their status, including those of a pending change. This needs no quorum.
 * Hosts that the cluster file names in no pool are reported if they are up. A host before release 0.3.0 counts as
 * down, and areg_detail() names the first one.
 *
 * Returns AREG_OK if at least one host is up, else AREG_EUNAVAIL, or AREG_EIO or AREG_ENOMEM if the reason is a limit
 * of this process, AREG_EACCES if the hosts refuse this client, or AREG_EVERSION; AREG_EINVAL, AREG_ECANCELED.
 */
AREG_API enum areg_error areg_ping(struct areg_client *client, const struct areg_op_options *options,
                                   areg_host_fn *each, void *arg) AREG_MUST_USE;
/**
 * Write the hosts that the handle knows of as seeds for areg_open(), with their keys: as many as fit, and a NUL. So
 * another process can find the cluster, also if the handle's own seeds are gone. It asks no host. Since 0.4.0.
 * Returns  the length of the text; 0 until a host has answered.
 */
AREG_API size_t areg_seeds(struct areg_client *client, char *text, size_t room_bytes);

/* ---------------------------------------------------------------- watching */

/** Later releases may add kinds. */
enum areg_event_kind {
    AREG_EVENT_PUT = 1,         /* the key has this value */
    AREG_EVENT_DELETE = 2,      /* the key had a value, and now has none */
    AREG_EVENT_CURRENT = 3,     /* the watch has caught up: after the first values, and after each outage */
    AREG_EVENT_UNAVAILABLE = 4, /* the watch may be behind; with a key: only this key cannot be read. It goes on */
};

struct areg_event {
    enum areg_event_kind kind;
    enum areg_error error; /* UNAVAILABLE: why; else AREG_OK */
    const void *key;       /* NULL if the event concerns the whole watch */
    size_t key_bytes;
    const void *data; /* PUT: the value; else NULL */
    size_t data_bytes;
    struct areg_tag tag; /* PUT, DELETE: as from areg_get() */
    const char *detail;  /* of the error; never NULL */
};

/** Options of a watch; NULL or zeroed for the defaults. */
struct areg_watch_options {
    size_t struct_bytes;          /* its size, since later releases add fields; 0 = its size in 0.2.0 */
    const struct areg_tag *after; /* one key: the tag of a value that the caller has, and needs no event for; or NULL */
    uint32_t timeout_ms;          /* for each read */
    bool is_prefix;               /* watch all keys that begin with `key`, which may then be empty */
    uint8_t reserved[3];          /* must be 0 */
};

/** One event; lent to the callback until it returns. Return false to stop. It may make blocking calls on the handle. */
typedef bool areg_event_fn(const struct areg_event *event, void *arg);

/**
 * Follow a key or a prefix, in any pool of registers: call `each` with the present values, then with
 * AREG_EVENT_CURRENT, and then with changes. The watch goes on through outages, restarts and reconfigurations.
 *
 * Order    Each PUT and DELETE is the result of an atomic read. The events of one key follow the order of its writes.
 *          They may skip writes, but never the last one. Different keys have no common order.
 * Returns  AREG_OK if `each` has returned false; AREG_ECANCELED after areg_interrupt(); AREG_EVERSION if too many hosts
 *          run a release before 0.3.0; AREG_EUNAVAIL if no host answers at the start; AREG_EINVAL (also if the
 *          pool is deleted), AREG_EACCES, AREG_ENOMEM.
 * Cost     One get for each event. An idle watch sends one request to each host in 5 s.
 */
AREG_API enum areg_error areg_watch(struct areg_client *client, const void *key, size_t key_bytes,
                                    const struct areg_watch_options *options, areg_event_fn *each,
                                    void *arg) AREG_MUST_USE;

/**
 * Wait until the register has another tag than `*tag`, also through an outage; then it is like areg_get().
 *
 * @tag      In: from an earlier read or write, or {0,0}. Out, on AREG_OK and AREG_ENOTFOUND: the new tag.
 * Returns  AREG_EBUSY if the tag is still the same after `wait_ms`, which may be AREG_FOREVER.
 */
AREG_API enum areg_error areg_wait_change(struct areg_client *client, const void *key, size_t key_bytes,
                                          struct areg_tag *tag, uint32_t wait_ms, const struct areg_op_options *options,
                                          struct areg_value **value) AREG_MUST_USE;

/* ---------------------------------------------------------------- coordination */

/*
 * Updates, locks, queues and logs are blocking calls built on compare-and-set. They share these rules:
 *
 * Pools      In a plain pool they return AREG_EINVAL, and areg_detail() names the command that makes the pool
 *            transactional.
 * Content    A register without a value is a counter at 0, a free lock, an empty queue or an empty log. A register with
 *            content of another kind gives AREG_EINVAL, and stays as it is.
 * Conflicts  If another writer was faster, they pause for a random time and try again. The timeout covers all tries;
 *            AREG_EUNAVAIL if it ends first. `base` in struct areg_op_options must be NULL.
 * Errors     Those of areg_get() and areg_put(); AREG_ENOTFOUND and AREG_ESTALE only where stated.
 * Results    Zeroed after an error, unless stated otherwise. Pointers to numbers and tags may be NULL.
 * Callbacks  They may make blocking calls on the same handle; areg_close() is ignored there.
 */

/**
 * Write the bytes at `data` (copied) only if the register holds no value, also after a delete. AREG_ESTALE if it holds
 * one; `tag` is then that value's.
 */
AREG_API enum areg_error areg_create(struct areg_client *client, const void *key, size_t key_bytes, const void *data,
                                     size_t data_bytes, const struct areg_op_options *options,
                                     struct areg_tag *tag) AREG_MUST_USE;

/** What areg_update() does with the register. */
enum areg_change {
    AREG_LEAVE = 0,
    AREG_WRITE = 1,
    AREG_DELETE = 2,
};

/**
 * Compute a register's next value. May run several times in one call; only the last run counts.
 *
 * @data  The current value, lent until the callback returns; NULL if the register holds none.
 * @next  For AREG_WRITE, set it to the new value; NULL there gives AREG_ENOMEM. Taken, whatever the callback returns.
 */
typedef enum areg_change areg_update_fn(const void *data, size_t data_bytes, struct areg_value **next, void *arg);

/**
 * Read a register, call `change`, and write its result, as one atomic step.
 *
 * @tag      AREG_OK: the tag of the write; after AREG_LEAVE, the tag that was read.
 *
 * Outcome   The change is applied at most once: the call never tries again after AREG_EMAYBE.
 * Cost      One get and one conditional write for each try.
 * TTL       The write removes the key's TTL. To give the key a new one, use AREG_CALL_UPDATE with `ttl_ms`.
 */
AREG_API enum areg_error areg_update(struct areg_client *client, const void *key, size_t key_bytes,
                                     const struct areg_op_options *options, areg_update_fn *change, void *arg,
                                     struct areg_tag *tag) AREG_MUST_USE;

/**
 * Add `delta` to a counter, and give the new `sum`; a delta of 0 only reads. The counter is stored as decimal text,
 * such as "-42". AREG_EINVAL if the sum does not fit into 64 bits.
 *
 * The write removes the key's TTL. For a counter that expires, use AREG_CALL_INCREMENT with `ttl_ms`.
 */
AREG_API enum areg_error areg_increment(struct areg_client *client, const void *key, size_t key_bytes, int64_t delta,
                                        const struct areg_op_options *options, int64_t *sum) AREG_MUST_USE;

/**
 * Options for the lease of a lock, a job or a key; NULL or zeroed for the defaults.
 *
 * When a lease has ended, another client may take the lock or the job. The clients' wall clocks affect only when that
 * is. Each new holder gets a *token* above 0 and above all earlier tokens of this key. From then on the old token is
 * refused, although its holder may still be running.
 *
 * A call with `wait_ms` goes on through an outage until that time is over. A lease counts from the start of its write.
 * If the write takes three quarters of it, the call renews the lease before it returns. A lease that is shorter than
 * its writes is lengthened by twice their time, up to 2 s.
 */
struct areg_lease_options {
    uint32_t timeout_ms; /* starts again after each pause within `wait_ms` */
    uint32_t lease_ms;   /* 0 = 10000; AREG_FOREVER = until it is released */
    uint32_t wait_ms;    /* acquire, take: how long to wait for the lock or a job; 0 = AREG_NO_WAIT; or AREG_FOREVER */
};

/** What is left now of the lease from the handle's last blocking acquire, take or renew; 0 if that has failed. */
AREG_API uint32_t areg_lease_left_ms(const struct areg_client *client);

/**
 * Acquire a lock. It is not recursive, and waiting clients get it in no particular order.
 *
 * Returns  AREG_EBUSY if it is still held after `wait_ms`. After AREG_EMAYBE the caller does not hold the lock, which
 *          may stay unavailable for one lease.
 */
AREG_API enum areg_error areg_lock_acquire(struct areg_client *client, const void *key, size_t key_bytes,
                                           const struct areg_lease_options *options, uint64_t *token) AREG_MUST_USE;
/** Begin a new lease with the same token. AREG_ESTALE if the lock was released, or acquired again. */
AREG_API enum areg_error areg_lock_renew(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                         const struct areg_lease_options *options) AREG_MUST_USE;
/** Release the lock. AREG_ESTALE as for areg_lock_renew(). */
AREG_API enum areg_error areg_lock_release(struct areg_client *client, const void *key, size_t key_bytes,
                                           uint64_t token, const struct areg_op_options *options) AREG_MUST_USE;

#define AREG_FENCED_BYTES_MAX (AREG_VALUE_BYTES_MAX - 32u)

/**
 * Read a fenced register: one that stores, beside its value, the largest token that has read or written it. All its
 * tokens must come from the same lock, or the same job. On AREG_OK the caller frees `*value`.
 *
 * @token   From now on, smaller tokens are refused, also after AREG_ENOTFOUND. Storing a new token is a write, so
 *          AREG_EMAYBE is possible; the call is safe to repeat. 0 reads without a token, and is never refused.
 *
 * Returns  AREG_ESTALE if a larger token has been used; AREG_ENOTFOUND before the first areg_fenced_put().
 */
AREG_API enum areg_error areg_fenced_get(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                         const struct areg_op_options *options,
                                         struct areg_value **value) AREG_MUST_USE;
/** Write up to AREG_FENCED_BYTES_MAX bytes (copied) to a fenced register. AREG_ESTALE as for areg_fenced_get(). */
AREG_API enum areg_error areg_fenced_put(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                         const void *data, size_t data_bytes,
                                         const struct areg_op_options *options) AREG_MUST_USE;

#define AREG_JOB_BYTES_MAX (64u << 10)
#define AREG_QUEUE_BYTES_MAX (1u << 20) /* all unfinished jobs of a short queue, plus 36 bytes for each */

/** A job that was taken from a queue. */
struct areg_job {
    uint64_t id;              /* from areg_queue_push() */
    uint64_t token;           /* of this lease */
    uint32_t attempt;         /* 1 when the job is taken for the first time */
    struct areg_value *value; /* the caller frees it with areg_value_free() */
};

/**
 * Add a job (copied) to a queue. Ids rise, with gaps. A new queue is *short*: every change writes all its jobs.
 * Returns AREG_ETOOBIG above AREG_JOB_BYTES_MAX, AREG_EFULL if a short queue would exceed AREG_QUEUE_BYTES_MAX.
 */
AREG_API enum areg_error areg_queue_push(struct areg_client *client, const void *key, size_t key_bytes,
                                         const void *data, size_t data_bytes, const struct areg_op_options *options,
                                         uint64_t *id) AREG_MUST_USE;
/**
 * The same, and make the queue *long* until it is deleted: its backlog of waiting jobs has no limit, whichever function
 * pushes them. Its key must be a valid name of a log, and it uses the same further keys.
 */
AREG_API enum areg_error areg_queue_push_long(struct areg_client *client, const void *key, size_t key_bytes,
                                              const void *data, size_t data_bytes,
                                              const struct areg_op_options *options, uint64_t *id) AREG_MUST_USE;
/**
 * Push a job that cannot be taken during the next `delay_ms`, which must be below AREG_FOREVER. Such jobs count towards
 * AREG_QUEUE_BYTES_MAX in a long queue, too.
 */
AREG_API enum areg_error areg_queue_push_after(struct areg_client *client, const void *key, size_t key_bytes,
                                               const void *data, size_t data_bytes, uint32_t delay_ms,
                                               const struct areg_op_options *options, uint64_t *id) AREG_MUST_USE;

#define AREG_PUSH_LONG 1u /* make the queue long, like areg_queue_push_long() */
#define AREG_PARTITION_COUNT_MAX 64u

/** All options of a push; NULL or zeroed for the defaults. */
struct areg_push_options {
    size_t struct_bytes; /* its size, since later releases add fields; 0 = its size in 0.4.0 */
    uint32_t timeout_ms; /* ignored in a transaction */
    uint32_t delay_ms;
    uint32_t flags;
    /* 2, 4, 8, 16, 32 or 64: if there is no queue, create it with so many partitions. AREG_EINVAL if it has another
     * number, or none. 0 = use the queue as it is. */
    uint32_t partition_count;
    /* Jobs with the same order key go to the same partition; borrowed. NULL: a random partition. */
    const void *order_key;
    size_t order_key_bytes;
};

/**
 * Like areg_queue_push(), with further options. Since 0.4.0.
 *
 * Each *partition* is a long queue with its own register, so writers of different partitions do not conflict. All
 * functions work on such a queue, but order, rising ids and tokens, and the moment of a count or a listing hold only
 * within each partition. Its key has up to 943 bytes, none of them zero. A push that fails may have created the queue.
 * Releases before 0.4.0 get AREG_EINVAL from it. Calls get AREG_EBUSY while it is being deleted.
 */
AREG_API enum areg_error areg_queue_push_with(struct areg_client *client, const void *key, size_t key_bytes,
                                              const void *data, size_t data_bytes,
                                              const struct areg_push_options *options, uint64_t *id) AREG_MUST_USE;
/**
 * Take the first waiting job. It stays in the queue until areg_queue_finish(); if its lease ends, it goes to the back.
 * Returns AREG_ENOTFOUND if there is none after `wait_ms`. After AREG_EMAYBE, a job may stay unavailable for one lease.
 * A long queue that has no room for the next job of its backlog gives AREG_EBUSY while workers have jobs, and otherwise
 * AREG_EFULL. AREG_ECORRUPT if that job is lost; see areg_queue_drop().
 */
AREG_API enum areg_error areg_queue_take(struct areg_client *client, const void *key, size_t key_bytes,
                                         const struct areg_lease_options *options, struct areg_job *job) AREG_MUST_USE;

/** Further options of a take; NULL or zeroed for the defaults. */
struct areg_take_options {
    size_t struct_bytes;  /* its size, since later releases add fields; 0 = its size in 0.2.0 */
    uint32_t attempt_max; /* a waiting job that was taken so often is set aside as dead; 0 = no limit */
    uint32_t reserved;    /* must be 0 */
};

/** Like areg_queue_take(), with further options. */
AREG_API enum areg_error areg_queue_take_with(struct areg_client *client, const void *key, size_t key_bytes,
                                              const struct areg_lease_options *lease,
                                              const struct areg_take_options *options,
                                              struct areg_job *job) AREG_MUST_USE;
/** Begin a new lease with the same token. AREG_ESTALE if the job was finished, released, set aside or taken again. */
AREG_API enum areg_error areg_queue_renew(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                          const struct areg_lease_options *options) AREG_MUST_USE;
/** Remove the job from the queue; succeeds at most once for each job. AREG_ESTALE as for areg_queue_renew(). */
AREG_API enum areg_error areg_queue_finish(struct areg_client *client, const void *key, size_t key_bytes,
                                           uint64_t token, const struct areg_op_options *options) AREG_MUST_USE;
/** End the lease, and move the job to the back of the queue. AREG_ESTALE as for areg_queue_renew(). */
AREG_API enum areg_error areg_queue_release(struct areg_client *client, const void *key, size_t key_bytes,
                                            uint64_t token, const struct areg_op_options *options) AREG_MUST_USE;
/** The same, with a delay as in areg_queue_push_after(). */
AREG_API enum areg_error areg_queue_release_after(struct areg_client *client, const void *key, size_t key_bytes,
                                                  uint64_t token, uint32_t delay_ms,
                                                  const struct areg_op_options *options) AREG_MUST_USE;
/** Count the jobs that can be taken, and those that are taken or delayed. Dead jobs are in neither count. */
AREG_API enum areg_error areg_queue_count(struct areg_client *client, const void *key, size_t key_bytes,
                                          const struct areg_op_options *options, uint64_t *waiting_count,
                                          uint64_t *taken_count) AREG_MUST_USE;

enum areg_job_state {
    AREG_JOB_WAITING = 0,
    AREG_JOB_TAKEN = 1,
    AREG_JOB_DELAYED = 2,
    AREG_JOB_DEAD = 3, /* set aside after `attempt_max` attempts, until it is retried or dropped */
};

struct areg_job_status {
    uint64_t id;
    enum areg_job_state state;
    uint32_t attempt; /* how often it was taken */
    uint32_t left_ms; /* of its lease or its delay */
    const void *data;
    size_t data_bytes;
};

/** One job; lent to the callback until it returns. Return false to stop. */
typedef bool areg_job_fn(const struct areg_job_status *job, void *arg);

/**
 * Call `each` for all jobs, in the queue's order and as of one moment. In the backlog of a long queue, jobs that
 * workers take meanwhile may be missing.
 */
AREG_API enum areg_error areg_queue_list(struct areg_client *client, const void *key, size_t key_bytes,
                                         const struct areg_op_options *options, areg_job_fn *each,
                                         void *arg) AREG_MUST_USE;
/**
 * Make a job wait at the back of the queue, with no attempts. AREG_ENOTFOUND if there is no job with this id, or
 * if it is in the backlog of a long queue; AREG_EBUSY if it is taken, unless its lease has no end.
 */
AREG_API enum areg_error areg_queue_retry(struct areg_client *client, const void *key, size_t key_bytes, uint64_t id,
                                          const struct areg_op_options *options) AREG_MUST_USE;
/** Remove a job; with id 0, the lost jobs that stop a long queue. Errors as for areg_queue_retry(). */
AREG_API enum areg_error areg_queue_drop(struct areg_client *client, const void *key, size_t key_bytes, uint64_t id,
                                         const struct areg_op_options *options) AREG_MUST_USE;
/** Delete a queue with all its jobs, and free their space. After AREG_EMAYBE, repeat it. */
AREG_API enum areg_error areg_queue_delete(struct areg_client *client, const void *key, size_t key_bytes,
                                           const struct areg_op_options *options) AREG_MUST_USE;

/* ---------------------------------------------------------------- expiry */

/*
 * The hosts delete a key when its time to live (TTL) is over, counted from the start of the write at the earliest. No
 * wall clock matters. Any later write without a TTL removes it (docs/use/expiry.md). A write with a TTL needs a
 * transactional pool; otherwise it returns AREG_EINVAL, and areg_detail() names the command that changes the pool.
 */

/** Like areg_put(), with a TTL from 1 ms to 100 years. */
AREG_API enum areg_error areg_put_expiring(struct areg_client *client, const void *key, size_t key_bytes,
                                           const void *data, size_t data_bytes, uint64_t ttl_ms,
                                           const struct areg_op_options *options, struct areg_tag *tag) AREG_MUST_USE;
/** Like areg_create(), with such a TTL. */
AREG_API enum areg_error areg_create_expiring(struct areg_client *client, const void *key, size_t key_bytes,
                                              const void *data, size_t data_bytes, uint64_t ttl_ms,
                                              const struct areg_op_options *options,
                                              struct areg_tag *tag) AREG_MUST_USE;
/** Like areg_stat(), with the time that is left: at least 1, or 0 if the key has no TTL. Also for plain pools. */
AREG_API enum areg_error areg_ttl(struct areg_client *client, const void *key, size_t key_bytes,
                                  const struct areg_op_options *options, struct areg_tag *tag, uint64_t *value_bytes,
                                  uint64_t *ttl_ms) AREG_MUST_USE;
/**
 * Wait until the key has no value, and create it with `lease_ms` (below AREG_FOREVER) as its TTL. `tag` identifies the
 * holder, and its z is a token. areg_del() with that base ends the lease. Errors as for areg_lock_acquire().
 */
AREG_API enum areg_error areg_lease_acquire(struct areg_client *client, const void *key, size_t key_bytes,
                                            const void *data, size_t data_bytes,
                                            const struct areg_lease_options *options,
                                            struct areg_tag *tag) AREG_MUST_USE;
/**
 * Start the TTL of a key again, with `lease_ms`. Its value and its tag stay, so watchers get no event.
 * Returns AREG_ESTALE if the key has expired or has another tag; AREG_EINVAL if it has no TTL.
 */
AREG_API enum areg_error areg_renew(struct areg_client *client, const void *key, size_t key_bytes, struct areg_tag tag,
                                    const struct areg_lease_options *options) AREG_MUST_USE;

/* ---------------------------------------------------------------- transactions */

/*
 * A transaction reads and writes several keys at one instant (docs/use/transactions.md). It keeps its writes until the
 * commit, and its reads see them. All keys are in transactional pools, and the written ones in the same pool; otherwise
 * AREG_EINVAL. AREG_ESTALE is a *conflict*: a key has changed or was locked, and the transaction cannot commit.
 * Only one thread at a time may use a transaction.
 */

#define AREG_TXN_KEYS_MAX 128u        /* read or written, with the request key; more give AREG_ETOOBIG */
#define AREG_TXN_BYTES_MAX (4u << 20) /* the old and new values of the written keys, as they are stored; likewise */
#define AREG_TXN_JOBS_MAX 128u        /* that it pushes, to all queues together; likewise */

struct areg_txn;

struct areg_key {
    const void *key;
    size_t key_bytes;
    struct areg_tag tag;
};

/** Options of a commit; NULL or zeroed for the defaults. */
struct areg_txn_options {
    size_t struct_bytes; /* its size, since later releases add fields; 0 = its size in 0.2.0 */
    /* A key that identifies the request, or NULL; borrowed. The commit stores the reply there. While that key has a
     * value, a repeated request has no effect, and gives AREG_OK with the first reply. So repeat after AREG_EMAYBE. */
    const void *request;
    size_t request_bytes;
    uint64_t keep_ms;    /* the TTL of the request key; 0 = 24 hours */
    uint32_t timeout_ms; /* for all tries together */
    uint32_t reserved;   /* must be 0 */
};

/** May run several times in one call; only the last run counts. `txn` is lent until it returns. */
typedef enum areg_error areg_txn_fn(struct areg_txn *txn, void *arg);

/**
 * Run `function` in a transaction, and commit it. After a conflict, repeat both, like areg_update().
 *
 * @reply    On AREG_OK the caller frees `*reply`, which is empty without areg_txn_reply(); or NULL.
 * Returns   An error of `function`, which then has no effect; the errors of areg_update(); AREG_ETOOBIG.
 */
AREG_API enum areg_error areg_transact(struct areg_client *client, const struct areg_txn_options *options,
                                       areg_txn_fn *function, void *arg, struct areg_value **reply) AREG_MUST_USE;

/** Like areg_get(); an own write has the tag {0,0}. All reads are of one instant, also if the commit fails. */
AREG_API enum areg_error areg_txn_get(struct areg_txn *txn, const void *key, size_t key_bytes,
                                      struct areg_value **value, struct areg_tag *tag) AREG_MUST_USE;
/** Read keys at once, and set their tags. The caller frees `count` values; a key without a value gives NULL. */
AREG_API enum areg_error areg_txn_get_many(struct areg_txn *txn, struct areg_key *keys, size_t count,
                                           struct areg_value **values) AREG_MUST_USE;
/**
 * Require that the key has this tag; NULL or {0,0}: that it has no value. Own writes do not count. A failed
 * condition gives AREG_ESTALE, too, and so does the commit, but areg_transact() does not try again.
 */
AREG_API enum areg_error areg_txn_expect(struct areg_txn *txn, const void *key, size_t key_bytes,
                                         const struct areg_tag *tag) AREG_MUST_USE;
/** Write the bytes at `data` (copied) in the commit; `ttl_ms` is 0 for no TTL. It never blocks. */
AREG_API enum areg_error areg_txn_put(struct areg_txn *txn, const void *key, size_t key_bytes, const void *data,
                                      size_t data_bytes, uint64_t ttl_ms) AREG_MUST_USE;
/** Delete the key in the commit. It never blocks. */
AREG_API enum areg_error areg_txn_del(struct areg_txn *txn, const void *key, size_t key_bytes) AREG_MUST_USE;

/**
 * Push a job (copied) in the commit, like areg_queue_push_after(); `delay_ms` and `flags` may be 0. It never blocks.
 * The queue counts as a written key. Its changes are no conflict: the commit repeats itself until its timeout.
 * The commit gives the errors of a push, and AREG_EINVAL if the transaction also reads or writes that key.
 * Since 0.3.0.
 */
AREG_API enum areg_error areg_txn_push(struct areg_txn *txn, const void *key, size_t key_bytes, const void *data,
                                       size_t data_bytes, uint32_t delay_ms, uint32_t flags) AREG_MUST_USE;
/** The same, like areg_queue_push_with(). Each partition that gets a job counts as a written key. Since 0.4.0. */
AREG_API enum areg_error areg_txn_push_with(struct areg_txn *txn, const void *key, size_t key_bytes, const void *data,
                                            size_t data_bytes, const struct areg_push_options *options) AREG_MUST_USE;
/** Set the reply (copied). It never blocks. */
AREG_API enum areg_error areg_txn_reply(struct areg_txn *txn, const void *data, size_t data_bytes) AREG_MUST_USE;
/** Explains the last error of a function on this transaction; never NULL; lent until the next one. */
AREG_API const char *areg_txn_detail(const struct areg_txn *txn);

/** Begin a transaction without the loop. Its blocking functions use `client`, which may be NULL if it has none. */
AREG_API enum areg_error areg_txn_begin(struct areg_client *client, struct areg_txn **txn) AREG_MUST_USE;
/** Like one try of areg_transact(). Whatever the outcome, only areg_txn_detail() and areg_txn_free() may follow. */
AREG_API enum areg_error areg_txn_commit(struct areg_txn *txn, const struct areg_txn_options *options,
                                         struct areg_value **reply) AREG_MUST_USE;
/** The tags that were read, the writes, jobs and reply, for areg_txn_load(). Never encrypted. The caller frees it. */
AREG_API enum areg_error areg_txn_save(struct areg_txn *txn, struct areg_value **saved) AREG_MUST_USE;
/** Like areg_txn_begin(), but continue a saved transaction (copied), in any process. AREG_EINVAL if it is damaged. */
AREG_API enum areg_error areg_txn_load(struct areg_client *client, const void *saved, size_t saved_bytes,
                                       struct areg_txn **txn) AREG_MUST_USE;
/** Add a reference, for example to keep a lent transaction; returns `txn`. */
AREG_API struct areg_txn *areg_txn_ref(struct areg_txn *txn);
/** Release one reference: on any thread, also after areg_close() and while calls use it. NULL is allowed. */
AREG_API void areg_txn_free(struct areg_txn *txn);

/* ---------------------------------------------------------------- logs */

/*
 * A log is a sequence of records, in the same order for all readers. Positions begin at 1 and rise, with gaps. A log
 * uses the register of its name, and the keys that begin with its name and a zero byte.
 */

#define AREG_LOG_NAME_BYTES_MAX 960u /* a log's name has 1..960 bytes, none of them zero */
#define AREG_LOG_TAGS_MAX 8u         /* of one record */
#define AREG_LOG_BATCH_MAX 256u      /* records in one append */
#define AREG_LOG_END UINT64_MAX      /* above every position */

struct areg_record {
    uint64_t position;    /* ignored by areg_log_append() */
    const uint64_t *tags; /* numbers above 0 by which readers select records; unrelated to struct areg_tag */
    size_t tag_count;
    const void *data; /* 0..AREG_VALUE_BYTES_MAX bytes */
    size_t data_bytes;
};

/** Options of an append; NULL or zeroed for the defaults. */
struct areg_append_options {
    uint32_t timeout_ms;
    const uint64_t *after; /* append only if no record has a position above this one (0: the log is new); or NULL */
    uint64_t tag;          /* with `after`: only records with this tag count; 0 = all */
};

/**
 * Append 1..AREG_LOG_BATCH_MAX records (borrowed): all of them, at consecutive positions, or none.
 *
 * @position  Of the last of these records.
 *
 * Returns    AREG_ESTALE if the condition fails, if `after` is above the last position, or if records above `after`
 *            were trimmed. After AREG_EMAYBE the records are appended at most once.
 */
AREG_API enum areg_error areg_log_append(struct areg_client *client, const void *log, size_t log_bytes,
                                         const struct areg_record *records, size_t count,
                                         const struct areg_append_options *options, uint64_t *position) AREG_MUST_USE;

/** Options for reading a log; NULL or zeroed for the defaults. */
struct areg_read_options {
    uint32_t timeout_ms; /* for each register that is read */
    uint32_t wait_ms;    /* forward: how long to wait for a first record, also through an outage; or AREG_FOREVER */
    uint64_t tag;        /* only records with this tag; 0 = all */
};

/** One record; lent to the callback until it returns. Return false to stop. */
typedef bool areg_record_fn(const struct areg_record *record, void *arg);

/**
 * Read forward: call `each` for the records at or above `from`, including all that were appended before this call.
 *
 * @from    0 = the oldest record that is kept.
 * @resume  The `from` with which a later call continues; also set after an error.
 *
 * Returns  AREG_OK, also if there was no record. AREG_ESTALE if the next record was trimmed, if `from` is beyond the
 *          next position, or if the log is deleted during the wait.
 */
AREG_API enum areg_error areg_log_next(struct areg_client *client, const void *log, size_t log_bytes, uint64_t from,
                                       const struct areg_read_options *options, areg_record_fn *each, void *arg,
                                       uint64_t *resume) AREG_MUST_USE;

/** The place of a reader. A position alone cannot tell a log from a later one with the same name. */
struct areg_log_cursor {
    uint64_t log_id;   /* 0 = the log that has the name now, or will have it first */
    uint64_t position; /* as `from` */
};

/**
 * Like areg_log_next(), and AREG_ESTALE if the log with the cursor's id was deleted. The cursor moves behind each
 * record before its callback runs, so the callback can store it with the record's effects.
 */
AREG_API enum areg_error areg_log_follow(struct areg_client *client, const void *log, size_t log_bytes,
                                         struct areg_log_cursor *cursor, const struct areg_read_options *options,
                                         areg_record_fn *each, void *arg) AREG_MUST_USE;
/** Read backward: the records at or below `from` (AREG_LOG_END: all), down to the oldest one that is kept. */
AREG_API enum areg_error areg_log_prev(struct areg_client *client, const void *log, size_t log_bytes, uint64_t from,
                                       const struct areg_read_options *options, areg_record_fn *each,
                                       void *arg) AREG_MUST_USE;
/** The positions of the last record that was appended, and of the last one that was trimmed; 0 if there is none. */
AREG_API enum areg_error areg_log_tail(struct areg_client *client, const void *log, size_t log_bytes,
                                       const struct areg_op_options *options, uint64_t *last,
                                       uint64_t *trimmed) AREG_MUST_USE;
/**
 * Remove the records below `before` (AREG_LOG_END: all that exist now), and free their space. The timeout starts again
 * with each register that is freed. After AREG_EMAYBE, repeat it; but AREG_LOG_END then covers newer records too.
 */
AREG_API enum areg_error areg_log_trim(struct areg_client *client, const void *log, size_t log_bytes, uint64_t before,
                                       const struct areg_op_options *options) AREG_MUST_USE;

/* ---------------------------------------------------------------- objects */

/*
 * Objects of up to 5 TiB, in an object pool (docs/use/objects.md); choose it with areg_use_pool(). An object becomes
 * visible all at once or not at all. A timeout applies to each step, not to the whole object.
 */

#define AREG_NAME_BYTES_MAX 960u /* a name has 1..960 bytes, none of them zero */
#define AREG_OBJECT_BYTES_MAX (UINT64_C(5) << 40)
#define AREG_METADATA_BYTES_MAX 8192u
#define AREG_LABEL_BYTES_MAX 48u /* unlike metadata, a label is shown in listings */
#define AREG_PARTS_MAX 10000u
#define AREG_DELIMITER_BYTES_MAX 32u

/** Names one upload, and the object that it becomes. Random, and never used again. */
struct areg_id {
    uint8_t bytes[16];
};

/** One finished attempt to upload a part. */
struct areg_part {
    uint32_t number; /* 1..AREG_PARTS_MAX */
    uint32_t label_bytes;
    uint64_t attempt; /* random, and not 0 */
    uint64_t bytes;
    uint64_t time_ms; /* since 1970 */
    uint8_t label[AREG_LABEL_BYTES_MAX];
};

/** An object or an upload. Listings have no metadata and no parts. */
struct areg_object_info {
    const void *name;
    size_t name_bytes;
    struct areg_id id;
    uint64_t bytes;
    uint64_t time_ms; /* of the commit, or of the upload's start; since 1970, by the writer's clock */
    const void *metadata;
    size_t metadata_bytes;
    const struct areg_part *parts; /* only of an upload in parts; those of an object have no time and no label */
    size_t part_count;
    uint32_t label_bytes;
    bool is_prefix; /* it stands for all names that begin with `name`; all else is zero */
    uint8_t label[AREG_LABEL_BYTES_MAX];
    /* Open for reading: something that was read so far has an old value key, or lacks encryption. Since 0.4.0. */
    bool has_old_key;
};

#define AREG_OBJECT_IF_ABSENT 1u      /* commit, complete: AREG_ESTALE if there is an object */
#define AREG_OBJECT_HAS_SIZE 2u       /* `size_bytes` applies */
#define AREG_OBJECT_AFTER 4u          /* a listing leaves out `start` itself */
#define AREG_OBJECT_NOW 8u            /* collect replaced objects, too, although readers may still use them */
#define AREG_OBJECT_ABORT_UPLOADS 16u /* abort and collect all open uploads */
#define AREG_OBJECT_IF_METADATA 32u   /* delete: AREG_ESTALE unless the object has `metadata`; since 0.3.0 */
#define AREG_OBJECT_TOUCH 64u         /* update: the object also gets the present time; since 0.4.0 */

/** All is copied. */
struct areg_object_options {
    size_t struct_bytes; /* its size, since later releases add fields; 0 = its first size */
    uint32_t flags;
    uint32_t timeout_ms;  /* ignored by a commit, which has that of the object */
    const void *metadata; /* a commit's replaces that of the start, unless it is NULL */
    size_t metadata_bytes;
    const void *label; /* likewise, but the label of an upload in parts does not pass to its object */
    size_t label_bytes;
    const struct areg_id *base; /* commit, complete, update, delete, open: AREG_ESTALE for another id */
    /* Only with AREG_OBJECT_HAS_SIZE. Writing: any other size is refused. Reading: read ahead up to this offset. */
    uint64_t size_bytes;
    uint64_t piece_count_max; /* pieces of 4 MiB under way, 1..8: fewer need less memory; 0 = 8 */
    /* Since 0.4.0, so set `struct_bytes`. In place of `base`, which an update does not change: AREG_ESTALE unless the
     * object has this id and time. If this info has metadata, a write also compares the metadata and the label. */
    const struct areg_object_info *unchanged;
};

struct areg_object_query {
    size_t struct_bytes; /* as above */
    uint32_t flags;
    uint32_t timeout_ms;
    const void *prefix;
    size_t prefix_bytes;
    const void *start; /* leave out the entries before this one */
    size_t start_bytes;
    const void *delimiter; /* names that have it after the prefix are shown as one entry with `is_prefix` */
    size_t delimiter_bytes;
    uint64_t limit; /* of entries; 0 = none */
};

/** An object that is open for writing or for reading. It belongs to its handle; close it first. */
struct areg_object;
/** Returns whether to go on. `info` is lent during the call. */
typedef bool areg_object_fn(const struct areg_object_info *info, void *arg);

/** Begin to write an object. Nothing changes before the commit. `options` may be NULL, here and below. */
AREG_API enum areg_error areg_object_create(struct areg_client *client, const void *name, size_t name_bytes,
                                            const struct areg_object_options *options,
                                            struct areg_object **object) AREG_MUST_USE;
/** Append any number of bytes. After an error, the upload is aborted; close the object. */
AREG_API enum areg_error areg_object_write(struct areg_object *object, const void *data,
                                           size_t data_bytes) AREG_MUST_USE;
/**
 * Make the object visible, or finish a part. After AREG_ESTALE, you may commit again with another condition.
 * AREG_ECANCELED: the upload was aborted, or has expired.
 */
AREG_API enum areg_error areg_object_commit(struct areg_object *object,
                                            const struct areg_object_options *options) AREG_MUST_USE;
/** Open the present state of an object for reading. */
AREG_API enum areg_error areg_object_open(struct areg_client *client, const void *name, size_t name_bytes,
                                          const struct areg_object_options *options,
                                          struct areg_object **object) AREG_MUST_USE;
/**
 * Read `room_bytes`, or fewer at the end. AREG_ESTALE: the object was replaced or deleted, and has been collected.
 * After an error, `*read_bytes` are still valid, and other reads may succeed.
 */
AREG_API enum areg_error areg_object_read(struct areg_object *object, uint64_t offset, void *to, size_t room_bytes,
                                          size_t *read_bytes) AREG_MUST_USE;
/**
 * Lent until the object is closed. A new object has its id only after the commit. For a part, the info is that of
 * its upload; after the commit, `parts` has only this part.
 */
AREG_API const struct areg_object_info *areg_object_info(const struct areg_object *object);
/** Without a commit, this aborts the upload, which may take 2 s. NULL is allowed. */
AREG_API void areg_object_close(struct areg_object *object);
/**
 * Replace the metadata or the label, or both. The data and the id stay, and so does the time without
 * AREG_OBJECT_TOUCH. AREG_ENOTFOUND: there is no object. Since 0.3.0.
 */
AREG_API enum areg_error areg_object_update(struct areg_client *client, const void *name, size_t name_bytes,
                                            const struct areg_object_options *options) AREG_MUST_USE;
/** Delete the object `name`. AREG_ENOTFOUND: there is none. */
AREG_API enum areg_error areg_object_delete(struct areg_client *client, const void *name, size_t name_bytes,
                                            const struct areg_object_options *options) AREG_MUST_USE;
/**
 * Call `each`, ordered by name, for all objects that exist during the whole call, even if they are replaced. Those that
 * appear or disappear meanwhile may or may not be listed.
 */
AREG_API enum areg_error areg_object_list(struct areg_client *client, const struct areg_object_query *query,
                                          areg_object_fn *each, void *arg) AREG_MUST_USE;
/** Delete the garbage of one name, or with an empty name that of the pool. `freed_bytes` may be NULL. */
AREG_API enum areg_error areg_object_collect(struct areg_client *client, const void *name, size_t name_bytes,
                                             const struct areg_object_options *options,
                                             uint64_t *freed_bytes) AREG_MUST_USE;

/** An upload in parts, which any process may continue. AREG_ENOTFOUND: it has ended, or has expired after 7 days. */
struct areg_upload {
    const void *name;
    size_t name_bytes;
    struct areg_id id;
};

/** Begin an upload in parts, and set `upload->id`. AREG_EBUSY: the name has 1,000 open uploads. */
AREG_API enum areg_error areg_upload_begin(struct areg_client *client, struct areg_upload *upload,
                                           const struct areg_object_options *options) AREG_MUST_USE;
/** Like areg_object_create(), for one more attempt at this part. */
AREG_API enum areg_error areg_upload_part(struct areg_client *client, const struct areg_upload *upload, uint32_t number,
                                          const struct areg_object_options *options,
                                          struct areg_object **object) AREG_MUST_USE;
/** Call `each` once, with all finished attempts as `parts`: by number, and then by time. */
AREG_API enum areg_error areg_upload_parts(struct areg_client *client, const struct areg_upload *upload,
                                           const struct areg_object_options *options, areg_object_fn *each,
                                           void *arg) AREG_MUST_USE;
/**
 * Commit these parts, whose numbers must ascend. Only `number` and `attempt` count; attempt 0 is the latest. Without
 * parts, commit the latest attempt of each. It may be repeated while the object is the present one; that fails with
 * AREG_ENOTFOUND if the object has other parts, or another size, label or metadata than the repetition asks for.
 */
AREG_API enum areg_error areg_upload_complete(struct areg_client *client, const struct areg_upload *upload,
                                              const struct areg_part *parts, size_t part_count,
                                              const struct areg_object_options *options) AREG_MUST_USE;
/** End an upload without an object. Hosts then delete its parts. */
AREG_API enum areg_error areg_upload_abort(struct areg_client *client, const struct areg_upload *upload,
                                           const struct areg_object_options *options) AREG_MUST_USE;
/** Like areg_object_list(), for open uploads in parts. A limit may end it between two uploads of one name. */
AREG_API enum areg_error areg_upload_list(struct areg_client *client, const struct areg_object_query *query,
                                          areg_object_fn *each, void *arg) AREG_MUST_USE;

/* ---------------------------------------------------------------- calls that do not block */

/*
 * A *call* is the non-blocking form of a function above, with the same rules and errors. A handle runs any number of
 * calls at once, while a thread waits in the library or calls it when areg_fd() is readable. There are no callbacks.
 *
 * Order    Calls beyond `inflight_max` wait, for each shard separately. Calls that change the same lock, queue, counter
 *          or log take turns. The timeout of a call that waits so starts again while others on its shard succeed. Two
 *          puts or deletes of one key take effect in the order in which they began.
 * Batches  Increments, pushes or appends that wait for their turn are one write. Each has its own result and timeout.
 *          One that is canceled or times out during that write ends with AREG_EMAYBE.
 * NULL     A NULL handle gives AREG_EINVAL, so that a binding can refuse a closed one without a race.
 * Pauses   A call pauses with a full batch of keys or records, events, a value to update, or a transaction to fill.
 */

/** With the fields of the request that each kind uses, and after "->" those of its result. */
enum areg_call_kind {
    AREG_CALL_GET = 1,           /* -> data, tag, ttl_ms */
    AREG_CALL_PUT = 2,           /* data, base, ttl_ms -> tag */
    AREG_CALL_DEL = 3,           /* base -> tag */
    AREG_CALL_STAT = 4,          /* -> data_bytes, tag, ttl_ms */
    AREG_CALL_LIST = 5,          /* key: the prefix; data: list the keys after this one; count_max -> keys */
    AREG_CALL_CREATE = 6,        /* data, ttl_ms -> tag */
    AREG_CALL_UPDATE = 7,        /* ttl_ms -> tag. For each try, it pauses with the register's data, or NULL */
    AREG_CALL_INCREMENT = 8,     /* delta, ttl_ms -> sum */
    AREG_CALL_FENCED_GET = 9,    /* token -> data */
    AREG_CALL_FENCED_PUT = 10,   /* token, data */
    AREG_CALL_LOCK_ACQUIRE = 11, /* lease_ms, wait_ms -> token */
    AREG_CALL_LOCK_RENEW = 12,   /* token, lease_ms */
    /* token, lease_ms, left_ms. Renews after each third of the lease, also through outages, until it is canceled. It
     * ends with AREG_ESTALE if the token is refused, or with AREG_EUNAVAIL when the lease has ended. */
    AREG_CALL_LOCK_KEEP = 13,
    AREG_CALL_LOCK_RELEASE = 14,  /* token */
    AREG_CALL_QUEUE_PUSH = 15,    /* data, delay_ms, partition_count, order_key -> id */
    AREG_CALL_QUEUE_TAKE = 16,    /* lease_ms, wait_ms, attempt_max -> id, token, attempt, data */
    AREG_CALL_QUEUE_RENEW = 17,   /* token, lease_ms */
    AREG_CALL_QUEUE_KEEP = 18,    /* as AREG_CALL_LOCK_KEEP */
    AREG_CALL_QUEUE_FINISH = 19,  /* token */
    AREG_CALL_QUEUE_RELEASE = 20, /* token, delay_ms */
    AREG_CALL_QUEUE_COUNT = 21,   /* -> waiting_count, taken_count, partition_count */
    AREG_CALL_QUEUE_LIST = 22,    /* -> jobs; a long queue has several batches */
    AREG_CALL_QUEUE_RETRY = 23,   /* id */
    AREG_CALL_QUEUE_DROP = 24,    /* id */
    AREG_CALL_LOG_APPEND = 25,    /* records, after, tag -> position */
    AREG_CALL_LOG_NEXT = 26,      /* position, id, tag, wait_ms, count_max -> records; id and position to go on from */
    AREG_CALL_LOG_PREV = 27,      /* position, id, tag, count_max -> records, id */
    AREG_CALL_LOG_TAIL = 28,      /* -> position, trimmed, id */
    AREG_CALL_LOG_TRIM = 29,      /* position */
    AREG_CALL_WATCH = 30,         /* AREG_CALL_PREFIX, base (as `after`), count_max -> events */
    AREG_CALL_WAIT_CHANGE = 31,   /* base, wait_ms -> data, tag */
    AREG_CALL_LEASE_ACQUIRE = 33, /* data, lease_ms, wait_ms -> tag, token */
    AREG_CALL_LEASE_RENEW = 34,   /* base, lease_ms */
    AREG_CALL_LEASE_KEEP = 35,    /* as AREG_CALL_LOCK_KEEP, with base in place of token */
    AREG_CALL_LEASE_RELEASE = 36, /* base */
    AREG_CALL_SCAN = 40,          /* key: the prefix; data: the start; count_max: the limit -> entries */
    AREG_CALL_SCAN_KEYS = 41,     /* the same without values */
    AREG_CALL_QUEUE_PUSH_LONG = 42, /* as AREG_CALL_QUEUE_PUSH */
    AREG_CALL_QUEUE_DELETE = 43,
    /* key: the request key, or none; ttl_ms: as `keep_ms` -> data: the reply; is_repeat; keys: the written ones, with
     * their new tags. For each try, it pauses with a new `txn`, and counts `attempt`. Resume it with AREG_WRITE to
     * commit, or with AREG_LEAVE to end it without effect. After a conflict, both lead to the next try. */
    AREG_CALL_TRANSACT = 44,
    /* A transaction has one of the next three calls at a time; until that has ended, all else gives AREG_EBUSY. */
    AREG_CALL_TXN_GET = 45,    /* txn, keys -> entries, in their order; AREG_ENOTFOUND is the `error` of an entry */
    AREG_CALL_TXN_EXPECT = 46, /* txn, key, base -> tag */
    AREG_CALL_TXN_COMMIT = 47, /* txn; all else as for AREG_CALL_TRANSACT, without a pause */
    /* In these, `key` is the object's name, and `object` may have options. */
    /* -> object. Pauses with `room`, for areg_call_write() or areg_call_commit(); after a commit, with AREG_ESTALE. */
    AREG_CALL_OBJECT_WRITE = 50,
    /* -> object. Pauses for areg_call_read(), and then with data, or with that read's error. */
    AREG_CALL_OBJECT_READ = 51,
    AREG_CALL_OBJECT_DELETE = 52,
    AREG_CALL_OBJECT_LIST = 53,     /* query, without a key -> `object` is an array of `count` */
    AREG_CALL_OBJECT_COLLECT = 54,  /* the key may be empty -> freed_bytes; count: of pieces */
    AREG_CALL_UPLOAD_BEGIN = 55,    /* -> object */
    AREG_CALL_UPLOAD_PART = 56,     /* upload; position: its number. All else as for AREG_CALL_OBJECT_WRITE */
    AREG_CALL_UPLOAD_PARTS = 57,    /* upload -> object */
    AREG_CALL_UPLOAD_COMPLETE = 58, /* upload, parts -> object */
    AREG_CALL_UPLOAD_ABORT = 59,    /* upload */
    AREG_CALL_UPLOAD_LIST = 60,     /* as AREG_CALL_OBJECT_LIST */
    AREG_CALL_OBJECT_UPDATE = 61,   /* -> object, with only its time */
};

#define AREG_CALL_REPORT 1u     /* areg_call_next() returns the call whenever it has paused or ended */
#define AREG_CALL_BORROW 2u     /* `data` and `records` are not copied, and must stay valid until the call has ended */
#define AREG_CALL_LIMIT 4u      /* AREG_EBUSY if `inflight_max` calls are running */
#define AREG_CALL_PREFIX 8u     /* a watch covers all keys that begin with `key` */
#define AREG_CALL_FAIL_FAST 16u /* an outage ends `wait_ms`: AREG_EUNAVAIL as soon as a read has timed out */
#define AREG_CALL_FORCE 32u     /* a delete does not wait for a transaction, and so may leave half of it */
#define AREG_CALL_SIZES 64u     /* AREG_CALL_SCAN_KEYS shows sizes, like `wants_sizes` of areg_scan() */

#define AREG_CALL_BATCH_MAX 1024u /* keys, records or events; the last two also end a batch after 1 MiB */

/** Copied, with all that it points to. */
struct areg_call_request {
    size_t struct_bytes; /* its size, since later releases add fields; 0 = its size in 0.2.0 */
    enum areg_call_kind kind;
    uint32_t flags;
    const void *key; /* or the name of a log */
    size_t key_bytes;
    uint32_t timeout_ms;
    uint32_t wait_ms;
    const void *data;
    size_t data_bytes;
    void *arg;
    const struct areg_tag *base;
    int64_t delta;
    uint64_t token;
    uint32_t lease_ms;
    uint32_t left_ms; /* of the present lease */
    uint32_t delay_ms;
    uint32_t attempt_max;
    uint64_t id; /* of a job; or of a log, as in struct areg_log_cursor */
    uint64_t position;
    uint64_t tag;
    const uint64_t *after;
    const struct areg_record *records;
    size_t record_count;
    uint32_t count_max; /* in one batch; 0 = AREG_CALL_BATCH_MAX */
    uint32_t reserved;  /* must be 0 */
    uint64_t ttl_ms;    /* 0 = the key does not expire */
    /* The transaction is referenced, not copied. It may be used with any handle of the same pool. */
    struct areg_txn *txn;
    const struct areg_key *keys;
    size_t key_count;
    const struct areg_object_options *object; /* its timeout applies if `timeout_ms` is 0 */
    const struct areg_object_query *query;    /* likewise */
    const struct areg_id *upload;
    const struct areg_part *parts;
    size_t part_count;
    /* Since 0.4.0, so they count only if `struct_bytes` is set: as in struct areg_push_options. */
    const void *order_key;
    size_t order_key_bytes;
    uint64_t partition_count;
    /*
     * AREG_CALL_TXN_GET ends with AREG_ETOOBIG instead of fetching more stored bytes; 0 = no limit. After that error,
     * the call's `data_bytes` is a lower bound of the values' stored bytes, and `data` is NULL.
     */
    uint64_t bytes_max;
};

enum areg_call_state {
    AREG_CALL_RUNNING = 0,
    AREG_CALL_PAUSED = 1,
    AREG_CALL_ENDED = 2,
};

/**
 * A call, which only the library allocates and changes. Its results are valid unless it is running, and are lent until
 * it is resumed, canceled or freed. A call may end with a last batch, also after an error.
 */
struct areg_call {
    enum areg_call_state state;
    enum areg_error error;
    const char *detail; /* of the error; never NULL */
    void *arg;          /* as in the request */
    struct areg_tag tag;
    const void *data;
    size_t data_bytes;
    int64_t sum;
    uint64_t token;
    uint64_t id;
    uint32_t attempt;
    uint64_t position;
    uint64_t trimmed;
    uint64_t waiting_count;
    uint64_t taken_count;
    size_t count; /* of keys, records, jobs or events */
    const struct areg_key *keys;
    const struct areg_record *records;
    const struct areg_job_status *jobs;
    const struct areg_event *events;
    const struct areg_entry *entries;
    uint64_t ttl_ms; /* as from areg_ttl() */
    struct areg_txn *txn;
    bool is_repeat; /* the request had been committed before */
    const struct areg_object_info *object;
    void *room; /* for the next bytes of an object */
    size_t room_bytes;
    uint64_t freed_bytes;
    uint64_t partition_count; /* since 0.4.0; 0: the queue has no partitions */
};

/**
 * Begin a call; the caller frees it with areg_call_free(). Requests are sent as after areg_submit().
 * Returns AREG_EINVAL, AREG_ETOOBIG, AREG_EBUSY or AREG_ENOMEM: `*call` is NULL, and areg_detail() explains why.
 */
AREG_API enum areg_error areg_call_begin(struct areg_client *client, const struct areg_call_request *request,
                                         struct areg_call **call) AREG_MUST_USE;
/**
 * areg_run() until the call has paused or ended (AREG_OK), until `wait_ms` is over (AREG_EBUSY), or until
 * areg_interrupt() (AREG_ECANCELED; the call goes on). AREG_EINVAL in a callback, in a forked child, or with another
 * handle than the call's.
 */
AREG_API enum areg_error areg_call_wait(struct areg_client *client, struct areg_call *call,
                                        uint32_t wait_ms) AREG_MUST_USE;
/** The next call with AREG_CALL_REPORT that has paused or ended. Waits like areg_run(); false if there is none. */
AREG_API bool areg_call_next(struct areg_client *client, uint32_t wait_ms, struct areg_call **call);
/**
 * Let a paused call go on. `change` and `data` (copied) tell an update what to write; AREG_CALL_TRANSACT uses `change`.
 * Returns AREG_EINVAL, AREG_ETOOBIG or AREG_ENOMEM: the call stays as it is.
 */
AREG_API enum areg_error areg_call_resume(struct areg_client *client, struct areg_call *call, enum areg_change change,
                                          const void *data, size_t data_bytes) AREG_MUST_USE;
/*
 * These four resume the paused call of an object. AREG_EINVAL, AREG_ETOOBIG, AREG_ENOMEM: the call stays as it is.
 */
/** Append up to `room_bytes`. They are copied, unless `data` is `room` itself. */
AREG_API enum areg_error areg_call_write(struct areg_client *client, struct areg_call *call, const void *data,
                                         size_t data_bytes) AREG_MUST_USE;
/** As areg_object_commit(). */
AREG_API enum areg_error areg_call_commit(struct areg_client *client, struct areg_call *call,
                                          const struct areg_object_options *options) AREG_MUST_USE;
/** Read from `offset` on. The call may pause with more or fewer bytes than wanted; 0 bytes mean the object's end. */
AREG_API enum areg_error areg_call_read(struct areg_client *client, struct areg_call *call, uint64_t offset,
                                        uint64_t wanted_bytes) AREG_MUST_USE;
/**
 * Free the memory of the pieces, as before a long wait; `data` and `room` become invalid. A writer first stores its
 * full pieces. If no other piece has begun, it pauses without room, until an areg_call_write() of 0 bytes. Since 0.3.0.
 */
AREG_API enum areg_error areg_call_release(struct areg_client *client, struct areg_call *call) AREG_MUST_USE;
/**
 * Make a call end: with AREG_ECANCELED, or with its own outcome if it was done or writing. No lease is left behind: a
 * release or a finish goes on, and an acquire or a take gives back its lock or job, even if it has ended. A commit
 * frees its keys, and an object's upload is aborted. In an outage, these take up to their time limit. NULL is allowed.
 * Returns AREG_ENOMEM, or AREG_EINVAL in a forked child.
 */
AREG_API enum areg_error areg_call_cancel(struct areg_client *client, struct areg_call *call);
/** What is left now of the lease that the call has obtained, renewed or kept; else 0. On any thread. */
AREG_API uint32_t areg_call_lease_left_ms(const struct areg_call *call);
/** Free a call, on any thread, and also after areg_close(). A running one goes on. NULL is allowed. */
AREG_API void areg_call_free(struct areg_call *call);

/* ---------------------------------------------------------------- export and import */

/*
 * Blocking calls that copy registers to a file and back (docs/operate/backup.md). They share these rules:
 *
 * Values     They travel as they are stored, so encrypted values need no value keys.
 * Pools      They cover all pools, or the one that the handle uses.
 * Structs    Later releases add fields at their ends. Set `struct_bytes` to the struct's size; 0 = its size in 0.2.0.
 * Errors     Unlike elsewhere, a call that fails may have done a part of its work. Repeat it to continue.
 *            areg_interrupt() gives AREG_ECANCELED; a file that cannot be used gives AREG_EIO. Writing to a closed pipe
 *            raises SIGPIPE.
 * Callbacks  They may make blocking calls on the same handle; areg_close() is ignored there.
 */

#define AREG_TTL_CLASS_COUNT 8

/** The data of one pool in an export, with what is unchanged since the earlier one. */
struct areg_export_pool {
    char name[40];        /* "": all pools of the cluster file, if the export has no set-up */
    uint64_t key_count;   /* registers without a TTL, logs, queues and objects */
    uint64_t value_bytes; /* of these, except for queues that are not encrypted; UINT64_MAX: unknown */
    uint64_t lost_count;  /* further keys, which the export could not read */
    uint64_t ttl_counts[AREG_TTL_CLASS_COUNT]; /* [0]: all keys with a TTL; [i]: those with 2^i days or more left */
};

/** What an export or an import has done so far. Each part and each large record of a log counts as a register. */
struct areg_backup_report {
    size_t struct_bytes;
    uint64_t id;               /* of the export: random */
    uint64_t since_id;         /* of the export that it follows; 0: it is a full export */
    uint64_t begin_ms;         /* when the export began, since 1970 */
    uint64_t file_bytes;       /* written or read */
    uint64_t total_bytes;      /* import: the size of the file; 0: unknown */
    uint64_t value_count;      /* values exported or imported */
    uint64_t value_bytes;      /* their size */
    uint64_t deleted_count;    /* deletions exported or imported */
    uint64_t unchanged_count;  /* registers that are as in the earlier export */
    uint64_t kept_count;       /* import: registers that keep the cluster's value */
    uint64_t resumed_count;    /* registers that an interrupted call had already copied */
    uint64_t unreadable_count; /* these three count the problems of their kinds */
    uint64_t damage_count;
    uint64_t skipped_count;
    uint64_t plain_count; /* import: registers that have come from another kind of pool into a plain one */
    char detail[512];     /* why the call has failed */
    size_t prefix_bytes;
    uint8_t prefix[AREG_KEY_BYTES_MAX]; /* of the export */
    char pool[40];                      /* the name of its only pool; "": it is an export of all pools */
    char named_pools[2176];             /* import: the file's pools that are reached by name, separated by spaces */
    /* Since 0.3.0. */
    uint64_t flags;               /* AREG_EXPORT_CONSISTENT, _HAS_SETUP, _HALF_RESTORED: what the file is */
    uint64_t missing_shard_count; /* shards that the file lacks: they had no quorum, or were half imported */
    uint64_t staged_count;        /* consistent export: registers that it has read, before it writes the file */
    uint64_t instant_count;       /* the same: pools that are as of one instant. Those of the cluster file are one */
    uint64_t pause_ms;            /* the same: the longest time for which it has delayed writers */
    /* Since 0.4.0. */
    uint64_t missing_instant_count; /* pools that should be as of one instant, but are not */
    char cluster[72];               /* the name of the exported cluster; "": an earlier release has written the file */
    uint64_t cluster_id;            /* a digest of its cluster file */
    uint64_t incarnations[8];       /* of some hosts, then zeroes; a new cluster from the same file has others */
    uint64_t restored_id;           /* of the export from which that cluster was last restored; 0: none */
    size_t pool_count;              /* only from areg_import_check() */
    struct areg_export_pool pools[64];
};

/** Problems do not stop a call. Later releases may add kinds. */
enum areg_problem_kind {
    AREG_PROBLEM_UNREADABLE = 1, /* the export could not read this register, or all of this log or object */
    AREG_PROBLEM_DAMAGED = 2,    /* the file is cut or damaged at `offset` */
    AREG_PROBLEM_SKIPPED = 3,    /* this register or log was not imported */
    AREG_PROBLEM_PLAIN_POOL = 4, /* this key of another kind of pool is now in a plain one; once for each pool */
    AREG_PROBLEM_FILE_KEPT = 5,  /* the replaced file was renamed: it may hold registers that this export lacks */
    AREG_PROBLEM_POOL = 6,       /* export: a pool is forbidden; import: a pool is missing, or needs a compaction */
    AREG_PROBLEM_DOUBT = 7,      /* a log has no head, or cannot be checked; the file or its set-up may lack data */
    AREG_PROBLEM_SHARD = 8,      /* the file lacks the keys of a shard, or of several */
    AREG_PROBLEM_NO_INSTANT = 9, /* the keys of a pool, or of several, are not as of one instant */
};

struct areg_problem {
    enum areg_problem_kind kind;
    const void *key; /* NULL if it concerns the file */
    size_t key_bytes;
    uint64_t offset;
    const char *detail; /* one readable line, without `key` */
    const char *pool;   /* since 0.4.0: the pool that it concerns; "": none, or several */
};

/** Called about ten times a second. Return false to end the call with AREG_ECANCELED. `report` is lent. */
typedef bool areg_progress_fn(const struct areg_backup_report *report, void *arg);
/** `problem` is lent until the callback returns. */
typedef void areg_problem_fn(const struct areg_problem *problem, void *arg);

#define AREG_EXPORT_CONSISTENT 1u    /* each transactional pool is as of one instant; writers may wait for 0.5 s */
#define AREG_EXPORT_PARTIAL 2u       /* go on past shards without a quorum, and pools without an instant */
#define AREG_EXPORT_HAS_SETUP 4u     /* only in a report: the file has the pools and the allow-list */
#define AREG_EXPORT_HALF_RESTORED 8u /* only in a report: the cluster had an unfinished restore or import */

/** Options of an export; NULL or zeroed for the defaults. All pointers are borrowed, and may be NULL. */
struct areg_export_options {
    size_t struct_bytes;
    uint32_t timeout_ms; /* for each operation */
    int fd;              /* the output if `path` is NULL; it stays open */
    const void *prefix;  /* export only the keys that begin with it */
    size_t prefix_bytes;
    const char *since; /* the path of an earlier export of the same prefix: export only what differs from it */
    const char *pool;  /* export only this pool, so that the others may be down (default: that of the handle) */
    areg_progress_fn *progress;
    areg_problem_fn *problem;
    void *arg;
    uint64_t flags; /* since 0.3.0, so they count only if `struct_bytes` is set */
};

/**
 * Write all registers to a file. Each register, and each log, is as of one moment during this call.
 *
 * @path    It is replaced when the export is complete. Until then the export is in `path`.partial, from which a later
 *          call continues. A pipe or a device is written to directly. NULL: options->fd.
 * @report  Set in any case; or NULL.
 *
 * Returns  AREG_ECORRUPT: the file is complete, except for unreadable registers, missing shards or instants, and the
 *          holes of broken logs, queues and objects. AREG_EINVAL: `since` is damaged, or has another prefix; there is
 *          no such pool. AREG_EBUSY: another export is writing `path`. AREG_ESTALE: a consistent export has found no
 *          instant, because keys kept changing. The errors of areg_list().
 */
AREG_API enum areg_error areg_export(struct areg_client *client, const char *path,
                                     const struct areg_export_options *options,
                                     struct areg_backup_report *report) AREG_MUST_USE;

#define AREG_IMPORT_KEEP_EXISTING 1u /* write only registers that have no value, or a lost one */
#define AREG_IMPORT_FORCE 2u         /* ignore earlier imports: allow any order, and begin at the file's beginning */
#define AREG_IMPORT_SKIP_POOLS 4u    /* leave out pools that the cluster lacks: a later export may have deleted them */
#define AREG_IMPORT_MORE_FILES 8u    /* another file of the chain follows, so the import stays open */

/** A register, log or object in an export. All pointers are lent until the callback returns. */
struct areg_export_entry {
    const char *pool; /* "": those of the cluster file */
    const void *key;  /* or the name of the object */
    size_t key_bytes;
    const char *state;    /* "value", "deleted", "unchanged" (see the earlier export) or "lost" */
    uint64_t value_bytes; /* as stored; of an object, its size; of a log, that of its head */
    uint64_t ttl_ms;      /* 0: none */
    struct areg_tag tag;  /* since 0.4.0: in the exported cluster */
};

typedef void areg_export_entry_fn(const struct areg_export_entry *entry, void *arg);

/** Options of an import; NULL or zeroed for the defaults. All pointers are borrowed, and may be NULL. */
struct areg_import_options {
    size_t struct_bytes;
    uint32_t timeout_ms; /* for each operation */
    int fd;              /* the input if `path` is NULL; it stays open */
    uint64_t flags;
    areg_progress_fn *progress;
    areg_problem_fn *problem;
    void *arg;
    /* Since 0.3.0, so they count only if `struct_bytes` is set: take only a part of the file.
     * A log or a queue counts as one key, and an object as its name. */
    const void *prefix; /* only the keys that begin with it */
    size_t prefix_bytes;
    const struct areg_key *keys; /* only these; their tags are ignored */
    size_t key_count;
    const char *bucket; /* instead of both: this bucket of the S3 gateway, with its objects */
    /* Write this in place of `prefix`, or of the bucket's name. For encrypted values, the handle needs value keys. */
    const void *to;
    size_t to_bytes;
    areg_export_entry_fn *each; /* areg_import_check() calls it for each key of that part */
};

/**
 * Write the registers of an export to the cluster. They get new tags, above those in the file. Other registers stay as
 * they are, and a log is never set back. A handle with a pool takes that pool out of the file. It takes the whole
 * file if that has one pool, or only pools of the cluster file.
 *
 * Returns  AREG_ECORRUPT: the file is cut or damaged; its intact records were imported. AREG_EVERSION: it is of a later
 *          format. AREG_ESTALE: it is out of order, and nothing was written. AREG_EINVAL: the cluster lacks a pool. If
 *          keys were skipped, the reason for the first one: AREG_ESTALE (a log), AREG_ECORRUPT (a log or object
 *          still has a hole), AREG_EINVAL (no pool, or a TTL in a pool without expiry) or AREG_EACCES. The errors of
 *          areg_put(), with AREG_EUNAVAIL in place of AREG_EMAYBE. AREG_ENOTFOUND: the file lacks the chosen prefix,
 *          bucket or one of the keys.
 */
AREG_API enum areg_error areg_import(struct areg_client *client, const char *path,
                                     const struct areg_import_options *options,
                                     struct areg_backup_report *report) AREG_MUST_USE;
/** Verify an export without a cluster, and count its records. Errors as for the file in areg_import(). */
AREG_API enum areg_error areg_import_check(const char *path, const struct areg_import_options *options,
                                           struct areg_backup_report *report) AREG_MUST_USE;

/* ---------------------------------------------------------------- cache, sessions and deadlines */

/**
 * Give the handle a cache of `cache_bytes`, including keys and overhead; 0, the default, is none. Gets stay atomic: a
 * cached value above 4 KiB is checked by a stat, and is not sent again. The cache holds the memory of an
 * areg_value_wrap() until it evicts that value. AREG_EINVAL in a callback.
 */
AREG_API enum areg_error areg_cache_set(struct areg_client *client, size_t cache_bytes) AREG_MUST_USE;

/** Room for a session's token and its final NUL. */
#define AREG_SESSION_TEXT_BYTES 2800

struct areg_session;

/**
 * Begin a session, whose reads need no message if the cache allows it. It sees its own writes, and the causes of every
 * value that it has read. Use it on the thread of its handle, and only while that is open.
 *
 * @token       From areg_session_token() in any process, to continue that session; or NULL or "". Borrowed.
 * @max_age_ms  Every value that it reads was the newest at most so long ago; 0: all reads are atomic.
 * Returns     AREG_EINVAL (malformed token), AREG_ENOMEM; then `*session` is NULL.
 */
AREG_API enum areg_error areg_session_begin(struct areg_client *client, const char *token, uint32_t max_age_ms,
                                            struct areg_session **session) AREG_MUST_USE;
/** Like areg_get(), but the value may be as old as the session allows. */
AREG_API enum areg_error areg_session_get(struct areg_session *session, const void *key, size_t key_bytes,
                                          const struct areg_op_options *options, struct areg_value **value,
                                          struct areg_tag *tag) AREG_MUST_USE;
/** Like areg_put(). A write that ends with AREG_EMAYBE is no part of the session. */
AREG_API enum areg_error areg_session_put(struct areg_session *session, const void *key, size_t key_bytes,
                                          const void *data, size_t data_bytes, const struct areg_op_options *options,
                                          struct areg_tag *tag) AREG_MUST_USE;
/** Like areg_del(). */
AREG_API enum areg_error areg_session_del(struct areg_session *session, const void *key, size_t key_bytes,
                                          const struct areg_op_options *options, struct areg_tag *tag) AREG_MUST_USE;
/** For event loops: areg_session_get() if that needs no message. False: run an ordinary get, and note its tag. */
AREG_API bool areg_session_cached(struct areg_session *session, const void *key, size_t key_bytes,
                                  struct areg_value **value, struct areg_tag *tag) AREG_MUST_USE;
/** Make an ordinary get or put part of the session. After a delete or an absent key, use areg_session_include(). */
AREG_API void areg_session_note(struct areg_session *session, const void *key, size_t key_bytes,
                                const struct areg_tag *tag);
/** Make all operations that have ended by now part of the session, such as a transaction beside it. */
AREG_API void areg_session_include(struct areg_session *session);
/** Print the token that continues this session, in base64; returns `text`. */
AREG_API const char *areg_session_token(const struct areg_session *session, char text[AREG_SESSION_TEXT_BYTES]);
/** Free a session. NULL is allowed. */
AREG_API void areg_session_free(struct areg_session *session);

/**
 * Operations and calls that the handle begins from now on should end within `due_ms` from now; 0: no deadline. Hosts
 * write the earliest first. This never fails an operation. A call keeps the deadline of its beginning.
 */
AREG_API void areg_due_set(struct areg_client *client, uint32_t due_ms);
/** The handle's default timeout, from its options or its settings file. Since 0.3.0. */
AREG_API uint32_t areg_timeout_ms(const struct areg_client *client);
/**
 * For many gets at once, whose values wait behind each other on a slow link. With `is_bulk`, the timeouts of the
 * handle's later gets start again while the hosts deliver other values, as in areg_scan(). Since 0.3.0.
 */
AREG_API void areg_bulk_set(struct areg_client *client, bool is_bulk);

/* ---------------------------------------------------------------- counters */

enum areg_counter {
    AREG_COUNT_READS = 0,   /* GET and STAT completed, any outcome */
    AREG_COUNT_WRITES,      /* PUT and DEL completed, any outcome */
    AREG_COUNT_READ_ROUNDS, /* rounds of messages of those reads */
    AREG_COUNT_WRITE_ROUNDS,
    AREG_COUNT_WRITE_BACKS,   /* reads that had to write back */
    AREG_COUNT_MESSAGES_SENT, /* requests; several travel in one packet */
    AREG_COUNT_PACKETS_SENT,
    AREG_COUNT_BYTES_SENT, /* bytes of values and fragments */
    AREG_COUNT_BYTES_RECEIVED,
    AREG_COUNT_OVERHEAD_SENT, /* bytes of headers */
    AREG_COUNT_OVERHEAD_RECEIVED,
    AREG_COUNT_RETRANSMITS, /* requests sent again because no answer came */
    AREG_COUNT_HEDGES,      /* fragments requested from one more host because another was slow */
    AREG_COUNT_END,         /* of the counters above; it keeps its number */

    AREG_COUNT_CACHE_HITS = 32, /* gets that a stat has answered from the cache */
    AREG_COUNT_SESSION_HITS,    /* gets of sessions that needed no message */
};
/** A counter of this handle since areg_open(); 0 if `counter` is unknown. */
AREG_API uint64_t areg_counter(const struct areg_client *client, enum areg_counter counter);
/** The counter's name, such as "read_rounds"; NULL if `counter` is unknown. */
AREG_API const char *areg_counter_name(enum areg_counter counter);

/** The version of the library, as "MAJOR.MINOR.PATCH". */
AREG_API const char *areg_version(void);

#ifdef __cplusplus
}
#endif
#endif
