/* areg-reconfig apply and undo: plan a change, check it, and carry it out until it is finalized. */
#include "core/os/clock.h"
#include "reconfig/cli/checks.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/kept.h"
#include "reconfig/cli/map_access.h"
#include "reconfig/cli/map_apply.h"
#include "reconfig/cli/moves.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/watch.h"

#include <string.h>

/* One run of apply or undo. */
struct apply {
    struct admin *admin;
    bool is_undo;
    struct edit_flags *flags;
    const char *plan_id; /* NULL: the change was described on the command line */
    struct kept_plan kept;
    const char *host_words[1 + ADMIN_WORD_COUNT_MAX]; /* "host", and the words of that command */
    struct change change;
};

/* ---------------------------------------------------------------- arguments */

/* Parse the change from the arguments, or from the saved plan if the only argument is a plan id. */
static enum exit_code read_words(struct apply *apply)
{
    struct admin *admin = apply->admin;
    const char *const *words = admin->call->words;
    unsigned word_count = admin->call->word_count;
    char why[KEPT_WHY_BYTES];
    if (admin->call->command == &command_host) {
        apply->host_words[0] = command_host.name;
        memcpy(apply->host_words + 1, words, word_count++ * sizeof words[0]);
        words = apply->host_words;
    } else if (word_count == 1 && plan_id_is_valid(words[0])) {
        const enum areg_error error = kept_plan_read(admin, words[0], &apply->kept, why);
        if (error == AREG_ENOTFOUND)
            return call_fail(admin->call, EXIT_CODE_NOT_FOUND,
                             "no such plan on this machine (%s); describe the change instead", why);
        if (error)
            return call_fail(admin->call, EXIT_CODE_ERROR, "%s", why);
        apply->plan_id = words[0];
        apply->flags->is_forced |= apply->kept.is_forced;
        words = apply->kept.words;
        word_count = apply->kept.word_count;
        if (admin->pool_name && strcmp(admin->pool_name, apply->kept.pool) != 0)
            return call_fail_usage(admin->call, "%s was made for %s%s", apply->plan_id,
                                   apply->kept.pool[0] ? "pool " : "all pools", apply->kept.pool);
        admin->pool_name = apply->kept.pool[0] ? apply->kept.pool : NULL;
    }
    char change_why[CHANGE_WHY_BYTES];
    if (change_parse(words, word_count, &apply->change, change_why) != AREG_OK)
        return call_fail_usage(admin->call, "%s", change_why);
    apply->change.is_forced = apply->flags->is_forced;
    return EXIT_CODE_OK;
}

