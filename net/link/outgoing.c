/*
 * Messages to parcels, by way of three queues:
 *
 *   small    what may leave at once: it does, in the order in which it was posted
 *   medium   payloads of one piece at most that have to wait for the window
 *   large    larger payloads: each leaves in pieces, and a request only when the host has room for all of it
 *
 * Messages of the first two share packets.
 */
#include "net/link/inside.h"

#include "core/base/minmax.h"

#include <stdlib.h>

/* ---------------------------------------------------------------- batches */

/* NULL if out of memory. */
static struct batch *take_batch(struct peer_link *link, uint64_t now_ns)
{
    struct batch *batch = *link->spare;
    *link->spare = NULL;
    if (!batch) {
        batch = calloc(1, sizeof *batch);
        if (batch)
            batch->writer = packet_writer_create();
        if (!batch || !batch->writer) {
            free(batch);
            return NULL;
        }
    }
    batch->next = NULL;
    batch->posted_ns = now_ns;
    batch->paced_bytes = 0;
    return batch;
}

void batch_destroy(struct batch *batch)
{
    if (!batch)
        return;
    packet_writer_destroy(batch->writer);
    free(batch);
}

/* Take back an empty batch. One is kept for the next message. */
static void give_batch(struct peer_link *link, struct batch *batch)
{
    if (*link->spare)
        batch_destroy(batch);
    else
        *link->spare = batch;
}

static void append(struct batches *batches, struct batch *batch)
{
    if (batches->last)
        batches->last->next = batch;
    else
        batches->first = batch;
    batches->last = batch;
}

static struct batch *take_first(struct batches *batches)
{
    struct batch *first = batches->first;
    batches->first = first->next;
    if (!batches->first)
        batches->last = NULL;
    return first;
}

static void drop_all(struct batches *batches)
{
    while (batches->first)
        batch_destroy(take_first(batches));
}

static void end_leaving(struct peer_link *link)
{
    if (link->leaving.payload.bytes == 0)
        return;
    link->queued_bytes -= link->leaving.payload.bytes;
    link->host.large.left++;
    slice_unref(&link->leaving.payload);
    link->leaving = (struct leaving){0};
}

void outgoing_drop(struct peer_link *link)
{
    drop_all(&link->small);
    drop_all(&link->medium);
    drop_all(&link->large);
    end_leaving(link);
    link->queued_bytes = link->small_paced_bytes = 0;
}

uint64_t outgoing_oldest_ns(const struct peer_link *link, uint64_t now_ns)
{
    const struct batch *const firsts[] = {link->small.first, link->medium.first, link->large.first};
    uint64_t oldest_ns = link->leaving.payload.bytes > 0 ? u64_min(now_ns, link->leaving.posted_ns) : now_ns;
    for (unsigned i = 0; i < sizeof firsts / sizeof firsts[0]; i++)
        if (firsts[i])
            oldest_ns = u64_min(oldest_ns, firsts[i]->posted_ns);
    return oldest_ns;
}

/* ---------------------------------------------------------------- posting */

/*
 * Up to this many bytes stay in each of the medium and large queues although no operation needs them any more, so that
 * a slow host still gets its fragments.
 */
static uint64_t unneeded_bytes_max(const struct peer_link *link)
{
    enum { PIECE_COUNT = 16 };
    return PIECE_COUNT * (uint64_t)link->piece_bytes / link->sharer_count;
}

bool link_is_crowded(const struct peer_link *link)
{
    return link->queued_bytes > link->client.kept_bytes + 2 * unneeded_bytes_max(link);
}

