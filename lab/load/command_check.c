/*
 * areg-lab check: check recorded histories.
 */
#include "core/base/array.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "lab/load/history_file.h"
#include "lab/program.h"
#include "sim/history/timeline.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

struct line_place {
    const char *path;
    uint32_t line_number;
};

/* Files that are checked as one history. */
struct check {
    struct atomicity *atomicity;
    const char *const *paths;
    struct line_place *places; /* of each operation */
    size_t place_room;
    unsigned path_count;
    unsigned checkers; /* bits of enum checker */
    bool has_json;
    bool is_partial;
    struct verdict verdict;
};

/* Exit codes of this command, besides 1 for a violation. */
enum { EXIT_CODE_INCOMPLETE = 10, EXIT_CODE_UNREADABLE = 11 };

/* Report an unreadable file. Line 0 means the file as a whole. */
static int refuse(const struct check *check, const char *path, uint32_t line_number, const char *why)
{
    if (line_number)
        program_fail(AREG_EIO, "%s:%u: %s", path, line_number, why);
    else
        program_fail(AREG_EIO, "%s: %s", path, why);
    if (check->has_json) {
        struct json_writer json = json_begin_document(stdout);
        json_null(&json, "linearizable");
        json_string(&json, "error", why);
        json_string(&json, "file", path);
        json_uint(&json, "line", line_number);
        json_end_document(&json);
    }
    return EXIT_CODE_UNREADABLE;
}

static enum areg_error add_op(struct check *check, struct history_file *file, const char *path)
{
    const size_t index = atomicity_counts(check->atomicity)->ops;
    if (!array_grow((void **)&check->places, index, &check->place_room, sizeof *check->places))
        return history_file_refuse(file, AREG_ENOMEM);
    check->places[index] = (struct line_place){path, file->line_number};
    return history_file_add(file, check->atomicity);
}

/* Each write would appear twice, which is a violation. */
static bool is_repeated(const struct check *check, unsigned index)
{
    struct stat own;
    struct stat earlier;
    if (stat(check->paths[index], &own) != 0 || own.st_size == 0)
        return false;
    for (unsigned i = 0; i < index; i++)
        if (stat(check->paths[i], &earlier) == 0 && earlier.st_dev == own.st_dev && earlier.st_ino == own.st_ino)
            return true;
    return false;
}

/* Feed the files to the checkers. Prints any error, and returns an exit code. */
static int read_histories(struct check *check)
{
    for (unsigned i = 0; i < check->path_count; i++) {
        struct history_file file;
        enum areg_error error = AREG_OK;
        if (is_repeated(check, i))
            return refuse(check, check->paths[i], 0, "this file is named twice; give each history once");
        history_file_open(&file, check->paths[i]);
        while (!error && history_file_next(&file))
            error = add_op(check, &file, check->paths[i]);
        history_file_close(&file);
        if (file.why[0])
            return refuse(check, check->paths[i], file.line_number, file.why);
    }
    return EXIT_CODE_OK;
}

static bool has_checker(const struct check *check, enum checker checker)
{
    return check->checkers >> checker & 1;
}

/* Whether no part of the transactions was left out. Values alone do not give their order. */
static bool is_serial_complete(const struct check *check)
{
    return atomicity_counts(check->atomicity)->txn_ops == 0 ||
           (has_checker(check, CHECKER_VERSIONS) && check->verdict.serial.found.left_out_count == 0 &&
            !check->verdict.clocks.problem);
}

static uint64_t count_violations(const struct check *check)
{
    return check->verdict.registers_violated + (check->verdict.serial.found.violation.kind != VIOLATION_NONE);
}

/* ---------------------------------------------------------------- text */

static void print_counts(const struct atomicity_counts *counts)
{
    printf("%" PRIu64 " operations on %" PRIu64 " registers: %" PRIu64 " reads, %" PRIu64 " writes, %" PRIu64
           " deletes; %" PRIu64 " failed without effect, %" PRIu64 " of unknown outcome\n",
           counts->ops, counts->registers, counts->by_kind[HISTORY_READ], counts->by_kind[HISTORY_WRITE],
           counts->by_kind[HISTORY_DELETE], counts->by_status[HISTORY_FAIL], counts->by_status[HISTORY_INFO]);
}

