#include "server/daemon/service.h"

#include "core/base/check.h"
#include "core/cluster/copies.h"
#include "core/os/clock.h"
#include "server/daemon/service_reads.h"
#include "server/daemon/service_state.h"
#include "server/replica/guard.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* A turn ends after this many packets. Replies are sent at its end, and must not wait behind a flood of requests. */
enum { PACKETS_PER_TURN = 32 };

/* The polling interval while a peer waits for room. */
enum { ROOM_WAIT_MS = 10 };

/* How long a host that stops goes on sending its last replies. */
enum { LINGER_MS = 1000 };

/* ---------------------------------------------------------------- replies */

/** Answer BUSY. Confirmations have no reply, and may be lost. */
static void answer_busy(struct service *service, struct peer *from, const struct request *request)
{
    if (!message_has_reply(request->kind)) {
        service->figures.confirm_dropped_count++;
        return;
    }
    const struct reply reply = reply_for(request, REPLY_BUSY);
    service->figures.busy_count++;
    service_add_reply(service, from, &reply);
}

/** A value for which the peer has no room becomes BUSY. */
static void post_task_reply(struct service *service, const struct job *job)
{
    struct reply *reply = job->reply;
    if (reply && (reply->payload.bytes == 0 || peers_have_room(service->peers, job->from))) {
        peers_count_reply(service->peers, &reply->payload);
        service_add_reply(service, job->from, reply);
    } else {
        answer_busy(service, job->from, &job->items[0].request);
    }
    peers_note_due(service->peers, job->from);
}

/** Post the replies of the writer and of tasks, and end their jobs. The writer empties its jobs. */
static void take_done(struct service *service)
{
    struct job *jobs;
    struct delivery *deliveries;
    done_queue_take(service->done, &jobs, &deliveries);
    for (struct delivery *delivery = deliveries; delivery; delivery = delivery->next) {
        if (!peer_link_of(delivery->to))
            continue;
        link_post_written(peer_link_of(delivery->to), service->now_ns, delivery->replies);
        delivery->replies = NULL;
        peers_note_due(service->peers, delivery->to);
    }
    const uint64_t now_ns = jobs ? clock_now_ns() : 0;
    for (struct job *job = jobs; job; job = job->next) {
        if (job->item_count == 0)
            latency_add(&service->figures.writes, job->awaited_count, job->queued.arrived_ns, now_ns);
        if (peer_link_of(job->from) && job->item_count > 0 && !atomic_load(&service->is_stopping))
            post_task_reply(service, job);
        if (peer_link_of(job->from))
            link_work_end(peer_link_of(job->from), job->turn, job->awaited_count);
        peer_release(job->from);
    }
    deliveries_destroy(deliveries);
    jobs_destroy(jobs);
}

/** Tell clients of new hosts at once, because the old ones may be gone before the next request. */
static void hint_clients(struct service *service)
{
    struct config_snapshot *configs = host_configs(service->host);
    if (service->hinted && configs != service->hinted)
        peers_hint(service->peers, service->now_ns, service->hinted, configs);
    config_snapshot_unref(service->hinted);
    service->hinted = configs;
}

static void send_replies(struct service *service)
{
    take_done(service);
    hint_clients(service);
    watch_driver_answer(&service->watches, service->now_ns, service_index_is_cold(service) ? INDEX_COLD : INDEX_CACHED);
    peers_send(service->peers, service->now_ns);
}

static void begin_turn(struct service *service)
{
    service->now_ns = clock_now_ns();
    service->read_bytes = 0;
    service->prompt_get_count = 0;
    /* Taken before any snapshot is open, so the snapshot has the commit that it tells of. */
    const bool has_news = atomic_exchange(&service->has_committed, false);
    service_answer_fetched(service);
    service_answer_kept(service, has_news);
}

/** Returns whether parked reads may be left for the next turn. */
static bool end_turn(struct service *service)
{
    const bool has_parked = service_answer_parked(service);
    /*
     * Close the snapshot before sending or waiting: while it is open, the store cannot reuse space. Post the writer's
     * replies only after that, so that a client whose write was acknowledged never reads from an older snapshot.
     */
    store_abort(service->txn);
    service->txn = NULL;
    service_start_fetches(service);
    send_replies(service);
    if (service->prompt_get_count > 0)
        latency_add(&service->figures.reads, service->prompt_get_count, service->now_ns, clock_now_ns());
    return has_parked;
}

