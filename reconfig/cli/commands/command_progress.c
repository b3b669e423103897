/* areg-reconfig progress, pause, throttle and resume: the commands for pending changes. */
#include "core/text/units.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/print/pending_print.h"
#include "reconfig/run/change/resume.h"

/* ---------------------------------------------------------------- progress */

static enum exit_code run_progress(struct call *call)
{
    enum exit_code code;
    if (!call_parse(call, NULL, &code))
        return code;
    struct pending_progress progress = {.wants_transfers = call->flags.json || call->flags.verbose};
    code = pending_take_progress(call->own, &progress);
    if (!code) {
        (call->flags.json ? pending_print_json : pending_print)(&progress, call);
        code = progress.code;
    }
    pending_drop_progress(&progress);
    return code;
}

const struct command command_progress = {
    .name = "progress",
    .synopsis = "progress [FLAG...]",
    .summary = "show the progress of pending changes",
    .text = "Show what each host has moved for a pending change: slices of the registers (32 in all), registers, and\n"
            "bytes over the network. With a map, show one line for each pool, and what blocks it; --verbose adds the\n"
            "shards that move now.",
    .examples = "  areg-reconfig progress\n"
                "  areg-reconfig progress --pool default --json\n",
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_progress,
};

/* ---------------------------------------------------------------- pause, throttle */

static enum exit_code change_pace(struct call *call, const struct pace *pace)
{
    struct pace_result result;
    const enum exit_code code = pending_change_pace(call->own, pace, &result);
    if (result.is_tried && call->flags.json)
        pace_print_json(&result);
    if (code)
        return code;
    if (!call->flags.json)
        pace_print(&result, pace);
    if (result.shard_count == 0 && !result.has_map)
        call_say(call, "without a map, this command has no effect on later changes");
    char rate[UNITS_TEXT_BYTES];
    if (result.has_map && pace->bytes_per_s > 0)
        call_say(call, "each host now transfers at most %s/s", units_print_bytes(pace->bytes_per_s, rate));
    return EXIT_CODE_OK;
}

static enum exit_code run_pause(struct call *call)
{
    const struct pace pace = {.sets_paused = true, .is_paused = true};
    enum exit_code code;
    return call_parse(call, NULL, &code) ? change_pace(call, &pace) : code;
}

const struct command command_pause = {
    .name = "pause",
    .synopsis = "pause [FLAG...]",
    .summary = "pause the transfers of pending changes",
    .text =
        "Pause the transfers of pending changes until areg-reconfig resume. Hosts that restart stay paused. Clients\n"
        "go on reading and writing, and use both configurations meanwhile. With a map, the pause is for all pools,\n"
        "and also holds back later changes, so that several of them move the data only once.\n\n"
        "Exit code: 0, or 4 if some hosts did not answer: they are named, and not paused.",
    .examples = "  areg-reconfig pause\n",
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_pause,
};

static enum exit_code run_throttle(struct call *call)
{
    enum exit_code code;
    struct pace pace = {.sets_rate = true};
    if (!call_parse(call, NULL, &code))
        return code;
    code = admin_parse_rate(call->own, "throttle", call->words[0], &pace.bytes_per_s);
    return code ? code : change_pace(call, &pace);
}

const struct command command_throttle = {
    .name = "throttle",
    .synopsis = "throttle [FLAG...] RATE",
    .summary = "limit the transfer rate of pending changes",
    .text =
        "Limit the transfer rate of each host in pending changes, for example \"20 MiB/s\"; none removes the limit.\n"
        "With a map, the limit is for all pools, and stays for later changes.",
    .examples = "  areg-reconfig throttle \"20 MiB/s\"\n"
                "  areg-reconfig throttle none\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_throttle,
};

/* ---------------------------------------------------------------- resume */

static enum exit_code run_resume(struct call *call)
{
    const char *rate = NULL;
    const struct flag flags[] = {{"rate", 0, FLAG_TEXT, &rate, "RATE",
                                  "limit each host's transfer rate, as in \"20 MiB/s\" (default: unchanged)", 0, 0},
                                 {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    struct pace pace = {.sets_paused = true, .sets_rate = rate != NULL};
    code = admin_parse_rate(call->own, "--rate", rate, &pace.bytes_per_s);
    return code ? code : resume_run(call->own, pace);
}

const struct command command_resume = {
    .name = "resume",
    .synopsis = "resume [FLAG...]",
    .summary = "complete pending changes",
    .text = "Complete all pending changes, including those of other admins. Paused transfers continue. An interrupted\n"
            "proposal is completed or canceled. With a map, hosts do this by themselves: the command ends a pause,\n"
            "and waits for them.\n\n"
            "Exit code: 0 finalized, or nothing was pending; 6 interrupted (the change is still pending), or the "
            "outcome is unknown;\n10 to 12 finalized, but a host has found no room (as for status).",
    .examples = "  areg-reconfig resume\n"
                "  areg-reconfig resume --pool default --rate none\n",
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_resume,
};
