#include "reconfig/cli/program.h"

#include "client/lib/map_jobs.h"
#include "core/minmax.h"
#include "core/text/suggest.h"
#include "core/text/units.h"
#include "net/socket/keyring.h"

#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/*
 * The copy of a seed may be old or missing. Read the register, and go on with the newest map that has appeared.
 * `why` gets the detail of an error.
 */
static enum areg_error confirm_map(struct inquiry *inquiry, uint64_t patience_ns, char why[CLUSTER_WHY_BYTES])
{
    const struct map_job_options options = {.goal = MAP_READ, .patience_ns = patience_ns};
    struct map_job *job;
    const enum areg_error error = port_run_map_job(inquiry->port, &options, &job);
    const char *detail = job ? map_job_result(job)->detail : "";
    snprintf(why, CLUSTER_WHY_BYTES, "%s", detail[0] ? detail : areg_strerror(error));
    map_job_destroy(job, NULL, 0);
    inquiry_update_map(inquiry);
    return error;
}

static bool select_pool(struct admin *admin)
{
    const struct map_pool *pool = map_pool_named(admin->inquiry->map, admin->pool_name);
    admin->inquiry->pool = pool && pool->state == POOL_READY ? &pool->pool : NULL;
    return admin->inquiry->pool != NULL;
}

static enum exit_code find_pool(struct admin *admin)
{
    char why[CLUSTER_WHY_BYTES];
    if (!admin->pool_name || select_pool(admin))
        return EXIT_CODE_OK;
    const enum areg_error error = confirm_map(admin->inquiry, admin->inquiry->timeout_ns, why);
    if (inquiry_is_interrupted(admin->inquiry))
        return EXIT_CODE_ERROR;
    if (select_pool(admin))
        return EXIT_CODE_OK;
    if (error)
        return call_fail_error(admin->call, error,
                               "cannot look up the pool %s: %s; for the next step, run without --pool: "
                               "areg-reconfig status",
                               admin->pool_name, why);
    const struct map *map = admin->inquiry->map;
    const char *names[POOL_COUNT_MAX + 2] = {0};
    for (unsigned i = 0, count = 0; i < map->pool_count; i++)
        if (map->pools[i].state == POOL_READY)
            names[count++] = map->pools[i].pool.name;
    const char *near = text_suggest(admin->pool_name, names);
    return call_fail(admin->call, EXIT_CODE_NOT_FOUND,
                     near ? "there is no pool %s (did you mean %s?)" : "there is no pool %s", admin->pool_name, near);
}

bool admin_connect(struct admin *admin, enum exit_code *code)
{
    if (!admin->client && !call_open(admin->call, &admin->client, code))
        return false;
    admin->inquiry->port = &admin->client->port;
    return true;
}

enum exit_code admin_open(struct admin *admin)
{
    struct inquiry *inquiry = admin->inquiry;
    enum exit_code code = EXIT_CODE_OK;
    if (inquiry->cluster || !admin_connect(admin, &code))
        return code;
    inquiry->timeout_ns = admin->call->flags.timeout_ms * UINT64_C(1000000);
    if (admin->call->command->timeout_ms > TIMEOUT_MS_QUICK)
        inquiry->answer_ns_max = TIMEOUT_MS_QUICK * UINT64_C(1000000);
    if (inquiry_open(inquiry))
        return find_pool(admin);
    if (inquiry_is_interrupted(inquiry))
        return EXIT_CODE_ERROR;
    const enum areg_error error = handle_no_cluster(admin->client);
    return call_fail_error(admin->call, error, "%s: %s",
                           error == AREG_EACCES ? "access denied" : "the cluster cannot be reached",
                           areg_detail(admin->client));
}

enum map_quorum {
    MAP_QUORUM_NONE,    /* the caller reports the shards without a quorum */
    MAP_QUORUM_PENDING, /* it also takes the members of a pending change, which an admin may be about to unblock */
    MAP_QUORUM_FOUND,
};
#define PENDING_PATIENCE_NS UINT64_C(1000000000)