/** Whether the network thread must not go on sleeping without a timeout. */
static bool has_timer(struct service *service)
{
    return peers_are_waiting(service->peers) || watch_driver_wait_ms(&service->watches, -1) == 0;
}

/**
 * If the network thread sleeps, it has no snapshot open, and this thread sends the replies in its place. It is still
 * woken if it has to stop, or to go on for peers that wait.
 */
static void send_finished(struct service *service, bool has_fetched)
{
    bool must_wake = true;
    if (!atomic_load(&service->is_stopping) && tcp_server_borrow(service->server)) {
        if (has_fetched || service->kept) {
            begin_turn(service);
            must_wake = end_turn(service);
        } else {
            service->now_ns = clock_now_ns();
            send_replies(service);
            must_wake = false;
        }
        must_wake = must_wake || has_timer(service);
        tcp_server_give_back(service->server);
    }
    if (must_wake)
        tcp_server_wake(service->server);
}

/** On the thread of a reader, which has finished a read. */
static void send_fetched(void *arg)
{
    send_finished(arg, true);
}

/** On the writer's thread, after a commit. */
static void send_written(void *arg)
{
    struct service *service = arg;
    atomic_store(&service->has_committed, true);
    send_finished(service, false);
}

/* ---------------------------------------------------------------- other threads */

/** Most claims are answered at once. The writer gets the requests of a packet together. */
static void take_write(struct service *service, struct peer *from, const struct request *request)
{
    struct reply reply;
    if (request->kind == MESSAGE_CLAIM && !service_index_is_cold(service) &&
        service_open_snapshot(service) == AREG_OK &&
        replica_claim(service->host->replica, service->txn, request, &reply)) {
        peers_note_get_tag(service->peers, from, service->now_ns);
        service_add_reply(service, from, &reply);
        service->figures.read_count++;
        return;
    }
    replica_note_queued(service->host->replica, request);
    service->mutating[service->mutating_count++] = *request;
}

/** Queue requests of the present packet as one job. If there is no room, answer BUSY, and return false. */
static bool hand_over(struct service *service, struct peer *from, struct work_queue *queue,
                      const struct request *requests, unsigned count)
{
    struct peer_link *link = peer_link_of(from);
    struct job *job = job_create(from, &service->packet, requests, count, service->now_ns);
    if (job) {
        const unsigned awaited_count = job->awaited_count;
        job->is_admitted = link_has_pieces(link) && requests[0].payload.bytes > PIECE_BYTES_MAX;
        if (queue == service->jobs && awaited_count > 0)
            job->delay_ns = peers_note_write(service->peers, from, job->queued.bytes, service->now_ns);
        job->turn = link_work_begin(link, awaited_count);
        if (awaited_count > 0)
            peer_hold(from);
        if (work_queue_offer(queue, job))
            return true;
        link_work_end(link, job->turn, awaited_count);
        if (awaited_count > 0)
            peer_release(from);
        job_destroy(job);
    }
    for (unsigned i = 0; i < count; i++)
        answer_busy(service, from, &requests[i]);
    return false;
}

/* ---------------------------------------------------------------- access */

/** The sender of the packet being handled. */
struct sender {
    struct peer *peer;
    const struct caller *caller; /* NULL: the host has no key */
    const struct grant *grant;
};

static void note_refusal(enum refusal refusal, const struct caller *caller, void *arg)
{
    refusals_note(arg, clock_now_ns(), refusal, caller);
}

static void deny(struct service *service, const struct sender *from, const struct request *request, enum denial denial)
{
    struct reply reply = reply_for(request, REPLY_DENIED);
    reply.denial = denial;
    if (from->caller)
        refusals_note_denied(service->refusals, service->now_ns, denial, from->caller, from->grant->role, request);
    if (message_has_reply(request->kind))
        service_add_reply(service, from->peer, &reply);
}

static void answer_allow(struct service *service, const struct sender *from, const struct request *request)
{
    CHECK(from->caller && from->caller->has_key); /* the guard denies it to open connections */
    struct reply reply = reply_for(request, REPLY_OK);
    allow_sync_answer(heartbeat_lock(service->heartbeat)->allow, clock_now_ns(), &from->caller->key, request, &reply);
    heartbeat_unlock(service->heartbeat);
    service_add_reply(service, from->peer, &reply);
    slice_unref(&reply.payload);
}

