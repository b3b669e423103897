/* areg-reconfig replace: puts new hosts in the place of one host or machine, with new keys. */
#include "core/cli/file.h"
#include "core/cluster/address.h"
#include "core/text/append.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "net/crypto/secret_file.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/keys/later_hosts.h"
#include "reconfig/cli/keys/own_seeds.h"
#include "reconfig/cli/keys/replacement_file.h"
#include "reconfig/cli/keys/setup_files.h"
#include "reconfig/cli/keys/setup_steps.h"
#include "reconfig/cli/signals.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/map/founding.h"
#include "reconfig/run/map/replace.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

/* One run of the command. */
struct replacing {
    struct admin *admin;
    const char *parent;
    bool is_detached;
    struct edit_flags flags;
    struct setup_wish given; /* only disks, data and metrics */
    struct replace_wish wish;
    char address[ADDRESS_BYTES_MAX + 1];
    char metrics[ADDRESS_BYTES_MAX + 1];
    char reason[REASON_BYTES_MAX + 1];

    struct map *map;
    struct cluster_view view; /* from the start of the run */
    char dir[PATH_MAX];
    struct replacement replacement;
    struct setup setup;
};

/* ---------------------------------------------------------------- what the new hosts take from the old ones */

/* From the old host if it runs, else from the folder that init or init-host has made for it. */
static bool find_disk(const struct replacing *run, const struct host_id *id, char disk[PATH_MAX])
{
    const struct host_asked *host = hosts_find(run->view.hosts, run->view.host_count, id);
    if (host && host_is_there(host))
        return status_copy_text(&host->status.mount, disk, PATH_MAX);
    char why[CONF_WHY_BYTES];
    config_t conf;
    const char *mount = "";
    snprintf(disk, PATH_MAX, "%s/%s/" SETUP_HOST_SETTINGS, run->parent, id->text);
    if (conf_open(&conf, disk, why) != AREG_OK)
        return false;
    config_lookup_string(&conf, "storage.mount", &mount);
    snprintf(disk, PATH_MAX, "%s", mount);
    config_destroy(&conf);
    return disk[0] != 0;
}

static void choose_disks(struct replacing *run)
{
    struct replacement *replacement = &run->replacement;
    snprintf(replacement->disks, sizeof replacement->disks, "%s", run->given.disks ? run->given.disks : "");
    snprintf(replacement->data, sizeof replacement->data, "%s", run->given.data ? run->given.data : "");
    for (unsigned i = 0; !run->given.disks && !run->given.data && i < replacement->hosts.count; i++) {
        char disk[PATH_MAX];
        if (!find_disk(run, &replacement->hosts.at[i].member.id, disk)) {
            replacement->disks[0] = 0;
            return;
        }
        text_append(replacement->disks, sizeof replacement->disks, "%s%s", i > 0 ? "," : "", disk);
    }
}

/* That of the other hosts, if it suits any machine. Their lowest port is the first of a machine. */
static const char *choose_metrics(struct replacing *run)
{
    bool is_served = false;
    unsigned long lowest = ULONG_MAX;
    for (const struct host_asked *host = run->view.hosts; host < run->view.hosts + run->view.host_count; host++) {
        char text[ADDRESS_BYTES_MAX + 1];
        char address[ADDRESS_BYTES_MAX + 1];
        is_served |= host->status.metrics_address.text != NULL;
        if (!status_copy_text(&host->status.metrics_address, text, sizeof text) ||
            setup_complete_address(text, address, "1") || address_scope(address) == ADDRESS_ANYWHERE)
            continue;
        const unsigned long port = address_port(address);
        if (port < lowest)
            memcpy(run->metrics, address, sizeof address);
        lowest = port < lowest ? port : lowest;
    }
    return run->metrics[0] ? run->metrics : is_served ? NULL : "none";
}

