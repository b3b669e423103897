/* What slow disks cost a write with ec:3+2 (docs/internals/protocol.md, "Slow members"). All times are simulated. */
#include "calm.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { N = 5, K = 3, FRAGMENT_BYTES = 800, VALUE_BYTES = K * FRAGMENT_BYTES, KEY_COUNT = 64, PUT_COUNT = 101 };
enum { HOLDER_COUNT = 3, LEARNING_PUT_COUNT = 3 };

#define USUAL_NS (2 * MS)
#define SLOW_NS (USUAL_NS + 100 * MS)

/* A commit takes from half of this time to all of it. */
static void set_disk(struct calm *calm, uint32_t host_index, uint64_t commit_ns)
{
    calm->sim->hosts[host_index].disk_min_ns = commit_ns / 2;
    calm->sim->hosts[host_index].disk_max_ns = commit_ns;
}

static void begin(struct calm *calm, struct calm_options options)
{
    options.code = "ec:3+2";
    options.key_count = KEY_COUNT;
    calm_init(calm, &options);
    for (uint32_t i = 0; i < N; i++)
        set_disk(calm, i, USUAL_NS);
}

static uint64_t sent_fragment_count(const struct calm *calm)
{
    return calm->report.payload_bytes_sent / FRAGMENT_BYTES;
}

struct cost {
    uint64_t ns;
    uint64_t fragment_count;
    uint32_t round_count;
};

static struct cost put(struct calm *calm)
{
    const uint64_t count_before = sent_fragment_count(calm);
    const struct sim_op *op = calm_do(calm, 0, CLIENT_PUT, calm->sim->op_count % KEY_COUNT, VALUE_BYTES);
    assert_int_equal(op->error, AREG_OK);
    return (struct cost){op->end_ns - op->start_ns, sent_fragment_count(calm) - count_before, op->rounds};
}

static void put_many(struct calm *calm, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        put(calm);
}

static void slow_down(struct calm *calm, uint32_t host_index)
{
    set_disk(calm, host_index, SLOW_NS);
    put_many(calm, LEARNING_PUT_COUNT);
}

static int compare_times(const void *a, const void *b)
{
    const uint64_t a_ns = *(const uint64_t *)a;
    const uint64_t b_ns = *(const uint64_t *)b;
    return (a_ns > b_ns) - (a_ns < b_ns);
}

static uint64_t median_of_two_round_puts(struct calm *calm)
{
    uint64_t times_ns[PUT_COUNT];
    for (unsigned i = 0; i < PUT_COUNT; i++) {
        const struct cost cost = put(calm);
        assert_int_equal(cost.round_count, 2);
        times_ns[i] = cost.ns;
    }
    qsort(times_ns, PUT_COUNT, sizeof times_ns[0], compare_times);
    return times_ns[PUT_COUNT / 2];
}

/* ---------------------------------------------------------------- some hosts are slow */

static void beside_a_slow_host_a_put_takes_two_rounds_and_at_most_one_and_a_half_times_its_median(void **)
{
    for (enum sim_pool pool = SIM_POOL_PLAIN; pool <= SIM_POOL_DECIDED; pool++)
        for (uint32_t slow = 0; slow < N; slow++) {
            struct calm calm;
            begin(&calm, (struct calm_options){.pool = pool, .seed = slow, .has_links = true});
            put_many(&calm, KEY_COUNT);
            const uint64_t usual_ns = median_of_two_round_puts(&calm);
            slow_down(&calm, slow);
            assert_in_range(median_of_two_round_puts(&calm), 0, usual_ns * 3 / 2);
            calm_fini(&calm);
        }
}

static void a_host_that_was_late_twice_gets_no_early_handoffs(void **)
{
    struct calm calm;
    begin(&calm, (struct calm_options){0});
    set_disk(&calm, 0, SLOW_NS);
    put_many(&calm, LEARNING_PUT_COUNT - 1);
    set_disk(&calm, 0, USUAL_NS);
    calm_idle(&calm, SECOND);
    assert_int_equal(put(&calm).fragment_count, N);
    calm_fini(&calm);
}

static void one_stall_counts_once_however_many_puts_it_delays(void **)
{
    struct calm calm;
    begin(&calm, (struct calm_options){0});
    set_disk(&calm, 0, SLOW_NS);
    for (uint32_t i = 0; i < 2 * LEARNING_PUT_COUNT; i++)
        calm_begin(&calm, 0, CLIENT_PUT, i, VALUE_BYTES);
    calm_idle(&calm, SECOND);
    set_disk(&calm, 0, USUAL_NS);
    assert_int_equal(put(&calm).fragment_count, N);
    calm_fini(&calm);
}

