/* areg-reconfig init-host: writes the folders of later hosts, lists their keys, and prints the next commands. */
#include "core/cluster/address.h"
#include "core/cluster/removed_hosts.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/keys/later_hosts.h"
#include "reconfig/cli/keys/setup_files.h"
#include "reconfig/cli/keys/setup_steps.h"
#include "reconfig/cli/print/hinted.h"
#include "reconfig/cli/print/next_step_text.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* One run of the command. */
struct later_hosts {
    struct admin *admin;
    const char *parent;
    struct cluster_view view;
    struct setup setup;
    struct member members[CHANGE_HOST_COUNT_MAX];
    struct prepared_hosts prepared;
    struct newcomer_advice advice;
    struct keyed_hosts hosts;
    char path[PATH_MAX]; /* of `parent` */
};

/* ---------------------------------------------------------------- output */

static void print_host_json(struct json_writer *json, const struct later_hosts *later, const struct member *host)
{
    char path[WORD_BYTES];
    snprintf(path, sizeof path, "%s/%s", later->path, host->id.text);
    json_string(json, "id", host->id.text);
    json_string(json, "address", host->address);
    json_text(json, "directory", path);
}

static void print_document(const struct later_hosts *later)
{
    struct json_writer json = json_begin_document(stdout);
    print_host_json(&json, later, &later->members[0]);
    json_begin_array(&json, "hosts");
    for (unsigned i = 0; i < later->hosts.count; i++) {
        json_begin_object(&json, NULL);
        print_host_json(&json, later, &later->members[i]);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_end_document(&json);
}

static void print_allow_command(const struct later_hosts *later, const char *file)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    printf("  areg-reconfig allow add %s %s --role host --file ", later->members[0].id.text,
           public_key_print(&later->hosts.at[0].key, key));
    escape_print_shell_word(stdout, file);
    putchar('\n');
}

/* A host that has taken the id of a first host has the second key with that name. */
static bool may_have_joined(const struct later_hosts *later, const struct host_id *id)
{
    const struct allow_list *list = later->view.list;
    unsigned key_count = 0;
    for (unsigned i = 0; list && i < list->record_count; i++)
        key_count += strcmp(list->records[i].name, id->text) == 0;
    return key_count > 1 || cluster_host_index(later->admin->inquiry->cluster, id) < 0;
}

/* The settings that init-host writes name no allow file. */
static void print_allow_setting(const struct later_hosts *later)
{
    const struct cluster_view *view = &later->view;
    unsigned count = 0;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host_is_there(host) && may_have_joined(later, &host->id))
            printf("%s %s", count++ == 0 ? "If the " SETUP_HOST_SETTINGS " of" : " or", host->id.text);
    if (count > 0)
        puts(" names no allow file, add this line, and restart that host:\n"
             "  security.allow = \"" SETUP_ALLOW_FILE "\";");
}

/* Hosts on this machine run in their folders, beside that of the new host. */
static void print_listing_steps(const struct later_hosts *later)
{
    const struct cluster_view *view = &later->view;
    bool has_others = false;
    puts(", but its key is not listed. Add it to the allow file of each host that runs, and send these SIGHUP:");
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (!host_is_there(host))
            continue;
        char file[WORD_BYTES];
        snprintf(file, sizeof file, "%s/%s/" SETUP_HOST_SETTINGS, later->path, host->id.text);
        const bool is_here = address_scope(host->address) == ADDRESS_LOOPBACK && access(file, F_OK) == 0;
        snprintf(file, sizeof file, "%s/%s/" SETUP_ALLOW_FILE, later->path, host->id.text);
        if (is_here)
            print_allow_command(later, file);
        else if (host->status.mount.text)
            print_allow_command(later, setup_service_file(host, SETUP_ALLOW_FILE, file));
        else
            has_others = true;
    }
    if (has_others)
        print_allow_command(later, "/etc/areg/" SETUP_ALLOW_FILE);
    print_allow_setting(later);
    puts("Next:");
}

