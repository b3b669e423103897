#include "server/replica/replica.h"

#include "core/cluster/grant_limits.h"
#include "core/plant.h"
#include "server/dap/claim.h"
#include "server/dap/config.h"
#include "server/dap/handoff.h"
#include "server/dap/history.h"
#include "server/dap/list.h"
#include "server/dap/transfer.h"
#include "server/replica/direct.h"
#include "server/replica/engine.h"
#include "server/replica/keep.h"
#include "server/replica/registration.h"

#include <stdlib.h>
#include <string.h>

/* The atomic twin of a field of struct replica_counters. */
#define COMMITTED(replica, field)                                                                                      \
    (&(replica)->counters->committed[offsetof(struct replica_counters, field) / sizeof(uint64_t)])

static void count(atomic_uint_least64_t *counter, uint64_t more)
{
    if (more)
        atomic_fetch_add_explicit(counter, more, memory_order_relaxed);
}

static void count_committed(struct counters *counters)
{
    uint64_t more[REPLICA_COUNTER_COUNT];
    memcpy(more, &counters->uncommitted, sizeof more);
    for (unsigned i = 0; i < REPLICA_COUNTER_COUNT; i++)
        count(&counters->committed[i], more[i]);
}

static void count_memberships(struct replica *replica)
{
    atomic_store_explicit(COMMITTED(replica, memberships), replica->memberships.count, memory_order_relaxed);
    atomic_store_explicit(COMMITTED(replica, retired), replica->memberships.retired_count, memory_order_relaxed);
}

/* ---------------------------------------------------------------- creation */

static enum areg_error encode_cluster_map(struct replica *replica)
{
    struct buffer *room = buffer_create(CLUSTER_ENCODED_BYTES_MAX);
    if (!room)
        return AREG_ENOMEM;
    const size_t map_bytes = cluster_encode(replica->cluster, buffer_at(room), CLUSTER_ENCODED_BYTES_MAX);
    replica->cluster_map = slice_copy(slice_borrow(buffer_at(room), map_bytes));
    buffer_unref(room);
    return replica->cluster_map.owner ? AREG_OK : AREG_ENOMEM;
}

enum areg_error replica_create(struct replica **replica, const struct replica_options *options, struct store_txn *txn)
{
    struct replica *created = calloc(1, sizeof *created);
    if (!created)
        return AREG_ENOMEM;
    created->host = options->host;
    created->incarnation = options->incarnation;
    created->run = options->run;
    created->must_register = options->must_register;
    created->cluster = options->cluster;
    created->grace_ns = options->grace_ns ? options->grace_ns : REPLICA_GRACE_NS;
    created->counters = calloc(1, sizeof *created->counters);
    created->changed.slot_bytes = 1;
    created->deletion.remove_ns = UINT64_MAX;
    const bool has_memory =
        sweep_init(&created->sweep) && created->counters &&
        promises_init(&created->promises, options->promise_count ? options->promise_count : REPLICA_PROMISE_COUNT);
    enum areg_error error = has_memory ? encode_cluster_map(created) : AREG_ENOMEM;
    if (error == AREG_OK)
        error = map_copy_load(created, txn);
    if (error == AREG_OK)
        error = settings_copy_load(&created->settings, txn);
    if (error == AREG_OK)
        error = configurations_load(created, txn);
    if (error == AREG_OK)
        error = ceilings_load(created, txn);
    if (error != AREG_OK) {
        replica_destroy(created);
        return error;
    }
    count_memberships(created);
    running_time_load(&created->time, txn);
    created->worker_has_news = true; /* the worker resumes its stored jobs */
    *replica = created;
    return AREG_OK;
}

void replica_destroy(struct replica *replica)
{
    if (!replica)
        return;
    sweep_fini(&replica->sweep);
    promises_fini(&replica->promises);
    slice_unref(&replica->bounds.own);
    key_holds_fini(&replica->holds);
    suspects_fini(&replica->suspects);
    hint_feed_fini(&replica->hints);
    slice_unref(&replica->cluster_map);
    memberships_fini(&replica->memberships);
    config_snapshot_unref(replica->snapshot);
    shard_table_fini(&replica->changed);
    map_copy_fini(&replica->map);
    free(replica->counters);
    free(replica);
}

/* ---------------------------------------------------------------- answering */

