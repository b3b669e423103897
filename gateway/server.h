/*
 * HTTP and TLS, by libmicrohttpd. Each connection has a thread, on which its requests may block.
 */
#ifndef GATEWAY_SERVER_H
#define GATEWAY_SERVER_H

#include "gateway/gateway.h"
#include "gateway/tls.h"

struct MHD_Daemon;

/** It takes `listen_fd`. A certificate must have been loaded. NULL: a resource is lacking. */
struct MHD_Daemon *server_open(struct gateway *gateway, int listen_fd, struct tls_files tls);
/** Refuse new connections. */
void server_quiesce(struct MHD_Daemon *server);
/** End all connections, and wait for their threads. */
void server_close(struct MHD_Daemon *server, struct gateway *gateway);

#endif
