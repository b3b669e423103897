#include "lab/remote/testbed.h"

#include "core/base/time_units.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <string.h>
#include <unistd.h>

/* The settings that machines inherit from the testbed. */
#define SHARED_NAMES "dir", "programs", "ssh_config", "ssh_options"

static enum areg_error keep(struct testbed *testbed, const config_setting_t *setting, const char *text,
                            const char **kept, char *why)
{
    const size_t text_bytes = strlen(text) + 1;
    if (text_bytes > sizeof testbed->texts - testbed->texts_bytes)
        return conf_blame(setting, why, "the texts of a testbed may take %d KiB together", TESTBED_TEXTS_BYTES >> 10);
    *kept = memcpy(testbed->texts + testbed->texts_bytes, text, text_bytes);
    testbed->texts_bytes += text_bytes;
    return AREG_OK;
}

/* Without such a setting, `*kept` stays; if that is NULL, the setting is required. */
static enum areg_error load_text(struct testbed *testbed, const config_setting_t *group, const char *name,
                                 const char **kept, char *why)
{
    char text[PATH_MAX];
    if (*kept && !config_setting_get_member(group, name))
        return AREG_OK;
    const enum areg_error error = conf_get_text(group, (struct conf_text){name, NULL, sizeof text / 2}, text, why);
    if (!error && !text[0] && !*kept)
        return conf_blame(group, why, "\"%s\" is empty", name);
    return error ? error : keep(testbed, group, text, kept, why);
}

static enum areg_error load_options(struct testbed *testbed, const config_setting_t *list, struct machine *machine,
                                    char *why)
{
    const int count = config_setting_length(list);
    bool is_good = config_setting_is_array(list) && count <= TESTBED_OPTION_MAX;
    enum areg_error error = AREG_OK;
    memset((void *)machine->ssh_options, 0, sizeof machine->ssh_options);
    for (int i = 0; is_good && !error && i < count; i++) {
        const char *option = config_setting_get_string_elem(list, i);
        is_good = option != NULL;
        if (option)
            error = keep(testbed, list, option, &machine->ssh_options[i], why);
    }
    return is_good ? error
                   : conf_blame(list, why, "\"ssh_options\" must be an array of up to %d texts like [ \"Port=2222\" ]",
                                TESTBED_OPTION_MAX);
}

static enum areg_error load_shared(struct testbed *testbed, const config_setting_t *group, struct machine *machine,
                                   char *why)
{
    const config_setting_t *config = config_setting_get_member(group, "ssh_config");
    const config_setting_t *options = config_setting_get_member(group, "ssh_options");
    char path[PATH_MAX];
    enum areg_error error = load_text(testbed, group, "dir", &machine->dir, why);
    if (!error)
        error = load_text(testbed, group, "programs", &machine->programs, why);
    if (!error && config)
        error = conf_get_path(config, path, why);
    if (!error && config && access(path, R_OK) != 0)
        error = conf_blame(config, why, "cannot read %.300s: it is missing, or access is denied", path);
    if (!error && config)
        error = keep(testbed, config, path, &machine->ssh_config, why);
    return error || !options ? error : load_options(testbed, options, machine, why);
}

static enum areg_error load_machines(struct testbed *testbed, const config_setting_t *list,
                                     const struct machine *shared, char *why)
{
    static const char *const names[] = {"ssh", "address", SHARED_NAMES, NULL};
    const bool has_hosts = strcmp(config_setting_name(list), "hosts") == 0;
    unsigned *count = has_hosts ? &testbed->host_count : &testbed->client_count;
    if (!config_setting_is_list(list) || config_setting_length(list) > TESTBED_MACHINE_MAX)
        return conf_blame(list, why, "\"%s\" must be a list ( { ssh = \"...\"; }, ... ) of up to %d machines",
                          config_setting_name(list), TESTBED_MACHINE_MAX);
    enum areg_error error = AREG_OK;
    for (; !error && *count < (unsigned)config_setting_length(list); ++*count) {
        const config_setting_t *group = config_setting_get_elem(list, *count);
        struct machine *machine = has_hosts ? &testbed->hosts[*count] : &testbed->clients[*count];
        *machine = *shared;
        machine->address = has_hosts ? NULL : "";
        if (!config_setting_is_group(group))
            return conf_blame(list, why, "a machine must be a group { ssh = \"...\"; }");
        error = conf_check_names(group, names, why);
        if (!error)
            error = load_text(testbed, group, "ssh", &machine->ssh, why);
        if (!error)
            error = load_text(testbed, group, "address", &machine->address, why);
        if (!error && machine->address && strchr(machine->address, ':'))
            error = conf_blame(group, why,
                               "\"address\" must be an IPv4 address or a name, without a port: "
                               "areg-lab picks the ports");
        if (!error)
            error = load_shared(testbed, group, machine, why);
    }
    return error;
}

