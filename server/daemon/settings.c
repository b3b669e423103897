#include "server/daemon/settings.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/cluster/address.h"
#include "core/cluster/config.h"
#include "core/os/cgroup.h"
#include "core/os/shown_path.h"
#include "core/text/units.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define FIELD(unit, name) SETTING_AS_##unit, offsetof(struct settings, name)

static_assert(QUEUE_MESSAGE_COUNT_MAX == 4096 && MEMORY_BYTES_MIN == 64 << 20, "the table has these limits as texts");

// clang-format off
const struct setting SETTINGS[SETTING_COUNT] = {
    [SETTING_ID] = {"id", "id", "ID", FIELD(TEXT, id), .help = "this host's id, as in the cluster file"},
    [SETTING_LISTEN] = {"listen", "listen", "ADDRESS", FIELD(ADDRESS, listen),
        .help = "tcp://HOST:PORT to listen on (default: the host's address in the cluster)"},
    [SETTING_DATA] = {"data", "data", "DIR", FIELD(PATH, data),
        .help = "directory for the host's data; created if missing"},
    [SETTING_GENESIS] = {"genesis", "genesis", "FILE", FIELD(PATH, genesis),
        .help = "cluster file: the first hosts, and the pools; the same on every host"},
    [SETTING_JOIN] = {"join", "join", "SEEDS", FIELD(SEEDS, join),
        .help = "join a running cluster: tcp://HOST:PORT[/KEY] of some of its hosts, separated by commas"},
    [SETTING_MOVED] = {"moved", "moved", "HOSTS", FIELD(MOVED, moved),
        .help = "new addresses of hosts, until areg-reconfig host move has stored them: " MOVED_FORM ",..."},
    [SETTING_FIRST_MAP_FOUNDER] = {"first_map.founder", NULL, NULL, FIELD(CHOICE, founder), "command",
        .choices = {"command", "hosts"},
        .help = "hosts: when all hosts of a new cluster have started, found the map and spread the pools"},
    [SETTING_FIRST_MAP_AUTO_REBUILD] = {"first_map.auto_rebuild", NULL, NULL, FIELD(INTERVAL_S, rebuild_after_s),
        "never", "10s", "30d", .help = "the hosts then also set this time, as areg-reconfig auto-rebuild does"},
    [SETTING_STORAGE_MOUNT] = {"storage.mount", "mount", "DIR", FIELD(PATH, mount),
        .help = "start only if the disk with the data is mounted on DIR (default: no check)"},
    [SETTING_STORAGE_SYNC] = {"storage.sync", "sync", "batch|none", FIELD(CHOICE, sync), "batch",
        .choices = {"batch", "none"}, .help = "batch: acknowledge writes once on disk; none: at once, for experiments"},
    [SETTING_STORAGE_QUOTA] = {"storage.quota", "quota", "SIZE", FIELD(BYTES, quota_bytes), "0",
        .reloads = true, .help = "store at most SIZE; 0: as much as the disk holds"},
    [SETTING_STORAGE_RESERVE] = {"storage.reserve", "reserve", "SIZE", FIELD(BYTES, reserve_bytes), "256 MiB",
        .reloads = true, .help = "keep SIZE of the disk free"},
    [SETTING_STORAGE_READERS] = {"storage.readers", "readers", "COUNT", FIELD(COUNT, reader_count), "8", "1", "32",
        .help = "threads that read large fragments; small ones have as many more"},
    [SETTING_LIMITS_INFLIGHT] = {"limits.inflight", NULL, NULL, FIELD(COUNT, inflight_max), "4096", "1", "4096",
        .reloads = true, .help = "requests that may wait for the disk; clients repeat further ones later"},
    [SETTING_LIMITS_MEMORY] = {"limits.memory", "memory", "SIZE", FIELD(BYTES, memory_bytes), "512 MiB", "64 MiB",
        .help = "memory for values in transit; by default at most half the cgroup's limit"},
    [SETTING_LOG_LEVEL] = {"log.level", "log-level", "LEVEL", FIELD(CHOICE, log_level), "info",
        .choices = {"error", "warn", "info", "debug"},
        .help = "log messages from LEVEL on: error, warn, info or debug"},
    [SETTING_LOG_FORMAT] = {"log.format", "log-format", "FORMAT", FIELD(CHOICE, log_format), "text",
        .choices = {"text", "json"}, .help = "format of the log: text or json"},
    [SETTING_SECURITY_SECRET] = {"security.secret", "secret", "FILE", FIELD(PATH, secret),
        .reloads = true, .help = "this host's key, from areg-reconfig keygen (default: none, open to everybody)"},
    [SETTING_SECURITY_ALLOW] = {"security.allow", "allow", "FILE", FIELD(PATH, allow),
        .reloads = true, .help = "add the keys in FILE to the cluster's allow-list; needs --secret"},
    [SETTING_SECURITY_CURVE] = {"security.curve", NULL, NULL, FIELD(SWITCH, curve),
        .reloads = true, .help = "has no effect; accepted in old files if it agrees with security.secret"},
    [SETTING_SCRUB_EVERY] = {"scrub.every", "scrub-every", "TIME", FIELD(INTERVAL_S, scrub.every_s), "7d", "1s",
        .reloads = true, .help = "read and check all fragments this often, or never"},
    [SETTING_SCRUB_RATE] = {"scrub.rate", "scrub-rate", "RATE", FIELD(BYTES_PER_S, scrub.bytes_per_s), "20 MiB/s",
        "1 kB/s", .reloads = true, .help = "let a scrub read at most RATE"},
    [SETTING_METRICS_LISTEN] = {"metrics.listen", "metrics", "ADDRESS", FIELD(HTTP, metrics),
        .help = "serve /metrics, /healthz and /readyz on HOST:PORT, or on PORT of 127.0.0.1 (default: none)"},
    [SETTING_LIMITS_BACKGROUND] = {"limits.background", NULL, NULL, SETTING_AS_REFUSED,
        .help = "not supported by this version"},
};
// clang-format on

