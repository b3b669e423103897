/* The checker of transactions: the classic anomalies, and a twin that tries all orders of small random histories. */
#include "sim/history/serial_order.h"

#include "core/cluster/floor.h"
#include "search.h"
#include "sim/history/timeline.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { KEY_COUNT = 3, TXNS_MAX = 6, OPS_MAX = 2 * KEY_COUNT * TXNS_MAX };

struct small_history {
    struct history_op ops[OPS_MAX];
    uint32_t keys[OPS_MAX];
    unsigned op_count;
};

static struct serial_finding check(const struct small_history *small, bool is_partial)
{
    struct serial_finding finding;
    const struct serial_history history = {small->ops, small->keys, small->op_count, is_partial};
    assert_int_equal(serial_order_check(&history, &finding), AREG_OK);
    return finding;
}

/* ---------------------------------------------------------------- the twin */

/* Each client of a small history has one transaction, so its number identifies the transaction. */
struct twin {
    const struct small_history *history;
    unsigned committed; /* a bit for each client */
    uint64_t starts_ns[TXNS_MAX];
    uint64_t ends_ns[TXNS_MAX];
};

struct twin_key {
    const struct history_op *write; /* NULL: the initial state */
    struct tag version;             /* the newest one that is known */
    bool is_known;                  /* it is the version of `write` */
    struct tag floor;               /* if not: the lowest floor under which `write` was read; or zero */
};

/* What a prefix of a serial order has led to. */
struct twin_prefix {
    struct twin_key keys[KEY_COUNT];
    unsigned done; /* a bit for each client */
};

static bool counts(const struct twin *twin, const struct history_op *op)
{
    return op->kind == HISTORY_READ ? op->status == HISTORY_OK : twin->committed >> op->client & 1;
}

static bool is_recorded(const struct small_history *history, uint32_t key, struct tag version)
{
    for (unsigned i = 0; i < history->op_count; i++)
        if (history->keys[i] == key && history->ops[i].kind != HISTORY_READ && history->ops[i].has_version &&
            tag_equal(history->ops[i].version, version))
            return true;
    return false;
}

static bool twin_read(const struct small_history *history, unsigned op_index, struct twin_key *key)
{
    const struct history_op *op = &history->ops[op_index];
    const bool has_value = key->write && key->write->has_value;
    if (op->has_value != has_value || (has_value && op->value_hash != key->write->value_hash))
        return false;
    const bool is_below_floor = tag_is_zero(key->floor) || tag_compare(op->version, key->floor) < 0;
    if (history_is_floor(op->version) && is_below_floor)
        key->floor = op->version;
    if (history_is_floor(op->version))
        return !has_value && (!key->write || tag_compare(key->version, op->version) < 0);
    if (key->is_known)
        return tag_equal(key->version, op->version);
    if (!is_below_floor || tag_compare(op->version, key->version) <= 0 ||
        is_recorded(history, history->keys[op_index], op->version))
        return false;
    *key = (struct twin_key){key->write, op->version, true, TAG_ZERO};
    return true;
}

/* Run one transaction; its reads are listed before its writes. A write lies above a floor that it has read. */
static bool twin_run(const struct twin *twin, unsigned client, struct twin_prefix *prefix)
{
    struct tag seen[KEY_COUNT] = {0};
    for (unsigned i = 0; i < twin->history->op_count; i++) {
        const struct history_op *op = &twin->history->ops[i];
        const uint32_t key_index = twin->history->keys[i];
        struct twin_key *key = &prefix->keys[key_index];
        if (op->client != client || !counts(twin, op))
            continue;
        if (op->kind == HISTORY_READ) {
            seen[key_index] = op->version;
            if (!twin_read(twin->history, i, key))
                return false;
            continue;
        }
        const struct tag before = tag_max(key->version, seen[key_index]);
        if (op->status == HISTORY_FAIL || (op->has_version && tag_compare(op->version, before) <= 0))
            return false;
        *key = (struct twin_key){op, op->has_version ? op->version : before, op->has_version, TAG_ZERO};
    }
    prefix->done |= 1u << client;
    return true;
}

static bool may_be_next(const struct twin *twin, unsigned done, unsigned client)
{
    for (unsigned other = 0; other < TXNS_MAX; other++)
        if (!(done >> other & 1) && twin->ends_ns[other] < twin->starts_ns[client])
            return false;
    return !(done >> client & 1);
}

