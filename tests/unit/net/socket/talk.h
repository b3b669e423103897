/*
 * A whole handshake in memory, for tests and fuzzers.
 */
#ifndef TESTS_UNIT_NET_SOCKET_TALK_H
#define TESTS_UNIT_NET_SOCKET_TALK_H

#include "net/socket/handshake.h"
#include "tests/unit/net/crypto/pairs.h"

enum end { END_CLIENT, END_HOST };

/** `random_byte` makes the ephemeral key. */
static inline void talk_begin(struct handshake *handshake, enum end end, const struct key_pair *own,
                              uint8_t random_byte)
{
    uint8_t random[NOISE_KEY_BYTES];
    memset(random, random_byte, sizeof random);
    handshake_init(handshake, own, random, end == END_HOST ? &(struct host_id){"s1"} : NULL);
}

/** The bytes that one end has sent. */
struct said {
    uint8_t at[256];
    size_t bytes;
};

static inline void talk_say(struct handshake *handshake, struct said *said)
{
    if (said)
        memcpy(said->at + said->bytes, handshake->out, handshake->out_bytes);
    if (said)
        said->bytes += handshake->out_bytes;
    handshake->out_bytes = 0;
}

/**
 * Let an end hear bytes, at most `cut_bytes` at a time. A client trusts any host, and a host admits any client as a
 * writer. Its answers are added to `said`, unless that is NULL.
 */
static inline enum handshake_news talk_hear(struct handshake *handshake, enum end end, struct slice heard,
                                            size_t cut_bytes, struct said *said)
{
    enum handshake_news news = HANDSHAKE_MORE;
    talk_say(handshake, said);
    while (news == HANDSHAKE_MORE && heard.bytes > 0) {
        size_t bytes;
        uint8_t *room = handshake_room(handshake, &bytes);
        bytes = bytes < heard.bytes ? bytes : heard.bytes;
        bytes = bytes < cut_bytes ? bytes : cut_bytes;
        memcpy(room, heard.at, bytes);
        heard = slice_borrow(heard.at + bytes, heard.bytes - bytes);
        news = handshake_fill(handshake, bytes);
        if (news == HANDSHAKE_PROVED && end == END_HOST)
            handshake_answer(handshake, DENIAL_NONE, ROLE_WRITE);
        else if (news == HANDSHAKE_PROVED)
            news = handshake_trust(handshake) ? HANDSHAKE_MORE : HANDSHAKE_BROKEN;
        talk_say(handshake, said);
    }
    return news;
}

struct talk {
    struct key_pair keys[2];
    struct said said[2];
};

/** Run one end anew, as in talk_record(), on other input. */
static inline enum handshake_news talk_repeat(const struct talk *talk, enum end end, struct slice heard,
                                              size_t cut_bytes, struct said *said)
{
    struct handshake handshake;
    talk_begin(&handshake, end, &talk->keys[end], (uint8_t)(10 + end));
    const enum handshake_news news = talk_hear(&handshake, end, heard, cut_bytes, said);
    handshake_fini(&handshake);
    return news;
}

/** A genuine handshake. In each round, an end hears one more message. */
static inline void talk_record(struct talk *talk)
{
    *talk = (struct talk){.keys = {pair_of(1), pair_of(2)}};
    for (unsigned round = 1; round <= 5; round++) {
        const enum end end = round % 2;
        talk->said[end].bytes = 0;
        talk_repeat(talk, end, slice_borrow(talk->said[!end].at, talk->said[!end].bytes), SIZE_MAX, &talk->said[end]);
    }
}

#endif
