#include "reconfig/run/change/apply.h"

#include "core/cluster/map_pools.h"
#include "core/cluster/switch_command.h"
#include "reconfig/run/change/forecast.h"
#include "reconfig/run/change/report.h"
#include "reconfig/run/change/resume.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/map/map_apply.h"
#include "reconfig/run/map/moves.h"
#include "reconfig/run/map_access.h"

/* ---------------------------------------------------------------- the steps that plan and apply share */

/* Only a transactional pool can be compacted. */
static enum exit_code check_kinds(const struct admin *admin, const struct shards *shards, const struct change *change)
{
    char command[SWITCH_COMMAND_BYTES];
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        const struct config *config = &shard->current;
        if (!change->compacts || change->kind >= POOL_TRANSACTIONAL || !shard->is_selected || !shard->has_current ||
            shard->shard == MAP_SHARD || config->kind >= POOL_TRANSACTIONAL || shard_is_switching(shard))
            continue;
        return admin_fail_with(
            admin, EXIT_CODE_REFUSED,
            "pool %s is not transactional, so it keeps its tombstones; to switch it and drop them, run: %s",
            shard->pool->name, switch_command_print(shard->pool->name, config->code, command));
    }
    return EXIT_CODE_OK;
}

/* Check that the change and the flags fit the cluster. */
static enum exit_code check_scope(const struct apply *apply, const struct shards *shards)
{
    const struct admin *admin = apply->admin;
    const struct change *change = &apply->change;
    const struct map *map = admin->inquiry->map;
    unsigned pool_count = 0;
    for (unsigned i = 0; i < map->pool_count; i++)
        pool_count += map_pool_is_chosen(&map->pools[i], NULL);
    if (change->kind >= POOL_DECIDED && !admin->inquiry->pool && pool_count > 1)
        return admin_fail_usage(
            admin, "the switch to a %s pool cannot be undone, and the cluster has %u pools: name one with --pool",
            pool_kind_name(change->kind), pool_count);
    if (admin->inquiry->pool && admin->inquiry->pool->shard_first == MAP_SHARD)
        return admin_fail_usage(admin, "the map's own pool follows the hosts; leave out --pool");
    if (apply->flags->is_detached && !admin_has_map(admin))
        return admin_fail_usage(admin, "without a map, only this command completes the change: leave out --no-wait");
    return check_kinds(admin, shards, change);
}

/* Without a map, plan each shard directly. */
static enum exit_code propose(const struct apply *apply, const struct shards *shards, struct proposal *proposal)
{
    if (!apply->is_undo)
        return proposal_make(apply->admin, shards, &apply->change, proposal);
    struct earlier_configs earlier;
    enum exit_code code = earlier_configs_gather(&earlier, apply->admin, shards);
    if (!code)
        code = proposal_undo(apply->admin, &earlier, apply->flags->is_forced, proposal);
    earlier_configs_fini(&earlier);
    return code;
}

/* With a map, the change is an edit of it. */
static struct edit edit_of(const struct apply *apply)
{
    return (struct edit){.admin = apply->admin,
                         .flags = apply->flags,
                         .pool_name = apply->admin->pool_name,
                         .is_apply = true,
                         .is_once = apply->cached != NULL};
}

static enum exit_code run_edit(const struct apply *apply, struct edit *edit)
{
    return apply->is_undo ? map_undo(edit) : map_apply(edit, &apply->change);
}

/* ---------------------------------------------------------------- plan */

static enum exit_code show_proposal(const struct apply *apply, const struct shards *shards, struct proposal *proposal,
                                    const char *denial)
{
    struct problems problems;
    if (proposal->plan_count == 0)
        return admin_fail_with(apply->admin, EXIT_CODE_REFUSED,
                               "nothing changes: the configurations already have these addresses");
    const enum exit_code code = proposal_check(apply->admin, shards, proposal, &problems);
    if (code)
        return code;
    if (problems.count == 0)
        forecast_reach(apply->admin, shards, proposal, &problems);
    struct preview preview = {.shards = shards,
                              .proposal = proposal,
                              .problems = &problems,
                              .denial = denial,
                              .change = apply->is_undo ? NULL : &apply->change};
    return preview_tell(apply->admin, &preview);
}

/* The plan is also shown to a key that cannot apply it. */
static enum exit_code plan_configs(const struct apply *apply, const struct shards *shards)
{
    struct admin applying = *apply->admin;
    applying.checks_for = "apply";
    const bool is_denied = shards_check_admin(&applying, shards) != EXIT_CODE_OK;
    struct proposal proposal = {0};
    enum exit_code code = propose(apply, shards, &proposal);
    if (!code)
        code = show_proposal(apply, shards, &proposal, is_denied ? "apply needs an admin's key" : NULL);
    proposal_fini(&proposal);
    return is_denied ? EXIT_CODE_DENIED : code;
}

