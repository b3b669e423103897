/*
 * A function with a stack of its own, so that several procedures can wait at once in the simulator's one thread. A
 * fiber runs only during fiber_resume(), so runs stay deterministic.
 */
#ifndef SIM_FIBER_H
#define SIM_FIBER_H

struct fiber;

/** The function begins at the first fiber_resume(). */
struct fiber *fiber_create(void (*run)(void *arg), void *arg);
/** The function must have returned. */
void fiber_destroy(struct fiber *fiber);
/** Run the function until it yields. False: it has returned. */
bool fiber_resume(struct fiber *fiber);
/** For the function: return from fiber_resume(). */
void fiber_yield(struct fiber *fiber);

#endif
