/*
 * System calls, calls of LMDB and allocations that fail when a test says so. The linker sends those of the program's
 * own objects here. Nothing is flushed, and O_DIRECT is only noted, so that tests are quick. For one thread.
 *
 * A call is described by its name and its file: "pwrite wal.1", "pwrite wal.1 direct", "fsync directory", "mdb_put",
 * "malloc". A pattern is a list of shell patterns, separated by '|'.
 */
#ifndef TESTS_UNIT_SERVER_STORE_CALLS_H
#define TESTS_UNIT_SERVER_STORE_CALLS_H

#include <stdint.h>

/** What may happen to a call, besides an errno or a code of LMDB. */
enum {
    CALL_GETS_DESCRIPTOR_0 = 1000, /* open(), openat() */
    CALL_IS_CUT_SHORT,             /* pread() and pwrite() take 10 bytes at most */
    CALL_DOES_NOTHING,             /* it returns 0 */
    CALL_CRASHES,                  /* with SIGSEGV */
};

/** Before each case: forget everything. */
void calls_reset(void);

/** Of the calls that match, let one fail after `skipped_count` others. Long runs of the same call count as 4. */
void calls_fail(const char *pattern, unsigned skipped_count, int code);
void calls_fail_all(const char *pattern, int code);
/** Something else happens just before the next call that matches, as on another thread. */
void calls_interrupt(const char *pattern, void (*event)(void));
/** End all failures. Returns the first call that has failed, lent until the next failure; NULL: none has. */
const char *calls_calm(void);
bool call_matches(const char *call, const char *pattern);

/** Record the calls that match from now on. */
void calls_record(const char *pattern);
/** End the record: the calls, separated by ", ". */
const char *calls_recorded(void);

/** Descriptors, and LMDB's environments, transactions and cursors, that are open. */
int calls_open_count(void);

/** What the system reports. Zeroes stand for the real values. */
extern struct calls_system {
    long magic;
    uint64_t free_bytes;
    uint64_t unit_bytes;
    bool has_no_size;
    int directory_flags; /* of FS_IOC_GETFLAGS and FS_IOC_SETFLAGS, which are always imitated */
} calls_system;

#endif
