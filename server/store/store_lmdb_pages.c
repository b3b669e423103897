#include "server/store/store_lmdb_pages.h"

#include "core/base/minmax.h"
#include "server/store/backend.h"
#include "server/store/fragment_file.h"

#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static_assert(MDB_VERSION_MAJOR == 0 && MDB_VERSION_MINOR == 9, "other releases of LMDB have another layout");

static const uint32_t META_MAGIC = 0xBEEFC0DE;
static const size_t NO_PAGE = SIZE_MAX;

enum {
    META_VERSION = 1,
    META_PAGE_COUNT = 2,
    PAGE_BYTES_MIN = 4 << 10,
    PAGE_BYTES_MAX = 32 << 10,
    DEPTH_MAX = 32,
};

enum page_kind { PAGE_BRANCH = 1, PAGE_LEAF = 2, PAGE_OVERFLOW = 4, PAGE_META = 8 };
enum node_kind { NODE_PLAIN = 0, NODE_OVERFLOW = 1, NODE_TREE = 2 };

/** In a branch or a leaf, the offsets of its nodes follow. The nodes fill the end of the page without gaps. */
struct page_head {
    size_t number;
    uint16_t unused;
    uint16_t kind;
    union {
        struct {
            uint16_t offsets_end;
            uint16_t nodes_start;
        };
        uint32_t run_count; /* of an overflow page: the pages that the value has */
    };
};

/** The key follows; in a leaf, then the value or the number of its overflow page. */
struct node_head {
    uint32_t value_bytes; /* in a branch: the low bits of the child's number */
    uint16_t kind;        /* in a branch: the high bits */
    uint16_t key_bytes;
};

struct meta_page {
    struct page_head head;
    struct pages_meta meta;
};

enum areg_error pages_refuse(struct pages *pages, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(pages->problem, sizeof pages->problem, format, arguments);
    va_end(arguments);
    return AREG_ECORRUPT;
}

static size_t number_at(const uint8_t *at)
{
    size_t number;
    memcpy(&number, at, sizeof number);
    return number;
}

/** Read from the start of a page. */
static enum areg_error page_read(struct pages *pages, size_t number, void *to, size_t bytes)
{
    const int code = disk_read(pages->file, (uint64_t)number * pages->page_bytes, to, bytes);
    if (code == ENODATA)
        return pages_refuse(pages, "the file is cut off before the end of page %zu", number);
    if (code == ENOMEM)
        return AREG_ENOMEM;
    return code ? pages_refuse(pages, "page %zu cannot be read: %s", number, strerror(code)) : AREG_OK;
}

/** Pages are scattered, and a disk serves many requests at once much faster than one after the other. */
static void page_prefetch(const struct pages *pages, size_t number)
{
    if (number < pages->file_page_count)
        posix_fadvise(pages->file, (off_t)number * (off_t)pages->page_bytes, (off_t)pages->page_bytes,
                      POSIX_FADV_WILLNEED);
}

static bool bit_is_set(const uint8_t *bits, size_t index)
{
    return bits[index / 8] >> index % 8 & 1;
}

static void bit_set(uint8_t *bits, size_t index)
{
    bits[index / 8] |= (uint8_t)(1 << index % 8);
}

/** Each page has one use, so no walk can loop, and LMDB cannot overwrite a page that is needed. */
static enum areg_error page_claim(struct pages *pages, size_t number)
{
    if (number < META_PAGE_COUNT || number > pages->last_page)
        return pages_refuse(pages, "it refers to page %zu, which does not exist", number);
    if (bit_is_set(pages->used, number))
        return pages_refuse(pages, "page %zu is used twice", number);
    bit_set(pages->used, number);
    return AREG_OK;
}

/* ---------------------------------------------------------------- nodes */

struct level {
    uint8_t *page;
    struct page_head head;
    size_t node_count;
    size_t node_next;
};

struct node {
    struct node_head head;
    size_t offset;
    size_t end;
    const uint8_t *key;
};