struct seat seat_of(const struct membership *membership, struct store_txn *txn)
{
    return (struct seat){
        .txn = txn,
        .slot = membership->slot,
        .config = &membership->config,
        .member_index = membership->member_index,
        .promised.z = atomic_load_explicit(&membership->ceiling.bound_z, memory_order_relaxed),
        .may_exceed_quota = membership->shard == MAP_SHARD, /* or a full cluster could not grow */
        .is_restored = membership->is_restored,
    };
}

/* The union is left to the handler: clearing it would cost more than many replies do. */
void reply_begin(const struct request *request, struct reply *reply)
{
    reply->kind = request->kind;
    reply->op = request->op;
    reply->phase = request->phase;
    reply->status = REPLY_OK;
    reply->fence = FENCE_NONE;
    reply->next = (struct link){0};
    reply->ceiling_z = 0;
    reply->is_crowded = reply->needs_no_flush = reply->offers_direct = reply->is_brief = false;
    reply->late_slot = 0;
    reply->payload = (struct slice){0};
}

/* Always check `next` first: a retired configuration must not be served, since its data may be deleted. */
static enum areg_error answer_next(const struct membership *membership, const struct seat *seat, struct reply *reply)
{
    const enum areg_error error = config_answer_next(seat, reply);
    if (PLANTED(PLANT_EMPTY_AFTER_RETIRING) && membership->stage == MEMBERSHIP_EMPTIED) {
        reply->status = REPLY_OK;
        reply->next = (struct link){0};
    }
    return error;
}

/* Whether the host answers such a message in a configuration that it knows. */
static bool may_answer(const struct membership *membership, enum message_kind kind)
{
    const bool is_silent = atomic_load_explicit(&membership->is_silent, memory_order_acquire);
    return !is_silent || kind == MESSAGE_REGISTER || kind == MESSAGE_REGISTERED || PLANTED(PLANT_SPEAKS_UNREGISTERED);
}

/* A member that may still register counts like one that is down, so that a read does not call its value lost. */
static enum areg_error answer_unknown(const struct membership *membership, struct store_txn *txn,
                                      const struct request *request, struct reply *reply)
{
    bool is_refused = true;
    const bool is_read = request->kind == MESSAGE_GET_DATA || request->kind == MESSAGE_CLAIM;
    const enum areg_error error = membership && is_read ? registration_is_refused(txn, &is_refused) : AREG_OK;
    reply->fence = is_refused ? FENCE_NONE : FENCE_WAITING;
    return error ? error : config_answer_unknown(txn, request->shard, reply);
}

static enum areg_error answer_hello(const struct replica *replica, const struct request *request, struct reply *reply)
{
    reply->hello = hello_of(replica->host, replica->incarnation);
    reply->hello.settings_serial = atomic_load(&replica->settings.serial);
    reply->hello.map_serial = atomic_load(&replica->map.serial);
    reply->hello.copy_serial = atomic_load(&replica->map.stored)->serial;
    if (request->hello.wants_cluster)
        reply->payload = slice_ref(replica->cluster_map);
    return AREG_OK;
}

static void count_damage(const struct replica *replica, const struct data_reply *reply)
{
    for (unsigned i = 0; i < reply->entry_count; i++)
        count(COMMITTED(replica, damaged), (reply->entries[i].flags & ENTRY_DAMAGED) != 0);
}

/* The host has forgotten what it acknowledged of this register, so its reply must not count. */
static enum areg_error refuse_if_corrupt(enum areg_error error, struct reply *reply)
{
    if (error != AREG_ECORRUPT)
        return error;
    reply->status = REPLY_CORRUPT;
    return AREG_OK;
}

static bool refuse_if_dropped(const struct map *map, const struct request *request, struct reply *reply)
{
    if (map_has_dropped(map, request->shard))
        reply->status = REPLY_DELETED;
    return reply->status == REPLY_DELETED;
}

