/* areg-reconfig plan: shows what a change would do, and saves the plan on this machine. The cluster is not changed. */
#include "core/text/json.h"
#include "reconfig/cli/checks.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/forecast.h"
#include "reconfig/cli/kept.h"
#include "reconfig/cli/moves.h"

#include <stdlib.h>
#include <string.h>

static bool keep(const struct admin *admin, const struct proposal *proposal)
{
    struct kept_plan kept = {
        .cluster = admin->inquiry->cluster->digest,
        .is_forced = proposal->is_forced,
        .word_count = admin->call->word_count,
        .base_count = proposal->plan_count,
        .bases = calloc(proposal->plan_count, sizeof *kept.bases),
    };
    if (admin->inquiry->pool)
        snprintf(kept.pool, sizeof kept.pool, "%s", admin->inquiry->pool->name);
    memcpy(kept.words, admin->call->words, kept.word_count * sizeof kept.words[0]);
    for (unsigned i = 0; i < proposal->plan_count && kept.bases; i++) {
        const struct config *base = &proposal->plans[i].base;
        kept.bases[i] = (struct kept_base){.shard = base->shard, .index = base->index, .id = base->id};
    }
    char why[KEPT_WHY_BYTES] = "out of memory";
    const bool is_kept = kept.bases && kept_plan_write(admin, proposal->id, &kept, why) == AREG_OK;
    if (!is_kept)
        call_say(admin->call, "the plan could not be saved (%s): use apply with the same words", why);
    free(kept.bases);
    return is_kept;
}

static void print_json(const struct proposal *proposal, const struct problems *problems)
{
    fputs("{\"v\":1,", stdout);
    proposal_print_json(proposal, stdout);
    fputs(",\"problems\":[", stdout);
    for (unsigned i = 0; i < problems->count; i++) {
        fputs(i > 0 ? "," : "", stdout);
        json_print_string(stdout, problems->texts[i], strlen(problems->texts[i]));
    }
    puts("]}");
}

static void print_text(const struct shards *shards, const struct proposal *proposal, const struct problems *problems,
                       bool is_kept)
{
    proposal_print(shards, proposal, stdout);
    for (unsigned i = 0; i < problems->count; i++)
        printf("problem: %s\n", problems->texts[i]);
    if (is_kept)
        printf("plan %s; carry it out with: areg-reconfig apply %s\n", proposal->id, proposal->id);
    else
        printf("plan %s\n", proposal->id);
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
    const bool is_kept = problems.code != EXIT_CODE_REFUSED && keep(admin, proposal);
    if (!is_admin)
        problems_add(&problems, EXIT_CODE_DENIED, "apply needs an admin's key");
    if (admin->call->flags.json)
        print_json(proposal, &problems);
    else
        print_text(shards, proposal, &problems, is_kept);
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

static enum exit_code run_plan(struct call *call)
{
    struct admin *admin = call->own;
    bool is_forced = false;
    const struct flag flags[] = {{"force", 0, FLAG_SWITCH, &is_forced, NULL,
                                  "allow a code that tolerates no failure, and hosts without enough free space", 0, 0},
                                 {0}};
    enum exit_code code;
    struct change change;
    char why[CHANGE_WHY_BYTES];
    if (!call_parse(call, flags, &code))
        return code;
    if (change_parse(admin->call->words, admin->call->word_count, &change, why) != AREG_OK)
        return call_fail_usage(call, "%s", why);
    change.is_forced = is_forced;
    struct shards shards;
    struct proposal proposal = {0};
    code = moves_look(admin, &change, &shards);
    const bool is_denied = !code && !may_apply(admin, &shards);
    if (!code)
        code = proposal_make(admin, &shards, &change, &proposal);
    if (!code && proposal.plan_count == 0)
        code = call_fail(call, EXIT_CODE_REFUSED, "nothing changes: the configurations already have these addresses");
    if (!code)
        code = show(admin, &shards, &proposal, !is_denied);
    proposal_fini(&proposal);
    shards_fini(&shards);
    return is_denied ? EXIT_CODE_DENIED : code;
}

const struct command command_plan = {
    .name = "plan",
    .synopsis = "plan [FLAG...] CHANGE...",
    .summary = "show what a change would do, without changing anything",
    .text =
        "Show which hosts a change adds, keeps and removes, how much it sends over the network, how much the new\n"
        "configuration stores and how many failures it tolerates. Also check that all hosts it needs are up and have\n"
        "enough free space. The plan gets an id: \"apply PLAN-ID\" carries it out, unless the configuration has\n"
        "changed since.\n\n"
        "All CHANGE words together describe one new configuration, in any order:\n"
        "  add HOST@ADDRESS           add a member; n grows, unless recode is given\n"
        "  remove HOST                remove a member\n"
        "  replace HOST HOST@ADDRESS  put another host in its place; the same host, if it lost its data\n"
        "  host move HOST@ADDRESS...  give members new addresses; see areg-reconfig host --help\n"
        "  recode CODE                " CODE_FORMS "\n"
        "  delta NUMBER               superseded values that hosts keep for reads still in progress\n"
        "  decided                    switch to a decided pool, for compare-and-set; this cannot be undone\n"
        "Hosts in the cluster file need no address. Without --pool, the change is for all pools; a pool ignores\n"
        "\"remove\" and \"replace\" of hosts that only other pools have.\n\n"
        "Exit code: what apply would give now: 0 possible, 4 hosts do not answer or cannot reach each other, 5 "
        "another\n"
        "change is pending, 7 no admin's key (the plan is still shown) or a host denies access, 9 refused as unsafe.",
    .examples = "  areg-reconfig plan replace s2 s6@tcp://10.0.0.6:7600\n"
                "  areg-reconfig plan --pool default recode rs:9,5 add s6@tcp://h6:7600 add s7@tcp://h7:7600 \\\n"
                "                     add s8@tcp://h8:7600 add s9@tcp://h9:7600\n"
                "  areg-reconfig plan replace s3 s3\n"
                "  areg-reconfig plan --pool meta decided\n",
    .word_count_min = 1,
    .word_count_max = ADMIN_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_plan,
};
