/*
 * The reader threads, which wait for the disk in place of the network thread. They fetch a fragment, or load the pages
 * of the index that a request needs. Large fragments and listings have threads of their own, so other reads
 * pass them.
 */
#ifndef SERVER_DAEMON_READERS_H
#define SERVER_DAEMON_READERS_H

#include "server/daemon/host.h"
#include "server/daemon/peers.h"

struct readers;

struct readers_options {
    struct host *host;
    unsigned thread_count_max; /* for each size; they start when they are needed */
    void (*notify)(void *arg); /* on a reader's thread: readers_take_done() has something now */
    void *arg;
};

/** AREG_ENOMEM. */
enum areg_error readers_start(struct readers **readers, const struct readers_options *options) MUST_USE;
/** Wait for the running reads, and destroy all reads. NULL is allowed. */
void readers_stop(struct readers *readers);

/* The next three belong to the network thread. `queue` is never PARK_MEMORY. */

/** Whether another read may be submitted. A few wait for a thread, so that the disk is never idle. */
bool readers_have_room(const struct readers *readers, enum park_queue queue);
/** Takes the read, whose `queue` selects the threads. */
void readers_submit(struct readers *readers, struct parked_read *read);
/** The finished reads, oldest first, as a list that the caller then owns. */
struct parked_read *readers_take_done(struct readers *readers);

/** How often the calling thread has waited for a page of a mapped file, such as the index. */
uint64_t thread_fault_count(void);

#endif