static enum areg_error answer_read(const struct replica *replica, struct store_txn *txn, const struct request *request,
                                   struct reply *reply)
{
    if (request->kind == MESSAGE_HELLO)
        return answer_hello(replica, request, reply);
    if (request->kind == MESSAGE_READ_SETTINGS)
        return settings_copy_answer_read(txn, reply);
    if (request->kind == MESSAGE_READ_MAP)
        return map_copy_answer_read(&replica->map, request, reply);
    if (refuse_if_dropped(atomic_load(&replica->map.stored), request, reply))
        return AREG_OK;
    if (request->kind == MESSAGE_HINT)
        return config_answer_hint(txn, request->shard, reply);
    if (request->kind == MESSAGE_READ_HISTORY)
        return history_answer_read(txn, request, reply);
    const struct membership *membership = memberships_find(&replica->memberships, request->shard, request->config);
    if (!membership || !may_answer(membership, request->kind))
        return answer_unknown(membership, txn, request, reply);
    struct seat seat = seat_of(membership, txn);
    enum areg_error error = answer_next(membership, &seat, reply);
    if (error != AREG_OK || reply->status != REPLY_OK)
        return error;
    switch (request->kind) {
    case MESSAGE_GET_TAG:
        seat.may_exceed_quota |= request->may_exceed_quota;
        reply->tag.is_full = list_is_full(&seat, request->key, request->get_tag.fragment_bytes);
        /* Count it here, since a put that finds too many hosts full sends no value. Deletes are always accepted. */
        count(COMMITTED(replica, full), reply->tag.is_full && request->get_tag.fragment_bytes > 0);
        return refuse_if_corrupt(membership->answer->get_tag(&seat, request->key, &reply->tag.newest), reply);
    case MESSAGE_GET_DATA:
        if (seat.config->kind >= POOL_TRANSACTIONAL)
            seat.promised = tag_max(seat.promised, promises_find(&replica->promises, seat.slot, request->key));
        error = membership->answer->get_data(&seat, request->key, &request->get_data, &reply->data, &reply->payload);
        if (error == AREG_OK)
            count_damage(replica, &reply->data);
        reply->is_brief = request->get_data.is_brief;
        reply->offers_direct = direct_is_offered(replica, seat.config);
        return refuse_if_corrupt(error, reply);
    case MESSAGE_LIST_KEYS:
        reply->ceiling_z = ceilings_shown_z(membership);
        return pages_answer(&seat, &request->list_keys, reply);
    case MESSAGE_READ_CONFIG:
        return config_answer_read(&seat, reply);
    case MESSAGE_RESCUE:
        reply->ceiling_z = ceilings_shown_z(membership);
        return AREG_OK;
    default:
        reply->status = REPLY_INVALID;
        return AREG_OK;
    }
}

enum areg_error replica_read(const struct replica *replica, struct store_txn *txn, const struct request *request,
                             struct reply *reply)
{
    reply_begin(request, reply);
    memberships_enter(&replica->memberships);
    const enum areg_error error = answer_read(replica, txn, request, reply);
    memberships_leave(&replica->memberships);
    return error;
}

bool replica_is_held(struct replica *replica, uint64_t now_ns, const struct grant *sender,
                     const struct request *request)
{
    if (request->hold.time_ms == 0 || grant_limits(sender).has_no_holds)
        return !key_holds_admit(&replica->holds, now_ns, NULL, request);
    memberships_enter(&replica->memberships);
    const bool is_admitted = key_holds_admit(&replica->holds, now_ns, atomic_load(&replica->map.stored), request);
    memberships_leave(&replica->memberships);
    return !is_admitted;
}

/* ---------------------------------------------------------------- mutating */

static void note_effect(struct replica *replica, const struct membership *membership, struct slice key,
                        const struct answer_effect *effect, uint64_t now_ns)
{
    upkeep_count_trims(replica, effect);
    mend_report_hollow(replica, membership->slot, key, effect);
    if (!tag_is_zero(effect->superseded))
        upkeep_plan_sweep(replica, membership, key, effect->superseded, now_ns);
}

/* The old record may have had any smaller tag, and the new one shows that. */
static enum areg_error replace_if_corrupt(const struct seat *seat, const struct request *request)
{
    struct stored_register held;
    enum areg_error error = store_register_get(seat->txn, seat->slot, request->key, &held);
    if (error != AREG_ECORRUPT)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    error = store_register_delete(seat->txn, seat->slot, request->key);
    held = (struct stored_register){.trimmed = tag_before(request->put_data.entry.tag)};
    return error ? error : store_register_put(seat->txn, seat->slot, request->key, &held);
}

static bool lineage_fits(const struct config *config, struct slice lineage)
{
    return (config->kind >= POOL_DECIDED) == (lineage.bytes > 0) &&
           (config->kind >= POOL_TRANSACTIONAL || !lineage_has_attributes(lineage));
}

