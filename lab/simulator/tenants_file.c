/* Reads the file of an environment, such as configs/tenants.cfg. */
#include "lab/simulator/tenants.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cli/conf.h"
#include "core/text/units.h"

#include <string.h>

/* A kind of setting that has a unit. */
struct quantity {
    enum areg_error (*parse)(const char *text, uint64_t *amount);
    uint64_t min;
    uint64_t max;
    const char *range;
};

static const struct quantity short_time = {units_parse_duration, US, 10 * SECOND, "a time from 1us to 10s"};
static const struct quantity long_time = {units_parse_duration, TENANTS_STEP_NS, 86400 * SECOND,
                                          "a time from 200ms to 1d"};
static const struct quantity value_size = {units_parse_bytes, 1, 4 << 20, "a size from 1B to 4MiB"};
static const struct quantity speed = {units_parse_rate, 1000, UINT64_C(1000000000000), "a rate from 1kB/s to 1TB/s"};

/* The first error stays, and later reads do nothing. */
struct reading {
    enum areg_error error;
    char *why;
};

static void check_names(struct reading *reading, const config_setting_t *group, const char *const *names)
{
    if (!reading->error)
        reading->error = conf_check_names(group, names, reading->why);
}

static void get_number(struct reading *reading, const config_setting_t *group, struct conf_number wanted,
                       unsigned *number)
{
    if (!reading->error)
        reading->error = conf_get_number(group, wanted, number, reading->why);
}

/* If the setting is missing, `amount` keeps its value; it must be there if that is 0. */
static void get_amount(struct reading *reading, const config_setting_t *group, const char *name,
                       const struct quantity *quantity, uint64_t *amount)
{
    const config_setting_t *setting = reading->error ? NULL : config_setting_get_member(group, name);
    if (reading->error || (!setting && *amount > 0))
        return;
    const char *text = setting ? config_setting_get_string(setting) : NULL;
    if (!text || quantity->parse(text, amount) != AREG_OK || *amount < quantity->min || *amount > quantity->max)
        reading->error = conf_blame(setting ? setting : group, reading->why, "%s must be %s", name, quantity->range);
}

/* The number of elements of the list `name`; 0 after an error. */
static unsigned get_list(struct reading *reading, const config_setting_t *group, const char *name, int count_max,
                         const config_setting_t **list)
{
    if (reading->error)
        return 0;
    *list = config_setting_get_member(group, name);
    const int count = *list && !config_setting_is_group(*list) ? config_setting_length(*list) : 0;
    if (count < 1 || count > count_max)
        reading->error =
            conf_blame(*list ? *list : group, reading->why, "%s must be a list of 1 to %d elements", name, count_max);
    return reading->error ? 0 : (unsigned)count;
}

static void read_weight(struct reading *reading, const config_setting_t *root, double *weight)
{
    const config_setting_t *setting = config_setting_get_member(root, "storage_weight");
    *weight = 0.1;
    if (reading->error || !setting)
        return;
    *weight = config_setting_type(setting) == CONFIG_TYPE_FLOAT ? config_setting_get_float(setting)
                                                                : config_setting_get_int(setting);
    if (!config_setting_is_number(setting) || *weight < 0 || *weight > 100)
        reading->error = conf_blame(setting, reading->why, "storage_weight must be a number from 0 to 100");
}

static void read_codes(struct reading *reading, const config_setting_t *root, struct tenants *tenants)
{
    const config_setting_t *list = NULL;
    tenants->code_count = get_list(reading, root, "codes", TENANT_CODE_MAX, &list);
    for (unsigned i = 0; i < tenants->code_count && !reading->error; i++) {
        const char *text = config_setting_get_string_elem(list, (int)i);
        struct code *code = &tenants->codes[i];
        if (!text || code_parse(text, code) != AREG_OK || !code_equal(*code, code_plain(code->n, code->k)))
            reading->error = conf_blame(list, reading->why, "code %u must be like \"repl:3\" or \"rs:5,3\"", i + 1);
        tenants->cluster.host_count = (unsigned)u64_max(tenants->cluster.host_count, code->n);
    }
}

