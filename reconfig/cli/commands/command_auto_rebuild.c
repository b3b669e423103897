/* areg-reconfig auto-rebuild: shows and sets the time after which hosts remove a host that has failed. */
#include "core/base/time_units.h"
#include "core/cluster/map_pools.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/health/rebuild.h"
#include "reconfig/run/map/auto_rebuild.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/settings_access.h"

#include <string.h>

static bool parse_time(const char *word, uint32_t after_s_min, uint32_t *after_s)
{
    uint64_t after_ns = 0;
    const bool is_valid = units_parse_duration(word, &after_ns) == AREG_OK && after_ns >= after_s_min * SECOND &&
                          after_ns <= REBUILD_AFTER_S_MAX * SECOND;
    *after_s = (uint32_t)(after_ns / SECOND);
    return is_valid;
}

/* `machine_word` may be NULL. */
static enum exit_code set_times(struct admin *admin, const char *word, const char *machine_word, uint32_t *after_s)
{
    uint32_t machine_after_s = 0;
    if (strcmp(word, "off") != 0 && !parse_time(word, REBUILD_AFTER_S_MIN, after_s))
        return call_fail_usage(admin->call, "give \"off\", or a time from 10s to 720h, like 30m; not \"%s\"", word);
    if (machine_word && strcmp(machine_word, "default") != 0 && !parse_time(machine_word, *after_s, &machine_after_s))
        return call_fail_usage(admin->call, "--machine-time takes \"default\", or a time from %s to 720h; not \"%s\"",
                               word, machine_word);
    const enum exit_code code = auto_rebuild_set(admin, *after_s);
    return code || !machine_word ? code : auto_rebuild_set_machine(admin, machine_after_s);
}

static enum exit_code read_time(struct admin *admin, uint32_t *after_s)
{
    struct map *map = NULL;
    const enum exit_code code = admin_read_map(admin, &map);
    *after_s = code ? 0 : map_rebuild_after_s(map);
    map_unref(map);
    return code;
}

static void print_times(const struct call *call, uint32_t after_s, uint32_t machine_after_s)
{
    char times[2][UNITS_TEXT_BYTES];
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_uint(&json, "after_s", after_s);
        json_uint(&json, "machine_after_s", machine_after_s);
        json_end_document(&json);
    } else if (after_s > 0) {
        printf("automatic rebuild: on, after %s (a whole machine: %s)\n", units_print_age(after_s, times[0]),
               units_print_age(machine_after_s, times[1]));
    } else {
        puts("automatic rebuild: off");
    }
}

static enum exit_code run_auto_rebuild(struct call *call)
{
    struct admin *admin = call->own;
    const char *machine_word = NULL;
    const struct flag flags[] = {
        {"machine-time", 0, FLAG_TEXT, &machine_word, "TIME",
         "the time if all hosts of a machine are down, or \"default\" (default: 4 times TIME)", 0, 0},
        {0},
    };
    struct cluster_settings settings = {0};
    uint32_t after_s = 0;
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (machine_word && (call->word_count == 0 || strcmp(call->words[0], "off") == 0))
        return call_fail_usage(call,
                               "--machine-time needs the time for one host, too: auto-rebuild 30m --machine-time 4h");
    code = call->word_count > 0 ? set_times(admin, call->words[0], machine_word, &after_s) : read_time(admin, &after_s);
    if (!code && after_s > 0)
        code = admin_read_settings(admin, &settings);
    if (!code)
        print_times(call, after_s, rebuild_machine_after_s(after_s, &settings));
    cluster_settings_fini(&settings);
    return code;
}

const struct command command_auto_rebuild = {
    .name = "auto-rebuild",
    .synopsis = "auto-rebuild [FLAG...] [TIME|off]",
    .summary = "let hosts remove a host that has failed for a time",
    .text =
        "After a host has been down for TIME, the other hosts remove it, as \"host remove\" does, and rebuild its\n"
        "data. The same holds for a host that hangs in a commit, is fenced, has lost its files, or keeps restarting.\n"
        "Choose a TIME from 10s to 720h, well above that of a reboot. Without TIME, show the setting (default: "
        "off).\n\n"
        "A single host that starts with an empty directory is rebuilt in place after TIME, as by \"host add\", if all\n"
        "other members of its shards serve. Several empty hosts wait for the admin. A host that was removed\n"
        "automatically is added again after it has run on a new disk for TIME.\n\n"
        "Nothing moves if a host would become more than 90 % full, or a pool would have too few hosts. Nor if the\n"
        "loss looks like an outage: several hosts and more than a quarter of all, or a whole rack. \"status\" then\n"
        "names the reason. \"pause\" stops automatic rebuilds, too.",
    .examples = "  areg-reconfig auto-rebuild 30m\n"
                "  areg-reconfig auto-rebuild 30m --machine-time 12h\n"
                "  areg-reconfig auto-rebuild off\n",
    .word_count_max = 1,
    .lacks_pool = true,
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_auto_rebuild,
};
