/*
 * 128-bit BLAKE2b, for ids derived from content: configurations, the cluster map, long keys. Digests and keys as text.
 */
#ifndef CORE_BASE_DIGEST_H
#define CORE_BASE_DIGEST_H

#include "core/base/buffer.h"
#include "core/base/error.h"

enum { DIGEST_BYTES = 16 };

void digest_of(struct slice bytes, uint8_t digest[DIGEST_BYTES]);

/** Write `2 * bytes` lowercase hexadecimal digits and a NUL. Returns `text`. */
const char *hex_print(const uint8_t *from, size_t bytes, char *text);
/** Parse a string of exactly `2 * bytes` hexadecimal digits. False changes nothing. */
bool hex_parse(const char *text, uint8_t *to, size_t bytes) MUST_USE;

#endif
