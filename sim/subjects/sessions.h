/*
 * Caches and sessions. Each client's cache takes the outcomes of its operations. A stat that confirms a cached value
 * becomes a get of that value, which all checks of gets then judge. Chains of functions move from client to client with
 * their tokens, adopt some of the operations, and read from the caches in between; K1 and K2 are checked for each hit.
 *
 * None of this sends a message or draws from the run's random numbers, so a seed has the same trace without it.
 */
#ifndef SIM_SUBJECTS_SESSIONS_H
#define SIM_SUBJECTS_SESSIONS_H

struct sim;
struct sim_sessions;

/** It takes the place of the run's `on_done`. NULL if the options ask for no sessions. */
struct sim_sessions *sessions_create(struct sim *sim);
/** NULL is allowed. */
void sessions_free(struct sim_sessions *sessions);

#endif
