/* areg-reconfig secure and seeds: show who connects without a key, close or reopen the cluster, and print its seeds. */
#include "core/cli/table.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/keys/allow_target.h"
#include "reconfig/cli/print/keyless_text.h"
#include "reconfig/run/security/secure.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

struct secure_flags {
    bool closes;
    bool opens;
    bool is_forced;
    bool is_confirmed;
    const char *file;
};

struct callers {
    unsigned count;
    struct keyless_caller *at;
};

/* ---------------------------------------------------------------- printing */

struct security_row {
    char id[HOST_ID_BYTES_MAX + 1];
    char sealed[UNITS_TEXT_BYTES];
    char open[UNITS_TEXT_BYTES];
    char state[192];
};

static void fill_row(const struct host_asked *host, struct security_row *row)
{
    static const char *const states[] = {
        [SECURITY_UNKNOWN] = "down",
        [SECURITY_OFF] = "no key",
        [SECURITY_OPEN] = "has a key, not closed",
        [SECURITY_CLOSED] = "closed",
    };
    const enum host_security security = host_security(host);
    *row = (struct security_row){0};
    snprintf(row->id, sizeof row->id, "%s", host->id.text);
    if (host->status.security.sealed_count.is_known)
        snprintf(row->sealed, sizeof row->sealed, "%" PRIu64, host->status.security.sealed_count.value);
    if (host->status.security.open_count.is_known)
        snprintf(row->open, sizeof row->open, "%" PRIu64, host->status.security.open_count.value);
    if (security == SECURITY_UNKNOWN && host->denial)
        snprintf(row->state, sizeof row->state, "denied: %s", denial_sentence(host->denial));
    else if (host->is_too_old)
        snprintf(row->state, sizeof row->state, LEVEL_TOO_OLD_TEXT);
    else if (security == SECURITY_UNKNOWN && host->is_up)
        snprintf(row->state, sizeof row->state, "no status from this host");
    else
        snprintf(row->state, sizeof row->state, "%s%s", states[security],
                 host->status.security.is_unconfirmed ? ", allow-list not confirmed" : "");
}

static void print_hosts(const struct cluster_view *view)
{
    struct column columns[] = {{"host", -4, offsetof(struct security_row, id)},
                               {"sealed", 6, offsetof(struct security_row, sealed)},
                               {"open", 4, offsetof(struct security_row, open)},
                               {"state", -5, offsetof(struct security_row, state)},
                               {0}};
    struct security_row row;
    for (unsigned i = 0; i < view->host_count; i++) {
        fill_row(&view->hosts[i], &row);
        table_fit(columns, &row);
    }
    table_print(columns, NULL, stdout);
    for (unsigned i = 0; i < view->host_count; i++) {
        fill_row(&view->hosts[i], &row);
        table_print(columns, &row, stdout);
    }
}

static void print_callers(struct callers callers)
{
    char idle[UNITS_TEXT_BYTES];
    for (unsigned i = 0; i < callers.count; i++) {
        const struct keyless_caller *caller = &callers.at[i];
        if (caller->connection_count > 0)
            printf("without a key: %s, %u connection%s now\n", caller->address, caller->connection_count,
                   caller->connection_count == 1 ? "" : "s");
        else
            printf("without a key: %s, last connected %s ago\n", caller->address,
                   caller->idle_ms > 0 ? units_print_duration(caller->idle_ms * 1000000, idle) : "a moment");
    }
    fflush(stdout);
}

static void print_callers_json(struct json_writer *json, struct callers callers)
{
    json_begin_array(json, "open_callers");
    for (unsigned i = 0; i < callers.count; i++) {
        const struct keyless_caller *caller = &callers.at[i];
        json_begin_object(json, NULL);
        json_text(json, "address", caller->address);
        json_uint(json, "connections", caller->connection_count);
        json_uint(json, "idle_s", caller->idle_ms / 1000);
        json_end_object(json);
    }
    json_end_array(json);
}

