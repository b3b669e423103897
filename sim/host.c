/*
 * A simulated host: its process, its disk, and the driver for its replica. Like aregd, it answers read-only requests
 * from committed state (reads.c), batches mutating requests, and replies to them after the commit.
 */
#include "sim/inside.h"

#include "core/cluster/grant_limits.h"
#include "server/replica/note.h"
#include "sim/reads.h"
#include "sim/subjects/watch_hosts.h"

#include <stdlib.h>
#include <string.h>

bool host_is_up(const struct sim *sim, uint32_t host_index)
{
    return sim->hosts[host_index].replica != NULL;
}

bool host_is_well(const struct sim *sim, uint32_t host_index)
{
    return host_is_up(sim, host_index) && !sim->hosts[host_index].is_lost;
}

const char *host_name(const struct sim *sim, uint32_t host_index)
{
    return sim->hosts[host_index].id.text;
}

uint32_t host_of_id(const struct sim *sim, const struct host_id *id)
{
    const uint32_t host_index = (uint32_t)strtoul(id->text + 1, NULL, 10) - 1;
    CHECK(host_index < sim->host_count && host_id_equal(&sim->hosts[host_index].id, id));
    return host_index;
}

uint64_t host_now(const struct sim *sim, uint32_t host_index)
{
    return clock_local(&sim->hosts[host_index].clock, sim->now_ns);
}

uint64_t host_wall_s(const struct sim *sim, uint32_t host_index)
{
    return 1 + host_now(sim, host_index) / SECOND + sim->hosts[host_index].date_s;
}

struct store_txn *host_begin(const struct sim_host *host, enum store_mode mode)
{
    struct store_txn *txn;
    CHECK(store_begin(host->store, mode, &txn) == AREG_OK);
    return txn;
}

struct store_stats host_stats(const struct sim_host *host)
{
    struct store_txn *txn = host_begin(host, STORE_READ);
    struct store_stats stats;
    CHECK(store_stats_get(txn, &stats) == AREG_OK);
    store_abort(txn);
    return stats;
}

static void publish_configs(struct sim_host *host)
{
    struct config_snapshot *earlier = host->snapshot;
    struct store_txn *txn = host_begin(host, STORE_READ);
    CHECK(replica_snapshot(host->replica, txn, &host->snapshot) == AREG_OK);
    store_abort(txn);
    config_snapshot_unref(earlier);
}

bool host_record(struct sim *sim, uint32_t host_index, uint32_t number, struct slice key, struct stored_register *found)
{
    struct store_txn *txn = host_begin(&sim->hosts[host_index], STORE_READ);
    uint32_t slot;
    enum areg_error error = store_config_find(txn, sim->configs[number]->config.id, &slot);
    if (error == AREG_OK)
        error = store_register_get(txn, slot, key, found);
    CHECK(error == AREG_OK || error == AREG_ENOTFOUND || error == AREG_ECORRUPT);
    store_abort(txn);
    return error == AREG_OK;
}

bool host_register(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index,
                   struct stored_register *found)
{
    const struct sim_key *key = &sim->keys[key_index];
    return host_record(sim, host_index, number, slice_borrow(key->text, key->text_bytes), found);
}

enum areg_error host_fragment(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index, struct tag tag)
{
    static struct stored_register found;
    const struct sim_host *host = &sim->hosts[host_index];
    enum areg_error error = AREG_ENOTFOUND;
    if (!host_register(sim, host_index, number, key_index, &found))
        return error;
    struct store_txn *txn = host_begin(host, STORE_READ);
    for (uint32_t i = 0; i < found.entry_count; i++)
        if (tag_equal(found.entries[i].entry.tag, tag))
            error = store_fragment_verify(txn, &found.entries[i]);
    store_abort(txn);
    return error;
}

static bool is_key(const struct sim *sim, uint32_t index, struct slice key)
{
    return index < sim->key_count && slice_equal(key, slice_borrow(sim->keys[index].text, sim->keys[index].text_bytes));
}

