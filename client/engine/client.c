#include "client/engine/client.h"

#include "client/engine/engine.h"
#include "client/engine/follow_up.h"
#include "client/engine/key_holds.h"
#include "client/engine/listing.h"
#include "client/engine/moved.h"
#include "client/engine/slots.h"
#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <stdlib.h>
#include <string.h>

static_assert((int)INFLIGHT_MAX + SPARE_SLOT_COUNT <= SLOT_OF_POLL, "all slots must fit an operation's id");
static_assert(SLOT_BITS + GENERATION_BITS == 48, "client_number_of() finds the number above them");

/* The timeout of a lookup. It is repeated as long as operations wait for it. */
#define LOOKUP_NS UINT64_C(10000000000)

/* ---------------------------------------------------------------- creation */

struct client *client_create(const struct client_options *options, uint64_t now_ns)
{
    CHECK(options->inflight_max >= 1 && options->inflight_max <= INFLIGHT_MAX);
    CHECK(options->seed_count >= 1 && options->seed_count <= HOST_COUNT_MAX);
    CHECK(options->number <= CLIENT_NUMBER_MAX);
    struct client *client = calloc(1, sizeof *client);
    if (!client)
        return NULL;
    client->random.state = options->random_seed;
    client->inflight_max = options->inflight_max;
    client->number = options->number;
    client->generation = options->generation;
    client->round_trip_ns = ROUND_TRIP_NS_FIRST;
    client->kib_ns = KIB_NS_FIRST;
    client->forget_ns = client->search.due_ns = UINT64_MAX;
    client->shards.slot_bytes = sizeof(struct known_shard);
    client->next_hinted = &client->hinted;
    client->peers = calloc(CLIENT_PEER_COUNT_MAX, sizeof *client->peers);
    client->operations = calloc(options->inflight_max + SPARE_SLOT_COUNT, sizeof(struct operation *));
    client->free_slots = calloc(options->inflight_max + SPARE_SLOT_COUNT, sizeof *client->free_slots);
    client->confirmations.items = calloc(CONFIRM_PENDING_MAX, sizeof *client->confirmations.items);
    client->confirmations.ride = 1;
    if (!client->peers || !client->operations || !client->free_slots || !client->confirmations.items) {
        client_destroy(client);
        return NULL;
    }
    const uint64_t bits = random_next(&client->random);
    tag_source_init(&client->tags, bits);
    tag_source_init(&client->passing_tags, bits >> TAG_WRITE_COUNT_BITS);
    for (unsigned i = 0; i < options->seed_count; i++)
        client->peers[peer_add(client, options->seeds[i])].hello_ns = now_ns; /* There is room for all seeds. */
    client->seed_count = client->peer_count;
    return client;
}

void client_destroy(struct client *client)
{
    if (!client)
        return;
    watches_fini(client);
    follow_up_fini(client);
    bases_fini(&client->bases);
    key_holds_drop_all(client);
    slots_vacate_all(client);
    if (client->confirmations.items)
        confirm_fini(client);
    for (uint32_t i = 0; i < client->shards.count; i++)
        view_unref(((struct known_shard *)client->shards.entries[i].slot)->current);
    view_unref(client->last_source);
    view_unref(client->last_target);
    for (unsigned i = 0; i < client->codec_count; i++)
        codec_destroy(client->codecs[i]);
    shard_table_fini(&client->shards);
    map_unref(client->map);
    free(client->cluster);
    free(client->confirmations.items);
    timer_heap_fini(&client->timers);
    free(client->free_slots);
    free(client->operations);
    free(client->peers);
    free(client);
}

/* ---------------------------------------------------------------- slots */

static uint32_t slot_of(uint64_t id)
{
    return (uint32_t)(id & ((UINT64_C(1) << SLOT_BITS) - 1));
}

/*
 * Free the operation's slot. The slot may stay on the ready list. That is harmless: on its turn it has either no
 * request, or a request of its next operation.
 */
static void give_slot(struct client *client, struct operation *operation)
{
    slots_release(operation);
    operation->state = OP_FREE;
    client->free_slots[client->free_count++] = slot_of(operation->id);
    if (operation == client->search.lookup)
        client->search.lookup = NULL;
    else if (operation == client->trailing)
        client->trailing = NULL;
    else
        client->inflight_count--;
}