static enum areg_error parse_interval(const char *text, uint64_t *interval_s)
{
    uint64_t interval_ns = 0;
    const enum areg_error error = units_parse_duration(text, &interval_ns);
    *interval_s = interval_ns / 1000000000;
    return error;
}

static const struct unit {
    const char *name;
    enum areg_error (*parse)(const char *text, uint64_t *number);
    const char *noun; /* for errors */
    const char *example;
} UNITS[] = {
    [SETTING_AS_TEXT] = {.name = "text"},
    [SETTING_AS_PATH] = {.name = "path"},
    [SETTING_AS_ADDRESS] = {.name = "address"},
    [SETTING_AS_HTTP] = {.name = "port or address"},
    [SETTING_AS_SEEDS] = {.name = "addresses"},
    [SETTING_AS_SWITCH] = {.name = "true or false"},
    [SETTING_AS_REFUSED] = {.name = ""},
    [SETTING_AS_MOVED] = {.name = "hosts"},
    [SETTING_AS_CHOICE] = {.name = "word"},
    [SETTING_AS_COUNT] = {"number", units_parse_count, "a whole number", "100"},
    [SETTING_AS_BYTES] = {"size", units_parse_bytes, "a size", "10 GiB"},
    [SETTING_AS_BYTES_PER_S] = {"rate", units_parse_rate, "a rate", "20 MiB/s"},
    [SETTING_AS_INTERVAL_S] = {"time", parse_interval, "\"never\", or a time", "7d"},
};

enum { NAME_BYTES = 64, PROBLEM_BYTES = 128 };

/* ---------------------------------------------------------------- gathering */