static bool twin_finds_order(const struct twin *twin, unsigned idle_clients)
{
    struct twin_prefix stack[TXNS_MAX * TXNS_MAX] = {{.done = idle_clients}};
    for (unsigned key = 0; key < KEY_COUNT; key++)
        stack[0].keys[key].is_known = true;
    for (unsigned depth = 1; depth > 0;) {
        const struct twin_prefix prefix = stack[--depth];
        if (prefix.done == (1u << TXNS_MAX) - 1)
            return true;
        for (unsigned client = 0; client < TXNS_MAX; client++) {
            stack[depth] = prefix;
            if (may_be_next(twin, prefix.done, client) && twin_run(twin, client, &stack[depth]))
                depth++;
        }
    }
    return false;
}

/* Try every outcome of the unknown transactions, and every order. */
static bool twin_accepts(const struct small_history *history)
{
    unsigned by_status[3] = {0};
    for (unsigned i = 0; i < history->op_count; i++)
        if (history->ops[i].kind != HISTORY_READ)
            by_status[history->ops[i].status] |= 1u << history->ops[i].client;
    for (unsigned chosen = 0; chosen < 1u << TXNS_MAX; chosen++) {
        if (chosen & ~by_status[HISTORY_INFO])
            continue;
        struct twin twin = {.history = history, .committed = chosen | by_status[HISTORY_OK]};
        unsigned idle_clients = (1u << TXNS_MAX) - 1;
        for (unsigned i = 0; i < history->op_count; i++) {
            const struct history_op *op = &history->ops[i];
            if (!counts(&twin, op))
                continue;
            if (idle_clients >> op->client & 1 || op->start_ns < twin.starts_ns[op->client])
                twin.starts_ns[op->client] = op->start_ns;
            if (op->end_ns > twin.ends_ns[op->client])
                twin.ends_ns[op->client] = op->end_ns;
            idle_clients &= ~(1u << op->client);
        }
        if (twin_finds_order(&twin, idle_clients))
            return true;
    }
    return false;
}

/* ---------------------------------------------------------------- named cases */

static uint64_t digit(char character)
{
    return (uint64_t)character - '0';
}

/*
 * "1-4o rx0 wx1; 2-3f ..." lists transactions: start, end, and the status of the writes (o, f or i). An operation has a
 * kind (r, w or d), a key (x, y or z), and a digit, which is its version and its value. After it, "-" means that a read
 * found no value, and "?" that a write has no version. The digit "F" is a floor tag.
 */
static struct small_history parse(const char *text)
{
    struct small_history history = {0};
    for (uint64_t client = 0; *text; client++) {
        const struct history_op common = {
            .client = client, .txn = 1, .start_ns = digit(text[0]), .end_ns = digit(text[2])};
        const enum history_status status = text[3] == 'o' ? HISTORY_OK : text[3] == 'f' ? HISTORY_FAIL : HISTORY_INFO;
        for (text += 4; *text == ' '; text += 1 + strcspn(text + 1, " ;")) {
            struct history_op op = common;
            op.kind = text[1] == 'r' ? HISTORY_READ : text[1] == 'w' ? HISTORY_WRITE : HISTORY_DELETE;
            op.status = op.kind == HISTORY_READ ? HISTORY_OK : status;
            op.end_ns = op.status == HISTORY_INFO ? UINT64_MAX : op.end_ns;
            op.value_hash = digit(text[3]);
            op.version = text[3] == 'F' ? (struct tag){FLOOR_Z_MIN, 0} : (struct tag){op.value_hash, text[3] != '0'};
            op.has_version = text[4] != '?';
            op.has_value = op.kind != HISTORY_DELETE && op.version.w != 0 && text[4] != '-';
            history.keys[history.op_count] = (uint32_t)text[2] - 'x';
            history.ops[history.op_count++] = op;
        }
        text += strspn(text, "; ");
    }
    return history;
}