static void print_json(const struct cluster_view *view, struct callers callers)
{
    struct json_writer json = json_begin_document(stdout);
    exposure_print_json(&json, exposure_of(view->hosts, view->host_count));
    json_begin_array(&json, "hosts");
    for (unsigned i = 0; i < view->host_count; i++) {
        json_begin_object(&json, NULL);
        json_string(&json, "id", view->hosts[i].id.text);
        json_string(&json, "state",
                    view->hosts[i].is_too_old ? "older_release" : host_security_name(host_security(&view->hosts[i])));
        json_end_object(&json);
    }
    json_end_array(&json);
    print_callers_json(&json, callers);
    json_end_document(&json);
}

static enum exit_code show(const struct admin *admin, const struct cluster_view *view)
{
    struct callers callers;
    callers.at = keyless_callers_collect(view->hosts, view->host_count, &callers.count);
    if (!callers.at)
        return admin_fail(admin, AREG_ENOMEM);
    if (admin->call->flags.json) {
        print_json(view, callers);
    } else {
        print_hosts(view);
        putchar('\n');
        print_callers(callers);
        puts(exposure_sentence(exposure_of(view->hosts, view->host_count)));
    }
    if (callers.count > 0 && !admin->inquiry->port->is_secure)
        call_say(admin->call, "this command has no key either, so its own connections are listed, too");
    free(callers.at);
    return EXIT_CODE_OK;
}

static enum exit_code show_members(struct admin *admin)
{
    struct cluster_view view;
    enum exit_code code = admin_find_members(admin, &view);
    if (!code)
        code = show(admin, &view);
    view_drop(&view);
    return code;
}

/* ---------------------------------------------------------------- closing and opening */

/* Only a person at a terminal is asked; a script gets what it ordered, as with every other command. */
static bool confirm(const struct call *call, const struct secure_flags *flags)
{
    char answer[8];
    if (flags->is_confirmed || call->flags.json || !isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO) ||
        !isatty(STDERR_FILENO))
        return true;
    fputs("These clients will be refused until they have keys. Close the cluster? [y/N] ", stderr);
    return fgets(answer, sizeof answer, stdin) && (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0);
}

static void print_outcome(const struct allow_target *target, bool is_closed, struct callers callers)
{
    if (target->place.admin->call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_bool(&json, "closed", is_closed);
        print_callers_json(&json, callers);
        allow_target_print_json(&json, target);
        json_end_document(&json);
    } else if (target->path) {
        printf("the file now has closed = %s\n", is_closed ? "true" : "false");
    } else {
        puts(exposure_sentence(is_closed ? EXPOSURE_CLOSED : EXPOSURE_NOT_CLOSED));
    }
}

static enum exit_code change(struct allow_target *target, const struct secure_flags *flags)
{
    const struct call *call = target->place.admin->call;
    struct secure_change change = {.place = &target->place, .closes = flags->closes, .is_forced = flags->is_forced};
    enum exit_code code = secure_prepare(&change);
    if (code)
        return code;
    const struct callers callers = {change.caller_count, change.callers};
    if (!call->flags.json)
        print_callers(callers);
    code = !change.has_recent_caller || confirm(call, flags)
               ? secure_store(&change)
               : call_fail(call, EXIT_CODE_REFUSED, "not confirmed; the cluster stays open");
    if (!code)
        code = allow_target_save(target);
    if (!code)
        print_outcome(target, flags->closes, callers);
    free(change.callers);
    return code;
}

