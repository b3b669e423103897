#include "lab/experiment/settings.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cluster/cluster.h"
#include "core/text/suggest.h"
#include "core/text/units.h"
#include "lab/experiment/events.h"
#include "sim/study/study.h"

#include <inttypes.h>
#include <limits.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#define WORKLOAD "workload."
#define GROUPS "groups."

enum setting_kind {
    SETTING_UNSIGNED, /* unsigned */
    SETTING_COUNT,    /* uint64_t */
    SETTING_BYTES,    /* size_t */
    SETTING_DURATION, /* uint64_t, in nanoseconds */
    SETTING_RATE,     /* uint64_t, in bytes a second; "none" is 0 */
    SETTING_SWITCH,   /* bool */
    SETTING_CODE,     /* struct code */
    SETTING_TEXT,     /* char[TRIAL_NAME_BYTES] */
};

struct setting {
    const char *name;
    enum setting_kind kind;
    size_t offset; /* in struct trial */
    uint64_t min;
    uint64_t max;
};

/* Limits of a run and of one message's delay, so that adding them to a clock cannot overflow. */
static const uint64_t RUN_NS_MAX = 86400 * SECOND;
static const uint64_t DELAY_NS_MAX = 10 * SECOND;

#define AT(field) offsetof(struct trial, field)