/* What a look has shown of the quorum that confirm_map() needs. */
static enum map_quorum find_map_quorum(const struct shards *shards)
{
    enum map_quorum quorum = MAP_QUORUM_NONE;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        if (shard->error || shard->shard != (map_is_founded(shards->map) ? MAP_SHARD : shard->pool->shard_first))
            continue;
        if (!shard->has_pending)
            return MAP_QUORUM_FOUND;
        quorum = MAP_QUORUM_PENDING;
    }
    return quorum;
}

enum exit_code admin_look(struct admin *admin, struct shards *shards)
{
    struct inquiry *inquiry = admin->inquiry;
    char why[CLUSTER_WHY_BYTES];
    *shards = (struct shards){0};
    enum exit_code code = admin_open(admin);
    if (!code)
        code = admin_fail(admin, shards_look(inquiry, inquiry_replies_ns(inquiry), shards));
    const enum map_quorum quorum = code ? MAP_QUORUM_NONE : find_map_quorum(shards);
    if (quorum == MAP_QUORUM_NONE)
        return code;
    const uint64_t patience_ns = quorum == MAP_QUORUM_FOUND ? inquiry->timeout_ns : PENDING_PATIENCE_NS;
    const enum areg_error error = confirm_map(inquiry, u64_min(patience_ns, inquiry->timeout_ns), why);
    if (error == AREG_ECANCELED)
        return admin_fail(admin, error);
    if (error && inquiry->map->serial == 0 && quorum == MAP_QUORUM_FOUND)
        return call_fail_error(admin->call, error,
                               "cannot read the map: %s; for the next step, run: areg-reconfig status", why);
    if (inquiry->map == shards->map)
        return EXIT_CODE_OK;
    shards_fini(shards);
    return admin_fail(admin, shards_look(inquiry, inquiry_replies_ns(inquiry), shards));
}

enum exit_code admin_take_view(struct admin *admin, enum view_kind kind, struct cluster_view *view)
{
    *view = (struct cluster_view){0};
    const enum exit_code code = admin_open(admin);
    if (code)
        return code;
    const enum areg_error error = view_take(admin->inquiry, kind, view);
    if (error == AREG_ETOOBIG)
        return call_fail_error(admin->call, error, "the hosts' allow-lists are too large to be merged");
    return admin_fail(admin, error);
}

enum exit_code admin_fail(const struct admin *admin, enum areg_error error)
{
    return error ? call_fail_error(admin->call, error, "%s", areg_strerror(error)) : EXIT_CODE_OK;
}

enum exit_code admin_parse_hosts(const struct admin *admin, struct host_id ids[ADMIN_WORD_COUNT_MAX])
{
    for (unsigned i = 0; i < admin->call->word_count; i++)
        if (!host_id_parse(admin->call->words[i], &ids[i]))
            return call_fail_usage(admin->call, "\"%s\" is not a valid host id", admin->call->words[i]);
    return EXIT_CODE_OK;
}

enum areg_error rate_parse(const char *text, uint64_t *bytes_per_s)
{
    *bytes_per_s = 0;
    return strcmp(text, "none") == 0 ? AREG_OK : units_parse_rate(text, bytes_per_s);
}

enum exit_code admin_parse_rate(const struct admin *admin, const char *name, const char *text, uint64_t *bytes_per_s)
{
    if (!text || rate_parse(text, bytes_per_s) == AREG_OK)
        return EXIT_CODE_OK;
    return call_fail_usage(admin->call, "%s takes a rate like \"20 MiB/s\", or none, not \"%s\"", name, text);
}

void admin_name_author(char author[HOST_ID_BYTES_MAX + 1])
{
    const struct passwd *user = getpwuid(geteuid());
    const char *name = user ? user->pw_name : getenv("USER");
    char host[256] = "";
    if (gethostname(host, sizeof host - 1) != 0)
        host[0] = 0;
    if (snprintf(author, HOST_ID_BYTES_MAX + 1, "%s%s%s", name ? name : "?", host[0] ? "@" : "", host) < 0)
        author[0] = 0;
}

bool admin_own_key(const struct admin *admin, struct public_key *key)
{
    struct key_pair own;
    if (!admin->client || !admin->inquiry->port->is_secure)
        return false;
    keyring_own(admin->client->keyring, &own);
    *key = own.public;
    key_pair_wipe(&own);
    return true;
}
