#include "lab/report/figure_spec.h"

#include "core/text/json_writer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PLOT_COUNT_MAX = 24, COLUMN_BYTES_MAX = 63, TEXT_BYTES_MAX = 400 };

/* The defaults of x, y and log_x for each kind of plot. NULL: the file must give x. */
static const struct plot_kind {
    const char *name;
    const char *x;
    const char *y;
    bool is_log_x;
} kinds[] = {
    {"lines", NULL, "p50_us", false},
    {"bars", NULL, "p50_us", false},
    {"cdf", "latency_us", "quantile", true},
    {"timeline", "time_s", "p99_us", false},
};

static enum areg_error find_kind(const config_setting_t *group, const struct plot_kind **kind, char why[CONF_WHY_BYTES])
{
    char name[COLUMN_BYTES_MAX + 1];
    const struct conf_text wanted = {"kind", NULL, COLUMN_BYTES_MAX};
    const enum areg_error error = conf_get_text(group, wanted, name, why);
    if (error)
        return error;
    for (*kind = kinds; *kind < kinds + sizeof kinds / sizeof kinds[0]; ++*kind)
        if (strcmp((*kind)->name, name) == 0)
            return AREG_OK;
    return conf_blame(group, why, "unknown kind of plot \"%s\"; available: lines, cdf, timeline, bars", name);
}

static enum areg_error print_switch(struct json_writer *json, const config_setting_t *group, const char *name,
                                    bool is_on, char why[CONF_WHY_BYTES])
{
    const enum areg_error error = conf_get_switch(group, name, &is_on, why);
    json_bool(json, name, is_on);
    return error;
}

static enum areg_error print_plot(struct json_writer *json, const config_setting_t *group, char why[CONF_WHY_BYTES])
{
    static const char *const names[] = {"kind",  "title", "x",  "x_label", "y", "series",
                                        "bound", "log_x", "op", "log_y",   NULL};
    const struct plot_kind *kind = NULL;
    enum areg_error error = conf_check_names(group, names, why);
    if (!error)
        error = find_kind(group, &kind, why);
    if (error)
        return error;
    const struct conf_text texts[] = {
        {"title", "", 159},
        {"x", kind->x, COLUMN_BYTES_MAX},
        {"x_label", "", COLUMN_BYTES_MAX},
        {"y", kind->y, COLUMN_BYTES_MAX},
        {"series", "op", TEXT_BYTES_MAX},
        {"bound", "", COLUMN_BYTES_MAX},
        {"op", "", 31},
    };
    json_begin_object(json, NULL);
    json_string(json, "kind", kind->name);
    for (unsigned i = 0; !error && i < sizeof texts / sizeof texts[0]; i++) {
        char text[TEXT_BYTES_MAX + 1] = "";
        error = conf_get_text(group, texts[i], text, why);
        json_string(json, texts[i].name, text);
    }
    if (!error)
        error = print_switch(json, group, "log_x", kind->is_log_x, why);
    if (!error)
        error = print_switch(json, group, "log_y", false, why);
    json_end_object(json);
    return error;
}

static enum areg_error print_plots(const config_setting_t *list, FILE *to, char why[CONF_WHY_BYTES])
{
    const int count = list ? config_setting_length(list) : 0;
    enum areg_error error = AREG_OK;
    if (list && (config_setting_type(list) != CONFIG_TYPE_LIST || count > PLOT_COUNT_MAX))
        return conf_blame(list, why, "\"plots\" must be a list ( { kind = \"lines\"; ... }, ... ) of up to %d plots",
                          PLOT_COUNT_MAX);
    struct json_writer json = json_writer_on(to);
    json_begin_array(&json, NULL);
    for (int i = 0; !error && i < count; i++)
        error = print_plot(&json, config_setting_get_elem(list, (unsigned)i), why);
    json_end_array(&json);
    return error;
}

enum areg_error figure_specs_read(const config_setting_t *root, char **json, char why[CONF_WHY_BYTES])
{
    size_t bytes;
    *json = NULL;
    FILE *to = open_memstream(json, &bytes);
    enum areg_error error = to ? print_plots(config_setting_get_member(root, "plots"), to, why) : AREG_ENOMEM;
    if ((!to || fclose(to) != 0) && !error)
        error = AREG_ENOMEM;
    if (error == AREG_ENOMEM)
        snprintf(why, CONF_WHY_BYTES, "out of memory");
    if (error) {
        free(*json);
        *json = NULL;
    }
    return error;
}
