#include "net/socket/handshake.h"

#include "core/base/check.h"

#include <string.h>

/* The host's signature, then the client's word. */
static const uint8_t PROLOGUE[] = "\377aregdoor\177aregseal";
enum { WORD_BYTES = 8, VERDICT_BYTES = 2 };

static_assert(sizeof PROLOGUE - 1 == ZMTP_SIGNATURE_BYTES + WORD_BYTES, "the prologue has two parts");
static_assert((int)NOISE_PAYLOAD_BYTES == HOST_ID_BYTES_MAX, "the payload is a host's id");

/*
 *   client   SIGNATURE --> SECOND --> VERDICT
 *   host     WORD --> FIRST --> THIRD
 *              `--> GREETING
 *
 * Each stage is named after the bytes that it waits for.
 */
enum stage { STAGE_SIGNATURE, STAGE_SECOND, STAGE_VERDICT, STAGE_WORD, STAGE_FIRST, STAGE_THIRD, STAGE_GREETING };

static enum handshake_news expect(struct handshake *handshake, enum stage stage, size_t bytes)
{
    handshake->stage = stage;
    handshake->come_bytes = 0;
    handshake->needed_bytes = bytes;
    return HANDSHAKE_MORE;
}

/* Add bytes to the output, and return their place. */
static uint8_t *emit(struct handshake *handshake, size_t bytes)
{
    CHECK(handshake->out_bytes + bytes <= sizeof handshake->out);
    handshake->out_bytes += bytes;
    return handshake->out + handshake->out_bytes - bytes;
}

void handshake_init(struct handshake *handshake, const struct key_pair *own, const uint8_t random[NOISE_KEY_BYTES],
                    const struct host_id *host)
{
    *handshake = (struct handshake){0};
    noise_init(&handshake->noise, own, random, slice_borrow(PROLOGUE, sizeof PROLOGUE - 1));
    if (!host) {
        expect(handshake, STAGE_SIGNATURE, ZMTP_SIGNATURE_BYTES);
        return;
    }
    memcpy(handshake->host.text, host->text, strlen(host->text));
    memcpy(emit(handshake, ZMTP_SIGNATURE_BYTES), PROLOGUE, ZMTP_SIGNATURE_BYTES);
    expect(handshake, STAGE_WORD, WORD_BYTES);
}

void handshake_fini(struct handshake *handshake)
{
    noise_fini(&handshake->noise);
    lanes_fini(&handshake->lanes);
}

/* ---------------------------------------------------------------- the client */

static enum handshake_news read_signature(struct handshake *handshake)
{
    if (memcmp(handshake->in, PROLOGUE, ZMTP_SIGNATURE_BYTES) != 0)
        return zmtp_is_signature(handshake->in) ? HANDSHAKE_OPEN : HANDSHAKE_BROKEN;
    memcpy(emit(handshake, WORD_BYTES), PROLOGUE + ZMTP_SIGNATURE_BYTES, WORD_BYTES);
    noise_write_first(&handshake->noise, emit(handshake, NOISE_FIRST_BYTES));
    return expect(handshake, STAGE_SECOND, NOISE_SECOND_BYTES);
}

static enum handshake_news read_second(struct handshake *handshake)
{
    uint8_t id[NOISE_PAYLOAD_BYTES + 1] = {0};
    const bool is_proved =
        noise_read_second(&handshake->noise, handshake->in, id) && host_id_parse((const char *)id, &handshake->host);
    return is_proved ? HANDSHAKE_PROVED : HANDSHAKE_BROKEN;
}

bool handshake_trust(struct handshake *handshake)
{
    CHECK(handshake->stage == STAGE_SECOND);
    handshake->out_bytes = 0;
    expect(handshake, STAGE_VERDICT, VERDICT_BYTES + CIPHER_TAG_BYTES);
    return noise_write_third(&handshake->noise, emit(handshake, NOISE_THIRD_BYTES)) &&
           noise_split(&handshake->noise, &handshake->lanes.out, &handshake->lanes.in);
}

