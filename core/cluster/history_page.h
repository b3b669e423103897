/*
 * A page of a shard's history: the payload of READ_HISTORY and WRITE_HISTORY. It lists configurations, newest first:
 *
 *     u32 index | u16 length | descriptor          little-endian; c0 is never listed, since genesis describes it
 *
 * In a reply, an entry without a descriptor says that the host has it, but that it was not asked for, or did not fit.
 */
#ifndef CORE_CLUSTER_HISTORY_PAGE_H
#define CORE_CLUSTER_HISTORY_PAGE_H

#include "core/base/bytes.h"
#include "core/cluster/config.h"

enum { HISTORY_ENTRY_HEAD_BYTES = 6 };

struct history_entry {
    uint32_t index;
    struct slice descriptor; /* borrowed; not verified */
};

struct history_page {
    unsigned count;
    struct history_entry entries[HISTORY_COUNT_MAX]; /* by descending index */
};

void history_entry_put(struct bytes_writer *writer, struct history_entry entry);
/** Parse the next entry. False if it is malformed. */
bool history_entry_get(struct bytes_reader *reader, struct history_entry *entry) MUST_USE;
/** Parse a whole page. AREG_EINVAL if it is malformed, too long, or out of order. */
enum areg_error history_page_decode(struct slice encoded, struct history_page *page) MUST_USE;

/** The configuration that comes next on the way back through a shard's history. */
struct history_trail {
    struct config_id cluster;
    uint32_t shard;
    uint32_t index;
    struct config_id id;
};

/** If the entry describes exactly the trail's configuration, move the trail to its parent, and return true. */
bool history_trail_follow(struct history_trail *trail, struct history_entry entry);

#endif
