/* Changes drop tombstones without breaking any promise, and the checks of floor tags can fail. */
#include "client/log/log.h"
#include "core/cluster/floor.h"
#include "plant_find.h"
#include "sim/history/version_order.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void random_runs_with_changes_break_nothing(void **)
{
    const struct sim_options options = {.seed = search_seed(),
                                        .pool = SIM_POOL_NOT_PLAIN,
                                        .is_transactional = true,
                                        .has_faults = true,
                                        .faults = 1 << FAULT_DELAY | 1 << FAULT_PAUSE | 1 << FAULT_RECONFIG,
                                        .key_count = 8,
                                        .value_bytes_max = 16,
                                        .op_count = 300};
    struct plant_finding finding = {0};
    plant_run_seeds(&finding, &options, 12);
    if (finding.report.broken[0])
        printf("seed %llu: %s\n", (unsigned long long)finding.seed, finding.report.why);
    assert_string_equal(finding.report.broken, "");
}

/* ---------------------------------------------------------------- logs */

static const struct machine_time now = {0};

/* The next operation must have this kind. Returns its value. */
static struct slice expect(struct log_op *op, enum client_op_kind kind)
{
    struct submission next;
    runner_wake(log_op_runner(op), NULL, now);
    assert_true(runner_hand_out(log_op_runner(op), now, &next));
    assert_int_equal(next.op.kind, kind);
    return next.op.access.value;
}

static void answer(struct log_op *op, enum client_op_kind kind, struct client_done *done)
{
    expect(op, kind);
    runner_take_slot(log_op_runner(op), now, 0, done);
}

/* The first put of a log reaches one host. After a change the head has another floor tag; then that put takes effect.
 */
static bool appends_twice(enum plant plant)
{
    const struct areg_record record = {.data = "a", .data_bytes = 1};
    const struct log_request request = {
        .kind = LOG_APPEND, .name = slice_borrow("log", 3), .records = &record, .record_count = 1, .random_seed = 1};
    plant_set(plant);
    struct log_op *op = log_op_create(&request);
    answer(op, CLIENT_GET, &(struct client_done){.error = AREG_ENOTFOUND, .tag = {FLOOR_Z_MIN, 0}});
    struct slice head = slice_ref(expect(op, CLIENT_PUT));
    runner_take_slot(log_op_runner(op), now, 0, &(struct client_done){.error = AREG_EMAYBE});
    answer(op, CLIENT_GET, &(struct client_done){.error = AREG_ENOTFOUND, .tag = {2 * FLOOR_Z_MIN, 0}});
    answer(op, CLIENT_PUT, &(struct client_done){.error = AREG_ESTALE});
    answer(op, CLIENT_GET, &(struct client_done){.tag = {FLOOR_Z_MIN + 10, 7}, .piece_count = 1, .pieces = {head}});
    const bool is_done = log_op_result(op) && log_op_result(op)->error == AREG_OK;
    log_op_destroy(op);
    slice_unref(&head);
    plant_set(PLANT_NONE);
    return !is_done;
}

static void an_append_remembers_its_put_under_another_floor(void **)
{
    assert_false(appends_twice(PLANT_NONE));
    assert_true(appends_twice(PLANT_LOG_TRUSTS_FLOOR));
}

/* ---------------------------------------------------------------- the checker of histories */

/* A write, then a delete with this version unless it is zero, then `last`. */
static bool is_accepted(uint64_t delete_z, struct history_op last)
{
    struct history_op ops[] = {
        {.kind = HISTORY_WRITE, .status = HISTORY_OK, .has_value = true, .value_hash = 1, .version = {1, 1}},
        {.kind = HISTORY_DELETE, .status = delete_z ? HISTORY_OK : HISTORY_FAIL, .version = {delete_z, 1}},
        last};
    ops[2].status = HISTORY_OK;
    for (uint64_t i = 0; i < 3; i++) {
        ops[i].has_version = true;
        ops[i].start_ns = 2 * i;
        ops[i].end_ns = 2 * i + 1;
    }
    return search_check(version_order_check, ops, 3, false).violation.op_count == 0;
}

static void a_floor_tag_needs_a_delete_below_it(void **)
{
    const struct history_op read = {.kind = HISTORY_READ, .version = {FLOOR_Z_MIN, 0}};
    const struct history_op create = {
        .kind = HISTORY_WRITE, .has_value = true, .has_base = true, .version = {FLOOR_Z_MIN + 9, 1}};
    struct history_op swap = create;
    swap.base = read.version;
    const struct history_op finders[] = {read, create, swap};
    for (size_t i = 0; i < sizeof finders / sizeof finders[0]; i++) {
        assert_true(is_accepted(2, finders[i]));
        assert_false(is_accepted(0, finders[i]));
        assert_false(is_accepted(FLOOR_Z_MIN + 2, finders[i]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_runs_with_changes_break_nothing),
        cmocka_unit_test(an_append_remembers_its_put_under_another_floor),
        cmocka_unit_test(a_floor_tag_needs_a_delete_below_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
