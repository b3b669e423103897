/*
 * The shape of all background tasks of a host. A task is a pure state machine in one file, which defines its
 * `struct task_type`, and it has one row in TASKS. The runner (tasks.h) calls it, so no driver changes with a new one.
 */
#ifndef SERVER_TASKS_TASK_H
#define SERVER_TASKS_TASK_H

#include "client/engine/client.h"
#include "core/base/minmax.h"
#include "server/replica/config_snapshot.h"
#include "server/replica/replica.h"
#include "server/replica/returns.h"
#include "server/tasks/task_status.h"

/* In the order in which they run. */
#define TASKS(ROW)                                                                                                     \
    ROW(TASK_MAP_RELAY, map_relay_task)                                                                                \
    ROW(TASK_CONFIG_POLL, config_poll_task)                                                                            \
    ROW(TASK_RELEASE, release_task)                                                                                    \
    ROW(TASK_WRITE_BACK, write_back_task)                                                                              \
    ROW(TASK_REGISTRATION, registration_task)                                                                          \
    ROW(TASK_TRANSFER, transfer_task)                                                                                  \
    ROW(TASK_REBALANCER, rebalancer_task)                                                                              \
    ROW(TASK_EXPIRY, expiry_task)                                                                                      \
    ROW(TASK_SWEEPER, sweeper_task)                                                                                    \
    ROW(TASK_COLLECTOR, collector_task)                                                                                \
    ROW(TASK_COMPACTOR, compactor_task)                                                                                \
    ROW(TASK_USAGE, usage_task)                                                                                        \
    ROW(TASK_REPAIR, repair_task)                                                                                      \
    ROW(TASK_SCRUB, scrub_task)

#define TASK_ID(id, type) id,
enum task_id { TASKS(TASK_ID) TASK_COUNT };

/** The tasks of a lane share a thread. */
enum task_lane {
    TASK_LANE_MAIN, /* has the host's client engine */
    TASK_LANE_DISK, /* reads fragments, for which a failing disk may take many seconds; has no engine */
    TASK_LANE_COUNT,
};

/** The retry delay after a task has found no memory, or no room in the engine. */
#define TASK_RETRY_NS UINT64_C(200000000)
/** A request is answered after this time at the latest. */
#define TASK_REQUEST_NS UINT64_C(10000000000)

/** What all tasks of a host share. */
struct task_host {
    struct registration self;
    struct store *store;     /* borrowed */
    struct replica *replica; /* borrowed; tasks use only what it offers to any thread */
};

/** What tasks follow. They load it again when any of it may have changed. */
struct task_input {
    struct config_snapshot *configs; /* a task may keep a reference */
    struct scrub_pace scrub_pace;
    struct returns returns;
    bool is_eager; /* compact a shard for one tombstone, so that a short run of the simulator has compactions */
};

/** The circumstances of a lane's steps. */
struct task_turn {
    enum task_lane lane;
    bool is_fenced; /* for good: no task runs */
    bool may_serve; /* otherwise only tasks run that may end the wait, or find that it is in vain */
    uint64_t now_ns;
    uint64_t wall_s; /* since 1970 */
};

/* ---------------------------------------------------------------- effects */

enum task_effect_kind {
    TASK_EFFECT_NOTE,      /* hand `note` to the host's writer */
    TASK_EFFECT_REPLY,     /* answer a request of tasks_request() */
    TASK_EFFECT_LOG,       /* log `text` as an error */
    TASK_EFFECT_WARNING,   /* the same as a warning */
    TASK_EFFECT_INFO,      /* the same as information */
    TASK_EFFECT_ASK,       /* call tasks_ask() for `asked`, on that task's lane */
    TASK_EFFECT_DATA_LOST, /* the members of a configuration have recorded another incarnation of this host */
    TASK_EFFECT_REPAIRED,  /* log `repaired`, unless that repeats itself */
    TASK_EFFECT_SCRUBBED,  /* check the store's index, and log `scrubbed` */
};
enum { TASK_LOG_BYTES_MAX = 768 };

struct task_effect {
    enum task_effect_kind kind;
    union {
        struct request note;
        struct {
            uint64_t token;
            struct reply reply;
        } answer;
        char text[TASK_LOG_BYTES_MAX];
        enum task_id asked;
        struct {
            uint32_t shard;
            struct config_id config;
        } lost;
        struct mender_news repaired;
        struct scrub_figures scrubbed;
    };
};

/* ---------------------------------------------------------------- a task */

/** The first member of every task's state. */
struct task {
    const struct task_type *type;
    const struct task_host *host;
    struct task *const *siblings; /* by id; use only those of the same lane */
    uint64_t wake_ns;             /* when it is due; lower it with task_wake_at() */
    bool is_asked;                /* set by tasks_ask(), and cleared by the task */
    bool is_loaded;               /* it takes no step before its first load has succeeded */
    bool is_blocked;              /* nor while the driver has no room for its effects, which bounds their number */
    struct queued_effect *first_effect;
    struct queued_effect *last_effect;
};

/** Every function may be NULL. */
struct task_type {
    const char *name;
    size_t state_bytes; /* the state begins as zeros */
    enum task_lane lane;
    bool needs_serving; /* it runs only while the host may serve */
    enum message_kind request_kind;

    void (*fini)(struct task *task);
    /** Follow the input and the store (a read transaction). After an error, it is called again. */
    enum areg_error (*load)(struct task *task, const struct task_input *input, struct store_txn *txn);
    /** Take a request of `request_kind`, as tasks_request() describes. */
    enum areg_error (*request)(struct task *task, uint64_t now_ns, uint64_t token, const struct request *request);
    /** Whether it is due before `wake_ns`, because another thread has work for it. */
    bool (*has_input)(const struct task *task);
    /** When it is due: a bounded step in the store (a read transaction). `wake_ns` begins as UINT64_MAX. */
    void (*read)(struct task *task, const struct task_turn *turn, struct store_txn *txn);
    /**
     * After every event: submit operations, with the task as their `context`. It must not wait for the disk. Without a
     * `read`, `wake_ns` begins as UINT64_MAX here.
     */
    void (*step)(struct task *task, struct client *client, uint64_t now_ns);
    /** One of its operations has ended, and the task is due. `done` stays the caller's. */
    void (*done)(struct task *task, uint64_t now_ns, const struct client_done *done);
    /** Fill in its part of the status. */
    void (*status)(const struct task *task, struct task_status *status);
    /** Assert its invariants. Where CHECK_SLOW is on, this follows each `read`, `step` and `done`: keep it cheap. */
    void (*check)(const struct task *task);
};

#define TASK_TYPE(id, type) extern const struct task_type type;
TASKS(TASK_TYPE)

static inline void task_wake_at(struct task *task, uint64_t wake_ns)
{
    task->wake_ns = u64_min(task->wake_ns, wake_ns);
}

/** Queue a copy of an effect. A payload is referenced. False: out of memory. */
bool task_emit(struct task *task, const struct task_effect *effect);
/** The same for a note. The writer may still drop it, for example if the disk is full. */
bool task_note(struct task *task, const struct request *note);

/** For the runner: the oldest effect, lent until task_drop_effect(); NULL: none. */
const struct task_effect *task_next_effect(const struct task *task);
void task_drop_effect(struct task *task);

#endif
