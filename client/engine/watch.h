/*
 * The engine's part of a watch: it follows the hosts' hints, and names the keys to read (docs/internals/watch.md).
 *
 * A watch is no operation: it has no deadline, and does not count towards `inflight_max`. Its owner reads the keys with
 * ordinary operations, and reports each outcome. All functions are events of the engine (client/engine/client.h).
 */
#ifndef CLIENT_ENGINE_WATCH_H
#define CLIENT_ENGINE_WATCH_H

#include "client/engine/client.h"

#include <areg.h>

struct watch;
struct watched_key;

/* If a timer fires later than this, the application was outside the library, and replies may be waiting. */
#define WATCH_LATE_NS UINT64_C(250000000)

struct watch_options {
    struct slice key; /* copied */
    bool is_prefix;
    struct tag after; /* of one key: the tag that the owner has */
    void *context;    /* not NULL; for client_next_watch() */
};

enum watch_state { WATCH_STARTING, WATCH_CURRENT, WATCH_UNAVAILABLE };

struct watch_status {
    enum watch_state state;
    enum areg_error error; /* the watch cannot go on */
    bool is_reliable;      /* a quorum of each shard reports changes now */
    char detail[160];      /* of the error, or of WATCH_UNAVAILABLE */
};

/** Needs client_is_ready(). NULL if out of memory; other errors are in the status. */
struct watch *client_watch_open(struct client *client, uint64_t now_ns, const struct watch_options *options);
/** NULL is allowed. */
void client_watch_close(struct client *client, struct watch *watch);
/** The context of a watch whose status or client_watch_due_ns() may have changed; NULL: there is none. */
void *client_next_watch(struct client *client);
/** Lent until the next event. */
const struct watch_status *client_watch_status(const struct watch *watch);

struct watch_read {
    struct watched_key *subject;
    struct slice key; /* lent until client_watch_end_read() */
    bool needs_value; /* otherwise a stat is enough */
    bool is_repeated; /* the last read has settled nothing */
    /* The outcome. */
    bool is_late; /* it came more than WATCH_LATE_NS after the deadline */
    enum areg_error error;
    struct tag tag;
};

/** When the next key is to be read; UINT64_MAX: all keys are clean, or are being read. */
uint64_t client_watch_due_ns(const struct watch *watch);
/** When a host of the watch last delivered a payload, or a piece of one; 0: never. */
uint64_t client_watch_delivered_ns(const struct client *client, const struct watch *watch);
/** Take a key that is due; false: there is none. */
bool client_watch_begin_read(struct watch *watch, uint64_t now_ns, struct watch_read *read);
/** Returns the event that the outcome means for the key; 0: none. `detail` is that of the error. */
enum areg_event_kind client_watch_end_read(struct client *client, struct watch *watch, uint64_t now_ns,
                                           struct watch_read *read, const char *detail);
/** The owner of a watch of one key has found this tag, after its last client_watch_begin_read(). */
void client_watch_note_tag(struct watch *watch, uint64_t now_ns, struct tag tag);

#endif