/* Drop excess requests posted before `before_ns`. The first stays, because the host may have reserved room for it. */
static void drop_before(struct peer_link *link, struct batches *batches, uint64_t before_ns)
{
    struct batch *first = batches->first;
    uint64_t bytes = 0;
    for (const struct batch *batch = first; batch && batch->posted_ns < before_ns; batch = batch->next)
        bytes += packet_payload_bytes(batch->writer);
    while (bytes > unneeded_bytes_max(link) && first->next && first->next->posted_ns < before_ns) {
        struct batch *dropped = first->next;
        bytes -= packet_payload_bytes(dropped->writer);
        link->queued_bytes -= packet_payload_bytes(dropped->writer);
        first->next = dropped->next;
        if (batches->last == dropped)
            batches->last = first;
        batch_destroy(dropped);
    }
    /* Copy the remaining fragments, so that they do not keep their whole values in memory. */
    for (struct batch *batch = first; batch && batch->posted_ns < before_ns; batch = batch->next)
        packet_detach(batch->writer);
}

void link_drop_before(struct peer_link *link, uint64_t before_ns)
{
    drop_before(link, &link->medium, before_ns);
    drop_before(link, &link->large, before_ns);
    link->client.kept_bytes = link->queued_bytes;
}

/** Either a request or a reply. */
struct message {
    const struct request *request;
    const struct reply *reply;
    size_t payload_bytes;
};

static enum areg_error add(struct batch *batch, const struct message *message)
{
    return message->request ? packet_add_request(batch->writer, message->request)
                            : packet_add_reply(batch->writer, message->reply);
}

static enum areg_error post_alone(struct peer_link *link, uint64_t now_ns, struct batches *to,
                                  const struct message *message)
{
    struct batch *batch = take_batch(link, now_ns);
    const enum areg_error error = batch ? add(batch, message) : AREG_ENOMEM;
    if (error == AREG_OK)
        append(to, batch);
    else if (batch)
        give_batch(link, batch);
    return error;
}

/* Whether the window limits such a payload. Small ones leave at once: they hardly delay others. */
static bool is_paced(const struct peer_link *link, size_t payload_bytes)
{
    return link->peer_paces && payload_bytes > link->piece_bytes / 64;
}

static struct batches *choose_queue(struct peer_link *link, size_t payload_bytes)
{
    if (payload_bytes > link->piece_bytes)
        return &link->large;
    if (!is_paced(link, payload_bytes))
        return &link->small;
    const bool may_leave =
        !link->medium.first && window_has_room(&link->window, link->small_paced_bytes + payload_bytes);
    return may_leave ? &link->small : &link->medium;
}

/* Each payload comes with one or two small messages. If there are many more, they belong to other operations, which
 * must not wait long behind large pieces. */
static void note_mix(struct peer_link *link, bool is_small)
{
    enum { EXCESS_MAX = 32 };
    if (is_small)
        link->small_excess += link->small_excess < EXCESS_MAX;
    else
        link->small_excess -= link->small_excess < 4 ? link->small_excess : 4;
    link->window.is_shared = link->small_excess > EXCESS_MAX / 2;
}

static enum areg_error post(struct peer_link *link, uint64_t now_ns, const struct message *message)
{
    if (!is_client(link) && link->queued_bytes + message->payload_bytes > PEER_QUEUE_BYTES_MAX)
        return AREG_EBUSY;
    struct batches *to = choose_queue(link, message->payload_bytes);
    const size_t shared_bytes =
        to == &link->medium ? u64_min(link->window.piece_bytes, link->piece_bytes) : link->piece_bytes;
    enum areg_error error = AREG_EBUSY;
    if (to->last && to != &link->large &&
        packet_payload_bytes(to->last->writer) + message->payload_bytes <= shared_bytes)
        error = add(to->last, message);
    if (error == AREG_EBUSY) {
        error = post_alone(link, now_ns, to, message);
        link->host.medium.posted += error == AREG_OK && to == &link->medium;
        link->host.large.posted += error == AREG_OK && to == &link->large;
    }
    if (error != AREG_OK)
        return error;
    const size_t paced_bytes =
        to != &link->large && is_paced(link, message->payload_bytes) ? message->payload_bytes : 0;
    to->last->paced_bytes += paced_bytes;
    link->small_paced_bytes += to == &link->small ? paced_bytes : 0;
    link->queued_bytes += message->payload_bytes;
    note_mix(link, to == &link->small && paced_bytes == 0);
    return AREG_OK;
}

