#include "tcp.h"

#include "backend.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/param.h>

unsigned tcp_port_count(void)
{
    unsigned count = 1;
    for (const char *at = backend_option("ports", NULL); *at; at++)
        count += *at == ',';
    return count;
}

unsigned tcp_port(unsigned port_index)
{
    const char *port = backend_option("ports", NULL);
    for (unsigned i = port_index % tcp_port_count(); i > 0; i--)
        port = strchr(port, ',') + 1;
    return atoi(port);
}

int tcp_connect(unsigned port_index)
{
    const unsigned port = tcp_port(port_index);
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof address) != 0)
        err(2, "cannot connect to port %u", port);
    const struct timeval limit = {.tv_sec = 15};
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    return fd;
}

bool tcp_send(int fd, const void *from, size_t bytes)
{
    return tcp_send_parts(fd, &(struct iovec){(void *)from, bytes}, 1);
}

bool tcp_send_parts(int fd, struct iovec *parts, int part_count)
{
    while (part_count > 0) {
        ssize_t sent_bytes = writev(fd, parts, part_count);
        if (sent_bytes < 0)
            return false;
        for (; part_count > 0 && (size_t)sent_bytes >= parts->iov_len; parts++, part_count--)
            sent_bytes -= parts->iov_len;
        if (part_count > 0)
            *parts = (struct iovec){(char *)parts->iov_base + sent_bytes, parts->iov_len - sent_bytes};
    }
    return true;
}

bool tcp_receive(int fd, void *to, size_t bytes)
{
    return bytes == 0 || recv(fd, to, bytes, MSG_WAITALL) == (ssize_t)bytes;
}

bool tcp_read(struct tcp_reader *reader, void *to, size_t bytes)
{
    while (bytes > 0) {
        if (reader->begin == reader->end) {
            if (bytes >= sizeof reader->buffer)
                return tcp_receive(reader->fd, to, bytes);
            const ssize_t received_bytes = recv(reader->fd, reader->buffer, sizeof reader->buffer, 0);
            if (received_bytes <= 0)
                return false;
            reader->begin = 0;
            reader->end = received_bytes;
        }
        const size_t copied_bytes = MIN(bytes, reader->end - reader->begin);
        to = mempcpy(to, reader->buffer + reader->begin, copied_bytes);
        reader->begin += copied_bytes;
        bytes -= copied_bytes;
    }
    return true;
}