static const struct setting settings[] = {
    {"cluster.code", SETTING_CODE, AT(code), 0, 0},
    {"cluster.delta", SETTING_UNSIGNED, AT(delta), 0, DELTA_MAX},
    {"cluster.pool", SETTING_TEXT, AT(pool), 0, 0},
    {"cluster.shards", SETTING_UNSIGNED, AT(shard_count), 1, SHARD_COUNT_MAX},
    {"cluster.hosts", SETTING_UNSIGNED, AT(host_count), 1, TRIAL_HOST_MAX},
    {"cluster.spread", SETTING_SWITCH, AT(is_spread), 0, 0},
    {"cluster.secure", SETTING_SWITCH, AT(is_secure), 0, 0},
    {"cluster.disk", SETTING_RATE, AT(disk_bytes_per_s), 1000, UINT64_C(1) << 40},
    {"cluster.slow_disk", SETTING_DURATION, AT(slow_disk_ns), 0, DELAY_NS_MAX},
    {"cluster.sync", SETTING_SWITCH, AT(syncs), 0, 0},
    {"cluster.delay", SETTING_DURATION, AT(delay_min_ns), 0, DELAY_NS_MAX},
    {"cluster.delay_max", SETTING_DURATION, AT(delay_max_ns), 0, DELAY_NS_MAX},
    {"cluster.bandwidth", SETTING_RATE, AT(bandwidth_bytes_per_s), 1000, UINT64_C(1) << 40},
    {"cluster.processing", SETTING_DURATION, AT(processing_ns), 0, SECOND},
    {"workload.readers", SETTING_UNSIGNED, AT(reader_count), 0, LOAD_CLIENT_COUNT_MAX},
    {"workload.writers", SETTING_UNSIGNED, AT(writer_count), 0, LOAD_CLIENT_COUNT_MAX},
    {"workload.mixed", SETTING_UNSIGNED, AT(mixed_count), 0, LOAD_CLIENT_COUNT_MAX},
    {"workload.reads", SETTING_UNSIGNED, AT(read_percent), 0, 100},
    {"workload.depth", SETTING_UNSIGNED, AT(depth), 1, LOAD_DEPTH_MAX},
    {"workload.keys", SETTING_COUNT, AT(key_count), 1, 1 << 20},
    {"workload.logs", SETTING_COUNT, AT(log_count), 0, 1 << 20},
    {"workload.tags", SETTING_COUNT, AT(tag_count), 1, LOAD_TAG_COUNT_MAX},
    {"workload.value", SETTING_BYTES, AT(value_bytes), 1, AREG_OBJECT_BYTES_MAX},
    {"workload.dist", SETTING_TEXT, AT(distribution), 0, 0},
    {"workload.rate", SETTING_COUNT, AT(rate_hz), 0, 10000000},
    {"workload.run", SETTING_DURATION, AT(duration_ns), 1000000, RUN_NS_MAX},
    {"workload.ops", SETTING_COUNT, AT(op_count_max), 0, UINT64_C(1) << 40},
    {"workload.functions", SETTING_TEXT, AT(functions), 0, 0},
    {"workload.crashes", SETTING_UNSIGNED, AT(crash_percent), 0, 100},
    {"workload.updates", SETTING_SWITCH, AT(is_updating), 0, 0},
    {"workload.transfers", SETTING_SWITCH, AT(is_transferring), 0, 0},
    {"workload.due", SETTING_DURATION, AT(due_ns), 0, LOAD_DUE_NS_MAX},
    {"workload.hides_due", SETTING_SWITCH, AT(hides_due), 0, 0},
    {"workload.cache", SETTING_TEXT, AT(cache), 0, 0},
    {"workload.cache_size", SETTING_BYTES, AT(cache_bytes), 1, UINT64_C(1) << 40},
    {"workload.max_age", SETTING_DURATION, AT(max_age_ns), 0, LOAD_MAX_AGE_NS_MAX},
    {"workload.shift_at", SETTING_DURATION, AT(shift.begin_ns), 0, RUN_NS_MAX},
    {"workload.shift_for", SETTING_DURATION, AT(shift.duration_ns), 0, RUN_NS_MAX},
    {"workload.shift_rate", SETTING_COUNT, AT(shift.rate_hz), 1, 10000000},
    {"workload.shift_reads", SETTING_UNSIGNED, AT(shift.read_percent), 0, 100},
    {"workload.shift_value", SETTING_BYTES, AT(shift.value_bytes), LOAD_ACCOUNT_BYTES, AREG_VALUE_BYTES_MAX},
    {"scale.study", SETTING_TEXT, AT(scale.study), 0, 0},
    {"scale.hosts", SETTING_UNSIGNED, AT(scale.host_count), 1, SCALE_HOST_MAX},
    {"scale.racks", SETTING_UNSIGNED, AT(scale.rack_count), 0, SCALE_HOST_MAX},
    {"scale.shards", SETTING_UNSIGNED, AT(scale.shard_count), 1, SCALE_SHARD_MAX},
    {"scale.code", SETTING_CODE, AT(scale.code), 0, 0},
    {"scale.placement", SETTING_TEXT, AT(scale.placement), 0, 0},
    {"scale.keys", SETTING_COUNT, AT(scale.key_count), 1, SCALE_KEY_MAX},
    {"scale.value", SETTING_BYTES, AT(scale.value_bytes), 1, AREG_VALUE_BYTES_MAX},
    {"scale.dist", SETTING_TEXT, AT(scale.distribution), 0, 0},
    {"scale.clients", SETTING_COUNT, AT(scale.client_count), 1, SCALE_CLIENT_MAX},
    {"scale.rate", SETTING_COUNT, AT(scale.rate_hz), 1, 10000000},
    {"scale.reads", SETTING_UNSIGNED, AT(scale.read_percent), 0, 100},
    {"scale.run", SETTING_DURATION, AT(scale.duration_ns), 1000000, UINT64_C(3600) * SECOND},
    {"scale.change", SETTING_TEXT, AT(scale.change), 0, 0},
    {"scale.host_bytes", SETTING_BYTES, AT(scale.host_bytes), 1 << 20, UINT64_C(1) << 50},
    {"scale.background", SETTING_RATE, AT(scale.background_bytes_per_s), 1000, UINT64_C(1) << 40},
    {"scale.slow_per_mille", SETTING_UNSIGNED, AT(scale.slow_per_mille), 0, 1000},
    {"scale.slow_factor", SETTING_UNSIGNED, AT(scale.slow_factor), 1, 1000000},
    {"switched_off", SETTING_TEXT, AT(switched_off), 0, 0},
    {"window", SETTING_DURATION, AT(window_ns), 1000000, UINT64_C(3600) * SECOND},
    {"events", SETTING_UNSIGNED, AT(event_count), 0, TRIAL_EVENT_MAX},
};

#define SETTING_COUNT_NOW (sizeof settings / sizeof settings[0])
static_assert(SETTING_COUNT_NOW < SETTING_COUNT_MAX, "lists of names end with a NULL");

