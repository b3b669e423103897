#include "sim/heartbeats.h"

#include "sim/inside.h"

#include <string.h>

static struct sim_heartbeat *state_of(struct sim *sim, uint32_t host_index)
{
    return &sim->hosts[host_index].heartbeat;
}

/* The disk that the host's fence works on. */
static struct store_txn *begin(struct sim *sim, uint32_t host_index, enum store_mode mode)
{
    const struct sim_host *host = &sim->hosts[host_index];
    struct store_txn *txn;
    CHECK(store_begin(host->heartbeat.copy_life ? host->heartbeat.copy : host->store, mode, &txn) == AREG_OK);
    return txn;
}

/* ---------------------------------------------------------------- messages */

/* They take the path of the agent's packets, but no link. A restart of either end drops them, like a connection. */
static void send_packet(struct sim *sim, uint32_t asker_index, uint32_t answerer_index, uint32_t contact_index,
                        bool is_request)
{
    const struct transit like = {
        .client_index = agent_of_host(sim, asker_index),
        .client_life = state_of(sim, asker_index)->life,
        .host_index = answerer_index,
        .connection = state_of(sim, answerer_index)->life,
        .to_host = is_request,
        .is_of_fence = true,
        .contact_index = contact_index,
        .exposes = is_request ? numbers_expose(sim, asker_index, answerer_index)
                              : numbers_expose(sim, answerer_index, asker_index),
    };
    network_flush(sim, sim->fence_writer, &like);
}

static bool is_listening(struct sim *sim, uint32_t host_index)
{
    return host_is_up(sim, host_index) || state_of(sim, host_index)->fence;
}

/* PROCESS_NONE: no host has its address. */
static uint32_t host_of_contact(const struct sim *sim, const struct contact *contact)
{
    return addresses_find_host(sim, moved_address(&sim->moved, &contact->id, contact->address));
}

/* A connection has the number of the other host's life. */
static void connect_to(struct sim *sim, struct contact *contact, bool is_renewed)
{
    const uint32_t to_index = host_of_contact(sim, contact);
    const unsigned connection =
        to_index != PROCESS_NONE && is_listening(sim, to_index) ? state_of(sim, to_index)->life : 0;
    const struct proof proof = connection ? allow_lists_proof(sim, to_index) : (struct proof){0};
    if (is_renewed || contact->connection != connection)
        heartbeat_note_connection(contact, connection ? &proof : NULL);
    contact->connection = connection;
}

static void send_beats(struct sim *sim, uint32_t host_index)
{
    static struct beat beat;
    struct heartbeat *heartbeat = state_of(sim, host_index)->engine;
    FOR_EACH_CONTACT (contact, &heartbeat->contacts)
        if (contact->address[0])
            connect_to(sim, contact, false);
    while (heartbeat_next_beat(heartbeat, host_now(sim, host_index), &beat)) {
        if (beat.request_count == 0)
            connect_to(sim, beat.contact, true);
        if (beat.request_count > 0 && beat.contact->fence.is_member) {
            struct store_txn *txn = begin(sim, host_index, STORE_READ);
            numbers_watch_greeting(sim, host_index, txn, beat.requests[0].hello.numbers);
            store_abort(txn);
        }
        if (host_of_contact(sim, beat.contact) == PROCESS_NONE)
            continue;
        for (unsigned i = 0; i < beat.request_count; i++)
            CHECK(packet_add_request(sim->fence_writer, &beat.requests[i]) == AREG_OK);
        send_packet(sim, host_index, host_of_contact(sim, beat.contact),
                    (uint32_t)(beat.contact - heartbeat->contacts.at), true);
    }
}

/* ---------------------------------------------------------------- turns */

/* A copy stores no numbers of others, since the host's real disk would lack them later. */
static void commit_copy(struct sim *sim, uint32_t host_index, bool is_numbered)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    struct store_txn *txn = begin(sim, host_index, STORE_WRITE);
    if (is_numbered)
        fence_note_write(state->fence, &(struct request){.kind = MESSAGE_PUT_DATA}, &(struct reply){0});
    CHECK(heartbeat_record(state->engine, host_now(sim, host_index), txn, false) == AREG_OK);
    CHECK(store_commit(txn) == AREG_OK);
    heartbeat_end_txn(state->engine, host_now(sim, host_index), true);
    state->has_forked |= is_numbered;
    state->has_stored_verdict = fence_state(state->fence) == FENCE_WENT_BACK;
}

