#include "server/store/memtable.h"

#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/base/minmax.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

enum {
    CHUNK_BYTES = 64 << 10,
    /* Nearly every access of a large memtable would miss the TLB, so from this size on it asks for huge pages. */
    LARGE_BYTES_MIN = 16 << 20,
    HUGE_PAGE_BYTES = 2 << 20,
    BYTES_PER_BUCKET = 128,
    BUCKET_BITS_MIN = 8,
    /* A quarter of the nodes of one level are also on the next, so this suits 16 million keys. */
    HEIGHT_MAX = 12,
};

enum { DELETION = UINT32_MAX };

struct version {
    const struct version *older;
    uint64_t commit;
    uint32_t value_bytes; /* or DELETION */
    uint8_t value[];
};

typedef _Atomic(struct memtable_node *) node_link;

/** The key follows the links. */
struct memtable_node {
    _Atomic(const struct version *) newest;
    const struct memtable_node *next_in_bucket;
    struct memtable_node *next_unsettled;
    uint32_t hash;
    uint16_t key_bytes;
    uint8_t table;
    uint8_t height;
    node_link next[];
};

struct chunk {
    struct chunk *older;
    size_t bytes;
    uint8_t at[];
};

/* A search passes many nodes, above all the few tall ones. They stay in the cache if nothing lies between them. */
enum arena_kind { ARENA_TALL_NODES, ARENA_NODES, ARENA_VERSIONS, ARENA_COUNT };

struct arena {
    uint8_t *free_at;
    size_t free_bytes;
};

struct memtable {
    node_link *buckets;
    node_link first[HEIGHT_MAX];
    uint64_t multiplier; /* odd; it keeps clients from choosing keys of one bucket */
    unsigned bucket_shift;

    /* For the writer. */
    uint64_t random;
    struct memtable_node *unsettled;
    struct chunk *chunks;
    struct arena arenas[ARENA_COUNT];
    size_t chunk_bytes;
    uint64_t used_bytes;
    uint64_t key_count;
};

