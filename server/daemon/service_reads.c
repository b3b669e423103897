#include "server/daemon/service_reads.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"

/* A turn ends after this many bytes of fragments, or this time. */
enum { READ_BYTES_PER_TURN = 1 << 20 };
#define TURN_NS_MAX (20 * MS)

/* Each commit costs a look-up for each kept read. Further reads are answered at once, and their clients poll. */
enum { KEPT_COUNT_MAX = 256 };

/* By then the client has mostly given up, or got the value from other hosts. If not, it asks again. */
#define QUEUED_NS_MAX (10 * SECOND)

/*
 * LMDB maps the index, so a missing page shows only afterwards, as a page fault. A single one may be a page of the
 * program. The index counts as cold after several, each within COLD_NS of the one before.
 */
enum { COLD_FAULT_COUNT = 3 };
#define FAULT_LOOK_NS (10 * MS)
#define COLD_NS (10 * SECOND)

bool service_has_time(const struct service *service)
{
    return service->read_bytes < READ_BYTES_PER_TURN && clock_now_ns() < service->now_ns + TURN_NS_MAX;
}

/* ---------------------------------------------------------------- a cold index */

bool service_index_is_cold(const struct service *service)
{
    return service->recent_fault_count >= COLD_FAULT_COUNT && service->now_ns < service->cold_until_ns;
}

static void note_faults(struct service *service, uint64_t count)
{
    if (count == 0)
        return;
    service->recent_fault_count = count + (service->now_ns < service->cold_until_ns ? service->recent_fault_count : 0);
    service->cold_until_ns = service->now_ns + COLD_NS;
}

void service_look_for_faults(struct service *service)
{
    const uint64_t now_ns = clock_now_ns();
    if (now_ns < service->fault_look_ns + FAULT_LOOK_NS)
        return;
    const uint64_t fault_count = thread_fault_count();
    if (service->fault_look_ns != 0) /* The faults of the start do not count. */
        note_faults(service, fault_count - service->fault_count);
    service->fault_count = fault_count;
    service->fault_look_ns = now_ns;
}

/* ---------------------------------------------------------------- one answer */

enum areg_error service_answer_status(struct service *service, struct store_txn *txn, const struct request *request,
                                      struct reply *reply)
{
    *reply = reply_for(request, REPLY_OK);
    reply->payload = service_print_status(service, txn, service->sender_is_admin);
    return reply->payload.owner ? AREG_OK : AREG_ENOMEM;
}

static void note_troubles(struct service *service, const struct request *request, const struct reply *reply)
{
    struct troubles *troubles = &service->host->troubles;
    service->figures.read_failed_count += reply->status == REPLY_CORRUPT;
    if (reply->status == REPLY_OK && request->kind == MESSAGE_GET_TAG && reply->tag.is_full &&
        request->get_tag.fragment_bytes > 0)
        troubles_note_no_room(troubles, service->now_ns, service->host->store, request->get_tag.fragment_bytes);
    struct request note;
    if (!replica_damage_note(request, reply, &note))
        return;
    troubles_note_mark(troubles, service->now_ns, &note);
    work_queue_offer_note(service->jobs, &note); /* or else the next read or scrub does */
}

static bool is_get(const struct request *request)
{
    return request->kind == MESSAGE_GET_DATA && request->get_data.want != WANT_TAG;
}

/* Even a cached large fragment goes to a reader: to copy and check it would delay small requests. */
static uint32_t cached_bytes_max(const struct service *service)
{
    return service_index_is_cold(service) ? 0 : PIECE_BYTES_MAX;
}

static enum areg_error read_store(struct service *service, const struct request *request, struct fragment_fetch *fetch,
                                  struct reply *reply)
{
    enum areg_error error = service_open_snapshot(service);
    if (error || request->kind == MESSAGE_STATUS)
        return error ? error : service_answer_status(service, service->txn, request, reply);
    /* A page of keys leaves out a value that is not at hand, so it takes what the cache has. */
    fetch->cached_bytes_max = request->kind == MESSAGE_GET_DATA ? cached_bytes_max(service) : UINT32_MAX;
    if (request->kind == MESSAGE_GET_DATA)
        replica_look_for_room(service->host->replica, service->txn, service->now_ns);
    store_defer_reads(service->txn, fetch);
    error = replica_read(service->host->replica, service->txn, request, reply);
    store_defer_reads(service->txn, NULL);
    if (error == AREG_OK && request->kind == MESSAGE_RESCUE) {
        heartbeat_take_roll_call(heartbeat_lock(service->heartbeat), clock_now_ns(), service->txn, request, reply);
        heartbeat_unlock(service->heartbeat);
    }
    return error;
}