uint32_t host_key_index(const struct sim *sim, struct slice key)
{
    /* Fast path: most keys are a letter followed by their index. */
    uint32_t number = 0;
    for (size_t i = 1; i < key.bytes && number < SIM_KEY_MAX; i++)
        number = 10 * number + key.at[i] - '0';
    if (is_key(sim, number, key))
        return number;
    for (uint32_t i = 0; i < sim->key_count; i++)
        if (is_key(sim, i, key))
            return i;
    return UINT32_MAX;
}

/* ---------------------------------------------------------------- jobs */

static void jobs_free(struct host_job *job)
{
    while (job) {
        struct host_job *next = job->next;
        slice_unref(&job->header);
        slice_unref(&job->replies);
        for (unsigned i = 0; i < job->item_count; i++)
            slice_unref(&job->items[i].request.payload);
        free(job);
        job = next;
    }
}

static struct host_job *job_create(const struct request *requests, unsigned count, uint64_t now_ns)
{
    struct host_job *job = malloc(sizeof *job + count * sizeof job->items[0]);
    CHECK(job != NULL);
    *job = (struct host_job){.queued.arrived_ns = now_ns, .caller.client_index = PROCESS_NONE, .item_count = count};
    for (unsigned i = 0; i < count; i++) {
        job->items[i] = (struct host_job_item){.request = requests[i]};
        slice_ref(requests[i].payload);
        queued_write_count(&job->queued, &requests[i]);
    }
    return job;
}

void host_queue_note(struct sim *sim, uint32_t host_index, const struct request *note)
{
    struct host_job *job = job_create(note, 1, host_now(sim, host_index));
    CHECK(note_copy(&job->items[0].request, &job->header, note) == AREG_OK);
    write_queue_add(&sim->hosts[host_index].jobs, &job->queued);
}

void host_note(struct sim *sim, uint32_t host_index, const struct request *note)
{
    host_queue_note(sim, host_index, note);
    host_wake(sim, host_index);
}

static void drop_jobs(struct sim_host *host)
{
    struct write_batch all = {.message_count_max = UINT32_MAX, .bytes_max = UINT64_MAX};
    jobs_free(host->batch);
    for (struct queued_write *job; (job = write_queue_take(&host->jobs, &all, UINT64_MAX));)
        jobs_free((struct host_job *)job);
    host->batch = NULL;
    host->jobs = (struct write_queue){0};
}

/* ---------------------------------------------------------------- replies */

static bool answer_held(struct sim *sim, const struct request *request, const struct sim_caller *to)
{
    const struct grant *grant = &sim->clients[to->client_index].access.grant;
    if (!replica_is_held(sim->hosts[to->host_index].replica, host_now(sim, to->host_index), grant, request))
        return false;
    if (request->kind == MESSAGE_GET_DATA && grant_limits(grant).has_no_holds)
        broken(sim, "access", "the read of a key without holds waits for one");
    const struct reply reply = reply_for(request, REPLY_HELD);
    connection_answer(sim, to, &reply);
    return true;
}

/* False: the request is for the writer. */
static bool answer_claim(struct sim *sim, const struct request *request, const struct sim_caller *to)
{
    if (request->kind != MESSAGE_CLAIM)
        return false;
    const struct sim_host *host = &sim->hosts[to->host_index];
    struct reply reply;
    struct store_txn *txn = host_begin(host, STORE_READ);
    const bool is_answered = replica_claim(host->replica, txn, request, &reply);
    replica_check(host->replica);
    if (is_answered) {
        watch_told(sim, to->host_index, watch_answer(sim, to->host_index, txn, request, &reply));
        decisions_claimed_at_once(sim, to->host_index, request, &reply);
        connection_answer(sim, to, &reply);
    }
    store_abort(txn);
    return is_answered;
}

