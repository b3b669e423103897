/*
 * The stored form of an encrypted value:
 *
 *     "aregenc", version 1 (u8), key id (4 bytes), salt (20 bytes), authentication tag (16 bytes), ciphertext
 *
 * Each value has an AES-256-GCM key of its own: BLAKE2b of the bytes before the tag, keyed with the ring's key. So any
 * number of clients may share a ring without agreeing on nonces. The tag also covers the register's key, so that a
 * value cannot be moved to another register. The hash also covers the name of the pool, except in the pools of the
 * cluster file.
 *
 * The salt is random, except that it begins with "data" if the value is no part of a log. So an import without the keys
 * can tell which values it may overwrite. Release 0.1.0 marks no value.
 */
#ifndef CORE_REGISTER_ENVELOPE_H
#define CORE_REGISTER_ENVELOPE_H

#include "core/base/buffer.h"
#include "core/base/error.h"

#include <areg.h>

enum { ENVELOPE_HEADER_BYTES = 48, ENVELOPE_KEY_ID_BYTES = 4, ENVELOPE_SALT_BYTES = 20, ENVELOPE_TAG_BYTES = 16 };

#define ENVELOPE_MARKER "aregenc\1"

struct envelope_header {
    uint8_t marker[8];
    uint8_t key_id[ENVELOPE_KEY_ID_BYTES];
    uint8_t salt[ENVELOPE_SALT_BYTES];
    uint8_t tag[ENVELOPE_TAG_BYTES];
};

/** A stored value, taken apart. */
struct envelope {
    struct envelope_header header;
    unsigned piece_count;
    struct slice pieces[AREG_PIECES_MAX]; /* of the ciphertext; borrowed */
};

/** Mark a random salt as that of a value that is no part of a log. */
void envelope_mark_no_log(uint8_t salt[ENVELOPE_SALT_BYTES]);
bool envelope_may_be_log(const struct envelope *envelope);
/** False: the value in these pieces (at most AREG_PIECES_MAX) is not encrypted. */
bool envelope_parse(const struct slice *pieces, unsigned piece_count, struct envelope *envelope) MUST_USE;

#endif
