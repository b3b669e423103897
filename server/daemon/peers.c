#include "server/daemon/peers.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/random.h"
#include "core/register/key.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { BUCKET_COUNT = 1024 };

/* Writes wait for others if so many have come during their first round, and for this long at most. */
enum { CROWD_WRITE_COUNT_MIN = 8 };
#define WRITE_DELAY_NS_MAX UINT64_C(10000000)
/* A later write has nothing to do with that GET_TAG. */
#define ROUND_NS_MAX UINT64_C(1000000000)

/* The pause is this share of the time that small writes of a crowd have spent in queues, as a moving average. */
enum { PAUSE_SHARE = 4, PAUSE_SAMPLE_COUNT = 8, PAUSE_WRITE_BYTES_MAX = 16 << 10 };
#define PAUSE_NS_MIN UINT64_C(250000)
#define PAUSE_NS_MAX UINT64_C(3000000)

/* A silent peer may be forgotten after this time. */
#define IDLE_NS UINT64_C(600000000000)
/* The same while other peers wait for memory: the silent peer may be holding it with unread replies. */
#define STALLED_NS UINT64_C(5000000000)

/** The reads of one peer in one queue. */
struct parked_list {
    struct parked_read *first;
    struct parked_read *last;
    struct peer *next_peer; /* in the round robin */
};

/** The peers with reads in one queue. Each is held, and stays there also if it is forgotten. */
struct round_robin {
    struct peer *first;
    struct peer *last;
    unsigned read_count;
    bool lacks_room; /* at the last look, all of its peers did */
};

struct peer {
    unsigned hold_count; /* references from the table, lists and jobs */
    struct peer *next;   /* in its bucket */
    struct peer *older;  /* list ordered by `heard_ns` */
    struct peer *newer;
    uint64_t heard_ns;
    uint64_t get_tag_ns;    /* of its last GET_TAG; 0: a write has followed */
    uint64_t round_ns;      /* from a GET_TAG to the write, the last time */
    uint64_t round_ns_min;  /* the shortest, which stands for a round without queues; 0: none yet */
    uint64_t write_count;   /* that of all peers, at its last GET_TAG or write */
    uint32_t shard;         /* of its last request for a register; UINT32_MAX: none */
    struct peer_link *link; /* NULL: it was forgotten */
    struct ledger *ledger;  /* its bytes queued in the socket */
    uint64_t fetch_bytes;   /* of its large fragments at the readers */
    bool is_due;
    struct peer *due_next;
    struct parked_list parked[PARK_QUEUE_COUNT];
    struct peer_id id;
};

struct peers {
    struct tcp_server *server;
    struct room *room; /* for incoming values */
    struct random_source random;
    unsigned count;
    uint64_t write_count; /* packets with writes, from all peers */
    uint64_t pause_ns;
    uint64_t pause_noted_ns;
    struct peer *oldest;
    struct peer *newest;
    struct peer *due;
    struct round_robin parked[PARK_QUEUE_COUNT];
    uint64_t reply_bytes_max;
    atomic_uint_least64_t reply_bytes;
    uint64_t fetch_bytes; /* of all peers */
    struct peer *buckets[BUCKET_COUNT];
};

/* ---------------------------------------------------------------- adding and forgetting peers */

struct peers *peers_create(struct tcp_server *server, uint64_t memory_bytes, uint64_t random_seed)
{
    struct peers *peers = calloc(1, sizeof *peers);
    if (!peers)
        return NULL;
    peers->server = server;
    peers->random.state = random_seed;
    peers->reply_bytes_max = memory_bytes / 16 * 3;
    /* An incoming value may be in memory twice: as pieces in ZeroMQ, and reassembled. */
    peers->room = room_create(memory_bytes / 4);
    if (peers->room)
        return peers;
    free(peers);
    return NULL;
}

static struct peer **bucket_of(struct peers *peers, const struct peer_id *id)
{
    return &peers->buckets[key_hash(slice_borrow(id->at, id->bytes)) % BUCKET_COUNT];
}

void peer_hold(struct peer *peer)
{
    peer->hold_count++;
}

void peer_release(struct peer *peer)
{
    CHECK(peer->hold_count > 0);
    if (--peer->hold_count > 0)
        return;
    ledger_unref(peer->ledger);
    free(peer);
}

static void enter_newest(struct peers *peers, struct peer *peer)
{
    peer->newer = NULL;
    peer->older = peers->newest;
    *(peers->newest ? &peers->newest->newer : &peers->oldest) = peer;
    peers->newest = peer;
}