/* Keep the replies in `reply_writer` until the job's commit. */
static void keep_replies(struct sim *sim, struct host_job *job)
{
    slice_unref(&job->replies);
    if (packet_message_count(sim->reply_writer) == 0)
        return;
    struct packet packet;
    packet_take(sim->reply_writer, &packet);
    CHECK(packet.payload_count == 0);
    job->replies = packet.header;
}

static void watch_reply(struct sim *sim, uint32_t host_index, const struct host_job_item *item)
{
    const struct request *request = &item->request;
    const uint32_t key_index = message_has_key(request->kind) ? host_key_index(sim, request->key) : UINT32_MAX;
    const uint32_t number = sequence_find(sim, request->config);
    const bool is_adopted = request->kind == MESSAGE_ADOPT && item->is_granted;
    if ((message_is_put(request->kind) || is_adopted) && item->status == REPLY_OK) {
        const struct entry *entry = is_adopted ? &request->adopt.entry : &request->put_data.entry;
        watch_put_reply(sim, host_index, number, key_index, accepted_tag_of(entry, item->handoffs));
        ledger_stored(sim, host_index, number, request->key, entry, item->handoffs);
    }
    if (message_is_put(request->kind) && item->status == REPLY_OK && maps_is_register(request))
        maps_stored(sim, host_index, number, &request->put_data.entry);
    if (request->kind == MESSAGE_CLAIM && item->status == REPLY_OK)
        decisions_promised(sim, host_index, request, item->promised);
    watch_config_reply(sim, host_index, item);
}

static void send_replies(struct sim *sim, const struct host_job *job)
{
    static struct reply reply;
    const struct packet packet = {.header = job->replies};
    struct packet_reader reader;
    uint32_t version;
    CHECK(packet_open(&reader, &packet, &version) == AREG_OK);
    while (packet_next_reply(&reader, &reply) == AREG_OK)
        connection_answer(sim, &job->caller, &reply);
}

static void release_replies(struct sim *sim, uint32_t host_index, struct host_job *jobs)
{
    for (struct host_job *job = jobs; job; job = job->next) {
        for (unsigned i = 0; i < job->item_count; i++)
            watch_reply(sim, host_index, &job->items[i]);
        if (job->replies.bytes > 0)
            send_replies(sim, job);
        slice_unref(&job->replies);
        if (job->caller.client_index == PROCESS_NONE || job->is_answered)
            continue;
        job->is_answered = true;
        connection_end_work(sim, &job->caller, job->turn, job->item_count);
        connection_send_replies(sim, &job->caller);
    }
}

/* ---------------------------------------------------------------- the writer */

/* Record the parts of a reply that are checked when it is sent. */
static void note_reply(struct sim *sim, uint32_t host_index, struct host_job_item *item, const struct reply *reply)
{
    const enum message_kind kind = item->request.kind;
    item->status = reply->status;
    item->is_granted = false;
    item->handoffs = reply->status == REPLY_OK && message_is_put(kind) ? reply->handoffs : (struct voters){0};
    if (reply->status == REPLY_OK && kind == MESSAGE_ADOPT)
        item->handoffs = reply->adopt.handoffs;
    sim->report->direct_taken_count += kind == MESSAGE_DIRECT_PUT && reply->status == REPLY_OK;
    sim->report->direct_declined_count += kind == MESSAGE_DIRECT_PUT && reply->status != REPLY_OK;
    item->needs_flush = replica_needs_durability(&item->request, reply);
    watch_touch(sim, host_index, &item->request);
    const uint32_t key_index = message_has_key(kind) ? host_key_index(sim, item->request.key) : UINT32_MAX;
    if (key_index != UINT32_MAX)
        sim->hosts[host_index].touched[key_index / 64] |= UINT64_C(1) << key_index % 64;
    if (reply->status == REPLY_OK && (kind == MESSAGE_PREPARE || kind == MESSAGE_ACCEPT))
        item->is_granted = reply->consensus.is_granted;
    else if (reply->status == REPLY_OK && kind == MESSAGE_ADOPT)
        item->is_granted = reply->adopt.is_adopted;
    else if (reply->status == REPLY_OK && kind == MESSAGE_FINALIZE)
        item->is_granted = reply->run == 0;
    else if (reply->status == REPLY_OK && kind == MESSAGE_CLAIM)
        item->promised = reply->data.promised;
    item->was_dropped = map_has_dropped(sim->hosts[host_index].snapshot->map, item->request.shard);
    item->told = watch_answer(sim, host_index, sim->hosts[host_index].txn, &item->request, reply);
}