static const struct named_case {
    const char *name;
    const char *text;
    enum violation_kind kind;
    uint32_t cycle_length;
} named_cases[] = {
    {"serial", "1-2o rx0 wx1 wy1; 3-4o rx1 ry1 wx2; 5-6o rx2 ry1", VIOLATION_NONE, 0},
    {"equal times are concurrent", "1-2o wx1; 2-3o rx0", VIOLATION_NONE, 0},
    {"dirty write", "1-9o wx1 wy2; 1-9o wx2 wy1", VIOLATION_CYCLE, 2},
    {"aborted read", "1-9f wx1 wy1; 1-9o rx1", VIOLATION_FAILED_SEEN, 0},
    {"aborted read, by value", "1-9f wx1? wy1?; 1-9o rx1", VIOLATION_FAILED_SEEN, 0},
    {"intermediate read", "1-9o wx1 wx2; 1-9o rx1", VIOLATION_CYCLE, 2},
    {"circular information flow", "1-9o ry1 wx1; 1-9o rx1 wy1", VIOLATION_CYCLE, 2},
    {"lost update", "1-9o rx0 wx1; 1-9o rx0 wx2", VIOLATION_CYCLE, 2},
    {"lost update without versions", "1-9o rx0 wx1?; 1-9o rx0 wx2?", VIOLATION_CYCLE, 2},
    {"non-repeatable read", "1-9o wx1; 1-9o rx0 rx1", VIOLATION_CYCLE, 2},
    {"read skew", "1-9o wx1 wy1; 1-9o rx0 ry1", VIOLATION_CYCLE, 2},
    {"read skew in a try that fails", "1-9o wx1 wy1; 1-9f rx0 ry1 wz1", VIOLATION_CYCLE, 2},
    {"write skew", "1-9o rx0 ry0 wx1; 1-9o rx0 ry0 wy1", VIOLATION_CYCLE, 2},
    {"write skew that fails", "1-9o rx0 ry0 wx1; 1-9f rx0 ry0 wy1", VIOLATION_NONE, 0},
    {"long fork", "1-9o wx1; 1-9o wy1; 1-9o rx1 ry0; 1-9o rx0 ry1", VIOLATION_CYCLE, 4},
    {"read-only anomaly", "1-9o rx0 ry0 wx1; 1-9o ry0 wy1; 1-9o rx0 ry1", VIOLATION_CYCLE, 3},
    {"stale read", "1-2o wx1; 3-4o rx0", VIOLATION_CYCLE, 2},
    {"causal reverse", "2-3o wx1; 4-5o wy1; 1-9o rx0 ry1", VIOLATION_CYCLE, 3},
    {"read of its own future", "1-9o rx1 wx1", VIOLATION_CYCLE, 1},
    {"killed, without effect", "1-2i rx0 ry0 wx1? wy1?; 3-4o rx0 ry0 wx2", VIOLATION_NONE, 0},
    {"killed, with a late effect", "1-2i rx0 ry0 wx1? wy1?; 3-4o rx0; 5-6o ry1", VIOLATION_NONE, 0},
    {"killed, and half applied", "1-2i rx0 ry0 wx1? wy1?; 3-4o rx1; 5-6o ry0", VIOLATION_CYCLE, 3},
    {"absent, created and deleted", "2-3o wz1 wx1; 4-5o dz2; 1-9o rz0 rx1", VIOLATION_CYCLE, 2},
    {"a floor stands for a delete", "1-2o wx1 wy1; 3-4o dx2 wy2; 5-6o rxF ry2", VIOLATION_NONE, 0},
    {"a floor needs a delete", "1-2o wx1; 5-6o rxF", VIOLATION_CYCLE, 2},
    {"a floor shows half a transaction", "1-2o wx1 wy1; 3-9o dx2 wy2; 5-6o rxF ry1", VIOLATION_CYCLE, 2},
};

static void the_classic_anomalies_are_found(void **)
{
    for (size_t i = 0; i < sizeof named_cases / sizeof named_cases[0]; i++) {
        const struct named_case *named = &named_cases[i];
        const struct small_history history = parse(named->text);
        const struct serial_finding finding = check(&history, false);
        if (finding.found.violation.kind != named->kind || finding.cycle_length != named->cycle_length ||
            finding.found.left_out_count > 0 || twin_accepts(&history) != (named->kind == VIOLATION_NONE))
            fail_msg("%s: %s (%u)", named->name, violation_sentence(finding.found.violation.kind),
                     finding.cycle_length);
    }
}

static void a_transaction_cannot_fail_in_part(void **)
{
    struct small_history history = parse("1-2o wx1 wy1");
    history.ops[1].status = HISTORY_FAIL;
    assert_int_equal(check(&history, false).found.violation.kind, VIOLATION_HALF_FAILED);
}

static void a_partial_history_may_begin_with_values(void **)
{
    struct small_history history = parse("1-9o rx1 ry1 wx2");
    assert_int_equal(check(&history, false).found.violation.kind, VIOLATION_UNKNOWN_VERSION);
    assert_int_equal(check(&history, true).found.violation.kind, VIOLATION_NONE);
    history = parse("1-9o rx1 ry2; 1-9o rx2 ry1");
    assert_int_equal(check(&history, true).cycle_length, 2);
}