/** Both are copied, and what was there before is replaced. */
static enum areg_error set_text(struct setting_text *setting, const char *text, const char *origin)
{
    char *text_copy = strdup(text);
    char *origin_copy = strdup(origin);
    if (!text_copy || !origin_copy) {
        free(text_copy);
        free(origin_copy);
        return AREG_ENOMEM;
    }
    free(setting->text);
    free(setting->origin);
    *setting = (struct setting_text){.text = text_copy, .origin = origin_copy};
    return AREG_OK;
}

/** "storage.quota" is AREG_STORAGE_QUOTA. */
static const char *environment_name(unsigned id, char name[NAME_BYTES])
{
    const int bytes = snprintf(name, NAME_BYTES, "AREG_%s", SETTINGS[id].name);
    CHECK(bytes > 0 && bytes < NAME_BYTES);
    for (char *at = name; *at; at++)
        *at = *at == '.' ? '_' : (char)toupper((unsigned char)*at);
    return name;
}

/** The other half of a cgroup's memory is for the disk cache, the kernel's buffers and the program. */
static enum areg_error set_default_memory(struct setting_text *setting)
{
    const char *usual = SETTINGS[SETTING_LIMITS_MEMORY].fallback;
    uint64_t usual_bytes;
    CHECK(units_parse_bytes(usual, &usual_bytes) == AREG_OK);
    const uint64_t bytes = u64_max(cgroup_memory_bytes() / 2, MEMORY_BYTES_MIN);
    if (bytes >= usual_bytes)
        return set_text(setting, usual, "default");
    char text[UNITS_TEXT_BYTES];
    snprintf(text, sizeof text, "%u MiB", (unsigned)(bytes >> 20));
    return set_text(setting, text, "default for this cgroup");
}

/** Let a flag or the environment override the file, and the default stand in for it. */
static enum areg_error gather(struct setting_text *setting, unsigned id, const char *flag_text)
{
    char origin[NAME_BYTES];
    if (flag_text) {
        snprintf(origin, sizeof origin, "--%s", SETTINGS[id].flag);
        return set_text(setting, flag_text, origin);
    }
    const char *text = getenv(environment_name(id, origin));
    if (text)
        return set_text(setting, text, origin);
    if (!setting->text && id == SETTING_LIMITS_MEMORY)
        return set_default_memory(setting);
    return !setting->text && SETTINGS[id].fallback ? set_text(setting, SETTINGS[id].fallback, "default") : AREG_OK;
}

/* ---------------------------------------------------------------- the file */

/** Refuse unknown names in a group of the file. `prefix` is "storage." for that group, and empty for the top level. */
static enum areg_error check_names(const config_setting_t *group, const char *prefix, size_t prefix_bytes,
                                   char why[CONF_WHY_BYTES])
{
    const char *names[SETTING_COUNT + 1] = {0};
    char rooms[SETTING_COUNT][NAME_BYTES];
    for (unsigned i = 0, count = 0; i < SETTING_COUNT; i++) {
        if (strncmp(SETTINGS[i].name, prefix, prefix_bytes) != 0)
            continue;
        const char *name = SETTINGS[i].name + prefix_bytes;
        snprintf(rooms[i], sizeof rooms[i], "%.*s", (int)strcspn(name, "."), name);
        names[count++] = rooms[i];
    }
    return conf_check_names(group, names, why);
}

/** The error text if a value in the file has the wrong type; else NULL. */
static const char *wrong_type(enum setting_unit unit, const config_setting_t *setting)
{
    const int type = config_setting_type(setting);
    const bool is_zero = type == CONFIG_TYPE_INT && config_setting_get_int(setting) == 0;
    switch (unit) {
    case SETTING_AS_REFUSED:
        return "is not supported by this version";
    case SETTING_AS_COUNT:
        return type == CONFIG_TYPE_INT ? NULL : "must be a whole number";
    case SETTING_AS_SWITCH:
        return type == CONFIG_TYPE_BOOL ? NULL : "must be true or false";
    case SETTING_AS_BYTES:
        return type == CONFIG_TYPE_STRING || is_zero ? NULL : "must be a text with a unit, like \"10 GiB\"";
    case SETTING_AS_SEEDS:
        return type == CONFIG_TYPE_ARRAY ? NULL : "must be an array of addresses, [ \"tcp://HOST:PORT\" ]";
    case SETTING_AS_MOVED:
        return type == CONFIG_TYPE_ARRAY ? NULL : "must be an array of hosts, [ \"" MOVED_FORM "\" ]";
    default:
        return type == CONFIG_TYPE_STRING ? NULL : "must be a text in double quotes";
    }
}