static void print_clocks(const struct check *check)
{
    const struct clocks *clocks = atomicity_clocks(check->atomicity);
    char bound[UNITS_TEXT_BYTES];
    printf("%zu clocks", clocks->span_count);
    if (!check->verdict.clocks.problem)
        printf(", known to each other within %s", units_print_duration(check->verdict.clocks.bound_ns, bound));
    for (size_t i = 0; i < clocks->span_count; i++) {
        printf(i ? ", " : ": ");
        if (clocks->spans[i].id)
            printf("%016" PRIx64, clocks->spans[i].id);
        else
            printf("one without an id");
    }
    printf("\n");
}

/* What the reader of a violation must know about its times. */
static void print_clock_note(const struct check *check)
{
    const struct clocks *clocks = atomicity_clocks(check->atomicity);
    if (clocks_are_several(clocks) && check->verdict.clocks.reference_id)
        printf("times are those of the clock %016" PRIx64 "; operations of other clocks are widened by their error\n",
               check->verdict.clocks.reference_id);
    else if (!clocks_are_several(clocks) && clocks_has_unnamed(clocks) &&
             (clocks->span_count > 1 || check->path_count > 1))
        printf("this verdict holds only if all lines are from one machine: some of them name no clock\n");
}

struct place_names {
    char texts[2 * SERIAL_CYCLE_MAX][512];
    const char *places[2 * SERIAL_CYCLE_MAX];
};

static void name_places(const struct check *check, const uint32_t *op_indices, unsigned count,
                        struct place_names *names)
{
    for (unsigned i = 0; i < count; i++) {
        const struct line_place place = check->places[op_indices[i]];
        snprintf(names->texts[i], sizeof names->texts[i], "%.400s:%u", place.path, place.line_number);
        names->places[i] = names->texts[i];
    }
}

static void print_violation(const struct check *check, enum checker checker)
{
    const struct violation *violation = &check->verdict.opinions[checker].violation;
    struct place_names names;
    name_places(check, violation->op_indices, violation->op_count, &names);
    timeline_print(stdout, check->atomicity, &check->verdict, checker, names.places);
}

static void print_serial(const struct check *check)
{
    const struct serial_finding *finding = &check->verdict.serial;
    struct place_names names;
    if (finding->found.violation.kind) {
        uint32_t op_indices[2 * SERIAL_CYCLE_MAX];
        name_places(check, op_indices, timeline_serial_ops(finding, op_indices), &names);
        timeline_print_serial(stdout, check->atomicity, finding, names.places);
    } else if (finding->found.left_out_count > 0 && !check->verdict.clocks.problem) {
        name_places(check, finding->found.left_out, 1, &names);
        printf("the transactions have no cycle, but versions do not give the place of %" PRIu32
               " operations, the first at %s\n",
               finding->found.left_out_count, names.places[0]);
    } else if (is_serial_complete(check) && !check->verdict.registers_violated) {
        printf("strictly serializable\n");
    }
}

/* For a checker that found no violation, print which operations it could not check. */
static void print_reservations(const struct check *check, enum checker checker)
{
    static const char *const reasons[] = {
        [CHECKER_VERSIONS] = "completed without a version",
        [CHECKER_VALUES] = "a value that was written twice, or a read of nothing that names no delete",
    };
    char example[1024];
    const struct opinion *opinion = &check->verdict.opinions[checker];
    const uint64_t register_count = atomicity_counts(check->atomicity)->registers;
    const struct line_place first = check->places[opinion->left_out[0]];
    const struct line_place second = check->places[opinion->left_out[1]];
    int used = snprintf(example, sizeof example, "%.400s:%u", first.path, first.line_number);
    if (opinion->left_out[1] != opinion->left_out[0])
        snprintf(example + used, sizeof example - (size_t)used, " and %.400s:%u", second.path, second.line_number);
    const struct history_op *op = atomicity_op(check->atomicity, opinion->left_out[0]);
    char value[48] = "";
    const bool is_of_base = op->has_base && opinion->left_out[0] == opinion->left_out[1] &&
                            (checker == CHECKER_VALUES || op->has_version || op->status != HISTORY_OK);
    if (checker == CHECKER_VALUES && is_of_base) {
        printf("%" PRIu64
               " operations could not be checked by values alone: compare-and-set, as at %s, needs versions\n",
               opinion->ops_left_out, example);
        return;
    }
    if (checker == CHECKER_VALUES && op->has_value)
        snprintf(value, sizeof value, ", which both write %016" PRIx64, op->value_hash);
    printf("%s %" PRIu64 " of %" PRIu64 " registers are linearizable; of the others, %" PRIu64
           " operations could not be checked (%s), the first because of %s%s\n",
           checker_name(checker), opinion->registers_passed, register_count, opinion->ops_left_out,
           is_of_base ? "compare-and-set needs the version of every write" : reasons[checker], example, value);
}

