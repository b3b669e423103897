/* areg-reconfig rotate: gives a host, a client or an admin a new key, and removes the old one. */
#include "core/cluster/address.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "net/crypto/key_file.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/keys/own_seeds.h"
#include "reconfig/cli/keys/setup_files.h"
#include "reconfig/cli/keys/setup_steps.h"
#include "reconfig/cli/signals.h"
#include "reconfig/run/security/rotate.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* One run of the command. */
struct key_change {
    struct rotation rotation;
    const char *dir;
    bool is_detached;
    char path[PATH_MAX]; /* of the new key's file */
    struct keyed_hosts hosts;
};

/* The name shows the key, so that a repeated command finds the file, and a later rotation leaves it alone. */
static void name_file(struct key_change *change, const struct public_key *key)
{
    char text[PUBLIC_KEY_TEXT_BYTES];
    snprintf(change->path, sizeof change->path, "%s/%s-%.8s.secret", change->dir, change->rotation.newest->name,
             public_key_print(key, text));
    rotation_name_key(&change->rotation, key, &change->hosts);
}

static enum exit_code make_key(struct key_change *change)
{
    const struct call *call = change->rotation.place.admin->call;
    struct key_pair pair;
    char why[KEY_FILE_WHY_BYTES] = "the kernel supplies no random numbers, so no key was made";
    enum areg_error error = key_pair_generate(&pair, change->rotation.newest->name);
    if (!error) {
        name_file(change, &pair.public);
        error = key_file_write(change->path, &pair, why);
    }
    key_pair_wipe(&pair);
    return error ? call_fail(call, EXIT_CODE_ERROR, "%s; nothing was changed", why) : EXIT_CODE_OK;
}

/* Go on with the key of an interrupted run, or make one. */
static enum exit_code list_key(struct key_change *change)
{
    struct rotation *rotation = &change->rotation;
    const char *name = rotation->newest->name;
    name_file(change, &rotation->newest->key);
    const bool goes_on = rotation->is_under_way && access(change->path, F_OK) == 0;
    char key[PUBLIC_KEY_TEXT_BYTES];
    if (rotation->is_under_way && !goes_on && !rotation->host)
        return admin_fail_with(
            rotation->place.admin, EXIT_CODE_REFUSED,
            "%s has two keys, and the file of the newer one is not %s; when all its users have that "
            "key, run: areg-reconfig rotate %s --finish; if that file is lost: areg-reconfig allow del %s",
            name, change->path, name, public_key_print(&rotation->newest->key, key));
    enum exit_code code = rotation->host && !goes_on ? rotation_check_begin(rotation) : EXIT_CODE_OK;
    if (!code && !goes_on)
        code = make_key(change);
    return code ? code : rotation_list(rotation, &change->hosts.at[0].key);
}

/* Only with --json. With --finish, the file may be elsewhere. */
static void print_document(const struct key_change *change, const char *outcome)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    char path[PATH_MAX];
    if (!change->rotation.place.admin->call->flags.json)
        return;
    struct json_writer json = json_begin_document(stdout);
    json_string(&json, "outcome", outcome);
    json_string(&json, "name", change->hosts.at[0].member.id.text);
    json_string(&json, "key", public_key_print(&change->hosts.at[0].key, key));
    if (realpath(change->path, path))
        json_text(&json, "file", path);
    json_end_document(&json);
}

/* Whether its files are known to be in /etc/areg: it has a disk or a machine to itself. */
static bool is_service(const struct cluster_view *view, const struct host_asked *host)
{
    char names[2][ADDRESS_BYTES_MAX + 1];
    if (!address_machine(host->address, names[0])[0] || !host_is_there(host))
        return false;
    for (unsigned i = 0; i < view->host_count; i++)
        if (&view->hosts[i] != host && !host->status.mount.text &&
            strcmp(address_machine(view->hosts[i].address, names[1]), names[0]) == 0)
            return false;
    return true;
}

static void print_installation(const struct key_change *change)
{
    const struct host_asked *host = change->rotation.host;
    char machine[ADDRESS_BYTES_MAX + 1];
    char file[WORD_BYTES];
    const struct admin *admin = change->rotation.place.admin;
    if (admin->call->flags.json) {
        admin_say(admin, "copy %s over the key file of %s, and send the host SIGHUP", change->path, host->id.text);
        return;
    }
    printf("listed the new key of %s. ", host->id.text);
    if (!is_service(&change->rotation.place.view, host)) {
        fputs("Copy this file over the host's key file (security.secret), and send the host SIGHUP:\n  ", stdout);
        escape_print_shell_word(stdout, change->path);
        putchar('\n');
        return;
    }
    address_split(host->address, machine);
    fputs("Copy it over the host's key file, and reload the host:\n  scp ", stdout);
    escape_print_shell_word(stdout, change->path);
    putchar(' ');
    setup_print_target("root@", host->address, setup_service_file(host, SETUP_HOST_KEY, file));
    printf("\n  ssh -n root@%s systemctl reload aregd%s%s\n", machine, host->status.mount.text ? "@" : "",
           host->status.mount.text ? host->id.text : "");
}

