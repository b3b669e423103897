/* areg-reconfig allow: adds, removes and lists the keys that the cluster, or an allow file, admits. */
#include "core/cli/allow_file.h"
#include "core/cli/table.h"
#include "core/cluster/grant_limits.h"
#include "core/text/json_writer.h"
#include "core/text/suggest.h"
#include "core/text/utf8.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/keys/allow_target.h"
#include "reconfig/cli/print/grant_text.h"
#include "reconfig/cli/print/print.h"

#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static_assert((int)FLAG_TEXT_COUNT_MAX <= (int)GRANT_PREFIX_COUNT_MAX, "a grant has room for every --prefix");

struct allow_flags {
    const char *role;
    struct flag_texts prefixes;
    struct flag_texts pools;
    const char *file;
    bool takes_all;
    bool gives_holds;
    bool denies_holds;
    bool is_forced;
    bool exports;
};

/* ---------------------------------------------------------------- arguments */

/* Errors never repeat a KEY, or a word in its place: it may be a secret. */

static bool has_key_suffix(const char *word)
{
    const char *suffix = strrchr(word, '.');
    return suffix && strcmp(suffix, ".secret") == 0;
}

static bool has_secret(const char *path, const struct public_key *key)
{
    struct key_pair pair;
    char why[KEY_FILE_WHY_BYTES];
    if (!path || key_file_read(path, &pair, why) != AREG_OK)
        return false;
    const bool is_same = memcmp(pair.secret, key->bytes, sizeof pair.secret) == 0;
    key_pair_wipe(&pair);
    return is_same;
}