/** False if the node is not inside the page. */
static bool node_get(const struct pages *pages, const struct level *level, size_t index, struct node *node)
{
    uint16_t offset;
    memcpy(&offset, level->page + sizeof level->head + index * sizeof offset, sizeof offset);
    *node = (struct node){.offset = offset};
    if (offset < level->head.nodes_start || offset + sizeof node->head > pages->page_bytes)
        return false;
    memcpy(&node->head, level->page + offset, sizeof node->head);
    node->key = level->page + offset + sizeof node->head;
    uint64_t end = offset + sizeof node->head + node->head.key_bytes;
    if (level->head.kind == PAGE_LEAF)
        end += node->head.kind == NODE_OVERFLOW ? sizeof(size_t) : node->head.value_bytes;
    node->end = (size_t)(end + end % 2);
    return end <= pages->page_bytes && node->head.key_bytes <= TABLE_KEY_BYTES_MAX;
}

static size_t node_child(const struct node *node)
{
    return (size_t)((uint64_t)node->head.kind << 32 | node->head.value_bytes);
}

/** Whether the nodes fill their part of the page exactly. A deleted node may linger elsewhere, and look valid. */
static bool nodes_are_packed(const struct pages *pages, const struct level *level)
{
    uint8_t starts[PAGE_BYTES_MAX / 8 + 1];
    uint8_t ends[PAGE_BYTES_MAX / 8 + 1];
    const size_t map_bytes = pages->page_bytes / 8 + 1;
    memset(starts, 0, map_bytes);
    memset(ends, 0, map_bytes);
    bit_set(starts, pages->page_bytes);
    bit_set(ends, level->head.nodes_start);
    for (size_t i = 0; i < level->node_count; i++) {
        struct node node;
        if (!node_get(pages, level, i, &node) || bit_is_set(starts, node.offset) || bit_is_set(ends, node.end))
            return false;
        bit_set(starts, node.offset);
        bit_set(ends, node.end);
        if (level->head.kind == PAGE_BRANCH)
            page_prefetch(pages, node_child(&node));
        else if (node.head.kind == NODE_OVERFLOW)
            page_prefetch(pages, number_at(node.key + node.head.key_bytes));
    }
    return memcmp(starts, ends, map_bytes) == 0;
}

/* ---------------------------------------------------------------- trees */

struct walk {
    struct pages *pages;
    const struct pages_tree *tree;
    struct pages_tree counted;
    pages_visit_fn *visit;
    void *arg;

    struct level levels[DEPTH_MAX];
    unsigned level_count;
    uint8_t *run; /* the last overflow page and its value */
    size_t run_room;

    uint8_t last_key[TABLE_KEY_BYTES_MAX];
    size_t last_key_bytes; /* 0: none yet */
    bool was_separator;
};

static enum areg_error walk_descend(struct walk *walk, size_t number)
{
    struct pages *const pages = walk->pages;
    struct level *const level = &walk->levels[walk->level_count++];
    enum areg_error error = page_claim(pages, number);
    if (error == AREG_OK)
        error = page_read(pages, number, level->page, pages->page_bytes);
    if (error)
        return error;
    const struct page_head *const head = memcpy(&level->head, level->page, sizeof level->head);
    const bool is_leaf = walk->level_count == walk->tree->depth;
    if (head->number != number || head->kind != (is_leaf ? PAGE_LEAF : PAGE_BRANCH) ||
        head->offsets_end <= sizeof *head || head->offsets_end % 2 || head->offsets_end > head->nodes_start ||
        head->nodes_start > pages->page_bytes)
        return pages_refuse(pages, "page %zu has an invalid header", number);
    level->node_count = (head->offsets_end - sizeof *head) / sizeof(uint16_t);
    level->node_next = 0;
    /* Only the tree of free pages may have a branch with one child. */
    const bool is_too_empty = !is_leaf && level->node_count < 2 && walk->tree->flags != MDB_INTEGERKEY;
    if (is_too_empty || !nodes_are_packed(pages, level))
        return pages_refuse(pages, "page %zu has an invalid layout", number);
    walk->counted.leaf_count += is_leaf;
    walk->counted.branch_count += !is_leaf;
    return AREG_OK;
}