static struct operation *find(const struct client *client, uint64_t id)
{
    const uint32_t slot = slot_of(id);
    if (slot >= client->slot_count || client->operations[slot]->id != id || client->operations[slot]->state == OP_FREE)
        return NULL;
    return client->operations[slot];
}

/* ---------------------------------------------------------------- submission */

static bool has_valid_attributes(const struct client_op *op)
{
    const struct client_access *access = &op->access;
    const bool is_put = op->kind == CLIENT_PUT;
    const bool needs_base =
        access->is_renewal || access->is_on_version || access->has_visible_tag || access->intent.timer_ms > 0;
    return access->ttl_ms <= (is_put ? TTL_MS_MAX : 0) && (access->ttl_ms || !access->is_renewal) &&
           access->intent.timer_ms <= (is_put ? INTENT_TIMER_MS_MAX : 0) && (access->is_conditional || !needs_base) &&
           (!access->has_visible_tag || tag_compare(access->visible_tag, access->expected_tag) <= 0);
}

static enum areg_error validate(const struct client *client, const struct client_op *op)
{
    const bool is_list = op->kind == CLIENT_LIST;
    if ((op->move.source.bytes > 0 || op_is_errand(op->kind)) && !client->cluster)
        return AREG_EUNAVAIL;
    if (op->kind == CLIENT_RECONFIGURE || op->kind == CLIENT_REGISTER || op->kind == CLIENT_FIND_POOL ||
        op_is_errand(op->kind))
        return client->inflight_count < client->inflight_max ? AREG_OK : AREG_EBUSY;
    if (is_list ? op->key.bytes > AREG_KEY_BYTES_MAX : !key_is_valid(op->key))
        return AREG_EINVAL;
    if (is_list && (op->list.key_count_max < 1 || op->list.key_count_max > KEY_PAGE_COUNT_MAX ||
                    op->list.after.bytes > AREG_KEY_BYTES_MAX))
        return AREG_EINVAL;
    if (op->access.value.bytes > AREG_VALUE_BYTES_MAX)
        return AREG_ETOOBIG;
    if ((op->kind != CLIENT_PUT && op->access.value.bytes > 0) || op->access.tag_floor.z >= TAG_Z_MAX / 2)
        return AREG_EINVAL;
    if (!has_valid_attributes(op) || op->access.summary.bytes > SUMMARY_BYTES_MAX ||
        op->list.delimiter.bytes > AREG_DELIMITER_BYTES_MAX)
        return AREG_EINVAL;
    return client->inflight_count < client->inflight_max ? AREG_OK : AREG_EBUSY;
}

static void reset_outcome(struct operation *operation, const struct client_op *op)
{
    struct client_done *outcome = &operation->outcome;
    outcome->id = operation->id;
    outcome->context = op->context;
    outcome->kind = op->kind;
    outcome->error = AREG_OK;
    outcome->tag = outcome->version = TAG_ZERO;
    outcome->ttl_left_ms = 0;
    outcome->intent = (struct intent_mark){0};
    outcome->summary_bytes = 0;
    outcome->value_bytes = 0;
    outcome->piece_count = 0;
    outcome->rounds = 0;
    outcome->round_ns_min = 0;
    outcome->configuration = 0;
    outcome->wrote_back = outcome->has_yielded = outcome->is_contested = false;
    outcome->denial = DENIAL_NONE;
    outcome->detail[0] = 0;
    outcome->page = outcome->more_after = outcome->current = outcome->pending = (struct slice){0};
    outcome->has_more = outcome->needs_force = outcome->is_forced = false;
    outcome->moved_count = outcome->moved_bytes = outcome->bytes_per_s = outcome->later_serial = 0;
    outcome->has_reports = false;
}

struct code client_code(const struct client *client, struct slice key)
{
    const int64_t shard = client_is_ready(client) ? client_shard_of_key(client->cluster, client_pool(client), key) : -1;
    const struct view *view = shard >= 0 ? sequence_known(client, (uint32_t)shard) : NULL;
    return view ? view->config.code : (struct code){0};
}