/* Huge pages come straight from the system: in the heap, their alignment would leave gaps as large as they are. */
static void *memory_get(size_t bytes)
{
    if (bytes % HUGE_PAGE_BYTES != 0)
        return malloc(bytes);
    uint8_t *const at = mmap(NULL, bytes + HUGE_PAGE_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (at == MAP_FAILED)
        return NULL;
    const size_t gap_bytes = -(uintptr_t)at % HUGE_PAGE_BYTES;
    if (gap_bytes > 0)
        munmap(at, gap_bytes);
    munmap(at + gap_bytes + bytes, HUGE_PAGE_BYTES - gap_bytes);
    madvise(at + gap_bytes, bytes, MADV_HUGEPAGE); /* if it fails, small pages work, too */
    return at + gap_bytes;
}

static void memory_put(void *at, size_t bytes)
{
    if (bytes % HUGE_PAGE_BYTES != 0)
        free(at);
    else
        munmap(at, bytes);
}

struct memtable *memtable_create(uint64_t expected_bytes, uint64_t seed)
{
    unsigned bits = BUCKET_BITS_MIN;
    while (((uint64_t)BYTES_PER_BUCKET << bits) < expected_bytes)
        bits++;
    struct memtable *const memtable = calloc(1, sizeof *memtable);
    node_link *const buckets = memtable ? memory_get(sizeof *buckets << bits) : NULL;
    if (!buckets) {
        free(memtable);
        return NULL;
    }
    memtable->buckets = memset(buckets, 0, sizeof *buckets << bits);
    memtable->chunk_bytes = expected_bytes >= LARGE_BYTES_MIN ? HUGE_PAGE_BYTES : CHUNK_BYTES;
    memtable->random = memtable->multiplier = checksum_value(slice_borrow(&seed, sizeof seed)) | 1;
    memtable->bucket_shift = 64 - bits;
    return memtable;
}

void memtable_destroy(struct memtable *memtable)
{
    if (!memtable)
        return;
    for (struct chunk *chunk = memtable->chunks; chunk;) {
        struct chunk *const older = chunk->older;
        memory_put(chunk, chunk->bytes);
        chunk = older;
    }
    memory_put(memtable->buckets, sizeof(node_link) << (64 - memtable->bucket_shift));
    free(memtable);
}

uint64_t memtable_bytes(const struct memtable *memtable)
{
    return memtable->used_bytes;
}

uint64_t memtable_key_count(const struct memtable *memtable)
{
    return memtable->key_count;
}

/* ---------------------------------------------------------------- reading */

static struct memtable_node *follow(const node_link *link)
{
    return atomic_load_explicit(link, memory_order_acquire);
}

static struct slice key_of(const struct memtable_node *node)
{
    return slice_borrow(node->next + node->height, node->key_bytes);
}

uint64_t memtable_hash(enum table table, struct slice key)
{
    return checksum_value(key) + table;
}

static size_t bucket_of(const struct memtable *memtable, uint64_t hash)
{
    return (size_t)(hash * memtable->multiplier >> memtable->bucket_shift);
}

const struct memtable_node *memtable_find(const struct memtable *memtable, uint64_t hash, enum table table,
                                          struct slice key)
{
    const struct memtable_node *node = follow(&memtable->buckets[bucket_of(memtable, hash)]);
    while (node && !(node->hash == (uint32_t)hash && node->table == table && slice_equal(key_of(node), key)))
        node = node->next_in_bucket;
    return node;
}

static bool is_before(const struct memtable_node *node, enum table table, struct slice key)
{
    return node->table != table ? node->table < table : slice_compare(key_of(node), key) < 0;
}

/** Returns the first node from the key on. `links` are those that lead past the smaller keys, on each level. */
static const struct memtable_node *search(const struct memtable *memtable, enum table table, struct slice key,
                                          const node_link *links[HEIGHT_MAX])
{
    const node_link *row = memtable->first;
    const struct memtable_node *bound = NULL;
    for (unsigned level = HEIGHT_MAX; level-- > 0;) {
        const struct memtable_node *node = follow(&row[level]);
        while (node && node != bound && is_before(node, table, key)) {
            row = node->next;
            node = follow(&row[level]);
        }
        bound = node;
        links[level] = &row[level];
    }
    return bound;
}

const struct memtable_node *memtable_seek(const struct memtable *memtable, enum table table, struct slice from)
{
    const node_link *links[HEIGHT_MAX];
    return search(memtable, table, from, links);
}

const struct memtable_node *memtable_next(const struct memtable_node *node)
{
    return follow(&node->next[0]);
}

bool memtable_read(const struct memtable_node *node, uint64_t commit, struct change *change)
{
    const struct version *version = atomic_load_explicit(&node->newest, memory_order_acquire);
    while (version && version->commit > commit)
        version = version->older;
    *change = (struct change){.table = (enum table)node->table, .key = key_of(node)};
    if (!version)
        return false;
    change->is_deletion = version->value_bytes == DELETION;
    change->value = slice_borrow(version->value, change->is_deletion ? 0 : version->value_bytes);
    return true;
}

/* ---------------------------------------------------------------- writing */

static void *allocate(struct memtable *memtable, enum arena_kind kind, size_t bytes)
{
    struct arena *const arena = &memtable->arenas[kind];
    bytes = (bytes + alignof(struct version) - 1) / alignof(struct version) * alignof(struct version);
    if (bytes > arena->free_bytes) {
        const size_t chunk_bytes = (size_t)u64_max(sizeof(struct chunk) + bytes, memtable->chunk_bytes);
        struct chunk *const chunk = memory_get(chunk_bytes);
        if (!chunk)
            return NULL;
        *chunk = (struct chunk){.older = memtable->chunks, .bytes = chunk_bytes};
        memtable->chunks = chunk;
        memtable->used_bytes += arena->free_bytes;
        *arena = (struct arena){.free_at = chunk->at, .free_bytes = chunk_bytes - sizeof *chunk};
    }
    void *const room = arena->free_at;
    arena->free_at += bytes;
    arena->free_bytes -= bytes;
    memtable->used_bytes += bytes;
    return room;
}

static unsigned height_draw(struct memtable *memtable)
{
    memtable->random = memtable->random * UINT64_C(6364136223846793005) + 1;
    return (unsigned)u64_min(1 + (unsigned)__builtin_clzll(memtable->random | 1) / 2, HEIGHT_MAX);
}

/** The node has no version yet. */
static struct memtable_node *node_insert(struct memtable *memtable, uint64_t hash, enum table table, struct slice key)
{
    const unsigned height = height_draw(memtable);
    struct memtable_node *const node = allocate(memtable, height > 1 ? ARENA_TALL_NODES : ARENA_NODES,
                                                sizeof *node + height * sizeof(node_link) + key.bytes);
    if (!node)
        return NULL;
    node_link *const bucket = &memtable->buckets[bucket_of(memtable, hash)];
    *node = (struct memtable_node){.next_in_bucket = follow(bucket),
                                   .hash = (uint32_t)hash,
                                   .key_bytes = (uint16_t)key.bytes,
                                   .table = (uint8_t)table,
                                   .height = (uint8_t)height};
    memcpy(node->next + height, key.at, key.bytes);
    union {
        const node_link *found[HEIGHT_MAX];
        node_link *own[HEIGHT_MAX];
    } links;
    search(memtable, table, key, links.found);
    /* From the bottom up, so a reader that finds the node on one level can go on below it. */
    for (unsigned level = 0; level < height; level++) {
        atomic_init(&node->next[level], follow(links.own[level]));
        atomic_store_explicit(links.own[level], node, memory_order_release);
    }
    atomic_store_explicit(bucket, node, memory_order_release);
    memtable->key_count++;
    return node;
}

uint8_t *memtable_add(struct memtable *memtable, const struct change *change, uint64_t commit)
{
    CHECK(change->key.bytes > 0 && change->key.bytes <= TABLE_KEY_BYTES_MAX && change->value.bytes < DELETION);
    const uint64_t hash = memtable_hash(change->table, change->key);
    union {
        const struct memtable_node *found;
        struct memtable_node *own;
    } node = {.found = memtable_find(memtable, hash, change->table, change->key)};
    if (!node.own)
        node.own = node_insert(memtable, hash, change->table, change->key);
    struct version *const version =
        node.own ? allocate(memtable, ARENA_VERSIONS, offsetof(struct version, value) + change->value.bytes) : NULL;
    if (!version)
        return NULL;
    version->older = atomic_load_explicit(&node.own->newest, memory_order_relaxed);
    version->commit = commit;
    version->value_bytes = change->is_deletion ? DELETION : (uint32_t)change->value.bytes;
    if (version->older && version->older->commit == commit) {
        version->older = version->older->older;
    } else {
        node.own->next_unsettled = memtable->unsettled;
        memtable->unsettled = node.own;
    }
    atomic_store_explicit(&node.own->newest, version, memory_order_release);
    return version->value;
}

const struct memtable_node *memtable_next_unsettled(const struct memtable *memtable, const struct memtable_node *after)
{
    return after ? after->next_unsettled : memtable->unsettled;
}

void memtable_settle(struct memtable *memtable, uint64_t commit, bool is_kept)
{
    for (struct memtable_node *node = memtable->unsettled; node && !is_kept; node = node->next_unsettled) {
        const struct version *const version = atomic_load_explicit(&node->newest, memory_order_relaxed);
        CHECK(version->commit == commit);
        atomic_store_explicit(&node->newest, version->older, memory_order_release);
    }
    memtable->unsettled = NULL;
}
