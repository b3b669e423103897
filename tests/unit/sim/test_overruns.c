/* Distant reads end beside a near writer that never pauses (docs/internals/protocol.md, "An overrun read"). */
#include "calm.h"
#include "core/cluster/grant_limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { READER = 0, WRITER = 1, RECONFIGURER = 2, READ_COUNT = 3, VALUE_BYTES = 100 };

#define TIMEOUT_NS (5 * SECOND)
/* The round trip of near processes. The writer makes 500 writes a second. */
#define NEAR_NS MS

struct setting {
    const char *code;
    enum sim_pool pool;
    struct grant grant; /* of the reader */
    uint64_t first_ns;  /* its round trip to the first host, */
    uint64_t step_ns;   /* and how much longer that is to each further one */
};

static const char *const codes[] = {"rs:5,3", "ec:3+2"};

static void set_round_trip(struct calm *calm, uint32_t process_index, uint32_t host_index, uint64_t round_trip_ns)
{
    link_of(calm->sim, process_index, host_index)->slowness = (uint32_t)(16 * round_trip_ns / NEAR_NS);
}

/* There is a sixth host, for a change. */
static void begin(struct calm *calm, struct setting setting)
{
    calm_init(calm, &(struct calm_options){.code = setting.code,
                                           .pool = setting.pool,
                                           .client_count = 2,
                                           .reconfigurer_count = 1,
                                           .host_count = 6,
                                           .delay_min_ns = NEAR_NS * 49 / 100,
                                           .delay_max_ns = NEAR_NS * 51 / 100});
    struct sim *sim = calm->sim;
    sim->weather.reorders = false;
    sim->clients[READER].access.grant = setting.grant;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (setting.grant.role != ROLE_OPEN) {
            calm_crash_host(calm, i); /* A client learns its role when it connects. */
            calm_start_host(calm, i);
        }
        set_round_trip(calm, READER, i, setting.first_ns + i * setting.step_ns);
    }
    calm_idle(calm, SECOND);
    for (unsigned i = 0; i < 100; i++)
        calm_do(calm, WRITER, CLIENT_PUT, 0, VALUE_BYTES);
}

static struct setting distant(const char *code)
{
    return (struct setting){.code = code, .pool = SIM_POOL_PLAIN, .first_ns = 80 * MS, .step_ns = 40 * MS};
}

static enum areg_error write_until_end_of(struct calm *calm, uint32_t op_index)
{
    for (const uint64_t end_ns = calm->sim->now_ns + 2 * TIMEOUT_NS; !calm->sim->ops[op_index].has_ended;) {
        assert_true(calm->sim->now_ns < end_ns);
        assert_int_equal(calm_do(calm, WRITER, CLIENT_PUT, 0, VALUE_BYTES)->error, AREG_OK);
    }
    return calm->sim->ops[op_index].error;
}

static uint32_t begin_read(struct calm *calm, enum client_op_kind kind)
{
    return calm_begin_within(calm, READER, kind, 0, 0, TIMEOUT_NS);
}

static uint64_t settled_count(const struct calm *calm)
{
    return calm->report.roles.settled[SETTLED_OTHER] + calm->report.roles.settled[SETTLED_ABSENT];
}

/* Gets and stats in turn. Returns the time of the longest. */
static uint64_t expect_reads(struct calm *calm)
{
    uint64_t longest_ns = 0;
    for (unsigned i = 0; i < READ_COUNT; i++) {
        const uint32_t read = begin_read(calm, i % 2 ? CLIENT_STAT : CLIENT_GET);
        assert_int_equal(write_until_end_of(calm, read), AREG_OK);
        const uint64_t took_ns = calm->sim->ops[read].end_ns - calm->sim->ops[read].start_ns;
        longest_ns = took_ns > longest_ns ? took_ns : longest_ns;
    }
    return longest_ns;
}

static void distant_reads_end_whether_or_not_their_links_have_the_same_delay(void **)
{
    const uint64_t firsts_ms[] = {20, 40, 200};
    const uint64_t steps_ms[] = {0, 10, 50};
    for (unsigned i = 0; i < 6; i++) {
        struct calm calm;
        const struct setting setting = {codes[i % 2], SIM_POOL_PLAIN, .first_ns = firsts_ms[i / 2] * MS,
                                        .step_ns = steps_ms[i / 2] * MS};
        const uint64_t last_ns = setting.first_ns + 4 * setting.step_ns;
        begin(&calm, setting);
        const uint64_t longest_ns = expect_reads(&calm);
        printf("  %s, round trips of %3u to %3u ms: at most %4u ms\n", setting.code, (unsigned)(setting.first_ns / MS),
               (unsigned)(last_ns / MS), (unsigned)(longest_ns / MS));
        assert_int_equal(settled_count(&calm) > 0, setting.step_ns > 0);
        assert_true(longest_ns < 10 * last_ns);
        calm_fini(&calm);
    }
}

