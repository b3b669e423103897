#include "net/crypto/lane.h"

#include <sodium/utils.h>

enum { MESSAGE_COST_BYTES = 256 };

bool lane_set_key(struct lane *lane, const uint8_t key[CIPHER_KEY_BYTES])
{
    if (lane->cipher)
        cipher_set_key(lane->cipher, key);
    else
        lane->cipher = cipher_create(key);
    lane->number = lane->used_bytes = 0;
    return lane->cipher != NULL;
}

void lane_fini(struct lane *lane)
{
    cipher_destroy(lane->cipher);
    *lane = (struct lane){0};
}

void lanes_fini(struct lanes *lanes)
{
    lane_fini(&lanes->out);
    lane_fini(&lanes->in);
}

static struct cipher_message message_of(uint64_t number, struct slice extra, const struct cipher_piece *pieces,
                                        unsigned piece_count)
{
    struct cipher_message message = {.extra = extra, .pieces = pieces, .piece_count = piece_count};
    for (unsigned i = 0; i < sizeof number; i++)
        message.nonce[CIPHER_NONCE_BYTES - 1 - i] = (uint8_t)(number >> 8 * i);
    return message;
}

/* Noise's REKEY: the next key is the encryption of zeroes under the largest nonce. */
static void renew_key(struct lane *lane)
{
    uint8_t key[CIPHER_KEY_BYTES] = {0};
    uint8_t tag[CIPHER_TAG_BYTES];
    const struct cipher_piece piece = {key, key, sizeof key};
    const struct cipher_message message = message_of(UINT64_MAX, (struct slice){0}, &piece, 1);
    cipher_seal(lane->cipher, &message, tag);
    cipher_set_key(lane->cipher, key);
    sodium_memzero(key, sizeof key);
    lane->used_bytes = 0;
}

static void advance(struct lane *lane, const struct cipher_message *message)
{
    lane->number++;
    lane->used_bytes += MESSAGE_COST_BYTES;
    for (unsigned i = 0; i < message->piece_count; i++)
        lane->used_bytes += message->pieces[i].bytes;
    if (lane->used_bytes >= LANE_KEY_BYTES_MAX)
        renew_key(lane);
}

void lane_seal(struct lane *lane, struct slice extra, const struct cipher_piece *pieces, unsigned piece_count,
               uint8_t tag[CIPHER_TAG_BYTES])
{
    const struct cipher_message message = message_of(lane->number, extra, pieces, piece_count);
    cipher_seal(lane->cipher, &message, tag);
    advance(lane, &message);
}

bool lane_open(struct lane *lane, struct slice extra, const struct cipher_piece *pieces, unsigned piece_count,
               const uint8_t tag[CIPHER_TAG_BYTES])
{
    const struct cipher_message message = message_of(lane->number, extra, pieces, piece_count);
    if (!cipher_open(lane->cipher, &message, tag))
        return false;
    advance(lane, &message);
    return true;
}
