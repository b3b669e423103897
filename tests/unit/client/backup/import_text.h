/*
 * A short notation for the registers of a cluster and of an export, and tables of imports in it.
 *
 * Registers are words of the form KEY=VALUE, between spaces.
 *
 *   KEY     k          in the pools of the cluster file      p:k       in the pool p; in an object pool, a name
 *           L#a2       part 2 of the log L with the id a     L#X       its large record X
 *           L#         in a file: the head, marked as that of a log. It is also marked after an inner register
 *           @TEXT      an entry of the journal
 *   VALUE   -          deleted                               ?         lost; with ??, a stat still succeeds
 *           a2(xY)     part 2 of the log a, with the records x and Y. Capitals are large records
 *           a2(x)<1.2  trimmed up to part 1, place 2         a2(x)!    full
 *           q:VALUE    a long queue with this head           e:VALUE   encrypted with this salt: d, e, f or x
 *           B1, O1     the label of the bucket 1, and of its objects
 *           {data}V    an object with the label V, in pieces of 4 bytes. ____ is a missing piece, and ???? a lost one.
 *                      Its time depends on its first letter
 *
 * In a file, VALUE~EARLIER also has the value in the earlier export. Without VALUE, the register is unchanged.
 */
#ifndef TESTS_UNIT_CLIENT_BACKUP_IMPORT_TEXT_H
#define TESTS_UNIT_CLIENT_BACKUP_IMPORT_TEXT_H

#include "client/backup/journal.h"
#include "import_target.h"
#include "tests/unit/helpers.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define FULL_ID UINT64_C(0xf0000000000000f1)
#define NEXT_ID UINT64_C(0xe0000000000000e2)

/** Counted. */
struct slice value_of_text(const char *text);
bool key_matches(struct slice key, const char *pattern);
/** Write these registers to the target, as another client. */
void store_text(const char *registers);
/** NULL: the target lacks this key. */
struct stored *stored_at(const char *key);
/** The target has exactly these registers, apart from the journal and the pieces of objects. */
void assert_stored(const char *registers);
/** The report has exactly these counts, as in "values=2 deleted=1". */
void assert_counts(const char *counts);
/** The problems or the failure's detail contain each of these texts, which are separated by '|'. */
void assert_said(const char *texts);
/** Read the journal of this export and prefix, in a new call. */
struct journal journal_of(const char *pool, uint64_t id, const char *prefix);
void assert_entry(struct journal_entry entry, uint64_t id, uint64_t offset, char mode);
/** The journal of the whole pool ends with the completion of this export. */
void assert_complete(const char *pool, uint64_t id, char mode);

/* ---------------------------------------------------------------- the file */

extern struct test_file {
    uint64_t id;
    uint32_t flags;  /* for each record of file_add_text() */
    uint64_t offset; /* of the next frame, as its head shows it */
    struct slice bytes;
} file;

/** Begin a new file. The version is filled in. */
void file_begin(uint64_t id, struct export_header header, const char *prefix);
void file_add(struct export_record record);
void file_add_pool(const char *name, enum pool_kind kind, uint32_t flags);
void file_add_text(const char *registers);
/** A frame with these bytes as its record. */
void file_add_frame(struct slice record);
/** Bytes that belong to no frame. */
void file_add_bytes(struct slice bytes);
void file_end(void);
/** All of that, for the pools of the cluster file. */
void file_of(uint64_t id, uint64_t since_id, const char *registers);
/** Flip a bit in the frame at this offset. */
void file_damage(size_t offset);
enum areg_error import_file(uint64_t flags);

/** For cmocka, after each group. */
int free_all(void **state);

/* ---------------------------------------------------------------- tables */

enum chain { FULL, FOLLOWS, FOLLOWS_OTHER }; /* whether the journal shows the export before the file */

struct import_case {
    const char *before;
    const char *file;
    const char *after;  /* NULL: as before */
    const char *counts; /* NULL: any */
    enum areg_error error;
    const char *said; /* NULL: there is no problem */
    uint64_t flags;
    enum chain chain;
    const char *earlier_head; /* of the file's logs */
    const char *prefix;
    const char *to;
    const char *bucket;
    bool has_value_keys;
    bool is_plain; /* the exported pool */
    struct fault faults[FAULT_COUNT_MAX];
};

enum { KEEP = AREG_IMPORT_KEEP_EXISTING, FORCE = AREG_IMPORT_FORCE, MORE = AREG_IMPORT_MORE_FILES };

/** In a transactional pool, and the object pool "o"; with the outcomes of operations in both orders. */
void run_cases(const struct import_case *cases, size_t count);
#define RUN_CASES(cases) run_cases(cases, COUNT_OF(cases))

enum hardship { HARDSHIP_TIMEOUT, HARDSHIP_OUTAGE, HARDSHIP_INTERRUPT, HARDSHIP_MEMORY };
/**
 * The n-th operation, tick or allocation fails, for every n. The import then fails, and a repetition has the usual
 * result; or it has that result itself.
 */
void run_with_hardship(const struct import_case *cases, size_t count, enum hardship hardship);

#endif
