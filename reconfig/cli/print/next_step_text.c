#include "reconfig/cli/print/next_step_text.h"

#include "core/text/escape.h"
#include "reconfig/cli/print/hinted.h"
#include "reconfig/health/census.h"
#include "reconfig/health/findings.h"
#include "reconfig/health/summary.h"
#include "reconfig/run/status/tombstones.h"

#include <stdlib.h>
#include <string.h>

/* Only an address, which follows an "@", may need quotes. */
static void print_command(FILE *to, const struct cluster_view *view, const struct advised_command *command)
{
    struct advised_words words;
    advised_command_words(view, command, &words);
    fputs("areg-reconfig", to);
    for (unsigned i = 0; i < words.count; i++) {
        const char *word = words.at[i];
        const char *at = strchr(word, '@');
        if (at)
            fprintf(to, " %.*s@%s", (int)(at - word), word, escape_shell_word(at + 1).text);
        else
            fprintf(to, " %s", word);
    }
}

/* ---------------------------------------------------------------- text */

static void print_command_line(FILE *to, const char *before, const struct cluster_view *view,
                               const struct advised_command *command)
{
    fputs(before, to);
    print_command(to, view, command);
    fputc('\n', to);
}

static void print_hosts(FILE *to, const char *before, const struct remedy *remedy, const char *after)
{
    fputs(before, to);
    for (unsigned i = 0; i < remedy->host_count; i++)
        fprintf(to, " %s", remedy->hosts[i].id.text);
    fputs(after, to);
}

static bool are_all_too_old(const struct cluster_view *view, const struct remedy *remedy)
{
    for (unsigned i = 0; i < remedy->host_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &remedy->hosts[i].id);
        if (!host || !host->is_too_old)
            return false;
    }
    return remedy->host_count > 0;
}

void newcomer_advice_print(FILE *to, const struct cluster_view *view, const struct newcomer_advice *advice)
{
    if (advice->prepared.host_count > 0)
        print_hosts(to,
                    "Skip the change that earlier runs of init-host printed, but start their hosts:", &advice->prepared,
                    "\n");
    if (advice->kind == NEWCOMER_NEEDS_STATUS) {
        fputs("The cluster cannot be changed now. For the cause and the next step, run: areg-reconfig status\n", to);
        print_command_line(to,
                           advice->later.verb == VERB_RESCUE ? "If it takes a rescue, this one uses the new host: "
                                                             : "Afterwards, run: ",
                           view, &advice->later);
        return;
    }
    if (advice->down.host_count > 0) {
        print_hosts(to, "These members are down:", &advice->down, ". ");
        if (advice->prepared.host_count == 0)
            print_command_line(to, "If you can start them, do so, and run: ", view, &advice->usual);
        fputs("If they are lost:\n", to);
    }
    for (unsigned i = 0; i < advice->command_count; i++)
        print_command_line(to, "  ", view, &advice->commands[i]);
    if (advice->kind == NEWCOMER_NEEDS_MORE && advice->later.verb == VERB_NONE)
        fputs("Their rebuild needs more new hosts. Repeat init-host for the next one; it prints the rest.\n", to);
    else if (advice->kind == NEWCOMER_NEEDS_MORE)
        print_command_line(to, "Repeat init-host until each has a new host, start these, and run: ", view,
                           &advice->later);
    if (advice->is_paused)
        fputs("Changes are paused, so the host gets its data only after: areg-reconfig resume\n", to);
}

/* The command, after what the admin must do on the hosts. */
static void print_preparation_and_command(FILE *to, const struct cluster_view *view,
                                          const struct advised_command *command)
{
    const unsigned new_count = advised_command_count(command, SUCCESSOR_OTHER);
    const unsigned emptied_count = advised_command_count(command, SUCCESSOR_EMPTIED);
    for (const struct advised_host *host = command->hosts; host < command->hosts + command->host_count; host++)
        if (host->successor == SUCCESSOR_EMPTIED)
            fprintf(to, "stop %s, move its data directory aside, start it, ", host->id.text);
    if (new_count == 1)
        fputs("start a new host, ", to);
    else if (new_count > 1)
        fprintf(to, "start %u new hosts, ", new_count);
    print_command_line(to, new_count + emptied_count > 0 ? "and run: " : "run: ", view, command);
}