/* A saved plan is valid only while the shards still have the configurations that it was made for. */
static enum exit_code check_kept(const struct apply *apply, const struct shards *shards)
{
    const struct admin *admin = apply->admin;
    if (apply->plan_id && !config_id_equal(apply->kept.cluster, admin->inquiry->cluster->digest))
        return call_fail(admin->call, EXIT_CODE_CONFLICT, "%s was made for another cluster", apply->plan_id);
    for (unsigned i = 0; i < apply->kept.base_count; i++) {
        const struct kept_base *base = &apply->kept.bases[i];
        const struct shard *shard = shards_find(shards, base->shard);
        char code_text[CODE_TEXT_BYTES];
        char time_text[TIME_TEXT_BYTES];
        if (!shard || !shard->has_current || config_id_equal(shard->current.id, base->id))
            continue;
        return call_fail(admin->call, EXIT_CODE_CONFLICT,
                         "%s is outdated: it was made for c%u of shard %u, which has c%u now (%s, %u members, by %s "
                         "at %s); make a new plan",
                         apply->plan_id, base->index, base->shard, shard->current.index,
                         code_print(shard->current.code, code_text), shard->current.member_count,
                         shard->current.author[0] ? shard->current.author : "unknown",
                         print_time(shard->current.time_ns, time_text));
    }
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- carrying it out */

/* Fail with the problems that prevent the change, if there are any. */
static enum exit_code check_problems(struct apply *apply, const struct shards *shards, struct proposal *proposal)
{
    struct problems problems;
    const enum exit_code code = proposal_check(apply->admin, shards, proposal, &problems);
    return code ? code : problems_fail(apply->admin, &problems, "nothing was changed");
}

static enum exit_code carry_out(struct apply *apply, struct shards *shards, struct proposal *proposal)
{
    struct runs runs;
    enum exit_code code = check_problems(apply, shards, proposal);
    if (!code)
        code = runs_init(&runs, apply->admin, proposal->plan_count);
    if (code)
        return code;
    char author[HOST_ID_BYTES_MAX + 1];
    admin_name_author(author);
    proposal_sign(proposal, author, apply->flags->reason, clock_wall_ns());
    if (!apply->admin->call->flags.quiet && !apply->admin->call->flags.json)
        proposal_print(shards, proposal, stderr);
    proposal_hand_over_history(apply->admin, shards, proposal);
    runs.bytes_per_s = apply->flags->bytes_per_s;
    for (unsigned i = 0; i < proposal->plan_count; i++)
        runs_add(&runs, shards_find(shards, proposal->plans[i].base.shard), &proposal->plans[i]);
    code = watch_runs(shards, &runs, proposal, proposal->register_count);
    moves_advise(apply->admin, &apply->change, code);
    runs_fini(&runs);
    return code;
}

static enum exit_code propose(const struct apply *apply, struct shards *shards, struct proposal *proposal)
{
    kept_configs_add(apply->admin, shards);
    enum exit_code code = shards_check_admin(apply->admin, shards);
    if (!code && !apply->plan_id)
        code = moves_finish_pending(apply->admin, &apply->change, shards);
    if (!code)
        code = check_kept(apply, shards);
    if (code || !apply->is_undo)
        return code ? code : proposal_make(apply->admin, shards, &apply->change, proposal);
    struct past past;
    code = past_gather(&past, apply->admin, shards);
    if (!code)
        code = proposal_undo(apply->admin, &past, apply->flags->is_forced, proposal);
    past_fini(&past);
    return code;
}

static enum exit_code tell_nothing_left(const struct call *call)
{
    if (call->flags.json)
        watch_print_no_results_json();
    else
        puts("all configurations have these addresses");
    return EXIT_CODE_OK;
}

static enum exit_code change_configs(struct apply *apply, struct shards *shards)
{
    struct proposal proposal = {0};
    enum exit_code code = propose(apply, shards, &proposal);
    if (code)
        moves_advise(apply->admin, &apply->change, code);
    else
        code = proposal.plan_count > 0 ? carry_out(apply, shards, &proposal) : tell_nothing_left(apply->admin->call);
    proposal_fini(&proposal);
    return code;
}

static enum exit_code change_map(struct apply *apply, const struct shards *shards)
{
    struct edit edit = {.admin = apply->admin,
                        .flags = apply->flags,
                        .pool_name = apply->admin->pool_name,
                        .is_apply = true,
                        .is_once = apply->plan_id != NULL};
    enum exit_code code = check_kept(apply, shards);
    if (!code)
        code = apply->is_undo ? map_undo(&edit) : map_apply(&edit, &apply->change);
    moves_advise(apply->admin, &apply->change, code);
    return code;
}

enum exit_code apply_run(struct admin *admin, struct edit_flags *flags)
{
    const struct command *command = admin->call->command;
    struct apply apply = {.admin = admin, .is_undo = command == &command_undo, .flags = flags};
    struct shards shards = {0};
    if (!flags->reason)
        flags->reason = apply.is_undo ? "undo" : command == &command_host ? "host move" : "";
    enum exit_code code = edit_flags_check(admin, EDIT_APPLY, flags);
    if (!code && !apply.is_undo)
        code = read_words(&apply);
    admin->call->hint->values[HINT_POOL] = admin->pool_name; /* It may stem from a plan, or from "pool compact". */
    if (!code)
        code = moves_look(admin, &apply.change, &shards);
    if (code && shards.count > 0)
        moves_advise(admin, &apply.change, code);
    if (!code)
        code = change_check_scope(admin, &shards, &apply.change, flags);
    if (!code)
        code = admin_has_map(admin) ? change_map(&apply, &shards) : change_configs(&apply, &shards);
    shards_fini(&shards);
    kept_plan_fini(&apply.kept);
    return code;
}

struct recode {
    struct code code;
    uint64_t serial; /* of the map for which the code was chosen */
};

static enum exit_code make_recode(struct edit *edit)
{
    const struct recode *recode = edit->arg;
    if (edit->base->serial != recode->serial)
        return admin_fail_write(edit->admin, &(struct map_outcome){.error = AREG_ESTALE});
    return edit_verdict(edit, map_edit_set_code(&edit->made, edit->pool_name, recode->code));
}

enum exit_code apply_code(struct admin *admin, struct shards *shards, struct code code, struct edit_flags *flags)
{
    if (shards_founded_map(shards)) {
        const struct recode recode = {code, shards->map->serial};
        struct edit edit = {.admin = admin,
                            .flags = flags,
                            .pool_name = admin->pool_name,
                            .is_apply = true,
                            .is_once = true,
                            .keeps_racks = true,
                            .make = make_recode,
                            .arg = &recode};
        return edit_run(&edit);
    }
    bool has_pending = false;
    bool has_other_code = false;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        const struct config *last = shard->has_pending ? &shard->pending : &shard->current;
        has_pending |= shard->is_selected && shard->has_pending;
        has_other_code |= shard->is_selected && !code_equal(last->code, code);
    }
    struct apply apply = {.admin = admin, .flags = flags, .change = {.has_code = true, .code = code}};
    const enum exit_code outcome = has_pending ? resume_pending(admin, shards) : EXIT_CODE_OK;
    return outcome || !has_other_code ? outcome : change_configs(&apply, shards);
}

