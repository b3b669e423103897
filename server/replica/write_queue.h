/*
 * The packets that wait for a host's writer, and the choice of each commit's batch (docs/use/deadlines.md). The daemon
 * and the simulator share it.
 *
 * The packet that is due first goes first. A packet is due at its deadline, but at the latest WRITE_WAIT_NS_MAX after
 * its arrival; one that is past its deadline counts as having none. So:
 *
 *   Q1  A packet that has waited for WRITE_WAIT_NS_MAX is never passed by a later one.
 *   Q2  Without deadlines, packets go in the order of arrival, and a batch ends only at the caller's limits.
 *
 * While deadlines are in use, batches stay short, because an urgent packet must wait for the running commit.
 */
#ifndef SERVER_REPLICA_WRITE_QUEUE_H
#define SERVER_REPLICA_WRITE_QUEUE_H

#include "core/message.h"

#define WRITE_WAIT_NS_MAX UINT64_C(1000000000)

enum write_order { BY_ARRIVAL, BY_DEADLINE, WRITE_ORDER_COUNT };

/** The first member of the caller's own struct. */
struct queued_write {
    struct {
        struct queued_write *before;
        struct queued_write *next;
    } links[WRITE_ORDER_COUNT];
    uint64_t arrived_ns;
    uint64_t deadline_ns; /* 0: none; the queue clears it when it has passed */
    uint64_t bytes;
    unsigned message_count;
};

/** All zero: empty. */
struct write_queue {
    struct {
        struct queued_write *first;
        struct queued_write *last;
    } lists[WRITE_ORDER_COUNT]; /* all packets; those with a deadline */
    unsigned message_count;
    uint64_t bytes;
    uint64_t hurry_end_ns; /* batches are short until then */
    /* The disk, as recent commits have shown it. */
    uint64_t shortest_ns;
    uint64_t recent_bytes;
    uint64_t recent_ns;
};

/** A batch that is being chosen. The caller sets the limits, which only the first packet may exceed. */
struct write_batch {
    unsigned message_count_max;
    uint64_t bytes_max;
    unsigned message_count;
    uint64_t bytes;
};

/** Add one request to a packet whose `arrived_ns` is set. The packet gets the earliest deadline of its requests. */
void queued_write_count(struct queued_write *packet, const struct request *request);

/** Borrows `packet` until write_queue_take() returns it. */
void write_queue_add(struct write_queue *queue, struct queued_write *packet);
/** Return a packet without a deadline to the front. */
void write_queue_put_back(struct write_queue *queue, struct queued_write *packet);
/** Remove the next packet of the batch. NULL: the batch is complete. */
struct queued_write *write_queue_take(struct write_queue *queue, struct write_batch *batch, uint64_t now_ns);
/** A batch of `bytes` has become durable, `commit_ns` after it was taken. */
void write_queue_note_commit(struct write_queue *queue, uint64_t bytes, uint64_t commit_ns);

static inline struct queued_write *write_queue_oldest(const struct write_queue *queue)
{
    return queue->lists[BY_ARRIVAL].first;
}

#endif
