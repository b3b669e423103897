/*
 * Runs the engine of client/log/ on one log, as libareg does, and checks L1 to L3 (docs/internals/protocol.md,
 * "Invariants"). The checks see only the results of appends and reads, and know nothing of the log's registers.
 */
#ifndef SIM_LOGS_H
#define SIM_LOGS_H

#include "client/engine/client.h"

struct sim;
struct sim_logs;

struct sim_logs *logs_create(struct sim *sim);
/** NULL is allowed. */
void logs_destroy(struct sim_logs *logs);
/** Perhaps start a random operation on the log. Returns whether one has started. */
bool logs_try_next(struct sim *sim, uint32_t client_index);
/** Let the first client read the whole log, if the run has one. No other operation may be running. */
void logs_read_all(struct sim *sim);
/** Continue after an operation on a register, whose context is `sim->logs`. */
void logs_done(struct sim *sim, uint32_t client_index, const struct client_done *done);
/** Continue after a pause. */
void logs_wake(struct sim *sim, uint32_t client_index);
void logs_client_died(struct sim *sim, uint32_t client_index);

#endif
