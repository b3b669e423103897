/*
 * HTTP and TLS, by libmicrohttpd, for S3 and for the API.
 */
#ifndef GATEWAY_SERVER_H
#define GATEWAY_SERVER_H

#include "gateway/gateway.h"

#include <microhttpd.h>

/** What a protocol gives to the library. All callbacks get `arg`. */
struct server_options {
    int listen_fd;  /* taken; -1: the protocol adds its connections */
    unsigned flags; /* how the library runs */
    size_t buffer_bytes;
    unsigned connection_count_max;
    MHD_NotifyConnectionCallback note_connection;
    void *(*begin)(void *arg, const char *uri, struct MHD_Connection *http); /* only it gets the URI as it was sent */
    MHD_AccessHandlerCallback take_input;
    MHD_RequestCompletedCallback end;
    void *arg;
};

/** With TLS, a certificate must have been loaded. NULL: a resource is lacking. */
struct MHD_Daemon *server_open(const struct gateway *gateway, const struct server_options *options);

int server_fd_of(struct MHD_Connection *http);
/** Admit a connection that has started, or forget one that has closed. For `note_connection`. */
void server_note_connection(struct gateway *gateway, enum connection_kind kind, struct MHD_Connection *http,
                            void **context, enum MHD_ConnectionNotificationCode code);
/** NULL: it was refused. */
struct connection *server_connection_of(struct MHD_Connection *http);

struct peer_name {
    char text[64];
};
struct peer_name server_peer_of(struct MHD_Connection *http);

#endif