static void wake_at(struct sim *sim, uint32_t host_index, uint64_t wake_ns)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    if (wake_ns >= state->wake_ns)
        return;
    state->wake_ns = wake_ns > sim->now_ns ? wake_ns : sim->now_ns;
    sim_push(sim, wake_ns, (struct event){.kind = EVENT_FENCE_WAKE, .a = host_index, .b = ++state->timer_count});
}

static void schedule(struct sim *sim, uint32_t host_index)
{
    const struct sim_host *host = &sim->hosts[host_index];
    wake_at(sim, host_index, clock_global(&host->clock, heartbeat_wake_ns(host->heartbeat.engine)));
}

void heartbeats_take_turn(struct sim *sim, uint32_t host_index)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    const uint64_t now_ns = host_now(sim, host_index);
    heartbeat_tick(state->engine, now_ns);
    send_beats(sim, host_index);
    allow_lists_watch(sim, host_index);
    numbers_watch_fence(sim, host_index);
    const bool stores = heartbeat_take_commit(state->engine, now_ns);
    const bool begins_serving = state->serving_ns == 0 && fence_state(state->fence) == FENCE_NONE;
    if (begins_serving)
        state->serving_ns = sim->now_ns;
    if (stores && state->copy_life)
        commit_copy(sim, host_index, false);
    schedule(sim, host_index);
    if (state->copy_life)
        return;
    state->wants_commit |= stores;
    if (begins_serving || state->has_lost_note) {
        state->has_lost_note = false;
        agent_load(sim, host_index);
    }
    host_wake(sim, host_index);
}

void heartbeats_wake(struct sim *sim, uint32_t host_index, uint32_t timer)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    if (!state->fence || state->timer_count != timer)
        return;
    state->wake_ns = UINT64_MAX;
    if (!state->copy_life)
        numbers_watch_telling(sim, host_index, false);
    else if (fence_state(state->fence) == FENCE_NONE)
        for (uint64_t count = draw_scale(sim, 1, 64); count > 0; count--) /* to overtake what it has lost */
            commit_copy(sim, host_index, true);
    heartbeats_take_turn(sim, host_index);
}

/* A copy has no replica and no allow-list. */
static void answer(struct sim *sim, uint32_t host_index, const struct request *request)
{
    static struct reply reply;
    const struct sim_host *host = &sim->hosts[host_index];
    struct heartbeat *heartbeat = host->heartbeat.engine;
    struct store_txn *txn = begin(sim, host_index, STORE_READ);
    reply = (struct reply){.kind = request->kind, .op = request->op};
    if (request->kind == MESSAGE_HELLO && host->replica && sim_has_map(sim)) /* with the numbers of its map */
        CHECK(replica_read(host->replica, txn, request, &reply) == AREG_OK);
    else if (request->kind == MESSAGE_HELLO)
        reply.hello = (struct hello_reply){.host = host->id, .incarnation = host->incarnation};
    if (request->kind == MESSAGE_HELLO && host->replica)
        replica_adopt_bounds(host->replica, ROLE_HOST, request->hello.bounds);
    if (request->kind == MESSAGE_HELLO)
        fence_answer(heartbeat->fence, host_now(sim, host_index), ROLE_HOST, request, &reply);
    else if (request->kind == MESSAGE_WRITE_MAP || (request->kind != MESSAGE_HELLO && !host->replica))
        reply.status = REPLY_BUSY;
    else if (request->kind == MESSAGE_ALLOW)
        allow_sync_answer(heartbeat->allow, host_now(sim, host_index), &(struct public_key){{0}}, request, &reply);
    else
        CHECK(replica_read(host->replica, txn, request, &reply) == AREG_OK);
    CHECK(packet_add_reply(sim->fence_writer, &reply) == AREG_OK);
    slice_unref(&reply.payload);
    store_abort(txn);
    if (request->kind == MESSAGE_WRITE_MAP && host->replica) /* The sender learns the outcome from the next greeting. */
        host_queue_note(sim, host_index, request);
}

/* The contact that a reply is for; NULL: it is gone. A moved host may be two contacts, with its old and new address. */
static struct contact *contact_of(struct sim *sim, uint32_t asker_index, const struct transit *transit)
{
    struct contact *contact = &state_of(sim, asker_index)->engine->contacts.at[transit->contact_index];
    return host_of_contact(sim, contact) == transit->host_index ? contact : NULL;
}

