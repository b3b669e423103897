/*
 * The seal: a checksum that detects damage in transit to a header, or to a payload other than a fragment. TCP's own
 * checksum misses about one damaged segment in 65,000, and one flipped bit of a tag is enough to lose a write.
 *
 * It is XXH3-64 with seed 0, and does not protect against forgery. Fragments are not sealed: they already carry an
 * end-to-end checksum (struct entry).
 */
#ifndef NET_WIRE_SEAL_H
#define NET_WIRE_SEAL_H

#include "core/base/buffer.h"

enum { SEAL_BYTES = 8 };

uint64_t seal_of(struct slice bytes);

/** Append the big-endian seal to the `bytes` bytes at `at`. There must be room for SEAL_BYTES more. */
void seal_put(uint8_t *at, size_t bytes);
/** Remove the seal from the end of `*header` and check it. Returns a static error text, or NULL. */
const char *seal_take(struct slice *header);

#endif
