/*
 * One page of a key listing: keys in the order of core/register/key.h, each with its newest tag on the host, or (0,0)
 * if its record is corrupt. That is the visible tag of a value, and the version of a tombstone or an intent.
 */
#ifndef CORE_REGISTER_KEY_PAGE_H
#define CORE_REGISTER_KEY_PAGE_H

#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/register/tag.h"

struct listed_key {
    struct slice key; /* borrowed from the page */
    struct tag tag;
    bool is_tombstone;
    bool is_intent;        /* only a read can tell: the key is locked, or on a merged page perhaps half written */
    bool is_confirmed;     /* exactly this entry; with `has_summary`, or a tombstone for a compaction */
    struct tag stored_tag; /* decided registers: the entry's tag, while `tag` is its version; else zero */
    bool has_size;         /* only if the request asks for sizes */
    uint32_t value_bytes;
    /* Only if the request asks for summaries. */
    bool has_summary;
    struct slice summary; /* borrowed from the page; empty except for the names and uploads of objects */
    /* Only if the request asks for small values, which implies sizes. */
    bool has_content;
    uint64_t value_digest;
    struct slice lineage; /* borrowed from the page */
    struct slice content; /* the same. On a member's page its fragment, on a merged page the value */
};

/** The tag of the entry itself, also in a decided register. */
static inline struct tag listed_stored_tag(const struct listed_key *listed)
{
    return tag_is_zero(listed->stored_tag) ? listed->tag : listed->stored_tag;
}

/** False if there is no room, and then nothing was written. */
bool key_page_put(struct bytes_writer *writer, const struct listed_key *listed);
/** The next key; AREG_ENOTFOUND at the end, AREG_EINVAL if the page is malformed. */
enum areg_error key_page_get(struct bytes_reader *reader, struct listed_key *listed) MUST_USE;

#endif