/* Returns whether the packet was intact, and had a greeting or its reply for the fence. */
static bool take_packet(struct sim *sim, const struct transit *transit, uint32_t asker_index)
{
    static struct reply reply;
    struct packet packet = {.header = transit->header, .payload_count = transit->payload_count};
    struct packet_reader reader;
    struct request request;
    uint32_t version;
    memcpy(packet.payloads, transit->payloads, transit->payload_count * sizeof *transit->payloads);
    if (packet_open(&reader, &packet, &version) != AREG_OK)
        return false;
    bool has_numbers = false;
    while (transit->to_host && packet_next_request(&reader, &request) == AREG_OK) {
        has_numbers |= request.kind == MESSAGE_HELLO && request.hello.numbers.bytes > 0;
        answer(sim, transit->host_index, &request);
    }
    send_packet(sim, asker_index, transit->host_index, transit->contact_index, false);
    struct sim_heartbeat *asker = state_of(sim, asker_index);
    struct contact *contact = transit->to_host ? NULL : contact_of(sim, asker_index, transit);
    while (contact && packet_next_reply(&reader, &reply) == AREG_OK) {
        has_numbers |= reply.kind == MESSAGE_HELLO && contact->fence.is_member;
        if (heartbeat_receive(asker->engine, host_now(sim, asker_index), contact, &reply, &request) &&
            !asker->copy_life)
            host_note(sim, asker_index, &request);
    }
    return has_numbers;
}

/* A turn visits all contacts. With more than these, one turn follows several packets, as in a busy thread. */
enum { FEW_CONTACTS = 32 };

void heartbeats_deliver(struct sim *sim, struct transit *transit)
{
    const uint32_t asker_index = agent_host(sim, transit->client_index);
    const uint32_t to_index = transit->to_host ? transit->host_index : asker_index;
    const uint32_t from_index = transit->to_host ? asker_index : transit->host_index;
    struct sim_heartbeat *state = state_of(sim, to_index);
    const bool is_connected = state_of(sim, asker_index)->life == transit->client_life &&
                              state_of(sim, transit->host_index)->life == transit->connection &&
                              is_listening(sim, to_index);
    const bool exposes = transit->exposes;
    const bool has_numbers = is_connected && take_packet(sim, transit, asker_index);
    transit_free(transit);
    if (!is_connected || !state->fence)
        return;
    if (has_numbers)
        host_set_add(&state->answered, from_index);
    if (has_numbers && exposes && fence_state(state->fence) != FENCE_WENT_BACK)
        broken(sim, "fence", "the old copy of %s has heard from %s, which knows a later commit, and is not fenced",
               sim->hosts[to_index].id.text, sim->hosts[from_index].id.text);
    if (state->engine->contacts.count <= FEW_CONTACTS)
        heartbeats_take_turn(sim, to_index);
    else
        wake_at(sim, to_index, sim->now_ns + MS);
}

/* ---------------------------------------------------------------- requests and commits */

bool heartbeats_serves(const struct sim *sim, uint32_t host_index)
{
    const struct fence *fence = sim->hosts[host_index].heartbeat.fence;
    return !fence || fence_state(fence) == FENCE_NONE;
}

bool heartbeats_is_fenced(const struct sim *sim, uint32_t host_index)
{
    const struct fence *fence = sim->hosts[host_index].heartbeat.fence;
    return fence && fence_state(fence) == FENCE_WENT_BACK;
}

bool heartbeats_intercept(struct sim *sim, const struct sim_caller *from, const struct request *request)
{
    const struct fence *fence = state_of(sim, from->host_index)->fence;
    if (!fence || fence_admits(fence, request))
        return false;
    const struct reply reply = fence_refusal(fence_state(fence), request);
    if (fence_state(fence) == FENCE_WENT_BACK)
        losses_watch_fenced(sim, from->host_index, request);
    if (request->kind != MESSAGE_CONFIRM)
        connection_answer(sim, from, &reply);
    return true;
}

void heartbeats_take_roll_call(struct sim *sim, uint32_t host_index, struct store_txn *txn,
                               const struct request *request, struct reply *reply)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    if (!state->engine)
        return;
    heartbeat_take_roll_call(state->engine, host_now(sim, host_index), txn, request, reply);
    if (reply->status == REPLY_OK)
        numbers_note_roll_call(sim, host_index, request);
    heartbeats_wake_now(sim, host_index);
}

void heartbeats_wake_now(struct sim *sim, uint32_t host_index)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    state->wake_ns = sim->now_ns;
    sim_push(sim, sim->now_ns, (struct event){.kind = EVENT_FENCE_WAKE, .a = host_index, .b = ++state->timer_count});
}

bool heartbeats_admits_note(struct sim *sim, uint32_t host_index, const struct request *note)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    const bool admits = !state->fence || fence_admits(state->fence, note);
    state->has_lost_note |= !admits;
    return admits;
}

