/*
 * Options and helpers for all our ZeroMQ sockets.
 *
 * ZeroMQ's heartbeats stay off, and its receive queues are unlimited. Otherwise ZeroMQ aborts the process if a
 * connection with a full queue breaks while a heartbeat is due, and it mistakes a large frame on a slow link for
 * silence. Higher layers detect dead peers, and stop senders before they fill a queue.
 */
#ifndef NET_SERVER_SOCKET_H
#define NET_SERVER_SOCKET_H

#include <stdbool.h>
#include <stdint.h>

/** Open a ZeroMQ socket with our options, for a numeric address; NULL with errno. Close it with zmq_close(). */
void *socket_open(void *context, int type, const char *address);
/** End a context whose sockets are closed. */
void socket_end_context(void *context);

/** How long zmq_close() and zmq_ctx_term() go on sending what is queued. */
void socket_set_linger(void *socket, uint32_t linger_ms);

/** A descriptor that becomes readable when socket_look() may have changed. It is edge-triggered. */
int socket_fd(void *socket);

struct socket_state {
    bool has_input;
    bool can_send; /* a DEALER: it is connected */
};
/** The socket's current state. Also lets ZeroMQ process pending connection events. */
struct socket_state socket_look(void *socket);

#endif
