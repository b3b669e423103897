/*
 * The environment for learning agents (docs/research/learning.md): tenants that share the hosts of a study. Each has a
 * pool, a changing load and a latency limit, and chooses a code and a deadline for every step.
 */
#ifndef LAB_SIMULATOR_TENANTS_H
#define LAB_SIMULATOR_TENANTS_H

#include "client/cli/program.h"
#include "core/base/histogram.h"
#include "core/text/why.h"
#include "sim/study/study.h"

extern const struct command command_env;

#define TENANTS_STEP_NS UINT64_C(200000000)

enum {
    TENANT_COUNT_MAX = STUDY_LOAD_MAX,
    TENANT_CODE_MAX = 16,
    TENANT_PHASE_MAX = 16,
    TENANT_NAME_BYTES_MAX = 31,
    TENANTS_LINE_BYTES_MAX = 4096,
};

enum tenant_deadline { DEADLINE_NONE, DEADLINE_LIMIT, DEADLINE_HALF, DEADLINE_COUNT };

enum tenant_feature {
    FEATURE_P99, /* divided by the limit */
    FEATURE_RATE,
    FEATURE_READS,
    FEATURE_VALUE_BYTES,
    FEATURE_CODE,
    FEATURE_DEADLINE,
    FEATURE_CHANGING,
    FEATURE_COUNT,
};

struct tenant_action {
    unsigned code; /* position in the file's list */
    enum tenant_deadline deadline;
};

/** One of the loads that a tenant has in turn. */
struct tenant_phase {
    uint64_t duration_ns; /* on average */
    unsigned rate_hz;
    unsigned read_percent;
    uint64_t value_bytes;
    bool has_advice; /* it is computed at its first use */
    unsigned advised_code;
};

struct tenant {
    /* From the file. */
    char name[TENANT_NAME_BYTES_MAX + 1];
    uint64_t limit_ns;
    unsigned key_count;
    unsigned phase_count;
    struct tenant_phase phases[TENANT_PHASE_MAX];

    /* During an episode. */
    struct random_source random;
    unsigned phase;
    uint64_t phase_left_ns;
    struct tenant_action action; /* its code is the one that the pool has, or is changing to */
    struct histogram episode_latency_ns;
    double episode_p99; /* divided by the limit */

    /* Of the last step. An operation that is overdue at its end counts as late, even if it has not ended. */
    struct histogram latency_ns;
    uint64_t op_count;
    uint64_t on_time_count;
    double stored; /* bytes for each byte of value; during a change, of both codes */
    double reward;
    double features[FEATURE_COUNT];
};

struct tenants {
    bool skips_advice;

    /* From the file. */
    unsigned step_count_max;
    double storage_weight;
    unsigned code_count;
    struct code codes[TENANT_CODE_MAX];
    struct study_options cluster;
    unsigned count;
    struct tenant at[TENANT_COUNT_MAX];

    /* During an episode. */
    struct study *study; /* NULL: there is none */
    unsigned step_count;
    bool is_truncated;
    uint64_t op_count;
    struct study_options loads[TENANT_COUNT_MAX];
    struct study_report reports[TENANT_COUNT_MAX];
};

/** Read the file into a zeroed struct. AREG_EINVAL: `why` is "FILE:LINE: sentence". */
enum areg_error tenants_read(struct tenants *tenants, const char *path, char why[WHY_TEXT_BYTES]) MUST_USE;
/** AREG_EINVAL, with the names that exist. */
enum areg_error tenants_find(const struct tenants *tenants, const char *name, unsigned *index,
                             char why[WHY_TEXT_BYTES]) MUST_USE;

/** What a line of input asks for: a new episode, or a step. */
struct tenants_order {
    bool is_reset;
    uint64_t seed;
    struct tenant_action actions[TENANT_COUNT_MAX]; /* a tenant that is not named keeps its action */
};
/** AREG_EINVAL, with a message in UTF-8. */
enum areg_error tenants_parse_line(const struct tenants *tenants, const char *line, size_t line_bytes,
                                   struct tenants_order *order, char why[WHY_TEXT_BYTES]) MUST_USE;

/* These three return AREG_ECORRUPT if a check of the simulator has failed. There is no episode then. */

/** End the episode, if there is one, and check its history. */
enum areg_error tenants_end(struct tenants *tenants, char why[WHY_TEXT_BYTES]) MUST_USE;
/** End the episode, and begin another one. */
enum areg_error tenants_reset(struct tenants *tenants, uint64_t seed, char why[WHY_TEXT_BYTES]) MUST_USE;
/** One step of an episode that is not truncated. The code of an action is ignored while its pool is changing. */
enum areg_error tenants_step(struct tenants *tenants, const struct tenant_action *actions,
                             char why[WHY_TEXT_BYTES]) MUST_USE;

/** The advisor's code for a tenant's present load, as if it were alone, with the limit as the deadline. */
struct tenant_action tenants_advise(struct tenants *tenants, unsigned index);

#endif
