/*
 * The part of a file that an import takes, and the keys under which it writes that part. This is a filter of the
 * reader, so the rest of the import sees a smaller file with other keys.
 */
#ifndef CLIENT_BACKUP_SELECTION_H
#define CLIENT_BACKUP_SELECTION_H

#include "client/backup/backup.h"
#include "client/call/object/stored.h"
#include "core/register/bucket_record.h"

/** As in struct areg_import_options; all is borrowed. Zeroed: the whole file. */
struct selection_request {
    struct slice prefix;
    const struct areg_key *keys;
    size_t key_count;
    const char *bucket;
    bool is_renamed;
    struct slice to;
};

/** Names that begin with `from` begin with `to` instead. */
struct renaming {
    struct key_copy from;
    struct key_copy to;
};

struct selected_key {
    struct slice key; /* borrowed */
    bool is_found;
};

struct selection {
    struct backup *backup;
    struct renaming names;
    struct renaming bucket_record; /* empty unless a bucket is selected */
    bool is_renamed;
    struct selected_key *keys; /* sorted */
    size_t key_count;
    uint64_t found_count;

    /* What the last record refers to. */
    struct key_copy key;
    struct slice value; /* counted */
    /* The encrypted object whose pieces follow. */
    struct slice body; /* counted; decrypted */
    struct object_body decoded;
    struct piece_walk walk;
};

static inline bool selection_is_whole(const struct selection *selection)
{
    return selection->names.from.bytes == 0 && selection->key_count == 0 && !selection->is_renamed;
}

/** `selection` must be zeroed. selection_fini() must follow in any case. */
bool selection_init(struct selection *selection, struct backup *backup, const struct selection_request *request);
void selection_fini(struct selection *selection);

/** Whether the record is selected; if so, it is renamed. It refers to the selection until the next call. */
bool selection_filter(struct selection *selection, struct export_record *record);
/** The prefix of the imported names, if the file has this one; of single keys, the first. It may point into `room`. */
struct slice selection_prefix(const struct selection *selection, struct slice file_prefix, struct key_copy *room);
/** What tells this import of a file from others under the same selection_prefix(); 0 unless it has keys or renames. */
uint64_t selection_digest(const struct selection *selection);
/** At the end of the file: fail if it lacks what was asked for. */
bool selection_check_found(struct selection *selection, const char *file_name);

#endif
