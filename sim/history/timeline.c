#include "sim/history/timeline.h"

#include "core/base/check.h"
#include "core/text/json_writer.h"

#include <inttypes.h>
#include <string.h>

enum {
    COLUMNS_MAX = 80,
    TEXT_BYTES = 80,
    INSTANTS_MAX = 2 * VIOLATION_OPS_MAX,
    STEP_COLUMNS_MIN = 2,
    STEP_COLUMNS_MAX = 8,
};

struct timeline_row {
    const struct history_op *op;
    const char *place; /* file and line; NULL: print the operation's number */
    uint32_t op_index;
    char client[TEXT_BYTES];
    char seen[TEXT_BYTES]; /* the version or the value, depending on the checker */
};

struct timeline {
    enum checker checker;
    struct timeline_row rows[VIOLATION_OPS_MAX];
    unsigned row_count;
    uint64_t instants[INSTANTS_MAX]; /* ascending, without duplicates */
    unsigned instant_count;
};

const char *clock_problem_sentence(const struct clock_finding *finding, char text[CLOCK_SENTENCE_BYTES])
{
    static const char *const reasons[] = {
        [CLOCK_PROBLEM_UNMEASURED] = "were not measured against a common host. Record again, with hosts of release "
                                     "0.2.0 or later that are up, or run all loads on one machine",
        [CLOCK_PROBLEM_CONTRADICTED] = "have measurements that contradict each other: a machine was suspended, or its "
                                       "clock drifts by more than 0.1 %. Correct this, and record again",
    };
    CHECK(finding->problem != CLOCK_PROBLEM_NONE);
    if (finding->problem == CLOCK_PROBLEM_UNNAMED)
        snprintf(text, CLOCK_SENTENCE_BYTES,
                 "the history has several clocks, and some lines name none. Record again, with areg-lab of release "
                 "0.2.0 or later on every machine");
    else
        snprintf(text, CLOCK_SENTENCE_BYTES, "the clocks %016" PRIx64 " and %016" PRIx64 " %s", finding->problem_ids[0],
                 finding->problem_ids[1], reasons[finding->problem]);
    return text;
}

const char *checker_name(enum checker checker)
{
    return checker == CHECKER_VERSIONS ? "by versions" : "by values alone";
}

static void print_value(const struct history_op *op, char text[TEXT_BYTES])
{
    if (op->has_value)
        snprintf(text, TEXT_BYTES, "%016" PRIx64, op->value_hash);
    else
        snprintf(text, TEXT_BYTES, "nothing");
}

static void print_version(const struct history_op *op, char text[TEXT_BYTES])
{
    char version[HISTORY_VERSION_BYTES] = "none";
    if (op->has_version || op->is_refused)
        history_print_version(op->version, version);
    snprintf(text, TEXT_BYTES, "%s", version);
}

/* Rows are sorted by start time. */
static void add_row(struct timeline *timeline, const struct timeline_row *row)
{
    unsigned position = timeline->row_count++;
    for (; position > 0 && timeline->rows[position - 1].op->start_ns > row->op->start_ns; position--)
        timeline->rows[position] = timeline->rows[position - 1];
    timeline->rows[position] = *row;
}

static void add_instant(struct timeline *timeline, uint64_t at_ns)
{
    unsigned position = 0;
    while (position < timeline->instant_count && timeline->instants[position] < at_ns)
        position++;
    if (position < timeline->instant_count && timeline->instants[position] == at_ns)
        return;
    CHECK(timeline->instant_count < INSTANTS_MAX);
    memmove(&timeline->instants[position + 1], &timeline->instants[position],
            (timeline->instant_count - position) * sizeof timeline->instants[0]);
    timeline->instants[position] = at_ns;
    timeline->instant_count++;
}

static unsigned instant_position(const struct timeline *timeline, uint64_t at_ns)
{
    unsigned position = 0;
    while (timeline->instants[position] != at_ns)
        position++;
    return position;
}

static void print_bar(FILE *to, const struct timeline *timeline, const struct history_op *op, unsigned step)
{
    const unsigned start = instant_position(timeline, op->start_ns) * step;
    const unsigned end = instant_position(timeline, op->end_ns) * step;
    fprintf(to, "%*s|", (int)start, "");
    for (unsigned column = start + 1; column < end; column++)
        fputc('=', to);
    if (end > start)
        fputc(op->status == HISTORY_INFO ? '>' : '|', to);
    fputc('\n', to);
}

static unsigned wider(unsigned width, const char *text)
{
    const unsigned bytes = (unsigned)strlen(text);
    return bytes > width ? bytes : width;
}