static void pass_to_task(struct service *service, const struct sender *from, const struct request *request)
{
    const struct request limited = guard_for_tasks(from->grant, request);
    service->figures.settle_count += request->kind == MESSAGE_SETTLE;
    if (hand_over(service, from->peer, service->requests, &limited, 1))
        task_runner_nudge(service->runner);
}

static void take_scrub(struct service *service, const struct sender *from, const struct request *request)
{
    const struct reply reply = reply_for(request, REPLY_OK);
    task_runner_ask(service->runner, request->scrub.reads_fragments ? TASK_SCRUB : TASK_REPAIR);
    service_add_reply(service, from->peer, &reply);
}

/* ---------------------------------------------------------------- the fence */

static void answer_fenced(struct service *service, struct peer *from, const struct request *request)
{
    const struct reply reply = fence_refusal(host_fence_state(service->host), request);
    if (message_has_reply(request->kind))
        service_add_reply(service, from, &reply);
}

static uint8_t moving_percent(struct service *service)
{
    struct store_stats stats;
    if (service_open_snapshot(service) != AREG_OK || store_stats_get(service->txn, &stats) != AREG_OK)
        return 0;
    const uint64_t copy_bytes = copies_bytes(stats.index_bytes, stats.register_count, stats.tombstone_count);
    return copies_moving_percent(copy_bytes, stats.used_bytes, stats.free_bytes);
}

/** The replica needs no transaction for a HELLO. */
static void answer_hello(struct service *service, const struct sender *from, const struct request *request)
{
    struct reply reply;
    CHECK(replica_read(service->host->replica, NULL, request, &reply) == AREG_OK);
    replica_adopt_bounds(service->host->replica, from->grant->role, request->hello.bounds);
    fence_answer(heartbeat_lock(service->heartbeat)->fence, clock_now_ns(), from->grant->role, request, &reply);
    const bool has_numbers = reply.hello.numbers.bytes > 0;
    reply.hello.numbers = slice_copy(reply.hello.numbers);
    heartbeat_unlock(service->heartbeat);
    reply.hello.is_outvoted = request->hello.wants_cluster && atomic_load(&service->host->is_outvoted);
    if (!has_numbers && reply.fence == FENCE_NONE) /* Heartbeats have no use for it. */
        reply.hello.moving_percent = moving_percent(service);
    if (!has_numbers || reply.hello.numbers.owner)
        service_add_reply(service, from->peer, &reply);
    service->figures.read_count += request->hello.numbers.bytes == 0;
    slice_unref(&reply.hello.numbers);
    slice_unref(&reply.payload);
}

/** With the cluster map, admins see the damage even if all hosts have it. */
static void answer_damaged(struct service *service, struct peer *from, const struct request *request)
{
    struct reply reply = {.kind = request->kind, .op = request->op, .phase = request->phase, .fence = FENCE_DAMAGED};
    if (request->kind == MESSAGE_HELLO) {
        reply.hello = hello_of(service->host->id, service->host->incarnation);
        if (request->hello.wants_cluster)
            reply.payload = host_encode_cluster(service->host);
        service_add_reply(service, from, &reply);
        slice_unref(&reply.payload);
    } else if (request->kind != MESSAGE_STATUS) {
        answer_fenced(service, from, request);
    } else if (service_answer_status(service, NULL, request, &reply) == AREG_OK) {
        service_add_reply(service, from, &reply);
        slice_unref(&reply.payload);
    }
}

/* ---------------------------------------------------------------- requests */

/* The kinds that need more than the replica. All others go to the thread that their row names. */
static void (*const HANDLERS[MESSAGE_KIND_MAX + 1])(struct service *, const struct sender *, const struct request *) = {
    [MESSAGE_HELLO] = answer_hello,
    [MESSAGE_ALLOW] = answer_allow,
    [MESSAGE_SCRUB] = take_scrub,
};

static void answer_unsupported(struct service *service, struct peer *from, const struct request *request)
{
    const struct reply reply = reply_for(request, REPLY_UNSUPPORTED);
    service->figures.unsupported_count++;
    service_add_reply(service, from, &reply);
}