static enum handshake_news read_verdict(struct handshake *handshake)
{
    uint8_t verdict[VERDICT_BYTES];
    const struct cipher_piece piece = {handshake->in, verdict, sizeof verdict};
    if (!lane_open(&handshake->lanes.in, (struct slice){0}, &piece, 1, handshake->in + sizeof verdict) ||
        verdict[0] > DENIAL_MAX || verdict[1] > ROLE_HOST)
        return HANDSHAKE_BROKEN;
    handshake->denial = (enum denial)verdict[0];
    handshake->role = (enum role)verdict[1];
    return HANDSHAKE_DONE;
}

/* ---------------------------------------------------------------- the host */

static enum handshake_news read_word(struct handshake *handshake)
{
    if (memcmp(handshake->in, PROLOGUE + ZMTP_SIGNATURE_BYTES, WORD_BYTES) == 0)
        return expect(handshake, STAGE_FIRST, NOISE_FIRST_BYTES);
    if (handshake->in[0] != PROLOGUE[0])
        return HANDSHAKE_BROKEN;
    *emit(handshake, 1) = ZMTP_VERSION; /* ZeroMQ waits for it before it sends the rest of its greeting */
    handshake->stage = STAGE_GREETING;
    handshake->needed_bytes = ZMTP_GREETING_BYTES;
    return HANDSHAKE_MORE;
}

static enum handshake_news read_first(struct handshake *handshake)
{
    noise_read_first(&handshake->noise, handshake->in);
    if (!noise_write_second(&handshake->noise, (const uint8_t *)handshake->host.text,
                            emit(handshake, NOISE_SECOND_BYTES)))
        return HANDSHAKE_BROKEN;
    return expect(handshake, STAGE_THIRD, NOISE_THIRD_BYTES);
}

static enum handshake_news read_third(struct handshake *handshake)
{
    const bool is_proved = noise_read_third(&handshake->noise, handshake->in) &&
                           noise_split(&handshake->noise, &handshake->lanes.in, &handshake->lanes.out);
    return is_proved ? HANDSHAKE_PROVED : HANDSHAKE_BROKEN;
}

void handshake_answer(struct handshake *handshake, enum denial denial, enum role role)
{
    CHECK(handshake->stage == STAGE_THIRD);
    handshake->out_bytes = 0;
    const uint8_t verdict[VERDICT_BYTES] = {(uint8_t)denial, (uint8_t)role};
    const struct cipher_piece piece = {verdict, emit(handshake, sizeof verdict), sizeof verdict};
    lane_seal(&handshake->lanes.out, (struct slice){0}, &piece, 1, emit(handshake, CIPHER_TAG_BYTES));
}

/* ---------------------------------------------------------------- input */

uint8_t *handshake_room(struct handshake *handshake, size_t *bytes)
{
    *bytes = handshake->needed_bytes - handshake->come_bytes;
    return handshake->in + handshake->come_bytes;
}

static enum handshake_news end_stage(struct handshake *handshake)
{
    switch (handshake->stage) {
    case STAGE_SIGNATURE:
        return read_signature(handshake);
    case STAGE_SECOND:
        return read_second(handshake);
    case STAGE_VERDICT:
        return read_verdict(handshake);
    case STAGE_WORD:
        return read_word(handshake);
    case STAGE_FIRST:
        return read_first(handshake);
    case STAGE_THIRD:
        return read_third(handshake);
    default:
        return zmtp_is_greeting(handshake->in) ? HANDSHAKE_OPEN : HANDSHAKE_BROKEN;
    }
}

enum handshake_news handshake_fill(struct handshake *handshake, size_t bytes)
{
    CHECK(bytes > 0 && bytes <= handshake->needed_bytes - handshake->come_bytes);
    handshake->out_bytes = 0;
    handshake->come_bytes += bytes;
    const enum handshake_news news =
        handshake->come_bytes < handshake->needed_bytes ? HANDSHAKE_MORE : end_stage(handshake);
    if (news == HANDSHAKE_BROKEN)
        handshake->out_bytes = 0;
    return news;
}
