/*
 * Random handshakes against a running host on this machine: genuine ones with unlisted keys, damaged and abandoned
 * ones, ZeroMQ's greetings, and noise. It fails if the host stops answering or admits one of them.
 *
 *     handshakes PORT SECONDS      of a closed host on 127.0.0.1; AREG_SEED repeats a run
 */
#include "tests/unit/net/socket/talk.h"
#include "tests/unit/seed.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

/* Abandoned connections stay open until their place is needed. */
enum { ABANDONED_COUNT = 500, PAUSE_US = 1000 };

static struct random_source dice;

static int connect_to(uint16_t port)
{
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const struct timeval patience = {.tv_sec = 30};
    const struct linger reset = {.l_onoff = 1}; /* or closed connections would use up the ports */
    const int on = 1;
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    CHECK(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
    CHECK(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) == 0);
    CHECK(setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset) == 0);
    CHECK(connect(fd, (const struct sockaddr *)&to, sizeof to) == 0);
    return fd;
}

/* Send the bytes in two cuts, and in one case of three damage, shorten or lengthen them. False: they were changed. */
static bool send_some(int fd, const uint8_t *at, size_t bytes)
{
    static uint8_t text[64 << 10];
    const uint64_t choice = random_below(&dice, 12);
    const size_t index = random_below(&dice, bytes);
    memcpy(text, at, bytes);
    if (choice == 0)
        text[index] ^= (uint8_t)(1 << random_below(&dice, 8));
    else if (choice == 1)
        memset(text + index, (int)random_below(&dice, 2) * 0xFF, bytes - index);
    else if (choice == 2)
        bytes = index;
    else if (choice == 3)
        random_fill(&dice, text + index, (bytes += random_below(&dice, sizeof text - bytes)) - index);
    const size_t cut_bytes = random_below(&dice, bytes + 1);
    (void)!send(fd, text, cut_bytes, MSG_NOSIGNAL | MSG_DONTWAIT);
    (void)!send(fd, text + cut_bytes, bytes - cut_bytes, MSG_NOSIGNAL | MSG_DONTWAIT);
    return choice > 3;
}

/* True: it was genuine to its end. */
static bool try_sealed(int fd)
{
    struct key_pair own = {0};
    struct handshake handshake;
    enum handshake_news news = HANDSHAKE_MORE;
    random_fill(&dice, own.secret, sizeof own.secret);
    CHECK(crypto_scalarmult_curve25519_base(own.public.bytes, own.secret) == 0);
    talk_begin(&handshake, END_CLIENT, &own, (uint8_t)random_next(&dice));
    for (bool is_genuine = true; is_genuine && news != HANDSHAKE_DONE;) {
        size_t bytes;
        uint8_t *room = handshake_room(&handshake, &bytes);
        CHECK(recv(fd, room, bytes, MSG_WAITALL) == (ssize_t)bytes);
        news = handshake_fill(&handshake, bytes);
        CHECK(news != HANDSHAKE_BROKEN && news != HANDSHAKE_OPEN);
        CHECK(news != HANDSHAKE_PROVED || handshake_trust(&handshake));
        is_genuine = handshake.out_bytes == 0 || send_some(fd, handshake.out, handshake.out_bytes);
    }
    CHECK(news != HANDSHAKE_DONE || handshake.denial == DENIAL_UNLISTED);
    handshake_fini(&handshake);
    return news == HANDSHAKE_DONE;
}

static void try_open(int fd)
{
    uint8_t hello[ZMTP_HELLO_BYTES];
    uint8_t signature[ZMTP_SIGNATURE_BYTES];
    zmtp_print_hello(hello);
    if (random_below(&dice, 4) == 0)
        random_fill(&dice, hello, sizeof hello);
    CHECK(recv(fd, signature, sizeof signature, MSG_WAITALL) == sizeof signature);
    send_some(fd, hello, sizeof hello);
}

int main(int argc, char **argv)
{
    static int abandoned[ABANDONED_COUNT];
    char why[CIPHER_WHY_BYTES];
    uint64_t count = 0, verdict_count = 0;
    if (argc != 3) {
        fprintf(stderr, "usage: %s PORT SECONDS\n", argv[0]);
        return 2;
    }
    CHECK(cipher_load(why) == AREG_OK);
    dice = test_random();
    for (const time_t end = time(NULL) + atoi(argv[2]); time(NULL) < end; count++) {
        int fd = connect_to((uint16_t)atoi(argv[1]));
        if (random_below(&dice, 3) == 0)
            try_open(fd);
        else
            verdict_count += try_sealed(fd);
        usleep(PAUSE_US);
        if (random_below(&dice, 4) == 0) {
            int *place = &abandoned[random_below(&dice, ABANDONED_COUNT)];
            const int older = *place;
            *place = fd;
            fd = older;
        }
        if (fd > 0)
            close(fd);
    }
    printf("%" PRIu64 " connections, %" PRIu64 " of them with a whole handshake\n", count, verdict_count);
    return 0;
}