void heartbeats_note_write(struct sim *sim, uint32_t host_index, const struct request *request, struct reply *reply)
{
    struct fence *fence = state_of(sim, host_index)->fence;
    if (!fence)
        return;
    fence_note_write(fence, request, reply);
    if (reply->late_slot != 0)
        numbers_watch_late_join(sim, host_index, request);
    const bool is_vote = request->kind == MESSAGE_PREPARE || request->kind == MESSAGE_ACCEPT;
    if (is_vote && reply->status == REPLY_OK && reply->consensus.is_granted)
        numbers_watch_vote(sim, host_index, request);
}

void heartbeats_record(struct sim *sim, uint32_t host_index)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    state->wants_commit = false;
    if (state->fence)
        CHECK(heartbeat_record(state->engine, host_now(sim, host_index), sim->hosts[host_index].txn, true) == AREG_OK);
}

void heartbeats_settle(struct sim *sim, uint32_t host_index, bool is_committed)
{
    struct heartbeat *heartbeat = state_of(sim, host_index)->engine;
    if (!heartbeat)
        return;
    heartbeat_end_txn(heartbeat, host_now(sim, host_index), is_committed);
    if (heartbeat->configs != sim->hosts[host_index].snapshot)
        heartbeat_set_configs(heartbeat, sim->hosts[host_index].snapshot);
    if (is_committed)
        numbers_watch_telling(sim, host_index, true);
    schedule(sim, host_index);
}

/* ---------------------------------------------------------------- starting and stopping */

static void start_fence(struct sim *sim, uint32_t host_index, bool is_new)
{
    struct sim_host *host = &sim->hosts[host_index];
    struct sim_heartbeat *state = &host->heartbeat;
    struct heartbeat_options options = {
        .fence = {.self = {host->id, host->incarnation},
                  .cluster = sim->cluster.digest,
                  .run = state->life,
                  .is_new = is_new},
        .cluster = &sim->cluster,
        .configs = config_snapshot_ref(host->snapshot),
        .bounds = host->replica ? replica_bounds(host->replica) : (struct slice){0},
    };
    struct store_txn *txn = begin(sim, host_index, STORE_READ);
    if (state->copy_life) {
        const struct config_source source = {.txn = txn, .self = &host->id, .map = map_of_genesis(&sim->cluster)};
        CHECK(source.map && config_snapshot_load(&options.configs, &source) == AREG_OK);
        map_unref(source.map);
    } else if (sim->allow_lists.file) {
        CHECK(allow_sync_load(&options.stored, txn) == AREG_OK);
        CHECK(allow_merge(&options.list, options.stored, sim->allow_lists.file) == AREG_OK);
    }
    CHECK(heartbeat_create(&state->engine, &options, txn, host_now(sim, host_index)) == AREG_OK);
    state->fence = state->engine->fence;
    config_snapshot_unref(options.configs);
    allow_unref(options.stored);
    allow_unref(options.list);
    numbers_watch_start(sim, host_index, txn, is_new);
    store_abort(txn);
    numbers_watch_fence(sim, host_index);
    state->wake_ns = UINT64_MAX;
    schedule(sim, host_index);
}

/* In a run without heartbeats, a host that starts and those that are up get each other's bounds at once. */
static void exchange_bounds(struct sim *sim, uint32_t host_index)
{
    struct replica *own = sim->hosts[host_index].replica;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (!host_is_up(sim, i))
            continue;
        replica_adopt_bounds(sim->hosts[i].replica, ROLE_HOST, replica_bounds(own));
        replica_adopt_bounds(own, ROLE_HOST, replica_bounds(sim->hosts[i].replica));
    }
}

void heartbeats_start(struct sim *sim, uint32_t host_index)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    if (!fault_is_on(sim, FAULT_RESTORE) && !sim_has_map(sim)) {
        exchange_bounds(sim, host_index);
        return;
    }
    state->life++;
    start_fence(sim, host_index, !state->has_run);
    state->has_run = true;
}

void heartbeats_stop(struct sim *sim, uint32_t host_index)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    heartbeat_destroy(state->engine);
    state->engine = NULL;
    state->fence = NULL;
    state->serving_ns = state->probe_count = 0;
    state->wants_commit = false;
}

/* ---------------------------------------------------------------- copies */

static void drop_copy(struct sim_heartbeat *state)
{
    if (state->copy)
        store_close(state->copy);
    state->copy = NULL;
    state->copy_life = 0;
    state->has_forked = state->has_stored_verdict = false;
}

void heartbeats_drop_disk(struct sim *sim, uint32_t host_index)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    heartbeats_stop(sim, host_index);
    drop_copy(state);
    state->has_run = false;
}