/* A full host must take a fragment that is no larger than one of the register's. */
static void watch_refusal(struct sim *sim, const struct sim_host *host, const struct request *request)
{
    uint32_t slot;
    struct stored_register held;
    if ((!message_is_put(request->kind) && request->kind != MESSAGE_CLAIM) ||
        (message_is_put(request->kind) && request->put_data.handoffs.lacks_own) ||
        store_config_find(host->txn, request->config, &slot) != AREG_OK ||
        store_register_get(host->txn, slot, request->key, &held) != AREG_OK)
        return;
    const size_t bytes = request->kind == MESSAGE_CLAIM ? request->claim.needed_bytes - 1 : request->payload.bytes;
    for (unsigned i = 0; i < held.entry_count; i++)
        if (bytes <= held.entries[i].fragment_bytes)
            broken(sim, "room", "host %s refused a fragment of %zu bytes that needs no more space", host->id.text,
                   bytes);
}

/* An adoption counts like a put, so its fragment must be intact. Bits rot only between transactions. */
static void watch_adoption(struct sim *sim, const struct sim_host *host, const struct request *request)
{
    uint32_t slot;
    struct stored_register held;
    if (store_config_find(host->txn, request->config, &slot) != AREG_OK ||
        store_register_get(host->txn, slot, request->key, &held) != AREG_OK)
        return;
    for (unsigned i = 0; i < held.entry_count; i++)
        if (tag_equal(held.entries[i].entry.tag, request->adopt.entry.tag) &&
            store_fragment_verify(host->txn, &held.entries[i]) != AREG_OK)
            broken(sim, "I8", "host %s adopted a damaged fragment", host->id.text);
}

static enum areg_error handle_job(struct sim *sim, uint32_t host_index, struct host_job *job)
{
    struct sim_host *host = &sim->hosts[host_index];
    for (unsigned i = 0; i < job->item_count; i++) {
        struct reply reply;
        bool has_reply;
        if (job->caller.client_index == PROCESS_NONE &&
            !heartbeats_admits_note(sim, host_index, &job->items[i].request)) {
            job->items[i].status = REPLY_BUSY;
            job->items[i].told = CONFIG_NONE;
            job->items[i].needs_flush = false;
            continue;
        }
        const struct promise_state before = decisions_state(sim, host_index, &job->items[i].request);
        const enum areg_error error = replica_write(host->replica, host->txn, host_now(sim, host_index),
                                                    &job->items[i].request, &reply, &has_reply);
        replica_check(host->replica);
        if (error != AREG_OK)
            return error;
        if (reply.status == REPLY_FULL)
            watch_refusal(sim, host, &job->items[i].request);
        if (reply.kind == MESSAGE_ADOPT && reply.status == REPLY_OK && reply.adopt.is_adopted)
            watch_adoption(sim, host, &job->items[i].request);
        if (job->caller.client_index != PROCESS_NONE)
            maps_handled(sim, &job->caller, &job->items[i].request, &reply);
        heartbeats_note_write(sim, host_index, &job->items[i].request, &reply);
        note_reply(sim, host_index, &job->items[i], &reply);
        if (job->caller.client_index < sim->options.client_count)
            losses_watch_request(sim, &job->items[i].request);
        losses_watch_reply(sim, &reply);
        decisions_handled(sim, host_index, &job->items[i], before);
        if (job->items[i].request.kind == MESSAGE_FINALIZE && job->items[i].is_granted) {
            losses_watch_finalize(sim, host_index, &job->items[i].request);
            host->finalizer = job->caller.client_index;
            host->finalizer_life = job->caller.client_life;
        }
        if (has_reply && job->caller.client_index != PROCESS_NONE)
            CHECK(packet_add_reply(sim->reply_writer, &reply) == AREG_OK);
    }
    keep_replies(sim, job);
    return AREG_OK;
}