/* A secret looks like a public key, so it is recognized only if its file is at hand. */
static bool is_known_secret(const struct call *call, const struct public_key *key)
{
    glob_t found = {0};
    bool is_secret = has_secret(call->flags.secret, key) || has_secret(getenv("AREG_SECURITY_SECRET"), key);
    if (glob("*.secret", 0, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc && !is_secret; i++)
            is_secret = has_secret(found.gl_pathv[i], key);
    globfree(&found);
    return is_secret;
}

/* A public key, or the path of a key file, of which only the public key is used. */
static enum exit_code parse_key(const struct call *call, const char *word, struct public_key *key)
{
    if (public_key_parse(word, key) && is_known_secret(call, key))
        return call_fail_usage(call, "KEY is the secret of a key file, not its public key; nothing was sent or "
                                     "written. Your shell's history may now hold the secret, so make a new key");
    if (public_key_parse(word, key))
        return EXIT_CODE_OK;
    if (!has_key_suffix(word) && access(word, F_OK) != 0)
        return call_fail_usage(call, "KEY must be 64 hexadecimal digits, as printed by areg-reconfig keygen, or the "
                                     "path of a key file");
    struct key_pair pair;
    char why[KEY_FILE_WHY_BYTES];
    const enum areg_error error = key_file_read(word, &pair, why);
    if (error)
        return call_fail_error(call, error, "%s", make_printable(why));
    *key = pair.public;
    key_pair_wipe(&pair);
    return EXIT_CODE_OK;
}

static enum exit_code parse_grant(const struct call *call, const struct allow_flags *flags, struct grant *grant)
{
    static const char *const roles[] = {"read", "write", "admin", "host", NULL};
    if (flags->role && !role_parse(flags->role, &grant->role)) {
        const char *near = text_suggest(flags->role, roles);
        return call_fail_usage(call, "give --role read, write, admin or host%s%s%s", near ? " (did you mean " : "",
                               near ? near : "", near ? "?)" : "");
    }
    if (flags->prefixes.count + flags->pools.count > 0 && grant->role > ROLE_WRITE)
        return call_fail_usage(call, "only the roles read and write can have a --prefix or --pool");
    if (flags->denies_holds && grant->role > ROLE_WRITE)
        return call_fail_usage(call, "only the roles read and write can be denied holds");
    if (flags->denies_holds && flags->gives_holds)
        return call_fail_usage(call, "give either --holds or --no-holds");
    struct grant_limits limits = {
        .pool_count = flags->pools.count, .prefix_count = flags->prefixes.count, .has_no_holds = flags->denies_holds};
    for (unsigned i = 0; i < flags->pools.count; i++)
        limits.pools[i] = flags->pools.at[i];
    for (unsigned i = 0; i < flags->prefixes.count; i++) {
        const char *prefix = flags->prefixes.at[i];
        if (!prefix[0] || strlen(prefix) > GRANT_PREFIX_BYTES_MAX)
            return call_fail_usage(call, "--prefix takes 1 to %d bytes; to allow all registers, give --all",
                                   GRANT_PREFIX_BYTES_MAX);
        limits.prefixes[i] = prefix;
    }
    const char *problem = grant_set(grant, &limits);
    return problem ? call_fail_usage(call, "%s", problem) : EXIT_CODE_OK;
}

static enum exit_code parse_add(const struct call *call, const struct allow_flags *flags, struct allow_edit *edit)
{
    if (call->word_count != 3 || (flags->takes_all && flags->prefixes.count > 0) || flags->exports)
        return call_fail_usage(call,
                               "usage: areg-reconfig allow add NAME KEY [--role ROLE] [--prefix PREFIX... | --all] "
                               "[--pool POOL...] [--holds | --no-holds]");
    if (!name_is_valid(call->words[1], HOST_ID_BYTES_MAX))
        return call_fail_usage(call,
                               "NAME comes before KEY; it must have 1 to %d letters, digits, '-', '_' and '.', and "
                               "begin with a letter or digit",
                               HOST_ID_BYTES_MAX);
    edit->kind = EDIT_ADD;
    edit->keeps_role = !flags->role;
    edit->keeps_prefixes = flags->prefixes.count == 0 && !flags->takes_all;
    edit->keeps_pools = flags->pools.count == 0 && !flags->takes_all;
    edit->keeps_holds = !flags->gives_holds && !flags->denies_holds;
    snprintf(edit->record.name, sizeof edit->record.name, "%s", call->words[1]);
    const enum exit_code code = parse_grant(call, flags, &edit->record.grant);
    return code ? code : parse_key(call, call->words[2], &edit->record.key);
}

static enum exit_code parse_del(const struct call *call, const struct allow_flags *flags, struct allow_edit *edit)
{
    if (call->word_count != 2 || flags->role || flags->prefixes.count > 0 || flags->exports)
        return call_fail_usage(call, "usage: areg-reconfig allow del KEY | NAME [--all]");
    const bool is_key_file = has_key_suffix(call->words[1]) && access(call->words[1], F_OK) == 0;
    if (name_is_valid(call->words[1], HOST_ID_BYTES_MAX) && !is_key_file) {
        edit->kind = flags->takes_all ? EDIT_REMOVE_ALL : EDIT_REMOVE_NAME;
        snprintf(edit->record.name, sizeof edit->record.name, "%s", call->words[1]);
        return EXIT_CODE_OK;
    }
    if (flags->takes_all)
        return call_fail_usage(call, "--all removes all keys of a NAME, so give a name");
    edit->kind = EDIT_REMOVE_KEY;
    return parse_key(call, call->words[1], &edit->record.key);
}

/* ---------------------------------------------------------------- printing */

static void print_prefix_json(struct json_writer *json, const char *prefix)
{
    if (utf8_is_valid(prefix, strlen(prefix))) {
        json_string(json, NULL, prefix);
        return;
    }
    json_begin_object(json, NULL);
    json_text(json, "prefix", prefix);
    json_end_object(json);
}

static void print_record_json(struct json_writer *json, const struct allow_record *record)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    const struct grant_limits limits = grant_limits(&record->grant);
    json_begin_object(json, NULL);
    json_string(json, "name", record->name);
    json_string(json, "key", public_key_print(&record->key, key));
    json_string(json, "role", role_name(record->grant.role));
    json_begin_array(json, "prefixes");
    for (unsigned i = 0; i < limits.prefix_count; i++)
        print_prefix_json(json, limits.prefixes[i]);
    json_end_array(json);
    if (limits.pool_count > 0) {
        json_begin_array(json, "pools");
        for (unsigned i = 0; i < limits.pool_count; i++)
            json_string(json, NULL, limits.pools[i]);
        json_end_array(json);
    }
    json_bool(json, "holds", !limits.has_no_holds);
    json_end_object(json);
}