/* The shard of a lost piece; NULL: there is none. */
static const struct shard *find_lost_object(const struct cluster_view *view)
{
    struct census census;
    census_take(view, &census);
    for (unsigned i = 0; i < census.key_count; i++)
        if (census.keys[i].is_lost && census.keys[i].object.text)
            return shards_find(&view->shards, census.keys[i].shard);
    return NULL;
}

static void print_lost_remedy(FILE *to, const struct cluster_view *view, const struct advice *advice)
{
    if (advice->remedy.needs_rescue) {
        fputs("to list the lost registers, ", to);
        print_preparation_and_command(to, view, &advice->command);
        fputs("  to give them up, add --on-lost older (their newest readable values), or --on-lost delete\n", to);
        return;
    }
    fputs("write the lost registers anew (areg put, areg import --keep-existing), or delete them (areg del)", to);
    char stuck[STUCK_TEXT_BYTES];
    fputs(find_stuck_intent(view, stuck) ? "; a locked one needs areg del --force" : "", to);
    if (advice->command.verb != VERB_NONE)
        print_command_line(to, ", then run: ", view, &advice->command);
    else
        fputc('\n', to);
    if (shards_founded_map(&view->shards))
        fputs("  give these commands the pool of the register, with --pool\n", to);
    const struct shard *shard = find_lost_object(view);
    if (shard)
        fprintf(to,
                "  a lost piece of an object stays until it is collected; to do that at once: areg collect NAME --now "
                "--pool %s\n",
                shard->pool->name);
    if (advice->keep_older.verb != VERB_NONE)
        print_command_line(to, "  or, for their newest readable values: ", view, &advice->keep_older);
}

/* That command would also end a hold, and delete the pieces that a recovery may still need. */
static void print_collection(FILE *to, const struct cluster_view *view)
{
    const struct shards *shards = &view->shards;
    for (const struct shard *first = shards->at; first < shards->at + shards->count; first++)
        if (first->pool->kind == POOL_OBJECTS && first->shard == first->pool->shard_first &&
            !pool_summarize(view, first).garbage.is_held)
            fprintf(to, "  deleted objects free their space after an hour, or by: areg collect --now --pool %s\n",
                    first->pool->name);
}

static void print_accept(FILE *to, const struct remedy *remedy, enum acceptance acceptance)
{
    if (acceptance == ACCEPT_MEND)
        print_hosts(to, "mend the records of", remedy,
                    ": on each, stop aregd, run aregd --accept-data DIR, and start it; this keeps all data\n");
    else if (acceptance == ACCEPT_KEPT)
        print_hosts(to, "go back to the data that is kept on", remedy,
                    ": stop all hosts, run aregd --accept-data DIR on each restored host, and start only those\n"
                    "  later writes and changes are undone; status shows the next step\n");
    else
        print_hosts(to, "the old copies on", remedy,
                    " may have the missing data: on each, stop aregd, run aregd --accept-data DIR, and start it\n"
                    "  reads may then return older values; status shows the next step\n");
}

static void print_start_over(FILE *to, const struct cluster_view *view, const struct advised_command *command)
{
    fputs("some shards cannot be rescued: ", to);
    if (command->verb != VERB_NONE)
        print_command_line(to, "to give up their keys, run: ", view, command);
    else
        fputs("start a new cluster, and import your backups\n"
              "  first save each pool that still works: areg export --pool NAME -o FILE\n",
              to);
}

static void print_replacement(FILE *to, const struct cluster_view *view, const struct advice *advice)
{
    if (advice->is_automatic) {
        print_hosts(to, "keep", &advice->remedy, " running, and wait for the automatic rebuild\n");
    } else if (advice->machine[0]) {
        fprintf(to, "get a new machine, and run: areg-reconfig replace %s ADDRESS\n",
                escape_shell_word(advice->machine).text);
        if (advice->can_spare_machine)
            print_command_line(to, "  or, to go on with the other machines: ", view, &advice->command);
    } else {
        print_preparation_and_command(to, view, &advice->command);
    }
}