static bool lacks_a_write(const struct check *check)
{
    for (unsigned i = 0; i < CHECKER_COUNT; i++) {
        const enum violation_kind kind = check->verdict.opinions[i].violation.kind;
        if (kind == VIOLATION_UNKNOWN_VERSION || kind == VIOLATION_UNKNOWN_VALUE || kind == VIOLATION_BASE_UNKNOWN)
            return true;
    }
    return false;
}

static void print_text(const struct check *check)
{
    const uint64_t register_count = atomicity_counts(check->atomicity)->registers;
    const char *separator = "linearizable ";
    for (unsigned i = 0; i < CHECKER_COUNT; i++) {
        if (!has_checker(check, i) || check->verdict.opinions[i].registers_passed < register_count)
            continue;
        printf("%s%s", separator, checker_name(i));
        separator = ", and ";
    }
    if (separator[0] == ',')
        printf("\n");
    for (unsigned i = 0; i < CHECKER_COUNT; i++) {
        if (!has_checker(check, i))
            continue;
        if (check->verdict.opinions[i].violation.kind)
            print_violation(check, i);
        else if (check->verdict.opinions[i].registers_passed < register_count && !check->verdict.clocks.problem)
            print_reservations(check, i);
    }
    if (atomicity_counts(check->atomicity)->txn_ops > 0)
        print_serial(check);
    if (lacks_a_write(check))
        printf("if other clients wrote these keys, give their histories too%s\n",
               check->is_partial ? "" : ", or use --partial");
    char sentence[CLOCK_SENTENCE_BYTES];
    if (count_violations(check) > 0)
        print_clock_note(check);
    else if (check->verdict.clocks.problem)
        printf("not judged: %s\n", clock_problem_sentence(&check->verdict.clocks, sentence));
}

/* ---------------------------------------------------------------- JSON */

static void print_json_verdict(struct json_writer *json, const char *name, uint64_t violation_count, bool is_complete)
{
    if (violation_count > 0 || is_complete)
        json_bool(json, name, violation_count == 0);
    else
        json_null(json, name);
}

static void print_json_ops(struct json_writer *json, const struct check *check, const uint32_t *op_indices,
                           unsigned count)
{
    json_begin_array(json, "at");
    for (unsigned i = 0; i < count; i++) {
        const struct line_place place = check->places[op_indices[i]];
        const struct slice key = atomicity_key(check->atomicity, op_indices[i]);
        const struct history_op op = atomicity_recorded_op(check->atomicity, op_indices[i]);
        json_begin_object(json, NULL);
        json_string(json, "file", place.path);
        json_uint(json, "line", place.line_number);
        history_print_member(json, "operation", &op, (const char *)key.at, key.bytes);
        json_end_object(json);
    }
    json_end_array(json);
}

/* For a cycle, "at" has two operations for each dependency. */
static void print_json_serial(struct json_writer *json, const struct check *check)
{
    const struct serial_finding *finding = &check->verdict.serial;
    json_begin_object(json, "transactions");
    print_json_verdict(json, "strictly_serializable", count_violations(check), is_serial_complete(check));
    json_uint(json, "ops", atomicity_counts(check->atomicity)->txn_ops);
    json_uint(json, "ops_left_out", finding->found.left_out_count);
    if (finding->found.violation.kind) {
        uint32_t op_indices[2 * SERIAL_CYCLE_MAX];
        json_string(json, "violation", violation_sentence(finding->found.violation.kind));
        json_uint(json, "cycle_length", finding->cycle_length);
        print_json_ops(json, check, op_indices, timeline_serial_ops(finding, op_indices));
    }
    json_end_object(json);
}