static void print_records_json(struct json_writer *json, const char *name, const struct allow_record **sorted,
                               bool are_removed)
{
    json_begin_array(json, name);
    for (unsigned i = 0; sorted[i]; i++)
        if (sorted[i]->is_removed == are_removed)
            print_record_json(json, sorted[i]);
    json_end_array(json);
}

struct peer_row {
    char name[HOST_ID_BYTES_MAX + 1];
    char role[sizeof "removed"];
    char key[PUBLIC_KEY_TEXT_BYTES];
    char prefixes[GRANT_PREFIX_COUNT_MAX * (4 * GRANT_PREFIX_BYTES_MAX + 4)]; /* enough if every byte is escaped */
};

static void fill_row(const struct allow_record *record, struct peer_row *row)
{
    snprintf(row->name, sizeof row->name, "%s", record->name);
    snprintf(row->role, sizeof row->role, "%s", record->is_removed ? "removed" : role_name(record->grant.role));
    public_key_print(&record->key, row->key);
    snprintf(row->prefixes, sizeof row->prefixes, "%s", record->grant.prefix_count > 0 ? "?" : "");
    FILE *to = record->grant.prefix_count > 0 ? fmemopen(row->prefixes, sizeof row->prefixes, "w") : NULL;
    if (to) {
        const struct grant_limits limits = grant_limits(&record->grant);
        grant_print_limits(to, &limits);
        if (limits.has_no_holds)
            fputs(grant_limits_registers(&limits) ? ", no holds" : "all registers, no holds", to);
        fclose(to);
    }
}

static void print_table(const struct call *call, const struct allow_record **sorted)
{
    struct column columns[] = {{"name", -4, offsetof(struct peer_row, name)},
                               {"role", -5, offsetof(struct peer_row, role)},
                               {"key", -(PUBLIC_KEY_TEXT_BYTES - 1), offsetof(struct peer_row, key)},
                               {"prefixes", -8, offsetof(struct peer_row, prefixes)},
                               {0}};
    struct peer_row row;
    for (unsigned i = 0; sorted[i]; i++)
        if (!sorted[i]->is_removed || call->flags.verbose) {
            fill_row(sorted[i], &row);
            table_fit(columns, &row);
        }
    table_print(columns, NULL, stdout);
    for (unsigned i = 0; sorted[i]; i++)
        if (!sorted[i]->is_removed || call->flags.verbose) {
            fill_row(sorted[i], &row);
            table_print(columns, &row, stdout);
        }
}

static enum exit_code print_list(const struct call *call, const struct allow_flags *flags,
                                 const struct allow_list *list)
{
    if (flags->exports && allow_file_print(stdout, list))
        return EXIT_CODE_OK;
    const struct allow_record **sorted = flags->exports ? NULL : allow_sort_by_name(list);
    if (!sorted)
        return admin_fail(call->own, AREG_ENOMEM);
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_bool(&json, "closed", list->closing.is_closed);
        print_records_json(&json, "peers", sorted, false);
        print_records_json(&json, "removed", sorted, true);
        json_end_document(&json);
    } else {
        print_table(call, sorted);
        if (!list->closing.is_closed)
            call_say(call,
                     "the list is not closed, so clients without a key have full access; see areg-reconfig secure");
    }
    free(sorted);
    return EXIT_CODE_OK;
}

static const char *outcome_of(const struct allow_record *old, const struct allow_record *changed)
{
    if (!old || old->is_removed != changed->is_removed)
        return changed->is_removed ? "removed" : "added";
    return grant_equal(&old->grant, &changed->grant) && strcmp(old->name, changed->name) == 0 ? "unchanged" : "updated";
}

