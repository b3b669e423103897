/* Histories with compare-and-set: their format, and the checker by versions against a search over all orders. */
#include "core/text/json_writer.h"
#include "search.h"
#include "sim/history/atomicity.h"
#include "sim/history/version_order.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { OP_MAX = 5, VERSION_MAX = 4 };

/* ---------------------------------------------------------------- the search */

struct state {
    unsigned placed; /* bits of operations */
    uint64_t z;
    uint64_t value;
};

static bool is_required(const struct history_op *op)
{
    return op->status == HISTORY_OK || op->is_refused;
}

static bool can_be_next(const struct history_op *ops, unsigned count, struct state state, unsigned index)
{
    const struct history_op *op = &ops[index];
    for (unsigned i = 0; i < count; i++)
        if (!(state.placed >> i & 1) && is_required(&ops[i]) && ops[i].end_ns < op->start_ns)
            return false;
    if (op->kind == HISTORY_READ)
        return op->version.z == state.z && op->value_hash == state.value;
    if (op->is_refused)
        return op->version.z == state.z && op->base.z != state.z;
    return op->status != HISTORY_FAIL && (!op->has_base || op->base.z == state.z);
}

/* A write without a version may have any that no other write has. */
static bool can_have(const struct history_op *ops, unsigned count, unsigned index, uint64_t z)
{
    for (unsigned i = 0; i < count; i++)
        if (ops[i].kind != HISTORY_READ && ops[i].has_version && ops[i].version.z == z)
            return i == index;
    return !ops[index].has_version;
}

static bool has_order(const struct history_op *ops, unsigned count, struct state state)
{
    bool is_complete = true;
    for (unsigned i = 0; i < count; i++) {
        if (state.placed >> i & 1)
            continue;
        is_complete = is_complete && !is_required(&ops[i]);
        if (!can_be_next(ops, count, state, i))
            continue;
        const unsigned placed = state.placed | 1u << i;
        const bool is_write = ops[i].kind != HISTORY_READ && !ops[i].is_refused;
        if (!is_write && has_order(ops, count, (struct state){placed, state.z, state.value}))
            return true;
        for (uint64_t z = state.z + 1; is_write && z <= VERSION_MAX; z++)
            if (can_have(ops, count, i, z) && has_order(ops, count, (struct state){placed, z, ops[i].value_hash}))
                return true;
    }
    return is_complete;
}

/* The write at `index` has the version index + 1. Odd versions share one value. */
static struct history_op draw_op(struct random_source *random, unsigned index)
{
    const bool is_read = index == VERSION_MAX || random_below(random, 4) == 0;
    const uint64_t z = is_read ? random_below(random, index + 1) : index + 1;
    struct history_op op = {.kind = is_read ? HISTORY_READ : HISTORY_WRITE,
                            .has_value = z > 0,
                            .value_hash = z % 2 ? 1 : z,
                            .has_version = true,
                            .version.z = z,
                            .start_ns = random_below(random, 4)};
    op.end_ns = op.start_ns + random_below(random, 6);
    if (is_read)
        return op;
    op.status = (enum history_status)random_below(random, 3);
    op.has_base = random_below(random, 4) > 0;
    op.base.z = random_below(random, 2) ? index : random_below(random, VERSION_MAX);
    op.has_version = op.status == HISTORY_OK || random_below(random, 2);
    op.is_refused = op.status == HISTORY_FAIL && op.has_base && !op.has_version;
    if (op.is_refused)
        op.version.z = random_below(random, VERSION_MAX);
    if (op.status == HISTORY_INFO)
        op.end_ns = UINT64_MAX;
    return op;
}