static void leave_ages(struct peers *peers, struct peer *peer)
{
    *(peer->older ? &peer->older->newer : &peers->oldest) = peer->newer;
    *(peer->newer ? &peer->newer->older : &peers->newest) = peer->older;
}

static struct parked_read *take_parked(struct peers *peers, enum park_queue queue, struct peer *peer)
{
    struct parked_read *read = peer->parked[queue].first;
    peer->parked[queue].first = read->next;
    peers->parked[queue].read_count--;
    return read;
}

static void forget(struct peers *peers, struct peer *peer)
{
    if (!peer->link)
        return;
    struct peer **link = bucket_of(peers, &peer->id);
    while (*link != peer)
        link = &(*link)->next;
    *link = peer->next;
    leave_ages(peers, peer);
    for (enum park_queue queue = 0; queue < PARK_QUEUE_COUNT; queue++)
        while (peer->parked[queue].first)
            parked_read_destroy(take_parked(peers, queue, peer));
    link_destroy(peer->link);
    peer->link = NULL;
    peers->count--;
    peer_release(peer);
}

static struct peer *add_peer(struct peers *peers, const struct peer_id *id, uint64_t now_ns)
{
    while (peers->oldest && (peers->count >= PEER_COUNT_MAX || peers->oldest->heard_ns + IDLE_NS < now_ns))
        forget(peers, peers->oldest);
    struct peer *peer = calloc(1, sizeof *peer);
    if (!peer)
        return NULL;
    peer->link = link_create_host(peers->room, peer, random_next(&peers->random));
    peer->ledger = ledger_create();
    if (!peer->link || !peer->ledger) {
        link_destroy(peer->link);
        ledger_unref(peer->ledger);
        free(peer);
        return NULL;
    }
    struct peer **bucket = bucket_of(peers, id);
    peer->id = *id;
    peer->shard = UINT32_MAX;
    peer->next = *bucket;
    *bucket = peer;
    enter_newest(peers, peer);
    peer_hold(peer);
    peers->count++;
    return peer;
}

struct peer *peers_hear(struct peers *peers, const struct peer_id *id, uint64_t now_ns)
{
    struct peer *peer = *bucket_of(peers, id);
    while (peer && !peer_id_equal(&peer->id, id))
        peer = peer->next;
    if (!peer)
        peer = add_peer(peers, id, now_ns);
    if (!peer)
        return NULL;
    peer->heard_ns = now_ns;
    if (peer != peers->newest) {
        leave_ages(peers, peer);
        enter_newest(peers, peer);
    }
    return peer;
}

void peers_note_get_tag(struct peers *peers, struct peer *peer, uint64_t now_ns)
{
    peer->get_tag_ns = now_ns;
    peer->write_count = peers->write_count;
}

static void note_round(struct peers *peers, struct peer *peer, bool may_pause, uint64_t now_ns)
{
    peer->round_ns = now_ns - peer->get_tag_ns <= ROUND_NS_MAX ? now_ns - peer->get_tag_ns : 0;
    peer->get_tag_ns = 0;
    if (peer->round_ns == 0)
        return;
    if (peer->round_ns_min == 0 || peer->round_ns < peer->round_ns_min)
        peer->round_ns_min = peer->round_ns;
    const uint64_t pause_ns = may_pause ? (peer->round_ns - peer->round_ns_min) / PAUSE_SHARE : 0;
    peers->pause_ns += u64_min(pause_ns, PAUSE_NS_MAX) / PAUSE_SAMPLE_COUNT - peers->pause_ns / PAUSE_SAMPLE_COUNT;
    peers->pause_noted_ns = now_ns;
}

/* A client asks only a quorum for tags. The other hosts go by the last round that they have seen. */
uint64_t peers_note_write(struct peers *peers, struct peer *peer, uint64_t bytes, uint64_t now_ns)
{
    const bool is_crowded = peers->write_count - peer->write_count >= CROWD_WRITE_COUNT_MIN;
    if (peer->get_tag_ns > 0)
        note_round(peers, peer, is_crowded && bytes <= PAUSE_WRITE_BYTES_MAX, now_ns);
    peer->write_count = ++peers->write_count;
    return is_crowded ? u64_min(peer->round_ns / 4, WRITE_DELAY_NS_MAX) : 0;
}

uint64_t peers_pause_ns(const struct peers *peers, uint64_t now_ns)
{
    const bool is_recent = now_ns - peers->pause_noted_ns <= PAUSE_SHARE * peers->pause_ns;
    return is_recent && peers->pause_ns >= PAUSE_NS_MIN ? peers->pause_ns : 0;
}