static void a_silent_host_gets_early_handoffs_once_it_was_late_beside_the_others(void **)
{
    struct calm calm;
    begin(&calm, (struct calm_options){0});
    calm.sim->hosts[0].paused_until_ns = calm.sim->now_ns + 10 * SECOND;
    assert_int_equal(put(&calm).round_count, 3);
    calm_idle(&calm, SECOND);
    assert_int_equal(put(&calm).round_count, 2);
    calm_fini(&calm);
}

static void a_slow_host_still_gets_its_fragments_and_the_handoffs_are_freed_within_seconds(void **)
{
    struct calm calm;
    begin(&calm, (struct calm_options){.has_repairs = true});
    slow_down(&calm, 0);
    calm_idle(&calm, 12 * SECOND); /* The handoffs of these puts have had their surveys. */
    for (unsigned i = 0; i < KEY_COUNT; i++)
        assert_int_equal(put(&calm).fragment_count, N + HOLDER_COUNT);
    calm_idle(&calm, 8 * SECOND);
    assert_int_equal(calm_stored(&calm).fragment_bytes, KEY_COUNT * N * FRAGMENT_BYTES);
    assert_int_equal(calm.report.rebuilt_count, 0);
    calm_fini(&calm);
}

/* ---------------------------------------------------------------- a distant client */

#define DISTANT_NS (50 * MS)

/* A round trip takes from 100 to 150 ms. */
static void begin_distant(struct calm *calm, enum sim_pool pool)
{
    begin(calm, (struct calm_options){
                    .pool = pool, .has_links = true, .delay_min_ns = DISTANT_NS, .delay_max_ns = DISTANT_NS * 3 / 2});
    calm->sim->weather.reorders = false;
    put_many(calm, KEY_COUNT);
}

static void a_distant_client_waits_for_a_host_that_is_a_round_trip_late(void **)
{
    for (enum sim_pool pool = SIM_POOL_PLAIN; pool <= SIM_POOL_DECIDED; pool++) {
        struct calm calm;
        begin_distant(&calm, pool);
        const uint64_t usual_ns = median_of_two_round_puts(&calm);
        slow_down(&calm, 0);
        assert_in_range(median_of_two_round_puts(&calm), 0, usual_ns * 3 / 2);
        assert_int_equal(calm.report.handoff_count, 0);
        calm_fini(&calm);
    }
}

static void a_distant_client_does_without_a_host_that_is_seconds_late_until_it_recovers(void **)
{
    for (enum sim_pool pool = SIM_POOL_PLAIN; pool <= SIM_POOL_DECIDED; pool++) {
        struct calm calm;
        begin_distant(&calm, pool);
        const uint64_t usual_ns = median_of_two_round_puts(&calm);
        set_disk(&calm, 0, 2 * SECOND);
        put_many(&calm, LEARNING_PUT_COUNT);
        assert_in_range(median_of_two_round_puts(&calm), 0, usual_ns * 3 / 2);
        set_disk(&calm, 0, USUAL_NS);
        calm_idle(&calm, 2 * SECOND); /* The last slow commit ends. */
        put_many(&calm, LEARNING_PUT_COUNT);
        assert_int_equal(put(&calm).fragment_count, N);
        calm_fini(&calm);
    }
}

/* ---------------------------------------------------------------- little room */

/* Room for a value of each key, and for the handoffs of a few. */
static void begin_with_little_room(struct calm *calm)
{
    begin(calm, (struct calm_options){.has_repairs = true});
    put_many(calm, KEY_COUNT / 2);
    calm_idle(calm, 2 * SECOND);
    for (uint32_t i = 0; i < N; i++) {
        struct store_stats stats;
        struct store_txn *txn = host_begin(&calm->sim->hosts[i], STORE_READ);
        assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
        store_abort(txn);
        store_set_quota(calm->sim->hosts[i].store, stats.used_bytes * 2 + UINT64_C(6) * FRAGMENT_BYTES, 0);
    }
}

static void the_handoffs_for_a_slow_host_leave_the_room_to_later_writes(void **)
{
    struct calm calm;
    begin_with_little_room(&calm);
    set_disk(&calm, 0, SLOW_NS);
    put_many(&calm, KEY_COUNT / 2);
    calm_fini(&calm);
}

