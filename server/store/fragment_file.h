/*
 * The file that holds the large fragments, in blocks that blocks.h gives out. The tables in LMDB record which
 * blocks each fragment uses. Writes go only to blocks that no commit refers to.
 *
 * So a crash leaves nothing to clean up: blocks that were written by a transaction that did not commit are free again
 * when the file is opened. Blocks of deleted fragments may still be read by transactions that began before: they are
 * given out again only when the last of those has ended.
 *
 * Blocks that stay free return to the file system: they become holes, and holes at the end are cut off.
 *
 * The caller holds the writer's lock, unless a function says otherwise.
 */
#ifndef SERVER_STORE_FRAGMENT_FILE_H
#define SERVER_STORE_FRAGMENT_FILE_H

#include "core/base/buffer.h"
#include "server/store/blocks.h"
#include "server/store/disk_batch.h"
#include "server/store/store.h"

#include <stdatomic.h>

enum {
    /* After so many bytes of large fragments were written and no new one was read, more bypass the page cache. */
    STREAM_BYTES_MIN = 64 << 20,
    NEW_FRAGMENT_COUNT = 251, /* a prime, because fragments of one size follow each other */
    /* Of so many large fragments that come from the disk, one enters the page cache. */
    MISSES_PER_ENTRY = 4,
};

/** How a file system gives space. */
struct disk_traits {
    uint32_t unit_count; /* as in struct blocks */
    bool cannot_reserve; /* fallocate() may succeed, but keeps no space for later writes */
};

struct dropped_extent {
    struct extent extent;
    uint64_t commit; /* the first commit that no longer uses the extent */
};

struct fragment_file {
    int descriptor;
    int direct_descriptor;             /* the same file with O_DIRECT; -1: all writes use the page cache */
    atomic_uint_fast64_t unread_bytes; /* of large fragments, written since the last read of a new one */
    atomic_uint_fast64_t new_blocks[NEW_FRAGMENT_COUNT]; /* 1 + the first block of the latest ones, until it is read */
    atomic_uint miss_count;                              /* of large fragments that the page cache has lacked */
    struct blocks blocks;
    struct disk_batch batch;

    /* Of the open transaction: to be freed if it does not commit. */
    struct extent *written;
    uint32_t written_count;
    uint32_t written_room;

    /* In the order of commits; those from dropped_committed on are the open transaction's. */
    struct dropped_extent *dropped;
    uint64_t dropped_count;
    uint64_t dropped_committed;
    uint64_t dropped_room;
    uint64_t dropped_blocks;

    uint64_t headroom_end; /* the blocks from blocks.end to this one are preallocated */
    bool cannot_reserve;   /* then there is no headroom */

    /* From fragment_file_reclaim_begin() to fragment_file_reclaim_end(), these runs count as used in `blocks`. */
    struct idle_runs reclaimed;
    uint32_t punched_count; /* the first of them are holes now */
    int punch_errno;        /* of the run after those; 0: the time was up */
    bool cannot_punch;      /* the file system has no holes */

    /* For fragment_file_usage(). */
    atomic_uint_fast64_t used_count;
    atomic_uint_fast64_t file_count;
    atomic_uint_fast64_t allocated_bytes;
};

struct fragment_usage {
    uint64_t used_bytes;     /* the blocks of fragments that are not dropped */
    uint64_t file_bytes;     /* those, and the free blocks that still have their space on the disk */
    uint64_t headroom_bytes; /* preallocated beyond the end */
};

/** What the errno of a write or a flush means: AREG_EFULL (the disk, a quota, or the limit on the size of a file),
 * AREG_ENOMEM, or else AREG_EIO. */
enum areg_error disk_error(int code) MUST_USE;
/** Read all of a range of a file. Returns 0 or an errno: ENODATA if the file ends before. */
int disk_read(int descriptor, uint64_t offset, uint8_t *to, size_t bytes) MUST_USE;
/** The free space of a file's file system; more than any store needs if it reports no size. Returns 0 or an errno. */
int disk_free_bytes(int descriptor, uint64_t *bytes) MUST_USE;