void settings_defaults(struct trial *trial)
{
    *trial = (struct trial){
        .delta = 8,
        .pool = "plain",
        .shard_count = 1,
        .syncs = true,
        .delay_max_ns = UINT64_MAX, /* the same as cluster.delay */
        .read_percent = 50,
        .shift = {.read_percent = UINT_MAX}, /* the same as workload.reads */
        .cache = "none",
        .cache_bytes = 64 << 20,
        .max_age_ns = SECOND,
        .depth = 1,
        .key_count = 64,
        .tag_count = 1,
        .value_bytes = 64 << 10,
        .processing_ns = STUDY_PROCESSING_NS,
        .distribution = "uniform",
        .duration_ns = UINT64_MAX, /* two seconds, unless workload.ops is set */
        .op_count_max = UINT64_MAX,
        .event_count = TRIAL_EVENT_MAX, /* all events of the file */
    };
    CHECK(code_parse("rs:5,3", &trial->code) == AREG_OK);
    scale_defaults(&trial->scale);
}

/* ---------------------------------------------------------------- one setting */

static const struct setting *find(const char *name)
{
    for (unsigned i = 0; i < SETTING_COUNT_NOW; i++)
        if (strcmp(settings[i].name, name) == 0)
            return &settings[i];
    return NULL;
}

const char *setting_outside_group(const char *name, char text[SETTING_NAME_BYTES])
{
    const char *dot = strncmp(name, GROUPS, strlen(GROUPS)) == 0 ? strchr(name + strlen(GROUPS), '.') : NULL;
    if (!dot)
        return name;
    snprintf(text, SETTING_NAME_BYTES, WORKLOAD "%s", dot + 1);
    return text;
}

bool setting_exists(const char *name)
{
    char text[SETTING_NAME_BYTES];
    return find(setting_outside_group(name, text)) != NULL;
}

const char *const *settings_in(const char *prefix, const char *names[SETTING_COUNT_MAX])
{
    unsigned count = 0;
    for (unsigned i = 0; i < SETTING_COUNT_NOW; i++)
        if (strncmp(settings[i].name, prefix, strlen(prefix)) == 0)
            names[count++] = settings[i].name + strlen(prefix);
    names[count] = NULL;
    return names;
}

static enum areg_error blame(const struct setting *setting, const char *takes, const char *text,
                             char why[WHY_TEXT_BYTES])
{
    return why_fail(why, AREG_EINVAL, "%s must be %s, not \"%.64s\"", setting->name, takes, text);
}

/* "100 MiB/s", or none. */
static enum areg_error parse_rate(const char *text, uint64_t *bytes_per_s)
{
    *bytes_per_s = 0;
    if (strcmp(text, "none") == 0)
        return AREG_OK;
    return strstr(text, "/s") ? units_parse_rate(text, bytes_per_s) : AREG_EINVAL;
}

static enum areg_error parse_number(const struct setting *setting, const char *text, uint64_t *number)
{
    switch (setting->kind) {
    case SETTING_BYTES:
        return units_parse_bytes(text, number);
    case SETTING_DURATION:
        return units_parse_duration(text, number);
    case SETTING_RATE:
        return parse_rate(text, number);
    default:
        return units_parse_count(text, number);
    }
}

/* Describe the valid values of a numeric setting, for error messages. */
static void print_range(const struct setting *setting, char range[WHY_TEXT_BYTES / 2])
{
    char min[UNITS_TEXT_BYTES];
    char max[UNITS_TEXT_BYTES];
    switch (setting->kind) {
    case SETTING_BYTES:
        snprintf(range, WHY_TEXT_BYTES / 2, "a size from %s to %s", units_print_bytes(setting->min, min),
                 units_print_bytes(setting->max, max));
        break;
    case SETTING_DURATION:
        snprintf(range, WHY_TEXT_BYTES / 2, "a time with a unit from %s to %s",
                 setting->min ? units_print_duration(setting->min, min) : "0", units_print_duration(setting->max, max));
        break;
    case SETTING_RATE:
        snprintf(range, WHY_TEXT_BYTES / 2, "a rate like \"100 MiB/s\", or \"none\"");
        break;
    default:
        snprintf(range, WHY_TEXT_BYTES / 2, "a whole number from %" PRIu64 " to %" PRIu64, setting->min, setting->max);
    }
}

static void store_number(const struct setting *setting, struct trial *trial, uint64_t number)
{
    char *at = (char *)trial + setting->offset;
    if (setting->kind == SETTING_UNSIGNED)
        memcpy(at, &(unsigned){(unsigned)number}, sizeof(unsigned));
    else if (setting->kind == SETTING_BYTES)
        memcpy(at, &(size_t){(size_t)number}, sizeof(size_t));
    else
        memcpy(at, &number, sizeof number);
}