static void answer_held(struct service *service, struct peer *from, const struct request *request)
{
    const struct reply reply = reply_for(request, REPLY_HELD);
    service->figures.held_count++;
    service_add_reply(service, from, &reply);
}

static void take_request(struct service *service, const struct sender *from, const struct request *request)
{
    const struct message_row row = message_row(request->kind);
    const struct map *map = service->hinted ? service->hinted->map : NULL;
    const enum denial denial = guard_judge(from->grant, map, request);
    if (denial == DENIAL_NONE && row.traits & TRAIT_KEY)
        peer_note_shard(from->peer, request->shard);
    if (denial == DENIAL_NONE && request->kind == MESSAGE_GET_TAG)
        peers_note_get_tag(service->peers, from->peer, service->now_ns);
    if (!row.name)
        answer_unsupported(service, from->peer, request);
    else if (denial == DENIAL_PREFIX && guard_awaits_map(from->grant, map, request))
        answer_busy(service, from->peer, request);
    else if (denial != DENIAL_NONE)
        deny(service, from, request, denial);
    else if (!service->host->store)
        answer_damaged(service, from->peer, request);
    else if (!heartbeat_driver_admits(service->heartbeat, request))
        answer_fenced(service, from->peer, request);
    else if (!service->is_confirmed && !(row.traits & TRAIT_EARLY))
        answer_busy(service, from->peer, request);
    else if (replica_is_held(service->host->replica, service->now_ns, from->grant, request))
        answer_held(service, from->peer, request);
    else if (HANDLERS[request->kind])
        HANDLERS[request->kind](service, from, request);
    else if (row.thread == THREAD_NETWORK)
        service_take_read(service, from->peer, request);
    else if (row.thread == THREAD_TASKS)
        pass_to_task(service, from, request);
    else
        take_write(service, from->peer, request);
}

/* ---------------------------------------------------------------- packets */

static void note_malformed(struct service *service, const char *why)
{
    service->figures.malformed_count++;
    log_limited(service->host->log, &service->malformed, LOG_WARN, "a malformed packet was dropped: %s", why);
}

/** Tell a peer of another version which ones we speak. */
static void answer_version(struct service *service, struct peer *from)
{
    const struct reply reply = {.kind = MESSAGE_HELLO,
                                .status = REPLY_VERSION,
                                .hello = hello_of(service->host->id, service->host->incarnation)};
    service->figures.version_count++;
    service_add_reply(service, from, &reply);
}

/** The requests of a packet that link_receive() has accepted. */
static void answer_packet(struct service *service, struct peer *from)
{
    struct sender sender = {.peer = from};
    sender.caller = tcp_server_caller(service->server, &sender.grant);
    service->sender_is_admin = !role_is_limited(sender.grant->role);
    struct packet_reader reader;
    uint32_t version;
    enum areg_error error = packet_open(&reader, &service->packet, &version);
    service->mutating_count = 0;
    while (error == AREG_OK) {
        struct request request;
        error = packet_next_request(&reader, &request);
        if (error == AREG_OK && !host_release_is_query(&request))
            take_request(service, &sender, &request);
    }
    if (error != AREG_ENOTFOUND)
        note_malformed(service, packet_why(&reader));
    if (service->mutating_count > 0 &&
        hand_over(service, from, service->jobs, service->mutating, service->mutating_count))
        service->figures.write_count += service->mutating_count;
    packet_fini(&service->packet);
}

static void take_packet(struct service *service, const struct peer_id *id)
{
    struct peer *from = peers_hear(service->peers, id, service->now_ns);
    if (!from) {
        packet_fini(&service->packet);
        service_complain(service, "a packet was dropped", AREG_ENOMEM);
        return;
    }
    const enum areg_error error = link_receive(peer_link_of(from), service->now_ns, &service->packet);
    if (error == AREG_OK)
        answer_packet(service, from);
    else if (error == AREG_EVERSION)
        answer_version(service, from);
    else if (error == AREG_EINVAL)
        note_malformed(service, link_why(peer_link_of(from)));
    peers_note_due(service->peers, from);
}

