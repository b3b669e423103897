/*
 * S3 over HTTP. Each connection has a thread, on which its requests may block.
 */
#ifndef GATEWAY_S3_HTTP_H
#define GATEWAY_S3_HTTP_H

#include "gateway/server.h"

/** It takes `listen_fd`. NULL: a resource is lacking. */
struct MHD_Daemon *s3_open(struct gateway *gateway, int listen_fd);
/** Refuse new connections. */
void s3_quiesce(struct MHD_Daemon *server);
/** End all connections, and wait for their threads. */
void s3_close(struct MHD_Daemon *server, struct gateway *gateway);

#endif
