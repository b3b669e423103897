#include "server/replica/write_queue.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/plant.h"

enum {
    /* A short commit lasts this long. On a disk with slow flushes, it lasts so many times the shortest commit. */
    SHORT_COMMIT_NS = 4 * MS,
    SHORT_COMMIT_FACTOR = 8,
    /* The time of a commit up to this size is that of its flush. */
    SMALL_COMMIT_BYTES = 8 << 10,
    /* Small commits say little about a disk's rate, so a batch may always have this much. */
    SHORT_BATCH_BYTES_MIN = 64 << 10,
    /* Roughly the number of commits that the estimates of the disk remember. */
    RECENT_COMMIT_COUNT = 8,
};

void queued_write_count(struct queued_write *packet, const struct request *request)
{
    packet->message_count++;
    packet->bytes += request->payload.bytes;
    if (request->due_ms == 0)
        return;
    const uint64_t deadline_ns = packet->arrived_ns + u64_min((uint64_t)request->due_ms * MS, WRITE_WAIT_NS_MAX);
    packet->deadline_ns = packet->deadline_ns ? u64_min(packet->deadline_ns, deadline_ns) : deadline_ns;
}

/* ---------------------------------------------------------------- the two lists */

/* `before` is NULL for the front. */
static void link_after(struct write_queue *queue, enum write_order order, struct queued_write *before,
                       struct queued_write *packet)
{
    struct queued_write **from = before ? &before->links[order].next : &queue->lists[order].first;
    struct queued_write *next = *from;
    packet->links[order].before = before;
    packet->links[order].next = next;
    *from = packet;
    *(next ? &next->links[order].before : &queue->lists[order].last) = packet;
}

static void unlink_from(struct write_queue *queue, enum write_order order, const struct queued_write *packet)
{
    struct queued_write *before = packet->links[order].before;
    struct queued_write *next = packet->links[order].next;
    *(before ? &before->links[order].next : &queue->lists[order].first) = next;
    *(next ? &next->links[order].before : &queue->lists[order].last) = before;
}

static void enter(struct write_queue *queue, struct queued_write *before, struct queued_write *packet)
{
    link_after(queue, BY_ARRIVAL, before, packet);
    queue->message_count += packet->message_count;
    queue->bytes += packet->bytes;
}

void write_queue_add(struct write_queue *queue, struct queued_write *packet)
{
    enter(queue, queue->lists[BY_ARRIVAL].last, packet);
    if (packet->deadline_ns == 0)
        return;
    /* A new packet mostly has the latest deadline. */
    struct queued_write *before = queue->lists[BY_DEADLINE].last;
    while (before && before->deadline_ns > packet->deadline_ns)
        before = before->links[BY_DEADLINE].before;
    link_after(queue, BY_DEADLINE, before, packet);
    queue->hurry_end_ns = packet->arrived_ns + WRITE_WAIT_NS_MAX;
}

void write_queue_put_back(struct write_queue *queue, struct queued_write *packet)
{
    CHECK(packet->deadline_ns == 0);
    enter(queue, NULL, packet);
}

/* ---------------------------------------------------------------- the order */

static struct queued_write *first_due(struct write_queue *queue, uint64_t now_ns)
{
    struct queued_write *oldest = write_queue_oldest(queue);
    struct queued_write *urgent;
    /* Under overload, late packets that went first would make all later ones late, too. */
    while ((urgent = queue->lists[BY_DEADLINE].first) && urgent->deadline_ns < now_ns &&
           !PLANTED(PLANT_DUE_LATE_GOES_FIRST)) {
        unlink_from(queue, BY_DEADLINE, urgent);
        urgent->deadline_ns = 0;
    }
    if (!urgent)
        return oldest;
    return urgent->deadline_ns < oldest->arrived_ns + WRITE_WAIT_NS_MAX || PLANTED(PLANT_DUE_STARVES) ? urgent : oldest;
}

/* ---------------------------------------------------------------- the size of a batch */

void write_queue_note_commit(struct write_queue *queue, uint64_t bytes, uint64_t commit_ns)
{
    queue->recent_bytes += bytes - queue->recent_bytes / RECENT_COMMIT_COUNT;
    queue->recent_ns += commit_ns - queue->recent_ns / RECENT_COMMIT_COUNT;
    if (bytes > SMALL_COMMIT_BYTES)
        return;
    /* It may grow slowly, in case the disk has become slower. */
    const uint64_t grown_ns = queue->shortest_ns + queue->shortest_ns / RECENT_COMMIT_COUNT / 2;
    queue->shortest_ns = queue->shortest_ns ? u64_min(commit_ns, grown_ns) : commit_ns;
}

/* The recent rate includes the flushes. So batches of this size come to take the time of a short commit in all. */
static bool is_short(const struct write_queue *queue, uint64_t bytes)
{
    /* Under a backlog, no commit is small by itself. So the first small batch ends, and shows the time of a flush. */
    if (queue->shortest_ns == 0 && bytes <= SMALL_COMMIT_BYTES)
        return false;
    const uint64_t short_ns = u64_max(SHORT_COMMIT_NS, SHORT_COMMIT_FACTOR * queue->shortest_ns);
    return bytes < SHORT_BATCH_BYTES_MIN ||
           (double)bytes * (double)queue->recent_ns < (double)short_ns * (double)queue->recent_bytes;
}

/* The last packet may exceed the size of a short batch. Otherwise a large one would never get in beside urgent ones. */
static bool fits(const struct write_queue *queue, const struct write_batch *batch, const struct queued_write *packet,
                 uint64_t now_ns)
{
    return batch->message_count + packet->message_count <= batch->message_count_max &&
           batch->bytes + packet->bytes <= batch->bytes_max &&
           (now_ns >= queue->hurry_end_ns || is_short(queue, batch->bytes));
}

struct queued_write *write_queue_take(struct write_queue *queue, struct write_batch *batch, uint64_t now_ns)
{
    struct queued_write *packet = first_due(queue, now_ns);
    if (!packet || (batch->message_count > 0 && !fits(queue, batch, packet, now_ns)))
        return NULL;
    unlink_from(queue, BY_ARRIVAL, packet);
    if (packet->deadline_ns)
        unlink_from(queue, BY_DEADLINE, packet);
    queue->message_count -= packet->message_count;
    queue->bytes -= packet->bytes;
    batch->message_count += packet->message_count;
    batch->bytes += packet->bytes;
    return packet;
}
