#include "net/link/inside.h"

#include "core/base/minmax.h"

#include <stdlib.h>

static_assert(LINK_WINDOW_BYTES_MAX >= 2 * WHOLE_PIECE_FACTOR * PIECE_BYTES_MAX, "the window holds two pieces");
static_assert(sizeof(struct peer_link) < 1024, "a host has thousands of them");

/* ---------------------------------------------------------------- creation and restart */

static uint64_t draw_id(struct random_source *random)
{
    return 1 + random_below(random, UINT32_MAX);
}

void link_restart(struct peer_link *link)
{
    outgoing_drop(link);
    incoming_drop(link);
    window_init(&link->window, link->piece_bytes);
    link->must_tell = link->peer_paces = link->peer_is_bulk = link->has_had_piece = false;
    link->lacked_memory_ns = 0;
    link->come = link->taken = link->asked = link->told_taken = 0;
    link->throttled = (struct throttled){0};
    link->old_id = link->id ? link->id : link->old_id;
    link->id = 0;
    link->client.granted = link->client.unasked_bytes = link->client.told_want = 0;
    if (is_client(link))
        return;
    link->id = draw_id(&link->random);
    room_forget(link->room, &link->host.seat);
    link->host.wanted = link->host.granted = link->host.begun_end = 0;
    link->host.ping = link->host.settling = link->host.done = 0;
    link->host.medium.left = link->host.medium.posted;
    link->host.large.left = link->host.large.posted;
}

static struct peer_link *create(struct room *room, uint64_t random_seed)
{
    struct peer_link *link = calloc(1, sizeof *link);
    if (!link)
        return NULL;
    link->room = room;
    link->spare = room ? room_spare(room) : &link->own_spare;
    link->random.state = random_seed;
    link->piece_bytes = PIECE_BYTES_MAX;
    link->sharer_count = 1;
    link->why = "nothing is wrong";
    link->host.seat.link = link;
    link->version = room ? PROTOCOL_VERSION : 0;
    pulse_init(&link->client);
    link_restart(link);
    return link;
}

struct peer_link *link_create_client(void)
{
    return create(NULL, 0);
}

void link_set_throttle(struct peer_link *link, struct throttle *throttle)
{
    CHECK(is_client(link));
    link->throttle = throttle;
}

void link_set_sharer_count(struct peer_link *link, unsigned count)
{
    CHECK(is_client(link) && count > 0);
    link->sharer_count = count;
}

struct peer_link *link_create_host(struct room *room, void *context, uint64_t random_seed)
{
    struct peer_link *link = create(room, random_seed);
    if (link)
        link->context = context;
    return link;
}

void link_destroy(struct peer_link *link)
{
    if (!link)
        return;
    link_restart(link);
    batch_destroy(link->own_spare);
    free(link);
}

void *link_context(const struct peer_link *link)
{
    return link->context;
}

bool link_has_pieces(const struct peer_link *link)
{
    return link->version == PROTOCOL_VERSION_LINES;
}

const char *link_why(const struct peer_link *link)
{
    return link->why;
}

void link_set_piece_bytes(struct peer_link *link, size_t piece_bytes)
{
    CHECK(piece_bytes > 0 && piece_bytes <= PIECE_BYTES_MAX);
    link->piece_bytes = piece_bytes;
    window_init(&link->window, piece_bytes);
}

void link_connect(struct peer_link *link, uint64_t now_ns)
{
    CHECK(is_client(link));
    link_restart(link);
    link->version = 0;
    pulse_init(&link->client);
    link->client.wants_greeting = true;
    link->client.pinged_ns = now_ns;
}

void link_trust_release(struct peer_link *link)
{
    link->client.release = HOST_RELEASE_SUPPORTED;
}

bool link_host_is_too_old(const struct peer_link *link)
{
    return link->client.release == HOST_RELEASE_TOO_OLD;
}

/* ---------------------------------------------------------------- exchanging lines */

uint64_t link_wanted_end(const struct peer_link *link)
{
    if (!link->large.first)
        return 0;
    const size_t bytes = packet_payload_bytes(link->large.first->writer);
    const uint64_t end = link->window.given + link->leaving.payload.bytes - link->leaving.sent_bytes + bytes;
    return bytes <= link->client.unasked_bytes || end <= link->client.granted ? 0 : end;
}

