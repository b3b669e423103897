#include "reconfig/run/map/host_command.h"

#include "core/cluster/map_pools.h"
#include "core/text/append.h"
#include "reconfig/run/map/edit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static_assert((int)CHANGE_WORD_COUNT_MAX <= (int)HOST_COUNT_MAX, "an edit has room for all newcomers");

static bool set_host(struct edit *edit, const struct host_id *id)
{
    const struct edit_flags *flags = edit->flags;
    return (!flags->rack || map_edit_set_rack(&edit->made, id, flags->rack)) &&
           (!flags->machine || map_edit_set_machine(&edit->made, id, flags->machine)) &&
           (flags->weight == NOT_GIVEN || map_edit_set_weight(&edit->made, id, (uint32_t)flags->weight));
}

static bool replace_host(struct edit *edit, const struct map_host *known, const struct map_host *host)
{
    if (known->incarnation == host->incarnation && strcmp(known->address, host->address) == 0)
        return true;
    return map_edit_add_host(&edit->made, host) &&
           (known->weight > 0 || map_edit_set_weight(&edit->made, &host->id, 0));
}

/* Name what the host has got back, and no flag has changed. */
static void tell_of_return(const struct edit *edit, const struct removed_host *removed)
{
    const struct map *map = edit->made.map;
    const unsigned position = (unsigned)map_host_index(map, &removed->host.id);
    const struct map_host *host = &map->hosts[position];
    char text[CONSOLE_TEXT_BYTES] = "";
    if (!edit->flags->rack && host->rack[0] && strcmp(host->rack, removed->host.rack) == 0)
        text_append(text, sizeof text, ", rack %s", host->rack);
    if (!edit->flags->machine && host->machine[0])
        text_append(text, sizeof text, ", machine %s", host->machine);
    if (edit->flags->weight == NOT_GIVEN && removed->host.weight > 0)
        text_append(text, sizeof text, ", weight %" PRIu32, host->weight);
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (map_pool_is_chosen(pool, NULL) && host_set_has(&pool->on, position))
            text_append(text, sizeof text, ", pool %s", pool->pool.name);
    if (text[0] && !edit->is_repeated)
        admin_say(edit->admin, "%s was removed earlier, and gets back:%s", host->id.text, text + 1);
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
    if (!(is_same || map_edit_add_host(&edit->made, host)) || !set_host(edit, &host->id))
        return edit_verdict(edit, false);
    struct removed_host removed;
    if (removed_host_find(&edit->view.settings, edit->base, &host->id, &removed)) {
        map_edit_rejoin_pools(&edit->made, &removed);
        tell_of_return(edit, &removed);
    }
    return EXIT_CODE_OK;
}

/* False: the automatic rebuild has not removed this host. */
static bool give_up(struct edit *edit, const struct host_id *id)
{
    struct removed_host removed;
    if (!removed_host_find(&edit->view.settings, edit->base, id, &removed) || !removed.is_automatic ||
        edit->given_up_count == REMOVED_COUNT_MAX)
        return false;
    edit->given_up[edit->given_up_count++] = *id;
    if (!edit->is_repeated)
        admin_say(edit->admin, "the automatic rebuild has removed %s already; this keeps it from adding %s again",
                  id->text, id->text);
    return true;
}

static enum exit_code make(struct edit *edit)
{
    const struct host_command *command = edit->arg;
    enum exit_code code = EXIT_CODE_OK;
    if (command->verb == EDIT_HOST_SET && edit->flags->machine && !edit->flags->reason) /* No map shows the names. */
        snprintf(edit->made.map->reason, sizeof edit->made.map->reason, "host set --machine");
    for (unsigned i = 0; i < command->host_count && !code; i++) {
        const struct host_id *id = &command->hosts[i].id;
        if (command->verb == EDIT_HOST_ADD) {
            code = add_host(edit, &edit->newcomers[i]);
        } else if (command->verb == EDIT_HOST_REMOVE && give_up(edit, id)) {
            continue;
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
    edit.recalls_hosts = true;
    edit.newcomer_count = command->verb == EDIT_HOST_ADD ? command->host_count : 0;
    memcpy(edit.named, command->hosts, edit.newcomer_count * sizeof edit.named[0]);
    return edit_run(&edit);
}