static enum exit_code rotate_host(struct key_change *change)
{
    struct admin *admin = change->rotation.place.admin;
    const struct cluster_view *view = &change->rotation.place.view;
    enum exit_code code = list_key(change);
    if (!code)
        code = own_seeds_check(admin, view, &change->hosts);
    if (!code && !new_keys_are_used(admin, &change->hosts)) {
        print_installation(change);
        fflush(stdout);
        if (change->is_detached) {
            admin_warn(admin, "both keys are listed; when the host has the new one, repeat the command");
            print_document(change, "waiting");
            return EXIT_CODE_UNKNOWN_OUTCOME;
        }
        code = new_keys_await(admin, &change->hosts, admin_patience_ns(admin));
    }
    if (code)
        return code;
    own_seeds_update(admin, view, &change->hosts);
    code = new_keys_remove_old(admin, &change->hosts);
    if (!code)
        own_seeds_tell_of_others(admin);
    return code;
}

static enum exit_code rotate_client(struct key_change *change)
{
    struct rotation *rotation = &change->rotation;
    struct admin *admin = rotation->place.admin;
    const char *name = rotation->newest->name;
    if (!rotation->is_finished) {
        const enum exit_code code = list_key(change);
        if (!code && !admin->call->flags.json)
            call_print(admin->call, stdout,
                       "listed the new key of %s. Copy %s over the key file of each of its users, and restart them. "
                       "Then run: areg-reconfig rotate %s --finish\n",
                       name, escape_shell_word(change->path).text, name);
        return code;
    }
    name_file(change, &rotation->newest->key);
    if (rotation->key_count == 1)
        admin_say(admin, "%s has only one key, so no rotation is under way", name);
    const struct allow_record *own = allow_find(rotation->place.view.list, &admin->own_key);
    if (own && own != rotation->newest && strcmp(own->name, name) == 0)
        return admin_fail_with(admin, EXIT_CODE_REFUSED,
                               "you are using the old key; first copy %s over your key file; nothing was changed",
                               change->path);
    return new_keys_remove_old(admin, &change->hosts);
}

static enum exit_code run_rotate(struct call *call)
{
    struct key_change change = {.rotation.place.admin = call->own, .dir = "."};
    const struct flag flags[] = {
        {"output", 'o', FLAG_TEXT, &change.dir, "DIR", "create the key file in DIR (default: the current directory)", 0,
         0},
        {"no-wait", 0, FLAG_SWITCH, &change.is_detached, NULL, "exit with 6 instead of waiting for the host", 0, 0},
        {"finish", 0, FLAG_SWITCH, &change.rotation.is_finished, NULL,
         "remove the old key of a client or an admin, whose users have the new one", 0, 0},
        {"force", 0, FLAG_SWITCH, &change.rotation.is_forced, NULL, "rotate a host's key while members are down", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    /* The error must not repeat the word, which may be a secret. */
    if (!name_is_valid(call->words[0], HOST_ID_BYTES_MAX))
        return call_fail_usage(call, "give the NAME of a key, as in areg-reconfig allow list; a host's NAME is its id");
    signals_exit_with("areg-reconfig: rotate: interrupted; nobody is locked out; repeat the command to go on\n");
    code = rotation_open(&change.rotation, call->words[0]);
    if (!code)
        code = change.rotation.host ? rotate_host(&change) : rotate_client(&change);
    if (!code)
        print_document(&change, change.rotation.host || change.rotation.is_finished ? "complete" : "waiting");
    allow_place_fini(&change.rotation.place);
    return code;
}

const struct command command_rotate = {
    .name = "rotate",
    .synopsis = "rotate [FLAG...] NAME",
    .summary = "give a host, a client or an admin a new key, and remove the old one",
    .text =
        "Write a new key to NAME-XXXXXXXX.secret, and list it with the role and limits of NAME. Both keys work until\n"
        "the end. After an interruption, repeat the command in the same directory.\n\n"
        "For a host, print the commands that install the file, and wait until the host uses it. Then update the\n"
        "seeds in your settings file, and remove all other keys of the host. The wait ends after an hour, or after\n"
        "--timeout if it is given.\n\n"
        "For a client or an admin, restart all users of the key with the file. Then run the command with --finish.\n\n"
        "Exit code: 0 done, 3 no such name, 4 hosts do not answer, 5 conflict, 6 not complete (repeat the command),\n"
        "7 no admin's key, 9 refused as unsafe.",
    .examples = "  areg-reconfig rotate s3\n"
                "  areg-reconfig rotate web\n"
                "  areg-reconfig rotate web --finish\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .lacks_pool = true,
    .run = run_rotate,
};
