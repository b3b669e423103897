/*
 * Internals of a link, shared only by its own files.
 *
 *   link.c      creation, restart, and the line (net/wire/line.h) that the two ends exchange
 *   outgoing.c  messages to parcels: queues and scheduling
 *   incoming.c  parcels to packets: reassembly of pieces
 *   pulse.c     the client's end: pings and loss detection
 *   window.c    the limit of bytes in flight
 *   throttle.c  how fast a client process moves pieces
 *   room.c      a host's memory budget for incoming payloads
 */
#ifndef NET_LINK_INSIDE_H
#define NET_LINK_INSIDE_H

#include "core/base/check.h"
#include "core/base/random.h"
#include "core/plant.h"
#include "net/link/link.h"
#include "net/link/window.h"
#include "net/wire/seal.h"

/** Messages that are sent in one packet, or a single large one. */
struct batch {
    struct batch *next;
    struct packet_writer *writer;
    uint64_t posted_ns; /* when the first message was posted */
    size_t paced_bytes; /* of payloads that the window counts */
};

struct batches {
    struct batch *first;
    struct batch *last;
};

/** Running totals of the batches posted to one queue, and sent from it. */
struct tally {
    uint64_t posted;
    uint64_t left;
    uint64_t mark; /* `left` must reach this before the current ping is answered */
};

/** A large payload that is being sent in pieces. */
struct leaving {
    struct slice payload; /* counted; empty: there is none */
    size_t sent_bytes;
    uint64_t posted_ns;
};

/** A large payload that is being reassembled from pieces. */
struct gathering {
    bool is_on;
    struct slice header; /* of the packet that it began in; counted */
    unsigned validated_bytes;
    size_t whole_bytes;
    size_t come_bytes;
    struct buffer *memory; /* NULL: there was no room, and all of it is dropped */
};

/** The state of a client's end. */
struct client_end {
    enum host_release release;
    struct registration greeter; /* from the first HELLO of the connection */
    bool has_dropped;            /* replies, while the release was unknown */
    bool wants_greeting;         /* a HELLO is due */
    uint64_t granted;            /* position up to which large payloads may be sent */
    uint64_t unasked_bytes;      /* payloads up to this size need no grant */
    uint64_t told_want;          /* the last `want` sent to the host */
    bool wants_ping;             /* a ping is due */
    uint64_t pinged_ns;          /* time of the last ping */
    uint64_t silent_ns;          /* time of the first ping since the host was last heard; 0: none */
    uint64_t left_ns;            /* when the socket last made progress */
    unsigned held_count;         /* requests posted during this hold; see pulse_is_holding() */
    uint64_t lost_ns;            /* unanswered requests posted before this time are lost */
    uint64_t wake_ns;
    uint64_t kept_bytes; /* bytes still queued after the last link_drop_before() */
};

/*
 * The state of a host's end. A ping is answered when all work that began before it has ended, and the replies are sent.
 * Work is counted in two alternating turns: before the current ping, and after it.
 *
 *   ping arrives --> `settling`, the turn ends --> its work has ended --> its replies are sent --> `done`
 */
struct host_end {
    struct room_seat seat;
    uint64_t wanted;    /* position up to which the client has asked for room; 0: no request */
    uint64_t granted;   /* position up to which room is granted */
    uint64_t begun_end; /* end position of the last large payload that has begun */
    uint64_t ping;      /* the last ping received */
    uint64_t settling;  /* the ping being handled; 0: none */
    uint64_t done;
    bool tells_done; /* send `done` in the next parcel */
    unsigned turn;   /* the turn that new work belongs to */
    uint32_t work_count[2];
    bool has_worked; /* the turn's work has ended; its replies may still be queued */
    struct tally medium;
    struct tally large;
};

/** In each slot of the throttle, a link may send one piece of the smallest size, and acknowledge as many bytes. */
struct throttled {
    uint64_t slot_ns;    /* the reserved slot; 0: none */
    bool may_send;       /* the piece of the last slot has not been sent yet */
    uint64_t held_bytes; /* of received pieces, left out of acknowledgements so that the host's window stays full */
};