static void submit_write(struct client *client, struct operation *operation, const struct client_op *op)
{
    const struct client_access *access = &op->access;
    operation->write.value = slice_ref(access->value);
    operation->write.genesis_value = slice_ref(access->genesis_value);
    operation->write.cut.code.n = 0;
    if (access->cut) {
        operation->write.cut = *access->cut;
        for (unsigned i = 0; i < access->cut->code.n; i++)
            slice_ref(access->cut->fragments[i]);
    } else {
        operation->write.cut.value_digest = checksum_value(access->value);
    }
    operation->write.attributes =
        (struct attributes){.has_visible_tag = access->has_visible_tag || access->is_renewal,
                            .visible_tag = access->is_renewal ? access->expected_tag : access->visible_tag,
                            .ttl_ms = access->ttl_ms,
                            .intent = access->intent,
                            .summary = slice_borrow(operation->write.summary, access->summary.bytes)};
    if (access->summary.bytes > 0)
        memcpy(operation->write.summary, access->summary.at, access->summary.bytes);
    operation->write.needs_value = access->is_renewal || access->is_expiry;
    operation->write.is_on_version = access->is_on_version || (access->is_expiry && !PLANTED(PLANT_EXPIRY_ON_TAG));
    operation->write.has_follow_up = access->has_follow_up;
    operation->write.is_conditional = access->is_conditional;
    operation->write.expected_tag = access->expected_tag;
    operation->write.is_retried = access->is_retried;
    operation->write.is_zero_exact = access->is_zero_exact || access->is_on_version;
    operation->write.tag_floor = access->tag_floor;
    operation->write.newest = TAG_ZERO;
    operation->write.full = (struct voters){0};
    operation->write.growth = access->is_unlocking ? GROWTH_NONE : GROWTH_UNKNOWN;
    if (op->kind == CLIENT_DEL)
        operation->write.growth = GROWTH_IRRELEVANT;
    operation->write.lacks_room = operation->write.is_measuring = false;
    operation->write.is_stale = operation->write.may_have_effect = operation->write.is_ruled_out = false;
    chain_join(client, operation);
}

/* Fill in the fields that only operations of this kind have. */
static enum areg_error submit_kind(struct client *client, struct operation *operation, const struct client_op *op,
                                   uint64_t now_ns)
{
    enum areg_error error = AREG_OK;
    if (operation_is_write(operation))
        submit_write(client, operation, op);
    else if (op->kind == CLIENT_LIST)
        error = listing_submit(operation, op);
    else if (op->kind == CLIENT_RECONFIGURE)
        error = reconfigure_submit(operation, op, now_ns);
    else if (op_is_errand(op->kind))
        error = errand_submit(client, operation, op);
    if (error == AREG_OK && op->move.source.bytes > 0)
        error = move_submit(client, operation, op);
    return error;
}

/* A waiting operation with the fields that all kinds have. NULL: out of memory. */
static struct operation *create_operation(struct client *client, uint64_t now_ns, const struct client_op *op)
{
    const struct client_access *access = &op->access;
    struct slice key = slice_copy(op->key);
    struct operation *operation = op->key.bytes == 0 || key.owner ? slots_take(client) : NULL;
    if (!operation) {
        slice_unref(&key);
        return NULL;
    }
    operation->id = operation_new_id(client, slot_of(operation->id));
    operation->state = OP_WAITING;
    operation->kind = op->kind;
    operation->key = key;
    operation->shard = op->shard;
    operation->has_shard = op->is_in_shard || op->move.source.bytes > 0 || op->kind == CLIENT_LIST ||
                           op->kind == CLIENT_RECONFIGURE || op_is_errand(op->kind);
    operation->deadline_ns = op->deadline_ns;
    operation->stall_ns = op->stall_ns;
    operation->due_ns = access->due_ns;
    operation->expected_bytes = access->expected_bytes;
    operation->entered_ns = now_ns;
    operation->phase = 0;
    operation->lost_floor = TAG_ZERO;
    operation->has_skipped_absent = false;
    operation->corrupt = (struct voters){0};
    operation->has_order = false;
    operation->again_ns = UINT64_MAX;
    operation->is_queued = false;
    const bool uses_attributes =
        access->ttl_ms > 0 || access->is_on_version || access->has_visible_tag || access->intent.timer_ms > 0;
    operation->least_pool = uses_attributes ? POOL_TRANSACTIONAL : access->least_pool;
    operation->sees_intents = access->sees_intents || access->is_on_version || access->is_expiry;
    operation->is_of_transaction = operation->sees_intents || access->is_stored;
    operation->outcome.is_of_object = op->is_of_object;
    operation->takes_any_pool = op->takes_any_pool;
    operation->is_for_settle = op->is_for_settle;
    operation->timer_tag =
        access->is_expiry || (access->sees_intents && !operation_is_write(operation)) ? access->tag_floor : TAG_ZERO;
    key_holds_submit(operation, op, now_ns);
    reset_outcome(operation, op);
    operation->outcome.begin_ns = now_ns;
    return operation;
}