/** Join an array of strings with commas; other elements become "?". The caller frees it. NULL if out of memory. */
static char *list_of(const config_setting_t *setting)
{
    char *list = strdup("");
    for (int i = 0; list && i < config_setting_length(setting); i++) {
        const char *text = config_setting_get_string_elem(setting, i);
        char *longer = NULL;
        if (asprintf(&longer, "%s%s%s", list, list[0] ? "," : "", text ? text : "?") < 0)
            longer = NULL;
        free(list);
        list = longer;
    }
    return list;
}

/** The text of a value from the file, for free(); NULL if out of memory. */
static char *text_of(const config_setting_t *setting)
{
    char number[UNITS_TEXT_BYTES];
    switch (config_setting_type(setting)) {
    case CONFIG_TYPE_ARRAY:
        return list_of(setting);
    case CONFIG_TYPE_BOOL:
        return strdup(config_setting_get_bool(setting) ? "true" : "false");
    case CONFIG_TYPE_INT:
        snprintf(number, sizeof number, "%d", config_setting_get_int(setting));
        return strdup(number);
    default:
        return strdup(config_setting_get_string(setting));
    }
}

static enum areg_error read_setting(struct setting_text *to, const struct setting *row, const config_t *conf,
                                    const char *path, char why[CONF_WHY_BYTES])
{
    char name[NAME_BYTES];
    const size_t group_bytes = strcspn(row->name, ".");
    snprintf(name, sizeof name, "%.*s", (int)group_bytes, row->name);
    const config_setting_t *group = row->name[group_bytes] ? config_lookup(conf, name) : NULL;
    if (group && check_names(group, row->name, group_bytes + 1, why) != AREG_OK)
        return AREG_EINVAL;
    const config_setting_t *setting = config_lookup(conf, row->name);
    if (!setting)
        return AREG_OK;
    const char *problem = wrong_type(row->unit, setting);
    if (problem)
        return conf_blame(setting, why, "%s %s", row->name, problem);
    char origin[CONF_WHY_BYTES];
    snprintf(origin, sizeof origin, "%s:%u", path, config_setting_source_line(setting));
    if (row->unit == SETTING_AS_PATH) {
        char found[PATH_MAX];
        return conf_get_path(setting, found, why) == AREG_OK ? set_text(to, found, origin) : AREG_EINVAL;
    }
    char *text = text_of(setting);
    const enum areg_error error = text ? set_text(to, text, origin) : AREG_ENOMEM;
    free(text);
    return error;
}

static enum areg_error read_file(struct settings *settings, const char *path, char why[CONF_WHY_BYTES])
{
    config_t conf;
    if (conf_open(&conf, path, why) != AREG_OK)
        return AREG_EINVAL;
    enum areg_error error = check_names(config_root_setting(&conf), "", 0, why);
    for (unsigned i = 0; error == AREG_OK && i < SETTING_COUNT; i++)
        error = read_setting(&settings->texts[i], &SETTINGS[i], &conf, path, why);
    config_destroy(&conf);
    return error;
}

/* ---------------------------------------------------------------- parsing */

static enum areg_error contradict(const struct settings *settings, enum setting_id id, char why[CONF_WHY_BYTES],
                                  const char *problem)
{
    snprintf(why, CONF_WHY_BYTES, "%.200s: %s %s", settings->texts[id].origin, SETTINGS[id].name, problem);
    return AREG_EINVAL;
}