/* The view has the list from before the new key. */
static void print_old_keys(FILE *to, const struct allow_list *list, const struct host_id *id)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    for (unsigned i = 0; list && i < list->record_count; i++) {
        const struct allow_record *old = &list->records[i];
        if (!old->is_removed && old->grant.role == ROLE_HOST && strcmp(old->name, id->text) == 0)
            fprintf(to,
                    "The old key of %s keeps full access. When the new host is a member, run: "
                    "areg-reconfig allow del %s\n",
                    old->name, public_key_print(&old->key, key));
    }
}

/* `listing` is the outcome of new_keys_list(). */
static void print_steps(const struct later_hosts *later, enum exit_code listing)
{
    const unsigned count = later->hosts.count;
    fputs("created ", stdout);
    escape_print_message(stdout, later->path);
    for (unsigned i = 0; i < count; i++)
        printf("%s%s", i > 0 ? "," : count > 1 ? "/{" : "/", later->members[i].id.text);
    fputs(count > 1 ? "}" : "", stdout);
    if (listing)
        print_listing_steps(later);
    else
        printf("%s. Next:\n", later->setup.is_open ? ""
                              : count > 1          ? ", and listed their keys"
                                                   : ", and listed its key");
    setup_print_later(&later->setup, later->path);
    struct hinted hinted;
    FILE *to = hinted_open(&hinted, later->admin->call, stdout);
    newcomer_advice_print(to, &later->view, &later->advice);
    for (unsigned i = 0; i < count; i++)
        print_old_keys(to, later->view.list, &later->members[i].id);
    hinted_close(&hinted);
}

/* ---------------------------------------------------------------- the command */

static enum exit_code write_hosts(struct later_hosts *later)
{
    const struct call *call = later->admin->call;
    enum exit_code code = later_hosts_write(&later->setup, later->admin, later->parent, later->path, &later->hosts);
    if (code)
        return code;
    code = later->setup.is_open ? EXIT_CODE_OK : new_keys_list(later->admin, &later->hosts);
    /* A folder whose key may not be listed would only mislead. But a rescue needs it before there is a majority. */
    const bool is_for_rescue = code == EXIT_CODE_UNAVAILABLE && later->advice.needs_rescue && !call->flags.json;
    if (code && !(is_for_rescue && later->hosts.count == 1)) {
        later_hosts_remove(later->parent, &later->hosts);
        call_warn(call, is_for_rescue ? "no folder was kept; for a rescue, run this command for one disk at a time"
                                      : "the host's folder was not kept; repeat the command");
        return code;
    }
    if (call->flags.json)
        print_document(later);
    else
        print_steps(later, code);
    return code;
}

/* A folder from before this time may be that of a host which has since been removed, or lost. */
static uint64_t last_change_ns(const struct shards *shards)
{
    uint64_t last_ns = 0;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard->current.time_ns > last_ns)
            last_ns = shard->current.time_ns;
    return last_ns;
}

/* A single host may take the id or the address of a lost one. For several, that is the job of replace. */
static enum exit_code check_free(const struct later_hosts *later, const struct member *own)
{
    const struct call *call = later->admin->call;
    const struct cluster_view *view = &later->view;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        const bool has_id = host_id_equal(&host->id, &own->id);
        if (has_id && host_is_there(host))
            return call_fail(call, EXIT_CODE_CONFLICT, "a host %s runs at %s; choose another id", own->id.text,
                             host->address);
        if (later->setup.later_count > 1 && !host_is_there(host) && (has_id || !strcmp(host->address, own->address)))
            return call_fail(
                call, EXIT_CODE_CONFLICT,
                "the cluster has %s at %s; choose other ids and ports, or see: areg-reconfig replace --help",
                host->id.text, host->address);
    }
    struct removed_host removed;
    for (size_t offset = 0; removed_host_next(&view->settings, view->shards.map, &offset, &removed);)
        if (later->setup.later_count > 1 && removed.is_automatic &&
            (host_id_equal(&removed.host.id, &own->id) || !strcmp(removed.host.address, own->address)))
            return call_fail(call, EXIT_CODE_CONFLICT,
                             "the cluster awaits the return of %s at %s; choose other ids and ports, or see: "
                             "areg-reconfig replace --help",
                             removed.host.id.text, removed.host.address);
    return EXIT_CODE_OK;
}