static void with_little_room_a_write_still_does_not_wait_for_a_host_that_hangs(void **)
{
    struct calm calm;
    begin_with_little_room(&calm);
    slow_down(&calm, 0);
    put_many(&calm, LEARNING_PUT_COUNT);
    assert_int_equal(put(&calm).fragment_count, N);
    set_disk(&calm, 0, 60 * SECOND);
    assert_int_equal(put(&calm).round_count, 3);
    assert_int_equal(put(&calm).round_count, 2);
    calm_fini(&calm);
}

/* ---------------------------------------------------------------- recovery */

/* It is still slower than the others, so each put has ended when its reply comes. */
#define RECOVERED_NS (4 * USUAL_NS)

static void a_recovered_host_gets_no_more_handoffs(void **)
{
    for (enum sim_pool pool = SIM_POOL_PLAIN; pool <= SIM_POOL_DECIDED; pool++) {
        struct calm calm;
        begin(&calm, (struct calm_options){.pool = pool});
        slow_down(&calm, 0);
        put_many(&calm, PUT_COUNT);
        set_disk(&calm, 0, RECOVERED_NS);
        for (unsigned i = 0; i < 2; i++) {
            calm_idle(&calm, SECOND / 2);
            assert_int_equal(put(&calm).fragment_count, N + HOLDER_COUNT);
        }
        calm_idle(&calm, SECOND / 2);
        for (unsigned i = 0; i < PUT_COUNT; i++)
            assert_int_equal(put(&calm).fragment_count, N);
        calm_fini(&calm);
    }
}

/* Like an application that calls the library twice a second: replies wait for its next call. */
static struct cost put_and_leave(struct calm *calm)
{
    const struct cost cost = put(calm);
    calm->sim->clients[0].paused_until_ns = calm->sim->now_ns + SECOND / 2;
    calm_idle(calm, SECOND / 2 + MS);
    return cost;
}

static void a_client_that_reads_replies_late_waits_for_a_slow_host_once_in_17_puts_and_sees_it_recover(void **)
{
    enum { PERIOD = 17 };
    struct calm calm;
    begin(&calm, (struct calm_options){0});
    slow_down(&calm, 0);
    for (unsigned i = 1; i <= 3 * PERIOD; i++)
        assert_int_equal(put_and_leave(&calm).round_count, i % PERIOD == 0 ? 3 : 2);
    set_disk(&calm, 0, RECOVERED_NS);
    for (unsigned i = 1; i <= 3 * PERIOD; i++)
        assert_int_equal(put_and_leave(&calm).fragment_count, i < PERIOD ? N + HOLDER_COUNT : N);
    calm_fini(&calm);
}

/* ---------------------------------------------------------------- all hosts are slow */

struct busy_disks {
    uint64_t commit_ns;
    uint64_t stall_ns;
    unsigned stall_percent; /* how often a host's commits take `stall_ns` instead */
};

/* An upload with `depth` puts in flight. Returns its bytes, in thousandths of the code's minimum. */
static uint64_t upload(struct busy_disks disks, uint32_t depth, struct calm_options options)
{
    /* The first stalls cost handoffs, until the client finds the hosts busy. */
    const uint32_t piece_count = disks.stall_percent > 0 ? 1500 : 200;
    struct calm calm;
    uint32_t running[KEY_COUNT];
    begin(&calm, options);
    /* A link takes a reply for lost if the answer to a later ping overtakes it, which TCP rules out. */
    calm.sim->weather.reorders = !options.has_links;
    for (uint32_t i = 0; i < piece_count + depth; i++) {
        if (i >= depth)
            assert_int_equal(calm_await(&calm, running[i % depth])->error, AREG_OK);
        for (uint32_t j = 0; j < N; j++)
            set_disk(&calm, j,
                     random_below(&calm.sim->random, 100) < disks.stall_percent ? disks.stall_ns : disks.commit_ns);
        if (i < piece_count)
            running[i % depth] = calm_begin(&calm, 0, CLIENT_PUT, i % KEY_COUNT, VALUE_BYTES);
    }
    const uint64_t permille = 1000 * sent_fragment_count(&calm) / piece_count / N;
    calm_fini(&calm);
    return permille;
}

