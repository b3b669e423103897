/*
 * The log's state machine, on registers in memory. Tests stop an operation at a chosen step, and let others overtake
 * it.
 */
#include "client/log/log.h"

#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- registers */

static struct cell {
    struct slice key;
    struct slice value; /* empty: none */
    struct tag tag;
    bool is_lost;
} cells[1024]; /* the first one is the head */
static unsigned cell_count;

static struct cell *cell_of(struct slice key)
{
    for (unsigned i = 0; i < cell_count; i++)
        if (slice_equal(cells[i].key, key))
            return &cells[i];
    assert_true(cell_count < sizeof cells / sizeof cells[0]);
    cells[cell_count] = (struct cell){.key = slice_copy(key)};
    return &cells[cell_count++];
}

static void set_cell(struct cell *cell, struct slice value)
{
    slice_unref(&cell->value);
    cell->value = slice_copy(value);
    cell->tag = (struct tag){cell->tag.z + 1, 1};
    cell->is_lost = false;
}

static unsigned count_values(void)
{
    unsigned count = 0;
    for (unsigned i = 0; i < cell_count; i++)
        count += cells[i].value.bytes > 0;
    return count;
}

static int clear(void **)
{
    for (; cell_count > 0; cell_count--) {
        slice_unref(&cells[cell_count - 1].key);
        slice_unref(&cells[cell_count - 1].value);
    }
    return 0;
}

/* ---------------------------------------------------------------- operations */

enum step { STEP_GET, STEP_PUT, STEP_DEL, STEP_PAUSE, STEP_RECORD, STEP_DONE };

/* A record is a letter, which is also its tag. Capitals are large records. Two records fill a part. */
struct run {
    struct log_op *op;
    enum step step;
    struct submission next; /* of a GET, PUT or DEL */
    struct areg_record records[4];
    uint64_t tags[4];
    char letters[64]; /* that were read */
    struct log_result done;
    char detail[LOG_DETAIL_BYTES];
};

#define AT(part, place) ((uint64_t)(part) << 16 | (place))

static const struct machine_time now = {0};

static void find_step(struct run *run)
{
    static const enum step steps[] = {[CLIENT_GET] = STEP_GET, [CLIENT_PUT] = STEP_PUT, [CLIENT_DEL] = STEP_DEL};
    if (runner_hand_out(log_op_runner(run->op), now, &run->next))
        run->step = steps[run->next.op.kind];
    else if (log_op_is_pausing(run->op))
        run->step = STEP_PAUSE;
    else
        run->step = log_op_found(run->op) ? STEP_RECORD : STEP_DONE;
}

static void begin(struct run *run, struct log_request request, const char *letters)
{
    static uint64_t seed;
    *run = (struct run){0};
    for (size_t i = 0; letters[i]; i++, request.record_count++) {
        run->tags[i] = (uint64_t)letters[i];
        run->records[i] = (struct areg_record){0, &run->tags[i], 1, &run->tags[i], letters[i] < 'a' ? 8 : 1};
    }
    request.name = slice_borrow("log", 3);
    request.records = run->records;
    request.random_seed = ++seed;
    request.part_bytes = 30;
    request.inline_bytes_max = 1;
    run->op = log_op_create(&request);
    find_step(run);
}

/* A value comes in two pieces, as from a code. */
static struct client_done read_cell(const struct cell *cell)
{
    const struct slice value = cell->value;
    if (value.bytes == 0)
        return (struct client_done){.error = AREG_ENOTFOUND, .tag = cell->tag};
    return (struct client_done){.tag = cell->tag,
                                .value_bytes = (uint32_t)value.bytes,
                                .piece_count = 2,
                                .pieces = {slice_borrow(value.at, 1), slice_borrow(value.at + 1, value.bytes - 1)}};
}

static struct client_done carry_out(struct run *run)
{
    if (run->step == STEP_RECORD) {
        const struct areg_record *record = &log_op_found(run->op)->record;
        assert_memory_equal(record->data, record->tags, record->data_bytes);
        run->letters[strlen(run->letters)] = (char)record->tags[0];
    }
    if (run->step == STEP_RECORD || run->step == STEP_PAUSE)
        return (struct client_done){0};
    struct cell *cell = cell_of(run->next.op.key);
    if (cell->is_lost && run->step != STEP_DEL)
        return (struct client_done){.error = AREG_ECORRUPT};
    if (run->step == STEP_GET)
        return read_cell(cell);
    if (run->step == STEP_PUT && !tag_equal(run->next.op.access.expected_tag, cell->tag))
        return (struct client_done){.error = AREG_ESTALE};
    set_cell(cell, run->next.op.access.value);
    return (struct client_done){0};
}

