/* areg-reconfig secure and seeds: show who connects without a key, close or reopen the cluster, and print its seeds. */
#include "core/cli/table.h"
#include "core/os/clock.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/keys/allow_place.h"
#include "reconfig/cli/keys/exposure.h"
#include "reconfig/run/allow_edit.h"
#include "reconfig/run/checks.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum {
    /* A client that connected this recently is probably still in use, such as a job that runs every hour. */
    RECENT_MS = 2 * 60 * 60 * 1000,
    /* The pause between two checks that the hosts act on the list that they have stored. */
    VERIFY_MS = 20,
};

struct secure_flags {
    bool closes;
    bool opens;
    bool is_forced;
    bool is_confirmed;
    const char *file;
};

struct callers {
    unsigned count;
    struct open_caller *at;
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
        [SECURITY_UNKNOWN] = "down",  [SECURITY_OLDER] = "no key: it runs an older release",
        [SECURITY_OFF] = "no key",    [SECURITY_OPEN] = "has a key, not closed",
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
        const struct open_caller *caller = &callers.at[i];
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
        const struct open_caller *caller = &callers.at[i];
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
        json_string(&json, "state", host_security_name(host_security(&view->hosts[i])));
        json_end_object(&json);
    }
    json_end_array(&json);
    print_callers_json(&json, callers);
    json_end_document(&json);
}

static enum exit_code show(const struct admin *admin, const struct cluster_view *view)
{
    struct callers callers;
    callers.at = open_callers_collect(view->hosts, view->host_count, &callers.count);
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

/* As admin_take_view(), for a command that only prints something about the members. */
static enum exit_code find_members(struct admin *admin, struct cluster_view *view)
{
    enum exit_code code = admin_take_view(admin, VIEW_MEMBERS, view);
    if (code || view->host_count > 0)
        return code;
    code = shards_check_access(admin, &view->shards);
    return code ? code
                : call_fail(admin->call, EXIT_CODE_UNAVAILABLE, "no shard has a quorum, so the members are unknown");
}

static enum exit_code show_members(struct admin *admin)
{
    struct cluster_view view;
    enum exit_code code = find_members(admin, &view);
    if (!code)
        code = show(admin, &view);
    view_drop(&view);
    return code;
}

/* ---------------------------------------------------------------- closing and opening */

/* Why closing would lock out the member, or leave it open, as the words that follow its id; NULL: it would not. */
static const char *find_obstacle(const struct cluster_view *view, const struct host_asked *host, bool is_forced)
{
    struct public_key key;
    const bool has_key = host_is_proved(host) && host_key(host, &key);
    if (host->denial == DENIAL_HOST_OPEN)
        return "has no key, or runs an older release: upgrade it if necessary, and start it with security.secret";
    if (host->denial == DENIAL_HOST_UNTRUSTED || !allow_has_host(view->list, &host->id, has_key ? &key : NULL))
        return "is not on the allow-list: add its key under its id, with areg-reconfig allow add --role host";
    if (host->denial)
        return "does not admit your key: check that the host reaches the others, so that it gets their allow-list";
    if (!has_key && !is_forced)
        return "is down, and stays open if it returns without a key: start it, or use --force";
    return NULL;
}

static enum exit_code check_obstacles(const struct allow_place *place, const struct secure_flags *flags)
{
    const struct call *call = place->admin->call;
    const struct cluster_view *view = &place->view;
    unsigned obstacle_count = 0;
    if (!view->list || view->list->closing.is_closed)
        return EXIT_CODE_OK;
    if (!allow_has_admin(view->list) && !flags->is_forced)
        return call_fail(call, EXIT_CODE_REFUSED,
                         "the list has no admin's key; first add one, or use --force; nothing was changed");
    char first[256] = "";
    for (unsigned i = 0; i < view->host_count; i++) {
        const struct host_asked *host = &view->hosts[i];
        const char *obstacle = host->membership_count > 0 ? find_obstacle(view, host, flags->is_forced) : NULL;
        if (!obstacle)
            continue;
        if (obstacle_count++ == 0)
            snprintf(first, sizeof first, "%s %s", host->id.text, obstacle);
        else
            call_warn(call, "%s %s", host->id.text, obstacle);
    }
    return obstacle_count > 0 ? call_fail(call, EXIT_CODE_REFUSED, "%s; the cluster stays open", first) : EXIT_CODE_OK;
}

/* Only a person at a terminal is asked; a script gets what it ordered, as with every other command. */
static bool confirm(const struct call *call, const struct secure_flags *flags, struct callers callers)
{
    char answer[8];
    bool is_used = false;
    for (unsigned i = 0; i < callers.count; i++)
        is_used |= callers.at[i].idle_ms < RECENT_MS;
    if (!is_used || flags->is_confirmed || call->flags.json || !isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO) ||
        !isatty(STDERR_FILENO))
        return true;
    fputs("These clients will be refused until they have keys. Close the cluster? [y/N] ", stderr);
    return fgets(answer, sizeof answer, stdin) && (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0);
}

