/*
 * Connections that handles share. A process has one hub, unless it asks for more.
 *
 * Each handle has an engine of its own. The hub sends the requests of all engines to the hosts, and gives each reply to
 * the engine that asked. It has no thread of its own: of the application's threads that wait for something, one is the
 * driver. It sleeps on the sockets and does the work for all; the others sleep until the driver wakes them. So a
 * program with a single thread pays for no switch between threads.
 *
 * One lock guards the hub and the engines. The application's callbacks run without it.
 */
#ifndef CLIENT_LIB_HUB_H
#define CLIENT_LIB_HUB_H

#include "client/port/port.h"
#include "core/base/error.h"
#include "core/limits.h"
#include "net/socket/dealers.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdint.h>

struct areg_client;
struct client_done;
struct hub;

/** The first member of whatever hub_return() hands to a handle. */
struct hub_item {
    struct hub_item *next;
};

/** The hub's state for one handle. */
struct hub_seat {
    struct hub *hub;
    uint32_t number;    /* of the handle among those of the hub */
    uint64_t wake_ns;   /* when its engine's next tick is due */
    uint64_t alarm_ns;  /* when its next call is due */
    bool wants_cluster; /* its calls are due when the engine has the cluster map, or has been refused */
    bool is_alarmed;    /* one of these has happened; the handle clears it */
    bool is_curious;    /* wake its thread for any event of the engine, not only for outcomes; the handle sets it */
    bool is_held_back;  /* its thread submits several operations: send none before all are admitted */
    bool has_news;      /* since its thread went to sleep */
    bool is_waiting;    /* its thread sleeps until another one wakes it */
    bool is_drained;    /* it is being closed, and no longer waits for its lines to send */
    bool is_touched;    /* something has happened to its engine in this turn */
    struct hub_item *returned; /* outcomes of offloaded operations, the last one first */
    struct areg_client *touched_next;
    struct areg_client *waiting_next;
    struct areg_client *woken_next;
    sem_t woken;    /* posted once for each time that another thread ends `is_waiting` */
    int event_fd;   /* readable: areg_run() has something to do, though no socket says so; -1: areg_fd() is not used */
    int watched_fd; /* what areg_fd() gives out: readable with event_fd, or with any socket; -1: none yet */
    bool is_event_set;
    bool is_muted;                    /* watched_fd ignores the sockets, because a driver watches them */
    int cancel_state;                 /* its thread's pthread cancel state before it took the lock */
    atomic_bool is_interrupted;       /* end its current wait, or else its next one */
    uint64_t peer_births;             /* client_peer_births() when all peers last had their lines */
    unsigned line_count;              /* entries of `lines` that are initialized */
    uint16_t lines[DEALER_COUNT_MAX]; /* line of each peer; LINE_NONE: it has none */
    uint16_t peers[DEALER_COUNT_MAX]; /* peer of each line; LINE_NONE: this handle does not use the line */
    uint64_t packets_sent;
    uint64_t overhead_sent; /* bytes of headers, counted for the handle with the first message in the packet */
    uint64_t overhead_received;
};

/* The hubs that programs can name are followed by as many for the workers of client/lib/offload.h. */
enum { HUB_COUNT_MAX = 2 * AREG_HUB_COUNT_MAX };

/** Join a hub, creating it for the first handle. AREG_ENOMEM, AREG_EIO. */
enum areg_error hub_join(struct areg_client *client, unsigned hub_index) MUST_USE;
unsigned hub_index_of(const struct areg_client *client);
/** The first generation for a new engine's operation ids (struct client_options). */
uint64_t hub_generation(const struct areg_client *client);
/**
 * Leave the hub. The last handle closes all connections, after waiting for up to `linger_ms` until all that is queued
 * was sent. The engine must still exist.
 */
void hub_leave(struct areg_client *client, uint32_t linger_ms);

/** Between these two calls the thread cannot be cancelled, and no code of the application runs. */
void hub_lock(struct areg_client *client);
void hub_unlock(struct areg_client *client);

/** Whether this is a forked child and the handle belongs to the parent. Then only hub_leave() may be called. */
bool hub_is_inherited(const struct areg_client *client);
/**
 * Whether a signal handler forked in the middle of a call, so that the handle's memory may be inconsistent. Then not
 * even hub_leave() may be called.
 */
bool hub_is_torn(const struct areg_client *client);
/** End the handle's present hub_sleep(), or its next one. On any thread without the lock, and in a signal handler. */
void hub_interrupt(struct areg_client *client);
bool hub_is_interrupted(const struct areg_client *client);
/** On a thread of the library, without any hub's lock: add an item to the seat's `returned`, and wake the handle. */
void hub_return(struct areg_client *client, struct hub_item *item);
/** Return and clear the interrupt flag. */
bool hub_take_interrupt(struct areg_client *client);

/* The following functions need the lock. */

/** Queue the engine's requests for their hosts. */
void hub_post(struct areg_client *client);
/** The same, and send them at once. */
void hub_send(struct areg_client *client);
/** Wake the handle at this time, in place of its last alarm. */
void hub_set_alarm(struct areg_client *client, uint64_t alarm_ns);
/** An operation begins: the throttle must leave it time to finish. */
void hub_note_deadline(struct areg_client *client, uint64_t now_ns, uint64_t deadline_ns);
/** An operation has ended. With `may_throttle`, large values are throttled if they make small operations slow. */
void hub_note_latency(struct areg_client *client, const struct client_done *done);
/** Send what was queued, and give replies to the engines. */
void hub_work(struct areg_client *client);
/** The same, and look at the sockets first. For callers that do not sleep. */
void hub_look(struct areg_client *client);
/** Sleep until there is news for this handle, `until_ns`, or hub_interrupt(). The lock is released during the sleep. If
 * the thread is cancelled in it, another thread takes over its work. */
void hub_sleep(struct areg_client *client, uint64_t until_ns);

/** Handles share connections only if they share a keyring: another handle's that is like this one, else this one. */
struct keyring *hub_find_keyring(const struct areg_client *client, struct keyring *keyring);
/** Connect to a host that the engine does not know of; LINE_NONE if that is impossible at present. */
uint16_t hub_take_line(struct areg_client *client, const char *address);
void hub_give_line(struct areg_client *client, uint16_t line);
bool hub_line_is_up(const struct areg_client *client, uint16_t line);
/** If the line is down, forget its denial, and try to connect now. */
void hub_retry_line(struct areg_client *client, uint16_t line);
struct line_state hub_line_state(const struct areg_client *client, uint16_t line);
/** Send a request that is not the engine's. It may get lost. */
void hub_ask(struct areg_client *client, uint16_t line, const struct request *request);

/** Whether connections are missing because the process is at a limit. */
bool hub_is_starved(const struct areg_client *client);
/** Whether an allocation has failed in the last seconds, so that a message may have been dropped. */
bool hub_lacked_memory(const struct areg_client *client);
/** May be called on any thread, with or without the lock. */
void hub_note_failed_allocation(void);

/** The descriptor for areg_fd(); -1 if descriptors are exhausted. */
int hub_watch(struct areg_client *client);
/** Before returning to the application: if areg_fd() is in use, make its descriptor readable if there is something to
 * do. */
void hub_rest(struct areg_client *client, bool has_more_to_do);

#endif
