#include "reconfig/run/security/allow_place.h"

#include "core/cluster/grant_limits.h"
#include "core/level.h"
#include "core/text/append.h"
#include "reconfig/run/checks.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- the cluster */

static enum exit_code open_cluster(struct allow_place *place, enum view_kind kind)
{
    struct admin *admin = place->admin;
    if (admin->pool_name)
        return admin_fail_usage(admin, "the allow-list belongs to the whole cluster; leave out --pool");
    enum exit_code code = admin_open(admin);
    if (!code && !admin->inquiry->port->is_secure)
        return admin_fail_with(admin, EXIT_CODE_DENIED,
                               "access denied: this command needs an admin's key; give --secret FILE, and seeds with a "
                               "host's key (tcp://HOST:PORT/KEY)");
    if (!code)
        code = admin_take_view(admin, kind, &place->view);
    return code ? code : hosts_check_admin(admin, place->view.hosts, place->view.host_count);
}

/* A host that has stored the removal or demotion of our own key shows us no list any more. Its verdict tells. */
static bool has_stored(const struct admin *admin, const struct host_asked *host)
{
    const struct allow_record *ours = allow_find(host->changes, &admin->own_key);
    if (!host_is_proved(host))
        return false;
    if (host->list && allow_covers(host->list, host->changes))
        return true;
    if (ours && ours->is_removed)
        return host->denial == DENIAL_REMOVED;
    return ours && ours->grant.role < ROLE_ADMIN && host->proof.role == ours->grant.role;
}

/* Whether the host has another admin's change in place of ours. */
static bool has_overruled(const struct host_asked *host)
{
    const struct allow_list *changes = host->changes;
    if (!host->list || !allow_covers(host->list, changes))
        return false;
    for (unsigned i = 0; i < changes->record_count; i++) {
        const struct allow_record *ours = &changes->records[i];
        const struct allow_record *stored = allow_find(host->list, &ours->key);
        if (stored->is_removed != ours->is_removed ||
            (!ours->is_removed &&
             (!grant_equal(&stored->grant, &ours->grant) || strcmp(stored->name, ours->name) != 0)))
            return true;
    }
    return changes->closing.version > 0 && host->list->closing.is_closed != changes->closing.is_closed;
}

/* Send the changes to the hosts that were up, until they have stored them. AREG_ESTALE: the changes were overruled. */
static enum areg_error send_changes(struct allow_place *place)
{
    const struct cluster_view *view = &place->view;
    unsigned host_count;
    struct host_asked *hosts = view_list_up(view, &host_count);
    for (unsigned i = 0; i < host_count; i++) {
        hosts[i].request = (struct request){0};
        hosts[i].asks_list = true;
        hosts[i].changes = place->changes;
    }
    place->has_stored = calloc(view->host_count, sizeof *place->has_stored);
    enum areg_error error = hosts && place->has_stored ? hosts_ask(place->admin->inquiry, hosts, host_count,
                                                                   inquiry_deadline_ns(place->admin->inquiry))
                                                       : AREG_ENOMEM;
    for (unsigned i = 0; i < view->host_count && !error; i++) {
        const struct host_asked *host = hosts_find(hosts, host_count, &view->hosts[i].id);
        place->has_stored[i] = host && has_stored(place->admin, host);
        if (host && has_overruled(host))
            error = AREG_ESTALE;
    }
    hosts_free(hosts, host_count);
    return error;
}

static bool counts_as_stored(const struct host_id *id, const void *arg)
{
    const struct allow_place *place = arg;
    const struct host_asked *host = hosts_find(place->view.hosts, place->view.host_count, id);
    return host && place->has_stored[host - place->view.hosts];
}

bool allow_place_lacks(const struct allow_place *place, unsigned index)
{
    return !place->has_stored[index] && place->view.hosts[index].membership_count > 0;
}

enum exit_code allow_place_check_hosts(const struct allow_place *place, const struct allow_list *keys)
{
    const struct cluster_view *view = &place->view;
    char older[1024] = "";
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host_is_there(host) && !level_has(host->hello.level, FEATURE_DENIES_HOLDS))
            text_append(older, sizeof older, " %s", host->id.text);
    for (const struct allow_record *key = keys->records; older[0] && key < keys->records + keys->record_count; key++)
        if (!key->is_removed && grant_limits(&key->grant).has_no_holds)
            return admin_fail_with(place->admin, EXIT_CODE_VERSION,
                                   "%s is to get no holds, which hosts before %s cannot enforce; nothing was changed. "
                                   "First upgrade:%s",
                                   key->name, level_release_with(FEATURE_DENIES_HOLDS), older);
    return EXIT_CODE_OK;
}