static void the_checker_agrees_with_a_search_over_all_orders(void **state)
{
    (void)state;
    struct random_source random = {.state = search_seed()};
    unsigned counts[VIOLATION_BASE_REFUSED + 1] = {0};
    for (unsigned round = 0; round < 300000; round++) {
        struct history_op ops[OP_MAX];
        const unsigned count = 1 + round % OP_MAX;
        bool has_loose_write = false;
        for (unsigned i = 0; i < count; i++) {
            ops[i] = draw_op(&random, i);
            has_loose_write |= ops[i].status == HISTORY_INFO && !ops[i].has_version;
        }
        const struct register_finding finding = search_check(version_order_check, ops, count, false);
        assert_true(finding.left_out_count == 0 || has_loose_write);
        if (finding.left_out_count > 0 && !finding.violation.kind)
            continue;
        counts[finding.violation.kind]++;
        if (has_order(ops, count, (struct state){0}) != (finding.violation.kind == VIOLATION_NONE)) {
            search_print(ops, count);
            fail_msg("the search disagrees with: %s", violation_sentence(finding.violation.kind));
        }
    }
    assert_true(counts[VIOLATION_NONE] > 50000);
    for (unsigned kind = VIOLATION_BASE_MISSED; kind <= VIOLATION_BASE_REFUSED; kind++)
        assert_true(counts[kind] > 1000);
}

/* ---------------------------------------------------------------- lines */

#define LINE(op, fields, status)                                                                                       \
    "{\"client\":1,\"op\":\"" op "\",\"key\":\"k\",\"value_hash\":null," fields                                        \
    ",\"start_ns\":1,\"end_ns\":2,\"status\":\"" status "\"}"

static enum areg_error parse(const char *line, struct history_op *op)
{
    char key[HISTORY_LINE_BYTES_MAX];
    char why[HISTORY_WHY_BYTES];
    size_t key_bytes;
    return history_parse(line, strlen(line), op, key, &key_bytes, why);
}

static void a_refusal_is_printed_as_it_was_read(void **)
{
    const char *line = LINE("delete", "\"version\":null,\"cas_base\":\"1.a\",\"cas_found\":\"2.b\"", "fail");
    char printed[256];
    struct history_op op;
    assert_int_equal(parse(line, &op), AREG_OK);
    struct json_writer json = json_writer_in(printed, sizeof printed);
    history_print_member(&json, NULL, &op, "k", 1);
    assert_string_equal(printed, line);
}

static void contradicting_fields_are_rejected(void **)
{
    static const char *const lines[] = {
        LINE("read", "\"cas_base\":\"1.a\"", "ok"),
        LINE("delete", "\"cas_base\":1", "ok"),
        LINE("delete", "\"cas_found\":\"2.b\"", "fail"),
        LINE("delete", "\"cas_base\":\"1.a\",\"cas_found\":\"2.b\"", "ok"),
        LINE("delete", "\"version\":\"3.c\",\"cas_base\":\"1.a\",\"cas_found\":\"2.b\"", "fail"),
    };
    struct history_op op;
    for (unsigned i = 0; i < sizeof lines / sizeof lines[0]; i++)
        assert_int_equal(parse(lines[i], &op), AREG_EINVAL);
}

static void two_winners_on_one_base_pass_no_checker(void **)
{
    struct atomicity *atomicity = atomicity_create();
    struct verdict verdict;
    for (int z = 1; z <= 2; z++) {
        struct history_op op = search_to_op((struct short_op){'w', z, (uint64_t)z, 1, 2, 'o'});
        op.has_base = true;
        assert_int_equal(atomicity_add(atomicity, &op, slice_borrow("k", 1)), AREG_OK);
    }
    assert_int_equal(atomicity_check(atomicity, ATOMICITY_BY_VERSIONS, &verdict), AREG_OK);
    assert_int_equal(verdict.opinions[CHECKER_VERSIONS].violation.kind, VIOLATION_BASE_MISSED);
    assert_int_equal(atomicity_check(atomicity, ATOMICITY_BY_VALUES, &verdict), AREG_OK);
    assert_int_equal(verdict.registers_open, 1);
    atomicity_destroy(atomicity);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_checker_agrees_with_a_search_over_all_orders),
        cmocka_unit_test(a_refusal_is_printed_as_it_was_read),
        cmocka_unit_test(contradicting_fields_are_rejected),
        cmocka_unit_test(two_winners_on_one_base_pass_no_checker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
