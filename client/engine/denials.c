/*
 * Denied requests and refused connections: when they end an operation, and its error detail
 * (docs/internals/protocol.md, "Refusals").
 */
#include "client/engine/engine.h"

#include <stdio.h>
#include <string.h>

/* Whether the operation has no members to ask yet: it waits for the cluster file, its pool or a configuration. */
static bool needs_seeds(const struct client *client, const struct operation *operation)
{
    return !client->cluster || (operation->state == OP_WAITING && !operation->is_queued);
}

/* The hosts that an operation depends on: the members that it asks, or the seeds. */
static unsigned host_count_of(const struct client *client, const struct operation *operation)
{
    if (needs_seeds(client, operation))
        return client->seed_count;
    return operation_is_asking(operation) && operation->ask.config ? operation->ask.config->member_count : 0;
}

/* Why one of these hosts denies the operation, counting refused connections from `since_ns` on. */
static enum denial denial_of(const struct client *client, const struct operation *operation, unsigned index,
                             uint64_t since_ns)
{
    const bool is_seed = needs_seeds(client, operation);
    const struct client_peer *peer = &client->peers[is_seed ? index : operation->view->peers[index]];
    const enum denial refusal = peer->refused_ns >= since_ns ? peer->denial : DENIAL_NONE;
    if (is_seed)
        return refusal;
    const struct ask *ask = &operation->ask;
    if (ask->members[index].denial != DENIAL_NONE)
        return ask->members[index].denial;
    const bool asks_again = ask->kind == ASK_GET_DATA || ask->kind == ASK_TRANSFER;
    return voters_has(ask->replied, index) && !asks_again ? DENIAL_NONE : refusal;
}

static bool leave_no_quorum(const struct client *client, const struct operation *operation, uint64_t since_ns)
{
    const unsigned host_count = host_count_of(client, operation);
    struct voters left = {0};
    for (unsigned i = 0; i < host_count; i++) {
        if (denial_of(client, operation, i, since_ns) != DENIAL_NONE)
            continue;
        if (needs_seeds(client, operation))
            return false;
        voters_add(&left, i);
    }
    return host_count > 0 && (needs_seeds(client, operation) || !operation->ask.dap->is_quorum(&operation->ask, left));
}

enum denial client_seeds_verdict(const struct client *client)
{
    for (unsigned i = 0; i < client->seed_count; i++) {
        const enum denial denial = client->peers[i].denial;
        if (denial == DENIAL_UNLISTED || denial == DENIAL_REMOVED || denial == DENIAL_NO_KEY)
            return denial;
    }
    return client_seeds_denial(client);
}

bool denials_explain(const struct client *client, const struct operation *operation)
{
    if (needs_seeds(client, operation))
        return client_seeds_verdict(client) != DENIAL_NONE;
    return leave_no_quorum(client, operation, 0);
}

/* Hosts that refuse may have left the cluster. Any other host may then name the configuration that has replaced them.
 */
static bool may_be_redirected(const struct client *client, const struct operation *operation, uint64_t now_ns)
{
    if (!client->cluster || now_ns >= operation->entered_ns + REDIRECT_NS)
        return false;
    if (client->peer_count < client->map->host_count)
        return true;
    for (unsigned i = 0; i < client->peer_count; i++) {
        if (!client->peers[i].address[0])
            continue;
        const int member_index = operation_member_of_peer(client, operation, i);
        const struct ask_member *member = member_index < 0 ? NULL : &operation->ask.members[member_index];
        if (client->peers[i].denial == DENIAL_NONE && (!member || member->sent_count == 0 || member->is_awaited))
            return true;
    }
    return false;
}

bool denials_end(const struct client *client, const struct operation *operation, uint64_t now_ns)
{
    if (client->cluster && needs_seeds(client, operation))
        return false; /* Other hosts than the seeds may still answer. */
    return leave_no_quorum(client, operation, operation->outcome.begin_ns + 1) &&
           (leave_no_quorum(client, operation, UINT64_MAX) || !may_be_redirected(client, operation, now_ns));
}

/* ---------------------------------------------------------------- the reason */

