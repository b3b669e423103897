/*
 * Runs one machine (shape.h) on a client engine: keeps its slots, routes and submits its operations, ends its sleeps,
 * and cancels. The runner is pure. Each machine contains its runner, and a driver needs only this loop:
 *
 *     runner->driver.context = ...;
 *     after every event, and at runner_wake_ns():   runner_run()
 *     for each outcome with that context:           runner_take()
 *     until the machine shows its result
 *
 * A driver with rules of its own sets `submit`: libareg for turns and admission, the simulator for faults. A call that
 * runs another machine inside itself is the driver of that machine, and uses runner_hand_out().
 */
#ifndef CLIENT_RUNNER_RUNNER_H
#define CLIENT_RUNNER_RUNNER_H

#include "client/runner/shape.h"

enum { RUNNER_SLOT_COUNT = 64 };

struct runner;

/** Every field may be zero. */
struct runner_driver {
    void *context; /* of the operations */
    void *arg;     /* for the two functions */
    /** In place of submission_send(). False: not now; the driver runs the machine again when it has room. */
    bool (*submit)(struct runner *runner, struct client *engine, struct submission *submission);
    /** In place of client_cancel(). */
    void (*cancel)(struct runner *runner, uint64_t id);
    unsigned running_count_max;
    uint64_t retry_ns; /* while the engine has no room, try again after this time; 0: that refuses the operation */
};

struct shard_range {
    uint32_t first;
    uint32_t count;
};

struct runner {
    struct runner_driver driver;
    struct shard_range pool; /* keys belong to these shards. Without any, the engine chooses the pool */

    /* Drivers may read the rest. */
    const struct machine_shape *shape;
    void *machine;
    uint64_t postponed_ns;  /* an offered operation waits until then at most; 0: there is none */
    uint64_t running_slots; /* one bit for each */
    uint64_t ids[RUNNER_SLOT_COUNT];
};

/** For a machine, which must not move afterwards. */
void runner_init(struct runner *runner, const struct machine_shape *shape, void *machine);

/** Run the machine until it has to wait. */
void runner_run(struct runner *runner, struct client *engine, struct machine_time time);
/*
 * The two steps of runner_run(), for a driver that acts between them. Each returns whether the machine has gone on.
 */
/** Submit the next operation. `engine` may be NULL if the driver's `submit` does not need it. */
bool runner_submit(struct runner *runner, struct client *engine, struct machine_time time);
/** End a sleep that is over, or let the machine consult the engine. A sleeping call needs no `engine`. */
bool runner_wake(struct runner *runner, struct client *engine, struct machine_time time);
/**
 * In place of runner_submit(), for a driver that is a machine itself: take the next operation, which then counts as
 * running. Its slices are lent until runner_take_slot(), which must follow even if the operation is never submitted.
 */
bool runner_hand_out(struct runner *runner, struct machine_time time, struct submission *submission);
/** UINT64_MAX: only after another event. */
uint64_t runner_wake_ns(const struct runner *runner);

/** Pass an outcome, which stays as it is, to the machine. False: the operation is not one of this runner. */
bool runner_take(struct runner *runner, struct machine_time time, const struct client_done *done);
/** The slot of a running operation; -1: there is none. */
int runner_slot_of(const struct runner *runner, uint64_t id);
/** runner_take() without a copy, if the slot is known. The machine may change `done`, and take its references. */
void runner_take_slot(struct runner *runner, struct machine_time time, unsigned slot, struct client_done *done);

/** Cancel the running operations. Their outcomes come as usual. The driver's `cancel` needs no `engine`. */
void runner_cancel(struct runner *runner, struct client *engine, uint64_t now_ns);
/** Let another machine of the same driver take the outcome of a running operation. */
void runner_hand_over(struct runner *from, unsigned from_slot, struct runner *to, unsigned to_slot);
/** The driver has abandoned the running operations: no outcomes will come. */
void runner_forget(struct runner *runner);

/**
 * Assert the machine's invariants where CHECK_SLOW is on, as in the simulator. The runner does so after each step, and
 * so do machine_continue(), machine_cancel() and machine_take_news(), which take a step without the runner.
 */
void runner_check(const struct runner *runner);

static inline bool runner_is_running(const struct runner *runner, unsigned slot)
{
    return runner->running_slots >> slot & 1;
}

static inline unsigned runner_running_count(const struct runner *runner)
{
    return (unsigned)__builtin_popcountll(runner->running_slots);
}

/** Submit to the engine, and set `id` or `error`. */
void submission_send(struct submission *submission, struct client *engine);

#endif