static enum areg_error apply_number(const struct setting *setting, struct trial *trial, const char *text,
                                    char why[WHY_TEXT_BYTES])
{
    uint64_t number;
    const bool is_none = setting->kind == SETTING_RATE && strcmp(text, "none") == 0;
    if (parse_number(setting, text, &number) != AREG_OK ||
        (!is_none && (number < setting->min || number > setting->max))) {
        char range[WHY_TEXT_BYTES / 2];
        print_range(setting, range);
        return blame(setting, range, text, why);
    }
    store_number(setting, trial, number);
    return AREG_OK;
}

static enum areg_error apply(struct trial *trial, const char *name, const char *text, char why[WHY_TEXT_BYTES])
{
    const struct setting *setting = find(name);
    if (!setting) {
        const char *names[SETTING_COUNT_MAX];
        return why_fail(why, AREG_ENOTFOUND, "unknown setting \"%.64s\"%s", name,
                        text_hint(name, settings_in("", names)).text);
    }
    char *at = (char *)trial + setting->offset;
    switch (setting->kind) {
    case SETTING_SWITCH:
        if (strcmp(text, "true") != 0 && strcmp(text, "false") != 0)
            return blame(setting, "true or false", text, why);
        *(bool *)at = strcmp(text, "true") == 0;
        return AREG_OK;
    case SETTING_CODE: {
        struct code code;
        if (code_parse(text, &code) != AREG_OK)
            return blame(setting, CODE_FORMS, text, why);
        memcpy(at, &code, sizeof code);
        return AREG_OK;
    }
    case SETTING_TEXT:
        if (strlen(text) >= TRIAL_NAME_BYTES)
            return blame(setting, "shorter", text, why);
        snprintf(at, TRIAL_NAME_BYTES, "%s", text);
        return AREG_OK;
    default:
        return apply_number(setting, trial, text, why);
    }
}

/* ---------------------------------------------------------------- groups */

enum areg_error setting_apply(struct trial *trial, const char *name, const char *text, char why[WHY_TEXT_BYTES])
{
    char outside[SETTING_NAME_BYTES];
    if (setting_outside_group(name, outside) == name)
        return apply(trial, name, text, why);
    const char *group_name = name + strlen(GROUPS);
    const size_t name_bytes = strcspn(group_name, ".");
    struct trial_group *group = trial->groups;
    const struct trial_group *end = group + trial->group_count;
    while (group < end && (strlen(group->name) != name_bytes || memcmp(group->name, group_name, name_bytes) != 0))
        group++;
    if (group == end)
        return why_fail(why, AREG_ENOTFOUND, "the file has no group \"%.*s\"", (int)name_bytes, group_name);
    if (strcmp(outside, WORKLOAD "run") == 0)
        return why_fail(why, AREG_EINVAL, "all groups run for the same time: set workload.run");
    struct trial scratch = *trial;
    const enum areg_error error = apply(&scratch, outside, text, why);
    if (error)
        return error;
    const char *names[SETTING_COUNT_MAX];
    const int position = text_find(outside + strlen(WORKLOAD), settings_in(WORKLOAD, names));
    CHECK(position >= 0 && position < TRIAL_GROUP_SETTING_MAX);
    if (!text[0] || strlen(text) >= TRIAL_NAME_BYTES)
        return why_fail(why, AREG_EINVAL, "%.64s must have 1 to %d characters", name, TRIAL_NAME_BYTES - 1);
    snprintf(group->values[position], TRIAL_NAME_BYTES, "%s", text);
    return AREG_OK;
}

void settings_enter_group(struct trial *trial, unsigned index)
{
    const struct trial_group *group = &trial->groups[index];
    const char *names[SETTING_COUNT_MAX];
    settings_in(WORKLOAD, names);
    memcpy(trial->group, group->name, sizeof trial->group);
    for (unsigned i = 0; names[i]; i++) {
        char name[SETTING_NAME_BYTES];
        char why[WHY_TEXT_BYTES];
        snprintf(name, sizeof name, WORKLOAD "%s", names[i]);
        if (group->values[i][0])
            CHECK(apply(trial, name, group->values[i], why) == AREG_OK);
    }
}

/* ---------------------------------------------------------------- consistency */