static void print_json_opinion(struct json_writer *json, const struct check *check, enum checker checker)
{
    static const char *const names[] = {[CHECKER_VERSIONS] = "by_versions", [CHECKER_VALUES] = "by_values"};
    const struct opinion *opinion = &check->verdict.opinions[checker];
    const uint64_t register_count = atomicity_counts(check->atomicity)->registers;
    json_begin_object(json, names[checker]);
    print_json_verdict(json, "linearizable", opinion->registers_violated, opinion->registers_passed == register_count);
    json_uint(json, "registers_passed", opinion->registers_passed);
    json_uint(json, "registers_violated", opinion->registers_violated);
    json_uint(json, "ops_left_out", opinion->ops_left_out);
    if (opinion->violation.kind) {
        json_string(json, "violation", violation_sentence(opinion->violation.kind));
        json_substring(json, "register", opinion->violated_key.at, opinion->violated_key.bytes);
        print_json_ops(json, check, opinion->violation.op_indices, opinion->violation.op_count);
    }
    json_end_object(json);
}

static void print_json_clocks(struct json_writer *json, const struct check *check)
{
    const struct clocks *clocks = atomicity_clocks(check->atomicity);
    const struct clock_finding *finding = &check->verdict.clocks;
    char sentence[CLOCK_SENTENCE_BYTES];
    json_begin_array(json, "clocks");
    for (size_t i = 0; i < clocks->span_count; i++) {
        json_begin_object(json, NULL);
        if (clocks->spans[i].id)
            json_hex(json, "clock_id", clocks->spans[i].id);
        else
            json_null(json, "clock_id");
        json_uint(json, "ops", clocks->spans[i].op_count);
        json_end_object(json);
    }
    json_end_array(json);
    if (finding->problem) {
        json_null(json, "clock_bound_ns");
        json_string(json, "clock_problem", clock_problem_sentence(finding, sentence));
    } else {
        json_uint(json, "clock_bound_ns", finding->bound_ns);
    }
}

static void print_json(const struct check *check)
{
    const struct atomicity_counts *counts = atomicity_counts(check->atomicity);
    struct json_writer json = json_begin_document(stdout);
    print_json_verdict(&json, "linearizable", count_violations(check),
                       check->verdict.registers_open == 0 && is_serial_complete(check) && counts->ops > 0);
    json_uint(&json, "ops", counts->ops);
    json_uint(&json, "registers", counts->registers);
    json_uint(&json, "reads", counts->by_kind[HISTORY_READ]);
    json_uint(&json, "writes", counts->by_kind[HISTORY_WRITE]);
    json_uint(&json, "deletes", counts->by_kind[HISTORY_DELETE]);
    json_uint(&json, "failed", counts->by_status[HISTORY_FAIL]);
    json_uint(&json, "unknown", counts->by_status[HISTORY_INFO]);
    for (unsigned i = 0; i < CHECKER_COUNT; i++)
        if (has_checker(check, i))
            print_json_opinion(&json, check, i);
    if (counts->txn_ops > 0)
        print_json_serial(&json, check);
    if (clocks_are_several(atomicity_clocks(check->atomicity)))
        print_json_clocks(&json, check);
    json_end_document(&json);
}

/* ---------------------------------------------------------------- the command */

