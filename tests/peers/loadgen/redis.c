/* Redis: a put is SET and WAIT, sent together; a get is GET. Options: -x ports=PRIMARY -x wait=REPLICAS */
#include "backend.h"
#include "tcp.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { LINE_BYTES_MAX = 160 };

static int replica_count;
static char after_value[LINE_BYTES_MAX] = "\r\n";

static void *open_connection(unsigned thread_index)
{
    const char *wait = backend_option("wait", NULL);
    replica_count = atoi(wait);
    if (replica_count > 0)
        snprintf(after_value, sizeof after_value, "\r\n*3\r\n$4\r\nWAIT\r\n$%zu\r\n%s\r\n$4\r\n9000\r\n", strlen(wait),
                 wait);
    struct tcp_reader *reader = allocated(calloc(1, sizeof *reader));
    reader->fd = tcp_connect(thread_index);
    return reader;
}

static void close_connection(void *arg)
{
    struct tcp_reader *reader = arg;
    close(reader->fd);
    free(reader);
}

/* Read a line of the given type, and return its number (0 for "+OK"); -1 for any other line. */
static long read_line(struct tcp_reader *reader, char type)
{
    char line[LINE_BYTES_MAX] = "";
    for (size_t i = 0; i + 1 < sizeof line && tcp_read(reader, &line[i], 1); i++)
        if (line[i] == '\n')
            return line[0] == type ? atol(line + 1) : -1;
    return -1;
}

static bool put(void *arg, const struct operation *operation)
{
    struct tcp_reader *reader = arg;
    char command[LINE_BYTES_MAX];
    snprintf(command, sizeof command, "*3\r\n$3\r\nSET\r\n$%zu\r\n%s\r\n$%zu\r\n", strlen(operation->key),
             operation->key, operation->value_bytes);
    struct iovec parts[] = {
        {command, strlen(command)}, {operation->value, operation->value_bytes}, {after_value, strlen(after_value)}};
    return tcp_send_parts(reader->fd, parts, 3) && read_line(reader, '+') == 0 &&
           (replica_count == 0 || read_line(reader, ':') >= replica_count);
}

static bool get(void *arg, const struct operation *operation)
{
    struct tcp_reader *reader = arg;
    char command[LINE_BYTES_MAX];
    snprintf(command, sizeof command, "*2\r\n$3\r\nGET\r\n$%zu\r\n%s\r\n", strlen(operation->key), operation->key);
    return tcp_send(reader->fd, command, strlen(command)) && read_line(reader, '$') == (long)operation->value_bytes &&
           tcp_read(reader, operation->value, operation->value_bytes + strlen("\r\n"));
}

const struct backend backend = {.open = open_connection, .close = close_connection, .put = put, .get = get};
