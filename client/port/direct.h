/*
 * Direct requests: requests of any kind to single hosts, outside any quorum. They use the port's connections, but
 * their replies bypass its engine.
 *
 * A request is sent when its host is connected, and again on each new connection. It is repeated while the host is
 * silent or busy; any other reply is final. A run ends when each host has answered all its requests, has refused the
 * connection, or has used up its time (enum direct_wait).
 */
#ifndef CLIENT_PORT_DIRECT_H
#define CLIENT_PORT_DIRECT_H

#include "client/port/port.h"
#include "core/message.h"

/** How long a run waits for a host after the first host has finished. So a host that is down costs no whole timeout. */
enum direct_wait {
    DIRECT_USUAL,    /* 1 s, or 4 s if it has connected: an overloaded machine is not down */
    DIRECT_OPTIONAL, /* 0.2 s: it is probably gone */
    DIRECT_QUICK,    /* 1 s in any case */
    DIRECT_AWAITED,  /* until the deadline, or 1 s if nothing listens at its address */
    DIRECT_NEVER,    /* not at all: its replies count if they come while other hosts are awaited */
    DIRECT_BULK,     /* 4 s after its own last final reply, then it is dismissed. It gets 32 requests at a time */
};

struct direct_host {
    char address[ADDRESS_BYTES_MAX + 1];
    enum direct_wait wait;
    enum denial denial; /* why the last attempt to connect was refused, by the host or by us */
    struct proof proof; /* of the last connection */
    bool is_absent;     /* nothing listens at its address */
    bool is_dismissed;  /* set it to stop retrying and waiting; replies that still come are taken */

    /* Private. */
    uint16_t line;
    uint32_t connection;    /* the last one that was seen; 0: none */
    unsigned pending_count; /* requests without a final reply */
    unsigned sent_count;    /* of these, those that were sent */
    uint64_t sent_ns;
    uint64_t progress_ns; /* of the last final reply, or the start of the run */
    uint64_t soon_ns;     /* when to send ahead of the usual retry; UINT64_MAX: no need */
};

struct direct_request {
    unsigned host;
    struct request request;
    void *context;
    /* AREG_OK: `reply` is final. AREG_EVERSION: the host does not support this kind of request, or our version of the
     * protocol. AREG_EUNAVAIL: no final reply has come. AREG_ECANCELED: see direct_cancel(). */
    enum areg_error error;
    bool has_reply;
    struct reply reply;     /* the last one. Its payload is kept, but its other slices last only during `on_reply` */
    uint32_t round_trip_us; /* since `sent_ns`: a reply that comes after a retry may belong to the first try */

    /* Private. */
    uint32_t connection; /* on which it was last sent; 0: not yet */
    uint64_t sent_ns;    /* when it was first sent on that connection */
};

enum direct_verdict {
    DIRECT_ACCEPT,     /* the reply is final */
    DIRECT_RETRY,      /* ask again, as after silence */
    DIRECT_RETRY_SOON, /* ask again after about the time of a commit */
};

/** The caller sets the first four fields, and zeroes the others. Callbacks run on any thread, under the port's lock. */
struct direct {
    struct port *port;
    /* A host has connected, perhaps again, and nothing was sent yet. It may add and cancel requests. NULL: none. */
    void (*on_connect)(struct direct *direct, unsigned host);
    /*
     * Judges each reply, except those that mean AREG_EVERSION. It may change the request, or add another one, which
     * moves `asked`. NULL: retry after BUSY.
     */
    enum direct_verdict (*on_reply)(struct direct *direct, struct direct_request *asked);
    void *arg;

    unsigned host_count;
    struct direct_host *hosts;
    unsigned request_count;
    struct direct_request *requests; /* in the order of direct_add() */

    /* Private. */
    enum areg_error error;
    unsigned request_room;
    uint32_t first_phase; /* of requests[0]; the others follow */
    uint64_t first_ns;    /* when the first host finished; 0: none has */
};

/** Add a host, and copy its address. Hosts are numbered from 0. Errors of these three are left to direct_run(). */
void direct_add_host(struct direct *direct, const char *address, enum direct_wait wait);
/** The number of the host at this address, which is added if necessary. */
unsigned direct_host_at(struct direct *direct, const char *address, enum direct_wait wait);
/** Queue a request. Its `op` and `phase` are overwritten, its payload is referenced, its other slices are borrowed. */
void direct_add(struct direct *direct, unsigned host, const struct request *request, void *context);
/** End the host's requests that have no final reply. */
void direct_cancel(struct direct *direct, unsigned host);

/**
 * Send the requests, and wait for their replies until `until_ns` at most, or until the port is interrupted. Its
 * operations go on meanwhile, but their outcomes may wait. Returns AREG_ENOMEM or AREG_EBUSY (too many hosts) if
 * anything could not be added. Hosts that do not answer are no error.
 */
enum areg_error direct_run(struct direct *direct, uint64_t until_ns) MUST_USE;
/** Drop the requests and their replies, and keep the hosts for another run. */
void direct_clear(struct direct *direct);
/** Free everything. It also cleans up after a thread that was cancelled in direct_run(). */
void direct_fini(struct direct *direct);

/** For the driver, with the lock: a reply has come on this line. */
void direct_hear(struct direct *direct, unsigned line, const struct reply *reply);

/** Whether the request has ended because the host's release is too old (core/level.h). */
static inline bool direct_is_too_old(const struct direct_request *asked)
{
    return asked->error == AREG_EVERSION && asked->reply.status == REPLY_VERSION && asked->reply.hello.is_too_old;
}

#endif
