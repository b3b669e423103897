/* areg-reconfig plan: shows what a change would do, and saves the plan on this machine. The cluster is not changed. */
#include "core/text/json_writer.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/plan_cache.h"
#include "reconfig/cli/print/edit_print.h"
#include "reconfig/cli/print/proposal_print.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/forecast.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/map_apply.h"
#include "reconfig/run/moves.h"

#include <stdlib.h>
#include <string.h>

static bool is_undo(const struct admin *admin)
{
    return admin->call->word_count == 1 && strcmp(admin->call->words[0], command_undo.name) == 0;
}

static bool keep(const struct admin *admin, const struct proposal *proposal)
{
    struct cached_plan kept = {
        .cluster = admin->inquiry->cluster->digest,
        .is_forced = proposal->is_forced,
        .word_count = admin->call->word_count,
        .base_count = proposal->plan_count,
        .bases = calloc(proposal->plan_count + 1, sizeof *kept.bases),
    };
    if (admin->inquiry->pool)
        snprintf(kept.pool, sizeof kept.pool, "%s", admin->inquiry->pool->name);
    memcpy(kept.words, admin->call->words, kept.word_count * sizeof kept.words[0]);
    for (unsigned i = 0; i < proposal->plan_count && kept.bases; i++) {
        const struct config *base = &proposal->plans[i].base;
        kept.bases[i] = (struct cached_base){.shard = base->shard, .index = base->index, .id = base->id};
    }
    char why[PLAN_CACHE_WHY_BYTES] = "out of memory";
    const bool is_kept = kept.bases && cached_plan_write(admin, proposal->id, &kept, why) == AREG_OK;
    if (!is_kept)
        call_say(admin->call, "the plan could not be saved (%s): use apply with the same words", why);
    free(kept.bases);
    return is_kept;
}

/* A plan is shown with its problems. It is saved unless it is unsafe: hosts that are down may come back. */
static enum exit_code show(struct admin *admin, const struct shards *shards, struct proposal *proposal, bool is_admin)
{
    struct problems problems;
    const enum exit_code code = proposal_check(admin, shards, proposal, &problems);
    if (code)
        return code;
    if (problems.count == 0)
        forecast_reach(admin, shards, proposal, &problems);
    const bool is_kept = problems.code != EXIT_CODE_REFUSED && !is_undo(admin) && keep(admin, proposal);
    if (!is_admin)
        problems_add(&problems, EXIT_CODE_DENIED, "apply needs an admin's key");
    if (admin->call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        proposal_print_json(&json, proposal);
        problems_print_json(&json, "problems", admin->call, &problems);
        json_end_document(&json);
    } else {
        proposal_print(shards, proposal, stdout);
        problems_print(admin, &problems, proposal->id, is_kept);
    }
    return problems.code;
}

/* Run the first check of apply. Its complaint goes to stderr alone, since the plan is printed all the same. */
static bool may_apply(const struct admin *admin, const struct shards *shards)
{
    struct call call = *admin->call;
    struct admin applying = *admin;
    call.command = &command_apply;
    call.flags.json = false;
    applying.call = &call;
    return shards_check_admin(&applying, shards) == EXIT_CODE_OK;
}

static enum exit_code plan_configs(struct admin *admin, const struct shards *shards, const struct change *change)
{
    struct proposal proposal = {0};
    const bool is_denied = !may_apply(admin, shards);
    struct past past = {0};
    enum exit_code code =
        is_undo(admin) ? past_gather(&past, admin, shards) : proposal_make(admin, shards, change, &proposal);
    if (!code && is_undo(admin))
        code = proposal_undo(admin, &past, change->is_forced, &proposal);
    past_fini(&past);
    if (!code && proposal.plan_count == 0)
        code = call_fail(admin->call, EXIT_CODE_REFUSED,
                         "nothing changes: the configurations already have these addresses");
    if (!code)
        code = show(admin, shards, &proposal, !is_denied);
    proposal_fini(&proposal);
    return is_denied ? EXIT_CODE_DENIED : code;
}

enum exit_code plan_change(struct admin *admin, struct edit_flags *flags)
{
    struct change change = {0};
    char why[CHANGE_WHY_BYTES];
    enum exit_code code = edit_flags_check(admin, EDIT_APPLY, flags);
    if (code)
        return code;
    if (!is_undo(admin) && change_parse(admin->call->words, admin->call->word_count, &change, why) != AREG_OK)
        return call_fail_usage(admin->call, "%s", why);
    change.is_forced = flags->is_forced;
    struct shards shards;
    struct edit edit = {.admin = admin,
                        .flags = flags,
                        .pool_name = admin->pool_name,
                        .is_apply = true,
                        .show_plan = edit_print_plan,
                        .keep = is_undo(admin) ? NULL : keep};
    code = moves_look(admin, &change, &shards);
    if (!code)
        code = change_check_scope(admin, &shards, &change, flags);
    if (!code && !admin_has_map(admin))
        code = plan_configs(admin, &shards, &change);
    else if (!code)
        code = is_undo(admin) ? map_undo(&edit) : map_apply(&edit, &change);
    shards_fini(&shards);
    return code;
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
        "  delta NUMBER               superseded values that hosts keep for reads still in progress\n"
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
    .word_count_max = ADMIN_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_plan,
};