enum areg_error client_submit(struct client *client, uint64_t now_ns, const struct client_op *op, uint64_t *id)
{
    enum areg_error error = validate(client, op);
    if (error != AREG_OK)
        return error;
    struct operation *operation = create_operation(client, now_ns, op);
    if (!operation)
        return AREG_ENOMEM;
    client->inflight_count++;
    *id = operation->id;
    error = submit_kind(client, operation, op, now_ns);
    if (error == AREG_OK)
        dispatch_begin(client, operation, now_ns);
    else
        give_slot(client, operation);
    if (op->access.may_trail && client->trailing && client->has_told_trailing && !client_is_trailing(client))
        give_slot(client, client->trailing);
    if (op->access.may_trail && error == AREG_OK)
        follow_up_trail(client, operation);
    return error;
}

unsigned client_room(const struct client *client)
{
    return client->inflight_max - client->inflight_count;
}

enum areg_error client_cancel(struct client *client, uint64_t now_ns, uint64_t id)
{
    struct operation *operation = find(client, id);
    if (!operation || operation->state == OP_ENDED)
        return AREG_EINVAL;
    dispatch_give_up(client, operation, AREG_ECANCELED, now_ns);
    return AREG_OK;
}

void client_ignore_holds(struct client *client, uint64_t id)
{
    struct operation *operation = find(client, id);
    if (operation)
        key_holds_ignore(operation);
}

void client_cancel_all(struct client *client, uint64_t now_ns)
{
    for (uint32_t i = 0; i < client->slot_count; i++)
        if (client->operations[i]->state != OP_FREE && client->operations[i]->state != OP_ENDED)
            dispatch_give_up(client, client->operations[i], AREG_ECANCELED, now_ns);
}

void client_flush(struct client *client, uint64_t now_ns)
{
    (void)now_ns;
    confirm_flush(&client->confirmations);
}

/* ---------------------------------------------------------------- the map and the pool */

void client_adopt_map(struct client *client, uint64_t now_ns, struct map *map)
{
    if (!pool_take_map(client, map))
        return;
    for (uint32_t i = 0; i < client->slot_count; i++) {
        struct operation *operation = client->operations[i];
        if (operation_is_asking(operation) && map_has_dropped(map, operation->shard))
            dispatch_dropped(client, operation, now_ns);
        else if (operation_is_asking(operation) && !operation->source)
            locate_if_moved(client, operation->shard, now_ns);
    }
    dispatch_begin_waiting(client, now_ns);
    for (uint32_t i = client->shards.count; i-- > 0;) {
        const struct shard_entry entry = client->shards.entries[i];
        if (!map_has_dropped(map, entry.shard))
            continue;
        locate_forget(client, entry.slot);
        view_unref(((struct known_shard *)entry.slot)->current);
        shard_table_remove(&client->shards, entry.shard);
    }
}

void client_adopt_config(struct client *client, uint64_t now_ns, struct slice descriptor)
{
    struct view *view = sequence_adopt(client, descriptor);
    if (view)
        watches_take_config(client, &view->config, now_ns);
    for (uint32_t i = 0; view && i < client->slot_count; i++)
        dispatch_finalized(client, client->operations[i], view, now_ns);
    view_unref(view);
}

static bool has_lookup_ended(const struct client *client)
{
    return client->search.lookup && client->search.lookup->state == OP_ENDED;
}

