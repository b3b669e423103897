/*
 * The one shape of all machines: calls, operations of transactions and on logs, and jobs on the map.
 *
 * A machine is logic over several operations of the client engine. It is pure, and never submits an operation itself.
 * It hands out its next operation, takes outcomes, and names the time at which it wants to wake. So libareg, a host and
 * the simulator can run the same machine, all through runner.h.
 *
 * Each operation has a *slot*, by which the machine recognizes its outcome. This is the life of one slot:
 *
 *               next()              submitted()             take()
 *     free ------------> offered ---------------> running ---------> free
 *                         |    |
 *        no room yet: the |    +--- refused() ---------------------> free
 *        runner asks again
 */
#ifndef CLIENT_RUNNER_SHAPE_H
#define CLIENT_RUNNER_SHAPE_H

#include "client/engine/client.h"

struct machine_time {
    uint64_t now_ns;  /* the engine's clock */
    uint64_t wall_ms; /* for leases */
};

/** An operation on its way from a machine to the engine. */
struct submission {
    /* From the machine. The slices are lent until its next event. */
    struct client_op op;
    unsigned slot;
    /* From the runner or its driver. */
    uint64_t now_ns;
    uint64_t id;           /* by which the operation can be canceled; 0: the driver has not submitted it yet */
    enum areg_error error; /* it was refused, and has no effect */
    const char *detail;    /* of that error; never NULL */
};

struct machine_shape {
    /** Fill in `op` and `slot`. The machine offers the same operation until its next event. False: it has none. */
    bool (*next)(void *machine, struct submission *submission);
    /** May be NULL. */
    void (*submitted)(void *machine, unsigned slot);
    void (*refused)(void *machine, struct machine_time time, const struct submission *submission);
    /** `done` is borrowed. The machine may change it, and take over its references. */
    void (*take)(void *machine, struct machine_time time, unsigned slot, struct client_done *done);
    /** When `next` or `wake` has something to do. UINT64_MAX: only after an outcome. */
    uint64_t (*wake_ns)(const void *machine);
    /** Go on if a sleep is over, or with what the engine knows. False: nothing was due. May be NULL. */
    bool (*wake)(void *machine, struct machine_time time, struct client *engine);
    /** Whether its result is final. It then takes no outcomes. */
    bool (*has_ended)(const void *machine);
    /** Assert its invariants. */
    void (*check)(const void *machine);
};

#endif