/** Handle a bounded amount of work. Returns whether there may be more. */
static bool take_turn(struct service *service)
{
    struct peer_id from;
    unsigned packet_count = 0;
    begin_turn(service);
    /* Before receiving, so that no packet of this turn was let in by an earlier list. */
    service->is_confirmed = atomic_load(&service->host->is_confirmed);
    bool has_more = true;
    while (has_more && packet_count < PACKETS_PER_TURN && service_has_time(service)) {
        has_more = tcp_server_receive(service->server, &from, &service->packet);
        if (has_more)
            take_packet(service, &from);
        packet_count += has_more;
    }
    service_look_for_faults(service);
    return end_turn(service) || has_more;
}

/* ---------------------------------------------------------------- the thread */

/** Accept nothing more, and send the replies to what was accepted. */
static void finish(struct service *service)
{
    work_queue_close(service->jobs);
    bool is_last;
    do {
        struct peer_id from;
        is_last = writer_is_done(service->writer);
        while (tcp_server_receive(service->server, &from, &service->packet))
            packet_fini(&service->packet);
        service->now_ns = clock_now_ns();
        take_done(service);
        peers_send(service->peers, service->now_ns);
        if (!is_last)
            tcp_server_wait(service->server, -1);
    } while (!is_last);
}

static void wait_for_packets(struct service *service)
{
    const uint64_t pause_ns = peers_pause_ns(service->peers, service->now_ns);
    if (pause_ns > 0)
        nanosleep(&(struct timespec){.tv_nsec = (long)pause_ns}, NULL);
    const int wait_ms = peers_are_waiting(service->peers) ? ROOM_WAIT_MS : -1;
    tcp_server_wait(service->server, service_kept_wait_ms(service, watch_driver_wait_ms(&service->watches, wait_ms)));
}

static void *run(void *arg)
{
    struct service *service = arg;
    while (!atomic_load(&service->is_stopping)) {
        const bool has_more = take_turn(service);
        if (atomic_exchange(&service->wants_dump, false))
            service_dump_status(service);
        if (atomic_load(&service->wants_sample))
            service_hand_over_sample(service);
        if (!has_more)
            wait_for_packets(service);
    }
    finish(service);
    return NULL;
}

static void free_parts(struct service *service, uint32_t linger_ms)
{
    readers_stop(service->readers);
    service_drop_kept(service);
    heartbeat_driver_destroy(service->heartbeat);
    task_runner_stop(service->runner);
    if (service->runner)
        take_done(service);
    tcp_server_close(service->server, linger_ms);
    refusals_destroy(service->refusals);
    watch_driver_fini(&service->watches);
    peers_destroy(service->peers);
    config_snapshot_unref(service->hinted);
    work_queue_destroy(service->jobs);
    work_queue_destroy(service->requests);
    done_queue_destroy(service->done);
    pthread_cond_destroy(&service->has_sample);
    pthread_mutex_destroy(&service->sample_lock);
    free(service->sample);
    free(service);
}

/** Bind the socket of a host with a key. */
static enum areg_error open_gate(struct service *service, const char *address, char why[NET_WHY_BYTES])
{
    struct host *host = service->host;
    struct key_pair own;
    keyring_own(host->keyring, &own);
    const struct gate_options options = {
        .host = host->id, .own = &own, .list = host->first_list, .refused = note_refusal, .arg = service->refusals};
    const enum areg_error error = tcp_server_open(&service->server, address, &options, why);
    key_pair_wipe(&own);
    if (error == AREG_OK)
        service->gate = gate_of(service->server);
    return error;
}

/** The threads that make the host a client of other hosts. A damaged host has no runner. */
static enum areg_error start_clients(struct service *service)
{
    struct host *host = service->host;
    enum areg_error error = heartbeat_driver_create(&service->heartbeat, host, service->gate, service->jobs);
    if (error == AREG_OK && host->store)
        error =
            task_runner_start(&service->runner, &(struct task_runner_options){host, service->jobs, service->requests,
                                                                              service->done, service->server});
    return error ? error : heartbeat_driver_start(service->heartbeat, service->runner);
}

