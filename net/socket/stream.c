#include "net/socket/stream.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/cluster/address.h"
#include "core/limits.h"
#include "core/os/descriptor.h"
#include "net/crypto/sealed.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

/** One queued frame: its header, and a reference to its body. */
struct part {
    uint8_t head[ZMTP_HEAD_BYTES_MAX];
    uint8_t head_bytes;
    struct slice body; /* counted */
};

struct stream {
    int fd;
    int epoll_fd; /* -1: it is not watched */
    uint64_t epoll_id;
    bool awaits_room; /* it is watched for EPOLLOUT */
    bool is_broken;   /* nothing can be sent any more; what has come can still be read */
    bool is_drained;  /* the last read did not fill its buffers */
    bool is_ended;
    struct keyring *keyring;
    struct handshake *handshake; /* a client's, while it is under way; else NULL */
    struct stream_facts facts;
    struct lanes lanes;
    union {
        struct zmtp_reader reader;
        struct sealed_reader sealed; /* facts.is_sealed */
    };
    struct part *parts; /* a ring */
    size_t part_room;   /* a power of two, or 0 */
    size_t first_part;
    size_t part_count;
    size_t gone_bytes; /* bytes of the first part that are sent */
    uint64_t queued_bytes;
    bool is_full; /* the kernel did not accept all of the last write */
    uint64_t released_bytes;
    uint64_t gathered_bytes;
};

/* ---------------------------------------------------------------- open, close */

struct socket_option {
    int level;
    int name;
    int value;
};

static const struct socket_option OPTIONS[] = {
    {IPPROTO_TCP, TCP_NODELAY, 1},   {SOL_SOCKET, SO_KEEPALIVE, 1},
    {IPPROTO_TCP, TCP_KEEPIDLE, 10}, {IPPROTO_TCP, TCP_KEEPINTVL, 5},
    {IPPROTO_TCP, TCP_KEEPCNT, 3},   {IPPROTO_TCP, TCP_USER_TIMEOUT, TCP_UNCONFIRMED_MS_MAX},
};

bool stream_set_options(int fd)
{
    for (unsigned i = 0; i < sizeof OPTIONS / sizeof OPTIONS[0]; i++)
        if (setsockopt(fd, OPTIONS[i].level, OPTIONS[i].name, &OPTIONS[i].value, sizeof OPTIONS[i].value) != 0)
            return false;
    return true;
}

