/*
 * The inside of a hub, shared by its own files only.
 *
 *   hub.c        which thread is the driver, and which are woken
 *   hub_table.c  the hubs of a process, and their handles
 *   lines.c      what travels on the connections that handles share
 *
 * The caller of these functions holds the hub's lock, except for hub_drain().
 */
#ifndef CLIENT_LIB_HUB_INSIDE_H
#define CLIENT_LIB_HUB_INSIDE_H

#include "client/lib/handle.h"
#include "client/lib/hub.h"
#include "net/link/link.h"

#include <stdatomic.h>

/** A connection. */
struct line {
    unsigned user_count;           /* handles; 0: the line is free */
    const struct keyring *keyring; /* of these handles */
    struct peer_link *link;
    struct areg_client *opener;      /* the handle whose request comes first in the next packet */
    bool is_due;                     /* there are requests to send */
    struct dealer_progress progress; /* at the last tick */
    uint64_t tick_ns;
    uint64_t grace_ns;     /* so much silence does not count */
    uint64_t delivered_ns; /* when the engines were last told of a payload */
    uint32_t connection_count;
    enum denial denial; /* of the last refused attempt since the last connection */
    char address[ADDRESS_BYTES_MAX + 1];
};

struct hub {
    pthread_mutex_t lock;
    unsigned index;
    bool is_inherited; /* it belongs to the parent process */
    bool is_torn;      /* forked in the middle of a call: memory may be inconsistent, and is never freed */
    struct dealers *dealers;
    unsigned client_count;
    unsigned watcher_count;                             /* handles whose descriptor was asked for */
    struct areg_client *clients[CLIENT_NUMBER_MAX + 1]; /* by number */
    unsigned number_end;                                /* one more than the highest in use */
    uint64_t generation;                                /* the largest generation of all destroyed engines */
    uint32_t asking_phase; /* the largest of all closed handles, whose replies may still arrive */

    struct areg_client *driver; /* its thread does the work for all; NULL: no thread waits at present */
    bool is_asleep;             /* the driver is sleeping on the sockets */
    bool has_successor;         /* the last driver has woken a thread, which will drive or resign in turn */
    bool has_muted;             /* some seat may be muted */
    uint64_t relief_ns;         /* until then, a thread that finds no driver leaves the work to the next one */
    uint64_t sleep_until_ns;
    uint64_t timer_ns; /* when the timer of `dealers` will go off */
    uint64_t wake_ns;  /* no engine or link has an earlier timer */

    struct areg_client *touched; /* these three are linked lists of handles */
    struct areg_client *waiting;
    struct areg_client *woken;  /* to be signalled when the lock is released */
    atomic_bool has_interrupts; /* some handle was interrupted, and may need waking */
    atomic_uint waking_count;   /* threads that were woken or have entered a call, and wait for the lock */
    pthread_cond_t gathered;    /* for a driver that waits for these threads */
    atomic_bool has_gathered;   /* a driver has already waited for these threads */

    struct throttle throttle;
    uint64_t turn_end_ns; /* of the last hub_take_events() */

    unsigned due_count;
    uint16_t due[DEALER_COUNT_MAX]; /* lines with something to send, in the order of their first request */
    struct line lines[DEALER_COUNT_MAX];
};

/** The hubs that the process has now. */
unsigned hub_table_count(void);
/** Wake the threads that have news, and release the lock. */
void hub_release(struct hub *hub);
/** A put ends when a quorum has its fragments. Before the handle is closed, send the other hosts theirs, too. */
void hub_drain(struct areg_client *client, uint64_t until_ns);
/** Send the requests that are due. */
void hub_flush(struct hub *hub);
/** Handle connection changes and received packets. Some may be left for the next turn. */
void hub_take_events(struct hub *hub);
/** Tick the engines and links whose timers are due. */
void hub_tick(struct hub *hub);

#endif