static enum areg_error validate_pool(const struct trial *trial, char why[WHY_TEXT_BYTES])
{
    const enum pool_kind kind = trial_pool_kind(trial);
    char code[CODE_TEXT_BYTES];
    if (strcmp(trial->pool, pool_kind_name(kind)) != 0)
        return why_fail(why, AREG_EINVAL,
                        "cluster.pool must be plain, decided or transactional, or objects, not \"%s\"", trial->pool);
    if (kind >= POOL_DECIDED && !code_can_decide(trial->code))
        return why_fail(why, AREG_EINVAL, "%s %s pool needs a repl, rs or ec code, not %s",
                        trial_has_objects(trial) ? "an" : "a", trial_has_objects(trial) ? "object" : trial->pool,
                        code_print(trial->code, code));
    if (trial->backend != EXPERIMENT_LOCAL && (trial->is_spread || trial->is_secure))
        return why_fail(why, AREG_EINVAL, "cluster.spread and cluster.secure need backend = \"local\"");
    return AREG_OK;
}

static enum areg_error validate_objects(const struct trial *trial, char why[WHY_TEXT_BYTES])
{
    if (!trial_has_objects(trial))
        return trial->value_bytes <= AREG_VALUE_BYTES_MAX
                   ? AREG_OK
                   : why_fail(why, AREG_EINVAL,
                              "workload.value must be a size from 1 B to 16 MiB, unless cluster.pool = \"objects\"");
    if (trial->backend != EXPERIMENT_LOCAL)
        return why_fail(why, AREG_EINVAL, "an object pool needs backend = \"local\"");
    if (trial->is_updating || trial->is_transferring || trial->functions[0] || strcmp(trial->cache, "none") != 0)
        return why_fail(why, AREG_EINVAL, "objects have no workload.updates, transfers, functions or cache");
    return AREG_OK;
}

static enum areg_error settle_logs(struct trial *trial, char why[WHY_TEXT_BYTES])
{
    if (trial->log_count == 0)
        return trial->tag_count > 1 ? why_fail(why, AREG_EINVAL, "workload.tags needs workload.logs") : AREG_OK;
    trial->key_count = trial->log_count;
    if (trial->backend != EXPERIMENT_LOCAL || trial_pool_kind(trial) == POOL_PLAIN || trial_has_objects(trial))
        return why_fail(why, AREG_EINVAL, "logs need backend = \"local\" and cluster.pool = \"transactional\"");
    if (trial->is_updating || trial->is_transferring || trial->functions[0] || strcmp(trial->cache, "none") != 0)
        return why_fail(why, AREG_EINVAL, "logs have no workload.updates, transfers, functions or cache");
    return AREG_OK;
}

static enum areg_error validate_cache(const struct trial *trial, char why[WHY_TEXT_BYTES])
{
    static const char *const names[] = {"none", "checked", "age", "session", NULL};
    const int found = text_find(trial->cache, names);
    if (found < 0)
        return why_fail(why, AREG_EINVAL, "workload.cache must be none, checked, age or session, not \"%s\"",
                        trial->cache);
    if (found > 0 && trial->backend != EXPERIMENT_LOCAL)
        return why_fail(why, AREG_EINVAL, "workload.cache needs backend = \"local\"");
    if (found > 1 && !trial_runs_chains(trial))
        return why_fail(why, AREG_EINVAL, "the cache \"%s\" needs workload.functions = \"chains\"", trial->cache);
    return AREG_OK;
}

static enum areg_error validate_chains(const struct trial *trial, char why[WHY_TEXT_BYTES])
{
    if (trial->backend != EXPERIMENT_LOCAL)
        return why_fail(why, AREG_EINVAL, "functions need backend = \"local\"");
    if (trial->depth > 1 || trial->rate_hz > 0 || trial->crash_percent > 0)
        return why_fail(why, AREG_EINVAL, "chains need clients of depth 1, without a rate and without crashes");
    if (trial->key_count > LOAD_CHAIN_KEY_MAX || trial->value_bytes < (trial->key_count + 1) * LOAD_CHAIN_BYTES_PER_KEY)
        return why_fail(why, AREG_EINVAL, "chains need at most %d keys, and values of %d B for each key and once more",
                        LOAD_CHAIN_KEY_MAX, LOAD_CHAIN_BYTES_PER_KEY);
    return AREG_OK;
}

