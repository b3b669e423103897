#include "lab/load/bench_report.h"

#include "core/base/check.h"
#include "core/base/error.h"
#include "core/cli/table.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <areg.h>

#include <inttypes.h>
#include <math.h>

enum {
    P50 = 50000,
    P90 = 90000,
    P99 = 99000,
    P99_9 = 99900,
};

struct outcome_counts bench_outcomes(const struct load_tally *tally)
{
    struct outcome_counts counts = {
        .all = tally->latency_ns.count,
        .ok = tally->errors[AREG_OK] + tally->errors[AREG_ENOTFOUND],
        .not_found = tally->errors[AREG_ENOTFOUND],
        .lost = tally->errors[AREG_ESTALE],
        .unknown = tally->errors[AREG_EMAYBE],
    };
    counts.failed = counts.all - counts.ok - counts.lost - counts.unknown;
    return counts;
}

static bool is_rough(uint64_t count, uint32_t per_100000)
{
    return count > 0 && per_100000 < 100000 && count < UINT64_C(100000) * BENCH_TAIL_COUNT_MIN / (100000 - per_100000);
}

static const struct {
    uint32_t quantile;
    const char *column;
    const char *json_name;
} PERCENTILES[] = {
    {P50, "p50_us", "p50_ns"}, {P90, "p90_us", "p90_ns"}, {P99, "p99_us", "p99_ns"}, {P99_9, "p999_us", "p999_ns"}};

void bench_print_rough(uint64_t count, FILE *to)
{
    unsigned printed_count = 0;
    for (unsigned i = 0; i < sizeof PERCENTILES / sizeof PERCENTILES[0]; i++)
        if (is_rough(count, PERCENTILES[i].quantile))
            fprintf(to, "%s%s", printed_count++ ? " " : "", PERCENTILES[i].column);
}

static double ratio(double numerator, double denominator)
{
    return denominator > 0 ? numerator / denominator : 0;
}

struct shares bench_shares(const struct load_options *options, const struct load_tally *tally)
{
    struct shares shares = {NAN, NAN, NAN};
    if (options->due_ns > 0 && tally->latency_ns.count > 0)
        shares.on_time = (double)tally->on_time_count / (double)tally->latency_ns.count;
    if ((options->cache_bytes > 0 || options->runs_chains) && tally->read_count > 0) {
        /* The library may count a hit just before a window ends, and report its read in the next one. */
        shares.hit = fmin((double)tally->hit_count / (double)tally->read_count, 1);
        shares.silent = (double)tally->silent_count / (double)tally->read_count;
    }
    return shares;
}

/* The mean costs of an operation. All bytes sent are attributed to writes, including those of reads that write back,
 * and all bytes received to reads. */
struct costs {
    double read_rounds;
    double write_rounds;
    double values_received_per_read;
    double values_sent_per_write;
    double packets_per_op;
    double overhead_bytes_per_op;
    double client_cpu_us_per_op;
    double hosts_cpu_us_per_op;
};

static struct costs costs_of(const struct bench_result *result)
{
    const uint64_t *values = result->counters.values;
    const double reads = (double)values[AREG_COUNT_READS];
    const double writes = (double)values[AREG_COUNT_WRITES];
    const struct load_tally *kinds = result->total.kinds;
    /* The library counts operations on registers. */
    const double ops = load_uses_calls(result->options)
                           ? (double)(kinds[LOAD_READ].latency_ns.count + kinds[LOAD_WRITE].latency_ns.count)
                           : reads + writes;
    return (struct costs){
        .read_rounds = ratio((double)values[AREG_COUNT_READ_ROUNDS], reads),
        .write_rounds = ratio((double)values[AREG_COUNT_WRITE_ROUNDS], writes),
        .values_received_per_read = ratio((double)values[AREG_COUNT_BYTES_RECEIVED], (double)result->total.bytes_read),
        .values_sent_per_write = ratio((double)values[AREG_COUNT_BYTES_SENT], (double)result->total.bytes_written),
        .packets_per_op = ratio((double)values[AREG_COUNT_PACKETS_SENT], ops),
        .overhead_bytes_per_op =
            ratio((double)(values[AREG_COUNT_OVERHEAD_SENT] + values[AREG_COUNT_OVERHEAD_RECEIVED]), ops),
        .client_cpu_us_per_op = ratio((double)result->client_cpu_ns / 1e3, ops),
        .hosts_cpu_us_per_op = ratio((double)result->hosts_cpu_ns / 1e3, ops),
    };
}