static void with_all_hosts_slow_an_upload_sends_at_most_five_percent_more_than_the_minimum(void **)
{
    /* Without links, the simulator repeats a request after a second, so two commits must take less. */
    static const struct busy_disks loads[] = {
        {SLOW_NS, 0, 0},         {400 * MS, 0, 0},        {USUAL_NS, SLOW_NS, 2},  {USUAL_NS, SLOW_NS, 5},
        {USUAL_NS, SLOW_NS, 20}, {USUAL_NS, SLOW_NS, 50}, {20 * MS, 400 * MS, 20},
    };
    uint64_t worst = 0;
    for (size_t i = 0; i < sizeof loads / sizeof loads[0]; i++)
        for (uint32_t depth = 1; depth <= 8; depth *= 8) {
            const uint64_t permille = upload(loads[i], depth, (struct calm_options){.seed = i});
            printf("  load %zu, %u at a time: %.3f times the minimum\n", i, depth, (double)permille / 1000);
            worst = permille > worst ? permille : worst;
        }
    assert_in_range(worst, 1000, 1050);
}

static void with_commits_of_seconds_an_upload_sends_at_most_five_percent_more_than_the_minimum(void **)
{
    static const struct busy_disks loads[] = {{2 * SECOND, 0, 0}, {400 * MS, 2 * SECOND, 20}};
    for (size_t i = 0; i < sizeof loads / sizeof loads[0]; i++) {
        /* With a plain pool, the simulator keeps every timer that a link has replaced, which takes too long. */
        const struct calm_options options = {.seed = i, .has_links = true, .pool = SIM_POOL_DECIDED};
        assert_in_range(upload(loads[i], 8, options), 1000, 1050);
    }
}

static void hosts_that_are_all_silent_for_seconds_get_no_handoffs(void **)
{
    struct calm calm;
    begin(&calm, (struct calm_options){0});
    for (uint32_t i = 0; i < N; i++)
        set_disk(&calm, i, 3 * SECOND);
    put_many(&calm, PUT_COUNT);
    assert_int_equal(calm.report.handoff_count, 0);
    calm_fini(&calm);
}

static void a_host_that_is_always_late_is_found_among_busy_ones(void **)
{
    struct calm calm;
    begin(&calm, (struct calm_options){0});
    for (uint32_t i = 1; i < N; i++) {
        set_disk(&calm, i, SLOW_NS);
        put(&calm);
        set_disk(&calm, i, USUAL_NS);
        calm_idle(&calm, SECOND / 2);
    }
    set_disk(&calm, 0, SLOW_NS);
    for (unsigned i = 0; i < 2 * LEARNING_PUT_COUNT; i++)
        assert_int_equal(put(&calm).fragment_count, N);
    assert_in_range(median_of_two_round_puts(&calm), 0, 2 * USUAL_NS);
    calm_fini(&calm);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(beside_a_slow_host_a_put_takes_two_rounds_and_at_most_one_and_a_half_times_its_median),
        cmocka_unit_test(a_host_that_was_late_twice_gets_no_early_handoffs),
        cmocka_unit_test(one_stall_counts_once_however_many_puts_it_delays),
        cmocka_unit_test(a_silent_host_gets_early_handoffs_once_it_was_late_beside_the_others),
        cmocka_unit_test(a_slow_host_still_gets_its_fragments_and_the_handoffs_are_freed_within_seconds),
        cmocka_unit_test(a_distant_client_waits_for_a_host_that_is_a_round_trip_late),
        cmocka_unit_test(a_distant_client_does_without_a_host_that_is_seconds_late_until_it_recovers),
        cmocka_unit_test(the_handoffs_for_a_slow_host_leave_the_room_to_later_writes),
        cmocka_unit_test(with_little_room_a_write_still_does_not_wait_for_a_host_that_hangs),
        cmocka_unit_test(a_recovered_host_gets_no_more_handoffs),
        cmocka_unit_test(a_client_that_reads_replies_late_waits_for_a_slow_host_once_in_17_puts_and_sees_it_recover),
        cmocka_unit_test(with_all_hosts_slow_an_upload_sends_at_most_five_percent_more_than_the_minimum),
        cmocka_unit_test(with_commits_of_seconds_an_upload_sends_at_most_five_percent_more_than_the_minimum),
        cmocka_unit_test(hosts_that_are_all_silent_for_seconds_get_no_handoffs),
        cmocka_unit_test(a_host_that_is_always_late_is_found_among_busy_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
