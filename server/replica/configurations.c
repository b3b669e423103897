/*
 * A host's memberships: loaded from the store at each start, created from genesis or by JOIN, and retired by FINALIZE
 * (docs/internals/protocol.md, "Changing the configuration"). A retired configuration must never be recreated empty.
 */
#include "core/base/check.h"
#include "core/plant.h"
#include "server/dap/answer.h"
#include "server/dap/config.h"
#include "server/dap/history.h"
#include "server/dap/transfer.h"
#include "server/replica/engine.h"
#include "server/replica/keep.h"
#include "server/replica/registration.h"

#include <string.h>

/* Later pools may be newer than the host's map, so only the numbers of the cluster file are checked. */
static bool is_shard(const struct replica *replica, uint32_t shard)
{
    return !shard_is_genesis(shard) || shard < replica->cluster->shard_count;
}

enum areg_error configurations_touch(struct replica *replica, uint32_t shard)
{
    return !replica->snapshot || shard_table_take(&replica->changed, shard) ? AREG_OK : AREG_ENOMEM;
}

/* ---------------------------------------------------------------- starting */

/* Create c0 of a shard, but only at the first start: a retired c0 must not be recreated empty. */
static enum areg_error join_genesis(struct replica *replica, struct store_txn *txn, uint32_t shard)
{
    struct config config;
    struct link final;
    uint32_t slot;
    cluster_genesis_config(replica->cluster, shard, &config);
    if (config_member_index(&config, &replica->host) < 0 || !dap_answer_of(config.code))
        return AREG_OK;
    enum areg_error error = config_final_get(txn, shard, &final);
    if (error != AREG_OK || final.status == LINK_FINALIZED)
        return error;
    uint8_t descriptor[CONFIG_ENCODED_BYTES_MAX];
    const struct slice encoded = slice_borrow(descriptor, config_encode(&config, descriptor, sizeof descriptor));
    store_raise_format_for(txn, &config);
    error = store_config_put(txn, config.id, encoded, &slot);
    if (error == AREG_OK && replica->must_register && config.member_count == 1 && replica->cluster->host_count > 1)
        error = registration_require_alone(txn);
    return error ? error : config_final_put(txn, shard, encoded);
}

/*
 * If the configuration does not name the host's incarnation, the host may have lost its disk, and with it data that it
 * acknowledged. So it does not serve until enough other members confirm that they have recorded no other incarnation.
 */
static enum areg_error silence_if_unregistered(const struct replica *replica, struct store_txn *txn,
                                               struct membership *membership)
{
    const struct unnamed_seat seat = {membership->slot, membership->member_index, membership->config.member_count};
    bool is_missing;
    if (!replica->must_register || membership->config.members[membership->member_index].incarnation != 0)
        return AREG_OK;
    const enum areg_error error = registration_is_missing(txn, seat, &is_missing);
    if (error == AREG_OK && is_missing)
        atomic_store_explicit(&membership->is_silent, true, memory_order_release);
    return error;
}

static enum areg_error load_membership(struct replica *replica, struct store_txn *txn, uint32_t slot,
                                       struct slice descriptor)
{
    struct config config;
    struct link link;
    if (config_decode(descriptor, &config) != AREG_OK || !is_shard(replica, config.shard) ||
        !config_id_equal(config.cluster, replica->cluster->digest))
        return AREG_ECORRUPT;
    const int member_index = config_member_index(&config, &replica->host);
    if (member_index < 0)
        return AREG_ECORRUPT;
    if (!dap_answer_of(config.code))
        return AREG_EVERSION;
    const enum areg_error error = store_link_get(txn, slot, &link);
    if (error != AREG_OK)
        return error;
    struct membership *joined = memberships_join(&replica->memberships, &config, slot, (unsigned)member_index);
    if (!joined)
        return AREG_ENOMEM;
    if (link.status == LINK_FINALIZED)
        memberships_retire(&replica->memberships, joined);
    return silence_if_unregistered(replica, txn, joined);
}

