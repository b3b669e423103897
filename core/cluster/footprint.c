#include "core/cluster/footprint.h"

enum {
    PAGE_BYTES = 4096, /* of the index; also a block of the file of fragments */
    PAGE_ROOM_BYTES = PAGE_BYTES - 16,
    INLINE_BYTES_MAX = 2048,
    /* A node of a page: LMDB's header and pointer, and the slot. The key and the record follow. */
    NODE_BYTES = 14,
    /* The record of a larger node gets a page of its own, and the node has the page's number. */
    NODE_BYTES_MAX = PAGE_ROOM_BYTES / 2,
    PAGE_NUMBER_BYTES = 8,
    /* A record with one entry, without its fragment. */
    RECORD_BYTES = 34,
    DECIDED_BYTES = 49,
    /* The node that lists the blocks of a fragment, and its number in the record. */
    EXTENT_BYTES = 40,
};

/* Pages split in the middle, so keys that arrive in random order fill them to ln 2. Ascending keys fill them more. */
#define PAGE_FILL 0.69

/** The share of a page for one node. */
static double node_share_bytes(uint64_t node_bytes)
{
    const uint64_t count_max = PAGE_ROOM_BYTES / node_bytes;
    return PAGE_BYTES / (PAGE_FILL * (double)count_max);
}

static double register_bytes(const struct footprint *of, uint64_t fragment_bytes)
{
    const uint64_t key_bytes = NODE_BYTES + of->key_bytes;
    const uint64_t head_bytes = key_bytes + RECORD_BYTES + (of->is_decided ? DECIDED_BYTES : 0);
    const uint64_t block_count = (fragment_bytes + PAGE_BYTES - 1) / PAGE_BYTES;
    if (fragment_bytes > INLINE_BYTES_MAX)
        return node_share_bytes(head_bytes) + EXTENT_BYTES + (double)block_count * PAGE_BYTES;
    if (head_bytes + fragment_bytes > NODE_BYTES_MAX)
        return node_share_bytes(key_bytes + PAGE_NUMBER_BYTES) + PAGE_BYTES;
    return node_share_bytes(head_bytes + fragment_bytes);
}

double footprint_holder_bytes(const struct footprint *of, unsigned k)
{
    return register_bytes(of, (of->value_bytes + k - 1) / k);
}

double footprint_bytes(const struct footprint *of, struct code code)
{
    const unsigned holder_count = voters_count(code_holders(code));
    return holder_count * footprint_holder_bytes(of, code.k) + (code.n - holder_count) * register_bytes(of, 0);
}