static uint64_t batch_payload_bytes(const struct host_job *job)
{
    uint64_t bytes = 0;
    for (; job; job = job->next)
        bytes += job->queued.bytes;
    return bytes;
}

static uint64_t sweep_ns(const struct sim *sim, uint32_t host_index)
{
    return heartbeats_serves(sim, host_index) ? replica_wake_ns(sim->hosts[host_index].replica) : UINT64_MAX;
}

/* Handle the batch in a fresh transaction, which stays open until the disk is done. */
static void begin_batch(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    if (host->txn)
        return;
    const bool sweeps = sweep_ns(sim, host_index) <= host_now(sim, host_index);
    if (!write_queue_oldest(&host->jobs) && !sweeps && !host->heartbeat.wants_commit)
        return;
    host->batch = batches_take(sim, host_index);
    host->batch_begin_ns = host_now(sim, host_index);
    host->txn = host_begin(host, STORE_WRITE);
    for (struct host_job *job = host->batch; job; job = job->next)
        CHECK(handle_job(sim, host_index, job) == AREG_OK);
    if (sweeps)
        CHECK(replica_tick(host->replica, host->txn, host_now(sim, host_index)) == AREG_OK);
    replica_check(host->replica);
    heartbeats_record(sim, host_index);
    if (PLANTED(PLANT_REPLY_BEFORE_COMMIT))
        release_replies(sim, host_index, host->batch);
    uint64_t delay_ns = draw_between(sim, host->disk_min_ns, host->disk_max_ns) + host->hardware.slow_ns;
    if (sim->capacity.disk_bytes_per_s)
        delay_ns += transfer_ns(batch_payload_bytes(host->batch), sim->capacity.disk_bytes_per_s);
    sim_push(sim, sim->now_ns + delay_ns, (struct event){.kind = EVENT_COMMIT, .a = host_index, .b = host->life});
}

/* The disk had no room: nothing has changed, and every put of the batch is refused. */
static void refuse_batch(struct sim *sim, struct host_job *jobs)
{
    for (struct host_job *job = jobs; job; job = job->next) {
        for (unsigned i = 0; i < job->item_count && job->caller.client_index != PROCESS_NONE; i++) {
            job->items[i].status = REPLY_FULL;
            job->items[i].told = CONFIG_NONE;
            const struct reply refusal = reply_for(&job->items[i].request, REPLY_FULL);
            losses_watch_reply(sim, &refusal);
            if (refusal.kind != MESSAGE_CONFIRM)
                CHECK(packet_add_reply(sim->reply_writer, &refusal) == AREG_OK);
        }
        keep_replies(sim, job);
    }
}

/* Put the tasks' notes back at the front of the queue, because they are never resent. Returns the other jobs. */
static struct host_job *keep_notes(struct sim_host *host, struct host_job *jobs)
{
    struct host_job *notes = NULL; /* the last one first */
    for (struct host_job **link = &jobs, *job; (job = *link);) {
        if (job->caller.client_index != PROCESS_NONE) {
            link = &job->next;
            continue;
        }
        *link = job->next;
        job->next = notes;
        notes = job;
    }
    while (notes) {
        struct host_job *note = notes;
        notes = note->next;
        note->next = NULL;
        write_queue_put_back(&host->jobs, &note->queued);
    }
    return jobs;
}

