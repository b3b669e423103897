/*
 * One non-blocking TCP connection, and the packets on it: open (net/socket/zmtp.h) or sealed (net/crypto/sealed.h).
 * Reconnecting is left to net/socket/dealers.h.
 */
#ifndef NET_SOCKET_STREAM_H
#define NET_SOCKET_STREAM_H

#include "net/socket/handshake.h"
#include "net/socket/keyring.h"
#include "net/wire/packet.h"

#include <stdint.h>

struct stream;

/**
 * Bytes that were read but not parsed yet, shared by all streams. While it holds bytes of a stream, receive from that
 * stream next.
 */
struct inbox {
    const uint8_t *begin;
    const uint8_t *end;
    uint8_t at[16 << 10];
};

/**
 * Begin to connect to "tcp://127.0.0.1:7600" or "tcp://[::1]:7600"; NULL with errno.
 * @keyring  For a sealed connection, and borrowed for its life; NULL: an open one.
 */
struct stream *stream_open(const char *number, struct keyring *keyring);
/**
 * A host's end, after the handshake: takes `fd` and the handshake's lanes. Without lanes the connection is open. NULL
 * if out of memory; then nothing is taken.
 */
struct stream *stream_accept(int fd, struct handshake *handshake);
/** Give a TCP socket the options of all our connections. A listening socket passes them on. */
bool stream_set_options(int fd);
/** Close at once. The kernel still sends what it has accepted, unless more input arrives. NULL is allowed. */
void stream_close(struct stream *stream);
/** Close only the descriptor, without sending anything: for a forked child, whose parent keeps the connection. */
void stream_forget(struct stream *stream);
/**
 * Shut down gracefully: call it after each event, and send nothing more. True once the host has received everything.
 */
bool stream_end(struct stream *stream);

/** What the handshake of a client has shown. */
struct stream_facts {
    enum denial denial; /* why the stream is lost, if one end has refused the other */
    bool is_sealed;
    struct proof proof;
};
const struct stream_facts *stream_facts(const struct stream *stream);

int stream_fd(const struct stream *stream);
/** Enter an epoll set under this id: for EPOLLIN, and for EPOLLOUT while it connects or the kernel has no room. */
bool stream_watch(struct stream *stream, int epoll_fd, uint64_t id);

/**
 * Queue a packet, which is taken in any case. False: dropped, because the connection is lost, memory is short, or
 * PEER_QUEUE_BYTES_MAX is reached.
 */
bool stream_queue(struct stream *stream, struct packet *packet);
/** Send as much of the queue as the kernel takes. Call it after EPOLLOUT. */
void stream_write(struct stream *stream);
/** The same, unless the stream waits for EPOLLOUT. */
void stream_flush(struct stream *stream);
/** Bytes that the kernel has not accepted yet. */
uint64_t stream_queued_bytes(const struct stream *stream);
/**
 * Total bytes that the kernel accepted after its buffer had been full. Only those prove that the peer is reading; bytes
 * accepted at once may never leave.
 */
uint64_t stream_released_bytes(const struct stream *stream);
/** Bytes that the kernel has accepted, and the other end has not confirmed. This is a system call. */
uint64_t stream_unconfirmed_bytes(const struct stream *stream);

/** See zmtp_reader_offer(). */
void stream_offer(struct stream *stream, struct slice place);

enum stream_news {
    STREAM_QUIET,  /* nothing more has come */
    STREAM_UP,     /* the other end takes packets from now on */
    STREAM_PACKET, /* `*packet` is the caller's, for packet_fini() */
    STREAM_LOST,   /* the caller must close the stream */
    STREAM_FORGED, /* the same, because a sealed packet had a wrong tag */
};
enum stream_news stream_receive(struct stream *stream, struct inbox *inbox, struct packet *packet);
/** Total bytes that have continued a frame from an earlier read. They show progress before a large packet ends. */
uint64_t stream_gathered_bytes(const struct stream *stream);
/** Whether the last read emptied the socket. */
bool stream_is_drained(const struct stream *stream);

#endif
