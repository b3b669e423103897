/*
 * A tape of all that a store does to the files of its directory. From it, a test makes the directory as a power cut at
 * any moment may leave it. The functions of the C library through which LMDB and the store write are replaced.
 *
 * A change is durable after the next flush of its file, also if it was written with O_DIRECT; with O_DSYNC, at its end.
 * The name of a file is durable after the next flush of the directory. For one thread.
 */
#ifndef TESTS_UNIT_SERVER_STORE_TAPE_H
#define TESTS_UNIT_SERVER_STORE_TAPE_H

#include "core/base/random.h"

/** Begin to record an empty directory. The path is borrowed. */
void tape_init(const char *path);
void tape_fini(void);

/** The number of changes and flushes so far. A moment is such a number. */
unsigned tape_now(void);
bool tape_flush_follows(unsigned moment);
unsigned tape_direct_write_count(void);

/** The process is killed just before its n-th flush from now, counted from 0: all its later calls fail. */
void tape_kill_at(unsigned flush_count);
/** A new process begins. Returns whether the last one was killed. */
bool tape_revive(void);

/** One bit for each file whose content or name is not durable at this moment. */
unsigned tape_unflushed(unsigned moment);
/**
 * Fill an empty directory. The files in `lost` have only what is durable; with `tearing`, they also have some sectors
 * of their other changes. The other files have everything.
 */
void tape_cut(unsigned moment, unsigned lost, struct random_source *tearing, const char *path);

#endif