static enum areg_error batch_commit(struct sim_host *host, struct store_txn *txn, const struct host_job *batch)
{
    bool is_lazy = true;
    for (const struct host_job *job = batch; job; job = job->next)
        for (unsigned i = 0; i < job->item_count; i++)
            is_lazy = is_lazy && (!job->items[i].needs_flush || PLANTED(PLANT_LAZY_PUT));
    const enum areg_error error = is_lazy ? store_commit_lazily(txn) : store_commit(txn);
    host->has_lazy_commit = error == AREG_OK ? is_lazy : host->has_lazy_commit;
    return error;
}

void host_commit(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    struct store_txn *txn = host->txn;
    struct host_job *batch = host->batch;
    host->txn = NULL;
    host->batch = NULL;
    const enum areg_error error = batch_commit(host, txn, batch);
    sim->report->commit_count++;
    if (error == AREG_OK && !host->has_lazy_commit)
        write_queue_note_commit(&host->jobs, batch_payload_bytes(batch),
                                host_now(sim, host_index) - host->batch_begin_ns);
    trace(sim, TRACE_COMMIT, host_index, error, 0, 0);
    replica_settle(host->replica, error == AREG_OK);
    replica_check(host->replica);
    const uint64_t serial = host->snapshot->map->serial;
    const bool has_changed = replica_has_changed_configs(host->replica);
    const bool has_news = has_changed || replica_has_news_for_worker(host->replica);
    if (has_changed)
        publish_configs(host);
    CHECK(error == AREG_OK || error == AREG_EFULL || error == AREG_EIO);
    if (error == AREG_EFULL) {
        refuse_batch(sim, batch);
        batch = keep_notes(host, batch);
    }
    if (error == AREG_OK)
        watch_commit(sim, host_index);
    if (host->snapshot->map->serial != serial)
        maps_watch_copy(sim, host->id.text, host->snapshot->map);
    heartbeats_settle(sim, host_index, error == AREG_OK);
    if (sim->listener)
        sim->listener->on_commit(host_index, sim->listener->arg);
    if (error == AREG_EIO) {
        /* The host stops, because it must not answer from a state that may be lost. */
        host_crash(sim, host_index);
        sim_push(sim, sim->now_ns + draw_between(sim, 1 * MS, 100 * MS),
                 (struct event){.kind = EVENT_REPAIR, .a = FAULT_DISK, .b = host_index});
    }
    if (error != AREG_EIO || PLANTED(PLANT_REPLY_AFTER_LOST_COMMIT))
        release_replies(sim, host_index, batch);
    jobs_free(batch);
    reads_look_again(sim, host_index);
    if (has_news && host_is_up(sim, host_index))
        agent_load(sim, host_index);
    else if (host->tasks && agent_wake_ns(sim, agent_of_host(sim, host_index)) == 0)
        process_drain(sim, agent_of_host(sim, host_index));
    host_wake(sim, host_index);
}

/* ---------------------------------------------------------------- events */

void host_wake(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    if (!host->replica)
        return;
    connection_grant(sim, host_index);
    begin_batch(sim, host_index);
    uint64_t local_ns = u64_min(watch_hosts_answer(sim, host_index), room_wake_ns(host->room));
    if (!host->txn && sweep_ns(sim, host_index) < local_ns)
        local_ns = sweep_ns(sim, host_index);
    if (local_ns == UINT64_MAX)
        return;
    const uint64_t wake_ns = clock_global(&host->clock, local_ns);
    if (wake_ns >= host->wake_ns)
        return;
    host->wake_ns = wake_ns;
    sim_push(sim, wake_ns, (struct event){.kind = EVENT_HOST_WAKE, .a = host_index});
}

