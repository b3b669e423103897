#include "reconfig/run/map/pool_command.h"

#include "core/base/check.h"
#include "reconfig/run/change/apply.h"
#include "reconfig/run/change/report.h"
#include "reconfig/run/map_access.h"

static bool is_switch(const struct pool_command *command)
{
    return command->verb == EDIT_POOL_SET && command->flags->is_transactional;
}

/* ---------------------------------------------------------------- as an edit of the map */

static enum exit_code make(struct edit *edit)
{
    const struct pool_command *command = edit->arg;
    const char *name = command->name;
    const struct map_pool *known = map_pool_named(edit->base, name);
    struct map_edit *made = &edit->made;
    const bool creates = command->verb == EDIT_POOL_CREATE;
    if (command->verb == EDIT_POOL_SET && known && known->state == POOL_CREATING)
        return admin_fail_with(edit->admin, EXIT_CODE_CONFLICT, "pool %s is not ready: repeat its pool create", name);
    bool is_made = true;
    if (creates)
        is_made = map_edit_create_pool(made, &command->pool);
    else if (command->verb == EDIT_POOL_DELETE)
        is_made = map_edit_delete_pool(made, name);
    else
        is_made = (!edit->flags->code || map_edit_set_code(made, name, command->pool.code)) &&
                  (!edit->flags->is_decided || map_edit_set_kind(made, name, POOL_DECIDED)) &&
                  (!edit->flags->is_transactional || map_edit_set_kind(made, name, POOL_TRANSACTIONAL));
    if (is_made && edit->flags->on)
        is_made = map_edit_set_hosts(made, name, command->hosts, command->host_count);
    if (is_made || (creates ? !known || known->state == POOL_CREATING : known != NULL))
        return edit_verdict(edit, is_made);
    return admin_fail_with(edit->admin, creates ? EXIT_CODE_CONFLICT : EXIT_CODE_NOT_FOUND, "%s", made->why);
}

static enum exit_code run_as_edit(const struct pool_command *command)
{
    struct admin *admin = command->admin;
    struct edit edit = {
        .admin = admin,
        .flags = command->flags,
        .is_plan = command->is_plan,
        .is_apply = is_switch(command), /* That checks the members' release. */
        .pool_name = command->name,
        .make = make,
        .arg = command,
    };
    const bool creates = command->verb == EDIT_POOL_CREATE && !command->is_plan;
    if (creates)
        admin->console->explain_signals(
            "areg-reconfig: pool: interrupted; the pool may be missing or incomplete (no data is lost): "
            "see areg-reconfig pool list; unless it is ready, repeat the command\n");
    const enum exit_code code = edit_run(&edit);
    admin->console->explain_signals(NULL);
    if (!code && creates)
        admin_show(admin, "created: pool %s", command->name);
    return code;
}

/* ---------------------------------------------------------------- as a form of apply */

/* Go on as "apply --pool NAME WORD", or as its plan. That needs no map, and founds none. */
static enum exit_code run_as_change(const struct pool_command *command, const char *word)
{
    struct admin *admin = command->admin;
    struct edit_flags flags = *command->flags;
    struct apply apply = {.admin = admin, .flags = &flags};
    char why[CHANGE_WHY_BYTES];
    const enum areg_error error = change_parse(&word, 1, &apply.change, why);
    CHECK(!error);
    apply.change.is_forced = flags.is_forced;
    admin->pool_name = command->name;
    if (command->is_plan)
        return apply_plan(&apply);
    flags.reason = flags.reason ? flags.reason : "";
    admin->console->suggest_pool(admin, admin->pool_name);
    return apply_carry_out(&apply);
}

/* The switch to a transactional pool, and nothing else, is no reason to found the map. */
static enum exit_code run_switch(const struct pool_command *command)
{
    struct admin *admin = command->admin;
    struct shards shards;
    bool is_switched = true;
    bool needs_map = false;
    admin->pool_name = command->name;
    const enum exit_code code = admin_look(admin, &shards);
    for (const struct shard *shard = shards.at; !code && shard < shards.at + shards.count; shard++)
        if (shard->is_selected) {
            is_switched &= shard->has_current && shard->current.kind >= POOL_TRANSACTIONAL;
            needs_map |= shard->has_current && !code_can_decide(shard->current.code); /* to be refused there */
        }
    shards_fini(&shards);
    if (code)
        return code;
    if (needs_map || admin_has_map(admin))
        return run_as_edit(command);
    if (!is_switched || command->is_plan)
        return run_as_change(command, "transactional");
    admin_say(admin, "the cluster already has this change");
    report_tell(admin, &(struct report){0});
    return EXIT_CODE_OK;
}

enum exit_code pool_command_run(const struct pool_command *command)
{
    if (command->verb == EDIT_POOL_COMPACT)
        return run_as_change(command, "compact");
    if (is_switch(command) && !command->flags->code && !command->flags->on)
        return run_switch(command);
    return run_as_edit(command);
}
