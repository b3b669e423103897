/*
 * A stage for the real export: its port and its driver lead to one table of registers, with no engine and no replica.
 * So a test decides what each read, listing and host shows, and at which moment. Time passes only in waits.
 *
 * The cluster file has the pools "first" (shard 0) and "second" (shard 1, with the prefix "z"). Hosts are numbered
 * from 0, and a set of them is written as digits. All shards begin on "012".
 *
 * Keys, changes and the contents of files are written as words:
 *
 *   a  p:a       a key, and one in the pool p                 a=text    it gets, or has, this value
 *   a/p3  a/q3   part 3 of the log a, and of its successor    a=@3:.7   a head or part with the number 3, a small
 *   a/r7         the large record 7 of that log                         record, and the large record 7. A further
 *   a/x          another key below that name                            ":2" trims the parts before 2; "%" is the
 *   ~a           a name that sorts by its digest                        successor's "@"
 *   p:a/d1.2     piece 2 of the object a with the id 1        p:a=&1.3  the object 1, with 3 pieces; "+" adds garbage
 *   /jr          a journal's first entry, in the mode r       -a  ?a    it is deleted; it is unreadable
 *   #1  ^1       shard 1 loses its quorum, and regains it     !a        it vanishes without a tombstone
 *   *2a1         in a file: the second piece, which is "a1"   =a        in a file: it is unchanged
 */
#ifndef TESTS_UNIT_CLIENT_BACKUP_STAGE_H
#define TESTS_UNIT_CLIENT_BACKUP_STAGE_H

#include "client/backup/procedures.h"
#include "client/backup/restore_state.h"
#include "core/base/time_units.h"
#include "core/register/watch_page.h"
#include "tests/unit/helpers.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { STAGE_HOST_COUNT = 6, STAGE_TIMEOUT_MS = 5000, STAGE_TEXT_BYTES = 8192, STAGE_NAME_BYTES = 48 };
#define TEXT(literal) slice_borrow(literal, sizeof(literal) - 1)
#define STAGE_TIMEOUT_NS (STAGE_TIMEOUT_MS * MS)
#define STAGE_WALL_MS UINT64_C(1800000000000) /* at first */

/* A function of the product that the linker replaces; see CMakeLists.txt. */
#define WRAP(result, name, ...)                                                                                        \
    result __wrap_##name(__VA_ARGS__);                                                                                 \
    result __wrap_##name(__VA_ARGS__)

struct stage_key {
    struct key_copy key;
    uint32_t shard;
    struct tag tag; /* zero: it is absent */
    struct slice value;
    bool is_deleted;
    uint64_t ttl_ms;
    enum areg_error error; /* of its reads, */
    unsigned error_count;  /* and how many more fail; 0: all */
    uint32_t told_bytes;   /* if not 0, listings and STATs show this size */
    unsigned get_count;    /* these two count from the beginning of the last export */
    unsigned stat_count;
    uint8_t summary[SUMMARY_BYTES_MAX];
    size_t summary_bytes;
};

struct stage_host {
    bool is_silent;
    bool is_too_old;
    enum reply_status status; /* of its replies */
    uint64_t delay_ns;
    struct proof proof;
    unsigned restart_count; /* it takes so many more cursors for overrun */
    unsigned watch_count;
    struct watch_hint *hints; /* all that it has ever had to report */
    size_t hint_count;
    size_t hint_room;
};

/** An export, and its file. */
struct exported {
    enum areg_error error;
    struct areg_backup_report report;
    bool is_committed;
    const char *why_kept;
    char problems[STAGE_TEXT_BYTES]; /* each as "KIND:KEY@POOL" */
    char details[STAGE_TEXT_BYTES];  /* of these */
    uint64_t spent_ns;
    uint8_t *file;
    size_t file_bytes;
    /* The contents of a committed file. */
    char text[STAGE_TEXT_BYTES];
    char pools[STAGE_TEXT_BYTES]; /* the names, with "+" if it is incremental, and "-" if it is deleted */
    struct export_record header;
    struct export_end end;
    struct export_record *records; /* the pools, and then the registers */
    size_t record_count;
    size_t record_room;
    struct exported *previous;
};

extern struct stage {
    struct backup backup; /* of the running export; otherwise one for tests of its parts */
    struct port port;
    struct cluster cluster;
    struct map *map;          /* the register; it is founded with the first further pool */
    struct map *copy;         /* the engine's */
    struct config configs[2]; /* of the cluster file's shards, as the engine knows them; without members: it does not */
    struct stage_host hosts[STAGE_HOST_COUNT];
    uint64_t now_ns;

    /* For tests to set. */
    uint64_t op_ns;        /* that each outcome takes */
    unsigned op_count_max; /* at once */
    unsigned page_count;   /* of keys or hints */
    bool ends_newest_first;
    bool hides_sizes;
    bool lacks_cluster;
    bool seals;          /* values that are written now */
    const char *writing; /* the hosts that have hints of them */
    uint64_t floor_z[4]; /* by the pool's position in the cluster file, or after those by its number */
    uint64_t rescue_ns[4];
    uint64_t map_expected_ns;
    enum areg_error map_error; /* of its decoding */
    enum areg_error settings_error;
    const char *open_restore; /* the fields of the settings; or NULL */
    const char *done_restore;
    uint64_t spool_bytes_max;
    uint64_t disk_bytes; /* beside the spool; 0: it is on another disk */
    bool damages_spool;
    uint64_t failing_step;                                /* of all that can fail, from 1; 0: none */
    void (*on_read)(struct stage_key *key);               /* after its outcome is fixed */
    void (*on_list)(struct listed_key *listed);           /* it may change the entry, or hide it by emptying its key */
    enum areg_error (*on_page)(struct slice prefix);      /* before each page of a listing */
    void (*on_watch)(unsigned host, struct reply *reply); /* after its page is fixed */

    /* What the last export has done. */
    uint64_t step_count;
    enum areg_error step_error; /* of the failing step */
    struct client_op last_op;
    struct request last_watch;
    unsigned listing_count;
    unsigned probe_count;
    unsigned running_count_max;
    uint64_t running_bytes_max; /* that GETs were to bring at once */
    unsigned pause_count;
    uint64_t pause_id;      /* of the last one */
    unsigned pausing_hosts; /* a bit for each host that has begun it, and was not told to end it */
    uint64_t pause_end_ns;
    uint64_t spool_bytes;
    uint64_t spool_peak_bytes;
} stage;

