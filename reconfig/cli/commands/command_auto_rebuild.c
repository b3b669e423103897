/* areg-reconfig auto-rebuild: shows and sets the time after which hosts remove a host that has failed. */
#include "core/base/time_units.h"
#include "core/cluster/map_pools.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/health/rebuild.h"
#include "reconfig/run/map/auto_rebuild.h"
#include "reconfig/run/map_access.h"

#include <string.h>

static enum exit_code set_time(struct admin *admin, const char *word, uint32_t *after_s)
{
    uint64_t after_ns = 0;
    if (strcmp(word, "off") != 0 &&
        (units_parse_duration(word, &after_ns) != AREG_OK || after_ns < REBUILD_AFTER_S_MIN * SECOND ||
         after_ns > REBUILD_AFTER_S_MAX * SECOND))
        return call_fail_usage(admin->call, "give \"off\", or a time from 10s to 720h, like 30m; not \"%s\"", word);
    *after_s = (uint32_t)(after_ns / SECOND);
    return auto_rebuild_set(admin, *after_s);
}

static enum exit_code read_time(struct admin *admin, uint32_t *after_s)
{
    struct map *map = NULL;
    const enum exit_code code = admin_read_map(admin, &map);
    *after_s = code ? 0 : map_rebuild_after_s(map);
    map_unref(map);
    return code;
}

static enum exit_code run_auto_rebuild(struct call *call)
{
    struct admin *admin = call->own;
    char time[UNITS_TEXT_BYTES];
    uint32_t after_s = 0;
    enum exit_code code;
    if (!call_parse(call, NULL, &code))
        return code;
    code = call->word_count > 0 ? set_time(admin, call->words[0], &after_s) : read_time(admin, &after_s);
    if (!code && call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_uint(&json, "after_s", after_s);
        json_end_document(&json);
    } else if (!code) {
        printf("automatic rebuild: %s%s\n", after_s ? "on, after " : "off",
               after_s ? units_print_age(after_s, time) : "");
    }
    return code;
}

const struct command command_auto_rebuild = {
    .name = "auto-rebuild",
    .synopsis = "auto-rebuild [FLAG...] [TIME|off]",
    .summary = "let hosts remove a host that has failed for a time",
    .text =
        "After a host has been down for TIME, the other hosts remove it, as \"host remove\" does, and rebuild its\n"
        "data. The same holds for a host that hangs in a commit, is fenced, or has lost its files. Choose a TIME from\n"
        "10s to 720h, well above that of a reboot. Without TIME, show the setting (default: off).\n\n"
        "A single host that starts with an empty directory is rebuilt in place after TIME, as by \"host add\", if all\n"
        "other members of its shards serve. Several empty hosts wait for the admin.\n\n"
        "Nothing moves if a host would become more than 90 % full, or a pool would have too few hosts. Nor if the\n"
        "loss looks like an outage: several hosts and more than a quarter of all, or a whole rack. \"status\" then\n"
        "names the reason. \"pause\" stops automatic rebuilds, too.",
    .examples = "  areg-reconfig auto-rebuild 30m\n"
                "  areg-reconfig auto-rebuild off\n",
    .word_count_max = 1,
    .lacks_pool = true,
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_auto_rebuild,
};