static enum areg_error validate_functions(const struct trial *trial, char why[WHY_TEXT_BYTES])
{
    if (trial_runs_chains(trial))
        return validate_chains(trial, why);
    if (!trial->functions[0])
        return trial->crash_percent > 0 ? why_fail(why, AREG_EINVAL, "workload.crashes needs workload.functions")
                                        : AREG_OK;
    if (!trial_is_transacting(trial) && strcmp(trial->functions, "single") != 0)
        return why_fail(why, AREG_EINVAL, "workload.functions must be none, single, transactions or chains, not \"%s\"",
                        trial->functions);
    if (trial->backend != EXPERIMENT_LOCAL)
        return why_fail(why, AREG_EINVAL, "functions need backend = \"local\"");
    if (trial_is_transacting(trial) && trial_pool_kind(trial) != POOL_TRANSACTIONAL)
        return why_fail(why, AREG_EINVAL, "transactions need cluster.pool = \"transactional\"");
    if (trial->reader_count + trial->mixed_count > 0 || trial->depth > 1 || trial->rate_hz > 0)
        return why_fail(why, AREG_EINVAL, "functions need only writers, of depth 1 and without a rate");
    /* A transaction holds the old and the new values of two keys. */
    const unsigned value_bytes_max = AREG_TXN_BYTES_MAX / 8;
    if (trial->key_count < LOAD_REQUEST_KEY_COUNT || trial->value_bytes < LOAD_REQUEST_VALUE_BYTES_MIN ||
        trial->value_bytes > value_bytes_max)
        return why_fail(why, AREG_EINVAL, "functions need at least %d keys, and values from %d B to %u KiB",
                        LOAD_REQUEST_KEY_COUNT, LOAD_REQUEST_VALUE_BYTES_MIN, value_bytes_max >> 10);
    return AREG_OK;
}

static enum areg_error validate_operations(const struct trial *trial, char why[WHY_TEXT_BYTES])
{
    if (trial->is_updating + trial->is_transferring + (trial->functions[0] != 0) > 1)
        return why_fail(why, AREG_EINVAL, "choose one of workload.updates, transfers and functions");
    if (trial->functions[0] && trial->due_ns > 0)
        return why_fail(why, AREG_EINVAL, "functions have no deadlines: remove workload.due");
    if (!trial->is_transferring)
        return AREG_OK;
    if (trial->backend != EXPERIMENT_LOCAL || trial_pool_kind(trial) != POOL_TRANSACTIONAL)
        return why_fail(why, AREG_EINVAL, "transfers need backend = \"local\" and cluster.pool = \"transactional\"");
    if (trial->key_count < 2 || trial->value_bytes < LOAD_ACCOUNT_BYTES ||
        u64_max(trial->value_bytes, trial->shift.value_bytes) > AREG_TXN_BYTES_MAX / 4)
        return why_fail(why, AREG_EINVAL, "transfers need at least 2 keys, and values from %d B to 1 MiB",
                        LOAD_ACCOUNT_BYTES);
    return AREG_OK;
}

/* A shift keeps the settings that it does not name. */
static enum areg_error settle_shift(struct trial *trial, char why[WHY_TEXT_BYTES])
{
    struct load_shift *shift = &trial->shift;
    if (shift->read_percent == UINT_MAX)
        shift->read_percent = trial->read_percent;
    if (shift->rate_hz == 0)
        shift->rate_hz = trial->rate_hz;
    if (shift->value_bytes == 0)
        shift->value_bytes = trial->value_bytes;
    if (shift->duration_ns == 0)
        return AREG_OK;
    if (trial->backend != EXPERIMENT_LOCAL || trial->functions[0])
        return why_fail(why, AREG_EINVAL, "a shift needs backend = \"local\", and a load without functions");
    if (shift->rate_hz > 0 && trial->rate_hz == 0)
        return why_fail(why, AREG_EINVAL, "workload.shift_rate needs workload.rate");
    if (shift->begin_ns >= trial->duration_ns)
        return why_fail(why, AREG_EINVAL, "workload.shift_at must be before the end of workload.run");
    return AREG_OK;
}

static enum areg_error validate_load(const struct trial *trial, char why[WHY_TEXT_BYTES])
{
    const unsigned client_count = trial->reader_count + trial->writer_count + trial->mixed_count;
    struct key_choice keys;
    if (client_count == 0 || client_count > LOAD_CLIENT_COUNT_MAX)
        return why_fail(why, AREG_EINVAL,
                        "there are %u readers, writers and mixed clients together; 1 to %d are needed", client_count,
                        LOAD_CLIENT_COUNT_MAX);
    if (key_choice_parse(trial->distribution, trial->key_count, &keys) != AREG_OK)
        return why_fail(why, AREG_EINVAL, "workload.dist must be uniform, in-turn or " KEY_ZIPF_FORM ", not \"%s\"",
                        trial->distribution);
    return validate_functions(trial, why);
}

