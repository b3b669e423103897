/*
 * Scrub and repair in the simulator: drives each host's mender and scrubber on its agent, and checks that they restore
 * every fragment. In runs without repairs, these functions do nothing.
 */
#ifndef SIM_REPAIRS_H
#define SIM_REPAIRS_H

#include "server/tasks/mender.h"
#include "server/tasks/scrubber.h"

struct sim;

struct sim_repairer {
    struct mender *mender; /* NULL, like the scrubber: the host is down, or the run has no repairs */
    struct scrubber *scrubber;
};

void repairs_start(struct sim *sim, uint32_t host_index);
void repairs_stop(struct sim *sim, uint32_t host_index);
void repairs_load(struct sim *sim, uint32_t host_index, struct store_txn *txn);
/** Do what is due. */
void repairs_step(struct sim *sim, uint32_t host_index);
/** On the host's clock. */
uint64_t repairs_wake_ns(const struct sim *sim, uint32_t host_index);
/** Take an outcome of the agent's engine. False: it is the worker's. */
bool repairs_done(struct sim *sim, uint32_t host_index, struct client_done *done);

/** After the faults: run until every member that serves has an intact fragment of every value, without any client. */
void repairs_await(struct sim *sim);

#endif
