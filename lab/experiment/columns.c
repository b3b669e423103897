#include "lab/experiment/columns.h"

#include "core/base/check.h"
#include "core/cluster/cluster.h"
#include "lab/experiment/events.h"
#include "lab/load/bench_report.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

struct op_name columns_op(const struct trial *trial, enum load_kind kind)
{
    struct op_name name;
    snprintf(name.text, sizeof name.text, "%s%s%s", trial->group, trial->group[0] ? "." : "",
             trial->functions[0] ? "request" : load_kind_name(kind));
    return name;
}

bool columns_has(const struct trial *trial, enum load_kind kind)
{
    if (trial->functions[0])
        return kind == LOAD_WRITE;
    const unsigned percent = trial->read_percent;
    const unsigned shifted = trial->shift.duration_ns > 0 ? trial->shift.read_percent : percent;
    if (kind == (trial->is_transferring ? LOAD_MULTI_READ : LOAD_READ))
        return trial->reader_count > 0 || (trial->mixed_count > 0 && percent + shifted > 0);
    if (kind == (trial->is_transferring ? LOAD_TRANSFER : trial->is_updating ? LOAD_UPDATE : LOAD_WRITE))
        return trial->writer_count > 0 || (trial->mixed_count > 0 && percent + shifted < 200);
    return false;
}

/* ---------------------------------------------------------------- bounds */

/* The highest costs among the trial's configurations. */
struct spread {
    double sent;     /* by a put-data, in values */
    double received; /* by a get-data, as the paper has it: whole lists, or whole copies */
    bool has_directories;
};

static void spread_code(struct code code, unsigned delta, struct spread *spread)
{
    const struct code_costs costs = code_costs(code, delta);
    spread->sent = fmax(spread->sent, costs.sent);
    spread->received = fmax(spread->received, costs.received);
    spread->has_directories |= voters_count(code_holders(code)) < code.n;
}

static struct spread spread_of(const struct trial *trial)
{
    struct spread spread = {0};
    struct code code = trial->code;
    unsigned delta = trial->delta;
    spread_code(code, delta, &spread);
    for (unsigned i = 0; i < trial->event_count; i++) {
        event_change_code(&trial->events[i], &code, &delta);
        spread_code(code, delta, &spread);
    }
    return spread;
}

/* The bound on message delays, two for each round, of an operation that encounters `lambda` new configurations. */
static double delays_of(enum load_kind kind, bool has_directories, double lambda)
{
    if (kind == LOAD_WRITE)
        return (has_directories ? 6 : 4) * (lambda + 1);
    if (!has_directories)
        return 6 * lambda + 8;
    return lambda > 0 ? 6 * lambda + 10 : 6;
}

struct bounds columns_bounds(const struct finished_trial *finished, enum load_kind kind)
{
    const struct trial *trial = finished->trial;
    struct bounds bounds = {NAN, NAN, NAN, NAN, NAN};
    if (trial_pool_kind(trial) != POOL_PLAIN || trial->functions[0] || kind > LOAD_WRITE)
        return bounds; /* the theorems are about plain registers */
    const struct spread spread = spread_of(trial);
    /* No operation can encounter more new configurations than the trial created. */
    const double lambda = (double)finished->measurement->configuration_max;
    const double delays = delays_of(kind, spread.has_directories, lambda);
    if (finished->bounds & BOUND_ROUNDS)
        bounds.rounds = delays / 2;
    if (finished->bounds & BOUND_SENT)
        bounds.sent_values = spread.sent * (lambda + 1);
    if (finished->bounds & BOUND_RECEIVED)
        bounds.received_values = kind == LOAD_READ ? spread.received * (lambda + 1) : 0;
    /* Storage has no bound during a change, when two configurations hold data, or for codes with directories. */
    const double stored_max = code_costs(trial->code, trial->delta).stored_max;
    if ((finished->bounds & BOUND_STORAGE) && lambda == 0 && stored_max > 0)
        bounds.stored_values = stored_max;
    /* The bound holds only where nothing else takes time: not on real machines, nor with a limited bandwidth. */
    const bool is_ideal = trial->backend == EXPERIMENT_SIM && !trial->syncs && trial->processing_ns == 0 &&
                          trial->bandwidth_bytes_per_s == 0;
    if ((finished->bounds & BOUND_LATENCY) && is_ideal)
        bounds.latency_us = delays * (double)trial->delay_max_ns / 1e3;
    return bounds;
}

