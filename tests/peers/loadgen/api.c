/* areg's HTTP API: one POST or GET for each value, on a kept connection. Options: -x ports=A,B,... -x token=TOKEN */
#include "backend.h"
#include "http.h"
#include "tcp.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { HEAD_BYTES = 1024 };

struct connection {
    struct tcp_reader reader;
    unsigned port;
    const char *token;
};

static void *open_connection(unsigned thread_index)
{
    struct connection *connection = allocated(calloc(1, sizeof *connection));
    connection->reader.fd = tcp_connect(thread_index);
    connection->port = tcp_port(thread_index);
    connection->token = backend_option("token", NULL);
    return connection;
}

static void close_connection(void *arg)
{
    struct connection *connection = arg;
    close(connection->reader.fd);
    free(connection);
}

static bool send_request(const struct connection *connection, const struct operation *operation)
{
    const struct iovec body = {operation->value, operation->is_put ? operation->value_bytes : 0};
    char head[HEAD_BYTES];
    snprintf(head, sizeof head,
             "%s /v1/kv?key=%s HTTP/1.1\r\nHost: 127.0.0.1:%u\r\nAuthorization: Bearer %s\r\n"
             "Content-Length: %zu\r\n\r\n",
             operation->is_put ? "POST" : "GET", operation->key, connection->port, connection->token, body.iov_len);
    struct iovec parts[] = {{head, strlen(head)}, body};
    return tcp_send_parts(connection->reader.fd, parts, 2);
}

static bool put_or_get(void *arg, const struct operation *operation)
{
    struct connection *connection = arg;
    const struct iovec value = {operation->value, operation->value_bytes};
    return send_request(connection, operation) &&
           http_read_reply(&connection->reader, operation->is_put ? NULL : &value);
}

const struct backend backend = {
    .open = open_connection, .close = close_connection, .put = put_or_get, .get = put_or_get};
