/*
 * Checksums that detect damaged fragments and values. They do not protect against forgery.
 *
 * All are stored or sent, so they must be the same on every machine: the standard CRC32C (RFC 3720), CRC-32 (RFC 1952),
 * and XXH3-64 with seed 0.
 */
#ifndef CODEC_CHECKSUM_H
#define CODEC_CHECKSUM_H

#include "core/base/buffer.h"

/** CRC32C of one fragment, at most INT_MAX bytes; 0 for an empty one. */
uint32_t checksum_fragment(struct slice fragment);

/** The CRC-32 of zlib, for export files. `before` is that of the bytes before these; 0 at the beginning. */
uint32_t checksum_crc32(uint32_t before, struct slice bytes);

/** XXH3-64 of a whole value, which is also its `value_hash` in histories. */
uint64_t checksum_value(struct slice value);
/** The same, of a value in pieces, as codec_decode() returns it. */
uint64_t checksum_value_pieces(const struct slice *pieces, unsigned piece_count);

#endif