enum areg_error link_post_request(struct peer_link *link, uint64_t now_ns, const struct request *request)
{
    enum { HELD_COUNT_MAX = 1024 };
    struct client_end *client = &link->client;
    CHECK(is_client(link));
    pulse_note_posted(link, now_ns);
    if (link_host_is_too_old(link)) {
        client->wants_greeting = true;
        return AREG_OK;
    }
    if (pulse_is_holding(link) && ++client->held_count > HELD_COUNT_MAX)
        return AREG_EBUSY;
    client->kept_bytes = u64_min(client->kept_bytes, link->queued_bytes);
    if (link_is_crowded(link))
        client->wake_ns = 1;
    return post(link, now_ns, &(struct message){.request = request, .payload_bytes = request->payload.bytes});
}

enum areg_error link_post_reply(struct peer_link *link, uint64_t now_ns, const struct reply *reply)
{
    CHECK(!is_client(link));
    if (reply->kind != MESSAGE_HELLO || (reply->status != REPLY_OK && reply->status != REPLY_VERSION))
        return post(link, now_ns, &(struct message){.reply = reply, .payload_bytes = reply->payload.bytes});
    /* The replica names version 1 only. The link adds version 2, which is its own work. */
    struct reply hello = *reply;
    hello.hello.version_max = PROTOCOL_VERSION_LINES;
    return post(link, now_ns, &(struct message){.reply = &hello, .payload_bytes = hello.payload.bytes});
}

void link_post_written(struct peer_link *link, uint64_t now_ns, struct packet_writer *replies)
{
    struct batch *batch = malloc(sizeof *batch);
    if (!batch) {
        packet_writer_destroy(replies);
        return;
    }
    *batch = (struct batch){.writer = replies, .posted_ns = now_ns};
    link->queued_bytes += packet_payload_bytes(replies);
    append(&link->small, batch);
}

/* ---------------------------------------------------------------- sending */

/* All messages of a batch, with their payloads. */
static void send_batch(struct peer_link *link, uint64_t now_ns, struct batches *from, struct packet *parcel)
{
    struct packet_line line = {0};
    const size_t paced_bytes = from->first->paced_bytes;
    if (paced_bytes > 0)
        window_give(&link->window, paced_bytes, now_ns);
    /* The line is made while the batch is still queued: for a ping in it, these messages have not been sent yet. */
    if (link_has_pieces(link))
        line = link_make_line(link, now_ns);
    line.paced += paced_bytes;
    struct batch *batch = take_first(from);
    link->small_paced_bytes -= from == &link->small ? paced_bytes : 0;
    link->queued_bytes -= packet_payload_bytes(batch->writer);
    if (link_has_pieces(link))
        packet_take_with_line(batch->writer, &line, parcel);
    else
        packet_take(batch->writer, parcel);
    give_batch(link, batch);
}

static bool may_begin_large(const struct peer_link *link)
{
    return link->large.first && !(is_client(link) && link_wanted_end(link) > 0);
}

/* Move on to the next piece of the large payload that is leaving, and make its line. Returns its size. */
static size_t take_window(struct peer_link *link, uint64_t now_ns, struct packet_line *line)
{
    struct leaving *leaving = &link->leaving;
    const size_t left_bytes = leaving->payload.bytes - leaving->sent_bytes;
    const size_t piece_bytes =
        throttle_is_on(link->throttle, now_ns) ? window_piece_bytes_min(link->piece_bytes) : link->window.piece_bytes;
    const size_t bytes = u64_min(left_bytes, piece_bytes);
    link->throttled.may_send = false;
    throttle_note_piece(link->throttle, now_ns);
    link->has_had_piece = true;
    const bool may_go_unasked =
        bytes < left_bytes || may_begin_large(link) || link->window.piece_bytes > link->piece_bytes;
    const bool has_more = may_go_unasked && window_give_more(&link->window, bytes);
    if (!has_more)
        window_give(&link->window, bytes, now_ns);
    leaving->sent_bytes += bytes;
    *line = link_make_line(link, now_ns);
    line->more = has_more;
    return bytes;
}

