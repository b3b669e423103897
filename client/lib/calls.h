/*
 * The calls of a handle (struct areg_call). Each is a machine of client/call/, whose runner this folder drives
 * on the handle's thread, without the hub's lock.
 *
 *   calls.c      their life: steps, timers, and the functions of areg.h
 *   admission.c  whose operation goes next
 *   wrappers.c   the blocking functions that are built on them; those of transactions are in transactions.c
 */
#ifndef CLIENT_LIB_CALLS_H
#define CLIENT_LIB_CALLS_H

#include "client/call/combine.h"
#include "client/lib/handle.h"
#include "core/base/timer_heap.h"

/** The head or a member of a circular list. A member that is in no list is like an empty head. */
struct ring {
    struct ring *next;
    struct ring *previous;
    void *owner;
};

static inline void ring_init(struct ring *ring, void *owner)
{
    *ring = (struct ring){ring, ring, owner};
}

static inline bool ring_is_empty(const struct ring *ring)
{
    return ring->next == ring;
}

static inline void ring_remove(struct ring *member)
{
    member->previous->next = member->next;
    member->next->previous = member->previous;
    member->next = member->previous = member;
}

/** Move `member` before `place`; before the head is the end of the list. */
static inline void ring_insert(struct ring *place, struct ring *member)
{
    /* NOLINTBEGIN(clang-analyzer-core.NullDereference): the analyzer loses track of ring_init() in arrays */
    *member = (struct ring){place, place->previous, member->owner};
    place->previous->next = member;
    /* NOLINTEND(clang-analyzer-core.NullDereference) */
    place->previous = member;
}

/** The owner of the first member; NULL if there is none. */
static inline void *ring_first(const struct ring *head)
{
    return head->next->owner; /* NOLINT(clang-analyzer-unix.Malloc): a member is removed before it is freed */
}

/** The operations of the calls on one shard. Commits that have locks have a second lane. */
struct lane {
    bool is_for_locks;
    uint32_t ticket_count;
    uint32_t *pool_ticket_count; /* NULL: the cluster has no other pool */
    uint64_t progress_ns;        /* when one has last succeeded */
    struct ring waiting;         /* calls */
    struct ring blocked;         /* its place among the lanes that have waiting calls */
};

/** A running operation. Its id in the call's runner is that of its ticket. */
struct call_slot {
    struct handle_call *call;
    struct lane *lane;
};

/*
 * A call is *attached* to its handle while it runs, or has a turn or a watch. Any other call is only memory, which any
 * thread may free.
 */
struct handle_call {
    struct machine machine;      /* first: it begins with the struct areg_call */
    atomic_uint reference_count; /* of the application, and one each for `attached` and `reported` */
    struct areg_client *client;  /* while it is attached */
    struct ring attached;
    struct ring reported;
    struct ring queued; /* for a turn, a ticket, the cluster file, or the handle's next turn */
    struct lane *lane;  /* in which it is queued; or NULL */
    size_t timer_place;
    bool is_admitted; /* its lane has chosen it */
    bool is_running;  /* it is part of `running_count` */
    bool has_locks;   /* likewise, of `locking_count` */

    bool has_turn;
    bool has_waited_for_turn;
    bool skips_turns;
    uint64_t due_ns; /* the handle's, when the call began */
    uint64_t key_hash;
    struct handle_call *next_with_turn; /* in its bucket */
    struct ring turn_waiters;

    struct areg_record *records; /* a copy of the request's, with their tags and data */
    struct call_slot *slots;     /* `slot`, or MACHINE_SLOT_COUNT for a listing, a watch of a prefix, a transaction */
    struct call_slot slot;
};

enum { TURN_BUCKET_COUNT = 1024 };

struct calls {
    uint32_t attached_count;
    uint32_t running_count;
    uint32_t locking_count;
    struct ring attached;
    struct ring reported;
    struct ring ready;
    struct ring mapless;
    struct timer_heap timers; /* with room for all attached calls */
    struct random_source random;
    const struct cluster *cluster; /* lent by the engine; NULL: not known yet */
    struct pool pool;              /* the handle's, set with `cluster`; zeroed for pools of the cluster file */
    struct lane *lanes;            /* by shard, from the first one of `pool` on; then the same for locks */
    struct lane first_lane;        /* for all shards while `lanes` is NULL */
    struct lane lock_lane;         /* likewise */
    uint32_t pool_ticket_counts[2][POOL_COUNT_MAX]; /* by `is_for_locks` */
    struct ring blocked;
    struct partition_hints partition_hints;
    struct handle_call *turns[TURN_BUCKET_COUNT];
};