const char *settings_http_address(const char *text, char address[ADDRESS_BYTES_MAX + 1])
{
    if (strncmp(text, "tcp://", strlen("tcp://")) == 0 || strncmp(text, "http://", strlen("http://")) == 0)
        text = strchr(text, ':') + strlen("://");
    const char *colon = strrchr(text, ':');
    const char *port = colon ? colon + 1 : text;
    const char *host = colon && colon > text ? text : "127.0.0.1:";
    if (strncmp(host, "*:", strlen("*:")) == 0 && host + 1 == colon)
        host = "0.0.0.0:";
    const bool is_any_port = strcmp(port, "0") == 0 || strcmp(port, "*") == 0;
    const int bytes = snprintf(address, ADDRESS_BYTES_MAX + 1, "tcp://%.*s:%s", (int)(strrchr(host, ':') - host), host,
                               is_any_port ? "1" : port);
    const char *problem = bytes > ADDRESS_BYTES_MAX ? "it is too long" : address_problem(address);
    if (!problem && is_any_port)
        address[bytes - 1] = '*';
    return problem;
}

/** Why an address, or one of the seeds, cannot work; else NULL. */
static const char *cause_of(enum setting_unit unit, const char *text)
{
    struct seed seed;
    char address[ADDRESS_BYTES_MAX + 1];
    if (unit == SETTING_AS_HTTP)
        return settings_http_address(text, address);
    const char *cause = unit == SETTING_AS_ADDRESS ? address_problem(text) : NULL;
    while (unit == SETTING_AS_SEEDS && !cause && settings_next_seed(&text, &seed))
        cause = address_problem(seed.address);
    return cause;
}

static enum areg_error blame(const struct settings *settings, enum setting_id id, char why[CONF_WHY_BYTES],
                             const char *problem)
{
    const struct setting_text *setting = &settings->texts[id];
    if (!setting->text[0] && SETTINGS[id].unit == SETTING_AS_PATH)
        return why_fail(why, AREG_EINVAL, "%.200s: %s must not be empty", setting->origin, SETTINGS[id].name);
    const char *cause = cause_of(SETTINGS[id].unit, setting->text);
    snprintf(why, CONF_WHY_BYTES, "%.200s: %s %s, not \"%.100s\"%s%s", setting->origin, SETTINGS[id].name, problem,
             strchr(setting->text, '=') ? shown_path(setting->text) : setting->text, cause ? ": " : "",
             cause ? cause : "");
    return AREG_EINVAL;
}

bool settings_next_seed(const char **rest, struct seed *seed)
{
    const char *text = *rest;
    const size_t text_bytes = text ? strcspn(text, ",") : 0;
    if (!text || !seed_parse(text, text_bytes, seed))
        return false;
    *rest = text[text_bytes] ? text + text_bytes + 1 : NULL;
    return true;
}

static bool seeds_are_valid(const char *text)
{
    struct seed seed;
    unsigned count = 0;
    while (settings_next_seed(&text, &seed))
        count++;
    return !text && count <= HOST_COUNT_MAX;
}

static bool seeds_have_key(const char *text)
{
    struct seed seed;
    while (settings_next_seed(&text, &seed))
        if (seed.has_key)
            return true;
    return false;
}

/* Each of these three returns an error message, or NULL if the text is valid. */

static const char *parse_string(const struct setting *row, const char *text, const char **string)
{
    if (row->unit == SETTING_AS_HTTP && strcmp(text, "false") == 0)
        return NULL;
    *string = text;
    if (row->unit == SETTING_AS_HTTP && cause_of(row->unit, text))
        return "must have the form PORT or HOST:PORT";
    if (row->unit == SETTING_AS_SWITCH && strcmp(text, "true") != 0 && strcmp(text, "false") != 0)
        return "must be true or false";
    /* The listener also takes short forms like tcp://0:7600 and tcp://127.1:7600, and explains its own errors. */
    const bool is_short = strchr(text, '.') == strrchr(text, '.') && address_is_valid(text);
    if (row->unit == SETTING_AS_ADDRESS && !is_short && address_problem(text))
        return "must have the form tcp://HOST:PORT";
    if (row->unit == SETTING_AS_SEEDS && (!seeds_are_valid(text) || cause_of(row->unit, text)))
        return "must have the form tcp://HOST:PORT or tcp://HOST:PORT/KEY, separated by commas";
    return text[0] ? NULL : "must not be empty";
}

