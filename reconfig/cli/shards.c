#include "reconfig/cli/shards.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- reading configurations */

/* The engine delivers only descriptors that can be decoded. */
void shard_take(struct shard *shard, struct client_done *done)
{
    shard->error = done->error;
    snprintf(shard->detail, sizeof shard->detail, "%s", done->detail);
    if (done->current.bytes > 0)
        shard->has_current = config_decode(done->current, &shard->current) == AREG_OK;
    if (done->current.bytes > 0 || done->pending.bytes > 0)
        shard->has_pending = done->pending.bytes > 0 && config_decode(done->pending, &shard->pending) == AREG_OK;
    slice_unref(&done->current);
    slice_unref(&done->pending);
}

static void end_look(struct areg_client *client, struct client_done *done, void *arg)
{
    (void)client;
    shard_take(arg, done);
}

static enum areg_error begin_look(struct admin *admin, struct shard *shard)
{
    const struct client_op op = {
        .kind = CLIENT_RECONFIGURE,
        .goal = RECONFIGURE_LOOK,
        .shard = shard->shard,
        .deadline_ns = admin_deadline_ns(admin),
    };
    const struct ticket how = {.outcome = end_look, .arg = shard};
    uint64_t id;
    return ticket_begin(admin->client, &op, &how, &id);
}

static enum areg_error look_at_all(struct admin *admin, struct shards *shards)
{
    for (unsigned i = 0; i < shards->count;) {
        const enum areg_error error = begin_look(admin, &shards->at[i]);
        if (error != AREG_OK && error != AREG_EBUSY)
            return error;
        i += !error;
        if (error)
            handle_run(admin->client, UINT64_MAX);
    }
    while (admin->client->ticket_count > 0)
        handle_run(admin->client, UINT64_MAX);
    return AREG_OK;
}

bool shards_look(struct admin *admin, struct shards *shards, enum exit_code *code)
{
    *shards = (struct shards){.count = admin->cluster->shard_count};
    shards->at = calloc(shards->count, sizeof *shards->at);
    enum areg_error error = shards->at ? AREG_OK : AREG_ENOMEM;
    for (unsigned i = 0; i < shards->count && !error; i++) {
        struct shard *shard = &shards->at[i];
        shard->shard = i;
        shard->pool = cluster_pool_of_shard(admin->cluster, i);
        shard->is_selected = !admin->pool || shard->pool == admin->pool;
        shards->selected_count += shard->is_selected;
    }
    if (!error)
        error = look_at_all(admin, shards);
    if (error) {
        shards_fini(shards);
        *code = call_fail_error(admin->call, error, "%s", areg_strerror(error));
        return false;
    }
    for (unsigned i = 0; i < shards->count; i++)
        shards->unknown_count += shards->at[i].is_selected && shards->at[i].error;
    return true;
}

void shards_fini(struct shards *shards)
{
    free(shards->at);
    *shards = (struct shards){0};
}

/* ---------------------------------------------------------------- hosts */

/* Find the member in the list, or append it. NULL: out of memory. */
static struct host_asked *provide_host(struct host_asked **hosts, unsigned *host_count, unsigned *room,
                                       const struct member *member)
{
    for (unsigned i = 0; i < *host_count; i++)
        if (host_id_equal(&(*hosts)[i].id, &member->id))
            return &(*hosts)[i];
    if (*host_count == *room) {
        const unsigned more_room = *room ? 2 * *room : 32;
        struct host_asked *more = realloc(*hosts, more_room * sizeof *more);
        if (!more)
            return NULL;
        *hosts = more;
        *room = more_room;
    }
    struct host_asked *host = &(*hosts)[(*host_count)++];
    *host = host_query(&member->id, member->address, DIRECT_AWAITED);
    return host;
}

/* A host that is a member under two addresses is asked at the first. */
static bool add_hosts(struct host_asked **hosts, unsigned *host_count, unsigned *room, const struct config *config)
{
    for (unsigned i = 0; i < config->member_count; i++) {
        struct host_asked *host = provide_host(hosts, host_count, room, &config->members[i]);
        if (!host || !host_probe_add(host, config))
            return false;
    }
    return true;
}

static void drop_hosts(struct host_asked **hosts, unsigned *host_count)
{
    hosts_free(*hosts, *host_count);
    *hosts = NULL;
    *host_count = 0;
}

