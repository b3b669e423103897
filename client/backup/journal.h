/*
 * The journal of imports, in the call's pool: which export was imported last, and how far. It is kept there because
 * it describes that pool's data, and must vanish with it. Its entries are tombstones, so no listing shows them, and
 * their tags order them (docs/reference/export-format.md, "The journal of imports").
 *
 * An import writes a *first* entry (offset 0), entries of its *progress*, and a *completion*. A failed import may leave
 * an entry on so few hosts that it shows up only after the repeated import has completed, and with a larger tag. So
 * progress never counts after a completion, and a repeated import writes over a first entry.
 */
#ifndef CLIENT_BACKUP_JOURNAL_H
#define CLIENT_BACKUP_JOURNAL_H

#include "client/backup/writes.h"
#include "core/register/journal_key.h"

#define JOURNAL_COMPLETE UINT64_MAX

enum { JOURNAL_WRITER_COUNT_MAX = 32 };

/** The last character of an entry's key. Releases before 0.4.0 take every other one than 'k' for 'o'. */
enum journal_mode {
    JOURNAL_OVERWRITES = 'o',
    JOURNAL_KEEPS_EXISTING = 'k',
    JOURNAL_RESTORES = 'r',  /* it overwrites the whole pool, and has more to write, so the pool is half restored */
    JOURNAL_RESTORED = 'd',  /* such an import is done */
    JOURNAL_ABANDONED = 'a', /* an admin has accepted the half-restored pool */
};

struct journal_entry {
    uint64_t id;     /* of the export; 0: there is no entry */
    uint64_t offset; /* all records before it are imported; or JOURNAL_COMPLETE */
    enum journal_mode mode;
};

struct journal {
    uint64_t id;            /* of the export that is being imported */
    struct key_copy prefix; /* of its keys; empty: this client cannot keep a journal */
    struct journal_entry last;
    struct journal_entry last_restore; /* as read: the same among the imports of whole pools, which no other one ends */
    struct tag last_tag;               /* the largest of all entries */
    unsigned writer_count;
    uint64_t
        writers[JOURNAL_WRITER_COUNT_MAX]; /* of each handle that has imported this export: the w of its last entry */
};

/** Read the journal for the export with this id and prefix into a zeroed `journal`. */
bool journal_read(struct backup *backup, struct journal *journal, uint64_t id, struct slice prefix);
/** Whether an earlier import of this export has written the tag. May be false although it has. */
bool journal_has_written(const struct journal *journal, struct tag tag);
bool journal_add(struct backup *backup, struct journal *journal, struct journal_entry entry);
/**
 * Leave a *mark* in each shard that the export's prefix reaches: a tombstone above `z`. The shard's next compaction
 * raises its floor above the mark, and so above the tokens of keys that the export has no record of.
 */
bool journal_mark_shards(struct writes *writes, const struct journal *journal, struct slice prefix, uint64_t z);

#endif