/* Read the map's register for the operations that wait for their pool. Without memory, they ask for it again. */
static void tick_lookup(struct client *client, uint64_t now_ns)
{
    struct pool_search *search = &client->search;
    if (has_lookup_ended(client)) {
        struct map *map = pool_take_lookup(client, &search->lookup->outcome);
        give_slot(client, search->lookup);
        if (map)
            client_adopt_map(client, now_ns, map);
        map_unref(map);
        dispatch_begin_waiting(client, now_ns);
    }
    if (now_ns < search->due_ns)
        return;
    search->due_ns = UINT64_MAX;
    if (client_is_ready(client))
        return;
    const struct client_op op = {.kind = CLIENT_GET,
                                 .key = slice_borrow(MAP_KEY, strlen(MAP_KEY)),
                                 .is_in_shard = true,
                                 .shard = MAP_SHARD,
                                 .deadline_ns = now_ns + LOOKUP_NS};
    search->is_void = false;
    search->lookup = create_operation(client, now_ns, &op);
    if (search->lookup)
        dispatch_begin(client, search->lookup, now_ns);
}

/* ---------------------------------------------------------------- network and time */

/* In a small cluster that has not grown, most hosts will be needed. The first operation need not wait for them then. */
static void connect_ahead(struct client *client)
{
    const struct cluster *cluster = client->cluster;
    for (unsigned i = 0; i < cluster->host_count && cluster->host_count <= MEMBER_COUNT_MAX; i++)
        peer_add(client, client_address_of(client, &cluster->hosts[i].id, cluster->hosts[i].address));
}

/*
 * A seed with a wrong cluster file would mislead the client for good, so wait about one second for the other seeds.
 * Count this client's own HELLOs: replies also come for other handles, and time also passes while the program pauses.
 */
static bool pass_over_seed(const struct client *client, struct client_peer *seed, const struct reply *reply)
{
    enum { HELLO_COUNT_MAX = UINT64_C(1000000000) / HELLO_RETRY_NS };
    if (client->cluster || reply->payload.bytes == 0)
        return false;
    if (!reply->hello.is_outvoted) {
        seed->outvoted_count = 0;
        return false;
    }
    if (seed->outvoted_count == 0)
        seed->outvoted_count = 1;
    return client->seed_count > 1 && seed->outvoted_count <= HELLO_COUNT_MAX;
}

static void receive_hello(struct client *client, uint64_t now_ns, unsigned peer_index, const struct reply *reply)
{
    client->peers[peer_index].awaited_since_ns = 0;
    if (reply->status == REPLY_OK)
        peer_note_hello(&client->peers[peer_index], reply);
    if (reply->status == REPLY_OK && pass_over_seed(client, &client->peers[peer_index], reply))
        return;
    const bool had_cluster = client->cluster != NULL;
    if (reply->status != REPLY_OK || (!had_cluster && !peer_learn_cluster(client, reply->payload))) {
        client->counters.dropped += !had_cluster;
        return;
    }
    if (!had_cluster)
        directories_take_cluster(client);
    if (!peer_is_of_other_cluster(client, &client->peers[peer_index]) && directories_trust(client, peer_index))
        pool_note_copy(client, peer_index, reply->hello.copy_serial, now_ns);
    if (!had_cluster && reply->hello.copy_serial == 0)
        connect_ahead(client);
    if (!had_cluster)
        dispatch_begin_waiting(client, now_ns);
}

/* All clients that share the connection get the reply. Only those that have asked decode it. */
static void receive_map(struct client *client, uint64_t now_ns, unsigned peer_index, const struct reply *reply)
{
    struct map *map = NULL;
    if (client_map_expected_ns(client) != 0 && peer_index == client->news.holder && reply->status == REPLY_OK &&
        map_decode(reply->payload, &map) == AREG_OK)
        client_adopt_map(client, now_ns, map);
    map_unref(map);
}

static void receive_hint(struct client *client, uint64_t now_ns, unsigned peer_index, const struct reply *reply)
{
    const bool is_in_vain = locate_note_reply(client, peer_index, reply);
    if (reply->next.status == LINK_FINALIZED)
        client_adopt_config(client, now_ns, reply->next.descriptor);
    else if (reply->status == REPLY_DELETED && client->map)
        pool_note_copy(client, peer_index, client->map->serial + 1, now_ns);
    else if (is_in_vain)
        dispatch_begin_waiting(client, now_ns);
}

