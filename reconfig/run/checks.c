#include "reconfig/run/checks.h"

#include "core/text/append.h"
#include "core/text/suggest.h"

enum exit_code shards_check_access(const struct admin *admin, const struct shards *shards)
{
    for (unsigned i = 0; i < shards->count; i++)
        if (shards->at[i].is_selected && shards->at[i].error == AREG_EACCES)
            return admin_fail_with(admin, EXIT_CODE_DENIED, "%s: access denied: %s", shard_name(&shards->at[i]).text,
                                   shards->at[i].detail);
    return EXIT_CODE_OK;
}

enum exit_code hosts_check_admin(const struct admin *admin, const struct host_asked *hosts, unsigned host_count)
{
    const enum role role = hosts_role(hosts, host_count);
    if (role == ROLE_OPEN || role >= ROLE_ADMIN)
        return EXIT_CODE_OK;
    return admin_fail_with(admin, EXIT_CODE_DENIED,
                           "access denied: your key has the role %s, and this command needs the role admin; give "
                           "an admin's key with --secret FILE",
                           role_name(role));
}

/* Any host reports our role in its handshake. If none answers, the command itself finds out what is wrong. */
enum exit_code shards_check_admin(const struct admin *admin, const struct shards *shards)
{
    struct host_asked *hosts;
    unsigned host_count;
    if (!admin->inquiry->port->is_secure || !shards_list_hosts(shards, &hosts, &host_count))
        return EXIT_CODE_OK;
    for (unsigned i = 0; i < host_count; i++) {
        hosts[i].request = (struct request){0};
        hosts[i].probe_count = 0;
        hosts[i].wait = DIRECT_OPTIONAL;
    }
    const bool is_asked = hosts_ask(admin->inquiry, hosts, host_count, inquiry_answer_ns(admin->inquiry)) == AREG_OK;
    const enum exit_code code = is_asked ? hosts_check_admin(admin, hosts, host_count) : EXIT_CODE_OK;
    hosts_free(hosts, host_count);
    return code;
}

enum exit_code view_check_members(const struct admin *admin, const struct cluster_view *view, const struct host_id *ids,
                                  unsigned id_count)
{
    const struct map *map = shards_founded_map(&view->shards);
    const char *names[HOST_COUNT_MAX + 1] = {0};
    for (unsigned i = 0; i < view->host_count && i < HOST_COUNT_MAX; i++)
        names[i] = view->hosts[i].id.text;
    for (unsigned i = 0; i < id_count; i++) {
        if (shards_have_host(&view->shards, &ids[i]) || (map && map_host_index(map, &ids[i]) >= 0))
            continue;
        const char *near = text_suggest(ids[i].text, names);
        return admin_fail_with(admin, EXIT_CODE_NOT_FOUND,
                               near ? "%s is not a member of any shard (did you mean %s?)"
                                    : "%s is not a member of any shard",
                               ids[i].text, near);
    }
    return EXIT_CODE_OK;
}

static enum exit_code fail_minority(const struct admin *admin, const struct cluster_view *view,
                                    const struct shard *shard)
{
    char missing[MEMBER_COUNT_MAX * (HOST_ID_BYTES_MAX + 1) + 1] = "";
    enum denial denial = DENIAL_NONE;
    for (unsigned i = 0; i < shard->current.member_count; i++) {
        const struct host_id *id = &shard->current.members[i].id;
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, id);
        if (view_has_list_of(id, view))
            continue;
        text_append(missing, sizeof missing, " %s", id->text);
        denial = host && host->denial ? host->denial : denial;
    }
    return admin_fail_with(admin, denial ? EXIT_CODE_DENIED : EXIT_CODE_UNAVAILABLE,
                           "%s: no majority has sent its allow-list (missing:%s); nothing was changed; %s",
                           shard_name(shard).text, missing,
                           denial ? denial_sentence(denial) : "try again when more hosts are up");
}

enum exit_code view_check_list(const struct admin *admin, const struct cluster_view *view)
{
    const enum exit_code code = hosts_check_admin(admin, view->hosts, view->host_count);
    if (code)
        return code;
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->error || !shard->has_current)
            return admin_fail_with(admin, exit_code_of(shard->error ? shard->error : AREG_EUNAVAIL),
                                   "%s: cannot read its configuration: %s; nothing was changed", shard_name(shard).text,
                                   shard->detail[0] ? shard->detail : error_sentence(shard->error));
    const struct shard *short_shard = view_find_minority(view, view_has_list_of, view);
    return short_shard ? fail_minority(admin, view, short_shard) : EXIT_CODE_OK;
}
