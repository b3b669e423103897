/*
 * areg-lab summary: shows the latencies and outcomes in recorded histories, in total or for the last few seconds. The
 * files may still be growing.
 */
#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "core/os/clock_id.h"
#include "core/text/json_writer.h"
#include "lab/load/bench_report.h"
#include "lab/load/history_file.h"
#include "lab/program.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { KIND_COUNT = HISTORY_DELETE + 1 };

struct summary {
    bool is_recent; /* --last */
    struct clocks clocks;
    uint64_t from_ns; /* operations that ended earlier are left out */
    uint64_t begin_ns;
    uint64_t end_ns;
    struct histogram latency_ns[KIND_COUNT];
    struct outcome_counts counts[KIND_COUNT];
};

/* Seek past operations that ended before `from_ns`. Lines are sorted by end time, so this is a binary search. It skips
 * operations of unknown outcome, which have no end time. */
static void seek_to_time(struct history_file *file, uint64_t from_ns)
{
    enum { NEAR_BYTES = 64 << 10 };
    char rest[HISTORY_LINE_BYTES_MAX + 1];
    if (fseek(file->stream, 0, SEEK_END) < 0)
        return; /* a pipe: it is read from its beginning */
    long low = 0;
    long high = ftell(file->stream);
    while (high - low > NEAR_BYTES) {
        const long middle = low + (high - low) / 2;
        if (fseek(file->stream, middle, SEEK_SET) < 0 || !fgets(rest, sizeof rest, file->stream))
            break;
        bool has_op;
        while ((has_op = history_file_next(file)) && file->op.end_ns == UINT64_MAX) {
        }
        if (file->why[0] && !file->is_cut_off)
            return;
        file->why[0] = 0;
        file->is_cut_off = false;
        if (has_op && file->op.end_ns < from_ns)
            low = middle;
        else
            high = middle;
    }
    if (fseek(file->stream, low, SEEK_SET) == 0 && low > 0)
        (void)!fgets(rest, sizeof rest, file->stream);
}

/* Count an operation whose line was written at `written_ns` or, if it has no end, a little later. */
static void count_op(struct summary *summary, const struct history_op *op, uint64_t written_ns)
{
    const bool has_end = op->end_ns != UINT64_MAX;
    if (written_ns < summary->from_ns)
        return;
    struct outcome_counts *counts = &summary->counts[op->kind];
    counts->all++;
    counts->ok += op->status == HISTORY_OK;
    counts->not_found += op->status == HISTORY_OK && op->kind == HISTORY_READ && !op->has_value;
    counts->failed += op->status == HISTORY_FAIL;
    counts->unknown += op->status == HISTORY_INFO;
    if (has_end)
        histogram_add(&summary->latency_ns[op->kind], op->end_ns - op->start_ns);
    if (op->start_ns < summary->begin_ns)
        summary->begin_ns = op->start_ns;
    if (has_end && op->end_ns > summary->end_ns)
        summary->end_ns = op->end_ns;
}

static void note_clock(struct summary *summary, struct history_file *file)
{
    const uint64_t id = file->op.clock_id;
    if (summary->is_recent && id && id != clock_id() && clock_id_is_shared()) {
        snprintf(file->why, sizeof file->why,
                 "the line is from another machine or boot; run summary there, or without --last");
        return;
    }
    const enum areg_error error = clocks_add_op(&summary->clocks, &file->op);
    history_file_refuse(file, error ? error : clocks_add_readings(&summary->clocks, id, &file->readings));
}

/* From the first start to the last end, in the time of the first clock. */
static int find_span(struct summary *summary, double *span_ns)
{
    struct clocks *clocks = &summary->clocks;
    *span_ns = summary->end_ns > summary->begin_ns ? (double)(summary->end_ns - summary->begin_ns) : 0;
    if (!clocks_are_several(clocks) || summary->is_recent)
        return EXIT_CODE_OK;
    uint64_t contradicted_id;
    if (clocks_refer_to(clocks, clocks->spans[0].id, &contradicted_id) != AREG_OK)
        return program_fail(AREG_ENOMEM, "out of memory");
    bool is_known = !contradicted_id;
    uint64_t longest_ns = 0;
    double begin_ns = (double)INFINITY;
    double end_ns = -(double)INFINITY;
    for (size_t i = 0; i < clocks->span_count; i++) {
        const struct clock_span *span = &clocks->spans[i];
        const uint64_t last_ns = u64_max(span->start_ns, span->end_ns);
        const struct time_range first = clocks_convert(clocks, span, span->start_ns);
        const struct time_range last = clocks_convert(clocks, span, last_ns);
        is_known = is_known && time_range_is_known(first) && time_range_is_known(last);
        longest_ns = u64_max(longest_ns, last_ns - span->start_ns);
        begin_ns = fmin(begin_ns, ((double)first.earliest_ns + (double)first.latest_ns) / 2);
        end_ns = fmax(end_ns, ((double)last.earliest_ns + (double)last.latest_ns) / 2);
    }
    *span_ns = is_known ? end_ns - begin_ns : (double)longest_ns;
    if (!is_known)
        fprintf(stderr,
                "areg-lab: the clocks cannot be compared, so rates assume that all loads ran at the same time\n");
    return EXIT_CODE_OK;
}

