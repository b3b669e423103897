/*
 * Combined writes (docs/internals/log.md, "Combined writes"). Appends, pushes and increments of one handle wait for
 * their turn on a key. When the call with the turn, the *leader*, submits its conditional put, the calls behind it add
 * their changes to its value, and become its *followers*.
 *
 * For example, three increments find a counter of 5. The leader would put 6. With its followers it puts 8, and the
 * three calls return 6, 7 and 8.
 *
 *                 combine_add()               success
 *     waiting  ------------------>  follower  ------->  done
 *        ^                           |  |  |
 *        +--- the put has failed ----+  |  +--- its deadline, or canceled ---> AREG_EMAYBE
 *                                       +--- the leader has left ---> leader
 *
 * A follower sleeps. It keeps its place among the waiting calls, and has done nothing that it must undo.
 */
#ifndef CLIENT_CALL_COMBINE_H
#define CLIENT_CALL_COMBINE_H

#include "client/call/machine.h"

/* Each follower copies the value, and the handle does nothing else meanwhile. */
enum { COMBINE_FOLLOWER_COUNT_MAX = 255 };

/** Tells the driver that one call has changed the step of another. Neither function may run a call. */
struct combine_driver {
    void (*ended)(struct machine *follower);
    /** The running put is now in the runner of `heir`. `leader` is about to end, and `heir` must get its turn. */
    void (*handed_over)(struct machine *leader, struct machine *heir);
};

/**
 * For the `submit` of a driver with `options.combine`, when nothing can delay `op` any more: add the change of the next
 * call that waits for the turn of `leader`. False: this call needs a turn of its own, and so do all calls behind it.
 */
bool combine_add(struct machine *leader, struct machine *waiter, struct machine_time time, struct client_op *op);
/** Before a driver drops a call that has not ended. Allowed for any call. */
void combine_leave(struct machine *machine);

/** Such a call may have to be woken during MACHINE_AWAIT, because its put has the latest deadline of all its calls. */
static inline bool combine_is_leader(const struct machine *machine)
{
    return machine->combining.leader == machine;
}

#endif
