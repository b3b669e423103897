/*
 * The payload of a reply to WATCH: a row of hints (docs/internals/watch.md).
 *
 * For each configuration that it serves, a host sends LISTING, a KEY for each matching register, and LISTED. From
 * LISTING on, it also sends a KEY for each entry that it commits there. It lists a configuration when a watch begins
 * or restarts, when it begins to serve the configuration, and when it learns that the configuration is finalized. Hints
 * may be repeated, and a KEY may follow one with a larger tag.
 */
#ifndef CORE_REGISTER_WATCH_PAGE_H
#define CORE_REGISTER_WATCH_PAGE_H

#include "core/base/bytes.h"
#include "core/cluster/config.h"
#include "core/register/tag.h"

enum { WATCH_PAGE_BYTES_MAX = 64 * 1024 };

/** The numbers are those on the wire. */
enum watch_hint_kind {
    WATCH_HINT_KEY = 1,
    WATCH_HINT_LINK = 2,
    WATCH_HINT_LISTING = 3,
    WATCH_HINT_LISTED = 4, /* from now on the host counts as a member that reports on this configuration */
};

/** Its slices are borrowed from the page. */
struct watch_hint {
    enum watch_hint_kind kind;
    uint32_t shard;
    struct config_id config; /* zeroes with a finalized link */
    uint32_t config_index;   /* the same */
    /* KEY */
    struct slice key;
    struct tag tag; /* as applications see it, unless the request asks for versions; zero: the record is corrupt */
    bool is_tombstone;
    bool is_confirmed; /* the entry is known to be complete; only listings know that */
    /* LINK: the pending successor of `config`, or the latest finalized configuration of the shard. */
    struct link next;
    /* LISTING, LISTED */
    bool is_final; /* the host knew the configuration as finalized when this listing began */
    bool has_gap;  /* LISTED: a key may be missing, because that part of a corrupt record is unreadable */
};

/** False if there is no room, and then nothing was written. */
bool watch_page_put(struct bytes_writer *writer, const struct watch_hint *hint);
/** The next hint; AREG_ENOTFOUND at the end, AREG_EINVAL if the page is malformed. Descriptors are not checked. */
enum areg_error watch_page_get(struct bytes_reader *reader, struct watch_hint *hint) MUST_USE;

#endif
