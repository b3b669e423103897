/* areg-reconfig rescue, and plan rescue: their words, and the plan as text and JSON. */
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/print/estimate_print.h"
#include "reconfig/cli/print/proposal_print.h"
#include "reconfig/plan/rescue_plan.h"
#include "reconfig/run/recovery/rescue.h"

#include <string.h>

static void print_preview(const struct admin *admin, const struct rescue_preview *preview)
{
    if (admin->call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        if (preview->estimate)
            change_estimate_print_json(&json, preview->estimate, admin->call);
        else if (preview->proposal)
            proposal_print_json(&json, preview->proposal);
        json_uint(&json, "rescued_shards", preview->rescued_count);
        json_uint(&json, "forced_shards", preview->forced_count);
        json_uint(&json, "lost_shards", preview->lost_count);
        json_end_document(&json);
    } else {
        if (preview->estimate)
            change_estimate_print(preview->estimate, admin->call, stdout);
        else if (preview->proposal)
            proposal_print(preview->shards, preview->proposal, stdout);
        printf("shards to rescue: %u; of these, only with --force: %u; shards without a survivor: %u\n",
               preview->rescued_count, preview->forced_count, preview->lost_count);
    }
    fflush(stdout);
}

static enum exit_code read_words(const struct call *call, const char *code, const char *on_lost,
                                 struct rescue_request *request)
{
    char why[CHANGE_WHY_BYTES];
    if (on_lost && strcmp(on_lost, "delete") != 0 && strcmp(on_lost, "older") != 0)
        return call_fail_usage(call, "--on-lost takes delete or older, not \"%s\"", on_lost);
    if (on_lost)
        request->on_lost = strcmp(on_lost, "delete") == 0 ? ON_LOST_DELETE : ON_LOST_OLDER;
    if (code && call->word_count == 0 && !on_lost && !request->may_force)
        return call_fail_usage(call, "%s", RESCUE_NAME_HOSTS);
    if (rescue_parse(call->words, call->word_count, code, &request->change, why) != AREG_OK)
        return call_fail_usage(call, "%s", why);
    return EXIT_CODE_OK;
}

/* False: exit with `*code`. */
static bool parse(struct call *call, struct rescue_request *request, enum exit_code *code)
{
    const char *code_text = NULL;
    const char *on_lost = NULL;
    const char *rate = NULL;
    const struct flag flags[] = {
        {"code", 0, FLAG_TEXT, &code_text, "CODE",
         "the new code, as in repl:3; with a map, only for pools with too few hosts (default: unchanged)", 0, 0},
        {"force", 0, FLAG_SWITCH, &request->may_force, NULL,
         "allow missing acknowledged writes, and a --code that tolerates no failure", 0, 0},
        {"on-lost", 0, FLAG_TEXT, &on_lost, "ACTION",
         "older: give lost registers their newest readable values; delete: delete them", 0, 0},
        {"rate", 0, FLAG_TEXT, &rate, "RATE",
         "limit each host's transfer rate, as in \"20 MiB/s\", or none (default: as throttled)", 0, 0},
        {0}};
    if (!call_parse(call, flags, code))
        return false;
    request->sets_rate = rate != NULL;
    *code = read_words(call, code_text, on_lost, request);
    if (!*code)
        *code = admin_parse_rate(call->own, "--rate", rate, &request->bytes_per_s);
    return !*code;
}

static enum exit_code run_rescue(struct call *call)
{
    struct rescue_request request = {0};
    enum exit_code code;
    return parse(call, &request, &code) ? rescue_run(call->own, &request) : code;
}

enum exit_code rescue_plan_run(struct call *call)
{
    struct rescue_request request = {0};
    enum exit_code code;
    call->command = &command_rescue;
    call->argv++;
    call->argc--;
    return parse(call, &request, &code) ? rescue_preview(call->own, &request, print_preview) : code;
}

const struct command command_rescue = {
    .name = "rescue",
    .synopsis = "rescue [FLAG...] [OLD=NEW@ADDRESS | OLD=OLD | OLD]...",
    .summary = "replace more lost hosts than the code tolerates",
    .text =
        "Replace the named hosts in all shards, with the data of the other members, which must all answer. OLD=OLD\n"
        "rebuilds a host that runs with an empty directory; a bare OLD removes it. That needs --code, unless the\n"
        "cluster has a map and enough other hosts. A shard is unavailable until it is finalized. After an\n"
        "interruption, repeat the command; areg-reconfig status shows it.\n\n"
        "If a majority and at least k members survive, reads never return an outdated value. Otherwise --force is\n"
        "needed. Without names, --force renews the shards after a restore of their directories.\n\n"
        "Registers with fewer than k fragments are lost. They are listed, and the change stays pending until you\n"
        "repeat the command with --on-lost. Without names, --on-lost ends any change that waits for lost registers.\n"
        "With a map, --force --on-lost delete also empties each shard that has no surviving member.\n\n"
        "Exit code: 0 finalized, 3 a host is not a member, 4 a member is neither up nor named, or a shard has no\n"
        "survivor, 5 a new pool was left out, 6 interrupted or left pending, 7 no admin's key, 9 refused as unsafe,\n"
        "12 some registers are lost, 10 to 12 a host has found no room.",
    .examples = "  areg-reconfig rescue s3=s6@tcp://10.0.0.6:7600 s4=s7@tcp://10.0.0.7:7600\n"
                "  areg-reconfig rescue s3=s3 s4=s4 --on-lost older\n"
                "  areg-reconfig rescue s3 s4 --code repl:3\n",
    .word_count_max = CHANGE_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_rescue,
};