static void resume(struct run *run, struct client_done done)
{
    if (run->step != STEP_PAUSE && run->step != STEP_RECORD)
        runner_take_slot(log_op_runner(run->op), now, run->next.slot, &done);
    else if (done.error)
        log_op_stop(run->op, done.error);
    else if (run->step == STEP_RECORD)
        log_op_continue(run->op);
    else
        assert_true(runner_wake(log_op_runner(run->op), NULL, now));
    find_step(run);
}

static void answer(struct run *run, enum areg_error error)
{
    resume(run, (struct client_done){.error = error});
}

static void run_until(struct run *run, enum step step)
{
    while (run->step != step)
        resume(run, carry_out(run));
}

static enum areg_error finish(struct run *run)
{
    run_until(run, STEP_DONE);
    run->done = *log_op_result(run->op);
    snprintf(run->detail, sizeof run->detail, "%s", run->done.detail ? run->done.detail : "");
    log_op_destroy(run->op);
    return run->done.error;
}

static struct run last;
static const struct log_request append = {.kind = LOG_APPEND};

static enum areg_error perform(enum log_op_kind kind, uint64_t position, uint64_t tag, const char *letters)
{
    begin(&last, (struct log_request){.kind = kind, .position = position, .tag = tag, .is_conditional = true}, letters);
    return finish(&last);
}

static void append_each(const char *letters)
{
    for (; *letters; letters++) {
        begin(&last, append, (char[]){*letters, 0});
        assert_int_equal(finish(&last), AREG_OK);
    }
}

static const char *letters_of(enum log_op_kind kind, uint64_t from, uint64_t tag)
{
    assert_int_equal(perform(kind, from, tag, ""), AREG_OK);
    return last.letters;
}

static void trim(uint64_t before)
{
    assert_int_equal(perform(LOG_TRIM, before, 0, ""), AREG_OK);
}

/* ---------------------------------------------------------------- cases */

static void records_are_read_both_ways_across_parts_and_gaps(void **)
{
    assert_string_equal(letters_of(LOG_NEXT, 0, 0), "");
    assert_string_equal(letters_of(LOG_PREV, AREG_LOG_END, 0), "");
    trim(AREG_LOG_END);
    assert_int_equal(count_values(), 0);
    append_each("aBcaE");
    assert_int_equal(last.done.position, AT(2, 1));
    assert_string_equal(letters_of(LOG_NEXT, 0, 0), "aBcaE");
    assert_string_equal(letters_of(LOG_NEXT, 3, 0), "caE");
    assert_string_equal(letters_of(LOG_NEXT, 1, 'a'), "aa");
    assert_int_equal(last.done.position, AT(2, 2));
    assert_string_equal(letters_of(LOG_NEXT, AT(2, 2), 0), "");
    assert_int_equal(perform(LOG_NEXT, AREG_LOG_END, 0, ""), AREG_ESTALE);
    assert_string_equal(letters_of(LOG_PREV, AREG_LOG_END, 0), "EacBa");
    assert_string_equal(letters_of(LOG_PREV, AT(2, 0), 0), "acBa");
}

static void a_condition_counts_only_records_with_its_tag(void **)
{
    assert_int_equal(perform(LOG_APPEND, 1, 0, "x"), AREG_ESTALE);
    assert_int_equal(perform(LOG_APPEND, 0, 0, "ab"), AREG_OK);
    assert_int_equal(last.done.position, 2);
    append_each("cde");
    assert_int_equal(perform(LOG_APPEND, 2, 0, "x"), AREG_ESTALE);
    assert_int_equal(perform(LOG_APPEND, 1, 'b', "x"), AREG_ESTALE);
    assert_int_equal(perform(LOG_APPEND, 1, 'a', "f"), AREG_OK);
    trim(3);
    assert_int_equal(perform(LOG_APPEND, 1, 'a', "x"), AREG_ESTALE);
    assert_int_equal(perform(LOG_APPEND, 2, 'a', "g"), AREG_OK);
    assert_string_equal(letters_of(LOG_NEXT, 0, 0), "cdefg");
}