static enum areg_error load_running(struct testbed *testbed, const config_setting_t *group, char *why)
{
    static const char *const names[] = {"seeds", "pool", "prefix", NULL};
    testbed->seeds = NULL;
    enum areg_error error = conf_check_names(group, names, why);
    if (!error)
        error = load_text(testbed, group, "seeds", &testbed->seeds, why);
    if (!error)
        error = load_text(testbed, group, "pool", &testbed->pool, why);
    if (!error)
        error = load_text(testbed, group, "prefix", &testbed->prefix, why);
    if (!error && strlen(testbed->prefix) > TESTBED_PREFIX_BYTES_MAX)
        return conf_blame(group, why, "\"prefix\" has up to %d bytes", TESTBED_PREFIX_BYTES_MAX);
    return error;
}

static enum areg_error load_timeout(struct testbed *testbed, const config_setting_t *group, char *why)
{
    enum { TIMEOUT_MS_MIN = 2000, TIMEOUT_MS_MAX = 600000 };
    char text[TRIAL_NAME_BYTES];
    uint64_t timeout_ns;
    const enum areg_error error =
        conf_get_text(group, (struct conf_text){"timeout", "15s", sizeof text - 1}, text, why);
    if (error)
        return error;
    if (units_parse_duration(text, &timeout_ns) != AREG_OK || timeout_ns / MS < TIMEOUT_MS_MIN ||
        timeout_ns / MS > TIMEOUT_MS_MAX)
        return conf_blame(config_setting_get_member(group, "timeout"), why,
                          "\"timeout\" must be a time from 2s to 600s, not \"%s\"", text);
    testbed->timeout_ms = (uint32_t)(timeout_ns / MS);
    return AREG_OK;
}

enum areg_error testbed_load(const config_setting_t *group, struct testbed *testbed, char why[CONF_WHY_BYTES])
{
    static const char *const names[] = {"hosts", "clients", "running", "timeout", SHARED_NAMES, NULL};
    struct machine shared = {.dir = "/var/tmp", .programs = "", .ssh_config = ""};
    memset(testbed, 0, sizeof *testbed);
    testbed->seeds = testbed->pool = testbed->prefix = "";
    enum areg_error error = conf_check_names(group, names, why);
    if (error)
        return error;
    const config_setting_t *hosts = config_setting_get_member(group, "hosts");
    const config_setting_t *clients = config_setting_get_member(group, "clients");
    const config_setting_t *running = config_setting_get_member(group, "running");
    error = load_timeout(testbed, group, why);
    if (!error)
        error = load_shared(testbed, group, &shared, why);
    if (!error && hosts)
        error = load_machines(testbed, hosts, &shared, why);
    if (!error && clients)
        error = load_machines(testbed, clients, &shared, why);
    if (!error && (testbed->host_count > 0) == (running != NULL))
        return conf_blame(group, why, "a testbed needs either machines in \"hosts\", or a cluster in \"running\"");
    return error || !running ? error : load_running(testbed, running, why);
}

enum areg_error testbed_load_file(const char *path, struct testbed *testbed, char why[CONF_WHY_BYTES])
{
    static const char *const names[] = {"testbed", NULL};
    config_t conf;
    enum areg_error error = conf_open(&conf, path, why);
    if (error)
        return error;
    const config_setting_t *group = config_setting_get_member(config_root_setting(&conf), "testbed");
    error = conf_check_names(config_root_setting(&conf), names, why);
    if (!error)
        error = group ? testbed_load(group, testbed, why)
                      : why_fail(why, AREG_EINVAL, "%.400s: the group testbed : { ... }; is missing", path);
    config_destroy(&conf);
    return error;
}

bool testbed_is_running(const struct testbed *testbed)
{
    return testbed && testbed->host_count == 0;
}

static void print_machines(struct json_writer *json, const char *name, const struct machine *machines, unsigned count)
{
    json_begin_array(json, name);
    for (const struct machine *machine = machines; machine < machines + count; machine++) {
        json_begin_object(json, NULL);
        json_text(json, "ssh", machine->ssh);
        if (machine->address[0])
            json_string(json, "address", machine->address);
        json_string(json, "dir", machine->dir);
        json_end_object(json);
    }
    json_end_array(json);
}

void testbed_print_json(struct json_writer *json, const char *name, const struct testbed *testbed)
{
    if (!testbed) {
        json_null(json, name);
        return;
    }
    json_begin_object(json, name);
    print_machines(json, "hosts", testbed->hosts, testbed->host_count);
    print_machines(json, "clients", testbed->clients, testbed->client_count);
    if (testbed_is_running(testbed)) {
        json_string(json, "seeds", testbed->seeds);
        json_string(json, "pool", testbed->pool);
        json_string(json, "prefix", testbed->prefix);
    }
    json_end_object(json);
}
