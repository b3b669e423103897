/*
 * Keeps the connections and their requests within the gateway's memory.
 *
 * The memory is cut into shares, so that slow clients and large transfers cannot hold up small requests. Requests wait
 * for a share in turn. While one waits, holders whose clients have stalled are closed. At the limit of connections, a
 * new one replaces the one that has been without progress for longest.
 *
 * A connection is a *stranger's* until it has shown a user's signature. Strangers wait longer, and cannot push users
 * out of more than half of the connections.
 *
 * No wait of S3 is circular: a request that holds any share except SHARE_BUFFER never waits for memory. A transaction
 * of the API may wait with its large body, until its timeout.
 */
#ifndef GATEWAY_ADMISSION_H
#define GATEWAY_ADMISSION_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/queue.h>

enum {
    GATEWAY_BYTES_MIN = 256 << 20,
    SPARE_CONNECTION_COUNT = 64,      /* beyond the limit, while evicted ones end */
    CONNECTION_BODY_BYTES = 16 << 10, /* a body or a reply of this size needs no share */
    LARGE_BLOCK_BYTES = 512 << 10,    /* of a download, on its way to the socket */
};

/** One of S3 has a thread and large buffers, so it takes the memory of twelve of the API. */
enum connection_kind { CONNECTION_S3, CONNECTION_API };

enum share_kind {
    SHARE_WORK,   /* for calls to the cluster; it is never held while the gateway waits for the client */
    SHARE_BUFFER, /* for a small body or reply on its way */
    SHARE_STREAM, /* for the pieces of a large object, and its calls, while the client is fast */
    SHARE_TURN,   /* for one piece between the cluster and a spool; like SHARE_WORK, it is never held for a client */
    SHARE_WATCH,  /* for the keys of watches, and for events that wait for another share; nobody waits for it */
    SHARE_COUNT,
};

struct reservation {
    enum share_kind share;
    uint64_t bytes;
};

TAILQ_HEAD(connection_list, connection);

struct admission_figures {
    unsigned connection_count;
    unsigned waiting_count;
    uint64_t evicted_count;
    uint64_t reserved_bytes;
};

struct admission {
    pthread_mutex_t lock;
    struct connection_cost {
        unsigned weight; /* its memory, in connections of the API */
        unsigned descriptor_count;
    } limit, used, of_strangers;
    unsigned block_count;               /* large blocks that are free */
    unsigned leaving_count;             /* of S3: evicted, but not yet destroyed */
    struct connection_list connections; /* without the evicted ones */
    struct share {
        uint64_t bytes;
        uint64_t used_bytes;
        uint64_t leaving_bytes; /* of those, held by evicted connections */
        struct connection_list queue;
        atomic_uint waiting_count;
    } shares[SHARE_COUNT];
    struct admission_figures figures;
};

void admission_init(struct admission *admission, uint64_t memory_bytes, unsigned descriptor_count, bool has_watches);
/** If there are no connections of the other kind. */
unsigned admission_count_max(const struct admission *admission, enum connection_kind kind);
struct admission_figures admission_figures(struct admission *admission);
/** False: all large blocks are in use. */
bool admission_take_block(struct admission *admission);
void admission_give_block(struct admission *admission);
/** Shut down all connections, and end their waits. */
void admission_evict_all(struct admission *admission);

/** `fd` stays open until after connection_destroy(). NULL: it is refused, and has been shut down. */
struct connection *connection_create(struct admission *admission, enum connection_kind kind, int fd);
void connection_destroy(struct connection *connection);
/** It is a user's from now on. */
void connection_trust(struct connection *connection);

/* Between these two, the gateway works for the connection. The other time counts against its client. */
void connection_enter(struct connection *connection);
/** The time before a request's head is no sign of a slow client. */
void connection_begin_request(struct connection *connection);
/** Returns the time since connection_enter(). `moved_bytes` is UINT32_MAX at the beginning and end of a request. */
uint64_t connection_leave(struct connection *connection, uint64_t moved_bytes);

/** Whether it should do without SHARE_STREAM: its client is slow, or another request waits for that share. */
bool connection_must_yield(const struct connection *connection);

/** Make the connection hold at least so much. False: it was evicted, or the deadline has passed (0: do not wait). */
bool connection_reserve(struct connection *connection, struct reservation wanted, uint64_t deadline_ns);
/** Close the stalled holders that keep this reservation out. A wait in connection_reserve() does that by itself. */
void admission_make_room(struct admission *admission, struct reservation wanted);
bool connection_holds(const struct connection *connection, enum share_kind share);
/** Give back what it holds beyond this. */
void connection_shrink(struct connection *connection, struct reservation kept);
void connection_release(struct connection *connection, enum share_kind share);

#endif