/* The host could not do what such an attribute asks of it. */
static bool refuse_if_unknown(struct slice lineage, struct reply *reply)
{
    if (lineage_attributes(lineage).has_unknown)
        reply->status = REPLY_UNSUPPORTED;
    return reply->status == REPLY_UNSUPPORTED;
}

/* A member that stays may get its fragment by a put, too: from a worker's second attempt, or from a write-back. */
static enum areg_error keep_handoffs(struct replica *replica, const struct seat *seat, const struct request *put,
                                     struct reply *reply, struct answer_effect *effect)
{
    const struct membership *parent =
        memberships_find(&replica->memberships, seat->config->shard, seat->config->parent);
    if (!parent || parent->stage >= MEMBERSHIP_RETIRED)
        return AREG_OK;
    const struct seat parent_seat = seat_of(parent, seat->txn);
    struct adopt_effect adoption = {.put = *effect};
    const enum areg_error error =
        transfer_keep_handoffs(seat, &parent_seat, put->key, &put->put_data.entry, &reply->handoffs, &adoption);
    *effect = adoption.put;
    replica->counters->uncommitted.damaged += adoption.damaged_count;
    return error || adoption.damaged_count == 0 ? error : mend_mark(replica, &parent_seat, put->key, adoption.damaged);
}

static enum areg_error put_data(struct replica *replica, struct membership *membership, struct store_txn *txn,
                                uint64_t now_ns, const struct request *request, struct reply *reply)
{
    struct seat seat = upkeep_seat(replica, membership, txn, request->key, now_ns);
    const struct entry *entry = &request->put_data.entry;
    const bool is_decided = membership->config.kind >= POOL_DECIDED;
    const bool has_own = !request->put_data.handoffs.lacks_own;
    struct put_fragments fragments;
    reply->handoffs = (struct voters){0};
    enum areg_error error = claims_enter(replica, &seat, request->key);
    if (error != AREG_OK || refuse_if_unknown(entry->lineage, reply))
        return error;
    if (!lineage_fits(&membership->config, entry->lineage) || !handoff_cut(&seat, request, &fragments) ||
        (has_own && !membership->answer->fragment_fits(&seat, entry, fragments.own)) ||
        (request->kind == MESSAGE_DIRECT_PUT && !direct_fits(&membership->config, entry))) {
        replica->counters->uncommitted.invalid++;
        reply->status = REPLY_INVALID;
        return AREG_OK;
    }
    error = request->put_data.replaces_corrupt ? replace_if_corrupt(&seat, request) : AREG_OK;
    if (error == AREG_OK && is_decided)
        error = claim_guard_put(&seat, request, reply);
    if (error != AREG_OK || reply->status != REPLY_OK)
        return error;
    struct answer_effect effect = {.is_stale = true};
    seat.may_exceed_quota |= request->may_exceed_quota;
    seat.dead_min = is_decided ? request->put_data.dead_min : TAG_ZERO;
    error = has_own ? membership->answer->put_data(&seat, request->key, entry, fragments.own, &effect) : AREG_OK;
    if (effect.is_refused)
        reply->status = REPLY_FULL;
    else if (error == AREG_OK)
        error = handoff_put(&seat, request, &fragments, reply, &effect);
    if (error == AREG_OK && reply->status == REPLY_OK && has_own && code_hands_off(membership->config.code))
        error = keep_handoffs(replica, &seat, request, reply, &effect);
    replica->counters->uncommitted.full += reply->status == REPLY_FULL;
    if (error != AREG_OK || reply->status != REPLY_OK)
        return error;
    if (!has_own) /* That member was only late, so no return will start the survey that frees its handoff. */
        upkeep_report_missed(replica, membership, now_ns);
    else if (request->put_data.handoffs.positions.bits)
        upkeep_report_early_handoff(replica, membership, now_ns);
    claims_note_stored(replica, &seat, request->key);
    reply->offers_direct = direct_is_offered_after_put(replica, &seat);
    replica->counters->uncommitted.puts++;
    replica->counters->uncommitted.put_bytes += request->payload.bytes;
    replica->counters->uncommitted.puts_stale += effect.is_stale;
    if (!effect.is_stale)
        hint_feed_add_entry(&replica->hints, membership->shard, membership->slot, request->key, entry);
    note_effect(replica, membership, request->key, &effect, now_ns);
    return AREG_OK;
}