static const char *parse_choice(const struct setting *row, const char *text, unsigned *index,
                                char problem[PROBLEM_BYTES])
{
    int used = 0;
    for (*index = 0; row->choices[*index]; ++*index) {
        if (strcmp(row->choices[*index], text) == 0)
            return NULL;
        used += snprintf(problem + used, PROBLEM_BYTES - (size_t)used, "%s %s", used ? " or" : "must be",
                         row->choices[*index]);
    }
    return problem;
}

static const char *parse_number(const struct setting *row, const char *text, uint64_t *number,
                                char problem[PROBLEM_BYTES])
{
    const struct unit *unit = &UNITS[row->unit];
    uint64_t min = 0;
    uint64_t max = UINT64_MAX;
    CHECK((!row->min || unit->parse(row->min, &min) == AREG_OK) &&
          (!row->max || unit->parse(row->max, &max) == AREG_OK));
    if (row->unit == SETTING_AS_INTERVAL_S && strcasecmp(text, "never") == 0)
        return NULL;
    const bool is_parsed = unit->parse(text, number) == AREG_OK;
    if (is_parsed && *number >= min && *number <= max)
        return NULL;
    if (row->max)
        snprintf(problem, PROBLEM_BYTES, "must be %s to %s", row->min ? row->min : "0", row->max);
    else if (is_parsed && row->unit == SETTING_AS_BYTES)
        snprintf(problem, PROBLEM_BYTES, "must be %s or more", row->min);
    else if (row->min)
        snprintf(problem, PROBLEM_BYTES, "must be %s of %s or more, like \"%s\"", unit->noun, row->min, unit->example);
    else
        snprintf(problem, PROBLEM_BYTES, "must be %s, like \"%s\"", unit->noun, unit->example);
    return problem;
}

static enum areg_error parse_moved(struct settings *settings, const struct setting_text *setting,
                                   char why[CONF_WHY_BYTES])
{
    struct slice entry;
    settings->moved = calloc(1, sizeof *settings->moved);
    if (!settings->moved)
        return AREG_ENOMEM;
    const char *problem = moved_add_list(settings->moved, setting->text, &entry);
    if (problem)
        snprintf(why, CONF_WHY_BYTES, "%.200s: moved: \"%.*s\": %s", setting->origin, (int)u64_min(entry.bytes, 100),
                 (const char *)entry.at, problem);
    return problem ? AREG_EINVAL : AREG_OK;
}

/** Parse the text of a setting into its field. */
static enum areg_error parse(struct settings *settings, enum setting_id id, char why[CONF_WHY_BYTES])
{
    const struct setting *row = &SETTINGS[id];
    const char *text = settings->texts[id].text;
    void *field = (char *)settings + row->offset;
    char room[PROBLEM_BYTES];
    if (row->unit == SETTING_AS_MOVED)
        return parse_moved(settings, &settings->texts[id], why);
    if (row->unit == SETTING_AS_REFUSED)
        return strcmp(text, "false") == 0 ? AREG_OK : contradict(settings, id, why, "is not supported by this version");
    const char *problem = setting_is_number(id)            ? parse_number(row, text, field, room)
                          : row->unit == SETTING_AS_CHOICE ? parse_choice(row, text, field, room)
                                                           : parse_string(row, text, field);
    return problem ? blame(settings, id, why, problem) : AREG_OK;
}

/* ---------------------------------------------------------------- settings that depend on each other */

