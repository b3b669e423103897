/*
 * A host's answers to read-only requests. As in aregd, a fragment may first be fetched by a reader; the request is then
 * answered again, from a later snapshot.
 */
#ifndef SIM_READS_H
#define SIM_READS_H

#include "core/message.h"

struct sim;
struct sim_caller;
struct sim_host;

/** Draws whether the page cache lacks what a host needs now. */
bool reads_miss_cache(struct sim *sim);
/** Answer a request now, or later. `header` is the packet's, in which the request's slices lie. */
void reads_take(struct sim *sim, const struct sim_caller *from, const struct request *request, struct slice header);
/** The next step of a late read is due, unless its host has crashed. */
void reads_go_on(struct sim *sim, uint32_t host_index, uint32_t read_number);
/** After a commit: the reads that have waited for the end of an intent may go on. */
void reads_look_again(struct sim *sim, uint32_t host_index);
/** The host's process has ended. */
void reads_drop(struct sim_host *host);

#endif