/* The host of that folder need not run yet. */
static enum exit_code check_disks(const struct later_hosts *later)
{
    const struct setup *setup = &later->setup;
    struct host_id owner;
    for (unsigned i = setup->cluster.host_count - setup->later_count; i < setup->cluster.host_count; i++)
        if (setup_find_folder_of_disk(setup, i, later->parent, &owner))
            return call_fail(later->admin->call, EXIT_CODE_CONFLICT,
                             "%s/%s is the folder for the disk %.*s of that machine, also for a new disk in that "
                             "place; use it, or move it away if %s will never run",
                             later->parent, owner.text, (int)setup->hosts[i].disk.bytes,
                             (const char *)setup->hosts[i].disk.at, owner.text);
    return EXIT_CODE_OK;
}

static enum exit_code prepare_hosts(struct later_hosts *later, const struct setup_wish *wish)
{
    struct setup *setup = &later->setup;
    struct cluster_view *view = &later->view;
    char why[WHY_TEXT_BYTES];
    hosts_take_facts(view->hosts, view->host_count);
    later_hosts_begin(setup, later->admin, view);
    setup_add_prepared(setup, later->parent, last_change_ns(&view->shards), &later->prepared);
    if (setup_make_later(setup, wish, why) != AREG_OK)
        return call_fail_usage(later->admin->call, "%s", why);
    for (unsigned i = 0; i < setup->later_count; i++) {
        const struct cluster_host *own = &setup->cluster.hosts[setup->cluster.host_count - setup->later_count + i];
        later->members[i].id = own->id;
        memcpy(later->members[i].address, own->address, sizeof own->address);
        const enum exit_code code = check_free(later, &later->members[i]);
        if (code)
            return code;
    }
    if (setup->later_count > 1)
        newcomers_advise(view, later->members, setup->later_count, &later->advice);
    else
        newcomer_advise(view, later->members, &later->prepared, &later->advice);
    const enum exit_code code = later_hosts_join(setup, later->admin, view);
    return code ? code : check_disks(later);
}

static enum exit_code run_init_host(struct call *call)
{
    struct admin *admin = call->own;
    struct setup_wish wish = {0};
    const char *parent = ".";
    const struct flag flags[] = {
        {"output", 'o', FLAG_TEXT, &parent, "DIR", "create the folder ID in DIR (default: the current directory)", 0,
         0},
        {"data", 0, FLAG_TEXT, &wish.data, "DIR", "the host's data directory (default: /var/lib/areg/data)", 0, 0},
        {"disks", 0, FLAG_TEXT, &wish.disks, "LIST", "one host for each of these mount points, as with init", 0, 0},
        {"metrics", 0, FLAG_TEXT, &wish.metrics, "ADDRESS",
         "where it serves metrics, or none (default: 127.0.0.1:9600)", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    wish.words = call->words;
    struct later_hosts *later = calloc(1, sizeof *later);
    if (!later)
        return admin_fail(admin, AREG_ENOMEM);
    later->admin = admin;
    later->parent = parent;
    code = admin_take_view(admin, VIEW_ALL_LIST, &later->view);
    if (!code)
        code = prepare_hosts(later, &wish);
    if (!code)
        code = write_hosts(later);
    view_drop(&later->view);
    free(later);
    return code;
}

const struct command command_init_host = {
    .name = "init-host",
    .synopsis = "init-host [FLAG...] ID@ADDRESS[:PORT] | --disks LIST [ID@]ADDRESS[:PORT]",
    .summary = "create the folders of further hosts, and list their keys",
    .text =
        "Create the folder ID with all that a later host needs, as init does for the first ones: its settings and,\n"
        "in a secured cluster, a new key, which is added to the allow-list. Then print the commands that start the\n"
        "host, and add it. While a member is down, they replace that member. ID and ADDRESS may be those of a lost "
        "host.\n\n"
        "With --disks, do so for each disk of a new or a known machine. The hosts take the next ids like s13, or\n"
        "ID-1, ID-2, ..., and consecutive ports: from PORT on, or the first that no host of the machine has.",
    .examples = "  areg-reconfig init-host s6@10.0.0.6 -o areg-setup\n"
                "  areg-reconfig init-host --disks /srv/d1,/srv/d2,/srv/d3,/srv/d4 10.0.0.4 -o areg-setup\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .lacks_pool = true,
    .run = run_init_host,
};