bool shards_list_hosts(const struct shards *shards, struct host_asked **hosts, unsigned *host_count)
{
    unsigned room = 0;
    bool has_memory = true;
    *hosts = NULL;
    *host_count = 0;
    for (unsigned i = 0; i < shards->count && has_memory; i++)
        if (shards->at[i].has_current)
            has_memory = add_hosts(hosts, host_count, &room, &shards->at[i].current);
    for (unsigned i = 0; i < shards->count && has_memory; i++)
        if (shards->at[i].has_pending)
            has_memory = add_hosts(hosts, host_count, &room, &shards->at[i].pending);
    if (!has_memory)
        drop_hosts(hosts, host_count);
    shards_count_memberships(shards, *hosts, *host_count);
    return has_memory;
}

bool shards_ask_hosts(struct admin *admin, const struct shards *shards, uint64_t until_ns, struct host_asked **hosts,
                      unsigned *host_count, enum exit_code *code)
{
    const enum areg_error error = shards_list_hosts(shards, hosts, host_count)
                                      ? hosts_ask(admin->client, *hosts, *host_count, until_ns)
                                      : AREG_ENOMEM;
    if (!error)
        return true;
    drop_hosts(hosts, host_count);
    *code = call_fail_error(admin->call, error, "%s", areg_strerror(error));
    return false;
}

bool shards_are_permitted(const struct admin *admin, const struct shards *shards, enum exit_code *code)
{
    for (unsigned i = 0; i < shards->count; i++)
        if (shards->at[i].is_selected && shards->at[i].error == AREG_EACCES) {
            *code = call_fail(admin->call, EXIT_CODE_DENIED, "pool %s, shard %u: access denied: %s",
                              shards->at[i].pool->name, i, shards->at[i].detail);
            return false;
        }
    return true;
}

/* Any host reports our role in its handshake. If none answers, the command itself finds out what is wrong. */
bool shards_check_admin(const struct admin *admin, const struct shards *shards, enum exit_code *code)
{
    struct host_asked *hosts;
    unsigned host_count;
    if (!admin->client->keyring || !shards_list_hosts(shards, &hosts, &host_count))
        return true;
    for (unsigned i = 0; i < host_count; i++) {
        hosts[i].request = (struct request){0};
        hosts[i].probe_count = 0;
        hosts[i].wait = DIRECT_OPTIONAL;
    }
    const bool is_asked = hosts_ask(admin->client, hosts, host_count, admin_answer_ns(admin)) == AREG_OK;
    const enum role role = is_asked ? hosts_role(hosts, host_count) : ROLE_OPEN;
    drop_hosts(&hosts, &host_count);
    return role == ROLE_OPEN || admin_check_role(admin, role, code);
}

void shards_count_memberships(const struct shards *shards, struct host_asked *hosts, unsigned host_count)
{
    for (unsigned i = 0; i < host_count; i++) {
        hosts[i].membership_count = 0;
        for (unsigned j = 0; j < shards->count; j++) {
            const struct shard *shard = &shards->at[j];
            hosts[i].membership_count += shard->has_current && config_member_index(&shard->current, &hosts[i].id) >= 0;
            hosts[i].membership_count += shard->has_pending && config_member_index(&shard->pending, &hosts[i].id) >= 0;
        }
    }
}

double shard_share(const struct shard *shard, const struct host_asked *hosts, unsigned host_count, const char *path)
{
    double least = -1;
    for (unsigned i = 0; i < shard->current.member_count && shard->has_current; i++) {
        const struct host_asked *host = hosts_find(hosts, host_count, &shard->current.members[i].id);
        uint64_t number;
        if (!voters_has(code_holders(shard->current.code), i) || !host || host->membership_count == 0 ||
            !host_number(host, path, &number))
            continue;
        const double share = (double)number / host->membership_count;
        least = least < 0 || share < least ? share : least;
    }
    return least;
}

bool configs_are_alike(const struct config *a, const struct config *b)
{
    bool is_alike =
        a->index == b->index && a->delta == b->delta && code_equal(a->code, b->code) && a->is_decided == b->is_decided;
    for (unsigned i = 0; i < a->member_count && is_alike; i++)
        is_alike = host_id_equal(&a->members[i].id, &b->members[i].id) &&
                   strcmp(a->members[i].address, b->members[i].address) == 0;
    return is_alike;
}

bool shards_have_host(const struct shards *shards, const struct host_id *id)
{
    for (unsigned i = 0; i < shards->count; i++) {
        const struct shard *shard = &shards->at[i];
        if (shard->has_current && config_member_index(&shard->current, id) >= 0)
            return true;
        if (shard->has_pending && config_member_index(&shard->pending, id) >= 0)
            return true;
    }
    return false;
}