/* No host has the copy's address, so the copy only asks. Its replies are dropped. */
static void greet_as(struct sim *sim, uint32_t host_index, struct heartbeat *copy)
{
    static struct reply reply;
    FOR_EACH_CONTACT (contact, &copy->contacts) {
        const uint32_t other = contact->fence.is_member ? host_of_contact(sim, contact) : PROCESS_NONE;
        if (other == PROCESS_NONE || !state_of(sim, other)->fence || state_of(sim, other)->copy_life)
            continue;
        struct request hello = {.kind = MESSAGE_HELLO, .op = 1};
        fence_greet(copy->fence, contact, &hello);
        fence_answer(state_of(sim, other)->fence, host_now(sim, other), ROLE_HOST, &hello, &reply);
        host_set_add(&state_of(sim, other)->answered, host_index);
        heartbeats_take_turn(sim, other);
    }
}

static void try_out(struct sim *sim, uint32_t host_index)
{
    const struct sim_host *host = &sim->hosts[host_index];
    const struct heartbeat_options options = {
        .fence = {.self = {host->id, host->incarnation},
                  .cluster = sim->cluster.digest,
                  .run = UINT64_MAX - sim->now_ns},
        .cluster = &sim->cluster,
        .configs = host->snapshot,
    };
    struct store *store;
    struct store_txn *txn;
    struct heartbeat *copy;
    if (!host_is_up(sim, host_index) || !host->heartbeat.fence)
        return;
    CHECK(store_memory_copy(&store, host->store) == AREG_OK);
    CHECK(store_begin(store, STORE_READ, &txn) == AREG_OK);
    CHECK(heartbeat_create(&copy, &options, txn, sim->now_ns) == AREG_OK);
    store_abort(txn);
    for (unsigned i = 0; i < 8; i++) { /* to get ahead of the original */
        CHECK(store_begin(store, STORE_WRITE, &txn) == AREG_OK);
        fence_note_write(copy->fence, &(struct request){.kind = MESSAGE_PUT_DATA}, &(struct reply){0});
        CHECK(heartbeat_record(copy, sim->now_ns, txn, false) == AREG_OK);
        CHECK(store_commit(txn) == AREG_OK);
        heartbeat_end_txn(copy, sim->now_ns, true);
    }
    greet_as(sim, host_index, copy);
    heartbeat_destroy(copy);
    store_close(store);
}

void heartbeats_copy_disk(struct sim *sim, uint32_t host_index)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    struct store_txn *txn;
    if (state->copy_life)
        return;
    drop_copy(state);
    CHECK(store_memory_copy(&state->copy, sim->hosts[host_index].store) == AREG_OK);
    CHECK(store_begin(state->copy, STORE_READ, &txn) == AREG_OK);
    state->copy_count = numbers_own_count(txn);
    store_abort(txn);
    try_out(sim, host_index);
}

void heartbeats_start_copy(struct sim *sim, uint32_t host_index)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    CHECK(state->copy && !host_is_up(sim, host_index));
    heartbeats_stop(sim, host_index);
    state->life++;
    state->copy_life = state->copy_life ? state->copy_life : state->life;
    start_fence(sim, host_index, false);
}

/* After commits of the copy, it is the real disk that lacks some. The admin accepts it. */
void heartbeats_end_copy(struct sim *sim, uint32_t host_index)
{
    struct sim_heartbeat *state = state_of(sim, host_index);
    const bool has_forked = state->has_forked;
    if (!state->copy_life)
        return;
    sim->report->copies.fenced += fence_state(state->fence) == FENCE_WENT_BACK;
    sim->report->copies.unnoticed += fence_state(state->fence) == FENCE_NONE;
    heartbeats_stop(sim, host_index);
    drop_copy(state);
    if (has_forked)
        CHECK(!heartbeats_accept_disk(sim, host_index));
}

void heartbeats_restore_disk(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    struct store *disk = host->store;
    CHECK(host->heartbeat.copy && !host->heartbeat.copy_life && !host_is_up(sim, host_index));
    host->store = host->heartbeat.copy;
    host->heartbeat.copy = disk;
    drop_copy(&host->heartbeat);
}

bool heartbeats_accept_disk(struct sim *sim, uint32_t host_index)
{
    bool was_fenced;
    struct store_txn *txn = begin(sim, host_index, STORE_WRITE);
    CHECK(fence_accept(txn, sim->now_ns / US, &was_fenced) == AREG_OK);
    CHECK(store_commit(txn) == AREG_OK);
    return was_fenced;
}
