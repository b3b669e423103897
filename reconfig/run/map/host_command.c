#include "reconfig/run/map/host_command.h"

#include "reconfig/run/map/edit.h"

#include <assert.h>
#include <string.h>

static_assert((int)CHANGE_WORD_COUNT_MAX <= (int)HOST_COUNT_MAX, "an edit has room for all newcomers");

static bool set_host(struct edit *edit, const struct host_id *id)
{
    const struct edit_flags *flags = edit->flags;
    return (!flags->rack || map_edit_set_rack(&edit->made, id, flags->rack)) &&
           (flags->weight == NOT_GIVEN || map_edit_set_weight(&edit->made, id, (uint32_t)flags->weight));
}

static bool replace_host(struct edit *edit, const struct map_host *known, const struct map_host *host)
{
    if (known->incarnation == host->incarnation && strcmp(known->address, host->address) == 0)
        return true;
    return map_edit_add_host(&edit->made, host) &&
           (known->weight > 0 || map_edit_set_weight(&edit->made, &host->id, 0));
}

/* A second host with the id of one that serves is more likely a mistake than a move. */
static enum exit_code add_host(struct edit *edit, const struct map_host *host)
{
    const int position = map_host_index(edit->base, &host->id);
    const struct map_host *known = position >= 0 ? &edit->base->hosts[position] : NULL;
    const char *id = host->id.text;
    if (known && !known->is_leaving && ((const struct host_command *)edit->arg)->replaces)
        return edit_verdict(edit, replace_host(edit, known, host));
    if (known && !known->is_leaving && strcmp(known->address, host->address) != 0)
        return admin_fail_with(
            edit->admin, EXIT_CODE_REFUSED,
            "the cluster has %s at %s. If it has moved with its data, run: areg-reconfig host move %s@%s; "
            "without its data: areg-reconfig apply replace %s %s@%s",
            id, known->address, id, host->address, id, id, host->address);
    const bool is_same = known && known->weight > 0 && known->incarnation == host->incarnation;
    return edit_verdict(edit, (is_same || map_edit_add_host(&edit->made, host)) && set_host(edit, &host->id));
}

static enum exit_code make(struct edit *edit)
{
    const struct host_command *command = edit->arg;
    enum exit_code code = EXIT_CODE_OK;
    for (unsigned i = 0; i < command->host_count && !code; i++) {
        const struct host_id *id = &command->hosts[i].id;
        if (command->verb == EDIT_HOST_ADD) {
            code = add_host(edit, &edit->newcomers[i]);
        } else if (command->verb == EDIT_HOST_SET ? !set_host(edit, id) : !map_edit_remove_host(&edit->made, id)) {
            code = map_host_index(edit->base, id) < 0 ? EXIT_CODE_NOT_FOUND : EXIT_CODE_REFUSED;
            admin_fail_with(edit->admin, code, "%s", edit->made.why);
        }
    }
    return code;
}

enum exit_code host_command_run(const struct host_command *command)
{
    struct edit edit = {
        .admin = command->admin, .flags = command->flags, .is_plan = command->is_plan, .make = make, .arg = command};
    edit.newcomer_count = command->verb == EDIT_HOST_ADD ? command->host_count : 0;
    memcpy(edit.named, command->hosts, edit.newcomer_count * sizeof edit.named[0]);
    return edit_run(&edit);
}