static enum areg_error validate_events(const struct trial *trial, char why[WHY_TEXT_BYTES])
{
    for (unsigned i = 0; i < trial->event_count; i++)
        if (trial->events[i].kind != STUDY_RECONFIGURE && event_host_number(trial->events[i].host) > trial->host_count)
            return why_fail(why, AREG_EINVAL, "event %u names host %s, but there are only %u hosts", i + 1,
                            trial->events[i].host, trial->host_count);
    for (unsigned i = 0; i < trial->event_count; i++) {
        const struct trial_event *event = &trial->events[i];
        if (i > 0 && event->at_ns < event[-1].at_ns)
            return why_fail(why, AREG_EINVAL, "event %u is earlier than the event before it; sort events by time",
                            i + 1);
        if (event->at_ns >= trial->duration_ns) {
            char at[UNITS_TEXT_BYTES];
            char end[UNITS_TEXT_BYTES];
            return why_fail(why, AREG_EINVAL, "event %u is at %s, but the run ends after %s", i + 1,
                            units_print_duration(event->at_ns, at), units_print_duration(trial->duration_ns, end));
        }
    }
    return AREG_OK;
}

enum areg_error settings_settle(struct trial *trial, char why[WHY_TEXT_BYTES])
{
    /* Hosts that a reconfiguration adds are started at the beginning. */
    const unsigned named_max = events_host_max(trial);
    if (trial->host_count == 0)
        trial->host_count = trial->code.n;
    if (trial->host_count < named_max)
        trial->host_count = named_max;
    if (trial->delay_max_ns == UINT64_MAX)
        trial->delay_max_ns = trial->delay_min_ns;
    if (trial->backend == EXPERIMENT_SIM && trial->delay_max_ns == 0) {
        trial->delay_min_ns = STUDY_DELAY_MIN_NS; /* a simulator without delays would be of no use */
        trial->delay_max_ns = STUDY_DELAY_MAX_NS;
    }
    if (trial->op_count_max == 0)
        trial->op_count_max = UINT64_MAX;
    if (trial->duration_ns == UINT64_MAX && trial->op_count_max == UINT64_MAX)
        trial->duration_ns = 2 * SECOND;
    if (strcmp(trial->switched_off, "none") == 0)
        trial->switched_off[0] = 0;
    if (strcmp(trial->functions, "none") == 0)
        trial->functions[0] = 0;
    if (trial->host_count < trial->code.n) {
        char code[CODE_TEXT_BYTES];
        return why_fail(why, AREG_EINVAL, "%s needs %u hosts, but there are %u", code_print(trial->code, code),
                        trial->code.n, trial->host_count);
    }
    if (trial->delay_max_ns < trial->delay_min_ns)
        return why_fail(why, AREG_EINVAL, "cluster.delay_max is below cluster.delay");
    if (trial->backend == EXPERIMENT_SIM && trial->disk_bytes_per_s > 0 && !trial->syncs)
        return why_fail(why, AREG_EINVAL, "cluster.disk needs cluster.sync = true");
    if (trial->slow_disk_ns > 0 && (trial->backend != EXPERIMENT_SIM || !trial->syncs))
        return why_fail(why, AREG_EINVAL, "cluster.slow_disk needs the simulator, and cluster.sync = true");
    if (trial->duration_ns != UINT64_MAX && trial->duration_ns / trial_window_ns(trial) >= TRIAL_WINDOW_MAX)
        return why_fail(why, AREG_EINVAL, "window is too short: a run must have fewer than %d windows",
                        TRIAL_WINDOW_MAX);
    enum areg_error error = validate_pool(trial, why);
    if (!error)
        error = validate_objects(trial, why);
    if (!error)
        error = settle_logs(trial, why);
    if (!error)
        error = settle_shift(trial, why);
    if (!error)
        error = validate_cache(trial, why);
    if (!error)
        error = validate_operations(trial, why);
    if (!error)
        error = validate_load(trial, why);
    return error ? error : validate_events(trial, why);
}
