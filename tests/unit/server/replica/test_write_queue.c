#include "server/replica/write_queue.h"

#include "core/base/minmax.h"
#include "core/base/random.h"
#include "core/base/time_units.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { PACKET_COUNT = 300, BULK_BYTES = 100000 };

static void add(struct write_queue *queue, struct queued_write *packet, uint64_t now_ns, struct request request)
{
    *packet = (struct queued_write){.arrived_ns = now_ns};
    queued_write_count(packet, &request);
    write_queue_add(queue, packet);
}

static struct write_batch unlimited(void)
{
    return (struct write_batch){.message_count_max = UINT32_MAX, .bytes_max = UINT64_MAX};
}

struct model_packet {
    struct queued_write queued;
    uint64_t deadline_ns;
    bool is_waiting;
};

static uint64_t model_due_ns(const struct model_packet *packet, uint64_t now_ns)
{
    const uint64_t latest_ns = packet->queued.arrived_ns + WRITE_WAIT_NS_MAX;
    return packet->deadline_ns < now_ns ? latest_ns : u64_min(packet->deadline_ns, latest_ns);
}

static struct model_packet *model_first(struct model_packet *packets, unsigned count, uint64_t now_ns)
{
    struct model_packet *first = NULL;
    for (struct model_packet *packet = packets; packet < packets + count; packet++)
        if (packet->is_waiting && (!first || model_due_ns(packet, now_ns) < model_due_ns(first, now_ns)))
            first = packet;
    return first;
}

static void the_order_is_that_of_a_search_for_the_earliest_due_time(void **)
{
    static struct model_packet packets[PACKET_COUNT];
    struct random_source random = test_random();
    for (unsigned round = 0; round < 200; round++) {
        struct write_queue queue = {0};
        uint64_t now_ns = 1;
        for (unsigned count = 0; count < PACKET_COUNT; now_ns += 1 + random_below(&random, MS << round % 8)) {
            if (random_below(&random, 5) < 3) {
                const uint32_t due_ms = random_below(&random, 2) ? (uint32_t)random_below(&random, 1500) : 0;
                struct model_packet *packet = &packets[count++];
                *packet = (struct model_packet){.deadline_ns = due_ms ? now_ns + due_ms * MS : 0, .is_waiting = true};
                add(&queue, &packet->queued, now_ns, (struct request){.due_ms = due_ms});
                continue;
            }
            struct write_batch batch = unlimited();
            struct model_packet *first = model_first(packets, count, now_ns);
            assert_ptr_equal(write_queue_take(&queue, &batch, now_ns), first);
            if (first)
                first->is_waiting = false;
        }
    }
}

static void a_packet_is_due_with_its_earliest_request(void **)
{
    struct queued_write packet = {.arrived_ns = 5};
    static const uint32_t dues_ms[] = {0, UINT32_MAX, 7, 0, 30};
    for (unsigned i = 0; i < sizeof dues_ms / sizeof dues_ms[0]; i++)
        queued_write_count(&packet, &(struct request){.due_ms = dues_ms[i]});
    assert_int_equal(packet.deadline_ns, 5 + 7 * MS);
}

struct disk {
    uint64_t flush_ns;
    uint64_t bytes_per_ms;
};

/* The time of the last of many commits under a backlog. Only the first commits are small, unless `is_urgent`. */
static uint64_t last_commit_ns(struct write_queue *queue, struct disk disk, bool is_urgent)
{
    static struct queued_write packets[PACKET_COUNT];
    static uint64_t now_ns = 1;
    uint64_t commit_ns = 0;
    now_ns += WRITE_WAIT_NS_MAX;
    for (unsigned i = 0; i < 100; i++)
        write_queue_note_commit(queue, 100, disk.flush_ns);
    for (unsigned round = 0; round < 50; round++, now_ns += commit_ns) {
        for (unsigned i = 0; i < PACKET_COUNT; i++)
            add(queue, &packets[i], now_ns,
                (struct request){.due_ms = is_urgent && i == 0, .payload.bytes = BULK_BYTES});
        struct write_batch batch = unlimited();
        while (write_queue_take(queue, &batch, now_ns))
            continue;
        commit_ns = disk.flush_ns + batch.bytes * MS / disk.bytes_per_ms;
        write_queue_note_commit(queue, batch.bytes, commit_ns);
        for (batch = unlimited(); write_queue_take(queue, &batch, now_ns);)
            batch = unlimited();
    }
    return commit_ns;
}

static void commits_are_short_only_while_deadlines_are_in_use_and_follow_the_disk(void **)
{
    struct write_queue queue = {0};
    const struct disk fast = {.flush_ns = MS / 5, .bytes_per_ms = 200000};
    const struct disk slow = {.flush_ns = 5 * MS, .bytes_per_ms = 100000};
    assert_in_range(last_commit_ns(&queue, fast, true), 4 * MS, 5 * MS);
    assert_int_equal(last_commit_ns(&queue, fast, false), fast.flush_ns + 150 * MS);
    assert_in_range(last_commit_ns(&queue, slow, true), 40 * MS, 42 * MS);
    assert_in_range(last_commit_ns(&queue, fast, true), 4 * MS, 5 * MS);
}

static void a_host_that_starts_under_load_measures_its_flush_with_one_small_commit(void **)
{
    struct queued_write packets[4];
    struct write_queue queue = {0};
    for (unsigned round = 0; round < 2; round++) {
        add(&queue, &packets[round], 1, (struct request){.payload.bytes = BULK_BYTES});
        add(&queue, &packets[2 + round], 1, (struct request){.due_ms = 20, .payload.bytes = 100});
        struct write_batch batch = unlimited();
        while (write_queue_take(&queue, &batch, 1))
            continue;
        assert_int_equal(batch.bytes, round == 0 ? 100 : 100 + BULK_BYTES);
        write_queue_note_commit(&queue, batch.bytes, 5 * MS);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_order_is_that_of_a_search_for_the_earliest_due_time),
        cmocka_unit_test(a_packet_is_due_with_its_earliest_request),
        cmocka_unit_test(commits_are_short_only_while_deadlines_are_in_use_and_follow_the_disk),
        cmocka_unit_test(a_host_that_starts_under_load_measures_its_flush_with_one_small_commit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
