#include "net/daemon/http_server.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    PLACE_COUNT_MAX = 64,
    DESCRIPTORS_PER_PLACE = 16, /* under a low limit, there are fewer places */
    /* A place takes at most one connection in this time. That bounds the rate of requests, and is the least time that
     * a client has for its request. A full backlog of the listener, 4096 connections, is gone in 1.3 s. */
    PLACE_MS = 20,
    IDLE_S = 10,
    REQUEST_BYTES_MAX = 16 << 10,
    UNSENT_BYTES_MAX = 4 << 10, /* for the kernel, which would keep the rest even after the connection is closed */
    SHORTAGE_PAUSE_MS = 100,
};

struct place {
    int fd; /* libmicrohttpd owns it; -1: the place is free */
    uint64_t taken_ms;
};

/*
 * The library's own accept loop is not used: at its limit it lets new connections wait behind the idle ones, and
 * without descriptors it spins.
 */
struct http_server {
    struct MHD_Daemon *daemon;
    struct http_handler handler;
    pthread_t thread;
    int listen_fd;
    int stop_fd;
    int spare_fd; /* given up for a connection when the process has no other descriptor; -1: it is in use */
    uint64_t paused_until_ms;
    unsigned place_count;
    struct place places[PLACE_COUNT_MAX];
    char bound[ADDRESS_BYTES_MAX + 1];
};

/* ---------------------------------------------------------------- requests */

static enum MHD_Result send_answer(struct MHD_Connection *connection, struct http_answer answer)
{
    char *body = strdup(answer.body);
    struct MHD_Response *response =
        body ? MHD_create_response_from_buffer_with_free_callback(strlen(body), body, free) : NULL;
    if (!response) {
        free(body);
        return MHD_NO;
    }
    const char *type = answer.content_type ? answer.content_type : "text/plain; charset=utf-8";
    const bool is_queued = MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type) &&
                           MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close") &&
                           (answer.status != MHD_HTTP_METHOD_NOT_ALLOWED ||
                            MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD")) &&
                           MHD_queue_response(connection, answer.status, response);
    MHD_destroy_response(response);
    return is_queued ? MHD_YES : MHD_NO;
}

/** The library calls this when the headers have arrived. Since it answers at once, a body is never read. */
static enum MHD_Result take_request(void *arg, struct MHD_Connection *connection, const char *path, const char *method,
                                    const char *version, const char *body, size_t *body_bytes, void **context)
{
    (void)version, (void)body, (void)context;
    const struct http_server *server = arg;
    *body_bytes = 0;
    if (strcmp(method, MHD_HTTP_METHOD_GET) == 0 || strcmp(method, MHD_HTTP_METHOD_HEAD) == 0)
        return send_answer(connection, server->handler.answer(path, server->handler.arg));
    return send_answer(connection,
                       (struct http_answer){.status = MHD_HTTP_METHOD_NOT_ALLOWED, .body = "use GET or HEAD\n"});
}

/* ---------------------------------------------------------------- connections */

/** The place for the next connection: the oldest free one, or else the oldest of all. */
static struct place *next_place(struct http_server *server)
{
    struct place *best = server->places;
    for (struct place *place = best + 1; place < server->places + server->place_count; place++)
        if ((place->fd < 0) == (best->fd < 0) ? place->taken_ms < best->taken_ms : place->fd < 0)
            best = place;
    return best;
}

static void note_connection(void *arg, struct MHD_Connection *connection, void **context,
                            enum MHD_ConnectionNotificationCode code)
{
    struct place *place = code == MHD_CONNECTION_NOTIFY_STARTED ? next_place(arg) : *context;
    *context = place;
    if (code == MHD_CONNECTION_NOTIFY_STARTED)
        *place = (struct place){MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd,
                                clock_now_ms()};
    else
        place->fd = -1;
}

