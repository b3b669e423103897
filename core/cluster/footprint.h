/*
 * An estimate of the space that registers take on the hosts' disks: what `store.used_bytes` would be at rest. Beside
 * the fragments, that is keys, records, the free part of the index's pages, and the rest of each fragment's last block.
 * It follows the layout in docs/internals/store.md; the test cluster.space compares it with real hosts.
 */
#ifndef CORE_CLUSTER_FOOTPRINT_H
#define CORE_CLUSTER_FOOTPRINT_H

#include "core/cluster/code.h"

/** For callers that do not have the keys. */
enum { FOOTPRINT_KEY_BYTES_USUAL = 16 };

/** A typical register. */
struct footprint {
    uint64_t key_bytes;
    uint64_t value_bytes;
    bool is_decided;
};

/** The bytes on one host that stores a fragment: a k-th of the value. */
double footprint_holder_bytes(const struct footprint *of, unsigned k);
/** The bytes on all members together. */
double footprint_bytes(const struct footprint *of, struct code code);

#endif
