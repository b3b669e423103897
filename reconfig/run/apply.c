#include "reconfig/run/apply.h"

#include "reconfig/run/checks.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/map_apply.h"
#include "reconfig/run/moves.h"
#include "reconfig/run/report.h"
#include "reconfig/run/resume.h"

static enum exit_code check_saved(const struct apply *apply, const struct shards *shards)
{
    return apply->check_saved ? apply->check_saved(apply, shards) : EXIT_CODE_OK;
}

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

static enum exit_code propose(const struct apply *apply, struct shards *shards, struct proposal *proposal)
{
    apply->admin->console->cache_configs(apply->admin, shards);
    enum exit_code code = shards_check_admin(apply->admin, shards);
    if (!code && !apply->check_saved)
        code = moves_finish_pending(apply->admin, &apply->change, shards);
    if (!code)
        code = check_saved(apply, shards);
    if (code || !apply->is_undo)
        return code ? code : proposal_make(apply->admin, shards, &apply->change, proposal);
    struct past past;
    code = past_gather(&past, apply->admin, shards);
    if (!code)
        code = proposal_undo(apply->admin, &past, apply->flags->is_forced, proposal);
    past_fini(&past);
    return code;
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
    enum exit_code code = propose(apply, shards, &proposal);
    if (code)
        moves_advise(apply->admin, &apply->change, code);
    else
        code = proposal.plan_count > 0 ? carry_out(apply, shards, &proposal) : tell_nothing_left(apply->admin);
    proposal_fini(&proposal);
    return code;
}

static enum exit_code change_map(const struct apply *apply, const struct shards *shards)
{
    struct edit edit = {.admin = apply->admin,
                        .flags = apply->flags,
                        .pool_name = apply->admin->pool_name,
                        .is_apply = true,
                        .is_once = apply->check_saved != NULL};
    enum exit_code code = check_saved(apply, shards);
    if (!code)
        code = apply->is_undo ? map_undo(&edit) : map_apply(&edit, &apply->change);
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
        code = change_check_scope(admin, &shards, &apply->change, apply->flags);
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
