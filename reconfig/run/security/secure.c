#include "reconfig/run/security/secure.h"

#include "core/base/time_units.h"
#include "reconfig/run/checks.h"

#include <stdio.h>

enum {
    /* A client that connected this recently is probably still in use, such as a job that runs every hour. */
    RECENT_MS = 2 * 60 * 60 * 1000,
    /* The pause between two checks that the hosts act on the list that they have stored. */
    VERIFY_MS = 20,
};

enum exit_code admin_find_members(struct admin *admin, struct cluster_view *view)
{
    enum exit_code code = admin_take_view(admin, VIEW_MEMBERS, view);
    if (code || view->host_count > 0)
        return code;
    code = shards_check_access(admin, &view->shards);
    return code ? code
                : admin_fail_with(admin, EXIT_CODE_UNAVAILABLE, "no shard has a quorum, so the members are unknown");
}

/* ---------------------------------------------------------------- before the change */

/* Why closing would lock out the member, or leave it open, as the words that follow its id; NULL: it would not. */
static const char *find_obstacle(const struct cluster_view *view, const struct host_asked *host, bool is_forced)
{
    struct public_key key;
    const bool has_key = host_is_proved(host) && host_key(host, &key);
    if (host->denial == DENIAL_HOST_OPEN)
        return "has no key: start it with security.secret";
    if (host->is_too_old)
        return LEVEL_TOO_OLD_TEXT;
    if (host->denial == DENIAL_HOST_UNTRUSTED || !allow_has_host(view->list, &host->id, has_key ? &key : NULL))
        return "is not on the allow-list: add its key under its id, with areg-reconfig allow add --role host";
    if (host->denial)
        return "does not admit your key: check that the host reaches the others, so that it gets their allow-list";
    if (!has_key && !is_forced)
        return "is down, and stays open if it returns without a key: start it, or use --force";
    return NULL;
}

static enum exit_code check_obstacles(const struct allow_place *place, bool is_forced)
{
    const struct admin *admin = place->admin;
    const struct cluster_view *view = &place->view;
    unsigned obstacle_count = 0;
    if (!view->list || view->list->closing.is_closed)
        return EXIT_CODE_OK;
    if (!allow_has_admin(view->list) && !is_forced)
        return admin_fail_with(admin, EXIT_CODE_REFUSED,
                               "the list has no admin's key; first add one, or use --force; nothing was changed");
    char first[256] = "";
    for (unsigned i = 0; i < view->host_count; i++) {
        const struct host_asked *host = &view->hosts[i];
        const char *obstacle = host->membership_count > 0 ? find_obstacle(view, host, is_forced) : NULL;
        if (!obstacle)
            continue;
        if (obstacle_count++ == 0)
            snprintf(first, sizeof first, "%s %s", host->id.text, obstacle);
        else
            admin_warn(admin, "%s %s", host->id.text, obstacle);
    }
    return obstacle_count > 0 ? admin_fail_with(admin, EXIT_CODE_REFUSED, "%s; the cluster stays open", first)
                              : EXIT_CODE_OK;
}

enum exit_code secure_prepare(struct secure_change *change)
{
    struct allow_place *place = change->place;
    enum exit_code code =
        allow_place_open(place, change->closes && !change->is_forced ? VIEW_ALL_LIST : VIEW_ALL_QUICK);
    if (!code && change->closes)
        code = check_obstacles(place, change->is_forced);
    if (!code)
        code = allow_place_check(place);
    if (code)
        return code;
    const bool locks_out = change->closes && !place->view.list->closing.is_closed;
    change->callers =
        keyless_callers_collect(place->view.hosts, locks_out ? place->view.host_count : 0, &change->caller_count);
    if (!change->callers)
        return admin_fail(place->admin, AREG_ENOMEM);
    for (unsigned i = 0; i < change->caller_count; i++)
        change->has_recent_caller |= change->callers[i].idle_ms < RECENT_MS;
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- the change */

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
    const struct inquiry *inquiry = place->admin->inquiry;
    const uint64_t until_ns = inquiry_deadline_ns(inquiry);
    const struct host_id *unverified;
    while ((unverified = find_unverified(place, wanted)) && port_now_ns(inquiry->port) < until_ns &&
           !inquiry_is_interrupted(inquiry))
        inquiry_pause(inquiry, VERIFY_MS * MS);
    if (!unverified)
        return EXIT_CODE_OK;
    return admin_fail_with(
        place->admin, EXIT_CODE_UNKNOWN_OUTCOME,
        "the change is stored, but %s does not report that it is %s; check with areg-reconfig secure", unverified->text,
        host_security_name(wanted));
}

enum exit_code secure_store(const struct secure_change *change)
{
    struct allow_place *place = change->place;
    const struct allow_closing wanted = {.is_closed = change->closes, .version = allow_next_version(place->view.list)};
    const enum areg_error error = allow_create(&place->changes, NULL, 0, wanted);
    if (error)
        return admin_fail_with(place->admin, EXIT_CODE_ERROR, "%s; nothing was changed", error_sentence(error));
    const enum exit_code code = allow_place_store(place);
    return code || place->is_file ? code : verify(place, change->closes ? SECURITY_CLOSED : SECURITY_OPEN);
}