static void a_compare_and_set_shows_an_unknown_transaction(void **)
{
    struct small_history history = parse("1-2i wx1 wy1; 3-4o wx2; 5-6o ry0");
    assert_int_equal(check(&history, false).cycle_length, 0);
    history.ops[2].has_base = true;
    history.ops[2].base = history.ops[0].version;
    assert_int_equal(check(&history, false).cycle_length, 3);
}

static void the_verdict_explains_each_dependency(void **)
{
    const struct small_history history = parse("2-3o wx1; 4-5o wy1; 1-9o rx0 ry1");
    struct atomicity *atomicity = atomicity_create();
    assert_non_null(atomicity);
    for (unsigned i = 0; i < history.op_count; i++)
        assert_int_equal(atomicity_add(atomicity, &history.ops[i], slice_borrow(&"xyz"[history.keys[i]], 1)), AREG_OK);
    struct verdict verdict;
    assert_int_equal(atomicity_check(atomicity, ATOMICITY_BY_VERSIONS, &verdict), AREG_OK);
    assert_int_equal(verdict.registers_violated, 0);
    char text[1024] = "";
    FILE *to = fmemopen(text, sizeof text, "w");
    assert_non_null(to);
    timeline_print_serial(to, atomicity, &verdict.serial, NULL);
    assert_int_equal(fclose(to), 0);
    assert_string_equal(text, "not strictly serializable: the order of transactions has a cycle\n"
                              "  A  client 2, txn 1\n"
                              "  B  client 0, txn 1\n"
                              "  C  client 1, txn 1\n"
                              "  A before B: A read \"x\" at 0.0 (operation 2), and B wrote it at 1.1 (operation 0)\n"
                              "  B before C: B ended (operation 0), and then C began (operation 1)\n"
                              "  C before A: C wrote \"y\" at 1.1 (operation 1), and A read it at 1.1 (operation 3)\n");
    atomicity_destroy(atomicity);
}

/* ---------------------------------------------------------------- random histories */

/* A store that runs one transaction after the other. If it is faulty, it sometimes reads an earlier state. */
struct store {
    struct random_source *random;
    bool is_faulty;
    uint64_t floor_z;
    struct history_op states[TXNS_MAX + 1][KEY_COUNT]; /* the last write of each key, before each transaction */
};

static bool one_in(struct store *store, uint64_t count)
{
    return random_below(store->random, count) == 0;
}

static void add_read(struct store *store, struct small_history *history, struct history_op op, uint32_t key)
{
    const uint64_t age = store->is_faulty && one_in(store, 3) ? random_below(store->random, op.client + 1) : 0;
    const struct history_op *write = &store->states[op.client - age][key];
    op.has_value = write->has_value;
    op.value_hash = write->value_hash;
    op.has_version = true;
    op.version = !op.has_value && write->version.z < store->floor_z ? (struct tag){store->floor_z, 0} : write->version;
    history->keys[history->op_count] = key;
    history->ops[history->op_count++] = op;
}

static void add_txn(struct store *store, struct small_history *history, uint64_t client)
{
    const uint64_t at_ns = 100 + 10 * client;
    struct history_op op = {.client = client,
                            .txn = 7,
                            .start_ns = at_ns - 5 * random_below(store->random, 8),
                            .end_ns = at_ns + 5 * random_below(store->random, 8)};
    if (one_in(store, 5))
        store->floor_z += FLOOR_Z_MIN;
    const unsigned first = history->op_count;
    for (uint32_t key = 0; key < KEY_COUNT; key++)
        if (one_in(store, 2))
            add_read(store, history, op, key);
    op.status = one_in(store, 2) ? HISTORY_OK : one_in(store, 3) ? HISTORY_FAIL : HISTORY_INFO;
    op.end_ns = op.status == HISTORY_INFO ? UINT64_MAX : op.end_ns;
    /* The twin gives each transaction one instant, so the reads must last as long as a commit may take. */
    for (unsigned i = first; op.status == HISTORY_INFO && i < history->op_count; i++)
        history->ops[i].end_ns = UINT64_MAX - 1;
    op.has_version = !one_in(store, op.status == HISTORY_OK ? 8 : 2);
    op.version = (struct tag){store->floor_z + client + 1, 1};
    const bool commits = op.status == HISTORY_OK || (op.status == HISTORY_INFO && one_in(store, 2));
    memcpy(store->states[client + 1], store->states[client], sizeof store->states[0]);
    for (uint32_t key = 0; key < KEY_COUNT; key++) {
        if (!one_in(store, 3))
            continue;
        op.has_value = !one_in(store, 4);
        op.kind = op.has_value ? HISTORY_WRITE : HISTORY_DELETE;
        op.value_hash = op.has_value ? 1 + (one_in(store, 8) ? 0 : client) : 0;
        if (commits != (store->is_faulty && one_in(store, 12)))
            store->states[client + 1][key] = op;
        history->keys[history->op_count] = key;
        history->ops[history->op_count++] = op;
    }
    if (history->op_count == first + 1)
        history->ops[first].txn = 0;
}