/** Keys rise through the whole tree. Only the first key after a separator, a key in a branch, may equal it. */
static bool walk_key_is_next(struct walk *walk, struct slice key, enum page_kind kind)
{
    const bool is_number = walk->tree->flags == MDB_INTEGERKEY;
    if (key.bytes == 0 || (is_number && key.bytes != sizeof(size_t)))
        return false;
    int order = 1;
    if (walk->last_key_bytes > 0 && is_number)
        order = u64_compare(number_at(key.at), number_at(walk->last_key));
    else if (walk->last_key_bytes > 0)
        order = slice_compare(key, slice_borrow(walk->last_key, walk->last_key_bytes));
    const bool is_next = order > 0 || (order == 0 && walk->was_separator);
    memcpy(walk->last_key, key.at, key.bytes);
    walk->last_key_bytes = key.bytes;
    walk->was_separator = kind == PAGE_BRANCH;
    return is_next;
}

static enum areg_error walk_overflow(struct walk *walk, size_t number, struct pages_record *record)
{
    struct pages *const pages = walk->pages;
    struct page_head head;
    const uint64_t bytes = sizeof head + (uint64_t)record->value.bytes;
    enum areg_error error = page_claim(pages, number);
    if (error)
        return error;
    if (bytes > pages->file_page_count * pages->page_bytes)
        return pages_refuse(pages, "the record in page %zu is larger than the file", number);
    if (bytes > walk->run_room) {
        free(walk->run);
        walk->run_room = (size_t)bytes;
        walk->run = malloc(walk->run_room);
    }
    error = walk->run ? page_read(pages, number, walk->run, (size_t)bytes) : AREG_ENOMEM;
    if (error)
        return error;
    memcpy(&head, walk->run, sizeof head);
    if (head.number != number || head.kind != PAGE_OVERFLOW || (uint64_t)head.run_count * pages->page_bytes < bytes)
        return pages_refuse(pages, "page %zu has an invalid header", number);
    for (size_t i = 1; i < head.run_count && error == AREG_OK; i++)
        error = page_claim(pages, number + i);
    walk->counted.overflow_count += head.run_count;
    record->value.at = walk->run + sizeof head;
    record->value_offset = (uint64_t)number * pages->page_bytes + sizeof head;
    return error;
}

static enum areg_error walk_record(struct walk *walk, const struct level *level, const struct node *node)
{
    const uint8_t *const value = node->key + node->head.key_bytes;
    struct pages_record record = {
        .key = slice_borrow(node->key, node->head.key_bytes),
        .value = slice_borrow(value, node->head.value_bytes),
        .value_offset = (uint64_t)level->head.number * walk->pages->page_bytes + (size_t)(value - level->page),
        .is_tree = node->head.kind == NODE_TREE,
    };
    const bool is_valid =
        record.is_tree ? walk->tree == &walk->pages->newer.main && record.value.bytes == sizeof(struct pages_tree)
                       : node->head.kind == NODE_PLAIN || node->head.kind == NODE_OVERFLOW;
    if (!is_valid)
        return pages_refuse(walk->pages, "page %zu has a record of an unknown kind", level->head.number);
    const enum areg_error error =
        node->head.kind == NODE_OVERFLOW ? walk_overflow(walk, number_at(value), &record) : AREG_OK;
    walk->counted.record_count++;
    return error ? error : walk->visit(walk->pages, &record, walk->arg);
}

static enum areg_error walk_step(struct walk *walk)
{
    struct level *const level = &walk->levels[walk->level_count - 1];
    if (level->node_next == level->node_count) {
        walk->level_count--;
        return AREG_OK;
    }
    struct node node;
    const size_t index = level->node_next++;
    const bool is_leaf = level->head.kind == PAGE_LEAF;
    const bool has_key = is_leaf || index > 0; /* LMDB ignores the first key of a branch */
    if (!node_get(walk->pages, level, index, &node) ||
        (has_key && !walk_key_is_next(walk, slice_borrow(node.key, node.head.key_bytes), level->head.kind)))
        return pages_refuse(walk->pages, "the keys of page %zu are out of order", level->head.number);
    return is_leaf ? walk_record(walk, level, &node) : walk_descend(walk, node_child(&node));
}

