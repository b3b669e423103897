/*
 * A client's connections, one to each of a set of hosts.
 *
 * A lost connection is made again, also after a protocol error, at the next address of the host's name. Names are
 * looked up on threads of their own (net/socket/lookup.h). All other work is done inside the calls of these functions;
 * between the calls, the kernel goes on sending what it has taken.
 *
 * A peer keeps its number, the lowest that was free, until it is removed. Only dealers_sleep() and dealers_wait()
 * block. All functions except dealers_sleep() and dealers_interrupt() belong to one thread at a time. A packet for a
 * peer that is not connected is dropped, never kept for later: its sender repeats the request.
 *
 * One descriptor covers all connections and the timer. A typical loop:
 *
 *     dealers_receive()      until it returns false
 *     dealers_next_change()  until it returns false
 *     dealers_next_refusal() until it returns false
 *     dealers_send() ...
 *     dealers_set_timer()
 *     dealers_wait(), or dealers_arm() and then sleep on dealers_fd() elsewhere
 */
#ifndef NET_SOCKET_DEALERS_H
#define NET_SOCKET_DEALERS_H

#include "core/limits.h"
#include "net/socket/keyring.h"
#include "net/wire/packet.h"

#include <stdint.h>

struct dealers;

/** No peers yet. AREG_ENOMEM, AREG_EIO (descriptors are used up). */
enum areg_error dealers_create(struct dealers **dealers) MUST_USE;
/** Sends what is queued for up to `linger_ms`, then closes every connection. NULL is allowed. */
void dealers_destroy(struct dealers *dealers, uint32_t linger_ms);
/**
 * In a forked child: close all descriptors without sending anything, since the parent still uses the connections.
 * Afterwards, call only dealers_free().
 */
void dealers_forget(struct dealers *dealers);
/** Free the memory. */
void dealers_free(struct dealers *dealers);

/**
 * Begin to connect to one more host, "tcp://HOST:PORT". Returns at once; an attempt that fails is repeated.
 * With a keyring, which is referenced, the connection is sealed; with NULL it is open.
 * AREG_EINVAL (no such address), AREG_EBUSY (DEALER_COUNT_MAX peers).
 */
enum areg_error dealers_add(struct dealers *dealers, const char *address, struct keyring *keyring) MUST_USE;
/** Close a connection, and drop what is queued for it. */
void dealers_remove(struct dealers *dealers, unsigned peer_index);
/** The peer has been silent for too long: connect to it anew. */
void dealers_renew(struct dealers *dealers, unsigned peer_index);
/** If the peer waits for its next attempt to connect, begin that attempt now. */
void dealers_retry_now(struct dealers *dealers, unsigned peer_index);
/** The same after the shortest pause between attempts, so that it can be called at any rate. */
void dealers_retry_soon(struct dealers *dealers, unsigned peer_index);
/** Whether nothing listens at the peer's address: connections are refused, or its machine or name does not exist. */
bool dealers_is_absent(const struct dealers *dealers, unsigned peer_index);
/** One more than the highest number in use. */
unsigned dealers_count(const struct dealers *dealers);

/**
 * A connection came up (it can be sent to from now on), or was lost, as far as dealers_wait() and dealers_receive()
 * have noticed. False: nothing has changed since.
 */
bool dealers_next_change(struct dealers *dealers, unsigned *peer_index, bool *is_up);
/** The peer's state as last reported by dealers_next_change(). */
bool dealers_is_up(const struct dealers *dealers, unsigned peer_index);

/** Of a peer that is up. */
struct proof dealers_proof(const struct dealers *dealers, unsigned peer_index);
/** The next attempt to connect that either end has refused; attempts go on. False: there is no more. */
bool dealers_next_refusal(struct dealers *dealers, unsigned *peer_index, enum denial *denial);