struct peer_link {
    struct room *room; /* NULL: this is a client's end */
    void *context;
    struct random_source random;
    const char *why;
    uint32_t version; /* protocol version; 0: a client's end awaits the reply to its greeting, and uses version 1 */
    uint64_t id;      /* of the connection; 0: a client's end does not know yet */
    uint64_t old_id;  /* of the previous connection */
    size_t piece_bytes;
    bool must_tell; /* send a line now, even without a message */

    struct batches small;       /* sent at once; includes payloads that fit the window now */
    struct batches medium;      /* other payloads that fit one piece, if the peer paces them */
    struct batches large;       /* a payload each, in pieces */
    uint64_t small_paced_bytes; /* in `small` */
    bool peer_paces;
    bool peer_is_bulk;     /* as in its last line */
    bool has_had_piece;    /* in either direction; until then, a client does not ask for bulk mode */
    bool is_medium_next;   /* medium and large ones take turns */
    unsigned small_excess; /* recent small messages, minus four for each payload */
    struct batch **spare;  /* an empty batch (6 KiB) for the next message; a host's links share one */
    struct batch *own_spare;
    uint64_t queued_bytes; /* payload bytes in all queues */
    struct leaving leaving;
    struct window window;

    uint64_t come;       /* the position at which the last piece ended */
    uint64_t taken;      /* all bytes before this position have arrived or are lost */
    uint64_t asked;      /* the peer waits for an acknowledgement up to here */
    uint64_t told_taken; /* the last `taken` sent to the peer */
    struct gathering gathering;
    uint64_t lacked_memory_ns; /* client: when the last large payload began, if allocating it failed; else 0 */

    unsigned sharer_count;     /* see link_set_sharer_count() */
    struct throttle *throttle; /* NULL: none, as at a host */
    struct throttled throttled;
    struct client_end client;
    struct host_end host;
};

static inline bool is_client(const struct peer_link *link)
{
    return link->room == NULL;
}

/** Whether the client has no small operations. */
static inline bool link_is_bulk(const struct peer_link *link, uint64_t now_ns)
{
    return is_client(link) ? throttle_allows_bulk(link->throttle, now_ns) : link->peer_is_bulk;
}

/** The position that the next line acknowledges. */
static inline uint64_t link_acknowledged(const struct peer_link *link)
{
    return link->taken - link->throttled.held_bytes;
}

/* outgoing.c */
void outgoing_drop(struct peer_link *link);
/** NULL is allowed. */
void batch_destroy(struct batch *batch);
/** When the oldest message that is not fully sent was posted; `now_ns` if all are sent. */
uint64_t outgoing_oldest_ns(const struct peer_link *link, uint64_t now_ns);

/* incoming.c */
void incoming_drop(struct peer_link *link);

/* room.c */
/** Where the links of a host keep their spare batch. */
struct batch **room_spare(struct room *room);

/* link.c */
/** Drop everything in transit, in both directions, and reset the positions. */
void link_restart(struct peer_link *link);
/** Build the line for the next parcel. */
struct packet_line link_make_line(struct peer_link *link, uint64_t now_ns);
/** Handle the peer's line. False: it belongs to another connection, as does any piece in its parcel. */
bool link_note_line(struct peer_link *link, const struct packet_line *line, uint64_t now_ns);
/** Whether the room that the client asked for has been reserved. */
static inline bool link_has_grant(const struct peer_link *link)
{
    return link->host.wanted > 0 && link->host.seat.wanted_bytes == 0;
}
/** The end position of the next large payload; 0: there is none, or it needs no further grant. */
uint64_t link_wanted_end(const struct peer_link *link);

/* pulse.c */
void pulse_init(struct client_end *client);
void pulse_note_posted(struct peer_link *link, uint64_t now_ns);
void pulse_note_lost(struct peer_link *link, uint64_t before_ns);
/** Whether requests must wait, because a packet outlasts a ping; see link_note_left(). */
bool pulse_is_holding(const struct peer_link *link);
/** Look into a packet of version 1 for the reply to a greeting. The results are those of link_receive(). */
enum areg_error pulse_hear_greeting(struct peer_link *link, const struct packet *packet, uint64_t now_ns);

#endif
