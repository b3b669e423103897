/* Blocking TCP connections to 127.0.0.1. Functions return false if the connection fails, or stalls for 15 s. */
#ifndef TESTS_PEERS_TCP_H
#define TESTS_PEERS_TCP_H

#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

struct tcp_reader {
    int fd;
    size_t begin, end; /* of the unread bytes */
    uint8_t buffer[65536];
};

/** The number of ports in "-x ports=A,B,...". */
unsigned tcp_port_count(void);
/** One of these ports. The index wraps around. */
unsigned tcp_port(unsigned port_index);
/** Connect to that port, or exit. */
int tcp_connect(unsigned port_index);
bool tcp_send(int fd, const void *from, size_t bytes);
/** Changes `parts`. */
bool tcp_send_parts(int fd, struct iovec *parts, int part_count);
bool tcp_receive(int fd, void *to, size_t bytes);
/** Like tcp_receive(), but small reads are buffered. */
bool tcp_read(struct tcp_reader *reader, void *to, size_t bytes);

#endif