static void assert_is_cycle(const struct small_history *history, const struct serial_finding *finding)
{
    for (uint32_t i = 0; i < finding->cycle_length; i++) {
        const struct dependency *step = &finding->cycle[i];
        const struct dependency *next = &finding->cycle[(i + 1) % finding->cycle_length];
        assert_int_equal(history->ops[step->after_index].client, history->ops[next->before_index].client);
        if (step->is_real_time)
            assert_true(history->ops[step->before_index].end_ns < history->ops[step->after_index].start_ns);
        else
            assert_int_equal(history->keys[step->before_index], history->keys[step->after_index]);
    }
}

static void the_checker_agrees_with_a_search_of_all_orders(void **)
{
    enum { ROUNDS = 100000 };
    struct random_source random = {search_seed()};
    unsigned accepted_count = 0;
    unsigned cycle_count = 0;
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct store store = {.random = &random, .is_faulty = round % 4 != 0};
        struct small_history history = {0};
        const uint64_t txn_count = 2 + random_below(&random, TXNS_MAX - 1);
        for (uint64_t client = 0; client < txn_count; client++)
            add_txn(&store, &history, client);
        if (history.op_count == 0)
            continue;
        const struct serial_finding finding = check(&history, false);
        const bool is_violated = finding.found.violation.kind != VIOLATION_NONE;
        const bool is_accepted = !is_violated && finding.found.left_out_count == 0;
        const bool has_order = twin_accepts(&history);
        if (has_order ? is_violated : is_accepted || !store.is_faulty) {
            for (unsigned i = 0; i < history.op_count; i++)
                history_print(stdout, &history.ops[i], &"xyz"[history.keys[i]], 1);
            fail_msg("round %u: %s", round, violation_sentence(finding.found.violation.kind));
        }
        assert_true(!has_order || check(&history, true).found.violation.kind == VIOLATION_NONE);
        assert_is_cycle(&history, &finding);
        accepted_count += is_accepted;
        cycle_count += finding.cycle_length > 0;
    }
    printf("%u accepted in full, %u cycles\n", accepted_count, cycle_count);
    assert_true(accepted_count > ROUNDS / 2 && cycle_count > ROUNDS / 20);
}

static void a_long_history_gives_a_short_cycle(void **)
{
    enum { OP_COUNT = 200000, KEYS = 20 };
    struct history_op *ops = calloc(OP_COUNT, sizeof *ops);
    uint32_t *keys = calloc(OP_COUNT, sizeof *keys);
    assert_true(ops && keys);
    for (uint64_t i = 0; ops && keys && i < OP_COUNT; i++) {
        const uint64_t turn = i / 2 / KEYS + i % 2; /* a read of the last version, then a write of the next one */
        keys[i] = (uint32_t)(i / 2 % KEYS);
        ops[i] = (struct history_op){.kind = i % 2 ? HISTORY_WRITE : HISTORY_READ,
                                     .has_value = turn > 0,
                                     .value_hash = turn,
                                     .has_version = true,
                                     .version = {turn, turn > 0},
                                     .start_ns = i,
                                     .end_ns = i + 5,
                                     .txn = 1 + i / 4};
    }
    const struct serial_history history = {ops, keys, OP_COUNT, false};
    struct serial_finding finding;
    assert_int_equal(serial_order_check(&history, &finding), AREG_OK);
    assert_int_equal(finding.found.violation.kind, VIOLATION_NONE);
    if (ops)
        ops[OP_COUNT - 2].value_hash = ops[OP_COUNT - 2].version.z = 1;
    assert_int_equal(serial_order_check(&history, &finding), AREG_OK);
    assert_int_equal(finding.cycle_length, 2);
    free(ops);
    free(keys);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_classic_anomalies_are_found),
        cmocka_unit_test(a_transaction_cannot_fail_in_part),
        cmocka_unit_test(a_partial_history_may_begin_with_values),
        cmocka_unit_test(a_compare_and_set_shows_an_unknown_transaction),
        cmocka_unit_test(the_verdict_explains_each_dependency),
        cmocka_unit_test(the_checker_agrees_with_a_search_of_all_orders),
        cmocka_unit_test(a_long_history_gives_a_short_cycle),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