static enum exit_code run_either(struct call *call)
{
    struct edit_flags flags;
    enum exit_code code;
    return edit_flags_parse(call, EDIT_APPLY, &flags, &code) ? apply_run(call->own, &flags) : code;
}

const struct command command_apply = {
    .name = "apply",
    .synopsis = "apply [FLAG...] PLAN-ID | CHANGE...",
    .summary = "carry out a plan or a change",
    .text =
        "Carry out a saved plan, or a CHANGE (see areg-reconfig plan --help), while clients go on reading and\n"
        "writing. Prints when the change is decided, the progress of the transfer, when the change is finalized, and\n"
        "which hosts can be decommissioned.\n\n"
        "A decided change stays decided: if this program or its terminal dies, no data is lost, hosts go on moving\n"
        "the registers assigned to them, and any admin can complete the change with areg-reconfig resume. With a\n"
        "map, hosts complete it by themselves, and there is one line for each pool.\n\n"
        "Exit code: 0 finalized, 3 no such plan, 4 hosts do not answer (nothing was changed), 5 conflict (the\n"
        "configuration changed after the plan was made), 6 interrupted (the change is decided, or may be), 7 no "
        "admin's\n"
        "key, 9 refused as unsafe, 10 to 12 finalized, but a host has found no room (as for status).",
    .examples = "  areg-reconfig apply replace s2 s6@tcp://10.0.0.6:7600 -m \"s2 has a bad disk\"\n"
                "  areg-reconfig apply p-4f2a91c0de --rate \"50 MiB/s\"\n"
                "  areg-reconfig apply --pool meta recode repl:5 add s4 add s5\n",
    .word_count_min = 1,
    .word_count_max = ADMIN_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_either,
};

const struct command command_undo = {
    .name = "undo",
    .synopsis = "undo [FLAG...]",
    .summary = "return to the configuration before the last change",
    .text =
        "Change the members, the code and delta back to what they were before the last change. This is a new change:\n"
        "removed hosts have to be up again, with or without data, and values keep what was written meanwhile.\n"
        "The switch to a transactional or decided pool cannot be undone.\n\n"
        "Exit code: as for apply; 3 if the previous configuration is not in the history.",
    .examples = "  areg-reconfig undo\n"
                "  areg-reconfig undo --pool default -m \"rs:9,5 is too slow\"\n",
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_either,
};