/* ---------------------------------------------------------------- rows */

/* Scripts may count columns, so new ones go last. */
static const char head[] =
    "point,repeat,backend,code,n,k,delta,hosts,readers,writers,mixed,depth,keys,value_bytes,dist,rate_hz,"
    "delay_min_us,delay_max_us,bandwidth_bytes_per_s,switched_off,events,op,ops,ok,failed,unknown,seconds,ops_per_s,"
    "min_us,mean_us,p50_us,p90_us,p99_us,p999_us,max_us,rounds_per_op,sent_values_per_op,received_values_per_op,"
    "stored_values_max,stored_values_rest,moved_values,packets_per_op,overhead_bytes_per_op,client_cpu_us_per_op,"
    "hosts_cpu_us_per_op,configuration_max,bound_rounds,bound_sent_values,bound_received_values,bound_stored_values,"
    "bound_latency_us,disk_values_rest,partial_reads,repeated_effects,conflicts_per_op,pool,shards,functions,crashes,"
    "spread,secure,disk_bytes_per_s,due_us,hides_due,stored_values_mean,lost,on_time_share,rough_percentiles,"
    "reads,cache,hit_share,silent_share,causal_anomalies,swept,logs,tags,slow_disk_us\n";

void columns_print_head(FILE *to)
{
    fputs(head, to);
}

const char *columns_head(void)
{
    return head;
}

void columns_print_number(double number, FILE *to)
{
    if (!isnan(number))
        fprintf(to, "%.7g", number);
}

static void print_numbers(const double *numbers, unsigned count, FILE *to)
{
    for (unsigned i = 0; i < count; i++) {
        fputc(',', to);
        columns_print_number(numbers[i], to);
    }
}

/* Print the columns with the trial's settings. */
static void print_trial(const struct finished_trial *finished, FILE *to)
{
    const struct trial *trial = finished->trial;
    char code[CODE_TEXT_BYTES];
    fprintf(to, "%u,%u,%s,\"%s\",%u,%u,%u,%u,%u,%u,%u,%u,%" PRIu64 ",%zu,%s,%" PRIu64, finished->point,
            finished->repeat, experiment_backend_name(trial->backend), code_print(trial->code, code), trial->code.n,
            trial->code.k, trial->delta, trial->host_count, trial->reader_count, trial->writer_count,
            trial->mixed_count, trial->depth, trial->key_count, trial->value_bytes, trial->distribution,
            trial->rate_hz);
    const double numbers[] = {(double)trial->delay_min_ns / 1e3, (double)trial->delay_max_ns / 1e3};
    print_numbers(numbers, 2, to);
    fprintf(to, ",%" PRIu64 ",%s,%u", trial->bandwidth_bytes_per_s,
            trial->switched_off[0] ? trial->switched_off : "none", trial->event_count);
}

static void print_latencies(const struct histogram *latency_ns, FILE *to)
{
    static const uint32_t quantiles[] = {50000, 90000, 99000, 99900, 100000};
    enum { QUANTILE_COUNT = sizeof quantiles / sizeof quantiles[0] };
    double numbers[2 + QUANTILE_COUNT];
    const bool has_any = latency_ns->count > 0;
    numbers[0] = has_any ? (double)histogram_min(latency_ns) / 1e3 : NAN;
    numbers[1] = has_any ? histogram_mean(latency_ns) / 1e3 : NAN;
    for (unsigned i = 0; i < QUANTILE_COUNT; i++)
        numbers[2 + i] = has_any ? (double)histogram_quantile(latency_ns, quantiles[i]) / 1e3 : NAN;
    print_numbers(numbers, 2 + QUANTILE_COUNT, to);
}