static void read_cluster(struct reading *reading, const config_setting_t *group, struct study_options *cluster)
{
    static const char *const names[] = {"delay", "delay_max", "commit", "commit_max", "disk", "bandwidth", NULL};
    check_names(reading, group, names);
    get_amount(reading, group, "delay", &short_time, &cluster->delay_min_ns);
    cluster->delay_max_ns = u64_max(cluster->delay_max_ns, cluster->delay_min_ns);
    get_amount(reading, group, "delay_max", &short_time, &cluster->delay_max_ns);
    get_amount(reading, group, "commit", &short_time, &cluster->commit_min_ns);
    cluster->commit_max_ns = u64_max(cluster->commit_max_ns, cluster->commit_min_ns);
    get_amount(reading, group, "commit_max", &short_time, &cluster->commit_max_ns);
    get_amount(reading, group, "disk", &speed, &cluster->disk_bytes_per_s);
    get_amount(reading, group, "bandwidth", &speed, &cluster->host_bandwidth_bytes_per_s);
    cluster->client_bandwidth_bytes_per_s = cluster->host_bandwidth_bytes_per_s;
    if (!reading->error &&
        (cluster->delay_max_ns < cluster->delay_min_ns || cluster->commit_max_ns < cluster->commit_min_ns))
        reading->error = conf_blame(group, reading->why, "delay_max is below delay, or commit_max below commit");
}

static void read_phase(struct reading *reading, const config_setting_t *group, struct tenant_phase *phase)
{
    static const char *const names[] = {"run", "rate", "reads", "value", NULL};
    check_names(reading, group, names);
    phase->duration_ns = 5 * SECOND;
    get_amount(reading, group, "run", &long_time, &phase->duration_ns);
    get_amount(reading, group, "value", &value_size, &phase->value_bytes);
    get_number(reading, group, (struct conf_number){"rate", 50, 1, 100000}, &phase->rate_hz);
    get_number(reading, group, (struct conf_number){"reads", 50, 0, 100}, &phase->read_percent);
}

static void read_tenant(struct reading *reading, const config_setting_t *group, struct tenants *tenants, unsigned index)
{
    static const char *const names[] = {"name", "limit", "keys", "loads", NULL};
    struct tenant *tenant = &tenants->at[index];
    check_names(reading, group, names);
    if (!reading->error)
        reading->error =
            conf_get_text(group, (struct conf_text){"name", NULL, TENANT_NAME_BYTES_MAX}, tenant->name, reading->why);
    bool is_good = tenant->name[0] && !tenant->name[strspn(tenant->name, "abcdefghijklmnopqrstuvwxyz0123456789-_")];
    for (unsigned i = 0; i < index; i++)
        is_good &= strcmp(tenants->at[i].name, tenant->name) != 0;
    if (!reading->error && !is_good)
        reading->error = conf_blame(group, reading->why, "each tenant needs its own name, of a-z, 0-9, - and _");
    get_amount(reading, group, "limit", &short_time, &tenant->limit_ns);
    get_number(reading, group, (struct conf_number){"keys", 8, 1, STUDY_KEY_MAX / TENANT_COUNT_MAX},
               &tenant->key_count);
    const config_setting_t *list = NULL;
    tenant->phase_count = get_list(reading, group, "loads", TENANT_PHASE_MAX, &list);
    for (unsigned i = 0; i < tenant->phase_count; i++)
        read_phase(reading, config_setting_get_elem(list, i), &tenant->phases[i]);
}

enum areg_error tenants_read(struct tenants *tenants, const char *path, char why[WHY_TEXT_BYTES])
{
    static const char *const names[] = {"steps", "storage_weight", "codes", "cluster", "tenants", NULL};
    config_t conf;
    struct reading reading = {.error = conf_open(&conf, path, why), .why = why};
    if (reading.error)
        return reading.error;
    const config_setting_t *root = config_root_setting(&conf);
    const config_setting_t *cluster = config_setting_get_member(root, "cluster");
    study_defaults(&tenants->cluster);
    tenants->cluster.delta = 4;
    check_names(&reading, root, names);
    get_number(&reading, root, (struct conf_number){"steps", 100, 1, 100000}, &tenants->step_count_max);
    read_weight(&reading, root, &tenants->storage_weight);
    read_codes(&reading, root, tenants);
    if (cluster)
        read_cluster(&reading, cluster, &tenants->cluster);
    const config_setting_t *list = NULL;
    tenants->count = get_list(&reading, root, "tenants", TENANT_COUNT_MAX, &list);
    for (unsigned i = 0; i < tenants->count; i++)
        read_tenant(&reading, config_setting_get_elem(list, i), tenants, i);
    config_destroy(&conf);
    return reading.error;
}
