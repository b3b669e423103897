/*
 * The keys of the journal of imports (docs/reference/export-format.md, "The journal of imports"). Its entries are
 * tombstones, so compaction has to know them.
 */
#ifndef CORE_REGISTER_JOURNAL_KEY_H
#define CORE_REGISTER_JOURNAL_KEY_H

#include "core/base/buffer.h"

#include <string.h>

/** A key consists of a prefix, this mark, and the text of the entry. */
#define JOURNAL_MARK "\0areg-import."
enum { JOURNAL_MARK_BYTES = sizeof JOURNAL_MARK - 1, JOURNAL_TEXT_BYTES = 16 + 1 + 16 + 1 + 1 };

/** Whether this is the key of an entry. */
static inline bool journal_owns(struct slice key)
{
    const size_t end_bytes = JOURNAL_MARK_BYTES + JOURNAL_TEXT_BYTES;
    return key.bytes >= end_bytes && memcmp(key.at + key.bytes - end_bytes, JOURNAL_MARK, JOURNAL_MARK_BYTES) == 0;
}

#endif
