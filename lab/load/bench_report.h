/* Prints the results of a load: as a table, as a JSON document, or as CSV rows for each second. */
#ifndef LAB_LOAD_BENCH_REPORT_H
#define LAB_LOAD_BENCH_REPORT_H

#include "core/text/json_writer.h"
#include "lab/load/load.h"

/** Operations of one kind, counted by outcome. */
struct outcome_counts {
    uint64_t all;
    uint64_t ok;        /* includes reads that found no value */
    uint64_t not_found; /* part of `ok` */
    uint64_t lost;      /* conditional writes refused because of a conflict; not counted as failed */
    uint64_t failed;    /* no effect */
    uint64_t unknown;
};
struct outcome_counts bench_outcomes(const struct load_tally *tally);

/**
 * A percentile is rough if fewer than this many operations lie beyond it: p99 needs 1,000 operations, p99.9 needs
 * 10,000. python/areg_lab/quantity.py has the same rule.
 */
enum { BENCH_TAIL_COUNT_MIN = 10 };
/** Print the rough percentiles of `count` operations as a cell of CSV: "p99_us p999_us". */
void bench_print_rough(uint64_t count, FILE *to);

/**
 * Print the table's header, and the row for one kind of operation unless there were none. The rate counts only
 * successful operations.
 */
void bench_table_head(FILE *to);
void bench_table_row(const char *kind_name, const struct histogram *latency_ns, const struct outcome_counts *counts,
                     double seconds, FILE *to);
/** The same table as CSV. `first` holds the leading cells of a row, and `first_names` their column names. */
void bench_csv_head(const char *first_names, FILE *to);
void bench_csv_row(const char *first, const char *kind_name, const struct histogram *latency_ns,
                   const struct outcome_counts *counts, double seconds, FILE *to);
/** The same figures as members of a JSON object. */
void bench_json_outcomes(struct json_writer *json, const struct histogram *latency_ns,
                         const struct outcome_counts *counts, double seconds);

/** Shares from 0 to 1. NAN: the load has no deadline or no cache, or no such operation has ended. */
struct shares {
    double on_time; /* of all operations; a failure is a miss */
    double hit;     /* of reads: from the cache */
    double silent;  /* of reads: without any request */
};
struct shares bench_shares(const struct load_options *options, const struct load_tally *tally);

/** Everything that is reported of one run. */
struct bench_result {
    const char *mix;
    const char *distribution;
    const struct load_options *options;
    double seconds;
    struct load_window total;
    struct load_counters counters; /* without the initial writing of all keys */
    struct load_effort effort;
    uint64_t client_cpu_ns; /* of this process */
    bool has_hosts_cpu;     /* only for a local cluster */
    uint64_t hosts_cpu_ns;
};

void bench_report_text(const struct bench_result *result, FILE *to);
void bench_report_json(const struct bench_result *result, FILE *to);

/** Print the header for bench_csv_second() and bench_csv_total(). */
void bench_csv_begin(FILE *to);
/** One row of CSV for each kind of operation that completed in this second. */
void bench_csv_second(const struct load_options *options, const struct load_window *window, uint64_t second, FILE *to);
/** The same for the whole run. */
void bench_csv_total(const struct bench_result *result, FILE *to);

/**
 * Whether the load generator may have been the bottleneck: a thread was almost always busy, or it began the operations
 * of an open loop noticeably late. If so, `why` gets the warning.
 */
enum { BENCH_WHY_BYTES = 256 };
bool bench_generator_limits(const struct bench_result *result, char why[BENCH_WHY_BYTES]);

/** Print the progress line for one second, without a newline, truncated to `room_columns`. */
void bench_progress_line(const struct load_window *window, uint64_t second, unsigned room_columns, FILE *to);

#endif