/* The message itself goes with the first piece. */
static void begin_large(struct peer_link *link, uint64_t now_ns, struct packet *parcel)
{
    struct batch *batch = take_first(&link->large);
    struct leaving *leaving = &link->leaving;
    *leaving = (struct leaving){.payload.bytes = packet_payload_bytes(batch->writer), .posted_ns = batch->posted_ns};
    struct packet_line line;
    const size_t piece_bytes = take_window(link, now_ns, &line);
    line.whole = leaving->payload.bytes;
    packet_take_with_line(batch->writer, &line, parcel);
    give_batch(link, batch);
    leaving->payload = parcel->payloads[0];
    parcel->payloads[0].bytes = piece_bytes;
    slice_ref(parcel->payloads[0]);
    if (piece_bytes == leaving->payload.bytes)
        end_leaving(link);
}

/* Send the next piece. If out of memory, the message is lost, as when a piece does not arrive. */
static bool go_on_large(struct peer_link *link, uint64_t now_ns, struct packet *parcel)
{
    struct slice piece = link->leaving.payload;
    piece.at += link->leaving.sent_bytes;
    struct packet_line line;
    piece.bytes = take_window(link, now_ns, &line);
    const bool is_made = packet_make_piece(&line, piece, parcel) == AREG_OK;
    if (!is_made || link->leaving.sent_bytes == link->leaving.payload.bytes)
        end_leaving(link);
    return is_made;
}

static bool has_piece(const struct peer_link *link)
{
    return link->leaving.payload.bytes > 0 || may_begin_large(link);
}

/* Send what waits for the window: medium and large payloads take turns. */
static bool send_paced(struct peer_link *link, uint64_t now_ns, struct packet *parcel)
{
    const bool has_large = has_piece(link) && (link->throttled.may_send || !throttle_is_on(link->throttle, now_ns));
    if (!link->medium.first && !has_large)
        return false;
    if (!window_is_open(&link->window)) {
        /* It may have shrunk since a piece that asked for no acknowledgement. A line without `more` asks for one. */
        link->must_tell |= link->window.asked < link->window.given;
        link->window.asked = link->window.given;
        return false;
    }
    link->is_medium_next = !link->is_medium_next;
    if (link->medium.first && (link->is_medium_next || !has_large)) {
        send_batch(link, now_ns, &link->medium, parcel);
        link->host.medium.left++;
        return true;
    }
    if (link->leaving.payload.bytes > 0)
        return go_on_large(link, now_ns, parcel);
    begin_large(link, now_ns, parcel);
    return true;
}

/* Advance the handling of a ping; see struct host_end. */
static void settle(struct peer_link *link)
{
    struct host_end *host = &link->host;
    if (host->settling == 0 && host->ping > host->done) {
        host->settling = host->ping;
        host->turn ^= 1;
        host->has_worked = false;
    }
    if (host->settling == 0 || host->work_count[host->turn ^ 1] > 0)
        return;
    if (!host->has_worked) {
        host->has_worked = true;
        host->medium.mark = host->medium.posted;
        host->large.mark = host->large.posted;
    }
    if (host->medium.left < host->medium.mark || host->large.left < host->large.mark)
        return;
    host->done = host->settling;
    host->settling = 0;
    host->tells_done = link->must_tell = true;
}

static bool must_tell(const struct peer_link *link)
{
    const bool must_acknowledge = link->asked > link->told_taken && link_acknowledged(link) - link->told_taken >=
                                                                        window_piece_bytes_min(link->piece_bytes);
    if (link->must_tell || must_acknowledge)
        return true;
    if (is_client(link))
        return link->client.wants_ping || link_wanted_end(link) > link->client.told_want;
    return link_has_grant(link);
}