/** Open or make the file "fragments" of a directory. AREG_EFULL, AREG_EIO, AREG_ENOMEM. */
enum areg_error fragment_file_open(struct fragment_file *file, int directory, struct disk_traits traits) MUST_USE;
/** Let streams of large fragments bypass the page cache, if the file system allows it. Such writes wait for the disk,
 * so this suits only a store that flushes its commits. */
void fragment_file_allow_direct(struct fragment_file *file, int directory);
void fragment_file_close(struct fragment_file *file);
/** Before the first transaction: mark a stored fragment's blocks as used. AREG_ECORRUPT: they already are. */
enum areg_error fragment_file_claim(struct fragment_file *file, struct extent extent) MUST_USE;
/** Any thread, without the lock. */
struct fragment_usage fragment_file_usage(const struct fragment_file *file);

/** A write transaction begins, and all readers that are open see `commit_seen` or later. */
void fragment_file_begin(struct fragment_file *file, uint64_t commit_seen);
/** Preallocate the headroom; the size of the file stays. A failure only leaves less of it, and is ignored. */
void fragment_file_keep_headroom(struct fragment_file *file);
/** Write a fragment of 1 byte or more to free blocks. AREG_EFULL, AREG_EIO, AREG_ENOMEM. */
enum areg_error fragment_file_write(struct fragment_file *file, struct slice fragment,
                                    struct extent extents[EXTENT_COUNT_MAX], uint32_t *extent_count) MUST_USE;
/** Give blocks back when commit number `commit`, which is this transaction's, is durable. AREG_ENOMEM. */
enum areg_error fragment_file_drop(struct fragment_file *file, const struct extent *extents, uint32_t extent_count,
                                   uint64_t commit) MUST_USE;
/** Make what the transaction wrote durable. AREG_EFULL, AREG_EIO, AREG_ENOMEM. */
enum areg_error fragment_file_flush(struct fragment_file *file) MUST_USE;
void fragment_file_end(struct fragment_file *file, bool is_committed);

/**
 * Return blocks that have been free for BLOCK_IDLE_NS to the file system. One thread calls this about once a second,
 * between transactions and after fragment_file_begin(). If it returns true, that thread calls the next two functions.
 * Blocks that cannot be returned stay free for later fragments.
 */
bool fragment_file_reclaim_begin(struct fragment_file *file, uint64_t now_ns) MUST_USE;
/** Punch the holes, for up to a tenth of a second. Without the lock: transactions may run meanwhile. */
void fragment_file_reclaim(struct fragment_file *file);
void fragment_file_reclaim_end(struct fragment_file *file);

/** Any thread. The blocks stay the fragment's while a transaction sees it. AREG_ECORRUPT: the bytes are missing or
 * unreadable. AREG_ENOMEM. */
enum areg_error fragment_file_read(struct fragment_file *file, const struct extent *extents, uint32_t extent_count,
                                   uint8_t *to, size_t bytes) MUST_USE;
/** Likewise, but only from the page cache. False: it lacks some bytes, or the file system cannot tell. */
bool fragment_file_read_cached(struct fragment_file *file, const struct extent *extents, uint32_t extent_count,
                               uint8_t *to, size_t bytes) MUST_USE;
/** Likewise, but only the checksum, and past the page cache if that is allowed. It ends no stream. */
enum areg_error fragment_file_checksum(const struct fragment_file *file, const struct extent *extents,
                                       uint32_t extent_count, size_t bytes, uint32_t *checksum) MUST_USE;
/** store_fragments_probe() for fragments that have one extent each. An empty extent stands for any other fragment. */
void fragment_file_probe(struct fragment_file *file, const struct extent *extents, struct fragment_probe *probes,
                         unsigned count);

#endif