static void confirm(struct replica *replica, const struct membership *membership, uint64_t now_ns,
                    const struct request *request)
{
    const struct tag tag = request->confirm.tag;
    if (tag.z >= TAG_Z_MAX) {
        replica->counters->uncommitted.invalid++;
        return;
    }
    replica->counters->uncommitted.confirms++;
    upkeep_plan_sweep(replica, membership, request->key, tag, now_ns);
}

static enum areg_error adopt(struct replica *replica, const struct membership *membership, struct store_txn *txn,
                             uint64_t now_ns, const struct request *request, struct reply *reply)
{
    struct replica_counters *counters = &replica->counters->uncommitted;
    if (refuse_if_unknown(request->adopt.entry.lineage, reply))
        return AREG_OK;
    if (!lineage_fits(&membership->config, request->adopt.entry.lineage)) {
        counters->invalid++;
        reply->status = REPLY_INVALID;
        return AREG_OK;
    }
    struct seat seat = upkeep_seat(replica, membership, txn, request->key, now_ns);
    const struct membership *parent =
        memberships_find(&replica->memberships, membership->config.shard, membership->config.parent);
    const struct seat parent_seat = parent ? seat_of(parent, txn) : (struct seat){0};
    struct adopt_effect effect;
    /* Otherwise a full cluster could not grow. The rebalancer changes few shards at a time, and each frees as much. */
    seat.may_exceed_quota |= map_copy_latest(&replica->map)->serial > 0;
    enum areg_error error = claims_enter(replica, &seat, request->key);
    if (error == AREG_OK)
        error = transfer_adopt(&seat, parent ? &parent_seat : NULL, request, reply, &effect);
    if (error == AREG_OK && effect.damaged_count > 0)
        error =
            mend_mark(replica, effect.damaged_slot == seat.slot ? &seat : &parent_seat, request->key, effect.damaged);
    if (error != AREG_OK)
        return error;
    counters->damaged += effect.damaged_count;
    counters->adoptions += reply->adopt.is_adopted;
    if (effect.put.is_refused) {
        counters->full++;
        reply->status = REPLY_FULL;
    }
    if (reply->adopt.is_adopted) {
        claims_note_stored(replica, &seat, request->key);
        hint_feed_add_entry(&replica->hints, membership->shard, membership->slot, request->key, &request->adopt.entry);
    }
    note_effect(replica, membership, request->key, &effect.put, now_ns);
    return AREG_OK;
}

/* ---------------------------------------------------------------- writing */

static enum areg_error answer_write(struct replica *replica, struct store_txn *txn, uint64_t now_ns,
                                    const struct request *request, struct reply *reply)
{
    if (request->kind == MESSAGE_TIMER_ENDED)
        return store_timer_delete(txn, request->key);
    if (request->kind == MESSAGE_HOLDS_PUT)
        return store_meta_delete(txn, KEEP_OWES_HOLDS_NAME);
    if (request->kind == MESSAGE_SCRUBBED)
        return store_meta_put(txn, REPLICA_SCRUB_NAME, request->payload);
    if (request->kind == MESSAGE_WRITE_SETTINGS)
        return settings_copy_answer_write(replica, txn, request, reply);
    if (request->kind == MESSAGE_WRITE_MAP)
        return map_copy_answer_write(replica, txn, request, reply);
    if (refuse_if_dropped(map_copy_latest(&replica->map), request, reply))
        return AREG_OK;
    replica->worker_gets_news |= request->kind == MESSAGE_FINALIZE || request->kind == MESSAGE_REGISTERED;
    if (request->kind == MESSAGE_JOIN || request->kind == MESSAGE_FINALIZE || request->kind == MESSAGE_WRITE_HISTORY ||
        request->kind == MESSAGE_RELEASE || request->kind == MESSAGE_JOIN_LATE)
        return configurations_answer_host(replica, txn, request, reply);
    struct membership *membership = memberships_find(&replica->memberships, request->shard, request->config);
    if (!membership || !may_answer(membership, request->kind))
        return answer_unknown(membership, txn, request, reply);
    const struct seat seat = seat_of(membership, txn);
    enum areg_error error = answer_next(membership, &seat, reply);
    if (PLANTED(PLANT_FINAL_TO_PENDING) && request->kind == MESSAGE_WRITE_CONFIG)
        reply->status = REPLY_OK;
    if (error != AREG_OK || reply->status != REPLY_OK)
        return error;
    switch (request->kind) {
    case MESSAGE_PUT_DATA:
    case MESSAGE_DIRECT_PUT:
        error = refuse_if_corrupt(put_data(replica, membership, txn, now_ns, request, reply), reply);
        break;
    case MESSAGE_CLAIM:
        error = refuse_if_corrupt(claims_answer(replica, membership, txn, now_ns, request, reply), reply);
        break;
    case MESSAGE_ADOPT:
        error = refuse_if_corrupt(adopt(replica, membership, txn, now_ns, request, reply), reply);
        break;
    case MESSAGE_CONFIRM:
        confirm(replica, membership, now_ns, request);
        break;
    case MESSAGE_MARK:
    case MESSAGE_MEND:
    case MESSAGE_HAND_BACK:
        error = mend_take_note(replica, membership, txn, now_ns, request);
        break;
    default:
        error = configurations_answer_member(replica, &seat, request, reply);
    }
    /* The write may have invalidated the lent descriptor, so read it again. */
    if (error == AREG_OK && reply->next.status == LINK_PENDING)
        error = store_link_get(txn, membership->slot, &reply->next);
    return error;
}

