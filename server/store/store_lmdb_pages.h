/*
 * Reads the trees of data.mdb without LMDB, which trusts every byte of its file. It uses pread(), so a page that is
 * missing or unreadable is an error, not a signal. LMDB can safely use trees that pass.
 *
 * The layout is version 1 of LMDB's data format (LMDB 0.9). The file must be at rest, or a read transaction must hold
 * the commit that is read.
 */
#ifndef SERVER_STORE_STORE_LMDB_PAGES_H
#define SERVER_STORE_STORE_LMDB_PAGES_H

#include "core/base/buffer.h"
#include "core/base/error.h"

enum { PAGES_PROBLEM_BYTES = 128 };

/** LMDB's description of a tree, as it is on the disk. */
struct pages_tree {
    uint32_t page_bytes; /* of the file; only in the tree of free pages */
    uint16_t flags;
    uint16_t depth;
    size_t branch_count;
    size_t leaf_count;
    size_t overflow_count;
    size_t record_count;
    size_t root;
};

/** The content of a meta page, as it is on the disk. */
struct pages_meta {
    uint32_t magic;
    uint32_t version;
    uintptr_t map_at;
    size_t map_bytes;
    struct pages_tree free;
    struct pages_tree main;
    size_t last_page;
    size_t commit;
};

struct pages {
    int file;
    size_t page_bytes;
    uint64_t file_page_count;
    struct pages_meta newer;
    struct pages_meta older;
    size_t last_page;                  /* of the commit that is being read */
    uint8_t *used;                     /* one bit for each page up to it */
    char problem[PAGES_PROBLEM_BYTES]; /* after AREG_ECORRUPT */
};

struct pages_record {
    struct slice key;
    struct slice value;
    uint64_t value_offset; /* in the file */
    bool is_tree;          /* the value is a struct pages_tree */
};

/** The record is lent for the call. An error ends the walk. */
typedef enum areg_error pages_visit_fn(struct pages *pages, const struct pages_record *record, void *arg);

/** Read the meta pages of a borrowed file. AREG_ECORRUPT, AREG_EVERSION. Call pages_fini() in any case. */
enum areg_error pages_init(struct pages *pages, int file) MUST_USE;
void pages_fini(struct pages *pages);
/** First: check the free pages, and that the newer meta page is that of the last commit. AREG_ECORRUPT, AREG_ENOMEM. */
enum areg_error pages_check_commit(struct pages *pages) MUST_USE;
/** Then, once for each tree: check it, and visit its records in order. AREG_ECORRUPT, AREG_ENOMEM. */
enum areg_error pages_walk(struct pages *pages, const struct pages_tree *tree, pages_visit_fn *visit,
                           void *arg) MUST_USE;
/** Note the problem. Returns AREG_ECORRUPT. */
enum areg_error pages_refuse(struct pages *pages, const char *format, ...) __attribute__((format(printf, 2, 3)));

/** Whether the file is no more than what a crash before LMDB's first commit leaves. */
bool pages_are_blank(int file);
/**
 * When LMDB cannot write the meta page of a commit, it leaves the new trees there under an old commit number. That
 * looks like a damaged number, so replace them by the trees of the last commit. A failure is ignored.
 */
void pages_withdraw_commit(int file, size_t page_bytes, size_t failed_commit);

#endif