/* CPU time outside the clients' threads is attributed to the library; the main thread uses almost none. */
static double library_busy(const struct bench_result *result)
{
    const double library_ns = (double)result->client_cpu_ns - (double)result->effort.cpu_ns;
    const double threads_ns = result->seconds * 1e9 * load_client_count(result->options);
    return library_ns > 0 ? ratio(library_ns, threads_ns) : 0;
}

bool bench_generator_limits(const struct bench_result *result, char why[BENCH_WHY_BYTES])
{
    static const double BUSY_MAX = 0.9;
    struct histogram all = {0};
    for (unsigned kind = 0; kind < LOAD_KIND_COUNT; kind++)
        histogram_merge(&all, &result->total.kinds[kind].latency_ns);
    const uint64_t lateness_ns = histogram_quantile(&result->total.lateness_ns, P99);
    const uint64_t median_ns = histogram_quantile(&all, P50);
    const double library = library_busy(result);
    const double busy = result->effort.busy_max > library ? result->effort.busy_max : library;
    if (busy > BUSY_MAX) {
        snprintf(why, BENCH_WHY_BYTES,
                 "the load generator may be the limit: one of its threads was busy for %.0f %% of the time; "
                 "use more --clients, or another machine",
                 100 * busy);
        return true;
    }
    if (lateness_ns > median_ns) {
        char lateness[UNITS_TEXT_BYTES];
        char median[UNITS_TEXT_BYTES];
        snprintf(why, BENCH_WHY_BYTES,
                 "the load generator may be the limit: it began operations up to %s late (p99), and their median "
                 "is %s; use more --clients, or another machine",
                 units_print_duration(lateness_ns, lateness), units_print_duration(median_ns, median));
        return true;
    }
    return false;
}

/* ---------------------------------------------------------------- text */

struct kind_row {
    char kind[16];
    char rate[24];
    char quantiles[4][1 + UNITS_TEXT_BYTES];
    char outcomes[5][24];
};

static const struct column columns[] = {{"", -8, offsetof(struct kind_row, kind)},
                                        {"ops/s", 10, offsetof(struct kind_row, rate)},
                                        {"p50", 9, offsetof(struct kind_row, quantiles[0])},
                                        {"p99", 9, offsetof(struct kind_row, quantiles[1])},
                                        {"p99.9", 9, offsetof(struct kind_row, quantiles[2])},
                                        {"max", 9, offsetof(struct kind_row, quantiles[3])},
                                        {"ok", 10, offsetof(struct kind_row, outcomes[0])},
                                        {"not found", 9, offsetof(struct kind_row, outcomes[1])},
                                        {"lost", 7, offsetof(struct kind_row, outcomes[2])},
                                        {"failed", 7, offsetof(struct kind_row, outcomes[3])},
                                        {"unknown", 7, offsetof(struct kind_row, outcomes[4])},
                                        {0}};

void bench_table_head(FILE *to)
{
    table_print(columns, NULL, to);
}

void bench_table_row(const char *kind_name, const struct histogram *latency_ns, const struct outcome_counts *counts,
                     double seconds, FILE *to)
{
    if (counts->all == 0)
        return;
    static const uint32_t quantiles[] = {P50, P99, P99_9, 100000};
    const uint64_t outcomes[] = {counts->ok, counts->not_found, counts->lost, counts->failed, counts->unknown};
    struct kind_row row;
    snprintf(row.kind, sizeof row.kind, "  %s", kind_name);
    snprintf(row.rate, sizeof row.rate, "%.0f", ratio((double)counts->ok, seconds));
    for (unsigned i = 0; i < sizeof quantiles / sizeof quantiles[0]; i++) {
        char text[UNITS_TEXT_BYTES];
        snprintf(row.quantiles[i], sizeof row.quantiles[i], "%s%s",
                 is_rough(latency_ns->count, quantiles[i]) ? "~" : "",
                 units_print_duration(histogram_quantile(latency_ns, quantiles[i]) / 1000 * 1000, text));
    }
    for (unsigned i = 0; i < sizeof outcomes / sizeof outcomes[0]; i++)
        snprintf(row.outcomes[i], sizeof row.outcomes[i], "%" PRIu64, outcomes[i]);
    table_print(columns, &row, to);
}