static enum areg_error tree_walk(struct pages *pages, const struct pages_tree *tree, pages_visit_fn *visit, void *arg)
{
    if (tree->depth > DEPTH_MAX || (tree->depth == 0) != (tree->root == NO_PAGE))
        return pages_refuse(pages, "a table has an invalid depth");
    struct walk walk = {.pages = pages, .tree = tree, .visit = visit, .arg = arg};
    uint8_t *const room = malloc(tree->depth * pages->page_bytes + 1);
    if (!room)
        return AREG_ENOMEM;
    for (unsigned i = 0; i < tree->depth; i++)
        walk.levels[i].page = room + i * pages->page_bytes;
    enum areg_error error = tree->depth > 0 ? walk_descend(&walk, tree->root) : AREG_OK;
    while (error == AREG_OK && walk.level_count > 0)
        error = walk_step(&walk);
    free(walk.run);
    free(room);
    if (error)
        return error;
    if (walk.counted.branch_count != tree->branch_count || walk.counted.leaf_count != tree->leaf_count ||
        walk.counted.overflow_count != tree->overflow_count || walk.counted.record_count != tree->record_count)
        return pages_refuse(pages, "a table does not match its counts of pages and records");
    return AREG_OK;
}

enum areg_error pages_walk(struct pages *pages, const struct pages_tree *tree, pages_visit_fn *visit, void *arg)
{
    return tree->flags ? pages_refuse(pages, "a table has invalid flags") : tree_walk(pages, tree, visit, arg);
}

/* ---------------------------------------------------------------- free pages */

/** The key is the commit that freed the pages. The value is their count, then their numbers, descending. */
static enum areg_error visit_free(struct pages *pages, const struct pages_record *record, void *arg)
{
    size_t *const last_commit = arg;
    *last_commit = number_at(record->key.at);
    const size_t room = record->value.bytes / sizeof(size_t);
    if (*last_commit == 0 || room == 0 || number_at(record->value.at) >= room)
        return pages_refuse(pages, "the list of free pages has an invalid record");
    size_t before = SIZE_MAX;
    for (size_t i = 1; i <= number_at(record->value.at); i++) {
        const size_t number = number_at(record->value.at + i * sizeof(size_t));
        const enum areg_error error =
            number < before ? page_claim(pages, number) : pages_refuse(pages, "the free pages are out of order");
        if (error)
            return error;
        before = number;
    }
    return AREG_OK;
}

/** Begin to read a commit, with its free pages. `*last_commit` is the last one that freed some; 0: none. */
static enum areg_error free_walk(struct pages *pages, const struct pages_meta *meta, size_t *last_commit)
{
    *last_commit = 0;
    /* Free pages may lie beyond the end of the file, but the file lists them. */
    const uint64_t listed_count_max = pages->file_page_count * pages->page_bytes / sizeof(size_t);
    if (meta->last_page < META_PAGE_COUNT - 1 || meta->last_page > pages->file_page_count + listed_count_max)
        return pages_refuse(pages, "the file ends long before its last page, %zu", meta->last_page);
    free(pages->used);
    pages->last_page = meta->last_page;
    pages->used = calloc(meta->last_page / 8 + 1, 1);
    if (!pages->used)
        return AREG_ENOMEM;
    const enum areg_error error = tree_walk(pages, &meta->free, visit_free, last_commit);
    for (uint64_t number = pages->file_page_count; number <= meta->last_page && error == AREG_OK; number++) {
        if (!bit_is_set(pages->used, (size_t)number))
            return pages_refuse(pages, "the file is cut off before the end of page %zu", (size_t)number);
    }
    return error;
}

/*
 * LMDB uses the meta page with the higher commit number, so one flipped bit can take a commit back. But each commit
 * after the first frees pages, and lists them under its true number. LMDB keeps the pages of both commits intact.
 */
