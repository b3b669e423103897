/*
 * The journal of imports, in the target cluster: which export was imported last, and how far. It is kept there because
 * it describes that cluster's data, and must vanish with it. Its entries are tombstones, so no listing shows them, and
 * the one with the largest tag counts (docs/reference/export-format.md, "The journal of imports").
 */
#ifndef CLIENT_LIB_BACKUP_JOURNAL_H
#define CLIENT_LIB_BACKUP_JOURNAL_H

#include "client/lib/backup/backup.h"

#define JOURNAL_COMPLETE UINT64_MAX

struct journal_entry {
    uint64_t id;     /* of the export; 0: there is no entry */
    uint64_t offset; /* all records before it are imported; or JOURNAL_COMPLETE */
    bool keeps_existing;
};

struct journal {
    struct key_copy prefix; /* of its keys; empty: this client cannot keep a journal */
    struct journal_entry last;
    struct tag last_tag;
};

/** Whether this is the key of an entry. */
bool journal_owns(struct slice key);
/** Read the journal for exports of this prefix into a zeroed `journal`. */
bool journal_read(struct backup *backup, struct journal *journal, struct slice prefix);
bool journal_add(struct backup *backup, struct journal *journal, struct journal_entry entry);

#endif