static enum exit_code plan_map(const struct apply *apply)
{
    struct edit edit = edit_of(apply);
    edit.is_plan = true;
    return run_edit(apply, &edit);
}

enum exit_code apply_plan(const struct apply *apply)
{
    struct shards shards;
    enum exit_code code = moves_look(apply->admin, &apply->change, &shards);
    if (!code)
        code = check_scope(apply, &shards);
    if (!code)
        code = admin_has_map(apply->admin) ? plan_map(apply) : plan_configs(apply, &shards);
    shards_fini(&shards);
    return code;
}

/* ---------------------------------------------------------------- apply */

/* Fail with the problems that prevent the change, if there are any. */
static enum exit_code check_problems(const struct apply *apply, const struct shards *shards, struct proposal *proposal)
{
    struct problems problems;
    const enum exit_code code = proposal_check(apply->admin, shards, proposal, &problems);
    return code ? code : problems_fail(apply->admin, &problems, "nothing was changed");
}

static enum exit_code carry_out(const struct apply *apply, struct shards *shards, struct proposal *proposal)
{
    struct runs runs;
    enum exit_code code = check_problems(apply, shards, proposal);
    if (!code)
        code = runs_init(&runs, apply->admin, proposal->plan_count);
    if (code)
        return code;
    char author[HOST_ID_BYTES_MAX + 1];
    apply->admin->console->name_author(author);
    proposal_sign(proposal, author, apply->flags->reason, port_wall_ns(apply->admin->inquiry->port));
    apply->admin->console->show_proposal(apply->admin, shards, proposal);
    proposal_hand_over_history(apply->admin, shards, proposal);
    runs.bytes_per_s = apply->flags->bytes_per_s;
    for (unsigned i = 0; i < proposal->plan_count; i++)
        runs_add(&runs, shards_find(shards, proposal->plans[i].base.shard), &proposal->plans[i]);
    code = runs_complete(shards, &runs, proposal, proposal->register_count);
    moves_advise(apply->admin, &apply->change, code);
    runs_fini(&runs);
    return code;
}

/* A cached plan is only for the configurations that it has found, so it completes no pending change. */
static enum exit_code prepare(const struct apply *apply, struct shards *shards)
{
    apply->admin->console->cache_configs(apply->admin, shards);
    const enum exit_code code = shards_check_admin(apply->admin, shards);
    if (code)
        return code;
    return apply->cached ? cached_plan_check(apply->admin, apply->cached, shards)
                         : moves_finish_pending(apply->admin, &apply->change, shards);
}

static enum exit_code tell_nothing_left(const struct admin *admin)
{
    admin_show(admin, "all configurations have these addresses");
    report_tell(admin, &(struct report){0});
    return EXIT_CODE_OK;
}

static enum exit_code change_configs(const struct apply *apply, struct shards *shards)
{
    struct proposal proposal = {0};
    enum exit_code code = prepare(apply, shards);
    if (!code)
        code = propose(apply, shards, &proposal);
    if (code)
        moves_advise(apply->admin, &apply->change, code);
    else
        code = proposal.plan_count > 0 ? carry_out(apply, shards, &proposal) : tell_nothing_left(apply->admin);
    proposal_fini(&proposal);
    return code;
}

static enum exit_code change_map(const struct apply *apply, const struct shards *shards)
{
    struct edit edit = edit_of(apply);
    enum exit_code code = apply->cached ? cached_plan_check(apply->admin, apply->cached, shards) : EXIT_CODE_OK;
    if (!code)
        code = run_edit(apply, &edit);
    moves_advise(apply->admin, &apply->change, code);
    return code;
}

enum exit_code apply_carry_out(const struct apply *apply)
{
    struct admin *admin = apply->admin;
    struct shards shards;
    enum exit_code code = moves_look(admin, &apply->change, &shards);
    if (code && shards.count > 0)
        moves_advise(admin, &apply->change, code);
    if (!code)
        code = check_scope(apply, &shards);
    if (!code)
        code = admin_has_map(admin) ? change_map(apply, &shards) : change_configs(apply, &shards);
    shards_fini(&shards);
    return code;
}

/* ---------------------------------------------------------------- another code */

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

enum exit_code apply_code(struct admin *admin, struct shards *shards, struct code code, const struct edit_flags *flags)
{
    if (shards_founded_map(shards)) {
        const struct recode recode = {code, shards->map->serial};
        struct edit edit = {.admin = admin,
                            .flags = flags,
                            .pool_name = admin->pool_name,
                            .is_apply = true,
                            .is_once = true,
                            .keeps_domains = true,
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