/* The columns from "spread" on. */
static void print_features(const struct finished_trial *finished, const struct load_tally *tally, FILE *to)
{
    const struct trial *trial = finished->trial;
    const uint64_t disk_bytes_per_s = trial->backend == EXPERIMENT_SIM ? trial->disk_bytes_per_s : 0;
    const double stored_values_mean = finished->measurement->stored_values_mean;
    fprintf(to, ",%d,%d,%" PRIu64 ",%.7g,%d,", trial->is_spread, trial->is_secure, disk_bytes_per_s,
            (double)trial->due_ns / 1e3, trial->hides_due);
    columns_print_number(stored_values_mean > 0 ? stored_values_mean : (double)NAN, to);
    const struct load_options options = trial_load_options(trial);
    const struct shares shares = bench_shares(&options, tally);
    fprintf(to, ",%" PRIu64 ",", bench_outcomes(tally).lost);
    columns_print_number(shares.on_time, to);
    fputc(',', to);
    bench_print_rough(tally->latency_ns.count, to);
    fputc(',', to);
    if (trial->mixed_count > 0)
        fprintf(to, "%u", trial->read_percent);
    fprintf(to, ",%s", trial->cache);
    const double of_cache[] = {shares.hit, shares.silent,
                               options.runs_chains ? (double)tally->anomaly_count : (double)NAN};
    print_numbers(of_cache, sizeof of_cache / sizeof of_cache[0], to);
}

void columns_print_row(const struct finished_trial *finished, enum load_kind kind, FILE *to)
{
    const struct trial *trial = finished->trial;
    const struct measurement *measured = finished->measurement;
    const struct load_tally *tally = &measured->kinds[kind];
    const struct outcome_counts counts = bench_outcomes(tally);
    const struct bounds bounds = columns_bounds(finished, kind);
    print_trial(finished, to);
    fprintf(to, ",%s,%" PRIu64 ",%" PRIu64 ",%" PRIu64 ",%" PRIu64, columns_op(trial, kind).text, counts.all, counts.ok,
            counts.failed, counts.unknown);
    const double rates[] = {measured->seconds,
                            measured->seconds > 0 ? (double)counts.ok / measured->seconds : (double)NAN};
    print_numbers(rates, 2, to);
    print_latencies(&tally->latency_ns, to);
    const double own_costs[] = {measured->rounds[kind], measured->sent_values[kind], measured->received_values[kind]};
    if (kind <= LOAD_WRITE || measured->rounds[kind] > 0)
        print_numbers(own_costs, 3, to);
    else
        fputs(",,,", to); /* the library counts only reads and writes */
    const double costs[] = {
        measured->stored_values_max,
        measured->stored_values_rest,
        measured->moved_values,
        measured->packets_per_op,
        measured->overhead_bytes_per_op,
        measured->client_cpu_us_per_op,
        measured->hosts_cpu_us_per_op,
        (double)measured->configuration_max,
        bounds.rounds,
        bounds.sent_values,
        bounds.received_values,
        bounds.stored_values,
        bounds.latency_us,
        measured->disk_values_rest,
    };
    print_numbers(costs, sizeof costs / sizeof costs[0], to);
    if (trial->functions[0] && !trial_runs_chains(trial) && counts.all > 0)
        fprintf(to, ",%" PRIu64 ",%" PRIu64 ",%.7g", tally->partial_count, tally->repeated_count,
                (double)tally->conflict_count / (double)counts.all);
    else if (trial->is_transferring && counts.all > 0)
        fprintf(to, ",,,%.7g", (double)tally->conflict_count / (double)counts.all);
    else
        fputs(",,,", to);
    fprintf(to, ",%s,%u,%s,%u", trial->pool, trial->shard_count, trial->functions[0] ? trial->functions : "none",
            trial->crash_percent);
    print_features(finished, tally, to);
    fputc(',', to);
    if (trial->swept[0])
        columns_print_text(trial->swept, to);
    if (trial->log_count > 0)
        fprintf(to, ",%" PRIu64 ",%" PRIu64, trial->log_count, trial->tag_count);
    else
        fputs(",,", to);
    fprintf(to, ",%.7g\n", (double)trial->slow_disk_ns / 1e3);
}

void columns_print_text(const char *text, FILE *to)
{
    fputc('"', to);
    for (; *text; text++)
        fprintf(to, *text == '"' ? "\"\"" : "%c", *text);
    fputc('"', to);
}
