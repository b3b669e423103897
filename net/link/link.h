/*
 * One end of a connection between a client and a host, without socket or clock. It turns messages into parcels and
 * back; a parcel is a packet (net/wire/packet.h) as sent on the wire. The link decides what may be sent when, whether
 * the peer is alive, and which requests were lost. A connection begins in version 1 of the protocol, and goes on in
 * version 2 after the host's greeting. Only clients of the first release stay in version 1.
 *
 * A client's end passes on no vote before it knows the host's release (net/link/host_release.h). To a host that is too
 * old, it then sends a greeting in the place of each request, so that the reply ends that request with AREG_EVERSION.
 *
 * In version 2 a payload above PIECE_BYTES_MAX travels in pieces, so that small messages pass between them, and it is
 * sent only when the host has room for all of it. Without small messages, one piece may be the whole payload
 * (net/link/window.h). The order of small messages is kept; payloads may come later.
 *
 * A client's driver, with one link for each host, however many engines share it:
 *
 *     the connection is up, perhaps again    link_connect(), then client_peer_up() of each engine
 *     a parcel has come                      link_receive(), and the replies in it to their engines
 *     an engine has a request                link_post_request()
 *     link_wake_ns() has come                link_drop_before() if it is crowded; link_tick(), and do what it says
 *     after all of these                     link_next_parcel() into the socket, until it returns false
 *
 * A host's driver, with one link for each peer, made when the first parcel of that peer comes:
 *
 *     a parcel has come                      link_receive(), and answer the requests in it; link_work_begin() for those
 *                                            that are answered later
 *     there is a reply                       link_post_reply(); link_work_end() after those that came later
 *     each turn of its loop                  room_next_link() until it returns NULL
 *     after all of these, for that link      link_next_parcel() into the socket, until it returns false
 *
 * A host's link needs no timer. It may be destroyed at any time, best when nothing has come for minutes: if the peer
 * comes back, it notices the new link by itself, and sends again what has no answer.
 *
 * `now_ns` is the time of any monotonic clock, and never 0. All functions belong to one thread. None blocks, and none
 * calls anybody back.
 */
#ifndef NET_LINK_LINK_H
#define NET_LINK_LINK_H

#include "net/link/host_release.h"
#include "net/link/room.h"
#include "net/link/throttle.h"
#include "net/wire/packet.h"

/** An idle link takes less than 1 KiB. */
struct peer_link;

/** A client's end, for one host; link_connect() comes first. NULL if out of memory. */
struct peer_link *link_create_client(void);
/** Let a client's end obey the throttle of its process, which outlives the link. */
void link_set_throttle(struct peer_link *link, struct throttle *throttle);
/** The process has so many links to this host. They divide the memory for requests that no operation needs any more. */
void link_set_sharer_count(struct peer_link *link, unsigned count);
/**
 * A host's end, for one peer. NULL if out of memory.
 * @room     Shared by all links of the host, and outlives them.
 * @context  The driver's own, to find the peer of a link that room_next_link() returns.
 */
struct peer_link *link_create_host(struct room *room, void *context, uint64_t random_seed);
void *link_context(const struct peer_link *link);
/** Whether the link uses version 2, where large payloads arrive in pieces, in reserved room. */
bool link_has_pieces(const struct peer_link *link);
/** Drops all that is under way. NULL is allowed. */
void link_destroy(struct peer_link *link);

/* ---------------------------------------------------------------- both ends */

/**
 * Queue one message; link_next_parcel() sends it. Its payload is referenced, and the rest is copied. For a request,
 * `now_ns` must not be later than the engine's send time, or the request may be sent twice.
 *
 * Fails with AREG_ENOMEM, or with AREG_EBUSY: PEER_QUEUE_BYTES_MAX bytes of replies are queued, or too many requests
 * wait after link_note_left(). The caller may ignore both: the client treats the message as lost. Otherwise, queued
 * requests have no limit; the client bounds them itself.
 */
enum areg_error link_post_request(struct peer_link *link, uint64_t now_ns, const struct request *request) MUST_USE;
enum areg_error link_post_reply(struct peer_link *link, uint64_t now_ns, const struct reply *reply) MUST_USE;
/** Post small replies that are already encoded; takes the writer. If out of memory, they are lost. */
void link_post_written(struct peer_link *link, uint64_t now_ns, struct packet_writer *replies);

/**
 * The next parcel to send; false: none at present. The caller owns it (packet_fini), and must send parcels at once and
 * in order. If the socket refuses a parcel, drop it: the link will detect the loss.
 */
bool link_next_parcel(struct peer_link *link, uint64_t now_ns, struct packet *parcel);

