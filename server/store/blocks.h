/*
 * The allocator for blocks of the fragment file, based on a bitmap. It is pure: it uses no file and no transaction.
 *
 * First fit keeps the file compact. One contiguous run is preferred, because one long write is much faster than many
 * short ones. But rather than grow a file that has much free space, a request is split into several runs, each as long
 * as possible.
 *
 * A free block is either *spare*, and still has its space on the disk, or a *hole*. Spare blocks are used first. Those
 * that no request needs for a while are given out by blocks_take_idle(), to become holes:
 *
 *     HOLE --> USED <--> FREED --> IDLE --> USED --> HOLE
 *
 * A file system may give and take space in *units* of several blocks. Then only whole units are holes.
 */
#ifndef SERVER_STORE_BLOCKS_H
#define SERVER_STORE_BLOCKS_H

#include "core/base/error.h"

enum {
    BLOCK_BYTES = 4096,
    /* The most runs for one request: bounds the size of their record, and the writes for one fragment. */
    EXTENT_COUNT_MAX = 32,
    /* The bitmap's groups of blocks, 128 MiB each; no run crosses them. */
    BLOCK_GROUP_COUNT = 32 << 10,
    /* The file grows while less than 1/8 of it is free; beyond that, requests are split. */
    BLOCK_SLACK_SHARE = 8,
    /* Reads and writes of a file wait while a hole is punched, so an idle run is at most 16 MiB. */
    IDLE_RUN_BLOCKS_MAX = 4 << 10,
    IDLE_RUN_COUNT_MAX = 2048,
};

/** A block stays spare for one to two times this long, so that steady overwrites find their blocks on the disk. */
#define BLOCK_IDLE_NS UINT64_C(10000000000)

enum block_state { BLOCK_HOLE, BLOCK_IDLE, BLOCK_FREED, BLOCK_USED };

struct extent {
    uint64_t block;
    uint32_t count;
};

struct block_group;

struct blocks {
    struct block_group *groups;
    uint64_t group_count;
    uint64_t group_room;
    uint64_t end;        /* all blocks from here on are holes */
    uint64_t used;       /* number of blocks */
    uint64_t spare;      /* likewise: BLOCK_FREED and BLOCK_IDLE */
    uint64_t idle_group; /* where blocks_take_idle() continues */
    uint32_t unit_count; /* the blocks of one unit */
};

/** `unit_count` is a power of two, up to IDLE_RUN_BLOCKS_MAX. */
void blocks_init(struct blocks *blocks, uint32_t unit_count);
void blocks_fini(struct blocks *blocks);

/** Record that the unused blocks from `begin` to `end` have space on the disk. AREG_ENOMEM. */
enum areg_error blocks_add_spare(struct blocks *blocks, uint64_t begin, uint64_t end) MUST_USE;
/** After a write to this extent: holes that share a unit with other blocks have space on the disk, and become spare. */
void blocks_fill_units(struct blocks *blocks, struct extent extent);
/** Mark an existing extent as used. AREG_ECORRUPT: it overlaps used blocks, or is out of range. AREG_ENOMEM. */
enum areg_error blocks_claim(struct blocks *blocks, struct extent extent) MUST_USE;

enum block_choice {
    BLOCKS_ANY,
    BLOCKS_NO_HOLES, /* for a full disk: spare blocks, however scattered, or else those at the end */
};
/** Find `count` free blocks, 1..BLOCK_GROUP_COUNT, and use them. AREG_ENOMEM: nothing has changed. */
enum areg_error blocks_allocate(struct blocks *blocks, uint32_t count, enum block_choice choice,
                                struct extent extents[EXTENT_COUNT_MAX], uint32_t *extent_count) MUST_USE;
/** Give blocks another state. All of them must be in use. */
void blocks_free(struct blocks *blocks, struct extent extent, enum block_state state);

struct idle_runs {
    struct extent at[IDLE_RUN_COUNT_MAX];
    uint32_t count;
    uint64_t block_count;
};
struct idle_limits {
    uint64_t spare_min; /* so many spare blocks stay */
    uint64_t group_min; /* the blocks of earlier groups stay */
};
/**
 * Use runs of whole units that have been spare for BLOCK_IDLE_NS, later ones first. Call it regularly: it also measures
 * that time. Its work is bounded, and the next call continues it.
 */
void blocks_take_idle(struct blocks *blocks, uint64_t now_ns, struct idle_limits limits, struct idle_runs *runs);
/** Where the holes at the end begin. The caller may lower `end` as far as that. */
uint64_t blocks_end_min(const struct blocks *blocks);

#endif