static int connect_to(const struct addrinfo *to)
{
    const int fd = descriptor_above_stderr(socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (fd >= 0 && stream_set_options(fd) &&
        (connect(fd, to->ai_addr, to->ai_addrlen) == 0 || errno == EINPROGRESS || errno == EINTR))
        return fd;
    const int cause = errno;
    if (fd >= 0)
        close(fd);
    errno = cause;
    return -1;
}

static bool queue_bytes(struct stream *stream, struct slice bytes);

/** Queue the handshake of an open connection, to be sent as soon as the connection is up. */
static bool say_hello(struct stream *stream)
{
    uint8_t hello[ZMTP_HELLO_BYTES];
    zmtp_print_hello(hello);
    return queue_bytes(stream, slice_copy(slice_borrow(hello, sizeof hello)));
}

/** In the handshake of a sealed connection, the host speaks first. */
static bool begin_handshake(struct stream *stream, struct keyring *keyring)
{
    struct key_pair own;
    uint8_t random[NOISE_KEY_BYTES];
    if (getrandom(random, sizeof random, 0) != sizeof random ||
        !(stream->handshake = malloc(sizeof *stream->handshake)))
        return false;
    stream->keyring = keyring;
    keyring_own(keyring, &own);
    handshake_init(stream->handshake, &own, random, NULL);
    key_pair_wipe(&own);
    explicit_bzero(random, sizeof random);
    return true;
}

static void drop_handshake(struct stream *stream)
{
    if (stream->handshake)
        handshake_fini(stream->handshake);
    free(stream->handshake);
    stream->handshake = NULL;
}

/** Go on after a handshake: sealed if it has made lanes, else open, with the bytes of the greeting that it has read. */
static void follow_handshake(struct stream *stream, struct handshake *handshake)
{
    if (!handshake->lanes.in.cipher) {
        const uint8_t *at = handshake->in;
        CHECK(zmtp_read(&stream->reader, &at, at + handshake->come_bytes, NULL, NULL) == ZMTP_NOTHING);
        return;
    }
    stream->facts =
        (struct stream_facts){.is_sealed = true, .proof = {handshake->host, handshake->role, handshake->noise.remote}};
    stream->lanes = handshake->lanes;
    handshake->lanes = (struct lanes){0};
    sealed_reader_init(&stream->sealed);
}

static struct stream *create(void)
{
    enum { PART_ROOM_MIN = 8 };
    struct stream *stream = calloc(1, sizeof *stream);
    struct part *parts = calloc(PART_ROOM_MIN, sizeof *parts);
    if (!stream || !parts) {
        free(stream);
        free(parts);
        return NULL;
    }
    stream->fd = stream->epoll_fd = -1;
    stream->parts = parts;
    stream->part_room = PART_ROOM_MIN;
    zmtp_reader_init(&stream->reader);
    return stream;
}

struct stream *stream_open(const char *number, struct keyring *keyring)
{
    char host[ADDRESS_BYTES_MAX + 1];
    const char *port = address_split(number, host);
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    struct addrinfo *to = NULL;
    if (getaddrinfo(host, port, &hints, &to) != 0) {
        errno = EINVAL;
        return NULL;
    }
    struct stream *stream = create();
    if (stream && (keyring ? begin_handshake(stream, keyring) : say_hello(stream)) &&
        (stream->fd = connect_to(to)) >= 0) {
        stream->awaits_room = true;
        freeaddrinfo(to);
        return stream;
    }
    const int cause = errno;
    freeaddrinfo(to);
    stream_close(stream);
    errno = cause;
    return NULL;
}

struct stream *stream_accept(int fd, struct handshake *handshake)
{
    struct stream *stream = create();
    if (!stream)
        return NULL;
    stream->fd = fd;
    follow_handshake(stream, handshake);
    return stream;
}

static void drop_parts(struct stream *stream)
{
    for (; stream->part_count > 0; stream->part_count--)
        slice_unref(&stream->parts[stream->first_part++ & (stream->part_room - 1)].body);
    stream->queued_bytes = stream->gone_bytes = 0;
}

void stream_close(struct stream *stream)
{
    if (!stream)
        return;
    drop_parts(stream);
    free(stream->parts);
    drop_handshake(stream);
    lanes_fini(&stream->lanes);
    if (stream->facts.is_sealed)
        sealed_reader_fini(&stream->sealed);
    else
        zmtp_reader_fini(&stream->reader);
    if (stream->fd >= 0)
        close(stream->fd);
    free(stream);
}

void stream_forget(struct stream *stream)
{
    close(stream->fd);
    stream->fd = -1;
}

uint64_t stream_unconfirmed_bytes(const struct stream *stream)
{
    int bytes = 0;
    return ioctl(stream->fd, SIOCOUTQ, &bytes) == 0 ? (uint64_t)bytes : 0;
}

/*
 * Input on a closed socket makes the kernel discard its unsent bytes. So only shut down our side, and wait until the
 * host has read everything and closes its side.
 */
bool stream_end(struct stream *stream)
{
    if (stream->is_ended || stream->part_count > 0)
        return false;
    if (stream_unconfirmed_bytes(stream) == 0)
        return true;
    stream->is_ended = true;
    return shutdown(stream->fd, SHUT_WR) != 0;
}

const struct stream_facts *stream_facts(const struct stream *stream)
{
    return &stream->facts;
}

int stream_fd(const struct stream *stream)
{
    return stream->fd;
}

static bool set_events(const struct stream *stream, int operation)
{
    struct epoll_event event = {.events = stream->awaits_room ? EPOLLIN | EPOLLOUT : EPOLLIN,
                                .data.u64 = stream->epoll_id};
    return epoll_ctl(stream->epoll_fd, operation, stream->fd, &event) == 0;
}

bool stream_watch(struct stream *stream, int epoll_fd, uint64_t id)
{
    stream->epoll_fd = epoll_fd;
    stream->epoll_id = id;
    return set_events(stream, EPOLL_CTL_ADD);
}

/* ---------------------------------------------------------------- sending */

static struct part *part_at(const struct stream *stream, size_t index)
{
    return &stream->parts[(stream->first_part + index) & (stream->part_room - 1)];
}

static bool make_room(struct stream *stream, size_t count)
{
    size_t room = stream->part_room;
    while (room < stream->part_count + count)
        room *= 2;
    if (room == stream->part_room)
        return true;
    struct part *parts = calloc(room, sizeof *parts);
    if (!parts)
        return false;
    for (size_t i = 0; i < stream->part_count; i++)
        parts[i] = *part_at(stream, i);
    free(stream->parts);
    stream->parts = parts;
    stream->part_room = room;
    stream->first_part = 0;
    return true;
}

static void add_part(struct stream *stream, struct slice body, bool has_more)
{
    struct part *part = part_at(stream, stream->part_count++);
    part->head_bytes = (uint8_t)zmtp_print_head(part->head, body.bytes, has_more);
    part->body = body;
    stream->queued_bytes += part->head_bytes + body.bytes;
}

/** Queue bytes that need no frame; takes them. False: they are empty, or there is no memory. */
static bool queue_bytes(struct stream *stream, struct slice bytes)
{
    if (!bytes.owner || !make_room(stream, 1)) {
        slice_unref(&bytes);
        return false;
    }
    *part_at(stream, stream->part_count++) = (struct part){.body = bytes};
    stream->queued_bytes += bytes.bytes;
    return true;
}

/** Remove `bytes` sent bytes from the queue. */
static void note_gone(struct stream *stream, size_t bytes)
{
    stream->queued_bytes -= bytes;
    while (stream->part_count > 0) {
        struct part *part = part_at(stream, 0);
        const size_t left_bytes = part->head_bytes + part->body.bytes - stream->gone_bytes;
        const size_t gone_bytes = u64_min(bytes, left_bytes);
        stream->gone_bytes += gone_bytes;
        bytes -= gone_bytes;
        if (gone_bytes < left_bytes)
            return;
        slice_unref(&part->body);
        stream->first_part++;
        stream->part_count--;
        stream->gone_bytes = 0;
    }
}

enum { SEND_PIECE_COUNT_MAX = 64 };

/** The next bytes to send; returns the number of pieces. */
static size_t list_pieces(const struct stream *stream, struct iovec pieces[SEND_PIECE_COUNT_MAX])
{
    size_t count = 0;
    size_t gone_bytes = stream->gone_bytes;
    for (size_t i = 0; i < stream->part_count && count + 2 <= SEND_PIECE_COUNT_MAX; i++) {
        struct part *part = part_at(stream, i);
        const size_t head_gone_bytes = u64_min(gone_bytes, part->head_bytes);
        const size_t body_gone_bytes = gone_bytes - head_gone_bytes;
        if (head_gone_bytes < part->head_bytes)
            pieces[count++] = (struct iovec){part->head + head_gone_bytes, part->head_bytes - head_gone_bytes};
        if (body_gone_bytes < part->body.bytes)
            pieces[count++] = (struct iovec){(uint8_t *)(uintptr_t)part->body.at + body_gone_bytes,
                                             part->body.bytes - body_gone_bytes};
        gone_bytes = 0;
    }
    return count;
}

void stream_write(struct stream *stream)
{
    while (stream->part_count > 0) {
        struct iovec pieces[SEND_PIECE_COUNT_MAX];
        const struct msghdr message = {.msg_iov = pieces, .msg_iovlen = list_pieces(stream, pieces)};
        size_t offered_bytes = 0;
        for (size_t i = 0; i < message.msg_iovlen; i++)
            offered_bytes += pieces[i].iov_len;
        const ssize_t gone = sendmsg(stream->fd, &message, MSG_NOSIGNAL);
        stream->released_bytes += stream->is_full && gone > 0 ? (uint64_t)gone : 0;
        if (gone >= 0 || errno != EINTR)
            stream->is_full = gone < 0 || (size_t)gone < offered_bytes;
        if (gone >= 0)
            note_gone(stream, (size_t)gone);
        else if (errno != EINTR && errno != EAGAIN) {
            stream->is_broken = true; /* a read reports the error, too, after the remaining input */
            drop_parts(stream);
        }
        if (gone < 0 ? errno != EINTR : (size_t)gone < offered_bytes)
            break;
    }
    if (stream->awaits_room != (stream->queued_bytes > 0)) {
        stream->awaits_room = !stream->awaits_room;
        CHECK(stream->epoll_fd < 0 || set_events(stream, EPOLL_CTL_MOD));
    }
}

void stream_flush(struct stream *stream)
{
    if (!stream->awaits_room)
        stream_write(stream);
}

/** Copy a borrowed slice, since queued slices need an owner. */
static bool own(struct slice *slice)
{
    if (slice->bytes == 0 || slice->owner)
        return true;
    *slice = slice_copy(*slice);
    return slice->owner != NULL;
}

bool stream_queue(struct stream *stream, struct packet *packet)
{
    const bool can_take = !stream->is_broken && stream->queued_bytes + packet_bytes(packet) <= PEER_QUEUE_BYTES_MAX;
    if (stream->facts.is_sealed) {
        /* Make room first: a packet that is sealed must be sent, or the next one would not open. */
        const bool is_queued =
            can_take && make_room(stream, 1) && queue_bytes(stream, sealed_write(&stream->lanes.out, packet));
        packet_fini(packet);
        return is_queued;
    }
    bool ok = can_take && make_room(stream, 1 + packet->payload_count) && own(&packet->header);
    for (unsigned i = 0; ok && i < packet->payload_count; i++)
        ok = own(&packet->payloads[i]);
    if (!ok) {
        packet_fini(packet);
        return false;
    }
    add_part(stream, packet->header, packet->payload_count > 0);
    for (unsigned i = 0; i < packet->payload_count; i++)
        add_part(stream, packet->payloads[i], i + 1 < packet->payload_count);
    return true;
}

/** Queued bytes are a sign of life, too, so a peer that pings without reading fills no queue. */
static void send_pong(struct stream *stream, struct slice text)
{
    if (stream->is_broken || stream->part_count > 0 || !make_room(stream, 1)) {
        slice_unref(&text);
        return;
    }
    struct part *part = part_at(stream, stream->part_count++);
    part->head_bytes = (uint8_t)zmtp_print_pong(part->head, text.bytes);
    part->body = text;
    stream->queued_bytes += part->head_bytes + text.bytes;
    stream_write(stream);
}

uint64_t stream_queued_bytes(const struct stream *stream)
{
    return stream->queued_bytes;
}

uint64_t stream_released_bytes(const struct stream *stream)
{
    return stream->released_bytes;
}

/* ---------------------------------------------------------------- receiving */

/** Read the rest of the current frame directly into its buffer, and any further bytes into the inbox. */
static enum stream_news fill(struct stream *stream, struct inbox *inbox)
{
    struct iovec rooms[2];
    size_t body_bytes;
    const bool is_sealed = stream->facts.is_sealed;
    uint8_t *body =
        is_sealed ? sealed_reader_room(&stream->sealed, &body_bytes) : zmtp_reader_room(&stream->reader, &body_bytes);
    rooms[0] = (struct iovec){body, body_bytes};
    rooms[1] = (struct iovec){inbox->at, sizeof inbox->at};
    struct msghdr message = {.msg_iov = rooms, .msg_iovlen = 2};
    ssize_t come;
    do
        come = body_bytes ? recvmsg(stream->fd, &message, 0) : recv(stream->fd, inbox->at, sizeof inbox->at, 0);
    while (come < 0 && errno == EINTR);
    stream->is_drained = come < (ssize_t)(body_bytes + sizeof inbox->at);
    if (come <= 0)
        return come < 0 && errno == EAGAIN ? STREAM_QUIET : STREAM_LOST;
    const size_t direct_bytes = u64_min((size_t)come, body_bytes);
    stream->gathered_bytes += direct_bytes;
    if (is_sealed)
        sealed_reader_fill(&stream->sealed, direct_bytes);
    else if (direct_bytes)
        zmtp_reader_fill(&stream->reader, direct_bytes);
    inbox->begin = inbox->at;
    inbox->end = inbox->at + ((size_t)come - direct_bytes);
    return STREAM_PACKET;
}

void stream_offer(struct stream *stream, struct slice place)
{
    if (stream->facts.is_sealed)
        sealed_reader_offer(&stream->sealed, place);
    else
        zmtp_reader_offer(&stream->reader, place);
}

uint64_t stream_gathered_bytes(const struct stream *stream)
{
    return stream->gathered_bytes;
}

bool stream_is_drained(const struct stream *stream)
{
    return stream->is_drained;
}

static enum stream_news refuse(struct stream *stream, enum denial denial)
{
    stream->facts.denial = denial;
    return STREAM_LOST;
}

/** Act on a step of the handshake. */
static enum stream_news advance_handshake(struct stream *stream, enum handshake_news news)
{
    struct handshake *handshake = stream->handshake;
    if (news == HANDSHAKE_PROVED && !keyring_trusts(stream->keyring, &handshake->noise.remote, &handshake->host))
        return refuse(stream, DENIAL_HOST_UNTRUSTED);
    if (news == HANDSHAKE_OPEN && !keyring_allows_open(stream->keyring))
        return refuse(stream, DENIAL_HOST_OPEN);
    if (news == HANDSHAKE_DONE && handshake->denial != DENIAL_NONE)
        return refuse(stream, handshake->denial);
    if (news == HANDSHAKE_BROKEN || (news == HANDSHAKE_PROVED && !handshake_trust(handshake)) ||
        (news == HANDSHAKE_OPEN && !say_hello(stream)))
        return STREAM_LOST;
    if (handshake->out_bytes > 0 &&
        !queue_bytes(stream, slice_copy(slice_borrow(handshake->out, handshake->out_bytes))))
        return STREAM_LOST;
    stream_write(stream);
    if (news == HANDSHAKE_DONE || news == HANDSHAKE_OPEN) {
        follow_handshake(stream, handshake);
        drop_handshake(stream);
    }
    return news == HANDSHAKE_DONE ? STREAM_UP : STREAM_QUIET;
}

static enum stream_news receive_handshake(struct stream *stream)
{
    size_t room_bytes;
    uint8_t *room = handshake_room(stream->handshake, &room_bytes);
    const ssize_t come = recv(stream->fd, room, room_bytes, 0);
    if (come <= 0)
        return come < 0 && (errno == EAGAIN || errno == EINTR) ? STREAM_QUIET : STREAM_LOST;
    return advance_handshake(stream, handshake_fill(stream->handshake, (size_t)come));
}

/** Parse the inbox; STREAM_QUIET: it is empty now. */
static enum stream_news parse_open(struct stream *stream, struct inbox *inbox, struct packet *packet)
{
    for (;;) {
        struct slice text;
        switch (zmtp_read(&stream->reader, &inbox->begin, inbox->end, packet, &text)) {
        case ZMTP_READY:
            return STREAM_UP;
        case ZMTP_PACKET:
            return STREAM_PACKET;
        case ZMTP_PING:
            send_pong(stream, text);
            break;
        case ZMTP_REFUSED:
            return refuse(stream, DENIAL_NO_KEY);
        case ZMTP_BROKEN:
            return STREAM_LOST;
        case ZMTP_NOTHING:
            return STREAM_QUIET;
        }
    }
}

static enum stream_news parse_sealed(struct stream *stream, struct inbox *inbox, struct packet *packet)
{
    static const enum stream_news news[] = {[SEALED_NOTHING] = STREAM_QUIET,
                                            [SEALED_PACKET] = STREAM_PACKET,
                                            [SEALED_FORGED] = STREAM_FORGED,
                                            [SEALED_BROKEN] = STREAM_LOST};
    return news[sealed_read(&stream->sealed, &stream->lanes.in, &inbox->begin, inbox->end, packet)];
}

enum stream_news stream_receive(struct stream *stream, struct inbox *inbox, struct packet *packet)
{
    if (stream->handshake)
        return receive_handshake(stream);
    for (bool has_read = false;; has_read = true) {
        enum stream_news news =
            stream->facts.is_sealed ? parse_sealed(stream, inbox, packet) : parse_open(stream, inbox, packet);
        if (news != STREAM_QUIET || (has_read && stream->is_drained))
            return news;
        news = fill(stream, inbox);
        if (news != STREAM_PACKET)
            return news;
    }
}