static void receive_poll(struct client *client, uint64_t now_ns, unsigned peer_index, const struct reply *reply)
{
    if (reply->kind == MESSAGE_HELLO)
        receive_hello(client, now_ns, peer_index, reply);
    else if (reply->next.status == LINK_FINALIZED)
        client_adopt_config(client, now_ns, reply->next.descriptor);
    if (mapless_note_reply(client, peer_index, reply, now_ns))
        dispatch_begin_waiting(client, now_ns);
}

/* Handle a reply to one of the engine's own requests, which belong to no operation. */
static void receive_news(struct client *client, uint64_t now_ns, unsigned peer_index, const struct reply *reply)
{
    if (slot_of(reply->op) == SLOT_OF_POLL)
        receive_poll(client, now_ns, peer_index, reply);
    else if (reply->kind == MESSAGE_HELLO)
        receive_hello(client, now_ns, peer_index, reply);
    else if (reply->kind == MESSAGE_HINT)
        receive_hint(client, now_ns, peer_index, reply);
    else if (reply->kind == MESSAGE_READ_MAP)
        receive_map(client, now_ns, peer_index, reply);
    else
        client->counters.dropped++;
}

void client_receive(struct client *client, uint64_t now_ns, unsigned peer_index, const struct reply *reply)
{
    CHECK(peer_index < client->peer_count);
    client->counters.bytes_received += reply->payload.bytes;
    struct operation *operation = find(client, reply->op);
    const enum directory_verdict verdict = directories_judge(client, peer_index, operation, reply);
    if (verdict == DIRECTORY_ASK_AGAIN)
        dispatch_resend(client, peer_index, UINT64_MAX);
    if (verdict != DIRECTORY_TAKE) {
        peer_note_heard(client, peer_index);
        return;
    }
    if (reply->kind != MESSAGE_HINT && reply->kind != MESSAGE_READ_MAP) /* A waiting host answers these, too. */
        client->peers[peer_index].fence = reply->fence;
    if (reply->status == REPLY_UNKNOWN_CONFIG)
        client->peers[peer_index].is_doubted = client->has_doubts = true;
    if (reply->op == 0 || slot_of(reply->op) == SLOT_OF_POLL) {
        receive_news(client, now_ns, peer_index, reply);
        return;
    }
    if (slot_of(reply->op) == SLOT_OF_WATCHES) {
        if (reply->kind == MESSAGE_HELLO && reply->status == REPLY_OK)
            peer_note_hello(&client->peers[peer_index], reply);
        peer_note_heard(client, peer_index);
        watches_take_reply(client, peer_index, reply, now_ns);
        return;
    }
    lateness_note_reply(&client->peers[peer_index].lateness, reply, now_ns);
    if (!operation) {
        /* The operation has ended. Most often, this member was not needed for its quorum. */
        peer_note_heard(client, peer_index);
        return;
    }
    dispatch_reply(client, operation, peer_index, reply, now_ns);
}

void client_peer_speaks_other_version(struct client *client, uint64_t now_ns, unsigned peer_index)
{
    CHECK(peer_index < client->peer_count);
    client->peers[peer_index].speaks_other_version = true;
    bool is_lost = !client->cluster;
    for (unsigned i = 0; i < client->seed_count; i++)
        is_lost = is_lost && client->peers[i].speaks_other_version;
    for (uint32_t i = 0; i < client->slot_count; i++) {
        struct operation *operation = client->operations[i];
        if (operation->state == OP_WAITING && is_lost) {
            dispatch_give_up(client, operation, AREG_EVERSION, now_ns);
            continue;
        }
        const int member_index = operation_member_of_peer(client, operation, peer_index);
        if (member_index < 0)
            continue;
        const struct reply refusal = {.kind = ask_message_kind(operation->ask.kind),
                                      .op = operation->id,
                                      .phase = operation->ask.phase,
                                      .status = REPLY_VERSION};
        dispatch_reply(client, operation, peer_index, &refusal, now_ns);
    }
}