static void they_end_with_a_limited_key_and_with_a_host_down(void **)
{
    for (unsigned i = 0; i < 4; i++) {
        struct calm calm;
        struct setting setting = distant(codes[i % 2]);
        setting.grant = i < 2 ? (struct grant){ROLE_READ, 1, {"k"}} : setting.grant;
        begin(&calm, setting);
        if (i >= 2)
            calm_crash_host(&calm, 1);
        expect_reads(&calm);
        assert_int_equal(calm.report.roles.denied, 0);
        calm_fini(&calm);
    }
}

/* The reconfigurer is distant, too, so each step of the change takes a while. */
static void they_end_in_each_step_of_a_change(void **)
{
    const uint32_t hosts[] = {5, 1, 2, 3, 4};
    for (unsigned i = 0; i < 4; i++) {
        struct calm calm;
        struct code code;
        assert_int_equal(code_parse(codes[i % 2], &code), AREG_OK);
        begin(&calm, distant(codes[i / 2]));
        for (uint32_t host = 0; host < calm.sim->host_count; host++)
            set_round_trip(&calm, RECONFIGURER, host, 100 * MS * (1 + i));
        const uint32_t change = calm_begin_change(&calm, RECONFIGURER, code, hosts);
        while (!calm.sim->changes.items[change]->has_ended)
            assert_int_equal(write_until_end_of(&calm, begin_read(&calm, CLIENT_GET)), AREG_OK);
        assert_int_equal(calm.sim->changes.items[change]->error, AREG_OK);
        calm_fini(&calm);
    }
}

/* The workers of two hosts are overrun like the reader. They must not pass the read on, or wait for each other. */
static void they_end_if_the_nearest_hosts_are_distant_from_the_others(void **)
{
    struct calm calm;
    begin(&calm, distant("ec:3+2"));
    for (uint32_t i = 0; i < 10; i++)
        set_round_trip(&calm, agent_of_host(calm.sim, i / 5), i % 5, 40 * MS * (1 + i % 5));
    for (unsigned i = 0; i < 3; i++)
        assert_in_range(expect_reads(&calm), 0, 1800 * MS);
    assert_true(settled_count(&calm) / READ_COUNT >= 3);
    calm_fini(&calm);
}

/* All workers are overrun, too, so they would ask for holds. */
static void no_worker_makes_the_writer_wait_for_a_key_without_holds(void **)
{
    struct calm calm;
    struct setting setting = distant("ec:3+2");
    setting.pool = SIM_POOL_DECIDED;
    setting.grant.role = ROLE_READ;
    assert_null(grant_set(&setting.grant, &(struct grant_limits){.has_no_holds = true}));
    begin(&calm, setting);
    for (uint32_t i = 0; i < 25; i++)
        set_round_trip(&calm, agent_of_host(calm.sim, i / 5), i % 5, (20 + 20 * (i % 5)) * MS);
    for (const uint32_t read = begin_read(&calm, CLIENT_GET); !calm.sim->ops[read].has_ended;) {
        const uint64_t begin_ns = calm.sim->now_ns;
        assert_int_equal(calm_do(&calm, WRITER, CLIENT_PUT, 0, VALUE_BYTES)->error, AREG_OK);
        assert_in_range(calm.sim->now_ns - begin_ns, 0, 10 * NEAR_NS);
    }
    calm_fini(&calm);
}

static void a_read_goes_on_by_itself_if_no_worker_answers(void **)
{
    struct calm calm;
    begin(&calm, distant("rs:5,3"));
    for (uint32_t i = 0; i < 25; i++)
        set_round_trip(&calm, agent_of_host(calm.sim, i / 5), i % 5, 60 * SECOND);
    const uint32_t read = begin_read(&calm, CLIENT_GET);
    for (const uint64_t end_ns = calm.sim->now_ns + 2 * SECOND; calm.sim->now_ns < end_ns;)
        calm_do(&calm, WRITER, CLIENT_PUT, 0, VALUE_BYTES);
    assert_false(calm.sim->ops[read].has_ended);
    assert_int_equal(calm_await(&calm, read)->error, AREG_OK);
    assert_int_equal(settled_count(&calm), 0);
    calm_fini(&calm);
}

