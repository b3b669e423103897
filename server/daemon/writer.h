/*
 * The writer thread: handles a batch of jobs in one store transaction, commits it, and only then releases the replies.
 * So no reply is sent before the state that it promises is durable.
 *
 * Jobs that arrive during one commit form the next batch. Among many clients, jobs also wait for each other:
 * peers_note_write().
 */
#ifndef SERVER_DAEMON_WRITER_H
#define SERVER_DAEMON_WRITER_H

#include "server/daemon/heartbeat_driver.h"
#include "server/daemon/host.h"
#include "server/daemon/metrics.h"
#include "server/daemon/work.h"

struct writer;

/** All of these must outlive the thread. */
struct writer_options {
    struct host *host;
    struct work_queue *jobs;
    struct done_queue *done;
    void (*notify)(void *arg); /* is called when there is something in `done`, and at the end */
    void *arg;
    struct task_runner *runner; /* is woken when there is something to transfer; may be NULL */
    struct heartbeat_driver *heartbeat;
};

/** Start the thread. It ends when the queue of jobs has been closed and is empty. AREG_ENOMEM. */
enum areg_error writer_start(struct writer **writer, const struct writer_options *options) MUST_USE;
/** Any thread: whether the writer thread has finished. */
bool writer_is_done(const struct writer *writer);
/** Wait for the thread to finish, and free the writer. */
void writer_join(struct writer *writer);

void writer_figures(struct writer *writer, struct writer_figures *figures);

#endif
