/*
 * Notices a cluster that has come back empty (docs/internals/protocol.md, "Who may answer").
 *
 * Hosts that all start without their data found a new cluster, with the same c0, because a c0 of the cluster file names
 * no incarnations. But in one cluster, only the first directory that a host registers ever votes there. So if the
 * client has seen one directory of a host in use, and another one votes in c0, that one is *foreign*. Its replies are
 * dropped, and the host counts as down until its former directory is back.
 *
 * Another incarnation alone proves nothing: the host may have been rebuilt, and then leads the client to the present
 * configuration. Likewise, only a vote or a configuration shows that a directory is in use, and a greeting does not.
 *
 * A client that uses no c0 would never see such a vote, and would take configurations and maps from the new cluster. So
 * it sends a *probe*, a READ_CONFIG in c0, to each host whose directory has changed, and believes nothing before the
 * reply.
 */
#include "client/engine/engine.h"

#include "client/engine/early_read.h"
#include "core/base/check.h"

#include <stdio.h>

/* ---------------------------------------------------------------- what is known */

static bool is_recognized(const struct peer_directory *directory)
{
    return directory->known->first == directory->incarnation || directory->known->named == directory->incarnation;
}

static bool has_changed(const struct peer_directory *directory)
{
    return directory->known && (directory->known->first || directory->known->named) && !is_recognized(directory);
}

static bool is_named(const struct peer_directory *directory, const struct member *member)
{
    return member->incarnation != 0 && member->incarnation == directory->incarnation;
}

static bool is_up_and_foreign(const struct client_peer *peer)
{
    return peer->is_up && directory_is_foreign(&peer->directory);
}

static void find_known(struct client *client, struct peer_directory *directory)
{
    const int index = client->cluster ? cluster_host_index(client->cluster, &directory->host) : -1;
    directory->known = index >= 0 && directory->incarnation != 0 ? &client->directories[index] : NULL;
    client->may_probe |= has_changed(directory);
}

void directories_take_cluster(struct client *client)
{
    for (unsigned i = 0; i < client->peer_count; i++)
        find_known(client, &client->peers[i].directory);
}

void client_peer_greets(struct client *client, unsigned peer_index, const struct registration *host)
{
    CHECK(peer_index < client->peer_count);
    struct peer_directory *directory = &client->peers[peer_index].directory;
    if (directory->incarnation == host->incarnation)
        return;
    if (directory->incarnation != 0)
        *directory = (struct peer_directory){0};
    directory->host = host->host;
    directory->incarnation = host->incarnation;
    find_known(client, directory);
}

bool client_meets_new_cluster(const struct client *client)
{
    for (unsigned i = 0; i < client->peer_count; i++)
        if (is_up_and_foreign(&client->peers[i]))
            return true;
    return false;
}

/* Beside a foreign directory, one that the client has never seen in use probably belongs to the new cluster, too. */
bool directories_trust(const struct client *client, unsigned peer_index)
{
    const struct peer_directory *directory = &client->peers[peer_index].directory;
    if (directory_is_foreign(directory) || (has_changed(directory) && directory->probe == PROBE_OPEN))
        return false;
    return !directory->known || is_recognized(directory) || !client_meets_new_cluster(client);
}

/* ---------------------------------------------------------------- votes */

/** What an operation has asked a peer. All zero: the peer is no member, or nothing is asked. */
struct question {
    const struct ask *ask;
    const struct view *view;
    const struct member *member;
};

/* An early read asks the predecessor, in which other directories may count than in the operation's configuration. */
static struct question question_of(const struct client *client, const struct operation *operation, unsigned peer_index,
                                   const struct reply *reply)
{
    if (!operation)
        return (struct question){0};
    const bool is_early = early_read_has_asked_for(operation, reply);
    const struct view *view = is_early ? operation->decision.parent : operation->view;
    const int index = is_early ? view_member_of_peer(client, view, peer_index)
                               : operation_member_of_peer(client, operation, peer_index);
    if (index < 0)
        return (struct question){0};
    return (struct question){is_early ? operation->early_read : &operation->ask, view, &view->config.members[index]};
}