static void take_watch(struct service *service, struct peer *from, const struct request *request)
{
    if (watch_driver_take(&service->watches, from, request))
        return;
    const struct reply busy = reply_for(request, REPLY_BUSY);
    service_add_reply(service, from, &busy);
}

/* False: a reader must first make the fetch. */
static bool answer(struct service *service, struct peer *from, const struct request *request,
                   struct fragment_fetch *fetch)
{
    if (request->kind == MESSAGE_WATCH) {
        take_watch(service, from, request);
        return true;
    }
    struct reply reply;
    const enum areg_error error = read_store(service, request, fetch, &reply);
    if (error == AREG_EBUSY && fetch->place != 0 && !fetch->is_done)
        return false;
    if (error == AREG_EIO)
        host_fail(service->host, "reading from the store", error);
    if (error) { /* Most likely there is no memory. Send no reply: the client retries. */
        service->figures.read_failed_count++;
        service_complain(service, "a request could not be answered", error);
        return true;
    }
    /* The host may have joined the configuration late since the request was admitted. */
    if (!heartbeat_driver_admits(service->heartbeat, request)) {
        slice_unref(&reply.payload);
        reply = fence_refusal(host_fence_state(service->host), request);
    }
    service->read_bytes += fetch->is_done ? 0 : reply.payload.bytes;
    peers_count_reply(service->peers, &reply.payload);
    service_add_reply(service, from, &reply);
    slice_unref(&reply.payload);
    note_troubles(service, request, &reply);
    service->figures.read_count++;
    service->figures.get_count += is_get(request);
    return true;
}

/* ---------------------------------------------------------------- parking */

static enum park_queue queue_for(const struct fragment_fetch *fetch)
{
    return fetch->fragment_bytes > PIECE_BYTES_MAX ? PARK_LARGE_READER : PARK_SMALL_READER;
}

/* A listing may need hundreds of pages, and must not hold up the reads of single keys. */
static enum park_queue warming_queue_for(const struct request *request)
{
    return message_has_key(request->kind) ? PARK_INDEX_READER : PARK_LARGE_READER;
}

static void enqueue(struct service *service, enum park_queue queue, struct parked_read *read)
{
    read->queued_ns = service->now_ns;
    peers_park(service->peers, queue, read);
}

/* Without memory, the request is dropped, and the client retries. */
static void park(struct service *service, struct peer *from, const struct request *request, enum park_queue queue,
                 const struct fragment_fetch *fetch)
{
    struct parked_read *read = parked_read_create(from, service->packet.header, request, service->now_ns);
    if (!read)
        return;
    read->fetch = *fetch;
    enqueue(service, queue, read);
}

static bool must_await_memory(const struct service *service, const struct peer *from, const struct request *request)
{
    const bool has_fragment = request->kind == MESSAGE_GET_DATA && request->get_data.want != WANT_TAGS;
    return has_fragment && (peers_have_parked(service->peers) || !peers_have_room(service->peers, from));
}

static bool must_keep(struct service *service, const struct request *request)
{
    return request->kind == MESSAGE_GET_DATA && request->get_data.awaits_intent && !service_index_is_cold(service) &&
           service_open_snapshot(service) == AREG_OK && replica_keeps_read(service->txn, request);
}

static void keep(struct service *service, struct peer *from, const struct request *request)
{
    struct parked_read *read = parked_read_create(from, service->packet.header, request, service->now_ns);
    if (!read)
        return;
    struct parked_read **link = &service->kept;
    while (*link)
        link = &(*link)->next;
    *link = read;
    service->kept_count++;
}