/* ---------------------------------------------------------------- the cluster: stage.c */

/** Begin anew, with empty pools of this kind. */
void stage_open(enum pool_kind kind);
/** A teardown for cmocka. It fails if the product has left memory behind. */
int stage_close(void **state);
#define ON_STAGE(test) cmocka_unit_test_teardown(test, stage_close)

/** Pools get the numbers 1, 2, and so on. */
struct map_pool *stage_add_pool(const char *name, enum pool_kind kind, uint16_t shard_count);
/** All operations in this shard end with the error. AREG_EACCES stands for a key that is limited to other prefixes. */
void stage_fail_shard(uint32_t shard, enum areg_error error);
void stage_use_value_keys(bool uses_them);
/** Make `stage.backup` ready for another call. */
void stage_renew_backup(void);

struct config stage_config(uint32_t shard, uint32_t index, const char *hosts);
/** These hosts report the hint from now on. Its slices are borrowed. */
void stage_tell(const char *hosts, struct watch_hint hint);
void stage_tell_listed(const char *hosts, const struct config *config);
void stage_tell_link(const char *hosts, struct config config, enum link_status status);

/* ---------------------------------------------------------------- its registers: stage_keys.c */

struct stage_key *stage_key(const char *word);
/** Carry out these changes. */
void stage_do(const char *format, ...) __attribute__((format(printf, 1, 2)));
/** Carry them out after the key's n-th read in the next export. The text is borrowed. */
void stage_after(const char *word, unsigned read_number, const char *changes);
/** A counted value that only this pool and key can reveal. */
struct slice stage_seal(const char *pool, struct slice key, struct slice plain);
/** False: it is bound to another pool or key. */
bool stage_reveal(const char *pool, struct slice key, struct slice sealed, struct slice *plain);
const char *stage_word_of(const char *pool, struct slice key, bool is_of_object, char word[STAGE_NAME_BYTES]);

/* For the other files of the stage. */
struct stage_key *stage_take_key(uint32_t shard, struct slice key);
/** The first key of the pool with this number that sorts after `after`; NULL: there is none. */
struct stage_key *stage_next_key(uint32_t pool_number, struct slice after);
void stage_note_read(struct stage_key *key, enum client_op_kind kind);
void stage_reset_counts(void);
void stage_drop_triggers(void);
void stage_drop_keys(void);

/* ---------------------------------------------------------------- exports: stage_files.c */

struct stage_request {
    const char *prefix;
    bool is_below_prefix; /* the prefix includes its zero byte */
    const char *pool;
    const char *own_pool;
    const struct exported *since;
    const struct exported *salvage;
    const struct exported *former;
    bool is_partial;
    bool is_consistent;
    bool only_checks;
};

/** Export, and check that the file agrees with the report and the registers. It lasts until stage_close(). */
struct exported *stage_export(struct stage_request request);
#define EXPORT(...) stage_export((struct stage_request){__VA_ARGS__})
/** Free the last export. False: there is none. */
bool stage_drop_export(void);
/** The last record of a register. */
struct export_record *record_of(const struct exported *exported, const char *wanted);
/** Write the file anew, after the test has changed its records. */
void stage_rewrite(struct exported *exported);
/** Let each step of this export fail in turn. It must then fail with that error, or else write the usual file. */
void stage_fail_each_step(struct stage_request request, void (*prepare)(void));
/** Count a step that may fail with this error, and return whether it does. */
bool stage_step_fails(enum areg_error error);
/** Between two calls, allocations are the stage's own, and are no such steps. Returns the former setting. */
bool stage_own_memory(bool is_own);
/** Whether any memory is still allocated. The count then begins anew. */
bool stage_has_leaked(void);
/** A spool in memory whose first byte has this offset. */
struct spool *stage_spool(uint64_t first_offset);
void stage_note_problem(const struct areg_problem *problem, void *arg);
/** The problems of `stage.backup` outside an export. */
extern struct exported stage_outside;

/** The file is committed, and has these records. The export has had these problems. */
#define assert_file(export, contents, wanted_problems)                                                                 \
    do {                                                                                                               \
        const struct exported *checked = (export);                                                                     \
        assert_string_equal(checked->is_committed ? checked->text : checked->report.detail, contents);                 \
        assert_string_equal(checked->problems, wanted_problems);                                                       \
    } while (0)

#define assert_fails(export, wanted_error, part)                                                                       \
    do {                                                                                                               \
        const struct exported *checked = (export);                                                                     \
        assert_contains(checked->report.detail, part);                                                                 \
        assert_int_equal(checked->error, wanted_error);                                                                \
        assert_false(checked->is_committed);                                                                           \
    } while (0)

#endif
