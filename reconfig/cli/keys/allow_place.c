#include "reconfig/cli/keys/allow_place.h"

#include "core/cli/allow_file.h"
#include "core/cli/file.h"
#include "core/text/append.h"
#include "core/text/json_writer.h"
#include "net/crypto/secret_file.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/run/checks.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

/* ---------------------------------------------------------------- a file */

static enum exit_code fail_file(const struct allow_place *place, const char *what, int cause)
{
    char why[CONF_WHY_BYTES];
    snprintf(why, sizeof why, "%s: %s: %s", place->path, what, strerror(cause));
    return call_fail(place->admin->call, EXIT_CODE_ERROR, "%s", make_printable(why));
}

/* The file itself cannot carry the lock, because it is replaced. Where locks do not work, go on without one. */
static enum exit_code open_file(struct allow_place *place)
{
    char why[CONF_WHY_BYTES] = "out of memory";
    place->directory_fd = secret_file_open_directory(place->path);
    if (place->directory_fd >= 0)
        (void)flock(place->directory_fd, LOCK_EX);
    const bool is_new = place->may_create && access(place->path, F_OK) != 0 && errno == ENOENT;
    const enum areg_error error = is_new ? allow_create(&place->view.list, NULL, 0, (struct allow_closing){0})
                                         : allow_file_read(place->path, &place->view.list, why);
    return error ? call_fail_error(place->admin->call, error, "%s", make_printable(why)) : EXIT_CODE_OK;
}

static enum exit_code replace_file(const struct allow_place *place, const struct allow_list *list)
{
    FILE *file = file_replace_begin(place->path);
    if (!file)
        return fail_file(place, "cannot write in its directory", errno);
    if (!allow_file_print(file, list)) {
        file_replace_cancel(file, place->path);
        return fail_file(place, "cannot be replaced, and is unchanged", ENOMEM);
    }
    char why[WHY_TEXT_BYTES];
    if (file_replace_end(file, place->path, why) != AREG_OK)
        return call_fail(place->admin->call, EXIT_CODE_ERROR, "%s", make_printable(why));
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- the cluster */

static enum exit_code open_cluster(struct allow_place *place, enum view_kind kind)
{
    struct admin *admin = place->admin;
    if (admin->pool_name)
        return call_fail_usage(admin->call, "the allow-list belongs to the whole cluster; leave out --pool");
    enum exit_code code = admin_open(admin);
    if (!code && !admin->inquiry->port->is_secure)
        return call_fail(admin->call, EXIT_CODE_DENIED,
                         "access denied: this command needs an admin's key; give --secret FILE, and seeds with a "
                         "host's key (tcp://HOST:PORT/KEY)");
    if (!code)
        code = admin_take_view(admin, kind, &place->view);
    return code ? code : hosts_check_admin(admin, place->view.hosts, place->view.host_count);
}

/* A host that has stored the removal or demotion of our own key shows us no list any more. Its verdict tells. */
static bool has_stored(const struct admin *admin, const struct host_asked *host)
{
    struct public_key own;
    const struct allow_record *ours = admin_own_key(admin, &own) ? allow_find(host->changes, &own) : NULL;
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
static enum areg_error send_changes(struct allow_place *place, const struct allow_list *changes)
{
    const struct cluster_view *view = &place->view;
    unsigned host_count;
    struct host_asked *hosts = view_list_up(view, &host_count);
    for (unsigned i = 0; i < host_count; i++) {
        hosts[i].request = (struct request){0};
        hosts[i].asks_list = true;
        hosts[i].changes = changes;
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

static bool is_lacking(const struct allow_place *place, unsigned index)
{
    return !place->has_stored[index] && place->view.hosts[index].membership_count > 0;
}

static enum exit_code store_in_cluster(struct allow_place *place, const struct allow_list *changes)
{
    const struct call *call = place->admin->call;
    const enum areg_error error = send_changes(place, changes);
    if (error == AREG_ESTALE)
        return call_fail(call, EXIT_CODE_CONFLICT,
                         "another change was made at the same time, and overrides this one; see areg-reconfig allow "
                         "list, and repeat the command if it is still wanted");
    if (error)
        return call_fail_error(call, error, "%s; nothing was changed", areg_strerror(error));
    char lacking[1024] = "";
    for (unsigned i = 0; i < place->view.host_count; i++)
        if (is_lacking(place, i))
            text_append(lacking, sizeof lacking, " %s", place->view.hosts[i].id.text);
    const struct shard *shard = view_find_minority(&place->view, counts_as_stored, place);
    if (shard)
        return call_fail(call, EXIT_CODE_UNKNOWN_OUTCOME,
                         "outcome unknown: no majority of %s has stored the change (missing:%s); it may "
                         "still take effect; repeat the command when the hosts reach each other",
                         shard_name(shard).text, lacking);
    if (lacking[0])
        call_warn(call, "not stored yet on:%s; these hosts fetch the change when they reach the others", lacking);
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- either */

enum exit_code allow_place_open(struct allow_place *place, enum view_kind kind)
{
    place->directory_fd = -1;
    return place->path ? open_file(place) : open_cluster(place, kind);
}

enum exit_code allow_place_check(const struct allow_place *place)
{
    return place->path ? EXIT_CODE_OK : view_check_list(place->admin, &place->view);
}

void allow_place_close(struct allow_place *place)
{
    if (place->directory_fd >= 0)
        close(place->directory_fd);
    free(place->has_stored);
    view_drop(&place->view);
}

enum exit_code allow_place_merge(const struct allow_place *place, const struct allow_list *changes,
                                 struct allow_list **merged)
{
    const enum areg_error error = allow_merge(merged, place->view.list, changes);
    if (error != AREG_ETOOBIG)
        return admin_fail(place->admin, error);
    return call_fail(place->admin->call, EXIT_CODE_REFUSED,
                     "the allow-list is full (%d keys or %d KiB, with the removed keys); nothing was changed",
                     ALLOW_RECORD_COUNT_MAX, ALLOW_ENCODED_BYTES_MAX >> 10);
}

enum exit_code allow_place_store(struct allow_place *place, const struct allow_list *changes)
{
    if (!place->path)
        return store_in_cluster(place, changes);
    struct allow_list *merged = NULL;
    enum exit_code code = allow_place_merge(place, changes, &merged);
    if (!code)
        code = replace_file(place, merged);
    allow_unref(merged);
    return code;
}

void allow_place_print_json(struct json_writer *json, const struct allow_place *place)
{
    if (place->path) {
        json_text(json, "file", place->path);
        return;
    }
    json_begin_array(json, "stored");
    for (unsigned i = 0; i < place->view.host_count; i++)
        if (place->has_stored[i])
            json_string(json, NULL, place->view.hosts[i].id.text);
    json_end_array(json);
    json_begin_array(json, "lacking");
    for (unsigned i = 0; i < place->view.host_count; i++)
        if (is_lacking(place, i))
            json_string(json, NULL, place->view.hosts[i].id.text);
    json_end_array(json);
}