static void print_errors(const struct bench_result *result, FILE *to)
{
    for (unsigned kind = 0; kind < LOAD_KIND_COUNT; kind++)
        for (unsigned error = AREG_OK + 1; error <= AREG_EMAYBE; error++) {
            const uint64_t count = result->total.kinds[kind].errors[error];
            if (count > 0 && error != AREG_ENOTFOUND && error != AREG_ESTALE)
                fprintf(to, "  %-6s  %10" PRIu64 " x %s: %s\n", load_kind_name(kind), count,
                        error_name((enum areg_error)error), error_sentence((enum areg_error)error));
        }
}

static void print_value_bytes(const struct load_options *options, FILE *to)
{
    char text[UNITS_TEXT_BYTES];
    fprintf(to, "%s", units_print_bytes(options->value_bytes_min, text));
    if (options->value_bytes_max > options->value_bytes_min)
        fprintf(to, " to %s", units_print_bytes(options->value_bytes_max, text));
}

static void print_load(const struct bench_result *result, FILE *to)
{
    const struct load_options *options = result->options;
    if (options->pool && options->pool[0])
        fprintf(to, "pool %s, ", options->pool);
    fprintf(to, "mix %s, %" PRIu64 " %s (%s) of ", result->mix, options->keys.key_count,
            options->has_objects     ? "objects"
            : options->tag_count > 0 ? "logs"
                                     : "keys",
            result->distribution);
    print_value_bytes(options, to);
    if (options->tag_count > 0)
        fprintf(to, " a record, %" PRIu64 " tag%s", options->tag_count, options->tag_count == 1 ? "" : "s");
    fprintf(to, ", ");
    if (options->reader_count)
        fprintf(to, "%u readers + ", options->reader_count);
    if (options->writer_count)
        fprintf(to, "%u writers + ", options->writer_count);
    fprintf(to, "%u clients x %u outstanding, ", options->mixed_count, options->depth);
    if (options->rate_hz)
        fprintf(to, "open loop, %" PRIu64 " operations/s due, ", options->rate_hz);
    else
        fprintf(to, "closed loop, ");
    fprintf(to, "%.1f s\n\n", result->seconds);
}

static void print_generator(const struct bench_result *result, FILE *to)
{
    fprintf(to,
            "  the load generator's threads were busy for %.0f %% of the time, the busiest for %.0f %%, the library's "
            "for %.0f %%",
            100 * result->effort.busy_mean, 100 * result->effort.busy_max, 100 * library_busy(result));
    char late[UNITS_TEXT_BYTES];
    if (result->options->rate_hz)
        fprintf(to, "; it began operations up to %s late (p99)",
                units_print_duration(histogram_quantile(&result->total.lateness_ns, P99), late));
    fputc('\n', to);
}

/* Shares are rounded down, so that 100 % means all. */
static void print_shares(const struct bench_result *result, FILE *to)
{
    for (unsigned kind = 0; kind < LOAD_KIND_COUNT; kind++) {
        const struct shares shares = bench_shares(result->options, &result->total.kinds[kind]);
        char due[UNITS_TEXT_BYTES];
        char bytes[UNITS_TEXT_BYTES];
        const double bytes_per_s = ratio((double)result->total.kinds[kind].ok_bytes, result->seconds);
        if (bytes_per_s > 0)
            fprintf(to, "  %s: %s/s\n", load_kind_name(kind), units_print_bytes((uint64_t)bytes_per_s, bytes));
        if (!isnan(shares.hit))
            fprintf(to, "  %s: %.1f %% hits of the cache, %.1f %% without a request\n", load_kind_name(kind),
                    floor(1000 * shares.hit) / 10, floor(1000 * shares.silent) / 10);
        if (!isnan(shares.on_time))
            fprintf(to, "  %s: %.1f %% met the deadline of %s\n", load_kind_name(kind),
                    floor(1000 * shares.on_time) / 10, units_print_duration(result->options->due_ns, due));
    }
}

