/*
 * floor_server PORT [LOG [fsync]]: one epoll loop, and a table of fragments in memory. Writes are appended to LOG; with
 * "fsync", the log is flushed once per batch, before the replies.
 */
#include "floor.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/uio.h>
#include <unistd.h>

enum { BUCKET_COUNT = 65536, EVENT_COUNT_MAX = 256 };

struct entry {
    struct entry *next;
    struct floor_header header;
    uint8_t *fragment;
};

struct connection {
    int fd;
    struct floor_header request;
    uint8_t *fragment;
    size_t received_bytes; /* of request and fragment */
    uint8_t *output;       /* replies that the socket did not take at once */
    size_t output_bytes, sent_bytes;
};

static struct entry *buckets[BUCKET_COUNT];
static int epoll_fd, log_fd = -1;

static struct entry *find_or_add(const char *key)
{
    uint32_t hash = 0;
    for (const char *at = key; *at; at++)
        hash = 31 * hash + *at;
    struct entry **link = &buckets[hash % BUCKET_COUNT];
    while (*link && strcmp((*link)->header.key, key) != 0)
        link = &(*link)->next;
    if (!*link) {
        *link = allocated(calloc(1, sizeof **link));
        strcpy((*link)->header.key, key);
    }
    return *link;
}

static void watch(struct connection *connection, int action)
{
    struct epoll_event event = {.events = EPOLLIN | (connection->output ? EPOLLOUT : 0), .data.ptr = connection};
    epoll_ctl(epoll_fd, action, connection->fd, &event);
}

static void send_reply(struct connection *connection)
{
    const struct entry *entry = find_or_add(connection->request.key);
    struct floor_header reply = connection->request;
    reply.tag = entry->header.tag;
    reply.fragment_bytes = reply.kind == FLOOR_GET_DATA ? entry->header.fragment_bytes : 0;
    const struct iovec parts[] = {{&reply, sizeof reply}, {entry->fragment, reply.fragment_bytes}};
    const ssize_t bytes = sizeof reply + reply.fragment_bytes;
    const ssize_t sent_bytes = connection->output ? 0 : writev(connection->fd, parts, 2);
    if (sent_bytes == bytes)
        return;
    connection->output = allocated(realloc(connection->output, connection->output_bytes + bytes));
    uint8_t *end = mempcpy(connection->output + connection->output_bytes, &reply, sizeof reply);
    if (reply.fragment_bytes > 0)
        memcpy(end, entry->fragment, reply.fragment_bytes);
    connection->output_bytes += bytes;
    connection->sent_bytes += MAX(sent_bytes, 0);
    watch(connection, EPOLL_CTL_MOD);
}

static void send_output(struct connection *connection)
{
    const ssize_t bytes = write(connection->fd, connection->output + connection->sent_bytes,
                                connection->output_bytes - connection->sent_bytes);
    connection->sent_bytes += MAX(bytes, 0);
    if (connection->sent_bytes < connection->output_bytes)
        return;
    free(connection->output);
    connection->output = NULL;
    connection->output_bytes = connection->sent_bytes = 0;
    watch(connection, EPOLL_CTL_MOD);
}

static void store(struct connection *connection)
{
    struct floor_header *request = &connection->request;
    const struct iovec parts[] = {{request, sizeof *request}, {connection->fragment, request->fragment_bytes}};
    if (log_fd >= 0 && writev(log_fd, parts, 2) != (ssize_t)(sizeof *request + request->fragment_bytes))
        err(1, "cannot write the log");
    struct entry *entry = find_or_add(request->key);
    free(entry->fragment);
    entry->header = *request;
    entry->fragment = connection->fragment;
    connection->fragment = NULL;
}

/* True if a request is complete. Frees the connection if the client has closed it. */
static bool receive(struct connection *connection)
{
    struct floor_header *request = &connection->request;
    while (connection->received_bytes < sizeof *request + request->fragment_bytes) {
        const size_t at = connection->received_bytes;
        const ssize_t bytes = at < sizeof *request ? read(connection->fd, (char *)request + at, sizeof *request - at)
                                                   : read(connection->fd, connection->fragment + (at - sizeof *request),
                                                          sizeof *request + request->fragment_bytes - at);
        if (bytes < 0 && errno == EAGAIN)
            return false;
        if (bytes <= 0) {
            close(connection->fd);
            free(connection->output);
            free(connection->fragment);
            free(connection);
            return false;
        }
        connection->received_bytes += bytes;
        if (connection->received_bytes == sizeof *request && request->fragment_bytes > 0)
            connection->fragment = allocated(realloc(connection->fragment, request->fragment_bytes));
    }
    request->key[KEY_BYTES_MAX - 1] = '\0';
    connection->received_bytes = 0;
    return true;
}

/* Handle at most one request. True if it was a write, whose reply must wait for the flush. */
static bool serve(struct connection *connection)
{
    if (connection->output)
        send_output(connection);
    if (!receive(connection))
        return false;
    const bool is_write = connection->request.kind == FLOOR_PUT_DATA;
    if (is_write)
        store(connection);
    else
        send_reply(connection);
    return is_write;
}

static int listen_on(int port)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(fd, (const struct sockaddr *)&address, sizeof address) != 0 || listen(fd, CONCURRENCY_MAX) != 0)
        err(1, "cannot listen on port %d", port);
    return fd;
}

static void accept_all(int listen_fd)
{
    for (int fd; (fd = accept4(listen_fd, NULL, NULL, SOCK_NONBLOCK)) >= 0;) {
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
        struct connection *connection = allocated(calloc(1, sizeof *connection));
        connection->fd = fd;
        watch(connection, EPOLL_CTL_ADD);
    }
}

int main(int argument_count, char **arguments)
{
    if (argument_count < 2)
        errx(2, "usage: floor_server PORT [LOG [fsync]]");
    if (argument_count > 2 && (log_fd = open(arguments[2], O_CREAT | O_TRUNC | O_WRONLY | O_APPEND, 0644)) < 0)
        err(1, "%s", arguments[2]);
    const bool flushes = argument_count > 3;
    signal(SIGPIPE, SIG_IGN);
    epoll_fd = epoll_create1(0);
    struct connection listener = {.fd = listen_on(atoi(arguments[1]))};
    watch(&listener, EPOLL_CTL_ADD);
    for (;;) {
        struct epoll_event events[EVENT_COUNT_MAX];
        struct connection *writers[EVENT_COUNT_MAX];
        int writer_count = 0;
        const int event_count = epoll_wait(epoll_fd, events, EVENT_COUNT_MAX, -1);
        for (int i = 0; i < event_count; i++) {
            if (events[i].data.ptr == &listener)
                accept_all(listener.fd);
            else if (serve(events[i].data.ptr))
                writers[writer_count++] = events[i].data.ptr;
        }
        if (flushes && writer_count > 0 && fdatasync(log_fd) != 0)
            err(1, "cannot flush the log");
        for (int i = 0; i < writer_count; i++)
            send_reply(writers[i]);
    }
}
