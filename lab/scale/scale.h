/*
 * Experiments too large for the simulator: a thousand hosts, thousands of shards, a hundred thousand clients. They run
 * a model of the engines (reconfig/plan/latency.h) in virtual time, with the real placement algorithm
 * (reconfig/placement/placement.h).
 *
 * Each study answers one question:
 *   balance     how evenly slots, storage and load are spread over the hosts
 *   movement    how much data moves when hosts join, leave or grow, compared with the minimum
 *   recovery    how long it takes to rebuild lost hosts
 *   slow-hosts  the latency of operations while some hosts are slow
 *   simulator   the accuracy of the model, and the cost of simulating
 *
 * Equal options give equal results, except for measurements of real time and memory, which have a separate table.
 */
#ifndef LAB_SCALE_SCALE_H
#define LAB_SCALE_SCALE_H

#include "core/cluster/config.h"
#include "core/text/why.h"

#include <stddef.h>
#include <stdio.h>

enum {
    SCALE_WORD_BYTES = 32,
    SCALE_HOST_MAX = 4000, /* PLACEMENT_HOST_COUNT_MAX, minus room for added hosts */
    SCALE_SHARD_MAX = 1 << 16,
    SCALE_CLIENT_MAX = 1000 * 1000,
    SCALE_KEY_MAX = 10 * 1000 * 1000,
    SCALE_COLUMN_MAX = 32,
    SCALE_ROW_MAX = 64,
    SCALE_CELL_BYTES = 32,
    SCALE_CHECK_MAX = 8,
    SCALE_DETAIL_BYTES = 200,
};

struct scale_options {
    char study[SCALE_WORD_BYTES];
    uint64_t seed;

    unsigned host_count;
    unsigned rack_count; /* 0: no host is in a rack */
    unsigned shard_count;
    struct code code;
    /* "settled": reconfig/placement/placement.h. "hashed": weighted rendezvous hashing alone. "groups": each shard on
     * one fixed group of n hosts, as in pools. */
    char placement[SCALE_WORD_BYTES];
    uint64_t key_count;
    size_t value_bytes;
    char distribution[SCALE_WORD_BYTES]; /* as for --dist */
    uint64_t client_count;
    uint64_t rate_hz; /* operations a second, of all clients together */
    unsigned read_percent;
    uint64_t duration_ns;

    char change[SCALE_WORD_BYTES];   /* "add 10", "lose 1", "lose-racks 1", "grow 100": doubles their weights */
    size_t host_bytes;               /* bytes of fragments on each host before the failure */
    uint64_t background_bytes_per_s; /* each host's rate limit for rebuilding, in each direction */

    unsigned slow_per_mille;
    unsigned slow_factor; /* factor on the service times of slow hosts */

    uint64_t delay_min_ns; /* of a message, one way */
    uint64_t delay_max_ns;
    uint64_t link_bytes_per_s;
    uint64_t processing_ns; /* of a host, for each request */
    uint64_t commit_min_ns; /* the fixed cost of a commit, whatever its size */
    uint64_t commit_max_ns;
    uint64_t disk_bytes_per_s;
};

struct scale_check {
    const char *name;
    bool passed;
    double measured;
    double bound;
    char detail[SCALE_DETAIL_BYTES];
};

struct scale_table {
    const char *const *columns; /* their names, ending with a NULL */
    unsigned row_count;
    char cells[SCALE_ROW_MAX][SCALE_COLUMN_MAX][SCALE_CELL_BYTES];
};

struct scale_result {
    struct scale_table points; /* the columns depend on the study */
    struct scale_table limits; /* only in the study "simulator": real time and memory, not reproducible */
    unsigned check_count;
    struct scale_check checks[SCALE_CHECK_MAX];
};

/** The defaults: 1,000 hosts with the hardware figures of sim/study/study.h. */
void scale_defaults(struct scale_options *options);
/** Check the options; AREG_EINVAL with a message. */
enum areg_error scale_validate(const struct scale_options *options, char why[WHY_TEXT_BYTES]) MUST_USE;
/** The column names of a study's table, ending with a NULL, and its number of rows. */
const char *const *scale_columns(const struct scale_options *options);
unsigned scale_row_count(const struct scale_options *options);
/** Run a study with validated options. AREG_ENOMEM; AREG_EIO if a child process of the study "simulator" failed. */
enum areg_error scale_run(const struct scale_options *options, struct scale_result *result) MUST_USE;

/** Rows as lines of a CSV file, each with `prefix` before it ("3,0,"; or nothing). */
void scale_print_head(const char *const *columns, FILE *to);
void scale_print_rows(const struct scale_table *table, const char *prefix, FILE *to);

#endif
