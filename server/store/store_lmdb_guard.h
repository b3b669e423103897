/*
 * Turns damage of the index that appears while a store is open into a marker file and a call of the function that
 * store_on_damage() was given. Faults that have nothing to do with a store go to whoever handled them before.
 */
#ifndef SERVER_STORE_STORE_LMDB_GUARD_H
#define SERVER_STORE_STORE_LMDB_GUARD_H

#include "server/store/store.h"

/** What a signal handler needs to know of one open store. */
struct guard {
    int directory;
    char path[STORE_WHY_BYTES];
    uintptr_t map_at; /* LMDB's map of data.mdb */
    size_t map_bytes;
};

/** The directory is borrowed, its path is copied. */
void guard_init(struct guard *guard, int directory, const char *path);
/** From now on, a fault at an address of the map is damage. The guard is borrowed until guard_unwatch(). */
void guard_watch(const struct guard *guard);
/** Also allowed for a guard that is not watched. */
void guard_unwatch(const struct guard *guard);

/** Put around each call of LMDB that follows pages: any fault of this thread in between is damage. */
void guard_enter(const struct guard *guard);
void guard_leave(void);

/** Write the marker and stop the process; returns only if store_on_damage() was not called. Async-signal-safe. */
void guard_report(const struct guard *guard, const char *problem);
/** AREG_ECORRUPT, with `why`, if the directory has a marker. */
enum areg_error guard_check_marker(const struct guard *guard, char why[STORE_WHY_BYTES]) MUST_USE;
/** False, with errno, if the directory may still have a marker. */
bool guard_remove_marker(int directory) MUST_USE;
/** The sentence for a problem of the index. Async-signal-safe. */
void guard_explain(const struct guard *guard, const char *problem, char why[STORE_WHY_BYTES]);

#endif