static void a_refused_append_deletes_its_large_records(void **)
{
    struct run slow;
    begin(&slow, (struct log_request){.kind = LOG_APPEND, .is_conditional = true}, "XyZ");
    run_until(&slow, STEP_PUT);
    append_each("a");
    assert_int_equal(finish(&slow), AREG_ESTALE);
    assert_int_equal(cell_count, 3);
    assert_int_equal(count_values(), 1);
}

static void a_put_that_lands_after_the_writer_has_looked_counts_once(void **)
{
    struct run slow;
    begin(&slow, (struct log_request){.kind = LOG_APPEND, .is_conditional = true}, "a");
    run_until(&slow, STEP_PUT);
    struct slice late = slice_ref(slow.next.op.access.value);
    answer(&slow, AREG_EMAYBE);
    run_until(&slow, STEP_PUT);
    set_cell(&cells[0], late);
    slice_unref(&late);
    append_each("bcde");
    assert_int_equal(finish(&slow), AREG_OK);
    assert_int_equal(slow.done.position, 1);
    assert_string_equal(letters_of(LOG_NEXT, 0, 0), "abcde");
}

static void a_large_record_is_put_again_after_an_unknown_outcome(void **state)
{
    for (int i = 0; i < 4; i++, clear(state)) {
        const bool has_landed = i & 1, is_full = i & 2;
        struct run run;
        begin(&run, append, "A");
        run_until(&run, STEP_PUT);
        if (has_landed)
            carry_out(&run);
        answer(&run, AREG_EMAYBE);
        run_until(&run, STEP_PUT);
        if (is_full)
            answer(&run, AREG_EFULL);
        assert_int_equal(finish(&run), is_full ? AREG_EFULL : AREG_OK);
        assert_string_equal(letters_of(LOG_NEXT, 0, 0), is_full ? "" : "A");
        assert_int_equal(count_values(), is_full ? 0 : 2);
    }
}

static void an_outcome_stays_unknown_at_the_deadline_and_after_a_trim(void **state)
{
    for (int is_trimmed = 0; is_trimmed < 2; is_trimmed++, clear(state)) {
        struct run slow;
        begin(&slow, append, "A");
        run_until(&slow, STEP_PUT);
        resume(&slow, carry_out(&slow));
        carry_out(&slow);
        answer(&slow, AREG_EMAYBE);
        append_each("bcd");
        if (is_trimmed)
            trim(AT(1, 2));
        else
            answer(&slow, AREG_EUNAVAIL);
        assert_int_equal(finish(&slow), AREG_EMAYBE);
        assert_string_equal(letters_of(LOG_NEXT, 0, 0), is_trimmed ? "d" : "Abcd");
    }
}

static void a_slow_sealer_does_not_bring_a_trimmed_part_back(void **)
{
    struct run slow;
    append_each("ab");
    begin(&slow, append, "x");
    run_until(&slow, STEP_PUT);
    append_each("c");
    trim(AREG_LOG_END);
    assert_int_equal(finish(&slow), AREG_OK);
    assert_int_equal(count_values(), 1);
    assert_string_equal(letters_of(LOG_NEXT, 0, 0), "x");
}

static void a_reader_is_stale_only_if_it_has_missed_a_record(void **)
{
    struct run forward, backward, fresh;
    append_each("abcDefg");
    trim(AT(1, 1));
    assert_int_equal(perform(LOG_NEXT, 2, 0, ""), AREG_ESTALE);
    assert_string_equal(letters_of(LOG_NEXT, 3, 0), "cDefg");
    begin(&forward, (struct log_request){.kind = LOG_NEXT}, "");
    begin(&fresh, (struct log_request){.kind = LOG_NEXT}, "");
    begin(&backward, (struct log_request){.kind = LOG_PREV, .position = AREG_LOG_END}, "");
    run_until(&forward, STEP_RECORD);
    run_until(&backward, STEP_RECORD);
    resume(&fresh, carry_out(&fresh));
    trim(AT(2, 2));
    assert_int_equal(finish(&forward), AREG_ESTALE);
    assert_int_equal(forward.done.position, AT(1, 2));
    assert_int_equal(finish(&backward), AREG_OK);
    assert_string_equal(backward.letters, "gfe");
    assert_int_equal(finish(&fresh), AREG_OK);
    assert_string_equal(fresh.letters, "fg");
}

