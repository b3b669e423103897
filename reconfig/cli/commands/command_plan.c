/* areg-reconfig plan: shows what a change would do, and saves the plan on this machine. The cluster is not changed. */
#include "reconfig/cli/commands/commands.h"
#include "reconfig/run/change/apply.h"

#include <string.h>

static enum exit_code plan_change(struct admin *admin, struct edit_flags *flags)
{
    const struct call *call = admin->call;
    const bool is_undo = call->word_count == 1 && strcmp(call->words[0], command_undo.name) == 0;
    struct apply apply = {.admin = admin, .flags = flags, .is_undo = is_undo};
    char why[CHANGE_WHY_BYTES];
    const enum exit_code code = edit_flags_check(admin, EDIT_APPLY, flags);
    if (code)
        return code;
    if (!is_undo && change_parse(call->words, call->word_count, &apply.change, why) != AREG_OK)
        return call_fail_usage(call, "%s", why);
    apply.change.is_forced = flags->is_forced;
    return apply_plan(&apply);
}

static enum exit_code run_plan(struct call *call)
{
    struct edit_flags flags;
    enum exit_code code;
    if (call->argc > 0 && strcmp(call->argv[0], command_rescue.name) == 0)
        return rescue_plan_run(call);
    if (!edit_flags_parse(call, EDIT_HOST | EDIT_POOL, &flags, &code))
        return code;
    if (strcmp(call->words[0], command_rescue.name) == 0)
        return call_fail_usage(call, "put the flags after the word rescue");
    const char *const *rest = call->words + 1;
    const unsigned rest_count = call->word_count - 1;
    if (strcmp(call->words[0], command_pool.name) == 0)
        return pool_words_run(call->own, rest, rest_count, &flags);
    if (strcmp(call->words[0], command_host.name) == 0 && (rest_count == 0 || strcmp(rest[0], "move") != 0))
        return host_words_run(call->own, rest, rest_count, &flags);
    return plan_change(call->own, &flags);
}

const struct command command_plan = {
    .name = "plan",
    .synopsis = "plan [FLAG...] host ... | pool ... | rescue ... | undo | CHANGE...",
    .summary = "show what a change would do, without changing anything",
    .text =
        "Before host, pool or rescue, with its flags: show the slots and bytes that would move, the fullest host\n"
        "afterwards, and the time. A change that fills a host above 90 % is refused, unless it replaces a lost one.\n\n"
        "Before a CHANGE: show what apply would do, and check that all hosts it needs are up and have enough free\n"
        "space. The plan gets an id: \"apply PLAN-ID\" carries it out, unless the configuration has changed since.\n\n"
        "All CHANGE words together describe one new configuration, in any order:\n"
        "  add HOST@ADDRESS           add a member; n grows, unless recode is given\n"
        "  remove HOST                remove a member\n"
        "  replace HOST HOST@ADDRESS  put another host in its place; the same host, if it lost its data\n"
        "  host move HOST@ADDRESS...  give members new addresses; see areg-reconfig host --help\n"
        "  recode CODE                " CODE_FORMS "\n"
        "  delta NUMBER               the most superseded values that hosts keep for reads still in progress\n"
        "  transactional              switch to a transactional pool; this cannot be undone\n"
        "  decided                    the same with only compare-and-set, which clients of 0.1.0 can use\n"
        "  compact                    drop the tombstones of a transactional pool, as every change does\n"
        "Hosts in the cluster file need no address. Without --pool, the change is for all pools; a pool ignores\n"
        "\"remove\" and \"replace\" of hosts that only other pools have. In a pool that spreads over more than n "
        "hosts,\n"
        "only recode changes n.\n\n"
        "Exit code: what apply would give now: 0 possible, 4 hosts do not answer or cannot reach each other, 5 "
        "another\n"
        "change is pending, 7 no admin's key (the plan is still shown) or a host denies access, 9 refused as unsafe.",
    .examples = "  areg-reconfig plan host add s6@tcp://10.0.0.6:7600 --rack r3\n"
                "  areg-reconfig plan replace s2 s6@tcp://10.0.0.6:7600\n"
                "  areg-reconfig plan --pool default recode rs:9,5 add s6@tcp://h6:7600 add s7@tcp://h7:7600 \\\n"
                "                     add s8@tcp://h8:7600 add s9@tcp://h9:7600\n"
                "  areg-reconfig plan replace s3 s3\n"
                "  areg-reconfig plan --pool meta transactional\n",
    .word_count_min = 1,
    .word_count_max = CHANGE_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_plan,
};
