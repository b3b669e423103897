/*
 * A small HTTP server on a thread of its own: libmicrohttpd speaks the protocol, and this file admits the connections.
 * It answers GET and HEAD, once for each connection.
 *
 * Whatever clients do, it takes a bounded share of the descriptors, the memory and the CPU. When all its places are
 * taken, a new connection replaces the oldest one, so clients that never read or never ask cannot lock out the others.
 */
#ifndef NET_DAEMON_HTTP_SERVER_H
#define NET_DAEMON_HTTP_SERVER_H

#include "net/server/listener.h"

#include <stddef.h>

enum { HTTP_OK = 200, HTTP_NOT_FOUND = 404, HTTP_UNAVAILABLE = 503 };

struct http_answer {
    unsigned status;
    const char *content_type; /* NULL: plain text */
    const char *body;         /* lent until the next call of the handler */
};

struct http_handler {
    struct http_answer (*answer)(const char *path, void *arg); /* on the server's thread; `path` has no query */
    void *arg;
};

struct http_server;

/** Listen on `address`, with the forms and errors of listener_open(), and start the thread. Also AREG_ENOMEM. */
enum areg_error http_server_open(struct http_server **server, const char *address, struct http_handler handler,
                                 char why[NET_WHY_BYTES]) MUST_USE;
/** End the thread, and close all connections. NULL is allowed. */
void http_server_close(struct http_server *server);
/** The numeric HOST:PORT that it is bound to; lent for the life of the server. */
const char *http_server_address(const struct http_server *server);

#endif