static void a_distant_conditional_write_learns_that_it_is_stale(void **)
{
    struct calm calm;
    begin(&calm, distant("rs:5,3"));
    const struct tag base = calm_do(&calm, WRITER, CLIENT_PUT, 0, VALUE_BYTES)->tag;
    const uint32_t write = calm_begin_over(&calm, READER, 0, VALUE_BYTES, base);
    assert_int_equal(write_until_end_of(&calm, write), AREG_ESTALE);
    assert_true(tag_compare(calm.sim->ops[write].tag, base) > 0);
    calm_fini(&calm);
}

/* The key is deleted while the SETTLE is on its way. */
static void a_worker_may_find_the_key_absent(void **)
{
    struct calm calm;
    begin(&calm, distant("rs:5,3"));
    calm_hold(&calm, MESSAGE_SETTLE, UINT32_MAX);
    const uint32_t read = begin_read(&calm, CLIENT_GET);
    while (calm.sim->held_count == 0 && !calm.sim->ops[read].has_ended)
        calm_do(&calm, WRITER, CLIENT_PUT, 0, VALUE_BYTES);
    const struct tag deleted = calm_do(&calm, WRITER, CLIENT_DEL, 0, 0)->tag;
    calm_release(&calm);
    assert_int_equal(calm_await(&calm, read)->error, AREG_ENOTFOUND);
    assert_true(tag_equal(calm.sim->ops[read].tag, deleted));
    calm_fini(&calm);
}

static void operate_at_random(struct calm *calm, uint32_t client_index)
{
    static const enum client_op_kind kinds[][4] = {[READER] = {CLIENT_GET, CLIENT_GET, CLIENT_STAT, CLIENT_PUT},
                                                   [WRITER] = {CLIENT_PUT, CLIENT_PUT, CLIENT_PUT, CLIENT_DEL}};
    const enum client_op_kind kind = kinds[client_index][random_below(&calm->sim->random, 4)];
    if (calm->sim->clients[client_index].outstanding_count > 0)
        return;
    if (client_index == READER && kind == CLIENT_PUT)
        calm_begin_over(calm, READER, 0, VALUE_BYTES, calm->sim->keys[0].completed);
    else
        calm_begin(calm, client_index, kind, 0, kind == CLIENT_PUT ? VALUE_BYTES : 0);
}

/* The simulator's own loads are too slow to overrun a reader. */
static void they_are_atomic_beside_deletes_restarts_and_a_change(void **)
{
    const uint32_t hosts[] = {5, 1, 2, 3, 4};
    uint64_t count = 0;
    for (unsigned i = 0; i < 6; i++) {
        struct calm calm;
        struct code code;
        assert_int_equal(code_parse(codes[i / 3], &code), AREG_OK);
        begin(&calm, (struct setting){codes[i % 2], SIM_POOL_PLAIN, .first_ns = 20 * MS, .step_ns = 20 * MS});
        struct sim *sim = calm.sim;
        for (unsigned turn = 0; turn < 20; turn++) {
            const uint32_t host = (uint32_t)random_below(&sim->random, 5);
            if (turn == 10)
                calm_begin_change(&calm, RECONFIGURER, code, hosts);
            if (turn % 5 == i % 5)
                calm_crash_host(&calm, host);
            for (const uint64_t end_ns = sim->now_ns + draw_between(sim, 0, 400 * MS); sim_step(sim, end_ns);) {
                operate_at_random(&calm, READER);
                operate_at_random(&calm, WRITER);
            }
            if (turn % 5 == i % 5)
                calm_start_host(&calm, host);
        }
        calm_idle(&calm, TIMEOUT_NS);
        assert_int_equal(sim->clients[READER].outstanding_count, 0);
        count += settled_count(&calm);
        calm_fini(&calm);
    }
    assert_true(count >= 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(distant_reads_end_whether_or_not_their_links_have_the_same_delay),
        cmocka_unit_test(they_end_with_a_limited_key_and_with_a_host_down),
        cmocka_unit_test(they_end_in_each_step_of_a_change),
        cmocka_unit_test(they_end_if_the_nearest_hosts_are_distant_from_the_others),
        cmocka_unit_test(no_worker_makes_the_writer_wait_for_a_key_without_holds),
        cmocka_unit_test(a_read_goes_on_by_itself_if_no_worker_answers),
        cmocka_unit_test(a_distant_conditional_write_learns_that_it_is_stale),
        cmocka_unit_test(a_worker_may_find_the_key_absent),
        cmocka_unit_test(they_are_atomic_beside_deletes_restarts_and_a_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