/* False: the writer's queue is full, also with the earlier requests of this packet. */
static bool admit_write(struct sim *sim, const struct sim_caller *from, const struct request *request,
                        unsigned earlier_count)
{
    struct sim_host *host = &sim->hosts[from->host_index];
    replica_note_queued(host->replica, request);
    if (host->jobs.message_count + earlier_count < sim->queue_max)
        return true;
    const struct reply busy = reply_for(request, REPLY_BUSY);
    if (request->kind != MESSAGE_CONFIRM)
        connection_answer(sim, from, &busy);
    return false;
}

void host_receive(struct sim *sim, const struct sim_caller *from, struct packet *packet)
{
    struct sim_host *host = &sim->hosts[from->host_index];
    struct packet_reader reader;
    uint32_t version;
    struct request writes[PACKET_MESSAGE_COUNT_MAX];
    unsigned write_count = 0;
    struct request request;
    enum areg_error error =
        connection_hear_request(sim, from, packet) ? packet_open(&reader, packet, &version) : AREG_ENOTFOUND;
    while (error == AREG_OK && (error = packet_next_request(&reader, &request)) == AREG_OK) {
        if (access_intercept(sim, from, &request) || heartbeats_intercept(sim, from, &request) ||
            reports_intercept(sim, from, &request) || answer_held(sim, &request, from))
            continue;
        if (message_is_read_only(request.kind))
            reads_take(sim, from, &request, packet->header);
        else if (!answer_claim(sim, &request, from) && admit_write(sim, from, &request, write_count))
            writes[write_count++] = request;
    }
    if (write_count > 0) {
        struct host_job *job = job_create(writes, write_count, host_now(sim, from->host_index));
        job->caller = *from;
        job->turn = connection_begin_work(sim, from, write_count);
        job->header = slice_ref(packet->header);
        write_queue_add(&host->jobs, &job->queued);
    }
    connection_send_replies(sim, from);
    host_wake(sim, from->host_index);
}

void host_start(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    CHECK(!host->replica);
    heartbeats_end_copy(sim, host_index);
    const struct replica_options options = {.host = host->id,
                                            .incarnation = host->incarnation,
                                            .run = host->life + UINT64_C(1),
                                            .must_register = agent_of_host(sim, host_index) != PROCESS_NONE,
                                            .cluster = &sim->cluster,
                                            /* So few that keys share them. */
                                            .promise_count = 1u << 2 * (sim->options.seed % 4)};
    host->room = room_create(sim->room_bytes);
    CHECK(host->room != NULL);
    struct store_txn *txn = host_begin(host, STORE_WRITE);
    CHECK(replica_create(&host->replica, &options, txn) == AREG_OK);
    CHECK(store_commit(txn) == AREG_OK);
    publish_configs(host);
    host->life++;
    host->started_ns = host_now(sim, host_index);
    host->was_refused = false;
    watch_hosts_start(sim, host_index);
    host->wake_ns = UINT64_MAX;
    trace(sim, TRACE_HOST_UP, host_index, host->life, 0, 0);
    watch_disk(sim, host_index);
    decisions_started(sim, host_index);
    heartbeats_start(sim, host_index);
    for (uint32_t i = 0; i < sim->process_count; i++)
        sim_push(sim, sim->now_ns + draw_between(sim, 10 * US, 5 * MS),
                 (struct event){.kind = EVENT_CONNECTION, .a = i, .b = host_index, .c = 1});
    agent_start(sim, host_index);
    host_wake(sim, host_index);
}

/* Destroy the host's process, after adding its counters to the report. */
static void end_process(struct sim *sim, struct sim_host *host)
{
    struct replica_counters counters;
    if (!host->replica)
        return;
    replica_counters(host->replica, &counters);
    sim->report->trims_forced += counters.trims_forced;
    struct task_status status = {0};
    if (host->tasks)
        tasks_status(host->tasks, TASK_LANE_MAIN, &status);
    sim->report->rebuilt_count += status.counters.fragment_count;
    reads_drop(host);
    tasks_destroy(host->tasks);
    host->tasks = NULL;
    watchers_destroy(host->watchers, NULL);
    host->watchers = NULL;
    replica_destroy(host->replica);
    host->replica = NULL;
    config_snapshot_unref(host->snapshot);
    host->snapshot = NULL;
    connection_drop_host(sim, (uint32_t)(host - sim->hosts));
    room_destroy(host->room);
    host->room = NULL;
}

