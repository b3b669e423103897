/*
 * Each record of TABLE_HOST has a mirror in that table, because the damage of one would cost all registers of the host.
 * A mirror has the inverted key and body, and a seal of its own; so the mirror of a mirror is the record. Mirrors are
 * read only to mend a directory.
 */
#ifndef SERVER_STORE_STORE_LMDB_MIRROR_H
#define SERVER_STORE_STORE_LMDB_MIRROR_H

#include "server/store/memtable.h"

enum { MIRROR_KEY_BYTES_MAX = 80 };

/** Whether a key of TABLE_HOST is that of a record with a mirror. */
bool mirror_is_wanted(struct slice key);

struct mirror {
    struct change change; /* lent until mirror_fini() */
    uint8_t key[MIRROR_KEY_BYTES_MAX];
    uint8_t *record;
};
/** Make the change that keeps the mirror of a changed record up to date. AREG_ENOMEM. */
enum areg_error mirror_init(struct mirror *mirror, const struct change *of) MUST_USE;
void mirror_fini(struct mirror *mirror);

/** Whether the index of a directory has corrupt records of TABLE_HOST, and is intact once they are mended. */
bool mirror_can_mend(const char *path);
/**
 * Give these records the bytes that were committed, and remove the marker of damage. `*count` is their number; it is 0,
 * and nothing has changed, unless mirror_can_mend(). AREG_EBUSY and errors of the disk, with `why`.
 */
enum areg_error mirror_mend(const char *path, unsigned *count, char why[STORE_WHY_BYTES]) MUST_USE;

#endif