static void any_trim_completes_one_that_failed_at_any_step(void **state)
{
    enum areg_error error = AREG_EUNAVAIL;
    for (unsigned step_count = 0; error; step_count++, clear(state)) {
        struct run failing;
        append_each("AbCDEF");
        begin(&failing, (struct log_request){.kind = LOG_TRIM, .position = AT(2, 2)}, "");
        for (unsigned i = 0; failing.step != STEP_DONE; i++)
            resume(&failing, i < step_count ? carry_out(&failing) : (struct client_done){.error = AREG_EUNAVAIL});
        error = finish(&failing);
        trim(0);
        assert_string_equal(letters_of(LOG_NEXT, 0, 0), error == AREG_EUNAVAIL ? "AbCDEF" : "F");
        assert_int_equal(count_values(), error == AREG_EUNAVAIL ? 8 : 2);
    }
}

static void a_lost_part_is_reported_and_can_be_trimmed(void **)
{
    append_each("abcd");
    set_cell(&cells[1], slice_borrow("other", 5));
    assert_int_equal(perform(LOG_NEXT, 0, 0, ""), AREG_ECORRUPT);
    set_cell(&cells[1], (struct slice){0});
    assert_int_equal(perform(LOG_NEXT, 0, 0, ""), AREG_ECORRUPT);
    set_cell(&cells[1], slice_borrow("other", 5));
    trim(AT(1, 2));
    assert_string_equal(letters_of(LOG_NEXT, 0, 0), "d");
}

static void the_advice_after_any_lost_register_works_and_keeps_the_later_records(void **state)
{
    /* By cell: the record B, part 0, the record D, part 1. */
    static const char *const later[] = {NULL, "cDe", "cDe", "e", "e"};
    for (unsigned lost = 1; lost <= 4; lost++, clear(state)) {
        append_each("aBcDe");
        cells[lost].is_lost = true;
        assert_int_equal(perform(LOG_NEXT, 0, 0, ""), AREG_ECORRUPT);
        const char *advice = strstr(last.detail, "--before ");
        assert_non_null(advice);
        const uint64_t position = strtoull(advice + strlen("--before "), NULL, 10);
        assert_string_equal(letters_of(LOG_NEXT, position, 0), later[lost]);
        trim(position);
        assert_false(cells[lost].is_lost);
        assert_string_equal(letters_of(LOG_NEXT, 0, 0), later[lost]);
        assert_int_equal(strlen(letters_of(LOG_PREV, AREG_LOG_END, 0)), strlen(later[lost]));
        trim(AREG_LOG_END);
        append_each("f");
        assert_string_equal(letters_of(LOG_NEXT, 0, 0), "f");
    }
}

static void a_trim_passes_lost_parts_but_does_not_end_inside_one(void **)
{
    append_each("abcde");
    cells[1].is_lost = cells[2].is_lost = true;
    assert_int_equal(perform(LOG_TRIM, AT(1, 2), 0, ""), AREG_ECORRUPT);
    trim(AREG_LOG_END);
    assert_int_equal(count_values(), 1);
}

/* The head is saved after some records, and put back after more of them, which may have been trimmed. */
static void after_an_old_head_is_put_back_every_acknowledged_record_is_read(void **state)
{
    for (unsigned round = 0; round < 8; round++, clear(state)) {
        char expected[16] = "abcd";
        const size_t old_count = 1 + round / 2;
        expected[old_count] = 0;
        append_each(expected);
        struct slice old = slice_ref(cells[0].value);
        append_each("ghijklmn");
        if (round % 2)
            trim(AREG_LOG_END);
        set_cell(&cells[0], old);
        slice_unref(&old);
        size_t count = 0;
        for (; count < 6; count++) {
            expected[count] = (char)('u' + count);
            begin(&last, append, (char[]){expected[count], 0});
            if (finish(&last) != AREG_OK)
                break;
        }
        expected[count] = 0;
        assert_int_equal(last.done.error, AREG_ECORRUPT);
        assert_non_null(strstr(last.detail, "areg log del"));
        assert_string_equal(letters_of(LOG_NEXT, AT((old_count - 1) / 2, (old_count - 1) % 2 + 2), 0), expected);
    }
}

static void the_last_sealed_part_can_replace_a_lost_head(void **)
{
    append_each("abcde");
    cells[0].is_lost = true;
    assert_int_equal(perform(LOG_TAIL, 0, 0, ""), AREG_ECORRUPT);
    assert_non_null(strstr(last.detail, "areg log del"));
    set_cell(&cells[0], cells[2].value);
    append_each("xyz");
    assert_string_equal(letters_of(LOG_NEXT, 0, 0), "abcdxyz");
}

