/* The checks of scrub and repair in the simulator. */
#ifndef SIM_SUBJECTS_REPAIRS_H
#define SIM_SUBJECTS_REPAIRS_H

#include "client/engine/client.h"

struct sim;

/** A repair that finds a value complete confirms it, so it has to pass the checks of a read. */
void repairs_watch_rebuild(struct sim *sim, const struct client_done *done);
/** After the faults: run until every member that serves has an intact fragment of every value, without any client. */
void repairs_await(struct sim *sim);

#endif