struct peer_link *peer_link_of(const struct peer *peer)
{
    return peer->link;
}

/* ---------------------------------------------------------------- sending */

/** Memory of all queued replies. Sealing releases a payload, and queues a copy. */
static uint64_t used_reply_bytes(const struct peers *peers)
{
    return atomic_load(&peers->reply_bytes) + tcp_server_sealed_bytes(peers->server);
}

static bool reads_lack_room(const struct peers *peers)
{
    return peers_have_parked(peers) || peers->parked[PARK_SMALL_READER].lacks_room ||
           peers->parked[PARK_LARGE_READER].lacks_room;
}

void peers_note_due(struct peers *peers, struct peer *peer)
{
    if (peer->is_due)
        return;
    peer->is_due = true;
    peer->due_next = peers->due;
    peers->due = peer;
    peer_hold(peer);
}

static void send_due(struct peers *peers, struct peer *peer, uint64_t now_ns)
{
    struct packet parcel;
    while (peer->link && link_next_parcel(peer->link, now_ns, &parcel))
        if (!tcp_server_send(peers->server, &peer->id, &parcel, peer->ledger))
            forget(peers, peer);
}

void peers_send(struct peers *peers, uint64_t now_ns)
{
    for (struct peer_link *link; (link = room_next_link(peers->room, now_ns));)
        peers_note_due(peers, link_context(link));
    while (peers->due) {
        struct peer *peer = peers->due;
        peers->due = peer->due_next;
        peer->is_due = false;
        send_due(peers, peer, now_ns);
        peer_release(peer);
    }
    if (reads_lack_room(peers) && used_reply_bytes(peers) >= peers->reply_bytes_max / 2)
        while (peers->oldest && peers->oldest->heard_ns + STALLED_NS < now_ns)
            forget(peers, peers->oldest);
}

void peer_note_shard(struct peer *peer, uint32_t shard)
{
    peer->shard = shard;
}

/* One shard is enough: a host that leaves the cluster leaves that one too, and the new hosts know the others. */
void peers_hint(struct peers *peers, uint64_t now_ns, const struct config_snapshot *before,
                const struct config_snapshot *configs)
{
    for (struct peer *peer = peers->oldest; peer; peer = peer->newer) {
        const struct config_entry *known = config_snapshot_final(before, peer->shard);
        const struct config_entry *final = config_snapshot_final(configs, peer->shard);
        if (!final || final->index <= (known ? known->index : 0))
            continue;
        const struct reply hint = {.kind = MESSAGE_HINT, .next = {LINK_FINALIZED, final->descriptor}};
        if (link_post_reply(peer->link, now_ns, &hint) == AREG_OK)
            peers_note_due(peers, peer);
    }
}

/* ---------------------------------------------------------------- replies with fragments */

/* A peer may use 1/SHARE of the free memory for replies, so that many stalled peers still leave some for others. */
enum { SHARE = 8 };

static bool has_room(const struct peers *peers, const struct peer *peer, enum park_queue queue)
{
    const bool is_large = queue == PARK_LARGE_READER;
    if (queue == PARK_INDEX_READER)
        return true;
    if (is_large && peers->fetch_bytes >= peers->reply_bytes_max / 2)
        return false;
    const uint64_t used_bytes = used_reply_bytes(peers) + (is_large ? peers->fetch_bytes : 0);
    const uint64_t socket_bytes = tcp_server_queued_bytes(peers->server, &peer->id, peer->ledger);
    const uint64_t own_bytes = link_queued_bytes(peer->link) + socket_bytes + (is_large ? peer->fetch_bytes : 0);
    return own_bytes < LINK_CLOG_BYTES && used_bytes + SHARE * own_bytes < peers->reply_bytes_max;
}

bool peers_have_room(const struct peers *peers, const struct peer *peer)
{
    return has_room(peers, peer, PARK_MEMORY);
}

/** Wraps a payload, to subtract it from `reply_bytes` when it is released. */
struct counted {
    struct peers *peers;
    struct slice payload;
};

static void count_off(void *memory, void *arg)
{
    (void)memory;
    struct counted *counted = arg;
    atomic_fetch_sub(&counted->peers->reply_bytes, counted->payload.bytes);
    slice_unref(&counted->payload);
    free(counted);
}