void bench_report_text(const struct bench_result *result, FILE *to)
{
    print_load(result, to);
    bench_table_head(to);
    bool has_rough = false;
    for (unsigned kind = 0; kind < LOAD_KIND_COUNT; kind++) {
        const struct load_tally *tally = &result->total.kinds[kind];
        const struct outcome_counts counts = bench_outcomes(tally);
        bench_table_row(load_kind_name(kind), &tally->latency_ns, &counts, result->seconds, to);
        has_rough |= is_rough(counts.all, P99_9);
    }
    print_errors(result, to);
    if (has_rough)
        fprintf(to, "  ~ rough: fewer than %d operations lie beyond this percentile\n", BENCH_TAIL_COUNT_MIN);
    const struct costs costs = costs_of(result);
    fputc('\n', to);
    print_shares(result, to);
    if (result->options->is_transacting)
        fprintf(to, "  conflicts made txn repeat %" PRIu64 " times, and multi %" PRIu64 " times\n",
                result->total.kinds[LOAD_TRANSFER].conflict_count, result->total.kinds[LOAD_MULTI_READ].conflict_count);
    const bool uses_calls = load_uses_calls(result->options);
    if (uses_calls && result->total.bytes_read > 0)
        fprintf(to, "  a read took %.2f values received%s\n", costs.values_received_per_read,
                result->total.bytes_written > 0 ? ", including the gets that the writes made" : "");
    if (uses_calls && result->total.bytes_written > 0)
        fprintf(to, "  a write took %.2f values sent\n", costs.values_sent_per_write);
    if (!uses_calls && result->counters.values[AREG_COUNT_READS])
        fprintf(to, "  a read took %.2f rounds and %.2f values received\n", costs.read_rounds,
                costs.values_received_per_read);
    if (!uses_calls && result->counters.values[AREG_COUNT_WRITES])
        fprintf(to, "  a write took %.2f rounds and %.2f values sent\n", costs.write_rounds,
                costs.values_sent_per_write);
    fprintf(to, "  an operation took %.1f packets and %.0f bytes of headers, %.0f us of CPU here", costs.packets_per_op,
            costs.overhead_bytes_per_op, costs.client_cpu_us_per_op);
    if (result->has_hosts_cpu)
        fprintf(to, " and %.0f us at the hosts", costs.hosts_cpu_us_per_op);
    if (!result->options->is_transacting && !uses_calls &&
        result->options->sessions == LOAD_NO_SESSIONS) /* These do not report their configuration. */
        fprintf(to, "; the last configuration was c%" PRIu32, result->total.configuration);
    fputc('\n', to);
    print_generator(result, to);
}

/* ---------------------------------------------------------------- JSON */

void bench_json_outcomes(struct json_writer *json, const struct histogram *latency_ns,
                         const struct outcome_counts *counts, double seconds)
{
    json_uint(json, "ops", counts->all);
    json_uint(json, "ok", counts->ok);
    json_uint(json, "not_found", counts->not_found);
    json_uint(json, "lost", counts->lost);
    json_uint(json, "failed", counts->failed);
    json_uint(json, "unknown", counts->unknown);
    json_fixed(json, "per_second", ratio((double)counts->ok, seconds), 1);
    json_uint(json, "p50_ns", histogram_quantile(latency_ns, P50));
    json_uint(json, "p99_ns", histogram_quantile(latency_ns, P99));
    json_uint(json, "p999_ns", histogram_quantile(latency_ns, P99_9));
    json_uint(json, "max_ns", latency_ns->max);
    json_begin_array(json, "rough");
    for (unsigned i = 0; i < sizeof PERCENTILES / sizeof PERCENTILES[0]; i++)
        if (is_rough(latency_ns->count, PERCENTILES[i].quantile))
            json_string(json, NULL, PERCENTILES[i].json_name);
    json_end_array(json);
}

static void print_kind_json(struct json_writer *json, const struct bench_result *result, enum load_kind kind)
{
    const struct load_tally *tally = &result->total.kinds[kind];
    const struct outcome_counts counts = bench_outcomes(tally);
    json_begin_object(json, load_kind_name(kind));
    bench_json_outcomes(json, &tally->latency_ns, &counts, result->seconds);
    if (kind <= LOAD_WRITE)
        json_fixed(json, "bytes_per_second", ratio((double)tally->ok_bytes, result->seconds), 0);
    if (kind == LOAD_TRANSFER || kind == LOAD_MULTI_READ)
        json_uint(json, "conflicts", tally->conflict_count);
    const struct shares shares = bench_shares(result->options, tally);
    if (!isnan(shares.on_time))
        json_float(json, "on_time_share", shares.on_time, 7);
    if (!isnan(shares.hit)) {
        json_float(json, "hit_share", shares.hit, 7);
        json_float(json, "silent_share", shares.silent, 7);
    }
    json_begin_object(json, "errors");
    for (unsigned error = AREG_OK + 1; error <= AREG_EMAYBE; error++)
        if (tally->errors[error] > 0)
            json_uint(json, error_name((enum areg_error)error), tally->errors[error]);
    json_end_object(json);
    json_end_object(json);
}