void service_take_read(struct service *service, struct peer *from, const struct request *request)
{
    struct fragment_fetch fetch = {0};
    if (service->kept_count < KEPT_COUNT_MAX && must_keep(service, request))
        keep(service, from, request);
    else if (service_index_is_cold(service) && replica_reads_registers(request))
        park(service, from, request, warming_queue_for(request), &fetch);
    else if (must_await_memory(service, from, request))
        park(service, from, request, PARK_MEMORY, &fetch);
    else if (!answer(service, from, request, &fetch))
        park(service, from, request, queue_for(&fetch), &fetch);
    else
        service->prompt_get_count += is_get(request);
}

static void submit(struct service *service, struct parked_read *read)
{
    service->figures.fetch_count++;
    peers_begin_fetch(service->peers, read);
    readers_submit(service->readers, read);
}

/* Takes the read. One that has had its turn with these readers need not wait for another. */
static void answer_late(struct service *service, struct parked_read *read)
{
    if (!peer_link_of(read->from)) {
        parked_read_destroy(read);
    } else if (read->queue == PARK_INDEX_READER && must_await_memory(service, read->from, &read->request)) {
        enqueue(service, PARK_MEMORY, read);
    } else if (answer(service, read->from, &read->request, &read->fetch)) {
        if (is_get(&read->request))
            latency_add(&service->figures.reads, 1, read->arrived_ns, clock_now_ns());
        peers_note_due(service->peers, read->from);
        parked_read_destroy(read);
    } else if (queue_for(&read->fetch) == read->queue) {
        submit(service, read);
    } else {
        enqueue(service, queue_for(&read->fetch), read);
    }
}

void service_answer_fetched(struct service *service)
{
    CHECK(!service->txn);
    for (struct parked_read *read = readers_take_done(service->readers), *next; read; read = next) {
        next = read->next;
        peers_end_fetch(service->peers, read);
        note_faults(service, read->has_faulted);
        read->has_faulted = false;
        answer_late(service, read);
    }
}

static uint64_t end_of_wait_ns(const struct parked_read *read)
{
    return read->arrived_ns + INTENT_WAIT_MS * MS;
}

void service_answer_kept(struct service *service, bool has_news)
{
    for (struct parked_read **link = &service->kept, *read; (read = *link);) {
        const bool is_over = service->now_ns >= end_of_wait_ns(read);
        if (!is_over && !has_news)
            break;
        if (!is_over && must_keep(service, &read->request)) {
            link = &read->next;
            continue;
        }
        *link = read->next;
        service->kept_count--;
        read->arrived_ns = service->now_ns; /* The wait is no latency of the host. */
        read->queue = PARK_INDEX_READER;    /* It has not had its turn for memory. */
        answer_late(service, read);
    }
}

int service_kept_wait_ms(const struct service *service, int wait_ms)
{
    if (!service->kept)
        return wait_ms;
    const uint64_t end_ns = end_of_wait_ns(service->kept);
    const int left_ms = (int)((end_ns - u64_min(end_ns, clock_now_ns()) + MS - 1) / MS);
    return wait_ms >= 0 && wait_ms < left_ms ? wait_ms : left_ms;
}

void service_drop_kept(struct service *service)
{
    for (struct parked_read *read; (read = service->kept);) {
        service->kept = read->next;
        parked_read_destroy(read);
    }
}

bool service_answer_parked(struct service *service)
{
    struct parked_read *read;
    while (service_has_time(service) && (read = peers_next_parked(service->peers, PARK_MEMORY)))
        answer_late(service, read);
    return !service_has_time(service);
}

/* Small fetches go before the index, because their requests have come earlier. */
void service_start_fetches(struct service *service)
{
    for (enum park_queue queue = PARK_LARGE_READER; queue != PARK_MEMORY; queue--) {
        struct parked_read *read;
        while (readers_have_room(service->readers, queue) && (read = peers_next_parked(service->peers, queue))) {
            if (service->now_ns < read->queued_ns + QUEUED_NS_MAX) {
                submit(service, read);
            } else {
                peers_note_due(service->peers, read->from); /* for the reply to a ping */
                parked_read_destroy(read);
            }
        }
    }
}
