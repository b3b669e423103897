/*
 * The API over HTTP. libmicrohttpd runs inside a loop, and a connection is suspended while its exchange waits.
 */
#ifndef GATEWAY_API_HTTP_H
#define GATEWAY_API_HTTP_H

#include "gateway/api/loop.h"
#include "gateway/server.h"

/** False: a resource is lacking. */
bool http_open(struct loop *loop);
/** It becomes readable when http_run() has work. */
int http_fd(const struct loop *loop);
/** It takes the socket. */
void http_add(struct loop *loop, int fd);
void http_run(struct loop *loop);
/** End all exchanges. Allowed if the loop has no server. */
void http_close(struct loop *loop);

/** The exchange has news for its client. */
void http_resume(struct exchange *exchange);
/** Close the connection without a further byte. */
void http_cut(struct exchange *exchange);
/** Call it now and then. It ends a request that waits for input from a client that has hung up. */
void http_notice_hang_up(const struct exchange *exchange);

#endif