static void print_generator_json(struct json_writer *json, const struct bench_result *result)
{
    const struct histogram *lateness_ns = &result->total.lateness_ns;
    char why[BENCH_WHY_BYTES];
    json_begin_object(json, "generator");
    json_fixed(json, "busy_mean", result->effort.busy_mean, 4);
    json_fixed(json, "busy_max", result->effort.busy_max, 4);
    json_fixed(json, "library_busy", library_busy(result), 4);
    json_uint(json, "late_p50_ns", histogram_quantile(lateness_ns, P50));
    json_uint(json, "late_p99_ns", histogram_quantile(lateness_ns, P99));
    json_uint(json, "late_max_ns", lateness_ns->max);
    json_bool(json, "is_limit", bench_generator_limits(result, why));
    json_end_object(json);
}

static void print_costs_json(struct json_writer *json, const struct bench_result *result)
{
    const struct costs costs = costs_of(result);
    json_fixed(json, "rounds_per_read", costs.read_rounds, 4);
    json_fixed(json, "values_received_per_read", costs.values_received_per_read, 4);
    json_fixed(json, "rounds_per_write", costs.write_rounds, 4);
    json_fixed(json, "values_sent_per_write", costs.values_sent_per_write, 4);
    json_fixed(json, "packets_per_op", costs.packets_per_op, 3);
    json_fixed(json, "overhead_bytes_per_op", costs.overhead_bytes_per_op, 1);
    json_fixed(json, "client_cpu_us_per_op", costs.client_cpu_us_per_op, 2);
    json_fixed(json, "hosts_cpu_us_per_op", result->has_hosts_cpu ? costs.hosts_cpu_us_per_op : (double)NAN, 2);
}

void bench_report_json(const struct bench_result *result, FILE *to)
{
    const struct load_options *options = result->options;
    struct json_writer json = json_begin_document(to);
    json_string(&json, "mix", result->mix);
    json_uint(&json, "keys", options->keys.key_count);
    if (options->tag_count > 0)
        json_uint(&json, "tags", options->tag_count);
    json_string(&json, "dist", result->distribution);
    json_uint(&json, "value_bytes", options->value_bytes_max);
    json_uint(&json, "value_bytes_min", options->value_bytes_min);
    json_uint(&json, "clients", load_client_count(options));
    json_uint(&json, "readers", options->reader_count);
    json_uint(&json, "writers", options->writer_count);
    json_uint(&json, "depth", options->depth);
    json_uint(&json, "rate_hz", options->rate_hz);
    json_fixed(&json, "seconds", result->seconds, 3);
    json_uint(&json, "configuration", result->total.configuration);
    if (options->pool && options->pool[0])
        json_string(&json, "pool", options->pool);
    for (unsigned kind = 0; kind < LOAD_KIND_COUNT; kind++)
        print_kind_json(&json, result, kind);
    print_generator_json(&json, result);
    print_costs_json(&json, result);
    json_begin_object(&json, "counters");
    for (unsigned i = 0; i < AREG_COUNT_END; i++)
        json_uint(&json, areg_counter_name((enum areg_counter)i), result->counters.values[i]);
    json_end_object(&json);
    json_end_document(&json);
}

/* ---------------------------------------------------------------- CSV and progress */

#define CSV_NAMES "op,ops,ok,not_found,failed,unknown,p50_us,p99_us,max_us,lost,ops_per_s,min_us,p90_us,p999_us"

void bench_csv_head(const char *first_names, FILE *to)
{
    fprintf(to, "%s," CSV_NAMES "\n", first_names);
}

void bench_csv_begin(FILE *to)
{
    fputs("span,begin_s,seconds," CSV_NAMES ",on_time_share,hit_share,silent_share,rough_percentiles\n", to);
}