static enum areg_error start(struct service *service, const char *address, char why[NET_WHY_BYTES])
{
    const struct settings settings = host_settings(service->host);
    snprintf(why, NET_WHY_BYTES, "out of memory");
    service->jobs = work_queue_create((unsigned)settings.inflight_max, settings.memory_bytes / 16 * 3);
    service->requests = work_queue_create(SETTLE_COUNT_MAX, settings.memory_bytes / 16);
    service->refusals = refusals_create(service->host->log);
    if (!service->jobs || !service->requests || !service->refusals)
        return AREG_ENOMEM;
    const enum areg_error error = service->host->keyring ? open_gate(service, address, why)
                                                         : tcp_server_open(&service->server, address, NULL, why);
    if (error != AREG_OK)
        return error;
    snprintf(why, NET_WHY_BYTES, "out of memory, threads or file descriptors");
    service->done = done_queue_create();
    service->peers = peers_create(service->server, settings.memory_bytes, service->host->incarnation ^ clock_now_ns());
    if (!service->done || !service->peers || start_clients(service) != AREG_OK)
        return AREG_ENOMEM;
    service->watches = (struct watch_driver){service->host, service->peers, .heartbeat = service->heartbeat};
    const struct readers_options readers = {service->host, (unsigned)settings.reader_count, send_fetched, service};
    if (!watch_driver_init(&service->watches) || readers_start(&service->readers, &readers) != AREG_OK)
        return AREG_ENOMEM;
    const struct writer_options options = {
        .host = service->host,
        .jobs = service->jobs,
        .done = service->done,
        .notify = send_written,
        .arg = service,
        .runner = service->runner,
        .heartbeat = service->heartbeat,
    };
    if (writer_start(&service->writer, &options) != AREG_OK)
        return AREG_ENOMEM;
    if (pthread_create(&service->thread, NULL, run, service) == 0) {
        pthread_setname_np(service->thread, "aregd network"); /* for top -H and profilers */
        return AREG_OK;
    }
    work_queue_close(service->jobs);
    writer_join(service->writer);
    return AREG_ENOMEM;
}

enum areg_error service_start(struct service **service, struct host *host, const char *address, char why[NET_WHY_BYTES])
{
    struct service *made = calloc(1, sizeof *made);
    if (!made) {
        snprintf(why, NET_WHY_BYTES, "out of memory");
        return AREG_ENOMEM;
    }
    made->host = host;
    pthread_mutex_init(&made->sample_lock, NULL);
    pthread_cond_init(&made->has_sample, NULL);
    const enum areg_error error = start(made, address, why);
    if (error != AREG_OK) {
        free_parts(made, 0);
        return error;
    }
    *service = made;
    return AREG_OK;
}

const char *service_address(const struct service *service)
{
    return tcp_server_address(service->server);
}

enum areg_error service_add_address(struct service *service, const char *address, char why[NET_WHY_BYTES])
{
    int fd;
    const enum areg_error error = listener_open_further(&fd, address, why);
    if (error != AREG_OK || gate_add_listener(service->gate, fd))
        return error;
    snprintf(why, NET_WHY_BYTES, "cannot listen on %s: out of memory", address);
    return AREG_ENOMEM;
}

bool service_lacks_quorum(struct service *service)
{
    const bool lacks_quorum = fence_lacks_quorum(heartbeat_lock(service->heartbeat)->fence);
    heartbeat_unlock(service->heartbeat);
    return lacks_quorum;
}

void service_stop(struct service *service)
{
    /* Hosts that are stopped together still hear each other now, and store it with their last commit. */
    if (service->host->store) {
        heartbeat_driver_flush(service->heartbeat);
        work_queue_wake(service->jobs);
    }
    atomic_store(&service->is_stopping, true);
    tcp_server_wake(service->server);
    CHECK(pthread_join(service->thread, NULL) == 0);
    writer_join(service->writer);
    const struct fence *fence = heartbeat_lock(service->heartbeat)->fence;
    const bool has_untold = fence && fence_has_untold(fence);
    heartbeat_unlock(service->heartbeat);
    if (has_untold)
        heartbeat_driver_flush(service->heartbeat);
    free_parts(service, LINGER_MS);
}

void service_reload(struct service *service, const struct credentials *credentials)
{
    const struct settings settings = host_settings(service->host);
    work_queue_set_limit(service->jobs, (unsigned)settings.inflight_max);
    if (credentials)
        heartbeat_driver_reload(service->heartbeat, credentials);
    if (service->runner)
        task_runner_wake(service->runner);
}
