/*
 * Takes a host's batches as aregd does, and checks Q1 and Q2 of server/replica/write_queue.h.
 */
#include "sim/inside.h"

/* The maximum number of requests in one commit. */
enum { BATCH_REQUEST_MAX = 64 };

struct host_job *batches_take(struct sim *sim, uint32_t host_index)
{
    struct write_queue *queue = &sim->hosts[host_index].jobs;
    const uint64_t now_ns = host_now(sim, host_index);
    const bool had_deadline = queue->hurry_end_ns > 0;
    struct write_batch batch = {.message_count_max = BATCH_REQUEST_MAX, .bytes_max = UINT64_MAX};
    struct host_job *jobs;
    for (struct host_job **link = &jobs;; link = &(*link)->next) {
        const struct queued_write *oldest = write_queue_oldest(queue);
        *link = (struct host_job *)write_queue_take(queue, &batch, now_ns);
        if (!oldest)
            return jobs;
        const bool is_passed = *link && &(*link)->queued != oldest;
        const bool is_cut = !*link && batch.message_count + oldest->message_count <= BATCH_REQUEST_MAX;
        if (is_passed && now_ns >= oldest->arrived_ns + WRITE_WAIT_NS_MAX)
            broken(sim, "Q1", "%s took a later request before one that had waited for a second",
                   host_name(sim, host_index));
        if ((is_passed || is_cut) && !had_deadline)
            broken(sim, "Q2", "%s changed a batch, although no request had a deadline", host_name(sim, host_index));
        if (!*link)
            return jobs;
    }
}
