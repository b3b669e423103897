/*
 * The allow-list in a restore. The new cluster may have started from files that are older than the export, so it may
 * admit keys that the old cluster had removed.
 */
#include "reconfig/run/recovery/restore.h"

#include "reconfig/run/security/secure.h"

#include <stdlib.h>

/* ---------------------------------------------------------------- planning */

static const struct host_asked *find_user(const struct cluster_view *view, const struct public_key *key)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        struct public_key own;
        if (host_key(host, &own) && public_key_equal(&own, key))
            return host;
    }
    return NULL;
}

static bool is_replaced(const struct cluster_view *view, const struct allow_record *former)
{
    struct host_id id;
    struct public_key key;
    const struct host_asked *host =
        host_id_parse(former->name, &id) ? hosts_find(view->hosts, view->host_count, &id) : NULL;
    return former->grant.role == ROLE_HOST && host && host_key(host, &key) && !public_key_equal(&key, &former->key);
}

static enum key_step step_of_key(const struct admin *admin, const struct cluster_view *view,
                                 const struct allow_record *former)
{
    const struct allow_record *present = allow_find(view->list, &former->key);
    if (!present)
        return former->is_removed ? KEY_STEP_OVERRIDE : is_replaced(view, former) ? KEY_STEP_REPLACED : KEY_STEP_ADMIT;
    if (present->is_removed)
        return former->is_removed ? KEY_STEP_NONE : KEY_STEP_REMOVED;
    if (!former->is_removed && grant_equal(&former->grant, &present->grant))
        return KEY_STEP_NONE;
    if (find_user(view, &former->key))
        return KEY_STEP_IN_USE;
    return public_key_equal(&admin->own_key, &former->key) ? KEY_STEP_OWN : KEY_STEP_OVERRIDE;
}

/* A host's key opens all data, and its removal would cut the host off. */
static enum exit_code check_hosts(const struct restore *restore, const struct cluster_view *view)
{
    const struct allow_list *former = restore->setup->list;
    unsigned count = 0;
    for (unsigned i = 0; i < former->record_count; i++) {
        const struct host_asked *host = find_user(view, &former->records[i].key);
        if (!host || restore->key_steps[i] != KEY_STEP_IN_USE)
            continue;
        const char *id = host->id.text;
        count++;
        admin_warn(restore->admin,
                   "%s runs with a key that the exported cluster had removed. Run: areg-reconfig allow add %s "
                   "\"$(areg-reconfig keygen -q %s -o %s.new.secret)\"",
                   id, id, id, id);
    }
    return count == 0 ? EXIT_CODE_OK
                      : admin_fail_with(restore->admin, EXIT_CODE_REFUSED,
                                        "a removed key would open the restored data; nothing was changed. Replace the "
                                        "key file of each host above by the new one, send the host SIGHUP, put its "
                                        "new key into the seeds, and repeat the command");
}

enum exit_code restore_plan_keys(struct restore *restore)
{
    const struct allow_list *former = restore->setup->list;
    struct allow_place place = {.admin = restore->admin};
    restore->is_secure = restore->admin->inquiry->port->is_secure;
    if (!former || !restore->is_secure)
        return EXIT_CODE_OK;
    restore->key_steps = calloc(former->record_count + 1, sizeof *restore->key_steps);
    if (!restore->key_steps)
        return admin_fail(restore->admin, AREG_ENOMEM);
    enum exit_code code = allow_place_read(&place);
    hosts_take_facts(place.view.hosts, place.view.host_count);
    for (unsigned i = 0; !code && i < former->record_count; i++) {
        restore->key_steps[i] = step_of_key(restore->admin, &place.view, &former->records[i]);
        restore->changes_own_key |= restore->key_steps[i] == KEY_STEP_OWN;
    }
    restore->closes = !code && former->closing.is_closed && !place.view.list->closing.is_closed;
    if (!code)
        code = check_hosts(restore, &place.view);
    if (!code)
        code = allow_place_check_hosts(&place, former);
    allow_place_fini(&place);
    return code;
}

/* ---------------------------------------------------------------- storing */

/* The records get a version of this cluster, so that they override those of its files. */
static enum areg_error make_changes(const struct restore *restore, enum key_step step, struct allow_place *place)
{
    const struct allow_list *former = restore->setup->list;
    struct allow_record *records = calloc(former->record_count + 1, sizeof *records);
    unsigned count = 0;
    if (!records)
        return AREG_ENOMEM;
    for (unsigned i = 0; i < former->record_count; i++) {
        /* The plan may be hours old, and an admin may have removed the key since. */
        if (restore->key_steps[i] != step || step_of_key(restore->admin, &place->view, &former->records[i]) != step)
            continue;
        records[count] = former->records[i];
        records[count++].version = allow_next_version(place->view.list);
    }
    const enum areg_error error =
        count > 0 ? allow_create(&place->changes, records, count, (struct allow_closing){0}) : AREG_OK;
    free(records);
    return error;
}

enum exit_code restore_store_keys(const struct restore *restore, enum key_step step)
{
    struct allow_place place = {.admin = restore->admin};
    bool has_any = false;
    for (unsigned i = 0; restore->key_steps && i < restore->setup->list->record_count; i++)
        has_any |= restore->key_steps[i] == step;
    if (!has_any)
        return EXIT_CODE_OK;
    enum exit_code code = allow_place_read(&place);
    hosts_take_facts(place.view.hosts, place.view.host_count);
    if (!code)
        code = admin_fail(restore->admin, make_changes(restore, step, &place));
    if (!code && place.changes)
        code = allow_place_store(&place);
    allow_place_fini(&place);
    return code;
}

enum exit_code restore_close_cluster(const struct restore *restore)
{
    struct allow_place place = {.admin = restore->admin};
    struct secure_change change = {.place = &place, .closes = true, .is_forced = true};
    enum exit_code code = secure_prepare(&change);
    if (!code)
        code = secure_store(&change);
    free(change.callers);
    allow_place_fini(&place);
    return code;
}