void client_peer_is_too_old(struct client *client, uint64_t now_ns, unsigned peer_index)
{
    CHECK(peer_index < client->peer_count);
    client->peers[peer_index].is_too_old = true;
    peer_note_heard(client, peer_index);
    client_peer_speaks_other_version(client, now_ns, peer_index);
}

void client_peer_proved(struct client *client, unsigned peer_index, const struct host_id *host, enum role role)
{
    CHECK(peer_index < client->peer_count);
    client->peers[peer_index].proved = *host;
    client->peers[peer_index].role = role;
}

void client_peer_refused(struct client *client, uint64_t now_ns, unsigned peer_index, enum denial denial)
{
    CHECK(peer_index < client->peer_count && denial != DENIAL_NONE);
    client->peers[peer_index].denial = denial;
    client->peers[peer_index].refused_ns = now_ns;
    if (client->forget_ns == UINT64_MAX)
        client->forget_ns = now_ns + REFUSAL_NS;
    for (uint32_t i = 0; i < client->slot_count; i++)
        dispatch_denied(client, client->operations[i], now_ns);
}

void client_peer_up(struct client *client, uint64_t now_ns, unsigned peer_index)
{
    CHECK(peer_index < client->peer_count);
    struct client_peer *peer = &client->peers[peer_index];
    peer->is_up = true;
    peer->denial = DENIAL_NONE;
    peer->absent_since_ns = 0;
    peer->speaks_other_version = peer->is_too_old = false;
    peer->hello_ns = now_ns;
    peer->is_greeted = false;
    peer->directory = (struct peer_directory){0};
    peer->may_watch = false;
    peer->is_doubted = peer->name.has_cluster = false;
    client->next_hinted = &client->hinted;
    peer_update_role(client);
    peer_note_heard(client, peer_index);
    dispatch_resend(client, peer_index, UINT64_MAX);
    watches_take_connection(client, peer_index, now_ns);
}

void client_peer_lost(struct client *client, uint64_t now_ns, unsigned peer_index, uint64_t before_ns)
{
    CHECK(peer_index < client->peer_count);
    struct client_peer *peer = &client->peers[peer_index];
    if (peer->awaited_since_ns < before_ns) {
        peer->awaited_since_ns = 0;
        peer->hello_ns = now_ns;
    }
    dispatch_resend(client, peer_index, before_ns);
}

uint64_t client_needed_since(const struct client *client, unsigned peer_index)
{
    uint64_t since_ns = 0;
    for (uint32_t i = 0; i < client->slot_count; i++) {
        const struct operation *operation = client->operations[i];
        const int member_index = operation_member_of_peer(client, operation, peer_index);
        const uint64_t one_ns = member_index < 0 ? 0 : ask_awaited_since(&operation->ask, (unsigned)member_index);
        if (one_ns != 0 && (since_ns == 0 || one_ns < since_ns))
            since_ns = one_ns;
    }
    return since_ns;
}

uint64_t client_awaited_since(const struct client *client, unsigned peer_index)
{
    CHECK(peer_index < client->peer_count);
    if (!client->peers[peer_index].is_up)
        return 0;
    const uint64_t needed_ns = client_needed_since(client, peer_index);
    const uint64_t since_ns = client->peers[peer_index].awaited_since_ns;
    return since_ns == 0 || (needed_ns != 0 && needed_ns < since_ns) ? needed_ns : since_ns;
}

void client_peer_down(struct client *client, uint64_t now_ns, unsigned peer_index)
{
    CHECK(peer_index < client->peer_count);
    client->peers[peer_index].is_up = client->peers[peer_index].name.has_cluster = false;
    client->peers[peer_index].fence = FENCE_NONE;
    client->peers[peer_index].is_too_old = false;
    peer_update_role(client);
    watches_take_connection(client, peer_index, now_ns);
    /* Its replies count as late from now on, so other members may be asked instead. */
    for (uint32_t i = 0; i < client->slot_count; i++) {
        struct operation *operation = client->operations[i];
        const int member_index = operation_member_of_peer(client, operation, peer_index);
        if (member_index < 0)
            continue;
        ask_lost(&operation->ask, (unsigned)member_index);
        dispatch_tick(client, operation, now_ns);
    }
}