static inline struct handle_call *handle_call_of(struct areg_call *call)
{
    return (struct handle_call *)call;
}

/* ---------------------------------------------------------------- calls.c */

struct machine_time calls_time(void);
/** areg_call_begin() for a request of this release. */
enum areg_error calls_begin(struct areg_client *client, const struct areg_call_request *request,
                            const struct list_options *listing, struct areg_call **call) MUST_USE;
/** areg_call_resume() with a counted value. */
enum areg_error calls_resume(struct areg_client *client, struct areg_call *call, enum areg_change change,
                             struct slice value) MUST_USE;
/** Carry out the steps of an attached call that is in no queue, until it has to wait. It may free the call. */
void calls_advance(struct handle_call *call);
/** Make a call end as soon as its operations are canceled, even if a lease stays behind. */
void calls_abort(struct areg_call *call);
/** Stop a call without an outcome, so that it never uses its request again, and free it. NULL is allowed. */
void calls_drop(struct areg_call *call);

/** With the hub's lock, which it may release for a while: run the calls that are due. Returns their number. */
size_t calls_turn(struct areg_client *client);
/** With the hub's lock: make the hub wake the handle when a call is due. */
void calls_plan(struct areg_client *client);
/** Whether areg_call_next() may have a call to return at once. */
bool calls_have_news(const struct areg_client *client);
bool calls_are_running(const struct areg_client *client);
/** For areg_close(): cancel all calls, give them a moment to return their leases, and abort the rest. */
void calls_close(struct areg_client *client);
void calls_destroy(struct areg_client *client);

/* ---------------------------------------------------------------- admission.c */

void admission_init(struct calls *calls);
/** The cluster file is known: give each shard its lane. */
void admission_take_cluster(struct calls *calls);
/** Drop the lanes, because the handle's pool has changed. No call may be attached. */
void admission_forget_cluster(struct calls *calls);
/** Whether the call has its turn, or needs none. Otherwise it is queued, and becomes ready when it has the turn. */
bool admission_take_turn(struct handle_call *call);
/** Whether a renewal or a release waits for the turn that this call has. */
bool admission_delays_lease(const struct handle_call *call);
void admission_leave_turn(struct handle_call *call);
/** The call submits `op` now: add the changes of the calls that wait for its turn, as far as they combine. */
void admission_combine(struct handle_call *call, struct client_op *op);
extern const struct combine_driver admission_combine_driver;
/** The lane in which the call may submit its operation now. NULL: the call is queued. */
struct lane *admission_enter(struct handle_call *call);
/** An operation of the lane has begun (+1) or ended (-1). */
void admission_count(struct lane *lane, int change);
/** Start the timeout of a queued call again from the last success on its shard. */
void admission_extend(struct handle_call *call);
/** Take the call out of any queue. */
void admission_leave(struct handle_call *call);
/** Advance the calls for which their lanes have room. Returns their number. */
size_t admission_run(struct areg_client *client);

/* ---------------------------------------------------------------- objects.c */

/** As options_copy(), for a struct that has grown. */
bool object_options_copy(struct areg_object_options *to, const struct areg_object_options *options) MUST_USE;

/* ---------------------------------------------------------------- wrappers.c */

/** A call for which the thread waits. Any wait may run callbacks, which may throw or end the thread. */
struct blocking_call {
    struct areg_client *client; /* NULL: it has not begun */
    struct areg_call *call;
};

/** Begin a call, and wait until it pauses or ends. Returns its error, and sets the handle's detail. */
enum areg_error blocking_run(struct blocking_call *blocking, struct areg_client *client,
                             struct areg_call_request request, const struct list_options *listing) MUST_USE;
/** The same for a call that has paused. */
enum areg_error blocking_resume(struct blocking_call *blocking, enum areg_change change, struct slice value) MUST_USE;
/** Wait for a call that has been resumed otherwise. */
enum areg_error blocking_await(const struct blocking_call *blocking) MUST_USE;
/** For the cleanup attribute of a zeroed struct. */
void blocking_fini(struct blocking_call *blocking);
#define BLOCKING __attribute__((cleanup(blocking_fini))) struct blocking_call

#endif