static unsigned step_columns(const struct timeline *timeline, unsigned text_columns)
{
    const unsigned step_count = timeline->instant_count - 1;
    if (step_count == 0 || text_columns + 1 + step_count * STEP_COLUMNS_MIN > COLUMNS_MAX)
        return STEP_COLUMNS_MIN;
    const unsigned columns = (COLUMNS_MAX - text_columns - 1) / step_count;
    return columns < STEP_COLUMNS_MAX ? columns : STEP_COLUMNS_MAX;
}

static void print_bars(FILE *to, const struct timeline *timeline)
{
    unsigned client_columns = 0;
    unsigned kind_columns = 0;
    unsigned seen_columns = 0;
    for (unsigned i = 0; i < timeline->row_count; i++) {
        client_columns = wider(client_columns, timeline->rows[i].client);
        kind_columns = wider(kind_columns, history_kind_name(timeline->rows[i].op->kind));
        seen_columns = wider(seen_columns, timeline->rows[i].seen);
    }
    const unsigned step = step_columns(timeline, 5 + client_columns + 2 + kind_columns + 2 + seen_columns + 2);
    for (unsigned i = 0; i < timeline->row_count; i++) {
        const struct timeline_row *row = &timeline->rows[i];
        fprintf(to, "  %c  %-*s  %-*s  %-*s  ", 'A' + (int)i, (int)client_columns, row->client, (int)kind_columns,
                history_kind_name(row->op->kind), (int)seen_columns, row->seen);
        print_bar(to, timeline, row->op, step);
    }
}

/* Print the details below the bars. Times are relative to the start of the history. */
static void print_details(FILE *to, const struct timeline *timeline, uint64_t origin_ns)
{
    for (unsigned i = 0; i < timeline->row_count; i++) {
        const struct timeline_row *row = &timeline->rows[i];
        const struct history_op *op = row->op;
        char other[TEXT_BYTES];
        char end[TEXT_BYTES] = "?";
        (timeline->checker == CHECKER_VERSIONS ? print_value : print_version)(op, other);
        if (op->end_ns != UINT64_MAX)
            snprintf(end, sizeof end, "%.9f s", (double)(op->end_ns - origin_ns) / 1e9);
        fprintf(to, "  %c  ", 'A' + (int)i);
        if (row->place)
            fprintf(to, "%s", row->place);
        else
            fprintf(to, "operation %" PRIu32, row->op_index);
        fprintf(to, ": %s %s, %.9f s .. %s, %s", timeline->checker == CHECKER_VERSIONS ? "value" : "version", other,
                (double)(op->start_ns - origin_ns) / 1e9, end, history_status_name(op->status));
        if (op->has_base)
            fprintf(to, ", %sbase %s", op->is_refused ? "refused with " : "", history_print_version(op->base, other));
        fputc('\n', to);
    }
}

/* In quotes, as in a history's line. */
static void print_key(FILE *to, struct slice key)
{
    struct json_writer json = json_writer_on(to);
    json_substring(&json, NULL, key.at, key.bytes);
}

void timeline_print(FILE *to, const struct atomicity *atomicity, const struct verdict *verdict, enum checker checker,
                    const char *const *places)
{
    const struct opinion *opinion = &verdict->opinions[checker];
    CHECK(opinion->violation.kind != VIOLATION_NONE && opinion->violation.op_count <= VIOLATION_OPS_MAX);
    struct timeline timeline = {.checker = checker};
    for (unsigned i = 0; i < opinion->violation.op_count; i++) {
        struct timeline_row row = {.op_index = opinion->violation.op_indices[i], .place = places ? places[i] : NULL};
        row.op = atomicity_op(atomicity, row.op_index);
        snprintf(row.client, sizeof row.client, "client %" PRIu64, row.op->client);
        (checker == CHECKER_VERSIONS ? print_version : print_value)(row.op, row.seen);
        add_row(&timeline, &row);
        add_instant(&timeline, row.op->start_ns);
        add_instant(&timeline, row.op->end_ns);
    }
    fprintf(to, "not linearizable %s: register ", checker_name(checker));
    print_key(to, opinion->violated_key);
    if (opinion->registers_violated > 1)
        fprintf(to, " (the first of %" PRIu64 ")", opinion->registers_violated);
    fprintf(to, ": %s\n", violation_sentence(opinion->violation.kind));
    print_bars(to, &timeline);
    print_details(to, &timeline, atomicity_counts(atomicity)->start_ns);
}

/* ---------------------------------------------------------------- transactions */