/* A member that has stored the change, but whose status does not show `wanted`; NULL: there is none. */
static const struct host_id *find_unverified(const struct allow_place *place, enum host_security wanted)
{
    const struct cluster_view *view = &place->view;
    const struct host_id *unverified = NULL;
    unsigned host_count;
    struct host_asked *hosts =
        view_ask_again(place->admin->inquiry, view, inquiry_answer_ns(place->admin->inquiry), &host_count);
    for (unsigned i = 0; i < view->host_count && !unverified; i++) {
        const struct host_asked *host = hosts_find(hosts, host_count, &view->hosts[i].id);
        if (!place->has_stored[i] || view->hosts[i].membership_count == 0)
            continue;
        if (!host || host_security(host) != wanted ||
            (wanted == SECURITY_CLOSED && host->status.security.open_count.value > 0))
            unverified = &view->hosts[i].id;
    }
    hosts_free(hosts, host_count);
    return unverified;
}

static enum exit_code verify(const struct allow_place *place, enum host_security wanted)
{
    const uint64_t until_ns = inquiry_deadline_ns(place->admin->inquiry);
    const struct host_id *unverified;
    while ((unverified = find_unverified(place, wanted)) && clock_now_ns() < until_ns)
        inquiry_pause(place->admin->inquiry, VERIFY_MS * UINT64_C(1000000));
    if (!unverified)
        return EXIT_CODE_OK;
    return call_fail(place->admin->call, EXIT_CODE_UNKNOWN_OUTCOME,
                     "the change is stored, but %s does not report that it is %s; check with areg-reconfig secure",
                     unverified->text, host_security_name(wanted));
}

static enum exit_code store_closing(struct allow_place *place, bool is_closed)
{
    struct allow_list *changes;
    const struct allow_closing closing = {.is_closed = is_closed, .version = allow_next_version(place->view.list)};
    const enum areg_error error = allow_create(&changes, NULL, 0, closing);
    if (error)
        return call_fail(place->admin->call, EXIT_CODE_ERROR, "%s; nothing was changed", areg_strerror(error));
    const enum exit_code code = allow_place_store(place, changes);
    allow_unref(changes);
    return code || place->path ? code : verify(place, is_closed ? SECURITY_CLOSED : SECURITY_OPEN);
}

static void print_outcome(const struct allow_place *place, bool is_closed, struct callers callers)
{
    if (place->admin->call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_bool(&json, "closed", is_closed);
        print_callers_json(&json, callers);
        allow_place_print_json(&json, place);
        json_end_document(&json);
    } else if (place->path) {
        printf("the file now has closed = %s\n", is_closed ? "true" : "false");
    } else {
        puts(exposure_sentence(is_closed ? EXPOSURE_CLOSED : EXPOSURE_NOT_CLOSED));
    }
}

static enum exit_code change(struct allow_place *place, const struct secure_flags *flags)
{
    const struct call *call = place->admin->call;
    enum exit_code code = flags->closes ? check_obstacles(place, flags) : EXIT_CODE_OK;
    if (!code)
        code = allow_place_check(place);
    if (code)
        return code;
    const bool locks_out = flags->closes && !place->view.list->closing.is_closed;
    struct callers callers;
    callers.at = open_callers_collect(place->view.hosts, locks_out ? place->view.host_count : 0, &callers.count);
    if (!callers.at)
        return admin_fail(place->admin, AREG_ENOMEM);
    if (!call->flags.json)
        print_callers(callers);
    code = confirm(call, flags, callers) ? store_closing(place, flags->closes)
                                         : call_fail(call, EXIT_CODE_REFUSED, "not confirmed; the cluster stays open");
    if (code == EXIT_CODE_OK)
        print_outcome(place, flags->closes, callers);
    free(callers.at);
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
    struct allow_place place = {.admin = call->own, .path = given.file};
    code = allow_place_open(&place, given.closes && !given.is_forced ? VIEW_ALL_LIST : VIEW_ALL_QUICK);
    if (!code)
        code = change(&place, &given);
    allow_place_close(&place);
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
    code = find_members(call->own, &view);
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