void host_crash(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    CHECK(host->replica);
    trace(sim, TRACE_HOST_DOWN, host_index, host->life, 0, 0);
    if (host->txn) {
        if (random_below(&sim->random, 2))
            CHECK(batch_commit(host, host->txn, host->batch) != AREG_ENOMEM); /* it succeeds, but no reply is sent */
        else
            store_memory_tear(host->txn);
        host->txn = NULL;
    }
    drop_jobs(host);
    end_process(sim, host);
    heartbeats_stop(sim, host_index);
    agent_stop(sim, host_index);
    host->paused_until_ns = 0;
    store_memory_crash(host->store);
    if (host->has_lazy_commit)
        watch_lost_sweeps(sim, host_index);
    host->has_lazy_commit = false;
    watch_disk(sim, host_index);
    ledger_read_disk(sim, host_index);
    hardware_note_crash(sim, host_index);
    for (uint32_t i = 0; i < sim->process_count; i++)
        sim_push(sim, sim->now_ns + draw_between(sim, 10 * US, 5 * MS),
                 (struct event){.kind = EVENT_CONNECTION, .a = i, .b = host_index, .c = 0});
}

void host_stop(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    const bool is_clean = sim->options.is_transactional && random_below(&sim->random, 2);
    if (is_clean && !host->txn && heartbeats_serves(sim, host_index) &&
        replica_store_promises(host->replica, host->store) == AREG_OK)
        host->has_lazy_commit = false;
    host_crash(sim, host_index);
}

static void open_disk(struct sim_host *host)
{
    const struct store_options options = {.path = "", .sync = true};
    CHECK(store_memory_open(&host->store, &options) == AREG_OK);
}

void host_forget(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    for (uint32_t i = 0; i < host->config_count; i++) {
        struct config_shadow *shadow = shadow_of(sim, host_index, host->configs[i]);
        free(shadow->registers);
        *shadow = (struct config_shadow){.next = CONFIG_NONE};
    }
    for (uint32_t i = 0; i < host->sequence_count; i++)
        host->sequences[i]->hosts[host_index].final = CONFIG_NONE;
    host->config_count = 0;
    host->slot_max = 0;
}

static void close_disk(struct sim *sim, uint32_t host_index)
{
    store_close(sim->hosts[host_index].store);
    host_forget(sim, host_index);
}

void host_renew(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    CHECK(host->is_lost && !host_is_up(sim, host_index));
    heartbeats_drop_disk(sim, host_index);
    close_disk(sim, host_index);
    open_disk(host);
    host->is_lost = false;
    host->incarnation += SIM_HOST_MAX;
    sim->disaster.off &= ~(disaster_bit(host_index));
    sim->disaster.accepted_slots[host_index] = 0;
    sim->losses.abandoned &= ~(disaster_bit(host_index));
    host_start(sim, host_index);
}

void host_init(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    open_disk(host);
    snprintf(host->id.text, sizeof host->id.text, "s%u", host_index + 1);
    addresses_assign(sim, host_index);
    host->incarnation = host_first_incarnation(host_index);
    host->finalizer = PROCESS_NONE;
    host->wake_ns = UINT64_MAX;
    host->disk_min_ns = 50 * US;
    host->disk_max_ns = 300 * US;
    host->clock = (struct sim_clock){.rate = CLOCK_RATE_ONE};
}

void host_fini(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    store_abort(host->txn);
    drop_jobs(host);
    end_process(sim, host);
    heartbeats_drop_disk(sim, host_index);
    close_disk(sim, host_index);
    free(host->configs);
    free(host->sequences);
}
