/* The kinds of pool (docs/concepts.md). Each can do all that the ones before it can, so they are compared by order. */
#ifndef CORE_CLUSTER_POOL_KIND_H
#define CORE_CLUSTER_POOL_KIND_H

/** A pool may be switched to a later kind, up to POOL_TRANSACTIONAL, but never back. */
enum pool_kind {
    POOL_PLAIN,
    POOL_DECIDED,       /* writes claim their register first */
    POOL_TRANSACTIONAL, /* values have attributes, and changes drop the tombstones */
    POOL_OBJECTS,       /* its registers hold objects; never in the cluster file */
};

/** "plain", "decided", "transactional" or "objects", as in the flags of `pool create`. */
static inline const char *pool_kind_name(enum pool_kind kind)
{
    static const char *const names[] = {"plain", "decided", "transactional", "objects"};
    return names[kind];
}

static inline enum pool_kind pool_kind_max(enum pool_kind a, enum pool_kind b)
{
    return a > b ? a : b;
}

/** The rules that a pool's registers follow. Those of an object pool are transactional. */
static inline enum pool_kind pool_kind_of_registers(enum pool_kind kind)
{
    return kind == POOL_OBJECTS ? POOL_TRANSACTIONAL : kind;
}

#endif