static void print_advice(FILE *to, const struct cluster_view *view, const struct advice *advice)
{
    const struct remedy *remedy = &advice->remedy;
    if (advice->old_directories.host_count > 0)
        print_hosts(to, "restart", &advice->old_directories,
                    " with the old data directories (a volume may not be mounted); this keeps their data\n"
                    "  if that is impossible: ");
    switch (remedy->step) {
    case REMEDY_NONE:
        break;
    case REMEDY_WAIT_FOR_TRANSFER:
        fputs("wait while the hosts move registers; to watch them: areg-reconfig progress\n", to);
        break;
    case REMEDY_REPLACE_LOST:
        print_lost_remedy(to, view, advice);
        break;
    case REMEDY_REPLACE_HOSTS:
        print_replacement(to, view, advice);
        break;
    case REMEDY_RESUME:
    case REMEDY_RESCUE:
        print_preparation_and_command(to, view, &advice->command);
        if (remedy->step == REMEDY_RESCUE && remedy->needs_force && !advice->continues_rescue)
            fputs("  before that, save the shards that still serve: areg export --partial -o before-rescue.areg\n", to);
        if (advice->continues_rescue)
            fputs("  this completes the rescue that has begun; if its command still runs, wait for that instead\n", to);
        if (remedy->loses_values)
            fputs("  in some shards, fewer members survive than the code needs to decode a value; first try to "
                  "bring back another member\n",
                  to);
        else if (remedy->needs_force)
            fputs("  this keeps the newest values that are left; acknowledged writes may be missing\n", to);
        if (remedy->may_hide_lost)
            fputs("  if it lists lost registers, repeat it with --on-lost older, or --on-lost delete\n", to);
        break;
    case REMEDY_MAKE_ROOM:
        print_hosts(to, "make room on", remedy,
                    view_has_tombstone_pile(view) ? ": drop tombstones (see above)" : ": delete values");
        fputs(", free disk space, or raise storage.quota\n", to);
        print_collection(to, view);
        if (shards_founded_map(&view->shards))
            fputs("  or start a new host, and run: areg-reconfig host add NEW@ADDRESS\n", to);
        break;
    case REMEDY_START_OVER:
        print_start_over(to, view, &advice->command);
        break;
    case REMEDY_ACCEPT_DATA:
        print_accept(to, remedy, advice->acceptance);
        break;
    case REMEDY_WAIT_FOR_HOSTS:
        print_hosts(to, "wait for", remedy, " to start; if that takes long, check that the hosts reach each other\n");
        break;
    case REMEDY_START_HOSTS:
        print_hosts(to, are_all_too_old(view, remedy) ? "upgrade" : "bring back", remedy, "\n");
        if (remedy->meets_restored)
            fputs("  other members were restored: start a host only with its accepted copy, or empty\n", to);
        break;
    }
}

void next_step_print(FILE *to, const struct next_step *next)
{
    const struct cluster_view *view = next->view;
    const struct advised_command *command = &next->first.command;
    if (next->may_be_new) {
        print_hosts(to, "next: start", &next->first.remedy, "; the hosts of a new cluster wait for each other\n");
        fputs("  if the cluster is not new: also ", to);
        print_advice(to, view, &next->if_gone);
        return;
    }
    if (next->first.remedy.step != REMEDY_NONE) {
        fputs("next: ", to);
        print_advice(to, view, &next->first);
    } else if (command->verb == VERB_HOST_MOVE) {
        print_command_line(to, "next: some hosts run at a new address; run: ", view, command);
        if (view->shards.unknown_count > 0)
            fputs("  every host needs these addresses in the setting moved; first restart those that lack them\n", to);
    } else if (command->verb != VERB_NONE) {
        fprintf(to, "next: the code of pool %s tolerates no failure; ", command->pool);
        print_command_line(to, "run: ", view, command);
    }
    if (next->if_gone.remedy.step != REMEDY_NONE) {
        fputs("  if that is impossible: ", to);
        print_advice(to, view, &next->if_gone);
    }
    if (next->meanwhile.remedy.step != REMEDY_NONE) {
        print_hosts(to, "  the rebuild of", &next->meanwhile.remedy, " need not wait; ");
        print_command_line(to, "run now: ", view, &next->meanwhile.command);
    }
}

/* The step decides about --pool itself. */
static struct hint_flags hint_of(const struct call *call)
{
    struct hint_flags hint = call && call->hint ? *call->hint : (struct hint_flags){0};
    hint.values[HINT_POOL] = NULL;
    return hint;
}

