/*
 * The inside of an areg_client: a client engine, its share of the process's connections, and the operations that the
 * application waits for. The engine makes all decisions. This folder moves packets, time and outcomes in and out of it,
 * and holds no protocol.
 *
 * The engine is used only with the hub's lock held, since threads of other handles work for it, too. All else belongs
 * to the thread that calls. Callbacks run only in handle_turn(), without the lock.
 */
#ifndef CLIENT_LIB_HANDLE_H
#define CLIENT_LIB_HANDLE_H

#include "client/call/cache.h"
#include "client/engine/client.h"
#include "client/lib/hub.h"
#include "core/base/random.h"
#include "net/socket/dealers.h"

#include <areg.h>

/** Receives an operation's outcome from the engine. Whatever the callee leaves in `done` is released afterwards. */
typedef void outcome_fn(struct areg_client *client, struct client_done *done, void *arg);

/** A running operation and its callback. The ticket's number and generation form the operation's public id. */
struct ticket {
    uint64_t id; /* public; 0: the ticket is free */
    uint64_t engine_id;
    struct offloaded *offloaded; /* it runs on another hub, and has no `engine_id`; or NULL */
    outcome_fn *outcome;         /* an internal callback; NULL: call the application's `done` */
    areg_done_fn *done;
    void *arg;
    struct slice key;      /* of a GET whose value is to be decrypted; counted */
    struct cache_use *use; /* owned; NULL: the operation bypasses the cache */
    bool is_stat;          /* the caller wants only tag and size, also if the engine runs a GET */
    bool is_as_stored;     /* the value is neither encrypted nor decrypted */
    bool is_shared;        /* map_run() owns it, and uses it for all operations of its job */
    bool is_kept;          /* the operation has ended, and its outcome waits for areg_next() */
    uint32_t generation;
    uint32_t next; /* number of the next ticket in the free list or the kept list */
};

/** An outcome that waits for areg_next(). */
struct kept_outcome {
    struct areg_result result;
    char detail[256];
};

enum { TICKET_NONE = UINT32_MAX };
enum { HANDLE_DETAIL_BYTES = 256 };

/*
 * How long areg_close() keeps sending to slow hosts. An acknowledged write is safe without them, but has its full
 * redundancy only once they have their fragments.
 */
enum { LINGER_MS = 1000 };

struct calls;
struct encryption;
struct offload;
struct offloaded;

struct areg_client {
    struct client *engine;
    struct hub_seat seat;
    struct keyring *keyring;       /* one reference; NULL: its connections are open */
    struct port port;              /* for procedures, and for direct requests */
    struct codec *codec;           /* encodes large values outside the lock; NULL: not needed yet */
    struct code code;              /* of `codec` */
    struct encryption *encryption; /* NULL: values are stored as they are */
    struct calls *calls;           /* NULL: it has not begun any */
    struct offload *offload;       /* NULL: it has offloaded nothing yet */
    unsigned hub_count;            /* of areg_hubs_set(); 0 counts as 1 */
    struct cache cache;
    struct random_source random;
    uint64_t lease_end_ns; /* for areg_lease_left_ms() */
    uint64_t lease_end_wall_ms;
    uint64_t due_ns;     /* of areg_due_set(); 0: none */
    uint64_t cache_hits; /* for areg_counter() */
    uint64_t session_hits;
    uint32_t timeout_ms;
    char pool[POOL_NAME_BYTES_MAX + 1]; /* of areg_use_pool(); "": none */
    const char *new_pool;               /* handle_new_pool(), once it is known */
    bool reads_batches; /* its gets outlast their timeout while their hosts deliver other values (`stall_ns`) */
    bool is_of_host;    /* it goes on with a cluster that has come back empty: hosts have their own rules for that */
    bool may_throttle;  /* AREG_THROTTLE=on: its small operations may slow down the large values of the process */

    uint32_t ticket_max;
    uint32_t ticket_count; /* in use */
    uint32_t first_free;
    struct ticket *tickets; /* ticket_max of them */
    uint32_t kept_count;    /* length of the queue of outcomes for areg_next() */
    uint32_t first_kept;
    uint32_t last_kept;
    struct kept_outcome *kept; /* by ticket; NULL: areg_next() is not used */

    /* Takes all outcomes of a host's own handle, whose operations are submitted to the engine directly. */
    outcome_fn *direct; /* NULL: an application's handle */
    void *direct_arg;

    bool is_in_turn;     /* handle_turn() runs: a callback may be on the stack */
    bool is_closing;     /* areg_close() runs: nothing new is admitted */
    bool is_behind;      /* there is work for the next turn that no socket or timer signals */
    unsigned call_depth; /* calls such as areg_list() that run now; their callbacks may block, but not close */

    char detail[HANDLE_DETAIL_BYTES]; /* of the last blocking call or areg_submit() */
};

/** For the project's own programs. The keyring is referenced; NULL: open connections. Errors as areg_open(). */
enum areg_error handle_open_sealed(struct areg_client **client, const char *const *seeds, unsigned seed_count,
                                   struct keyring *keyring) MUST_USE;
