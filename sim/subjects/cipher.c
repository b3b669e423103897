#include "sim/subjects/cipher.h"

#include "core/base/check.h"
#include "core/base/random.h"
#include "core/register/key.h"

#include <string.h>

static struct slice scramble(struct slice key, struct slice from, size_t head_bytes)
{
    struct random_source pad = {key_hash(key)};
    struct buffer *to = buffer_create(head_bytes + from.bytes);
    CHECK(to != NULL);
    memcpy(buffer_at(to), (char[AREG_ENCRYPTION_BYTES]){"aregenc"}, head_bytes);
    for (size_t i = 0; i < from.bytes; i++)
        buffer_at(to)[head_bytes + i] = from.at[i] ^ (uint8_t)random_next(&pad);
    return slice_of(to, 0, head_bytes + from.bytes);
}

static enum areg_error seal(void *arg, struct slice key, struct slice plain, struct slice *stored, char detail[256])
{
    (void)arg;
    detail[0] = 0;
    *stored = scramble(key, plain, AREG_ENCRYPTION_BYTES);
    return AREG_OK;
}

static enum areg_error reveal(void *arg, struct slice key, struct slice stored, struct slice *plain, char detail[256])
{
    (void)arg;
    detail[0] = 0;
    if (stored.bytes <= AREG_ENCRYPTION_BYTES)
        return AREG_ECORRUPT;
    *plain = scramble(key, slice_borrow(stored.at + AREG_ENCRYPTION_BYTES, stored.bytes - AREG_ENCRYPTION_BYTES), 0);
    return AREG_OK;
}

static void open_pieces(void *arg, struct slice key, struct client_done *done)
{
    struct slice stored;
    CHECK(client_join(done->pieces, done->piece_count, done->value_bytes, &stored) == AREG_OK);
    while (done->piece_count > 0)
        slice_unref(&done->pieces[--done->piece_count]);
    done->error = reveal(arg, key, stored, &done->pieces[0], done->detail);
    done->piece_count = !done->error;
    done->value_bytes = (uint32_t)done->pieces[0].bytes;
    slice_unref(&stored);
}

struct value_cipher sim_cipher(void *arg)
{
    return (struct value_cipher){.seal = seal, .reveal = reveal, .open = open_pieces, .arg = arg};
}