/* A host answers these only in a configuration that it serves. */
static bool is_vote(const struct reply *reply)
{
    const enum message_kind kind = reply->kind;
    return reply->status == REPLY_OK &&
           (kind == MESSAGE_GET_TAG || kind == MESSAGE_GET_DATA || message_is_put(kind) || kind == MESSAGE_CLAIM ||
            kind == MESSAGE_LIST_KEYS || kind == MESSAGE_READ_CONFIG);
}

/* The directory has voted in c0. */
static void compare(struct peer_directory *directory)
{
    struct known_directories *known = directory->known;
    const uint64_t expected = known->first ? known->first : known->named;
    if (expected != 0 && expected != directory->incarnation)
        known->foreign = directory->incarnation;
}

static void remember_first(const struct peer_directory *directory)
{
    if (directory->known->first == 0 && !directory_is_foreign(directory))
        directory->known->first = directory->incarnation;
}

/*
 * A single voter may be the first that the client meets of a new cluster. But a quorum shares a member with the
 * quorums before it, whose directory the client has compared.
 */
static void note_first_vote(struct client *client, const struct operation *operation, struct question question)
{
    const struct view *view = question.view;
    struct voters voted = {0};
    for (unsigned i = 0; i < view->config.member_count; i++) {
        const struct client_peer *peer = &client->peers[view->peers[i]];
        if (peer->is_up && peer->directory.has_voted && !directory_is_foreign(&peer->directory))
            voters_add(&voted, i);
    }
    if (!code_is_quorum(view->config.code, QUORUM_READ, voted))
        return;
    for (unsigned i = 0; i < view->config.member_count; i++) {
        struct peer_directory *directory = &client->peers[view->peers[i]].directory;
        if (voters_has(voted, i)) {
            remember_first(directory);
        } else if (directory->late_op == 0 && question.ask->members[i].is_awaited) {
            directory->late_op = operation->id;
            directory->late_phase = question.ask->phase;
        }
    }
}

/* A foreign directory that the admin has made a member belongs to this cluster from then on. */
static void note_later_vote(struct client *client, const struct view *view)
{
    for (unsigned i = 0; i < view->config.member_count; i++) {
        const struct peer_directory *directory = &client->peers[view->peers[i]].directory;
        if (!directory->known || !is_named(directory, &view->config.members[i]))
            continue;
        directory->known->named = directory->incarnation;
        if (directory_is_foreign(directory))
            directory->known->foreign = 0;
    }
}

/* ---------------------------------------------------------------- probes */

static bool is_member(const struct pool *pool, unsigned host_index)
{
    for (unsigned i = 0; i < pool->code.n; i++)
        if (pool->member_hosts[i] == host_index)
            return true;
    return false;
}

/* False: the host is in no c0. */
static bool make_probe(const struct client *client, const struct peer_directory *directory, struct request *probe)
{
    const struct cluster *cluster = client->cluster;
    for (const struct pool *pool = cluster->pools; pool < cluster->pools + cluster->pool_count; pool++) {
        if (!is_member(pool, (unsigned)(directory->known - client->directories)))
            continue;
        struct config first;
        cluster_genesis_config(cluster, pool->shard_first, &first);
        *probe = (struct request){.kind = MESSAGE_READ_CONFIG, .shard = first.shard, .config = first.id};
        return true;
    }
    return false;
}