/* An incomplete last line is no error: it is still being written. */
static int read_history(struct summary *summary, const char *path)
{
    struct history_file file;
    history_file_open(&file, path);
    if (!file.stream)
        return program_fail(AREG_EIO, "%s: %s", path, file.why);
    if (summary->from_ns > 0)
        seek_to_time(&file, summary->from_ns);
    const struct history_op *op = &file.op;
    uint64_t written_ns = 0;
    while (history_file_next(&file)) {
        written_ns = op->end_ns != UINT64_MAX ? op->end_ns : op->start_ns > written_ns ? op->start_ns : written_ns;
        count_op(summary, op, written_ns);
        note_clock(summary, &file);
    }
    const long offset = ftell(file.stream);
    history_file_close(&file);
    if (!file.why[0] || file.is_cut_off)
        return EXIT_CODE_OK;
    if (summary->from_ns > 0 && offset >= 0) /* lines were skipped without being counted */
        return program_fail(AREG_EIO, "%s, before byte %ld: %s", path, offset, file.why);
    return program_fail(AREG_EIO, "%s:%u: %s", path, file.line_number, file.why);
}

enum summary_form { FORM_TABLE, FORM_CSV, FORM_JSON };

static void print_json(const struct summary *summary, double seconds)
{
    struct json_writer json = json_begin_document(stdout);
    json_fixed(&json, "seconds", seconds, 3);
    for (unsigned kind = 0; kind < KIND_COUNT; kind++) {
        json_begin_object(&json, history_kind_name((enum history_kind)kind));
        bench_json_outcomes(&json, &summary->latency_ns[kind], &summary->counts[kind], seconds);
        json_end_object(&json);
    }
    json_end_document(&json);
}

static void print_summary(const struct summary *summary, double seconds, enum summary_form form)
{
    if (form == FORM_JSON) {
        print_json(summary, seconds);
        return;
    }
    if (form == FORM_TABLE)
        bench_table_head(stdout);
    else
        bench_csv_head("seconds", stdout);
    for (unsigned kind = 0; kind < KIND_COUNT; kind++) {
        const char *name = history_kind_name((enum history_kind)kind);
        const struct outcome_counts *counts = &summary->counts[kind];
        if (form == FORM_TABLE) {
            bench_table_row(name, &summary->latency_ns[kind], counts, seconds, stdout);
        } else {
            char first[32];
            snprintf(first, sizeof first, "%g", seconds);
            bench_csv_row(first, name, &summary->latency_ns[kind], counts, seconds, stdout);
        }
    }
}

static enum exit_code run_summary(struct call *call)
{
    uint64_t last_ns = 0;
    bool as_csv = false;
    const struct flag flags[] = {
        {"last", 0, FLAG_DURATION, &last_ns, "TIME", "only operations that ended within the last TIME", 1, 0},
        {"csv", 0, FLAG_SWITCH, &as_csv, NULL, "print CSV", 0, 0},
        {0},
    };
    enum exit_code exit_code;
    if (!call_parse(call, flags, &exit_code))
        return exit_code;
    if (call->word_count == 0)
        return program_fail_usage("which history? areg-lab %s", call->command->synopsis);
    struct summary *summary = calloc(1, sizeof *summary);
    if (!summary)
        return program_fail(AREG_ENOMEM, "out of memory");
    const uint64_t now_ns = clock_now_ns();
    summary->from_ns = last_ns && last_ns < now_ns ? now_ns - last_ns : 0;
    summary->is_recent = last_ns > 0;
    summary->begin_ns = UINT64_MAX;
    for (unsigned i = 0; !exit_code && i < call->word_count; i++)
        exit_code = read_history(summary, call->words[i]);
    double span_ns = 0;
    if (!exit_code)
        exit_code = find_span(summary, &span_ns);
    if (!exit_code)
        print_summary(summary, (last_ns ? (double)last_ns : span_ns) / 1e9,
                      call->flags.json ? FORM_JSON
                      : as_csv         ? FORM_CSV
                                       : FORM_TABLE);
    clocks_fini(&summary->clocks);
    free(summary);
    return exit_code;
}

const struct command command_summary = {
    .name = "summary",
    .summary = "show latencies and outcomes of recorded histories",
    .synopsis = "summary HISTORY... [FLAG...]",
    .text = "Show latencies and outcomes of histories recorded by bench. Several files count as one history. --last\n"
            "shows only the last seconds of a run that is still in progress on this machine.",
    .examples = "  areg-lab summary load.jsonl\n"
                "  areg-lab summary --last 3s load-*.jsonl\n",
    .word_count_max = UINT16_MAX,
    .run = run_summary,
};
