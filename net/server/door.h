/*
 * The door of a host with a key: accepts connections, runs their handshakes, and hands the admitted ones to the gate.
 *
 * It has a thread of its own, so that strangers cannot keep the host from serving. A stranger costs a descriptor and
 * about 2 KiB, for 5 s at most. Any thread may call these functions.
 */
#ifndef NET_SERVER_DOOR_H
#define NET_SERVER_DOOR_H

#include "net/server/gate.h"
#include "net/socket/stream.h"

struct door;

/** An admitted connection. */
struct arrival {
    struct arrival *next;
    struct stream *stream;
    struct caller caller;
    struct grant grant; /* as the caller was told */
};

/**
 * Start the thread; takes `listen_fd`, also after an error. It writes to the eventfd `wake_fd` when there is news.
 * NULL without memory, threads or descriptors.
 */
struct door *door_open(int listen_fd, int wake_fd, const struct gate_options *options);
/** As gate_add_listener(). */
bool door_add_listener(struct door *door, int listen_fd) MUST_USE;
/** NULL is allowed. */
void door_close(struct door *door);

void door_set_list(struct door *door, struct allow_list *list, bool is_confirmed);
void door_set_key(struct door *door, const struct key_pair *own);
unsigned door_handshake_count(const struct door *door);

/**
 * False: nothing has happened since the last call. Otherwise the caller takes a reference to the present list, and the
 * chain of arrivals, each for free(). Arrivals may have been judged by an earlier list.
 */
bool door_take_news(struct door *door, struct allow_list **list, struct arrival **arrivals);

/** The grant of a caller, whose name is filled in; NULL: the list refuses the caller, for the reason `*refusal`. */
const struct grant *door_judge(const struct allow_list *list, struct caller *caller, enum refusal *refusal);

#endif
