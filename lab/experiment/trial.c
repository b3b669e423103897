#include "lab/experiment/trial.h"

#include "core/base/check.h"
#include "core/base/time_units.h"

#include <stdlib.h>
#include <string.h>

bool trial_is_transacting(const struct trial *trial)
{
    return strcmp(trial->functions, "transactions") == 0;
}

bool trial_runs_chains(const struct trial *trial)
{
    return strcmp(trial->functions, "chains") == 0;
}

bool trial_has_objects(const struct trial *trial)
{
    return trial_pool_kind(trial) == POOL_OBJECTS;
}

enum pool_kind trial_pool_kind(const struct trial *trial)
{
    enum pool_kind kind = POOL_OBJECTS;
    while (kind > POOL_PLAIN && strcmp(trial->pool, pool_kind_name(kind)) != 0)
        kind--;
    return kind;
}

struct load_options trial_load_options(const struct trial *trial)
{
    enum { OP_TIMEOUT_MS = 10000 };
    struct load_options options = {
        .key_files = {.secret = "", .values = ""}, /* whatever the environment says */
        .pool = "",
        .has_objects = trial_has_objects(trial),
        .tag_count = trial->log_count > 0 ? trial->tag_count : 0,
        .owns_cluster = true,
        .reader_count = trial->reader_count,
        .writer_count = trial->writer_count,
        .mixed_count = trial->mixed_count,
        .read_percent = trial->read_percent,
        .is_updating = trial->is_updating,
        .runs_functions = trial->functions[0] != 0,
        .is_transacting = trial_is_transacting(trial) || trial->is_transferring,
        .crash_percent = trial->crash_percent,
        .value_bytes_min = trial->value_bytes,
        .value_bytes_max = trial->value_bytes,
        .depth = trial->depth,
        .duration_ns = trial->duration_ns,
        .op_count_max = trial->op_count_max,
        .rate_hz = trial->rate_hz,
        .timeout_ms = OP_TIMEOUT_MS,
        .fills_first = true,
        .due_ns = trial->due_ns,
        .hides_due = trial->hides_due,
        .shift = trial->shift,
        .runs_chains = trial_runs_chains(trial),
        .cache_bytes = strcmp(trial->cache, "none") == 0 ? 0 : trial->cache_bytes,
        .sessions = strcmp(trial->cache, "session") == 0 ? LOAD_SESSIONS
                    : strcmp(trial->cache, "age") == 0   ? LOAD_FRESH_SESSIONS
                                                         : LOAD_NO_SESSIONS,
        .max_age_ms = (uint32_t)(trial->max_age_ns / 1000000),
    };
    CHECK(key_choice_parse(trial->distribution, trial->key_count, &options.keys) == AREG_OK);
    return options;
}

unsigned trial_load_count(const struct trial *trial)
{
    return trial->group_count > 0 ? trial->group_count : 1;
}

uint64_t trial_window_ns(const struct trial *trial)
{
    enum { WINDOW_AIM = 200 };
    static const unsigned steps[] = {1, 2, 5};
    if (trial->window_ns > 0)
        return trial->window_ns;
    if (trial->duration_ns == UINT64_MAX)
        return UINT64_C(100) * MS;
    for (uint64_t unit_ns = MS;; unit_ns *= 10)
        for (unsigned i = 0; i < 3; i++)
            if (steps[i] * unit_ns * WINDOW_AIM >= trial->duration_ns)
                return steps[i] * unit_ns;
}

void measurement_fini(struct measurement *result)
{
    free(result->windows);
    result->windows = NULL;
    result->window_count = 0;
}