enum areg_error replica_write(struct replica *replica, struct store_txn *txn, uint64_t now_ns,
                              const struct request *request, struct reply *reply, bool *has_reply)
{
    reply_begin(request, reply);
    *has_reply = message_has_reply(request->kind);
    running_time_advance(&replica->time, txn, now_ns);
    const enum areg_error error = answer_write(replica, txn, now_ns, request, reply);
    replica->time.will_have_timers = store_has_timers(txn);
    return error;
}

/* ---------------------------------------------------------------- settling */

void replica_settle(struct replica *replica, bool is_committed)
{
    sweep_settle(&replica->sweep, is_committed, replica->tick_ns + replica->grace_ns);
    promises_settle(&replica->promises, is_committed);
    memberships_settle(&replica->memberships, is_committed);
    map_copy_settle(replica, is_committed);
    settings_copy_settle(&replica->settings, is_committed);
    suspects_publish(&replica->suspects);
    hint_feed_settle(&replica->hints, is_committed); /* after the memberships that they name */
    running_time_settle(&replica->time, is_committed);
    if (is_committed) {
        count_committed(replica->counters);
        count_memberships(replica);
    } else {
        replica->deletion.slot = 0; /* The last deleted registers are still there. */
        if (replica->deletion.has_removed)
            replica->deletion.remove_ns = replica->tick_ns;
    }
    replica->deletion.has_removed = false;
    replica->counters->uncommitted = (struct replica_counters){0};
    replica->worker_has_news = is_committed && replica->worker_gets_news;
    replica->has_changed_configs = is_committed && replica->changes_configs;
    replica->worker_gets_news = replica->changes_configs = false;
}

bool replica_has_changed_configs(const struct replica *replica)
{
    return replica->has_changed_configs;
}

enum areg_error replica_snapshot(struct replica *replica, struct store_txn *txn, struct config_snapshot **snapshot)
{
    const struct config_source source = {txn, &replica->host, map_copy_latest(&replica->map), replica->snapshot,
                                         &replica->changed};
    const enum areg_error error = config_snapshot_load(snapshot, &source);
    if (error != AREG_OK)
        return error;
    config_snapshot_unref(replica->snapshot);
    replica->snapshot = config_snapshot_ref(*snapshot);
    shard_table_fini(&replica->changed);
    return AREG_OK;
}

bool replica_has_news_for_worker(const struct replica *replica)
{
    return replica->worker_has_news;
}

bool replica_may_confirm_soon(const struct replica *replica, uint32_t slot, struct slice key)
{
    return sweep_may_have(&replica->sweep, slot, key);
}

struct suspects *replica_suspects(struct replica *replica)
{
    return &replica->suspects;
}

bool replica_has_hints(const struct replica *replica)
{
    return hint_feed_has_news(&replica->hints);
}

/* ---------------------------------------------------------------- counters */

uint64_t replica_uncommitted_damage(const struct replica *replica)
{
    return replica->counters->uncommitted.damaged;
}

void replica_counters(const struct replica *replica, struct replica_counters *counters)
{
    uint64_t values[REPLICA_COUNTER_COUNT];
    for (unsigned i = 0; i < REPLICA_COUNTER_COUNT; i++)
        values[i] = atomic_load_explicit(&replica->counters->committed[i], memory_order_relaxed);
    memcpy(counters, values, sizeof values);
}
