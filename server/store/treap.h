/*
 * A persistent ordered map from bytes to bytes: a map that was shared never changes, so a snapshot is one reference.
 *
 * A treap whose priorities are hashes of the keys: its form depends on its keys alone, so everything that is done with
 * it is deterministic. For one thread. Keys must not come from an adversary (depth).
 */
#ifndef SERVER_STORE_TREAP_H
#define SERVER_STORE_TREAP_H

#include "core/base/buffer.h"

struct treap_node;

/** NULL is the empty map. */
struct treap {
    struct treap_node *root;
};

/** Add an owner of the map. Each owner calls treap_fini() once, and its changes are invisible to the others. */
struct treap treap_ref(struct treap map);
void treap_fini(struct treap *map);

/** Lent until this owner's next change; false if there is none. */
bool treap_get(struct treap map, struct slice key, struct slice *value);
/** The first key that is >= `from`. */
bool treap_seek(struct treap map, struct slice from, struct slice *key, struct slice *value);
/** Insert or replace by `value_bytes` bytes to be filled in before the map is shared; NULL if out of memory. */
uint8_t *treap_put(struct treap *map, struct slice key, size_t value_bytes);
/** False if out of memory. The key must be there. */
bool treap_remove(struct treap *map, struct slice key);

#endif