static enum exit_code run_secure(struct call *call)
{
    struct secure_flags given = {0};
    const struct flag flags[] = {
        {"close", 0, FLAG_SWITCH, &given.closes, NULL, "refuse all connections without a key", 0, 0},
        {"open", 0, FLAG_SWITCH, &given.opens, NULL, "admit connections without a key again", 0, 0},
        {"yes", 'y', FLAG_SWITCH, &given.is_confirmed, NULL, "close without asking", 0, 0},
        {"force", 0, FLAG_SWITCH, &given.is_forced, NULL, "close although members are down", 0, 0},
        {"file", 0, FLAG_TEXT, &given.file, "FILE", "close or open this allow file instead of the cluster", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (given.closes == given.opens && (given.closes || given.file || given.is_forced || given.is_confirmed))
        return call_fail_usage(call, "give either --close or --open");
    if (!given.closes && !given.opens)
        return show_members(call->own);
    struct allow_target target = {.path = given.file, .place.admin = call->own};
    code = allow_target_open(&target);
    if (!code)
        code = change(&target, &given);
    allow_target_close(&target);
    return code;
}

const struct command command_secure = {
    .name = "secure",
    .synopsis = "secure [FLAG...] [--close | --open]",
    .summary = "show who connects without a key, and close the cluster to them",
    .text =
        "Show whether each member has a key and is closed, its sealed and open connections, and the addresses that\n"
        "connect without a key.\n\n"
        "With --close, list these addresses, then end their connections and refuse new ones. At a terminal, ask first\n"
        "if any has connected in the last two hours. Every member must be up, have a key, and be on the allow-list.\n"
        "--close and --open need an admin's key.\n\n"
        "Exit code: 0 done, 4 no majority (nothing was changed), 6 outcome unknown (repeat the command), 7 no admin's\n"
        "key, 9 a member is not ready.",
    .examples = "  areg-reconfig secure\n"
                "  areg-reconfig secure --close --secret ops.secret\n"
                "  areg-reconfig secure --close --file allow.conf\n",
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_secure,
};

/* ---------------------------------------------------------------- seeds */

enum { SEED_BYTES = ADDRESS_BYTES_MAX + 1 + PUBLIC_KEY_TEXT_BYTES };

static bool find_seed_key(const struct host_asked *host, struct public_key *key)
{
    return host_security(host) >= SECURITY_OPEN && host_key(host, key);
}

static const char *format_seed(const struct host_asked *host, char seed[SEED_BYTES])
{
    struct public_key key;
    char text[PUBLIC_KEY_TEXT_BYTES];
    if (!find_seed_key(host, &key))
        return host->address;
    snprintf(seed, SEED_BYTES, "%s/%s", host->address, public_key_print(&key, text));
    return seed;
}

static void print_seeds_json(const struct cluster_view *view)
{
    char seed[SEED_BYTES];
    struct json_writer json = json_begin_document(stdout);
    json_begin_array(&json, "seeds");
    for (unsigned i = 0; i < view->host_count; i++)
        json_string(&json, NULL, format_seed(&view->hosts[i], seed));
    json_end_array(&json);
    json_end_document(&json);
}

static void print_seeds_text(const struct cluster_view *view, bool is_setting)
{
    char seed[SEED_BYTES];
    const char *quote = is_setting ? "\"" : "";
    fputs(is_setting ? "seeds = [ " : "", stdout);
    for (unsigned i = 0; i < view->host_count; i++) {
        if (i > 0)
            fputs(is_setting ? ",\n          " : ",", stdout);
        printf("%s%s%s", quote, format_seed(&view->hosts[i], seed), quote);
    }
    puts(is_setting ? " ];" : "");
}

static void print_seeds(const struct admin *admin, const struct cluster_view *view, bool is_setting)
{
    struct public_key key;
    unsigned key_count = 0;
    if (admin->call->flags.json)
        print_seeds_json(view);
    else
        print_seeds_text(view, is_setting);
    for (unsigned i = 0; i < view->host_count; i++)
        key_count += find_seed_key(&view->hosts[i], &key);
    if (key_count > 0 && !admin->inquiry->port->is_secure)
        call_warn(admin->call, "these keys came over open connections, so they may be forged; compare them with the "
                               "output of areg-reconfig keygen --show on the hosts");
}

static enum exit_code run_seeds(struct call *call)
{
    bool is_setting = false;
    const struct flag flags[] = {
        {"export", 0, FLAG_SWITCH, &is_setting, NULL, "print them as the setting of a client's settings file", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (is_setting && call->flags.json)
        return call_fail_usage(call, "give either --export or --json");
    struct cluster_view view;
    code = admin_find_members(call->own, &view);
    if (!code)
        print_seeds(call->own, &view, is_setting);
    view_drop(&view);
    return code;
}

const struct command command_seeds = {
    .name = "seeds",
    .synopsis = "seeds [FLAG...]",
    .summary = "print the members' addresses and keys, as seeds for clients",
    .text =
        "Print the address of every member, with the key that the member uses now. A member that is down or has no\n"
        "key is printed without one.",
    .examples = "  export AREG_SEEDS=$(areg-reconfig seeds)\n"
                "  areg-reconfig seeds --export >client.conf\n",
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_seeds,
};