void client_tick(struct client *client, uint64_t now_ns)
{
    confirm_tick(client, now_ns);
    peer_forget_refusals(client, now_ns);
    tick_lookup(client, now_ns);
    watches_tick(client, now_ns);
    while (client->timers.count > 0 && client->timers.at[0].due_ns <= now_ns) {
        struct operation *operation = client->timers.at[0].subject;
        dispatch_tick(client, operation, now_ns);
        /* By now it has ended, or has a later timer. If it is due again at once, its requests must be taken first. */
        if (client->timers.count > 0 && client->timers.at[0].subject == operation)
            break;
    }
}

/* ---------------------------------------------------------------- effects */

uint64_t client_wake_ns(const struct client *client)
{
    const uint64_t wake_ns = u64_min(peer_wake_ns(client), confirm_wake_ns(client));
    const uint64_t lookup_ns = has_lookup_ended(client) ? client->search.lookup->entered_ns : client->search.due_ns;
    const uint64_t watch_ns =
        u64_min(timer_heap_due_ns(&client->watches.checks), timer_heap_due_ns(&client->watches.sends));
    return u64_min(u64_min(wake_ns, lookup_ns), u64_min(watch_ns, timer_heap_due_ns(&client->timers)));
}

bool client_next_send(struct client *client, uint64_t now_ns, struct client_send *send)
{
    if (directories_next_send(client, now_ns, send) || confirm_next_send(client, send) ||
        peer_next_hello(client, now_ns, send) || peer_next_greeting(client, send) ||
        locate_next_send(client, now_ns, send) || pool_next_send(client, send) ||
        mapless_next_send(client, now_ns, send) || key_holds_next_send(client, send)) {
        client->counters.messages_sent++;
        return true;
    }
    while (client->ready.first) {
        struct operation *operation = client->ready.first;
        if (dispatch_next_send(client, operation, now_ns, send))
            return true;
        client->ready.first = operation->ready_next;
        if (!client->ready.first)
            client->ready.last = NULL;
        operation->is_ready = false;
    }
    const bool has_request = watches_next_send(client, now_ns, send);
    client->counters.messages_sent += has_request;
    return has_request;
}

bool client_next_done(struct client *client, struct client_done *done)
{
    struct operation *operation = client->done.first;
    if (!operation)
        return false;
    client->done.first = operation->done_next;
    if (!client->done.first)
        client->done.last = NULL;
    struct client_done *outcome = &operation->outcome;
    *done = *outcome;
    outcome->piece_count = 0;
    outcome->page = outcome->more_after = outcome->current = outcome->pending = (struct slice){0};
    if (operation == client->trailing) {
        client->has_told_trailing = true;
        client->inflight_count--;
    } else {
        give_slot(client, operation);
    }
    return true;
}

bool client_has_done(const struct client *client)
{
    return client->done.first != NULL || client->watches.news.count > 0;
}

uint64_t client_generation(const struct client *client)
{
    return client->generation;
}

const struct cluster *client_cluster(const struct client *client)
{
    return client->cluster;
}

bool client_reconfigure_progress(const struct client *client, uint64_t id, struct reconfigure_progress *progress)
{
    const struct operation *operation = find(client, id);
    if (!operation || operation->state != OP_RECONFIGURING)
        return false;
    reconfigure_progress(operation, progress);
    return true;
}

void client_reconfigure_propose(struct client *client, uint64_t now_ns, uint64_t id)
{
    struct operation *operation = find(client, id);
    if (operation && operation->state == OP_RECONFIGURING)
        reconfigure_propose(client, operation, now_ns);
}

const struct client_counters *client_counters(const struct client *client)
{
    return &client->counters;
}

void client_check(const struct client *client)
{
    timer_heap_check(&client->timers);
    uint32_t in_use = 0;
    for (uint32_t i = 0; i < client->slot_count; i++) {
        const struct operation *operation = client->operations[i];
        in_use += operation->state != OP_FREE && operation != client->search.lookup;
        const bool is_timed = operation->state != OP_FREE && operation->state != OP_ENDED;
        CHECK((operation->timer_place != 0) == is_timed);
        if (operation->state == OP_DECIDING)
            decision_check(operation);
    }
    CHECK(in_use == client->inflight_count + (client->trailing && client->has_told_trailing)); /* I12 */
}