/** Send a packet, which is taken in any case. False: dropped (not connected, or PEER_QUEUE_BYTES_MAX reached). */
bool dealers_send(struct dealers *dealers, unsigned peer_index, struct packet *packet);
/** As dealers_send(), but the packet waits for dealers_flush(), so that several leave in one system call. */
bool dealers_queue(struct dealers *dealers, unsigned peer_index, struct packet *packet);
void dealers_flush(struct dealers *dealers, unsigned peer_index);
/** The next packet of any peer; the caller owns it (packet_fini). False: there is none at present. */
bool dealers_receive(struct dealers *dealers, unsigned *peer_index, struct packet *packet);
/** Whether the last poll has shown input that is not received yet. Otherwise dealers_receive() polls again. */
bool dealers_have_input(const struct dealers *dealers);
/**
 * After a packet from this peer: receive the next packet's first payload into `place`, if it fits. Takes the reference.
 */
void dealers_offer(struct dealers *dealers, unsigned peer_index, struct slice place);

/** Wake up at this time of CLOCK_MONOTONIC, in nanoseconds; UINT64_MAX: never. Replaces the time set before. */
void dealers_set_timer(struct dealers *dealers, uint64_t wake_ns);
/** Sleep until there is something to do, or the timer's time has come, for up to `wait_ms` (-1: for ever). */
void dealers_wait(struct dealers *dealers, int wait_ms);

/** Whether a connection attempt has failed for lack of a descriptor, a thread or memory. */
bool dealers_are_starved(const struct dealers *dealers);

struct dealer_progress {
    uint64_t queued_bytes;      /* for the peer, that the kernel has not accepted yet */
    uint64_t unconfirmed_bytes; /* stream_unconfirmed_bytes() */
    /* While these totals grow, the peer is alive. */
    uint64_t left_bytes;     /* that the kernel accepted after its buffer had been full */
    uint64_t gathered_bytes; /* stream_gathered_bytes() of the present connection */
};
struct dealer_progress dealers_progress(const struct dealers *dealers, unsigned peer_index);

/*
 * Several threads may take turns with one set of dealers, under a lock of theirs. A thread sleeps without the lock:
 *
 *     dealers_is_quiet()     with the lock: false if there is something to do
 *     dealers_sleep()        without it
 *     dealers_note()         with the lock again
 *
 * A thread that uses the dealers meanwhile may take the events that would have ended this sleep. So before it releases
 * the lock, it calls dealers_have_work(), and dealers_poke() if that returns true.
 */
enum { DEALERS_NEWS_MAX = 64 };
struct dealers_news {
    unsigned count;
    struct {
        uint32_t what;
        uint32_t events;
    } at[DEALERS_NEWS_MAX];
};
/** Whether there is work that no descriptor signals. Also sets the timer for the next attempt to connect. */
bool dealers_have_work(struct dealers *dealers);
bool dealers_is_quiet(struct dealers *dealers);
/** Until there is something to do, the timer's time has come, or dealers_poke() is called. Any thread. */
void dealers_sleep(const struct dealers *dealers, struct dealers_news *news, int wait_ms);
void dealers_note(struct dealers *dealers, const struct dealers_news *news);
/** End the present dealers_sleep(), or the next one. */
void dealers_poke(struct dealers *dealers);
/** The same, on any thread without the lock, and in a signal handler. */
void dealers_interrupt(const struct dealers *dealers);

/** Polls readable when there is work to do or the timer has expired. Call dealers_arm() before polling it. */
int dealers_fd(const struct dealers *dealers);
/**
 * Prepare dealers_fd() for polling, after the last call of the functions above. `more_to_do` makes it readable at once,
 * for the caller's own work.
 */
void dealers_arm(struct dealers *dealers, bool more_to_do);

struct dealers_counters {
    uint64_t packets_sent;
    uint64_t packets_received;
    uint64_t bytes_sent; /* of headers and payloads, without framing */
    uint64_t bytes_received;
    uint64_t packets_unsent; /* dropped: the peer was not connected, or its queue was full */
};
const struct dealers_counters *dealers_counters(const struct dealers *dealers);

#endif
