#include "server/daemon/series.h"

#include "core/base/check.h"

#include <string.h>

#define INFO_NAME "areg_host_info"

enum { HELP_BYTES = 256, STATE_BYTES = 32, INFO_LABEL_COUNT_MAX = 16 };

/** How a unit of the table ends a path, and how it ends the name of a series. */
static const struct series_unit {
    const char *name;
    const char *path_end;
    const char *series_end;
} UNITS[] = {
    {"bytes", "_bytes", "_bytes"},
    {"bytes/s", "_bytes_per_s", "_bytes_per_second"},
    {"s", "_s", "_seconds"},
    {"us", "_us", "_seconds"},
    {"", "", ""},
};

const char *series_name(const struct metric *metric, char name[EXPOSITION_NAME_BYTES])
{
    const char *path = metric->series ? metric->series : metric->path;
    name[0] = 0;
    if (metric->kind == METRIC_TEXT && metric->label)
        return memcpy(name, INFO_NAME, sizeof INFO_NAME);
    if (!path[0] || (metric->type == METRIC_STRING && !metric->states))
        return name;
    const struct series_unit *unit = UNITS;
    while (unit->name[0] && strcmp(unit->name, metric->unit) != 0)
        unit++;
    const int bytes = snprintf(name, EXPOSITION_NAME_BYTES, "areg_%s", path);
    CHECK(bytes > 0 && bytes < EXPOSITION_NAME_BYTES);
    char *end = name + bytes;
    for (char *dot = name; (dot = strchr(dot, '.'));)
        *dot = '_';
    if ((size_t)bytes > strlen(unit->path_end) && strcmp(end - strlen(unit->path_end), unit->path_end) == 0)
        end -= strlen(unit->path_end);
    snprintf(end, (size_t)(name + EXPOSITION_NAME_BYTES - end), "%s%s", unit->series_end,
             metric->kind == METRIC_COUNTER ? "_total" : "");
    return name;
}

/** The help of the table is Markdown about JSON. Returns `help`. */
static const char *plain_help(const struct metric *metric, char help[HELP_BYTES])
{
    static const char IS_TRUE[] = "`true`";
    const char *from = metric->help;
    const char *since = strstr(from, "; since ");
    size_t bytes = 0;
    if (strncmp(from, IS_TRUE, strlen(IS_TRUE)) == 0) {
        from += strlen(IS_TRUE);
        help[bytes++] = '1';
    }
    for (; *from && from != since && bytes < HELP_BYTES - 1; from++)
        if (*from != '`')
            help[bytes++] = *from;
    help[bytes] = 0;
    return help;
}

/** Negative: there is no value. */
static double number_of(const struct metric *metric, const void *field)
{
    switch (metric->type) {
    case METRIC_U64:
        return (double)*(const uint64_t *)field;
    case METRIC_I64:
        return (double)*(const int64_t *)field;
    case METRIC_UNSIGNED:
        return *(const unsigned *)field;
    case METRIC_BOOL:
        return *(const bool *)field;
    case METRIC_DOUBLE:
        return *(const double *)field;
    default:
        return 0;
    }
}

/** One sample for each possible state, so that no series appears or ends when the state changes. */
static void print_states(FILE *to, const char *name, const struct metric *metric, const char *present)
{
    for (const char *rest = metric->states; *rest; rest += *rest == ' ') {
        char state[STATE_BYTES];
        const size_t bytes = strcspn(rest, " ");
        snprintf(state, sizeof state, "%.*s", (int)bytes, rest);
        exposition_sample(to, name, LABELS({"state", state}), strcmp(state, present) == 0);
        rest += bytes;
    }
}

static void print_row(FILE *to, const struct metric *metric, const void *field)
{
    static const enum family_type TYPES[] = {[METRIC_COUNTER] = FAMILY_COUNTER,
                                             [METRIC_GAUGE] = FAMILY_GAUGE,
                                             [METRIC_TEXT] = FAMILY_GAUGE,
                                             [METRIC_HISTOGRAM] = FAMILY_HISTOGRAM};
    char name[EXPOSITION_NAME_BYTES];
    char help[HELP_BYTES];
    const double number = number_of(metric, field);
    if (!series_name(metric, name)[0] || number < 0)
        return;
    exposition_family(to, name, TYPES[metric->kind], plain_help(metric, help));
    if (metric->kind == METRIC_HISTOGRAM)
        exposition_latency(to, name, (struct label){0}, field);
    else if (metric->type == METRIC_STRING)
        print_states(to, name, metric, *(const char *const *)field);
    else
        exposition_sample(to, name, NULL, strcmp(metric->unit, "us") == 0 ? number / 1e6 : number);
}

void series_print(FILE *to, const struct metrics *sample)
{
    struct label labels[INFO_LABEL_COUNT_MAX + 1] = {0};
    unsigned label_count = 0;
    for (const struct metric *metric = METRICS; metric < METRICS + METRIC_COUNT; metric++) {
        const void *field = metric_field(metric, sample);
        if (field && metric->label) {
            CHECK(label_count < INFO_LABEL_COUNT_MAX);
            labels[label_count++] = (struct label){metric->label, *(const char *const *)field};
        } else if (field) {
            print_row(to, metric, field);
        }
    }
    exposition_family(to, INFO_NAME, FAMILY_GAUGE, "always 1; its labels describe the host");
    exposition_sample(to, INFO_NAME, labels, 1);
}

void series_print_unready(FILE *to)
{
    const struct metrics nothing = {0};
    const struct metric *metric = METRICS;
    while (metric->offset != offsetof(struct metrics, is_ready))
        metric++;
    print_row(to, metric, metric_field(metric, &nothing));
}

void series_describe(FILE *to)
{
    static const char *const KINDS[] = {[METRIC_COUNTER] = "counter",
                                        [METRIC_GAUGE] = "gauge",
                                        [METRIC_TEXT] = "text",
                                        [METRIC_JSON] = "JSON",
                                        [METRIC_HISTOGRAM] = "histogram"};
    char series[EXPOSITION_NAME_BYTES];
    for (const struct metric *metric = METRICS; metric < METRICS + METRIC_COUNT; metric++)
        fprintf(to, "metric\t%s\t%s\t%s\t%s\t%s\n", metric->path, KINDS[metric->kind], metric->unit, metric->help,
                series_name(metric, series));
}