bool next_step_show(const struct call *call, const struct next_step *next)
{
    struct hint_flags hint = hint_of(call);
    const struct call completing = {.hint = &hint};
    struct hinted hinted;
    next_step_print(hinted_open(&hinted, &completing, stdout), next);
    return hinted_close(&hinted);
}

/* ---------------------------------------------------------------- JSON */

static const char *step_name(const struct advice *advice)
{
    static const char *const NAMES[] = {
        [REMEDY_WAIT_FOR_TRANSFER] = "wait",
        [REMEDY_REPLACE_LOST] = "replace_lost",
        [REMEDY_REPLACE_HOSTS] = "replace_hosts",
        [REMEDY_RESUME] = "resume",
        [REMEDY_MAKE_ROOM] = "make_room",
        [REMEDY_START_OVER] = "start_over",
        [REMEDY_RESCUE] = "rescue",
        [REMEDY_ACCEPT_DATA] = "accept_data",
        [REMEDY_WAIT_FOR_HOSTS] = "wait",
        [REMEDY_START_HOSTS] = "start_hosts",
    };
    if (advice->remedy.step != REMEDY_NONE)
        return NAMES[advice->remedy.step];
    return advice->command.verb == VERB_HOST_MOVE ? "move_hosts" : "recode";
}

static void write_hosts(struct json_writer *json, const char *name, const struct remedy *remedy)
{
    json_begin_array(json, name);
    for (unsigned i = 0; i < remedy->host_count; i++)
        json_string(json, NULL, remedy->hosts[i].id.text);
    json_end_array(json);
}

static void write_moved_hosts(struct json_writer *json, const struct cluster_view *view)
{
    json_begin_array(json, "hosts");
    for (unsigned i = 0; i < view->host_count; i++)
        if (host_may_have_moved(&view->hosts[i]))
            json_string(json, NULL, view->hosts[i].id.text);
    json_end_array(json);
}

static void write_command(struct json_writer *json, const struct call *call, const struct cluster_view *view,
                          const struct advised_command *command)
{
    json_begin_array(json, "empty_first");
    for (unsigned i = 0; i < command->host_count; i++)
        if (command->hosts[i].successor == SUCCESSOR_EMPTIED)
            json_string(json, NULL, command->hosts[i].id.text);
    json_end_array(json);

    char *text = NULL;
    size_t bytes;
    FILE *stream = open_memstream(&text, &bytes);
    if (stream)
        print_command(stream, view, command);
    struct hint_flags hint = hint_of(call);
    char *completed = stream && fclose(stream) == 0 ? call_complete(&(struct call){.hint = &hint}, text) : NULL;
    if (completed)
        json_text(json, "command", completed);
    free(completed);
    free(text);

    if (view_has_limited_key(view))
        json_bool(json, "needs_admin", true);
}

/* The members of a step's object. A script gets no command that gives up whole shards. */
static void write_advice(struct json_writer *json, const struct call *call, const struct cluster_view *view,
                         const struct advice *advice)
{
    json_string(json, "step", step_name(advice));
    if (advice->command.verb == VERB_HOST_MOVE)
        write_moved_hosts(json, view);
    else
        write_hosts(json, "hosts", &advice->remedy);
    if (advice->old_directories.host_count > 0)
        write_hosts(json, "old_directories_first", &advice->old_directories);
    if (advice->command.verb != VERB_NONE && advice->remedy.step != REMEDY_START_OVER)
        write_command(json, call, view, &advice->command);
    if (advice->is_automatic)
        json_bool(json, "automatic", true);
    if (advice->machine[0])
        json_text(json, "machine", advice->machine);
}

void next_step_write_json(struct json_writer *json, const char *name, const struct call *call,
                          const struct next_step *next)
{
    if (next->first.remedy.step == REMEDY_NONE && next->first.command.verb == VERB_NONE) {
        json_null(json, name);
        return;
    }
    json_begin_object(json, name);
    write_advice(json, call, next->view, &next->first);
    if (next->if_gone.remedy.step != REMEDY_NONE) {
        json_begin_object(json, "if_gone");
        write_advice(json, call, next->view, &next->if_gone);
        json_end_object(json);
    }
    if (next->meanwhile.remedy.step != REMEDY_NONE) {
        json_begin_object(json, "meanwhile");
        write_advice(json, call, next->view, &next->meanwhile);
        json_end_object(json);
    }
    json_end_object(json);
}
