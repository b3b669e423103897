/*
 * The scrub thread: drives the scrubber (server/tasks/scrubber.h). It is a thread of its own because a failing disk may
 * take many seconds for one read.
 */
#ifndef SERVER_DAEMON_SCRUB_H
#define SERVER_DAEMON_SCRUB_H

#include "server/daemon/host.h"
#include "server/daemon/work.h"

struct scrub_thread;

/** All of these must outlive the thread. */
struct scrub_options {
    struct host *host;
    struct work_queue *jobs;
    void (*ended)(void *arg); /* called on the thread after each scrub, before the figures show its end */
    void *arg;
};

/** AREG_ENOMEM only. */
enum areg_error scrub_start(struct scrub_thread **scrub, const struct scrub_options *options) MUST_USE;
/** End the thread, and free; NULL is allowed. */
void scrub_stop(struct scrub_thread *scrub);

/* Any thread may call these. */

void scrub_set_pace(struct scrub_thread *scrub, struct scrub_pace pace);
void scrub_ask(struct scrub_thread *scrub);

struct scrub_state {
    struct scrub_pace pace;
    struct scrub_figures figures;
    bool checks_index; /* the last step of a scrub, in which the figures do not move */
};
struct scrub_state scrub_state(struct scrub_thread *scrub);

#endif