/**
 * A parcel has come.
 *
 * Returns  AREG_OK         `*packet` now holds messages, for packet_open(); the caller owns it (packet_fini).
 *          AREG_ENOTFOUND  There is no message for the caller: it was a piece, or news for the link itself.
 *          AREG_EINVAL     It was malformed; link_why() says how.
 *          AREG_EVERSION   It is of a version that we do not speak, or see link_host_is_too_old(). A host answers
 *                          REPLY_VERSION.
 *          With all errors the parcel has been dropped (packet_fini).
 */
enum areg_error link_receive(struct peer_link *link, uint64_t now_ns, struct packet *packet) MUST_USE;
/**
 * The destination of the next piece of a large payload, counted; empty if no piece is expected. A driver saves a copy
 * by receiving the next parcel's first payload there. If that payload is not the piece, the link moves it out.
 */
struct slice link_next_place(const struct peer_link *link);
/** What was wrong, for a log line; static. */
const char *link_why(const struct peer_link *link);

/** Payload bytes that are not sent yet. */
uint64_t link_queued_bytes(const struct peer_link *link);

/* ---------------------------------------------------------------- a client's end */

/**
 * The connection has come up, perhaps again. All queued messages are dropped, and must be posted again. While the
 * connection is down, do not post or call link_tick().
 */
void link_connect(struct peer_link *link, uint64_t now_ns);

/** Whether the host on this connection has shown that it is of a release before those of core/level.h. */
bool link_host_is_too_old(const struct peer_link *link);

/** The id and incarnation of the host on this connection, lent. They come before its first vote; zeroes until then. */
const struct registration *link_greeter(const struct peer_link *link);

enum link_verdict {
    LINK_FINE,
    LINK_LOST,   /* requests that were posted before *lost_before_ns, and have no answer, are to be posted again */
    LINK_SILENT, /* the host has answered no ping for long: close the connection, and make a new one */
};

/** When link_tick() is due; UINT64_MAX: not before another event. Any other function may change it. */
uint64_t link_wake_ns(const struct peer_link *link);
/**
 * Time has passed.
 *
 * @awaited_since_ns  When the oldest request was posted (or posted again) that still waits for this host's reply, over
 *                    all engines that share the link; 0: none waits. Only if one does is the host pinged.
 * @lost_before_ns    Set with LINK_LOST.
 */
enum link_verdict link_tick(struct peer_link *link, uint64_t now_ns, uint64_t awaited_since_ns,
                            uint64_t *lost_before_ns);
/** Whether the queue has grown so much that the driver should call link_drop_before(). */
bool link_is_crowded(const struct peer_link *link);
/**
 * No operation needs the requests posted before `before_ns`. If too many of their bytes are queued, drop the oldest.
 */
void link_drop_before(struct peer_link *link, uint64_t before_ns);
/** Whether the host has been pinged, and nothing has come from it since. */
bool link_is_pinged(const struct peer_link *link);
/** A client's end: whether the last large payload came after `since_ns`, and there was no memory for it. */
bool link_lacked_memory(const struct peer_link *link, uint64_t since_ns);
/**
 * Ping the host although no request waits for it, because another host was pinged. The same fault may have broken both
 * connections, and an operation would otherwise notice only in its next phase.
 */
void link_ping(struct peer_link *link, uint64_t now_ns);
/**
 * Report that the socket has moved bytes since the last call, which suggests that the host is alive.
 *
 * If that happens although a ping is long unanswered, the link sends only pings until the host is heard. On a slow link
 * this costs little, because further messages would wait behind the slow packet anyway. But a frame with a damaged size
 * swallows all that follows, and would look like a slow packet for as long as requests or replies flow into it.
 */
void link_note_left(struct peer_link *link, uint64_t now_ns);

/* ---------------------------------------------------------------- a host's end */

/**
 * Record that `count` requests of the last packet will be answered later. Call it before the next link_next_parcel().
 * Pass the returned turn to link_work_end() after posting the replies, or when the requests end without any. A client's
 * ping is answered only when all earlier work has ended.
 */
unsigned link_work_begin(struct peer_link *link, unsigned count);
void link_work_end(struct peer_link *link, unsigned turn, unsigned count);

/* ---------------------------------------------------------------- for tests and the simulator */

/** Set the largest piece size, before anything is posted. The default and maximum is PIECE_BYTES_MAX. */
void link_set_piece_bytes(struct peer_link *link, size_t piece_bytes);
/** After link_connect(): do not ask for the host's release. For a network that reorders packets, unlike TCP. */
void link_trust_release(struct peer_link *link);
/** Move the first payload of a parcel to where the next piece belongs, as if it had been received there. */
void link_place(const struct peer_link *link, struct packet *parcel);
/** Assert every invariant. */
void link_check(const struct peer_link *link);

#endif