struct packet_line link_make_line(struct peer_link *link, uint64_t now_ns)
{
    struct packet_line line = {
        .id = link->id, .given = link->window.given, .taken = link_acknowledged(link), .paced = 1};
    link->told_taken = line.taken;
    link->must_tell = false;
    line.bulk = link_is_bulk(link, now_ns) && (link->has_had_piece || !is_client(link));
    if (is_client(link)) {
        struct client_end *client = &link->client;
        line.want = client->told_want = link_wanted_end(link);
        if (client->wants_ping)
            line.ping = outgoing_oldest_ns(link, now_ns);
        client->wants_ping = false;
        return line;
    }
    struct host_end *host = &link->host;
    if (link_has_grant(link)) {
        host->granted = host->wanted;
        host->wanted = 0;
    }
    line.done = host->tells_done ? host->done : 0;
    host->tells_done = false;
    line.grant = host->granted;
    line.room = room_unasked_bytes(link->room);
    return line;
}

static void note_host_line(struct peer_link *link, const struct packet_line *line, uint64_t now_ns)
{
    struct client_end *client = &link->client;
    if (line->id != link->id && link->id != 0) {
        /* The host has a new link: it was restarted, or had dropped the old one. */
        link_restart(link);
        pulse_note_lost(link, now_ns);
    }
    link->id = line->id;
    client->silent_ns = 0; /* only accepted lines count: if all are refused, the host is silent */
    client->unasked_bytes = line->room;
    client->granted = u64_max(client->granted, line->grant);
    if (line->done > 0)
        pulse_note_lost(link, line->done);
}

/* Ask for the room that the client wants. After a loss that may cover several payloads; only one is granted. */
static void ask_room(struct peer_link *link, uint64_t wanted_end, uint64_t given, uint64_t now_ns)
{
    struct host_end *host = &link->host;
    const uint64_t begun_end = u64_max(host->begun_end, given);
    if (wanted_end <= begun_end || host->wanted > 0 || host->seat.kept_bytes > FRAME_BYTES_MAX)
        return;
    if (wanted_end <= host->granted) {
        link->must_tell = true; /* the client has missed its grant: repeat it */
        return;
    }
    const uint64_t bytes = wanted_end - u64_max(host->granted, begun_end);
    host->wanted = wanted_end;
    room_ask(link->room, &host->seat, bytes, now_ns);
}

void link_drop_wish(struct peer_link *link)
{
    link->host.wanted = 0;
}

static void note_client_line(struct peer_link *link, const struct packet_line *line, uint64_t now_ns)
{
    link->host.seat.heard_ns = now_ns;
    if (line->ping > 0) {
        link->host.ping = line->ping;
        link->host.tells_done = link->must_tell = true;
    }
    if (link->host.seat.kept_bytes > 0 && link->host.wanted == 0 && line->given >= link->host.granted)
        room_return(link->room, &link->host.seat); /* the payload that the room was reserved for is lost */
    ask_room(link, line->want, line->given, now_ns);
}

bool link_note_line(struct peer_link *link, const struct packet_line *line, uint64_t now_ns)
{
    if (is_client(link) && line->id == link->old_id)
        return false;
    if (!is_client(link) && line->id != link->id && line->id != 0) {
        link->must_tell = true;
        return false;
    }
    if (is_client(link))
        note_host_line(link, line, now_ns);
    else
        note_client_line(link, line, now_ns);
    if (!line->more && line->given > link->asked)
        link->asked = line->given;
    link->peer_paces = line->paced > 0;
    link->peer_is_bulk = line->bulk;
    window_take(&link->window, line->taken, now_ns);
    return true;
}

void link_check(const struct peer_link *link)
{
    const struct window *window = &link->window;
    CHECK(window->taken <= window->given);
    CHECK(window->given - window->taken < LINK_WINDOW_BYTES_MAX + WHOLE_PIECE_FACTOR * link->piece_bytes);
    CHECK(link->leaving.sent_bytes <= link->leaving.payload.bytes);
    CHECK(link->gathering.come_bytes <= link->gathering.whole_bytes);
    CHECK(link->told_taken + link->throttled.held_bytes <= link->taken);
    uint64_t queued_bytes = link->leaving.payload.bytes;
    for (const struct batch *batch = link->small.first; batch; batch = batch->next)
        queued_bytes += packet_payload_bytes(batch->writer);
    for (const struct batch *batch = link->medium.first; batch; batch = batch->next)
        queued_bytes += packet_payload_bytes(batch->writer);
    for (const struct batch *batch = link->large.first; batch; batch = batch->next)
        queued_bytes += packet_payload_bytes(batch->writer);
    CHECK(queued_bytes == link->queued_bytes && (is_client(link) || queued_bytes <= PEER_QUEUE_BYTES_MAX));
    CHECK(link->host.medium.left <= link->host.medium.posted && link->host.large.left <= link->host.large.posted);
}