enum areg_error pages_check_commit(struct pages *pages)
{
    size_t older_commit = 0;
    size_t newer_commit = 0;
    enum areg_error error = free_walk(pages, &pages->older, &older_commit);
    if (error == AREG_OK)
        error = free_walk(pages, &pages->newer, &newer_commit);
    if (error)
        return error;
    if (older_commit > newer_commit || newer_commit != (pages->newer.commit > 1 ? pages->newer.commit : 0))
        return pages_refuse(pages, "a meta page has a wrong commit number");
    return AREG_OK;
}

/* ---------------------------------------------------------------- meta pages */

static bool meta_is_valid(const struct meta_page *page, size_t number)
{
    const uint32_t page_bytes = page->meta.free.page_bytes;
    return page->head.number == number && page->head.kind == PAGE_META && page->meta.magic == META_MAGIC &&
           page->meta.free.flags == MDB_INTEGERKEY && page_bytes >= PAGE_BYTES_MIN && page_bytes <= PAGE_BYTES_MAX &&
           (page_bytes & (page_bytes - 1)) == 0;
}

enum areg_error pages_init(struct pages *pages, int file)
{
    struct pages_meta metas[META_PAGE_COUNT];
    struct stat status;
    *pages = (struct pages){.file = file};
    if (fstat(file, &status) != 0)
        return errno == ENOMEM ? AREG_ENOMEM : pages_refuse(pages, "the file cannot be read: %s", strerror(errno));
    if (status.st_size == 0)
        return pages_refuse(pages, "the file is empty");
    for (size_t i = 0; i < META_PAGE_COUNT; i++) {
        struct meta_page page;
        const enum areg_error error = page_read(pages, i, &page, sizeof page);
        if (error)
            return error;
        if (!meta_is_valid(&page, i))
            return pages_refuse(pages, "meta page %zu is invalid", i);
        metas[i] = page.meta;
        pages->page_bytes = page.meta.free.page_bytes;
    }
    pages->file_page_count = (uint64_t)status.st_size / pages->page_bytes;
    const size_t newer = metas[1].commit > metas[0].commit;
    pages->newer = metas[newer];
    pages->older = metas[!newer];
    const bool is_pair = pages->newer.commit % 2 == newer && pages->newer.commit == pages->older.commit + 1;
    if (!is_pair || metas[0].version != metas[1].version || metas[0].free.page_bytes != pages->page_bytes)
        return pages_refuse(pages, "the two meta pages do not match");
    return pages->newer.version == META_VERSION ? AREG_OK : AREG_EVERSION;
}

void pages_fini(struct pages *pages)
{
    free(pages->used);
}

bool pages_are_blank(int file)
{
    static const struct meta_page zeroes;
    const long system_page_bytes = sysconf(_SC_PAGESIZE);
    const off_t page_bytes = system_page_bytes < PAGE_BYTES_MAX ? system_page_bytes : PAGE_BYTES_MAX;
    struct stat status;
    /* The first commit writes one page. */
    if (fstat(file, &status) != 0 || status.st_size > (META_PAGE_COUNT + 1) * page_bytes)
        return false;
    for (size_t i = 0; i < META_PAGE_COUNT; i++) {
        struct meta_page page = zeroes;
        if (pread(file, &page, sizeof page, (off_t)i * page_bytes) < 0)
            return false;
        if (memcmp(&page, &zeroes, sizeof page) != 0 && !(meta_is_valid(&page, i) && page.meta.commit == 0))
            return false;
    }
    return true;
}

void pages_withdraw_commit(int file, size_t page_bytes, size_t failed_commit)
{
    struct pages_meta meta;
    const size_t from = (failed_commit - 1) % 2 * page_bytes + sizeof(struct page_head);
    const size_t to = failed_commit % 2 * page_bytes + sizeof(struct page_head);
    if (disk_read(file, from, (uint8_t *)&meta, sizeof meta) != 0)
        return;
    meta.commit = failed_commit - 2;
    if (pwrite(file, &meta, sizeof meta, (off_t)to) == sizeof meta)
        fdatasync(file);
}