static void print_change(const struct allow_record *old, const struct allow_record *changed)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    const char *outcome = outcome_of(old, changed);
    printf("%s: ", old && old->is_removed && changed->is_removed ? "already removed" : outcome);
    grant_print(stdout, changed);
    printf(", key %s", public_key_print(&changed->key, key));
    if (old && strcmp(outcome, "updated") == 0) {
        fputs(" (before: ", stdout);
        grant_print(stdout, old);
        putchar(')');
    }
    puts(old && old->is_removed && !changed->is_removed ? " (it had been removed)" : "");
}

static void print_changes(const struct allow_target *target)
{
    const struct allow_place *place = &target->place;
    const struct allow_list *changes = place->changes;
    const struct call *call = place->admin->call;
    const struct allow_record *first = &changes->records[0];
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_string(&json, "outcome", outcome_of(allow_find(place->view.list, &first->key), first));
        json_begin_array(&json, "peers");
        for (unsigned i = 0; i < changes->record_count; i++)
            print_record_json(&json, &changes->records[i]);
        json_end_array(&json);
        allow_target_print_json(&json, target);
        json_end_document(&json);
    }
    for (unsigned i = 0; i < changes->record_count && !call->flags.json; i++)
        print_change(allow_find(place->view.list, &changes->records[i].key), &changes->records[i]);
    if (target->path && first->is_removed)
        call_say(call,
                 "hosts that have read this file still admit the key; to revoke it, run allow del without --file");
    else if (first->is_removed && first->grant.role >= ROLE_ADMIN)
        call_say(call,
                 "also delete the key from the hosts' allow files: a host with a new disk trusts its file at first");
}

/* ---------------------------------------------------------------- the command */

static enum exit_code list_keys(struct allow_place *place, const struct allow_flags *flags)
{
    const enum exit_code code = allow_place_read(place);
    return code ? code : print_list(place->admin->call, flags, place->view.list);
}

static enum exit_code change_keys(struct allow_target *target, const struct allow_flags *flags,
                                  const struct allow_edit *edit)
{
    enum exit_code code = allow_place_edit(&target->place, edit, flags->is_forced);
    if (!code)
        code = allow_target_save(target);
    if (code)
        return code;
    print_changes(target);
    for (unsigned i = 0; !target->path && i < flags->pools.count; i++)
        if (!map_pool_named(target->place.view.shards.map, flags->pools.at[i]))
            call_warn(target->place.admin->call, "warning: there is no pool %s yet; see: areg-reconfig pool list",
                      flags->pools.at[i]);
    return EXIT_CODE_OK;
}

static enum exit_code parse_action(const struct call *call, const struct allow_flags *flags, struct allow_edit *edit)
{
    static const char *const actions[] = {"add", "del", "list", NULL};
    const char *action = call->words[0];
    if (strcmp(action, "add") == 0)
        return parse_add(call, flags, edit);
    if (flags->pools.count > 0)
        return call_fail_usage(call, "the allow-list belongs to the whole cluster; leave out --pool");
    if (flags->gives_holds || flags->denies_holds)
        return call_fail_usage(call, "--holds and --no-holds belong to allow add");
    if (strcmp(action, "del") == 0)
        return parse_del(call, flags, edit);
    if (strcmp(action, "list") != 0) {
        const char *near = text_suggest(action, actions);
        return call_fail_usage(call, "the first word must be add, del or list%s%s%s", near ? " (did you mean " : "",
                               near ? near : "", near ? "?)" : "");
    }
    if (call->word_count > 1 || flags->role || flags->prefixes.count > 0 || flags->takes_all ||
        (flags->exports && call->flags.json))
        return call_fail_usage(call, "usage: areg-reconfig allow list [--verbose | --json | --export]");
    return EXIT_CODE_OK;
}