/* Probes need no timer: an idle client takes no harm, and a waiting operation asks for hints just as often. */
bool directories_next_send(struct client *client, uint64_t now_ns, struct client_send *send)
{
    bool may_probe = false;
    for (unsigned i = 0; client->may_probe && i < client->peer_count; i++) {
        struct peer_directory *directory = &client->peers[i].directory;
        if (!client->peers[i].is_up || !has_changed(directory) || directory_is_foreign(directory) ||
            directory->probe == PROBE_NEEDLESS)
            continue;
        may_probe = true;
        if (directory->probe_op != 0 && now_ns < directory->probed_ns + HINT_NS_AGAIN)
            continue;
        if (!make_probe(client, directory, &send->request)) {
            directory->probe = PROBE_NEEDLESS;
            continue;
        }
        if (directory->probe_op == 0)
            directory->probe_op = operation_new_id(client, SLOT_OF_POLL);
        directory->probed_ns = now_ns;
        send->request.op = directory->probe_op;
        send->peer_index = i;
        return true;
    }
    client->may_probe = may_probe;
    return false;
}

static enum directory_verdict take_probe(struct peer_directory *directory, const struct reply *reply)
{
    const bool has_dropped = directory->has_dropped;
    directory->has_dropped = false;
    directory->probe = reply->next.status == LINK_FINALIZED ? PROBE_NEEDLESS : PROBE_ANSWERED;
    if (is_vote(reply))
        compare(directory);
    return has_dropped ? DIRECTORY_ASK_AGAIN : DIRECTORY_DROP;
}

/* ---------------------------------------------------------------- replies */

enum directory_verdict directories_judge(struct client *client, unsigned peer_index, const struct operation *operation,
                                         const struct reply *reply)
{
    struct peer_directory *directory = &client->peers[peer_index].directory;
    if (reply->kind == MESSAGE_HELLO)
        return DIRECTORY_TAKE;
    if (reply->op != 0 && reply->op == directory->probe_op)
        return take_probe(directory, reply);
    const struct question question = question_of(client, operation, peer_index, reply);
    const struct view *view = question.view;
    const bool is_present_vote = view && reply->phase == question.ask->phase && is_vote(reply);
    if (view && is_named(directory, question.member)) {
        if (is_present_vote)
            note_later_vote(client, view);
        return DIRECTORY_TAKE;
    }
    if (!directory->known)
        return DIRECTORY_TAKE;
    const bool is_late = reply->op != 0 && reply->op == directory->late_op && reply->phase == directory->late_phase;
    const bool votes_in_first = is_late ? is_vote(reply) : is_present_vote && view_is_of_file(view);
    if (is_late)
        directory->late_op = 0;
    if (votes_in_first)
        compare(directory);
    if (!directories_trust(client, peer_index)) {
        directory->has_dropped = client->may_probe = true;
        return DIRECTORY_DROP;
    }
    directory->has_voted |= votes_in_first;
    if (votes_in_first && is_late)
        remember_first(directory);
    else if (votes_in_first)
        note_first_vote(client, operation, question);
    return DIRECTORY_TAKE;
}

/* ---------------------------------------------------------------- the error */

/* An operation without a configuration waits for any host. */
static bool needs_peer(const struct operation *operation, unsigned peer_index)
{
    if (!operation_is_asking(operation))
        return true;
    for (unsigned i = 0; i < operation->view->config.member_count; i++)
        if (operation->view->peers[i] == peer_index)
            return true;
    return false;
}

void directories_describe(const struct client *client, struct operation *operation)
{
    const char *name = NULL;
    unsigned count = 0;
    for (unsigned i = 0; i < client->peer_count; i++) {
        if (!is_up_and_foreign(&client->peers[i]) || !needs_peer(operation, i))
            continue;
        name = name ? name : client->peers[i].directory.host.text;
        count++;
    }
    if (count == 0)
        return;
    char more[sizeof " and 4294967295 more"] = "";
    if (count > 1)
        snprintf(more, sizeof more, " and %u more", count - 1);
    snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
             "host %s%s came back as a new cluster, without the data that this client has used; start the hosts with "
             "their former data directories, or restore the cluster and open the client again",
             name, more);
}