static int check_histories(struct check *check, bool expects_no_failures, const struct common_flags *common)
{
    const int exit_code = read_histories(check);
    if (exit_code)
        return exit_code;
    const struct atomicity_counts *counts = atomicity_counts(check->atomicity);
    const unsigned flags = check->checkers | (check->is_partial ? ATOMICITY_PARTIAL : 0);
    if (atomicity_check_with_clocks(check->atomicity, flags, &check->verdict) != AREG_OK)
        return program_fail(AREG_ENOMEM, "out of memory");
    if (common->json)
        print_json(check);
    if (!common->json && !common->quiet)
        print_counts(counts);
    if (!common->json && !common->quiet && clocks_are_several(atomicity_clocks(check->atomicity)))
        print_clocks(check);
    if (!common->json && counts->ops > 0)
        print_text(check);
    if (count_violations(check) > 0)
        return EXIT_CODE_ERROR;
    if (check->verdict.clocks.problem)
        return EXIT_CODE_INCOMPLETE;
    if (check->verdict.registers_open || counts->ops == 0) {
        if (counts->ops == 0)
            program_fail(AREG_EIO, "there are no operations to check");
        else
            program_fail(AREG_EIO, "%" PRIu64 " registers could not be checked in full", check->verdict.registers_open);
        return EXIT_CODE_INCOMPLETE;
    }
    if (!is_serial_complete(check)) {
        program_fail(AREG_EIO, "the transactions could not be checked in full%s",
                     has_checker(check, CHECKER_VERSIONS) ? "" : "; leave out --values");
        return EXIT_CODE_INCOMPLETE;
    }
    if (expects_no_failures && counts->by_status[HISTORY_FAIL] + counts->by_status[HISTORY_INFO] > 0)
        return program_fail(AREG_EIO, "some operations failed, or their outcome is unknown");
    return EXIT_CODE_OK;
}

static enum exit_code run_check(struct call *call)
{
    bool expects_no_failures = false;
    bool is_partial = false;
    bool by_versions = false;
    bool by_values = false;
    const struct flag flags[] = {
        {"expect-no-failures", 0, FLAG_SWITCH, &expects_no_failures, NULL,
         "exit 1 also if an operation failed or its outcome is unknown", 0, 0},
        {"partial", 0, FLAG_SWITCH, &is_partial, NULL, "accept values from before the history began", 0, 0},
        {"versions", 0, FLAG_SWITCH, &by_versions, NULL, "check by versions only", 0, 0},
        {"values", 0, FLAG_SWITCH, &by_values, NULL, "check by values only", 0, 0},
        {0},
    };
    enum exit_code exit_code;
    if (!call_parse(call, flags, &exit_code))
        return exit_code;
    if (call->word_count == 0)
        return program_fail_usage("which history? areg-lab %s", call->command->synopsis);
    struct check check = {
        .atomicity = atomicity_create(),
        .paths = call->words,
        .path_count = call->word_count,
        .has_json = call->flags.json,
        .is_partial = is_partial,
        .checkers = (by_versions ? ATOMICITY_BY_VERSIONS : 0) | (by_values ? ATOMICITY_BY_VALUES : 0),
    };
    if (!check.checkers)
        check.checkers = ATOMICITY_BY_VERSIONS | ATOMICITY_BY_VALUES;
    exit_code = check.atomicity ? check_histories(&check, expects_no_failures, &call->flags)
                                : program_fail(AREG_ENOMEM, "out of memory");
    free(check.places);
    atomicity_destroy(check.atomicity);
    return exit_code;
}

const struct command command_check = {
    .name = "check",
    .summary = "check whether recorded histories are linearizable",
    .synopsis = "check HISTORY... [FLAG...]",
    .text = "Check whether histories recorded by bench and sim are linearizable. Several files count as one\n"
            "history. There are two independent checkers: one compares versions, the other values alone. For a\n"
            "violation, the operations that contradict each other are printed. \"-\" is stdin.\n\n"
            "A history with transactions must also be strictly serializable. This is checked by versions.\n\n"
            "Histories of several machines carry measurements of their clocks, and the checkers allow for the\n"
            "error. Without measurements, such a history is not judged.\n\n"
            "Exit codes:\n"
            "   0  linearizable, and at least one checker checked every register in full\n"
            "   1  a violation\n"
            "  10  no violation, but not everything could be checked, or not judged\n"
            "  11  a file cannot be read\n\n"
            "With --json, a document is printed in every case.",
    .examples = "  areg-lab check load.jsonl\n"
                "  areg-lab check --expect-no-failures load-*.jsonl\n",
    .word_count_max = UINT16_MAX,
    .run = run_check,
};
