/* Compares listings with reads, while no other operation runs. updates.c checks the paging of long keys. */
#ifndef SIM_SUBJECTS_LISTINGS_H
#define SIM_SUBJECTS_LISTINGS_H

#include "client/engine/client.h"

struct sim;

/** Let one client read all registers, list or scan them after some abandoned writes, and read them again. */
void listings_compare(struct sim *sim);
/** Whether this request is lost, so that its write reaches only some hosts. */
bool listings_loses(struct sim *sim, uint32_t client_index, uint32_t host_index, const struct request *request);
/** Take the outcome of an operation whose context is `sim->lister`. */
void listings_done(struct sim *sim, struct client_done *done);

#endif