unsigned timeline_serial_ops(const struct serial_finding *finding, uint32_t op_indices[2 * SERIAL_CYCLE_MAX])
{
    unsigned count = finding->found.violation.op_count;
    memcpy(op_indices, finding->found.violation.op_indices, count * sizeof *op_indices);
    for (uint32_t i = 0; i < finding->cycle_length && i < SERIAL_CYCLE_MAX; i++) {
        op_indices[count++] = finding->cycle[i].before_index;
        op_indices[count++] = finding->cycle[i].after_index;
    }
    return count;
}

/* The operations of a violation, as timeline_serial_ops() lists them. */
struct serial_rows {
    const struct atomicity *atomicity;
    const char *const *places;
    uint32_t op_indices[2 * SERIAL_CYCLE_MAX];
};

static void print_place(FILE *to, const struct serial_rows *rows, unsigned row)
{
    if (rows->places)
        fprintf(to, " (%s)", rows->places[row]);
    else
        fprintf(to, " (operation %" PRIu32 ")", rows->op_indices[row]);
}

static void print_txn(FILE *to, const struct serial_rows *rows, unsigned row)
{
    const struct history_op *op = atomicity_op(rows->atomicity, rows->op_indices[row]);
    fprintf(to, "client %" PRIu64, op->client);
    if (op->txn)
        fprintf(to, ", txn %" PRIu64, op->txn);
    else
        fprintf(to, ", a single %s", history_kind_name(op->kind));
}

/* "read "x" at 1.5e (load.jsonl:7)". A NULL `key` is printed as "it". */
static void print_access(FILE *to, const struct serial_rows *rows, unsigned row, const struct slice *key)
{
    static const char *const verbs[] = {
        [HISTORY_READ] = "read", [HISTORY_WRITE] = "wrote", [HISTORY_DELETE] = "deleted"};
    const struct history_op *op = atomicity_op(rows->atomicity, rows->op_indices[row]);
    char version[HISTORY_VERSION_BYTES];
    fprintf(to, " %s ", op->is_refused ? "found" : verbs[op->kind]);
    if (key)
        print_key(to, *key);
    else
        fprintf(to, "it");
    if (op->has_version || op->is_refused)
        fprintf(to, " at %s", history_print_version(op->version, version));
    if (op->has_base && !op->is_refused)
        fprintf(to, " on the base %s", history_print_version(op->base, version));
    if (op->status != HISTORY_OK)
        fprintf(to, op->status == HISTORY_FAIL ? " without effect" : " with an unknown outcome");
    print_place(to, rows, row);
}

static void print_cycle(FILE *to, const struct serial_rows *rows, const struct serial_finding *finding)
{
    const unsigned count = finding->cycle_length <= SERIAL_CYCLE_MAX ? finding->cycle_length : SERIAL_CYCLE_MAX;
    for (unsigned i = 0; i < count; i++) {
        fprintf(to, "  %c  ", 'A' + (int)i);
        print_txn(to, rows, 2 * i);
        fputc('\n', to);
    }
    for (unsigned i = 0; i < count; i++) {
        const int before = 'A' + (int)i;
        const int after = i + 1 == finding->cycle_length ? 'A' : before + 1;
        const struct slice key = atomicity_key(rows->atomicity, finding->cycle[i].before_index);
        fprintf(to, "  %c before %c: %c", before, after, before);
        if (finding->cycle[i].is_real_time) {
            fprintf(to, " ended");
            print_place(to, rows, 2 * i);
            fprintf(to, ", and then %c began", after);
            print_place(to, rows, 2 * i + 1);
        } else {
            print_access(to, rows, 2 * i, &key);
            fprintf(to, ", and %c", after);
            print_access(to, rows, 2 * i + 1, NULL);
        }
        fputc('\n', to);
    }
    if (count < finding->cycle_length)
        fprintf(to, "  %" PRIu32 " more dependencies lead back to A\n", finding->cycle_length - count);
}

void timeline_print_serial(FILE *to, const struct atomicity *atomicity, const struct serial_finding *finding,
                           const char *const *places)
{
    CHECK(finding->found.violation.kind != VIOLATION_NONE);
    struct serial_rows rows = {.atomicity = atomicity, .places = places};
    timeline_serial_ops(finding, rows.op_indices);
    fprintf(to, "not strictly serializable: %s\n", violation_sentence(finding->found.violation.kind));
    print_cycle(to, &rows, finding);
    for (unsigned i = 0; i < finding->found.violation.op_count; i++) {
        const struct slice key = atomicity_key(atomicity, rows.op_indices[i]);
        fprintf(to, "  ");
        print_txn(to, &rows, i);
        fputc(':', to);
        print_access(to, &rows, i, &key);
        fputc('\n', to);
    }
}