static enum denial most_frequent(const unsigned counts[DENIAL_MAX + 1])
{
    /* A host that refuses our key sends no keys of other hosts, so those are untrusted only in consequence. */
    if (counts[DENIAL_UNLISTED] + counts[DENIAL_REMOVED] > 0)
        return counts[DENIAL_REMOVED] > 0 ? DENIAL_REMOVED : DENIAL_UNLISTED;
    enum denial most = DENIAL_NONE;
    for (int denial = DENIAL_NONE + 1; denial <= DENIAL_MAX; denial++)
        if (counts[denial] > (most == DENIAL_NONE ? 0 : counts[most]))
            most = (enum denial)denial;
    return most;
}

enum denial client_seeds_denial(const struct client *client)
{
    unsigned counts[DENIAL_MAX + 1] = {0};
    for (unsigned i = 0; i < client->seed_count; i++)
        counts[client->peers[i].denial]++;
    return counts[DENIAL_NONE] > 0 ? DENIAL_NONE : most_frequent(counts);
}

static const char *name_of(const struct operation *operation)
{
    static const char *const names[] = {
        [CLIENT_GET] = "get",
        [CLIENT_STAT] = "stat",
        [CLIENT_PUT] = "put",
        [CLIENT_DEL] = "delete",
        [CLIENT_LIST] = "listing",
        [CLIENT_REGISTER] = "registration",
        [CLIENT_MOVE] = "move",
        [CLIENT_REBUILD] = "repair",
        [CLIENT_RECONFIGURE] = "configuration request",
        [CLIENT_FIND_POOL] = "search for the pool",
        [CLIENT_VISIT] = "exchange of maps",
        [CLIENT_JOIN] = "configuration request",
        [CLIENT_FINALIZE] = "configuration request",
    };
    return names[operation->kind];
}

/* Write "put in the pool a with role read denied at s1, s2 and 3 more: REASON". Only hosts are cut. */
static void describe(const struct client *client, struct operation *operation, unsigned denied_count)
{
    const enum denial denial = operation->outcome.denial;
    const bool is_of_grant = denial == DENIAL_ROLE || denial == DENIAL_PREFIX;
    const char *reason = denial_sentence(denial);
    char *text = operation->outcome.detail;
    const size_t room_bytes = sizeof operation->outcome.detail;
    const size_t tail_bytes = sizeof " and 256 more: " + strlen(reason);
    const bool may_have_pools = denial == DENIAL_PREFIX && client->map && client->map->serial > 0;
    const struct map_pool *pool = may_have_pools ? map_pool_of_shard(client->map, operation->shard) : NULL;
    size_t used_bytes = (size_t)snprintf(text, room_bytes, "%s%s%s%s%s denied at ", name_of(operation),
                                         pool ? " in the pool " : "", pool ? pool->pool.name : "",
                                         is_of_grant ? " with role " : "", is_of_grant ? role_name(client->role) : "");
    unsigned named_count = 0;
    for (unsigned i = 0; i < host_count_of(client, operation); i++) {
        const char *name =
            needs_seeds(client, operation) ? client->peers[i].address : operation->ask.config->members[i].id.text;
        if (denial_of(client, operation, i, 0) == denial && used_bytes + 2 + strlen(name) + tail_bytes <= room_bytes)
            used_bytes +=
                (size_t)snprintf(text + used_bytes, room_bytes - used_bytes, "%s%s", named_count++ ? ", " : "", name);
    }
    if (named_count == denied_count)
        snprintf(text + used_bytes, room_bytes - used_bytes, ": %s", reason);
    else if (named_count > 0)
        snprintf(text + used_bytes, room_bytes - used_bytes, " and %u more: %s", denied_count - named_count, reason);
    else
        snprintf(text + used_bytes, room_bytes - used_bytes, "every seed: %s", reason);
}

void denials_describe(const struct client *client, struct operation *operation, enum areg_error error)
{
    unsigned counts[DENIAL_MAX + 1] = {0};
    bool has_denied_request = false;
    for (unsigned i = 0; i < host_count_of(client, operation); i++) {
        counts[denial_of(client, operation, i, 0)]++;
        has_denied_request |= denial_of(client, operation, i, UINT64_MAX) != DENIAL_NONE;
    }
    if (!denials_explain(client, operation) && !(error == AREG_EACCES && has_denied_request))
        return;
    operation->outcome.denial = most_frequent(counts);
    describe(client, operation, counts[operation->outcome.denial]);
}
