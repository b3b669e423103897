/* Listings agree with reads, at no cost for complete writes; calls with many reads end on a slow link. */
#include "calm.h"
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- planted bugs */

static void a_listing_that_trusts_abandoned_writes_is_found(void **)
{
    static const unsigned seeds_needed[PLANT_COUNT] = {[PLANT_LIST_WITHOUT_READS] = 8};
    const struct sim_options options = {.seed = search_seed(), .op_count = 30};
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

/* ---------------------------------------------------------------- costs */

enum { KEY_COUNT = 20 };

static void count_reads(uint32_t op_index, const struct client_done *done, void *arg)
{
    (void)op_index;
    struct listed_key listed;
    for (struct bytes_reader reader = bytes_reader_on(done->page.at, done->page.bytes);
         key_page_get(&reader, &listed) == AREG_OK;)
        *(unsigned *)arg += listed.is_intent;
}

/* List all keys, and check that none of them needs a read. Returns the rounds. */
static uint32_t list_without_reads(struct calm *calm)
{
    struct sim *sim = calm->sim;
    done_fn *const on_done = sim->on_done;
    void *const on_done_arg = sim->on_done_arg;
    unsigned read_count = 0;
    sim->on_done = count_reads;
    sim->on_done_arg = &read_count;
    const struct sim_op *listing = calm_do(calm, 0, CLIENT_LIST, 0, 0);
    sim->on_done = on_done;
    sim->on_done_arg = on_done_arg;
    assert_int_equal(listing->error, AREG_OK);
    assert_int_equal(read_count, 0);
    return listing->rounds;
}

static void fill(struct calm *calm, size_t value_bytes)
{
    for (uint32_t i = 0; i < KEY_COUNT; i++)
        assert_int_equal(calm_do(calm, 1, CLIENT_PUT, i, value_bytes)->error, AREG_OK);
    calm_idle(calm, 2 * SECOND);
}

static void a_listing_of_complete_writes_takes_one_round_also_if_a_host_has_missed_them(void **)
{
    static const char *const codes[] = {"repl:3", "rs:5,3", "ldr:3,3", "grid:3x3"};
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        struct calm calm;
        calm_init(&calm, &(struct calm_options){.code = codes[i], .client_count = 2, .key_count = KEY_COUNT});
        calm_crash_host(&calm, 0);
        fill(&calm, 8);
        calm_start_host(&calm, 0);
        calm_crash_host(&calm, 1);
        calm_idle(&calm, SECOND);
        assert_int_equal(list_without_reads(&calm), 1);
        calm_fini(&calm);
    }
}

/* A transfer confirms nothing, and a read quorum of a grid is no proof. */
static void a_listing_needs_no_reads_after_a_change_to_a_grid(void **)
{
    struct calm calm;
    struct code grid;
    assert_int_equal(code_parse("grid:2x2", &grid), AREG_OK);
    calm_init(
        &calm,
        &(struct calm_options){
            .code = "repl:3", .host_count = 4, .client_count = 2, .reconfigurer_count = 1, .key_count = KEY_COUNT});
    fill(&calm, 8);
    calm_begin_change(&calm, 2, grid, (const uint32_t[]){0, 1, 2, 3});
    calm_idle(&calm, 10 * SECOND);
    list_without_reads(&calm);
    assert_in_range(list_without_reads(&calm), 1, 2);
    calm_fini(&calm);
}

/* ---------------------------------------------------------------- a slow link */

/* One value takes 3 s of the watcher's timeout of 10 s. So the watch reads one at a time. */
static void a_watch_becomes_current_on_a_link_that_carries_one_value_in_time(void **)
{
    enum { VALUE_BYTES = 900000, BYTES_PER_S = 300000 };
    static const char *const codes[] = {"repl:3", "rs:5,3", "ldr:3,3"};
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        struct calm calm;
        calm_init(&calm, &(struct calm_options){
                             .code = codes[i], .client_count = 2, .key_count = KEY_COUNT, .has_links = true});
        calm.sim->weather.reorders = false; /* Pieces would get lost. */
        fill(&calm, VALUE_BYTES);
        calm.sim->capacity.client_bytes_per_s = BYTES_PER_S;
        watching_begin(calm.sim, 0, &(struct watching_plan){.key_index = UINT32_MAX});
        process_drain(calm.sim, 0);
        const struct sim_watcher *watcher = calm.sim->clients[0].watcher;
        for (unsigned seconds = 0; seconds < 400 && watcher->state != AREG_EVENT_CURRENT; seconds++) {
            calm_idle(&calm, SECOND);
            assert_false(runner_is_running(&watcher->machine.runner, 1));
        }
        assert_int_equal(watcher->state, AREG_EVENT_CURRENT);
        assert_int_equal(calm.report.watches.changes, KEY_COUNT);
        assert_int_equal(watcher->outage_count, 0);
        calm_fini(&calm);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_listing_that_trusts_abandoned_writes_is_found),
        cmocka_unit_test(a_listing_of_complete_writes_takes_one_round_also_if_a_host_has_missed_them),
        cmocka_unit_test(a_listing_needs_no_reads_after_a_change_to_a_grid),
        cmocka_unit_test(a_watch_becomes_current_on_a_link_that_carries_one_value_in_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
