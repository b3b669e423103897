/*
 * The room: a host's memory budget for incoming large payloads, in bytes. A payload counts from its grant until its
 * last reference is dropped. Links are granted room in the order in which they ask.
 *
 * Any thread may release the buffers; all functions belong to the links' thread.
 */
#ifndef NET_LINK_ROOM_H
#define NET_LINK_ROOM_H

#include "core/base/buffer.h"
#include "core/base/error.h"
#include "core/limits.h"

struct room;
struct peer_link;

/** `total_bytes` must hold the largest payload, AREG_VALUE_BYTES_MAX. NULL if out of memory. */
struct room *room_create(uint64_t total_bytes);
/** All links must be destroyed first. Buffers may outlive this call. NULL is allowed. */
void room_destroy(struct room *room);
uint64_t room_used_bytes(const struct room *room);

/**
 * The next waiting link that has been granted room, and must tell its peer (link_next_parcel). Call it until it returns
 * NULL whenever buffers may have been released.
 */
struct peer_link *room_next_link(struct room *room, uint64_t now_ns);
/** When room_next_link() is due even if no buffer was released; UINT64_MAX: never. */
uint64_t room_wake_ns(const struct room *room);

/* ---------------------------------------------------------------- for link.c */

/**
 * The largest payload that needs no grant. It is also limited to an eighth of the room, and shrinks as the room fills.
 */
enum { ROOM_UNASKED_BYTES_MAX = 2 << 20 };

struct room_place {
    struct room_place *next;
    struct room_place *before;
    bool is_listed;
};

/** A link's place in the room. */
struct room_seat {
    struct room_place waiting; /* in the queue for `wanted_bytes` */
    struct room_place holding; /* in the list of seats with `kept_bytes` or a partial payload */
    struct peer_link *link;
    uint64_t heard_ns; /* when the client was heard last */
    uint64_t wanted_bytes;
    uint64_t kept_bytes; /* reserved for a payload that has not begun to arrive */
    uint64_t moved_ns;   /* time of the last grant or piece */
};

uint64_t room_unasked_bytes(const struct room *room);
/** Reserve `bytes` more for the seat, now or when its turn comes; at most one payload's size per call. */
void room_ask(struct room *room, struct room_seat *seat, uint64_t bytes, uint64_t now_ns);
/** Take room for an arriving payload, from the seat's reservation or from free room. False: there is not enough. */
bool room_take(struct room *room, struct room_seat *seat, uint64_t bytes, uint64_t now_ns) MUST_USE;
/** Allocate a buffer after room_take(); releasing it returns the room. If out of memory, returns the room and NULL. */
struct buffer *room_buffer(struct room *room, size_t bytes);
/** The same for a payload that is in memory already: `*payload` becomes a slice of the same bytes in such a buffer. */
bool room_adopt(struct room *room, struct slice *payload) MUST_USE;
/** A piece has arrived for the seat. */
void room_note_moved(struct room_seat *seat, uint64_t now_ns);
/** The payload is complete, or dropped. */
void room_leave(struct room *room, struct room_seat *seat);
/** Cancel the seat's reservation. */
void room_return(struct room *room, struct room_seat *seat);
/** The same, and remove the seat from both lists. It must have no partial payload. */
void room_forget(struct room *room, struct room_seat *seat);
/** Called by the room: drop the link's partial payload, which has stalled while other links wait. */
void link_drop_idle(struct peer_link *link);
/** Called by the room: cancel the request of a silent client. A client that is still alive asks again. */
void link_drop_wish(struct peer_link *link);

#endif