/** areg_clone_on_hub() for any hub, without checks, and without a detail. */
enum areg_error handle_clone(struct areg_client **copy, struct areg_client *client, unsigned hub_index) MUST_USE;
/** The name of the handle's pool, or "" for the pools of the cluster file; NULL until that file is known. */
const char *handle_new_pool(struct areg_client *client);
/** The deadline of an operation that begins now with this timeout. */
uint64_t handle_deadline_ns(const struct areg_client *client, uint32_t timeout_ms);
/**
 * Copy a struct that begins with `struct_bytes`, or nothing if it is NULL. False: it sets a field of a later release.
 * When such a struct grows, its size in 0.2.0 must take the place of `to_bytes` for a `struct_bytes` of 0.
 */
bool options_copy(void *to, size_t to_bytes, const void *options) MUST_USE;
/** Store the text for areg_detail(); returns `error`. */
enum areg_error handle_detail(struct areg_client *client, enum areg_error error, const char *detail);
/**
 * AREG_OK if a call may block. AREG_EINVAL, with a detail, in a callback, during areg_close(), or in a forked child.
 */
enum areg_error handle_may_block(struct areg_client *client) MUST_USE;
/** AREG_ECANCELED with a detail, after areg_interrupt(). */
enum areg_error handle_interrupted(struct areg_client *client);
/** handle_run() without a deadline, for a call that waits for something. After an error the call must stop waiting. */
enum areg_error handle_step(struct areg_client *client) MUST_USE;

/* ---------------------------------------------------------------- submit.c */

/**
 * Submit an operation to the engine; `how` gives its callback (the ids are filled in here). Errors are those of
 * client_submit(), and change nothing.
 */
enum areg_error ticket_begin(struct areg_client *client, const struct client_op *op, const struct ticket *how,
                             uint64_t *id) MUST_USE;
/**
 * The same for an operation on a register's value as the application sees it. The value of a PUT may be borrowed; it is
 * encrypted, if the handle does that, and encoded without the lock. Sets the detail after an error.
 */
enum areg_error ticket_begin_register(struct areg_client *client, struct client_op op, struct ticket how,
                                      uint64_t *id) MUST_USE;
/** The same, but it leaves the handle's detail alone, and gives a static one. */
enum areg_error ticket_try_register(struct areg_client *client, struct client_op op, struct ticket how, uint64_t *id,
                                    const char **detail) MUST_USE;
/** The operation under way with this public id, or NULL. */
struct ticket *ticket_find(struct areg_client *client, uint64_t id);
/** Cancel an operation. Its outcome is delivered as usual. */
void ticket_cancel(struct areg_client *client, uint64_t id);
/** See client_ignore_holds(). */
void ticket_ignore_holds(struct areg_client *client, uint64_t id);
/** Cancel an operation and discard its outcome, because the call that waited for it has ended. */
void ticket_abandon(struct areg_client *client, uint64_t id);
/** Drop the outcomes that areg_next() has not returned. */
void ticket_drop_kept(struct areg_client *client);
/** Operations that have not ended. */
static inline uint32_t ticket_under_way(const struct areg_client *client)
{
    return client->ticket_count - client->kept_count;
}
/** Free the operation's ticket, then pass its outcome to the callback. */
void ticket_end(struct areg_client *client, struct client_done *done);
/** Free what is left of an outcome. */
void outcome_drop(struct client_done *done);

/* ---------------------------------------------------------------- port.c */

extern const struct port_driver handle_port_driver;

/* ---------------------------------------------------------------- drive.c */

/**
 * One turn of the loop: run the callbacks of ended operations, and send all requests. Returns the number of callbacks.
 */
size_t handle_turn(struct areg_client *client);
/**
 * Run turns until a callback has run, `until_ns` has passed, or areg_interrupt() was called (see hub_take_interrupt()).
 * If `until_ns` is UINT64_MAX, also stop when no operation is running.
 */
size_t handle_run(struct areg_client *client, uint64_t until_ns);
/**
 * Check for a local limit that makes healthy hosts seem silent: AREG_ENOMEM if there is no memory for their replies,
 * AREG_EIO if there is no descriptor or thread for a connection, else AREG_OK. Needs the hub's lock.
 */
enum areg_error handle_limit(const struct areg_client *client);
/** The message for an error of handle_limit(). */
const char *handle_limit_sentence(enum areg_error limit);
/** The error when no seed has answered: AREG_EACCES, that of handle_limit(), or AREG_EUNAVAIL; with a detail. */
enum areg_error handle_why_no_cluster(struct areg_client *client, char detail[HANDLE_DETAIL_BYTES]);
/** The same, with the handle's detail. */
enum areg_error handle_no_cluster(struct areg_client *client);
/** Before returning to the application: if areg_fd() is in use, make its descriptor readable if there is something to
 * do. */
void handle_rest(struct areg_client *client);

#endif