static enum exit_code run_allow(struct call *call)
{
    struct allow_flags given = {0};
    const struct flag flags[] = {
        {"role", 0, FLAG_TEXT, &given.role, "ROLE", "add: read, write, admin or host (default: that of NAME)", 0, 0},
        {"prefix", 0, FLAG_TEXTS, &given.prefixes, "PREFIX",
         "add: only registers that begin with PREFIX; up to 8 times (default: those of NAME, else all)", 0, 0},
        {"pool", 0, FLAG_TEXTS, &given.pools, "POOL",
         "add: only this pool; may be repeated (default: those of NAME, else all)", 0, 0},
        {"all", 0, FLAG_SWITCH, &given.takes_all, NULL, "add: allow all registers; del: remove all keys of NAME", 0, 0},
        {"no-holds", 0, FLAG_SWITCH, &given.denies_holds, NULL,
         "add: never let writers wait for this key's slow calls or exports (default: as for NAME, else holds)", 0, 0},
        {"holds", 0, FLAG_SWITCH, &given.gives_holds, NULL, "add: undo --no-holds", 0, 0},
        {"export", 0, FLAG_SWITCH, &given.exports, NULL, "list: print the list as an allow file", 0, 0},
        {"file", 0, FLAG_TEXT, &given.file, "FILE", "work on this allow file instead of the cluster", 0, 0},
        {"force", 0, FLAG_SWITCH, &given.is_forced, NULL,
         "allow locking out an admin or a member; del: go on without a majority", 0, 0},
        {0}};
    enum exit_code code;
    struct allow_edit edit = {0};
    if (!call_parse(call, flags, &code))
        return code;
    code = parse_action(call, &given, &edit);
    if (code)
        return code;
    struct allow_target target = {
        .path = given.file, .may_create = strcmp(call->words[0], "add") == 0, .place.admin = call->own};
    code = allow_target_open(&target);
    if (!code)
        code = strcmp(call->words[0], "list") == 0 ? list_keys(&target.place, &given)
                                                   : change_keys(&target, &given, &edit);
    allow_target_close(&target);
    return code;
}

const struct command command_allow = {
    .name = "allow",
    .synopsis = "allow [FLAG...] add NAME KEY | del NAME | del KEY | list",
    .summary = "add, remove and list the keys that the cluster admits",
    .text =
        "Change or show the allow-list. This needs an admin's key, and a majority of every shard's members.\n"
        "  add NAME KEY  admit a key, or replace its name, role and prefixes. KEY is a public key, or the path of a "
        "key\n"
        "                file, whose secret is never sent. A NAME may have several keys; a host's NAME is its id.\n"
        "                A further key keeps the role and prefixes of its NAME, unless others are given. For the\n"
        "                first and only key of a NAME, --role without --prefix allows all registers.\n"
        "                A key with --prefix and without --pool reaches only the pools of the cluster file\n"
        "  del NAME|KEY  remove a key; its connections are closed\n"
        "  list          show the keys; with --verbose also the removed ones\n\n"
        "With --file, work on the file that hosts read as security.allow; add creates it. The file is written anew,\n"
        "without its comments. Changes in the cluster override the file.\n\n"
        "Exit code: 0 done, 3 no such name or key, 4 no majority (nothing was changed), 5 another admin's change\n"
        "overrides this one, 6 outcome unknown (repeat the command), 7 no admin's key, 8 a host is too old for\n"
        "--no-holds, 9 refused as unsafe.",
    .examples = "  areg-reconfig allow add web $(areg-reconfig keygen web) --role write --prefix app/\n"
                "  areg-reconfig allow add web $(areg-reconfig keygen web -o new.secret)\n"
                "  areg-reconfig allow add reports reports.secret --role read --no-holds\n"
                "  areg-reconfig allow add ops ops.secret --role admin --file allow.conf\n"
                "  areg-reconfig allow del web\n"
                "  areg-reconfig allow list --export >allow.conf\n",
    .word_count_min = 1,
    .word_count_max = CHANGE_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_allow,
};
