/*
 * One page of a key listing: keys in the order of core/key.h, each with its newest tag on the host, or (0,0) if its
 * record is corrupt.
 */
#ifndef CORE_KEY_PAGE_H
#define CORE_KEY_PAGE_H

#include "core/bytes.h"
#include "core/error.h"
#include "core/tag.h"

struct listed_key {
    struct slice key; /* borrowed from the page */
    struct tag tag;
    bool is_tombstone;
    struct tag stored_tag; /* decided registers: the entry's tag, while `tag` is its version; else zero */
    bool has_size;         /* only if the request asks for sizes, and never from hosts before release 0.2.0 */
    uint32_t value_bytes;
};

/** False if there is no room, and then nothing was written. */
bool key_page_put(struct bytes_writer *writer, const struct listed_key *listed);
/** The next key; AREG_ENOTFOUND at the end, AREG_EINVAL if the page is malformed. */
enum areg_error key_page_get(struct bytes_reader *reader, struct listed_key *listed) MUST_USE;

#endif