static enum exit_code store_in_cluster(struct allow_place *place)
{
    const struct admin *admin = place->admin;
    const enum exit_code code = allow_place_check_hosts(place, place->changes);
    if (code)
        return code;
    const enum areg_error error = send_changes(place);
    if (error == AREG_ESTALE)
        return admin_fail_with(
            admin, EXIT_CODE_CONFLICT,
            "another change was made at the same time, and overrides this one; see areg-reconfig allow "
            "list, and repeat the command if it is still wanted");
    if (error)
        return admin_fail_with(admin, exit_code_of(error), "%s; nothing was changed", error_sentence(error));
    char lacking[1024] = "";
    for (unsigned i = 0; i < place->view.host_count; i++)
        if (allow_place_lacks(place, i))
            text_append(lacking, sizeof lacking, " %s", place->view.hosts[i].id.text);
    const struct shard *shard = view_find_minority(&place->view, counts_as_stored, place);
    if (shard)
        return admin_fail_with(admin, EXIT_CODE_UNKNOWN_OUTCOME,
                               "outcome unknown: no majority of %s has stored the change (missing:%s); it may "
                               "still take effect; repeat the command when the hosts reach each other",
                               shard_name(shard).text, lacking);
    if (lacking[0])
        admin_warn(
            admin,
            "the change of the allow-list is not stored yet on:%s; these hosts fetch it when they reach the others",
            lacking);
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- the cluster or a file */

enum exit_code allow_place_open(struct allow_place *place, enum view_kind kind)
{
    return place->is_file ? EXIT_CODE_OK : open_cluster(place, kind);
}

enum exit_code allow_place_check(const struct allow_place *place)
{
    return place->is_file ? EXIT_CODE_OK : view_check_list(place->admin, &place->view);
}

static enum exit_code merge(struct allow_place *place)
{
    if (place->merged)
        return EXIT_CODE_OK;
    const enum areg_error error = allow_merge(&place->merged, place->view.list, place->changes);
    if (error != AREG_ETOOBIG)
        return admin_fail(place->admin, error);
    return admin_fail_with(place->admin, EXIT_CODE_REFUSED,
                           "the allow-list is full (%d keys or %d KiB, with the removed keys); nothing was changed",
                           ALLOW_RECORD_COUNT_MAX, ALLOW_ENCODED_BYTES_MAX >> 10);
}

enum exit_code allow_place_store(struct allow_place *place)
{
    return place->is_file ? merge(place) : store_in_cluster(place);
}

void allow_place_fini(struct allow_place *place)
{
    free(place->has_stored);
    allow_unref(place->merged);
    allow_unref(place->changes);
    view_drop(&place->view);
}

/* ---------------------------------------------------------------- the procedures */

enum exit_code allow_place_read(struct allow_place *place)
{
    const enum exit_code code = allow_place_open(place, VIEW_ALL_QUICK);
    return code ? code : allow_place_check(place);
}

/* `other_way` follows the remedy. */
static enum exit_code check_safety(const struct allow_place *place, const char *other_way)
{
    char why[EDIT_WHY_BYTES];
    const struct key_users users = {.own = place->is_file ? NULL : &place->admin->own_key,
                                    .hosts = place->view.hosts,
                                    .host_count = place->view.host_count};
    if (allow_edit_is_safe(place->view.list, place->merged, users, why))
        return EXIT_CODE_OK;
    return admin_fail_with(place->admin, EXIT_CODE_REFUSED, "%s%s; nothing was changed", why, other_way);
}

enum exit_code allow_place_edit(struct allow_place *place, const struct allow_edit *edit, bool is_forced)
{
    char why[EDIT_WHY_BYTES];
    enum exit_code code = allow_place_open(place, VIEW_ALL_QUICK);
    /* A stolen key must be removable from the healthy shards while another shard has no majority. */
    const bool is_urgent = is_forced && edit->kind != EDIT_ADD && place->view.list;
    if (!code && !is_urgent)
        code = allow_place_check(place);
    if (code)
        return code;
    code = allow_edit_changes(edit, place->view.list, &place->changes, why);
    if (code)
        return admin_fail_with(place->admin, code, "%s", why);
    code = merge(place);
    if (!code && !is_forced)
        code = check_safety(place, ", or use --force");
    return code ? code : allow_place_store(place);
}

enum exit_code allow_place_put(struct allow_place *place, struct allow_record *records, unsigned record_count)
{
    for (unsigned i = 0; i < record_count; i++)
        records[i].version = allow_next_version(place->view.list);
    enum exit_code code =
        admin_fail(place->admin, allow_create(&place->changes, records, record_count, (struct allow_closing){0}));
    if (!code)
        code = merge(place);
    if (!code)
        code = check_safety(place, "");
    return code ? code : allow_place_store(place);
}
