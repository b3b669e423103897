#include "gateway/server.h"

#include "gateway/tls.h"

#include <netdb.h>
#include <netinet/tcp.h>

enum {
    UNSENT_BYTES_MAX = 512 << 10, /* in the kernel, which would otherwise keep 4 MiB for each slow client */
    STACK_BYTES = 1 << 20,
};

/* Our own parsers read the URI as it was sent. From 1.0 on, the library would refuse some of them in its own words. */
/* NOLINTNEXTLINE(readability-non-const-parameter): the library's type */
static size_t keep_escapes(void *arg, struct MHD_Connection *http, char *text)
{
    (void)arg, (void)http;
    return strlen(text);
}

struct MHD_Daemon *server_open(const struct gateway *gateway, const struct server_options *options)
{
    char priorities[] = "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1";
    const struct MHD_OptionItem tls_options[] = {{MHD_OPTION_HTTPS_CERT_CALLBACK, 0, (void *)tls_retrieve},
                                                 {MHD_OPTION_HTTPS_PRIORITIES, 0, priorities},
                                                 {MHD_OPTION_END, 0, NULL}};
    const struct MHD_OptionItem thread_options[] = {{MHD_OPTION_LISTEN_SOCKET, options->listen_fd, NULL},
                                                    {MHD_OPTION_THREAD_STACK_SIZE, STACK_BYTES, NULL},
                                                    {MHD_OPTION_END, 0, NULL}};
    void *arg = options->arg;
    return MHD_start_daemon(options->flags | (gateway->has_tls ? MHD_USE_TLS : 0), 0, NULL, NULL, //
                            options->take_input, arg,                                             //
                            MHD_OPTION_NOTIFY_CONNECTION, options->note_connection, arg,          //
                            MHD_OPTION_URI_LOG_CALLBACK, options->begin, arg,                     //
                            MHD_OPTION_UNESCAPE_CALLBACK, keep_escapes, NULL,                     //
                            MHD_OPTION_NOTIFY_COMPLETED, options->end, arg,                       //
                            MHD_OPTION_CONNECTION_LIMIT, options->connection_count_max,           //
                            MHD_OPTION_CONNECTION_MEMORY_LIMIT, options->buffer_bytes,            //
                            MHD_OPTION_CONNECTION_TIMEOUT, gateway->idle_s,                       //
                            MHD_OPTION_ARRAY, thread_options + (options->listen_fd >= 0 ? 0 : 2), //
                            MHD_OPTION_ARRAY, tls_options + (gateway->has_tls ? 0 : 2), MHD_OPTION_END);
}

int server_fd_of(struct MHD_Connection *http)
{
    return MHD_get_connection_info(http, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
}

void server_note_connection(struct gateway *gateway, enum connection_kind kind, struct MHD_Connection *http,
                            void **context, enum MHD_ConnectionNotificationCode code)
{
    if (code != MHD_CONNECTION_NOTIFY_STARTED) {
        connection_destroy(*context);
        return;
    }
    setsockopt(server_fd_of(http), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){UNSENT_BYTES_MAX}, sizeof(int));
    *context = connection_create(&gateway->admission, kind, server_fd_of(http));
}

struct connection *server_connection_of(struct MHD_Connection *http)
{
    return MHD_get_connection_info(http, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

struct peer_name server_peer_of(struct MHD_Connection *http)
{
    struct peer_name peer = {"-"};
    getnameinfo(MHD_get_connection_info(http, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr,
                sizeof(struct sockaddr_in6), peer.text, sizeof peer.text, NULL, 0, NI_NUMERICHOST);
    return peer;
}
