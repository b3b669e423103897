/*
 * The HTTP API (docs/internals/gateway.md). It has one thread for each hub, which never waits for a single request.
 */
#ifndef GATEWAY_API_API_H
#define GATEWAY_API_API_H

#include "gateway/gateway.h"

struct api;

/** It takes `listen_fd`, and stops listening when the gateway is stopping. NULL: a resource is lacking. */
struct api *api_open(struct gateway *gateway, int listen_fd);
/** End all connections, and wait for the threads. NULL is allowed. */
void api_close(struct api *api);

#endif