static enum areg_error validate_required(const struct settings *settings, char why[CONF_WHY_BYTES])
{
    static const enum setting_id REQUIRED[] = {SETTING_ID, SETTING_DATA, SETTING_GENESIS};
    const bool joins = settings->join;
    if (joins && settings->genesis) {
        snprintf(why, CONF_WHY_BYTES, "%.200s: a host starts with --genesis or with --join, not with both",
                 settings->texts[SETTING_JOIN].origin);
        return AREG_EINVAL;
    }
    if (joins && !settings->listen) {
        snprintf(why, CONF_WHY_BYTES,
                 "no listen address: a host that joins a cluster needs an address, --listen tcp://HOST:PORT");
        return AREG_EINVAL;
    }
    for (unsigned i = 0; i < sizeof REQUIRED / sizeof REQUIRED[0]; i++) {
        const enum setting_id id = REQUIRED[i];
        char name[NAME_BYTES];
        if (!settings->texts[id].text && !(joins && id == SETTING_GENESIS)) {
            snprintf(why, CONF_WHY_BYTES, "no %s: give --%s %s, %s, or `%s` in the settings file", SETTINGS[id].name,
                     SETTINGS[id].flag, SETTINGS[id].value_name, environment_name(id, name), SETTINGS[id].name);
            return AREG_EINVAL;
        }
    }
    if (settings->rebuild_after_s > 0 && settings->founder != FOUNDER_HOSTS)
        return contradict(settings, SETTING_FIRST_MAP_AUTO_REBUILD, why, "needs first_map.founder = \"hosts\"");
    struct host_id host;
    if (!host_id_parse(settings->id, &host))
        return blame(settings, SETTING_ID, why, "must have 1 to 32 letters, digits, '-', '_' or '.'");
    return AREG_OK;
}

#define NEEDS_SECRET                                                                                                   \
    "needs a key for this host: give --secret FILE, or security.secret (areg-reconfig keygen makes one)"

static enum areg_error validate_security(const struct settings *settings, char why[CONF_WHY_BYTES])
{
    const char *curve = settings->curve;
    if (settings->secret) {
        if (!curve || strcmp(curve, "true") == 0)
            return AREG_OK;
        return contradict(settings, SETTING_SECURITY_CURVE, why,
                          "= false contradicts security.secret, which turns security on: remove one of them");
    }
    if (curve && strcmp(curve, "true") == 0)
        return contradict(settings, SETTING_SECURITY_CURVE, why, "= true " NEEDS_SECRET);
    if (settings->allow)
        return contradict(settings, SETTING_SECURITY_ALLOW, why, NEEDS_SECRET);
    if (seeds_have_key(settings->join))
        return contradict(settings, SETTING_JOIN, why, "with the key of a seed " NEEDS_SECRET);
    return AREG_OK;
}

/* Such a variable is meant to close the cluster. The entry point of the image leaves an empty one as it is. */
static enum areg_error validate_text_variable(const struct settings *settings, enum setting_id id,
                                              char why[CONF_WHY_BYTES])
{
    char name[NAME_BYTES];
    char text_name[NAME_BYTES + sizeof "_TEXT"];
    snprintf(text_name, sizeof text_name, "%s_TEXT", environment_name(id, name));
    const char *text = getenv(text_name);
    if (!text || settings->texts[id].text)
        return AREG_OK;
    if (!text[0])
        return why_fail(why, AREG_EINVAL,
                        "%s is empty, so this host would be open to everybody: set it to the content of the file, or "
                        "unset it for an open cluster",
                        text_name);
    return why_fail(why, AREG_EINVAL,
                    "only the entry point of the container image reads %s, so this host would be open to everybody: "
                    "run areg-entrypoint aregd, or give --%s FILE",
                    text_name, SETTINGS[id].flag);
}