/* If out of memory, the next call tries again. */
static bool send_greeting(struct peer_link *link, struct packet *parcel)
{
    const struct request greeting = {.kind = MESSAGE_HELLO, .phase = GREETING_PHASE};
    struct batch *batch = take_batch(link, 0);
    const bool is_made = batch && packet_add_request(batch->writer, &greeting) == AREG_OK;
    if (is_made) {
        const struct request query = host_release_query();
        if (link->client.release == HOST_RELEASE_UNKNOWN)
            (void)!packet_add_request(batch->writer, &query); /* or else the next ping asks */
        packet_take(batch->writer, parcel);
        link->client.wants_greeting = false;
    }
    if (batch)
        give_batch(link, batch);
    return is_made;
}

/* A parcel without messages. If out of memory, the next call tries again. */
static bool send_line(struct peer_link *link, uint64_t now_ns, struct packet *parcel)
{
    const struct packet_line line = link_make_line(link, now_ns);
    if (packet_make_piece(&line, (struct slice){0}, parcel) == AREG_OK)
        return true;
    link->must_tell = true;
    return false;
}

/* A program that misses a slot by this much calls the library rarely, and must move more than a piece in each call. */
#define SLOT_LATE_NS UINT64_C(10000000)

/* Reserve a slot if pieces or acknowledgements wait for one, and use the slot when its time has come. */
static void obey_throttle(struct peer_link *link, uint64_t now_ns)
{
    struct throttled *throttled = &link->throttled;
    window_set_bulk(&link->window, link_is_bulk(link, now_ns) && !link->window.is_shared, link->peer_is_bulk, now_ns);
    if (throttled->slot_ns != 0 && now_ns >= throttled->slot_ns + SLOT_LATE_NS)
        throttle_end_by(link->throttle, now_ns);
    if (!throttle_is_on(link->throttle, now_ns)) {
        *throttled = (struct throttled){0};
        return;
    }
    const size_t slot_bytes = window_piece_bytes_min(link->piece_bytes);
    if (throttled->slot_ns != 0 && throttled->slot_ns <= now_ns) {
        throttled->slot_ns = 0;
        throttled->may_send = true;
        throttled->held_bytes -= u64_min(throttled->held_bytes, slot_bytes);
    }
    if (throttled->slot_ns == 0 && (throttled->held_bytes > 0 || (has_piece(link) && !throttled->may_send)))
        throttled->slot_ns = throttle_reserve(link->throttle, now_ns);
}

bool link_next_parcel(struct peer_link *link, uint64_t now_ns, struct packet *parcel)
{
    obey_throttle(link, now_ns);
    if (pulse_is_holding(link)) /* Greetings wait too: their replies could add up to look like progress. */
        return link->client.wants_ping && send_line(link, now_ns, parcel);
    link->client.held_count = 0;
    if (link->client.wants_greeting && send_greeting(link, parcel))
        return true;
    if (link->small.first) {
        send_batch(link, now_ns, &link->small, parcel);
        return true;
    }
    if (link->version == PROTOCOL_VERSION && link->large.first) {
        send_batch(link, now_ns, &link->large, parcel);
        link->host.large.left++;
        return true;
    }
    if (!link_has_pieces(link))
        return false;
    if (send_paced(link, now_ns, parcel))
        return true;
    if (!is_client(link))
        settle(link);
    return must_tell(link) && send_line(link, now_ns, parcel);
}

/* ---------------------------------------------------------------- a host's work */

unsigned link_work_begin(struct peer_link *link, unsigned count)
{
    link->host.work_count[link->host.turn] += count;
    return link->host.turn;
}

void link_work_end(struct peer_link *link, unsigned turn, unsigned count)
{
    CHECK(!is_client(link) && turn < 2 && link->host.work_count[turn] >= count);
    link->host.work_count[turn] -= count;
}

uint64_t link_queued_bytes(const struct peer_link *link)
{
    return link->queued_bytes;
}
