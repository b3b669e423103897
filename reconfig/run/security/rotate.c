#include "reconfig/run/security/rotate.h"

#include <string.h>

static enum exit_code find_keys(struct rotation *rotation, const char *name)
{
    const struct admin *admin = rotation->place.admin;
    const struct allow_list *list = rotation->place.view.list;
    for (const struct allow_record *record = list->records; record < list->records + list->record_count; record++) {
        const struct allow_record *newest = rotation->newest;
        if (record->is_removed || strcmp(record->name, name) != 0)
            continue;
        if (newest && !grant_equal(&newest->grant, &record->grant))
            return admin_fail_with(admin, EXIT_CODE_REFUSED,
                                   "%s has keys with different roles or limits; first remove one with allow del KEY, "
                                   "see: areg-reconfig allow list",
                                   name);
        if (newest && record->version >= newest->version)
            rotation->is_under_way = record->version > newest->version;
        else if (newest && rotation->key_count == 1)
            rotation->is_under_way = true;
        if (!newest || record->version > newest->version)
            rotation->newest = record;
        rotation->key_count++;
    }
    if (rotation->newest)
        return EXIT_CODE_OK;
    return admin_fail_with(admin, EXIT_CODE_NOT_FOUND, "%s is not on the allow-list; see: areg-reconfig allow list",
                           name);
}

static enum exit_code find_host(struct rotation *rotation, const char *name)
{
    const struct admin *admin = rotation->place.admin;
    const struct cluster_view *view = &rotation->place.view;
    if (rotation->is_finished)
        return admin_fail_usage(admin, "the rotation of a host's key finishes by itself; leave out --finish");
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (strcmp(host->id.text, name) == 0)
            rotation->host = host;
    if (!rotation->host)
        return admin_fail_with(
            admin, EXIT_CODE_NOT_FOUND,
            "%s is no host of the cluster; to remove its keys, run: areg-reconfig allow del %s --all", name, name);
    return EXIT_CODE_OK;
}

/* The end of the rotation would remove a key that the host is still to get. */
static enum exit_code check_newest_is_used(const struct rotation *rotation)
{
    const struct allow_record *newest = rotation->newest;
    char key[PUBLIC_KEY_TEXT_BYTES];
    struct public_key used;
    if (!rotation->is_under_way ||
        (host_is_there(rotation->host) && host_key(rotation->host, &used) && public_key_equal(&used, &newest->key)))
        return EXIT_CODE_OK;
    return admin_fail_with(rotation->place.admin, EXIT_CODE_CONFLICT,
                           "%s has a newer key, and is not seen to use it; nothing was changed. If a replace or rotate "
                           "is unfinished, repeat that command with its directory. If nobody needs that key, run: "
                           "areg-reconfig allow del %s",
                           newest->name, public_key_print(&newest->key, key));
}

/* A member that misses the new keys of all others cannot come back by itself. */
enum exit_code rotation_check_begin(const struct rotation *rotation)
{
    const struct admin *admin = rotation->place.admin;
    const struct cluster_view *view = &rotation->place.view;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host->membership_count > 0 && !host_is_proved(host) && !rotation->is_forced)
            return admin_fail_with(admin, EXIT_CODE_UNAVAILABLE,
                                   "%s does not answer, and would miss the new key; nothing was changed. Start or "
                                   "replace that host, or use --force",
                                   host->id.text);
    return check_newest_is_used(rotation);
}

/* Hosts cannot tell which keys clients use, so only one of two keys counts as old. */
static enum exit_code check_client(const struct rotation *rotation, const char *name)
{
    if (rotation->key_count == 1 || (rotation->key_count == 2 && rotation->is_under_way))
        return EXIT_CODE_OK;
    return admin_fail_with(rotation->place.admin, EXIT_CODE_REFUSED,
                           "%s has %u keys; first remove the unused ones with allow del KEY, see: "
                           "areg-reconfig allow list",
                           name, rotation->key_count);
}

enum exit_code rotation_open(struct rotation *rotation, const char *name)
{
    enum exit_code code = allow_place_open(&rotation->place, VIEW_ALL_LIST);
    if (!code)
        code = allow_place_check(&rotation->place);
    if (!code)
        code = find_keys(rotation, name);
    if (code)
        return code;
    return rotation->newest->grant.role == ROLE_HOST ? find_host(rotation, name) : check_client(rotation, name);
}

void rotation_name_key(const struct rotation *rotation, const struct public_key *key, struct keyed_hosts *hosts)
{
    struct keyed_host *host = &hosts->at[0];
    hosts->count = 1;
    *host = (struct keyed_host){.key = *key};
    memcpy(host->member.id.text, rotation->newest->name, sizeof host->member.id.text);
    if (rotation->host)
        memcpy(host->member.address, rotation->host->address, sizeof host->member.address);
}

enum exit_code rotation_list(struct rotation *rotation, const struct public_key *key)
{
    struct allow_record record = *rotation->newest;
    record.key = *key;
    inquiry_renew(rotation->place.admin->inquiry);
    return allow_place_put(&rotation->place, &record, 1);
}