/* The last slots that the directory has now, and had at --accept-data. */
static enum areg_error find_slots(struct store_txn *txn, uint32_t *found_slot, uint32_t *restored_slot)
{
    struct slice descriptor;
    enum areg_error error;
    for (uint32_t slot = 1; (error = store_config_next(txn, &slot, &descriptor)) == AREG_OK; slot++)
        *found_slot = slot;
    if (error == AREG_ENOTFOUND)
        error = keep_last_slot(txn, restored_slot);
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

enum areg_error configurations_load(struct replica *replica, struct store_txn *txn)
{
    const uint32_t shard_count = replica->cluster->shard_count;
    uint32_t restored_slot = 0;
    enum areg_error error = memberships_init(&replica->memberships) ? AREG_OK : AREG_ENOMEM;
    if (error == AREG_OK)
        error = find_slots(txn, &replica->found_slot, &restored_slot);
    for (uint32_t shard = 0; shard < shard_count && error == AREG_OK; shard++)
        error = join_genesis(replica, txn, shard);
    for (uint32_t slot = 0; error == AREG_OK; slot++) {
        struct slice descriptor;
        error = store_config_next(txn, &slot, &descriptor);
        if (error == AREG_OK)
            error = load_membership(replica, txn, slot, descriptor);
    }
    for (uint32_t i = 0; i < replica->memberships.joining_count; i++)
        replica->memberships.all[i]->is_restored = replica->memberships.all[i]->slot <= restored_slot;
    memberships_settle(&replica->memberships, error == AREG_ENOTFOUND);
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

/* ---------------------------------------------------------------- joining and retiring */

static bool has_room_to_join(const struct replica *replica)
{
    return replica->memberships.count + replica->memberships.joining_count < MEMBERSHIP_COUNT_MAX;
}

static enum areg_error add_membership(struct replica *replica, struct store_txn *txn, const struct config *config,
                                      struct slice descriptor, uint32_t *slot)
{
    store_raise_format_for(txn, config);
    const enum areg_error error = store_config_put(txn, config->id, descriptor, slot);
    if (error != AREG_OK)
        return error;
    replica->changes_configs = true;
    hint_feed_add_change(&replica->hints, config->shard, *slot, HINT_CONFIG);
    const unsigned member_index = (unsigned)config_member_index(config, &replica->host);
    return memberships_join(&replica->memberships, config, *slot, member_index) ? AREG_OK : AREG_ENOMEM;
}

static enum areg_error join(struct replica *replica, struct store_txn *txn, const struct request *request,
                            struct reply *reply)
{
    const struct joiner joiner = {
        .cluster = replica->cluster->digest, .host = replica->host, .incarnation = replica->incarnation};
    struct config joined;
    struct config_effect effect;
    uint32_t slot;
    const enum areg_error error = config_validate_join(txn, &joiner, request, reply, &joined, &effect);
    if (reply->status == REPLY_OK)
        reply->run = replica->run;
    if (error != AREG_OK || !effect.is_news)
        return error;
    if (has_room_to_join(replica))
        return add_membership(replica, txn, &joined, request->descriptor, &slot);
    reply->status = REPLY_BUSY;
    return AREG_OK;
}

/*
 * An accepted copy passes the fence, so it must not join what its original may have served. It has joined the parent
 * since its restore only if the configuration is younger than that.
 */
static enum areg_error may_have_served(const struct replica *replica, struct store_txn *txn,
                                       const struct config *config, bool *may_have)
{
    uint32_t last_slot;
    const enum areg_error error = keep_last_slot(txn, &last_slot);
    const struct membership *parent = memberships_find(&replica->memberships, config->shard, config->parent);
    *may_have = error == AREG_OK && (!parent || parent->is_restored);
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

/* Handle MESSAGE_JOIN_LATE (docs/internals/protocol.md, "Joining late"). */
static enum areg_error join_late(struct replica *replica, struct store_txn *txn, const struct request *note,
                                 struct reply *reply)
{
    const struct joiner joiner = {
        .cluster = replica->cluster->digest, .host = replica->host, .incarnation = replica->incarnation};
    struct config joined;
    bool is_missing;
    bool is_doubtful = false;
    enum areg_error error = config_validate_late_join(txn, &joiner, note, &joined, &is_missing);
    if (error == AREG_OK && is_missing && !PLANTED(PLANT_JOINS_LATE_RESTORED))
        error = may_have_served(replica, txn, &joined, &is_doubtful);
    if (error != AREG_OK || !is_missing || is_doubtful || !has_room_to_join(replica))
        return error;
    replica->worker_gets_news = true;
    return add_membership(replica, txn, &joined, note->descriptor, &reply->late_slot);
}

/* `final` is finalized: end this membership's transfer unless it is later, and retire it if it is older or a rival. */
static enum areg_error supersede(struct replica *replica, struct membership *membership, struct store_txn *txn,
                                 const struct config *final, struct slice descriptor)
{
    const struct seat seat = seat_of(membership, txn);
    bool is_news;
    if (membership->config.index > final->index)
        return AREG_OK;
    const enum areg_error error = transfer_end(&seat, &is_news);
    if (error != AREG_OK)
        return error;
    replica->worker_gets_news |= is_news;
    if (config_id_equal(membership->config.id, final->id))
        return AREG_OK;
    memberships_retire(&replica->memberships, membership);
    return config_retire(&seat, descriptor);
}

/* A copy of the shard's latest finalized configuration; empty if there is no intact one. */
static struct slice copy_final(struct store_txn *txn, uint32_t shard, uint8_t room[CONFIG_ENCODED_BYTES_MAX])
{
    struct link final;
    if (config_final_get(txn, shard, &final) != AREG_OK || final.status != LINK_FINALIZED ||
        final.descriptor.bytes > CONFIG_ENCODED_BYTES_MAX)
        return (struct slice){0};
    memcpy(room, final.descriptor.at, final.descriptor.bytes);
    return slice_borrow(room, final.descriptor.bytes);
}

/*
 * Whether a restore may have undone the transfer since the sender of this FINALIZE saw it complete. It has not if the
 * host has been running since before then, which the request or the host's membership in the predecessor may show.
 */
static bool may_be_undone(const struct replica *replica, const struct request *request)
{
    struct config final;
    if (!request->finalize.names_run || request->finalize.run == replica->run ||
        config_decode(request->descriptor, &final) != AREG_OK)
        return false;
    const struct membership *parent = memberships_find(&replica->memberships, request->shard, final.parent);
    return !parent || parent->slot <= replica->found_slot || atomic_load(&parent->is_silent);
}

static enum areg_error finalize(struct replica *replica, struct store_txn *txn, const struct request *request,
                                struct reply *reply)
{
    struct memberships *memberships = &replica->memberships;
    struct config final;
    struct config_effect effect;
    uint8_t room[CONFIG_ENCODED_BYTES_MAX];
    const struct slice earlier = copy_final(txn, request->shard, room);
    const bool is_refused = !slice_equal(earlier, request->descriptor) && may_be_undone(replica, request);
    reply->run = is_refused ? replica->run : 0;
    if (is_refused)
        return AREG_OK;
    /* The one that is about to be replaced may have found no room, or an older release. */
    enum areg_error error = history_keep_final(txn, request->shard);
    if (error == AREG_OK)
        error = config_answer_finalize(txn, replica->cluster->digest, request, reply, &final, &effect);
    if (error != AREG_OK)
        return error;
    replica->counters->uncommitted.successors_refused += effect.is_refused;
    if (!effect.is_news)
        return AREG_OK;
    replica->changes_configs = true;
    const struct membership *own = memberships_find(memberships, final.shard, final.id);
    hint_feed_add_change(&replica->hints, final.shard, own ? own->slot : 0, HINT_CONFIG);
    error = configurations_touch(replica, final.shard);
    if (error == AREG_OK)
        error = keep_on_finalize(memberships, txn, &final, earlier, replica->found_slot);
    struct membership *known = memberships_of_shard(memberships, final.shard);
    for (; known && error == AREG_OK; known = memberships_older(known))
        error = supersede(replica, known, txn, &final, request->descriptor);
    for (uint32_t i = 0; i < memberships->joining_count && error == AREG_OK; i++) {
        struct membership *joining = memberships->all[memberships->count + i];
        if (joining->shard == final.shard)
            error = supersede(replica, joining, txn, &final, request->descriptor);
    }
    return error ? error : history_keep_final(txn, final.shard);
}

enum areg_error configurations_release(struct replica *replica, struct store_txn *txn, uint32_t shard)
{
    replica->changes_configs = true;
    const enum areg_error error = configurations_touch(replica, shard);
    return error ? error : keep_release(&replica->memberships, txn, shard);
}

/* Handle MESSAGE_RELEASE. If a later configuration has been finalized meanwhile, that one must be seen to serve. */
static enum areg_error note_served(struct replica *replica, struct store_txn *txn, const struct request *note)
{
    uint8_t room[CONFIG_ENCODED_BYTES_MAX];
    struct config final;
    if (config_decode(copy_final(txn, note->shard, room), &final) != AREG_OK ||
        !config_id_equal(final.id, note->config))
        return AREG_OK;
    return configurations_release(replica, txn, note->shard);
}

enum areg_error configurations_answer_host(struct replica *replica, struct store_txn *txn,
                                           const struct request *request, struct reply *reply)
{
    enum areg_error error = AREG_OK;
    if (!is_shard(replica, request->shard))
        reply->status = REPLY_INVALID;
    else if (request->kind == MESSAGE_JOIN)
        error = join(replica, txn, request, reply);
    else if (request->kind == MESSAGE_JOIN_LATE)
        error = join_late(replica, txn, request, reply);
    else if (request->kind == MESSAGE_WRITE_HISTORY)
        error = history_answer_write(txn, replica->cluster->digest, request, reply);
    else if (request->kind == MESSAGE_RELEASE)
        error = note_served(replica, txn, request);
    else
        error = finalize(replica, txn, request, reply);
    replica->counters->uncommitted.invalid += reply->status == REPLY_INVALID;
    return error ? error : map_copy_follow_serial(&replica->map, txn);
}

/* The host falls silent before the commit. If that fails, its worker repeats the note. */
static enum areg_error note_refused(struct replica *replica, struct store_txn *txn)
{
    enum areg_error error = registration_refuse(txn);
    replica->changes_configs = true;
    for (uint32_t i = 0; i < replica->memberships.count && error == AREG_OK; i++) {
        struct membership *membership = replica->memberships.all[i];
        if (membership->stage >= MEMBERSHIP_RETIRED ||
            membership->config.members[membership->member_index].incarnation != 0)
            continue;
        membership->speaks = false;
        hint_feed_add_change(&replica->hints, membership->shard, membership->slot, HINT_CONFIG);
        error = silence_if_unregistered(replica, txn, membership);
        if (error == AREG_OK)
            error = configurations_touch(replica, membership->shard);
    }
    return error;
}

/* Handle MESSAGE_REGISTERED from the host's own worker. */
static enum areg_error note_registered(struct replica *replica, const struct seat *seat)
{
    uint64_t incarnations[MEMBER_COUNT_MAX];
    struct membership *found = memberships_find(&replica->memberships, seat->config->shard, seat->config->id);
    enum areg_error error = store_incarnations_get(seat->txn, seat->slot, incarnations);
    if (error != AREG_OK)
        return error;
    incarnations[seat->member_index] = replica->incarnation;
    replica->changes_configs = true;
    hint_feed_add_change(&replica->hints, found->shard, seat->slot, HINT_CONFIG);
    error = store_incarnations_put(seat->txn, seat->slot, incarnations);
    if (error == AREG_OK)
        memberships_speak(&replica->memberships, found);
    return error;
}

enum areg_error configurations_answer_member(struct replica *replica, const struct seat *seat,
                                             const struct request *request, struct reply *reply)
{
    struct replica_counters *counters = &replica->counters->uncommitted;
    struct config_effect effect = {0};
    bool is_news = false;
    enum areg_error error = AREG_OK;
    switch (request->kind) {
    case MESSAGE_WRITE_CONFIG:
        if (reply->next.status == LINK_NONE)
            hint_feed_add_change(&replica->hints, request->shard, seat->slot, HINT_SUCCESSOR);
        error = config_answer_write(seat, request, reply, &effect);
        memberships_find(&replica->memberships, request->shard, request->config)->has_heard_successor = true;
        break;
    case MESSAGE_PREPARE:
        error = config_answer_prepare(seat, request, reply);
        break;
    case MESSAGE_ACCEPT:
        error = config_answer_accept(seat, request, reply);
        break;
    case MESSAGE_REGISTER:
        error = config_answer_register(seat, replica->incarnation, request, reply);
        break;
    case MESSAGE_REGISTERED:
        error = registration_is_refusal(request) ? note_refused(replica, seat->txn) : note_registered(replica, seat);
        break;
    case MESSAGE_TRANSFER:
        error = transfer_answer(seat, request, reply, &is_news);
        break;
    case MESSAGE_TRANSFERRED:
        error = transfer_note(seat, &request->transferred, &is_news);
        break;
    default:
        reply->status = REPLY_INVALID;
        return AREG_OK;
    }
    if (error == AREG_OK && (request->kind == MESSAGE_WRITE_CONFIG || request->kind == MESSAGE_REGISTERED))
        error = configurations_touch(replica, request->shard);
    replica->worker_gets_news |= is_news;
    counters->successors_refused += effect.is_refused;
    counters->invalid += reply->status == REPLY_INVALID;
    return error ? error : map_copy_follow_serial(&replica->map, seat->txn);
}
