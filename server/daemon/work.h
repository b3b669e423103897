/*
 * The queues between a host's threads: jobs go from the network thread to the writer or to the task runner, and come
 * back with their replies. This file does not interpret either.
 */
#ifndef SERVER_DAEMON_WORK_H
#define SERVER_DAEMON_WORK_H

#include "core/message.h"
#include "net/wire/packet.h"
#include "server/replica/write_queue.h"

#include <stdint.h>

/* ---------------------------------------------------------------- jobs */

struct job_item {
    struct request request; /* with a reference to its payload */
    bool is_lost;           /* its record does not decode: it gets no reply, as if this host were down for it */
};

/** The sender of a job. Only server/daemon/peers.h looks inside. */
struct peer;

/** The mutating requests of one packet, or one request for a task. Keys and payloads are referenced, not copied. */
struct job {
    struct queued_write queued; /* its bytes are those of header and payloads */
    struct job *next;           /* in a batch */
    struct peer *from;          /* NULL: this host itself */
    unsigned turn;              /* of the link; the network thread's */
    unsigned awaited_count;     /* requests that get a reply: all except confirmations */
    struct slice header;        /* counted; the requests' keys and lineages lie in it */
    uint64_t delay_ns;          /* how long it may wait to share a commit, though it needs a reply */
    bool is_admitted;           /* room was reserved for its value, so the queue's limits do not apply */
    struct reply *reply; /* of a task, with a reference to its payload; NULL: none. The writer makes deliveries. */
    unsigned item_count;
    struct job_item items[];
};

/** Takes one more reference of the header, and of each payload. NULL if out of memory. */
struct job *job_create(struct peer *from, const struct packet *packet, const struct request *requests,
                       unsigned request_count, uint64_t now_ns);
void job_destroy(struct job *job);
/** Whether the job needs no reply, so that it may wait to be batched with others. */
static inline bool job_is_patient(const struct job *job)
{
    return job->awaited_count == 0;
}
/** Destroy a chain of them. */
void jobs_destroy(struct job *jobs);
/** Release the payloads and the header, after all requests are handled. */
void job_empty(struct job *job);

/** A thread-safe queue of jobs, in the order of server/replica/write_queue.h. */
struct work_queue;

/** `bytes_max` limits the jobs without `is_admitted`. NULL if out of memory. */
struct work_queue *work_queue_create(unsigned message_count_max, uint64_t bytes_max);
/** Destroys what is left in it. */
void work_queue_destroy(struct work_queue *queue);
void work_queue_set_limit(struct work_queue *queue, unsigned message_count_max);

/** False if the queue is full, or closed: the job stays the caller's. */
bool work_queue_offer(struct work_queue *queue, struct job *job) MUST_USE;
/** Offer a copy of a note (server/replica/note.h), as a job of the host itself. False also if out of memory. */
bool work_queue_offer_note(struct work_queue *queue, const struct request *note);
/**
 * Wait for a batch: a list of the first jobs, up to BATCH_*_MAX, which the caller then owns. Returns when a job that
 * needs a reply has waited for its `delay_ns`, or at once if the batch is large; when a patient job has waited for
 * `patience_ns`; or at `wake_ns`, when the list may be empty. False: the queue is closed and empty.
 */
bool work_queue_take(struct work_queue *queue, uint64_t wake_ns, uint64_t patience_ns, struct job **jobs);
/** As write_queue_note_commit(). */
void work_queue_note_commit(struct work_queue *queue, const struct job *jobs, uint64_t commit_ns);
/** Let the present or the next work_queue_take() return at once, also without a job. */
void work_queue_wake(struct work_queue *queue);
/** Refuse further jobs, and wake the waiting thread. */
void work_queue_close(struct work_queue *queue);

struct work_figures {
    unsigned message_count; /* at present */
    uint64_t bytes;
};
void work_queue_figures(struct work_queue *queue, struct work_figures *figures);

/* ---------------------------------------------------------------- deliveries */

/** Replies for one peer that travel together. */
struct delivery {
    struct delivery *next;
    struct peer *to;
    struct packet_writer *replies;
};

/** Deliveries under construction, one for each peer: all replies of a batch for one peer travel together. One thread.
 */
struct outbox;

struct outbox *outbox_create(void); /* NULL if out of memory */
void outbox_destroy(struct outbox *outbox);
/** Add a reply, which is copied; its payload is referenced. AREG_ENOMEM: nothing was added. */
enum areg_error outbox_add(struct outbox *outbox, struct peer *to, const struct reply *reply) MUST_USE;
/** Take all deliveries, as a list that the caller then owns. */
struct delivery *outbox_take(struct outbox *outbox);
/** Forget all replies. */
void outbox_clear(struct outbox *outbox);
void deliveries_destroy(struct delivery *chain);

/** Finished jobs and their replies, for the network thread. Bounded by the number of jobs handed out. */
struct done_queue;

struct done_queue *done_queue_create(void); /* NULL if out of memory */
void done_queue_destroy(struct done_queue *queue);
/** Add the jobs of a batch, after job_empty(), and their replies. */
void done_queue_put(struct done_queue *queue, struct job *jobs, struct delivery *deliveries);
/** Take everything, oldest first, as lists that the caller then owns. */
void done_queue_take(struct done_queue *queue, struct job **jobs, struct delivery **deliveries);

#endif