static void print_csv_cells(const char *first, const char *kind_name, const struct histogram *latency_ns,
                            const struct outcome_counts *counts, double seconds, FILE *to)
{
    fprintf(to, "%s,%s,%" PRIu64 ",%" PRIu64 ",%" PRIu64 ",%" PRIu64 ",%" PRIu64, first, kind_name, counts->all,
            counts->ok, counts->not_found, counts->failed, counts->unknown);
    fprintf(to, ",%" PRIu64 ",%" PRIu64 ",%" PRIu64, histogram_quantile(latency_ns, P50) / 1000,
            histogram_quantile(latency_ns, P99) / 1000, latency_ns->max / 1000);
    fprintf(to, ",%" PRIu64 ",%.1f,%" PRIu64 ",%" PRIu64 ",%" PRIu64, counts->lost, ratio((double)counts->ok, seconds),
            histogram_quantile(latency_ns, 0) / 1000, histogram_quantile(latency_ns, P90) / 1000,
            histogram_quantile(latency_ns, P99_9) / 1000);
}

void bench_csv_row(const char *first, const char *kind_name, const struct histogram *latency_ns,
                   const struct outcome_counts *counts, double seconds, FILE *to)
{
    print_csv_cells(first, kind_name, latency_ns, counts, seconds, to);
    fputc('\n', to);
}

static void print_csv_rows(const struct load_options *options, const struct load_window *window, const char *first,
                           double seconds, FILE *to)
{
    for (unsigned kind = 0; kind < LOAD_KIND_COUNT; kind++) {
        const struct load_tally *tally = &window->kinds[kind];
        const struct outcome_counts counts = bench_outcomes(tally);
        if (counts.all == 0)
            continue;
        print_csv_cells(first, load_kind_name(kind), &tally->latency_ns, &counts, seconds, to);
        const struct shares shares = bench_shares(options, tally);
        const double cells[] = {shares.on_time, shares.hit, shares.silent};
        for (unsigned i = 0; i < sizeof cells / sizeof cells[0]; i++)
            fprintf(to, isnan(cells[i]) ? "," : ",%.7g", cells[i]);
        fputc(',', to);
        bench_print_rough(counts.all, to);
        fputc('\n', to);
    }
    fflush(to);
}

void bench_csv_second(const struct load_options *options, const struct load_window *window, uint64_t second, FILE *to)
{
    char first[64];
    snprintf(first, sizeof first, "second,%" PRIu64 ",1", second);
    print_csv_rows(options, window, first, 1, to);
}

void bench_csv_total(const struct bench_result *result, FILE *to)
{
    char first[64];
    snprintf(first, sizeof first, "all,0,%.3f", result->seconds);
    print_csv_rows(result->options, &result->total, first, result->seconds, to);
}

void bench_progress_line(const struct load_window *window, uint64_t second, unsigned room_columns, FILE *to)
{
    char line[512];
    struct outcome_counts counts[LOAD_KIND_COUNT];
    struct outcome_counts sum = {0};
    for (unsigned kind = 0; kind < LOAD_KIND_COUNT; kind++) {
        counts[kind] = bench_outcomes(&window->kinds[kind]);
        sum.lost += counts[kind].lost;
        sum.failed += counts[kind].failed;
        sum.unknown += counts[kind].unknown;
    }
    /* The most important figures come first, so that a narrow terminal still shows them. */
    size_t used =
        (size_t)snprintf(line, sizeof line, "%4" PRIu64 " s  c%" PRIu32 "  failed %" PRIu64 "  unknown %" PRIu64,
                         second, window->configuration, sum.failed, sum.unknown);
    if (sum.lost > 0)
        used += (size_t)snprintf(line + used, sizeof line - used, "  lost %" PRIu64, sum.lost);
    for (unsigned kind = 0; kind < LOAD_KIND_COUNT; kind++) {
        const struct histogram *latency_ns = &window->kinds[kind].latency_ns;
        char p50[UNITS_TEXT_BYTES];
        char p99[UNITS_TEXT_BYTES];
        if (counts[kind].all == 0)
            continue;
        used += (size_t)snprintf(line + used, sizeof line - used, "  |  %s %" PRIu64 "/s  p50 %s  p99 %s",
                                 load_kind_name(kind), counts[kind].ok,
                                 units_print_duration(histogram_quantile(latency_ns, P50), p50),
                                 units_print_duration(histogram_quantile(latency_ns, P99), p99));
    }
    CHECK(used < sizeof line);
    fprintf(to, "%.*s", (int)room_columns, line);
}