static enum exit_code make_setup(struct replacing *run)
{
    const struct replacement *replacement = &run->replacement;
    const struct setup_wish wish = {.disks = replacement->disks[0] ? replacement->disks : NULL,
                                    .data = replacement->data[0] ? replacement->data : NULL,
                                    .metrics = replacement->metrics[0] ? replacement->metrics : choose_metrics(run)};
    struct member members[CHANGE_HOST_COUNT_MAX];
    char why[WHY_TEXT_BYTES];
    for (unsigned i = 0; i < replacement->hosts.count; i++)
        members[i] = replacement->hosts.at[i].member;
    later_hosts_begin(&run->setup, run->admin, &run->view);
    if (setup_add_later(&run->setup, &wish, members, replacement->hosts.count, why) != AREG_OK)
        return admin_fail_usage(run->admin, "%s", why);
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- the directory */

static enum exit_code write_draft(struct replacing *run, const char *draft)
{
    char path[PATH_MAX];
    char why[WHY_TEXT_BYTES];
    const enum exit_code code = later_hosts_write(&run->setup, run->admin, draft, path, &run->replacement.hosts);
    if (code)
        return code;
    if (replacement_file_write(draft, &run->replacement, why) == AREG_OK) {
        if (rename(draft, run->dir) == 0)
            return EXIT_CODE_OK;
        (void)why_fail_io(why, "cannot create the directory", run->dir);
    }
    return admin_fail_with(run->admin, EXIT_CODE_ERROR, "%s; nothing was changed", why);
}

/* It appears whole or not at all, and before its keys are listed. */
static enum exit_code write_directory(struct replacing *run)
{
    char draft[PATH_MAX + sizeof ".unfinished-XXXXXX"];
    char why[WHY_TEXT_BYTES];
    snprintf(draft, sizeof draft, "%s.unfinished-XXXXXX", run->dir);
    (void)mkdir(run->parent, S_IRWXU); /* If that fails, the next step says why. */
    if (!mkdtemp(draft)) {
        (void)why_fail_io(why, "cannot create the directory", run->dir);
        return admin_fail_with(run->admin, EXIT_CODE_ERROR, "%s; nothing was changed", why);
    }
    const enum exit_code code = write_draft(run, draft);
    if (code)
        file_remove_tree(draft);
    else
        secret_file_flush_name(run->dir);
    return code;
}

static enum exit_code begin(struct replacing *run)
{
    struct admin *admin = run->admin;
    struct replacement *replacement = &run->replacement;
    memcpy(replacement->cluster, admin->inquiry->cluster->name, sizeof replacement->cluster);
    enum exit_code code = replace_choose(admin, run->map, &run->view, &run->wish, &replacement->hosts);
    if (code)
        return code;
    choose_disks(run);
    snprintf(replacement->metrics, sizeof replacement->metrics, "%s", run->given.metrics ? run->given.metrics : "");
    code = make_setup(run);
    if (code)
        return code;
    const struct setup_host *last = &run->setup.hosts[run->setup.cluster.host_count - 1];
    if (!last->is_service && !last->is_local && !run->given.data)
        return admin_fail_usage(admin,
                                "several hosts share the machine; give --disks with the mount point of each new host, "
                                "in the order of their ports, or --data");
    code = later_hosts_join(&run->setup, admin, &run->view);
    return code ? code : write_directory(run);
}

/* Flags may be left out when the command is repeated. */
static bool is_same_wish(const struct replacing *run)
{
    const struct replacement *replacement = &run->replacement;
    const char *address = replacement->hosts.at[0].member.address;
    const size_t bytes = run->wish.has_port ? sizeof run->address : (size_t)(strrchr(address, ':') + 1 - address);
    return strcmp(replacement->cluster, run->admin->inquiry->cluster->name) == 0 &&
           (!run->wish.address || strncasecmp(address, run->wish.address, bytes) == 0) &&
           (!run->given.disks || strcmp(run->given.disks, replacement->disks) == 0) &&
           (!run->given.metrics || strcmp(run->given.metrics, replacement->metrics) == 0) &&
           (!run->given.data || strcmp(run->given.data, replacement->data) == 0);
}

static enum exit_code open_directory(struct replacing *run)
{
    char why[CONF_WHY_BYTES];
    const enum areg_error error = replacement_file_read(run->dir, &run->replacement, why);
    if (error == AREG_ENOTFOUND)
        return begin(run);
    if (error)
        return admin_fail_with(run->admin, EXIT_CODE_ERROR, "%s; to begin anew, move the directory away", why);
    if (!is_same_wish(run) || (run->replacement.is_complete && !new_keys_are_used(run->admin, &run->replacement.hosts)))
        return admin_fail_with(run->admin, EXIT_CODE_CONFLICT,
                               "%s is from %s replacement, by hosts at %s; for a new one, move it away", run->dir,
                               run->replacement.is_complete ? "an earlier" : "another, unfinished",
                               run->replacement.hosts.at[0].member.address);
    return make_setup(run);
}

/* ---------------------------------------------------------------- output */

/* There is one JSON document, and the command may still fail after the report of the transfer. So that is left out. */
static struct console json_console;
static bool has_skipped_report;

static void skip_report(const struct admin *admin, const struct report *report)
{
    (void)admin;
    (void)report;
    has_skipped_report = true;
}

static void print_document(const struct replacing *run, const char *outcome)
{
    const struct keyed_hosts *hosts = &run->replacement.hosts;
    char path[PATH_MAX];
    const char *dir = realpath(run->dir, path) ? path : run->dir;
    struct json_writer json = json_begin_document(stdout);
    json_string(&json, "outcome", outcome);
    json_begin_array(&json, "hosts");
    for (const struct keyed_host *host = hosts->at; host < hosts->at + hosts->count; host++) {
        char folder[WORD_BYTES];
        snprintf(folder, sizeof folder, "%s/%.*s", dir, HOST_ID_BYTES_MAX, host->member.id.text);
        json_begin_object(&json, NULL);
        json_string(&json, "id", host->member.id.text);
        json_string(&json, "address", host->member.address);
        json_text(&json, "directory", folder);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_end_document(&json);
}

static void print_start(const struct replacing *run)
{
    const struct keyed_hosts *hosts = &run->replacement.hosts;
    char path[PATH_MAX];
    if (run->replacement.disks[0]) {
        fputs("Install areg on the machine, and mount ", stdout);
        escape_print_message(stdout, run->replacement.disks);
        fputs(". ", stdout);
    }
    printf("Start the new host%s:\n", hosts->count > 1 ? "s" : "");
    setup_print_later(&run->setup, realpath(run->dir, path) ? path : run->dir);
    fflush(stdout);
}

/* ---------------------------------------------------------------- the steps */

static enum exit_code await_start(struct replacing *run)
{
    const struct admin *admin = run->admin;
    const struct keyed_hosts *hosts = &run->replacement.hosts;
    if (new_keys_are_used(admin, hosts))
        return EXIT_CODE_OK;
    if (admin->call->flags.json)
        admin_say(admin, "start the new hosts from their folders in %s", run->dir);
    else
        print_start(run);
    if (!run->is_detached)
        return new_keys_await(admin, hosts, admin_patience_ns(admin));
    admin_warn(admin, "the replacement is not complete; when the hosts run, repeat the command");
    if (admin->call->flags.json)
        print_document(run, "waiting");
    return EXIT_CODE_UNKNOWN_OUTCOME;
}

static enum exit_code finish(struct replacing *run)
{
    struct admin *admin = run->admin;
    char why[WHY_TEXT_BYTES];
    own_seeds_update(admin, &run->view, &run->replacement.hosts);
    const enum exit_code code = run->setup.is_open ? EXIT_CODE_OK : new_keys_remove_old(admin, &run->replacement.hosts);
    if (code)
        return code;
    run->replacement.is_complete = true;
    if (replacement_file_write(run->dir, &run->replacement, why) != AREG_OK)
        return admin_fail_with(admin, EXIT_CODE_ERROR, "%s; repeat the command", why);
    admin_show(admin, "replaced: %s; its old hosts can be decommissioned", run->wish.old);
    replace_warn_of_keys(admin, run->map, &run->view, run->wish.old, &run->replacement.hosts);
    own_seeds_tell_of_others(admin);
    return EXIT_CODE_OK;
}

static enum exit_code carry_out(struct replacing *run)
{
    struct admin *admin = run->admin;
    const struct keyed_hosts *hosts = &run->replacement.hosts;
    if (run->replacement.is_complete) {
        admin_show(admin, "%s was replaced already; to replace it again, move %s away", run->wish.old,
                   escape_shell_word(run->dir).text);
        return EXIT_CODE_OK;
    }
    enum exit_code code = run->setup.is_open ? EXIT_CODE_OK : new_keys_list(admin, hosts);
    if (!code && !run->setup.is_open)
        code = own_seeds_check(admin, &run->view, hosts);
    if (!code)
        code = await_start(run);
    if (code)
        return code;
    admin->explains_signal = admin->must_be_repeated = true; /* `resume` would leave the old keys and seeds. */
    code = replace_take_over(admin, &run->flags, hosts);
    if (!code)
        return finish(run);
    static const char advice[] = "the replacement is not complete; to go on, repeat this command";
    if (has_skipped_report)
        return admin_fail_with(admin, code, "%s", advice);
    admin_warn(admin, "%s", advice);
    return code;
}

/* ---------------------------------------------------------------- the command */

static enum exit_code read_words(struct replacing *run)
{
    const struct call *call = run->admin->call;
    run->wish.old = call->words[0];
    if (!run->wish.old[0] || strpbrk(run->wish.old, "/@") || strlen(run->wish.old) > ADDRESS_BYTES_MAX)
        return call_fail_usage(call, "give the id of a host, like s5, or the name of a machine, like 10.0.0.2");
    if (snprintf(run->dir, sizeof run->dir, "%s/replace-%s", run->parent, run->wish.old) >= PATH_MAX / 2)
        return call_fail_usage(call, "the path of --output is too long");
    snprintf(run->reason, sizeof run->reason, "replace %s", run->wish.old);
    if (!run->flags.reason)
        run->flags.reason = run->reason;
    if (call->word_count == 1)
        return EXIT_CODE_OK;
    const char *problem = strchr(call->words[1], '@') ? "leave out the id, which stays"
                                                      : setup_complete_address(call->words[1], run->address, "1");
    if (!problem && address_scope(run->address) == ADDRESS_UNSPECIFIED)
        problem = "nobody can connect to it";
    if (problem)
        return call_fail_usage(call, "\"%s\" is not a valid address: %s", call->words[1], problem);
    run->wish.address = run->address;
    run->wish.has_port = setup_has_port(call->words[1]);
    return EXIT_CODE_OK;
}

static enum exit_code parse_and_run(struct replacing *run)
{
    struct admin *admin = run->admin;
    const struct flag flags[] = {
        {"output", 'o', FLAG_TEXT, &run->parent, "DIR",
         "create the directory replace-OLD in DIR (default: the current directory)", 0, 0},
        {"disks", 0, FLAG_TEXT, &run->given.disks, "LIST",
         "the hosts' mount points, in the order of their ports (default: see above)", 0, 0},
        {"data", 0, FLAG_TEXT, &run->given.data, "DIR",
         "without disks, the data directory (default: /var/lib/areg/data)", 0, 0},
        {"metrics", 0, FLAG_TEXT, &run->given.metrics, "ADDRESS",
         "where they serve metrics, or none (default: like the other hosts)", 0, 0},
        {"no-wait", 0, FLAG_SWITCH, &run->is_detached, NULL, "exit with 6 instead of waiting for the hosts to start", 0,
         0},
        {"message", 'm', FLAG_TEXT, &run->flags.reason, "WHY", "a note for areg-reconfig history", 0, 0},
        {"rate", 0, FLAG_TEXT, &run->flags.rate, "RATE", "limit each host's transfer rate, as with host add", 0, 0},
        {"force", 0, FLAG_SWITCH, &run->flags.is_forced, NULL, "allow hosts without enough free space", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(admin->call, flags, &code))
        return code;
    code = edit_flags_check(admin, EDIT_HOST_ADD, &run->flags);
    if (!code)
        code = read_words(run);
    if (code)
        return code;
    signals_exit_with("areg-reconfig: replace: interrupted; no data is lost; repeat the command to go on\n");
    if (admin->call->flags.json) {
        json_console = *admin->console;
        json_console.show_report = skip_report;
        admin->console = &json_console;
    }
    code = admin_survey(admin, &run->map, &run->view);
    if (!code && admin->inquiry->port->is_secure)
        code = view_check_list(admin, &run->view);
    if (!code)
        code = open_directory(run);
    if (!code)
        code = carry_out(run);
    if (!code && admin->call->flags.json)
        print_document(run, "complete");
    return code;
}

static enum exit_code run_replace(struct call *call)
{
    struct replacing *run = calloc(1, sizeof *run);
    if (!run)
        return admin_fail(call->own, AREG_ENOMEM);
    run->admin = call->own;
    run->parent = ".";
    run->flags = (struct edit_flags){.weight = NOT_GIVEN, .shard_count = NOT_GIVEN};
    const enum exit_code code = parse_and_run(run);
    view_drop(&run->view);
    map_unref(run->map);
    free(run);
    return code;
}

const struct command command_replace = {
    .name = "replace",
    .synopsis = "replace [FLAG...] OLD [ADDRESS[:PORT]]",
    .summary = "put new hosts in the place of a machine, or of one host",
    .text =
        "OLD is the name of a machine, for all its hosts, or the id of one host. The new hosts have the same ids,\n"
        "racks, weights and pools. They run at ADDRESS, on the old ports or from PORT on. Without ADDRESS, they take\n"
        "the addresses of the old hosts, which must be down.\n\n"
        "Write their folders to replace-OLD, list their keys, and print the commands that start them. Wait for their\n"
        "start, and until they have their data. Then update the seeds in your settings file, and remove the old keys.\n"
        "The wait for the start ends after an hour, or after --timeout if it is given. Then, and after an\n"
        "interruption, repeat the command with the same directory.\n\n"
        "The disks default to those of the old hosts, if these run, or if DIR has their folders from init.\n\n"
        "Exit code: 0 done, 3 no such host or machine, 4 hosts do not answer, 5 conflict, 6 not complete (repeat the\n"
        "command), 7 no admin's key, 9 refused as unsafe, 10 to 12 a host has found no room.",
    .examples = "  areg-reconfig replace 10.0.0.2 10.0.0.9 -o areg-setup\n"
                "  areg-reconfig replace 10.0.0.2 --disks /srv/d1,/srv/d2,/srv/d3,/srv/d4\n"
                "  areg-reconfig replace s3 10.0.0.6 -m \"s3 has a bad board\"\n",
    .word_count_min = 1,
    .word_count_max = 2,
    .timeout_ms = TIMEOUT_MS_LONG,
    .lacks_pool = true,
    .run = run_replace,
};
