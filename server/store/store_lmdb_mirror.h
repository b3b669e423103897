/*
 * Each record of TABLE_HOST has a mirror in that table, because the damage of one would cost all registers of the host.
 * A mirror has the inverted key and body, and a seal of its own; so the mirror of a mirror is the record. Mirrors are
 * read only to mend a directory. Releases before 0.2.0 leave them alone, so a mirror may be outdated.
 */
#ifndef SERVER_STORE_STORE_LMDB_MIRROR_H
#define SERVER_STORE_STORE_LMDB_MIRROR_H

#include "server/store/backend.h"

enum { MIRROR_KEY_COUNT_MAX = 16, MIRROR_KEY_BYTES_MAX = 80 };

/** The keys that a transaction has changed. */
struct mirror_keys {
    bool is_all; /* any record may differ from its mirror */
    unsigned count;
    struct {
        uint8_t at[MIRROR_KEY_BYTES_MAX];
        size_t bytes;
    } keys[MIRROR_KEY_COUNT_MAX];
};

/** For each put and deletion in TABLE_HOST. */
void mirror_note(struct mirror_keys *changed, struct slice key);
/** Before the commit: bring the mirrors of these keys up to date. Errors of the store. */
enum areg_error mirror_update(struct store_txn *txn, const struct mirror_keys *changed) MUST_USE;

/** Whether the index of a directory has corrupt records of TABLE_HOST, and is intact once they are mended. */
bool mirror_can_mend(const char *path);
/**
 * Give these records the bytes that were committed, and remove the marker of damage. `*count` is their number; it is 0,
 * and nothing has changed, unless mirror_can_mend(). AREG_EBUSY and errors of the disk, with `why`.
 */
enum areg_error mirror_mend(const char *path, unsigned *count, char why[STORE_WHY_BYTES]) MUST_USE;

#endif