static enum areg_error load(struct settings *settings, const struct settings_sources *sources, char why[CONF_WHY_BYTES])
{
    enum areg_error error = sources->file ? read_file(settings, sources->file, why) : AREG_OK;
    for (unsigned i = 0; error == AREG_OK && i < SETTING_COUNT; i++) {
        error = gather(&settings->texts[i], i, sources->flags[i]);
        if (error == AREG_OK && settings->texts[i].text)
            error = parse(settings, (enum setting_id)i, why);
    }
    if (error == AREG_OK)
        error = validate_required(settings, why);
    if (error == AREG_OK)
        error = validate_text_variable(settings, SETTING_SECURITY_SECRET, why);
    if (error == AREG_OK && !seeds_have_key(settings->join)) /* Such seeds send the allow-list. */
        error = validate_text_variable(settings, SETTING_SECURITY_ALLOW, why);
    return error ? error : validate_security(settings, why);
}

enum areg_error settings_load(struct settings *settings, const struct settings_sources *sources,
                              char why[CONF_WHY_BYTES])
{
    *settings = (struct settings){0};
    snprintf(why, CONF_WHY_BYTES, "out of memory");
    const enum areg_error error = load(settings, sources, why);
    if (error != AREG_OK)
        settings_fini(settings);
    return error;
}

void settings_fini(struct settings *settings)
{
    for (unsigned i = 0; i < SETTING_COUNT; i++) {
        free(settings->texts[i].text);
        free(settings->texts[i].origin);
    }
    free(settings->moved);
    *settings = (struct settings){0};
}

/* ---------------------------------------------------------------- showing, comparing */

void settings_print(const struct settings *settings, FILE *to)
{
    for (unsigned i = 0; i < SETTING_COUNT; i++) {
        const struct setting_text *setting = &settings->texts[i];
        const char *text = setting->text ? setting->text : "-";
        if (SETTINGS[i].unit == SETTING_AS_PATH && i != SETTING_DATA)
            text = shown_path(text);
        if (setting->text || (SETTINGS[i].unit != SETTING_AS_REFUSED && i != SETTING_SECURITY_CURVE))
            fprintf(to, "%-22s %-28s %s\n", SETTINGS[i].name, text, setting->origin ? setting->origin : "default");
    }
}

static const char *or_empty(const char *text)
{
    return text ? text : "";
}

void settings_describe(FILE *to)
{
    for (unsigned i = 0; i < SETTING_COUNT; i++) {
        const struct setting *row = &SETTINGS[i];
        char variable[NAME_BYTES];
        fprintf(to, "setting\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", row->name, or_empty(row->flag),
                or_empty(row->value_name), environment_name(i, variable), UNITS[row->unit].name, or_empty(row->min),
                or_empty(row->max), or_empty(row->fallback), row->reloads ? "reloads" : "", row->help);
    }
}

uint64_t settings_number(const struct settings *settings, enum setting_id id)
{
    uint64_t number;
    CHECK(setting_is_number(id));
    memcpy(&number, (const char *)settings + SETTINGS[id].offset, sizeof number);
    return number;
}

void settings_reload(struct settings *running, const struct settings *loaded)
{
    for (unsigned i = 0; i < SETTING_COUNT; i++) {
        const size_t offset = SETTINGS[i].offset;
        const size_t bytes = setting_is_number((enum setting_id)i) ? sizeof(uint64_t) : sizeof(unsigned);
        if (SETTINGS[i].reloads && SETTINGS[i].unit >= SETTING_AS_CHOICE)
            memcpy((char *)running + offset, (const char *)loaded + offset, bytes);
    }
}

enum setting_id settings_changed(const struct settings *before, const struct settings *after)
{
    if (!before->secret != !after->secret) /* a running host can only replace its key */
        return SETTING_SECURITY_SECRET;
    for (unsigned i = 0; i < SETTING_COUNT; i++) {
        const char *a = before->texts[i].text;
        const char *b = after->texts[i].text;
        const bool is_same = a && b ? strcmp(a, b) == 0 : a == b;
        if (!is_same && !SETTINGS[i].reloads)
            return (enum setting_id)i;
    }
    return SETTING_COUNT;
}