void peers_count_reply(struct peers *peers, struct slice *payload)
{
    if (payload->bytes < FRAME_COPY_BYTES_MAX)
        return; /* the socket copies it */
    struct counted *counted = malloc(sizeof *counted);
    if (!counted)
        return; /* send it uncounted */
    *counted = (struct counted){.peers = peers, .payload = *payload};
    uint8_t *at = buffer_at(payload->owner) + (payload->at - buffer_at(payload->owner));
    struct buffer *buffer = buffer_wrap(at, payload->bytes, count_off, counted);
    if (!buffer) {
        free(counted);
        return;
    }
    atomic_fetch_add(&peers->reply_bytes, payload->bytes);
    *payload = slice_of(buffer, 0, payload->bytes);
}

/* ---------------------------------------------------------------- parked reads */

struct parked_read *parked_read_create(struct peer *from, struct slice header, const struct request *request,
                                       uint64_t now_ns)
{
    struct parked_read *read = malloc(sizeof *read);
    if (!read)
        return NULL;
    *read = (struct parked_read){.from = from,
                                 .turn = link_work_begin(from->link, 1),
                                 .header = slice_ref(header),
                                 .request = *request,
                                 .arrived_ns = now_ns};
    peer_hold(from);
    return read;
}

void parked_read_destroy(struct parked_read *read)
{
    if (read->from->link)
        link_work_end(read->from->link, read->turn, 1);
    peer_release(read->from);
    slice_unref(&read->header);
    slice_unref(&read->fetch.fragment);
    free(read);
}

static void enter_round(struct peers *peers, enum park_queue queue, struct peer *peer)
{
    struct round_robin *round = &peers->parked[queue];
    peer->parked[queue].next_peer = NULL;
    *(round->first ? &round->last->parked[queue].next_peer : &round->first) = peer;
    round->last = peer;
}

void peers_park(struct peers *peers, enum park_queue queue, struct parked_read *read)
{
    struct parked_list *list = &read->from->parked[queue];
    if (peers->parked[queue].read_count >= PARKED_READ_COUNT_MAX) {
        parked_read_destroy(read);
        return;
    }
    if (!list->first) {
        enter_round(peers, queue, read->from);
        peer_hold(read->from);
    }
    read->next = NULL;
    read->queue = queue;
    *(list->first ? &list->last->next : &list->first) = read;
    list->last = read;
    peers->parked[queue].read_count++;
}

struct parked_read *peers_next_parked(struct peers *peers, enum park_queue queue)
{
    struct round_robin *round = &peers->parked[queue];
    const struct peer *passed = NULL; /* the first peer skipped; stop on reaching it again */
    round->lacks_room = false;
    while (round->first && round->first != passed) {
        struct peer *first = round->first;
        round->first = first->parked[queue].next_peer;
        if (!first->link) {
            peer_release(first);
            continue;
        }
        if (!has_room(peers, first, queue)) {
            enter_round(peers, queue, first);
            passed = passed ? passed : first;
            continue;
        }
        struct parked_read *read = take_parked(peers, queue, first);
        if (first->parked[queue].first)
            enter_round(peers, queue, first);
        else
            peer_release(first);
        return read;
    }
    round->lacks_room = passed != NULL;
    return NULL;
}

static uint64_t large_bytes_of(const struct parked_read *read)
{
    return read->queue == PARK_LARGE_READER ? read->fetch.fragment_bytes : 0;
}

void peers_begin_fetch(struct peers *peers, const struct parked_read *read)
{
    peers->fetch_bytes += large_bytes_of(read);
    read->from->fetch_bytes += large_bytes_of(read);
}

void peers_end_fetch(struct peers *peers, const struct parked_read *read)
{
    peers->fetch_bytes -= large_bytes_of(read);
    read->from->fetch_bytes -= large_bytes_of(read);
}

bool peers_have_parked(const struct peers *peers)
{
    return peers->parked[PARK_MEMORY].read_count > 0;
}

bool peers_are_waiting(const struct peers *peers)
{
    return reads_lack_room(peers) || room_wake_ns(peers->room) != UINT64_MAX;
}

void peers_destroy(struct peers *peers)
{
    if (!peers)
        return;
    while (peers->oldest)
        forget(peers, peers->oldest);
    for (enum park_queue queue = 0; queue < PARK_QUEUE_COUNT; queue++)
        CHECK(!peers_next_parked(peers, queue)); /* This releases the forgotten peers. */
    CHECK(!peers->due && atomic_load(&peers->reply_bytes) == 0);
    room_destroy(peers->room);
    free(peers);
}