static void a_log_that_is_begun_again_does_not_use_the_old_parts(void **)
{
    append_each("abc");
    set_cell(&cells[0], (struct slice){0});
    append_each("xyz");
    assert_string_equal(letters_of(LOG_NEXT, 0, 0), "xyz");
}

static void step_unreliably(struct run *run, struct random_source *random)
{
    if (run->step != STEP_PUT || random_below(random, 3) > 0) {
        resume(run, carry_out(run));
        return;
    }
    if (random_below(random, 2))
        carry_out(run);
    answer(run, AREG_EMAYBE);
}

static void concurrent_appends_with_unknown_outcomes_count_once(void **state)
{
    static const char letters[] = "abCdeFgh";
    enum { WRITER_COUNT = sizeof letters - 1 };
    struct random_source random = test_random();
    for (unsigned round = 0; round < 500; round++, clear(state)) {
        struct run writers[WRITER_COUNT];
        for (unsigned i = 0; i < WRITER_COUNT; i++)
            begin(&writers[i], append, (char[]){letters[i], 0});
        for (unsigned i = 0; i < 200; i++) {
            struct run *writer = &writers[random_below(&random, WRITER_COUNT)];
            if (writer->step != STEP_DONE)
                step_unreliably(writer, &random);
        }
        for (unsigned i = 0; i < WRITER_COUNT; i++) {
            assert_int_equal(finish(&writers[i]), AREG_OK);
            assert_int_equal(strlen(letters_of(LOG_NEXT, 0, writers[i].tags[0])), 1);
            assert_true(letters_of(LOG_PREV, writers[i].done.position, 0)[0] == letters[i]);
        }
        trim(AREG_LOG_END);
        assert_int_equal(count_values(), 1);
    }
}

static void the_stored_form_of_version_1_is_read(void **)
{
    static const char head[] = "areglog\1LOG-ID-1\2\0\0\0\0\0\0\0\2\0\1\0\0\0\0\0\1\0\0\0\0\0\0\0\0\1\0"
                               "RECORDID\1\0\0\0\0\1q\0\0\0\0\0\0\0q";
    set_cell(cell_of(slice_borrow("log", 3)), slice_borrow(head, sizeof head - 1));
    assert_string_equal(letters_of(LOG_NEXT, AT(2, 1), 0), "q");
    assert_int_equal(perform(LOG_TAIL, 0, 0, ""), AREG_OK);
    assert_int_equal(last.done.position, AT(2, 1));
    assert_int_equal(last.done.trimmed, AT(1, 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(records_are_read_both_ways_across_parts_and_gaps, clear),
        cmocka_unit_test_teardown(a_condition_counts_only_records_with_its_tag, clear),
        cmocka_unit_test_teardown(a_refused_append_deletes_its_large_records, clear),
        cmocka_unit_test_teardown(a_put_that_lands_after_the_writer_has_looked_counts_once, clear),
        cmocka_unit_test_teardown(a_large_record_is_put_again_after_an_unknown_outcome, clear),
        cmocka_unit_test_teardown(an_outcome_stays_unknown_at_the_deadline_and_after_a_trim, clear),
        cmocka_unit_test_teardown(a_slow_sealer_does_not_bring_a_trimmed_part_back, clear),
        cmocka_unit_test_teardown(a_reader_is_stale_only_if_it_has_missed_a_record, clear),
        cmocka_unit_test_teardown(any_trim_completes_one_that_failed_at_any_step, clear),
        cmocka_unit_test_teardown(a_lost_part_is_reported_and_can_be_trimmed, clear),
        cmocka_unit_test_teardown(the_advice_after_any_lost_register_works_and_keeps_the_later_records, clear),
        cmocka_unit_test_teardown(a_trim_passes_lost_parts_but_does_not_end_inside_one, clear),
        cmocka_unit_test_teardown(after_an_old_head_is_put_back_every_acknowledged_record_is_read, clear),
        cmocka_unit_test_teardown(the_last_sealed_part_can_replace_a_lost_head, clear),
        cmocka_unit_test_teardown(a_log_that_is_begun_again_does_not_use_the_old_parts, clear),
        cmocka_unit_test_teardown(concurrent_appends_with_unknown_outcomes_count_once, clear),
        cmocka_unit_test_teardown(the_stored_form_of_version_1_is_read, clear),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
