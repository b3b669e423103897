/*
 * The allocator for blocks of the fragment file, based on a bitmap. It is pure: it uses no file and no transaction.
 *
 * First fit keeps the file compact. One contiguous run is preferred, because one long write is much faster than many
 * short ones. But rather than grow a file that has much free space, a request is split into several runs, each as long
 * as possible.
 */
#ifndef SERVER_STORE_BLOCKS_H
#define SERVER_STORE_BLOCKS_H

#include "core/error.h"

enum {
    BLOCK_BYTES = 4096,
    /* The most runs for one request: bounds the size of their record, and the writes for one fragment. */
    EXTENT_COUNT_MAX = 32,
    /* The bitmap's groups of blocks, 128 MiB each; no run crosses them. */
    BLOCK_GROUP_COUNT = 32 << 10,
    /* The file grows while less than 1/8 of it is free; beyond that, requests are split. */
    BLOCK_SLACK_SHARE = 8,
};

struct extent {
    uint64_t block;
    uint32_t count;
};

struct block_group;

struct blocks {
    struct block_group *groups;
    uint64_t group_count;
    uint64_t group_room;
    uint64_t end;  /* no block from here on was ever used */
    uint64_t used; /* number of blocks */
};

void blocks_init(struct blocks *blocks);
void blocks_fini(struct blocks *blocks);

/** Mark an existing extent as used. AREG_ECORRUPT: it overlaps used blocks, or is out of range. AREG_ENOMEM. */
enum areg_error blocks_claim(struct blocks *blocks, struct extent extent) MUST_USE;
/** Find `count` free blocks, 1..BLOCK_GROUP_COUNT, and use them. AREG_ENOMEM: nothing has changed. */
enum areg_error blocks_allocate(struct blocks *blocks, uint32_t count, struct extent extents[EXTENT_COUNT_MAX],
                                uint32_t *extent_count) MUST_USE;
/** All of them must be in use. */
void blocks_free(struct blocks *blocks, struct extent extent);

#endif