/** The library finds the connection lost, and closes it. A reset leaves nothing in the kernel. */
static void evict(const struct place *place)
{
    const struct linger reset = {.l_onoff = 1};
    setsockopt(place->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    shutdown(place->fd, SHUT_RDWR);
}

/** The process has no descriptor or memory for the connection that waits. */
static void make_room(struct http_server *server)
{
    if (server->spare_fd >= 0) {
        close(server->spare_fd);
        server->spare_fd = -1;
        return;
    }
    const uint64_t now_ms = clock_now_ms();
    for (const struct place *place = server->places; place < server->places + server->place_count; place++)
        if (place->fd >= 0 && place->taken_ms + PLACE_MS <= now_ms)
            evict(place);
    server->paused_until_ms = now_ms + SHORTAGE_PAUSE_MS;
}

static int accept_from(const struct http_server *server, struct sockaddr_storage *peer, socklen_t *peer_bytes)
{
    *peer_bytes = sizeof *peer;
    return accept4(server->listen_fd, (struct sockaddr *)peer, peer_bytes, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

/** Take one connection, or free a place for it. */
static void admit(struct http_server *server)
{
    const struct place *place = next_place(server);
    if (place->fd >= 0) {
        evict(place);
        return;
    }
    struct sockaddr_storage peer;
    socklen_t peer_bytes;
    int fd = accept_from(server, &peer, &peer_bytes);
    if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)) {
        make_room(server);
        fd = accept_from(server, &peer, &peer_bytes);
    }
    if (fd >= 0)
        MHD_add_connection(server->daemon, fd, (struct sockaddr *)&peer, peer_bytes); /* takes it in any case */
}

static void *run(void *arg)
{
    struct http_server *server = arg;
    const int library_fd = MHD_get_daemon_info(server->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    for (;;) {
        const uint64_t now_ms = clock_now_ms();
        const uint64_t admits_ms = u64_max(next_place(server)->taken_ms + PLACE_MS, server->paused_until_ms);
        MHD_UNSIGNED_LONG_LONG wait_ms;
        if (!MHD_get_timeout(server->daemon, &wait_ms))
            wait_ms = UINT64_MAX;
        if (admits_ms > now_ms)
            wait_ms = u64_min(wait_ms, admits_ms - now_ms);
        struct pollfd polled[] = {{.fd = server->stop_fd, .events = POLLIN},
                                  {.fd = admits_ms > now_ms ? -1 : server->listen_fd, .events = POLLIN},
                                  {.fd = library_fd, .events = POLLIN}};
        poll(polled, 3, wait_ms == UINT64_MAX ? -1 : (int)wait_ms);
        if (polled[0].revents)
            return NULL;
        if (polled[1].revents)
            admit(server);
        MHD_run(server->daemon);
        if (server->spare_fd < 0)
            server->spare_fd = fcntl(server->stop_fd, F_DUPFD_CLOEXEC, 0);
    }
}

/* ---------------------------------------------------------------- open, close */

static void free_parts(struct http_server *server)
{
    if (server->daemon)
        MHD_stop_daemon(server->daemon);
    const int fds[] = {server->listen_fd, server->stop_fd, server->spare_fd};
    for (unsigned i = 0; i < sizeof fds / sizeof fds[0]; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    free(server);
}

static bool start(struct http_server *server)
{
    const int unsent_bytes = UNSENT_BYTES_MAX;
    setsockopt(server->listen_fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes, sizeof unsent_bytes);
    server->place_count = (unsigned)u64_min(PLACE_COUNT_MAX, 1 + (uint64_t)getdtablesize() / DESCRIPTORS_PER_PLACE);
    for (unsigned i = 0; i < server->place_count; i++)
        server->places[i].fd = -1;
    server->stop_fd = eventfd(0, EFD_CLOEXEC);
    server->spare_fd = fcntl(server->stop_fd, F_DUPFD_CLOEXEC, 0);
    server->daemon = MHD_start_daemon(MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET, 0, NULL, NULL, take_request, server,
                                      MHD_OPTION_NOTIFY_CONNECTION, note_connection, server,         //
                                      MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)REQUEST_BYTES_MAX, //
                                      MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)IDLE_S, MHD_OPTION_END);
    if (server->stop_fd < 0 || !server->daemon || pthread_create(&server->thread, NULL, run, server) != 0)
        return false;
    pthread_setname_np(server->thread, "areg http"); /* for top -H and profilers */
    return true;
}

enum areg_error http_server_open(struct http_server **server, const char *address, struct http_handler handler,
                                 char why[NET_WHY_BYTES])
{
    snprintf(why, NET_WHY_BYTES, "out of memory, threads or file descriptors");
    struct http_server *made = malloc(sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    *made = (struct http_server){.handler = handler, .listen_fd = -1, .stop_fd = -1, .spare_fd = -1};
    enum areg_error error = listener_open(&made->listen_fd, address, made->bound, why);
    if (error == AREG_OK && !start(made))
        error = AREG_ENOMEM;
    if (error != AREG_OK) {
        free_parts(made);
        return error;
    }
    *server = made;
    return AREG_OK;
}

void http_server_close(struct http_server *server)
{
    if (!server)
        return;
    CHECK(eventfd_write(server->stop_fd, 1) == 0);
    CHECK(pthread_join(server->thread, NULL) == 0);
    free_parts(server);
}

const char *http_server_address(const struct http_server *server)
{
    return server->bound + strlen("tcp://");
}
