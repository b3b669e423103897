/*
 * The cluster that an import writes to: a sorted array of registers behind a port, with faults on demand. Listings and
 * the calls on objects run as they do in the library. import_text.h fills it, and shows it.
 */
#ifndef TESTS_UNIT_CLIENT_BACKUP_IMPORT_TARGET_H
#define TESTS_UNIT_CLIENT_BACKUP_IMPORT_TARGET_H

#include "client/backup/procedures.h"

enum { STORED_COUNT_MAX = 1024, FAULT_COUNT_MAX = 2, TARGET_TEXT_BYTES = 16 << 10 };
#define TARGET_WALL_MS UINT64_C(1800000000000)

enum stored_state { STORED_VALUE, STORED_TOMBSTONE, STORED_LOST, STORED_WITHOUT_FRAGMENTS };

struct stored {
    uint32_t shard;
    struct key_copy key;
    enum stored_state state;
    struct tag tag;
    struct slice value; /* counted */
    uint64_t ttl_ms;
    uint8_t summary_bytes;
    uint8_t summary[SUMMARY_BYTES_MAX];
};

enum {
    ON_GET = 1 << CLIENT_GET,
    ON_STAT = 1 << CLIENT_STAT,
    ON_READ = ON_GET | ON_STAT,
    ON_WRITE = 1 << CLIENT_PUT | 1 << CLIENT_DEL,
    ON_LIST = 1 << CLIENT_LIST,
    ON_ALL = ON_READ | ON_WRITE | ON_LIST,
};

/** What happens to some operations. */
struct fault {
    unsigned kinds;
    const char *key;       /* as in import_text.h; it may end with a '*' */
    enum areg_error error; /* an AREG_EMAYBE takes effect; an AREG_EACCES is for the prefix */
    unsigned count;        /* of operations that it hits; 0: all */
    unsigned passed_count; /* of operations that it lets pass first */
    const char *meanwhile; /* registers that another client writes first */
    bool compacts;         /* the floor rises first */
    bool drops;            /* the register becomes absent first */
    bool is_for_role;      /* of an AREG_EACCES */
};

extern struct target {
    /* The test may change these. */
    struct fault faults[FAULT_COUNT_MAX];
    const char *own_pool;
    bool has_value_keys;
    bool answers_newest_first;
    bool lists_no_sizes;
    uint64_t floor_z;
    uint64_t op_ns;             /* the time that each operation takes */
    uint64_t interrupting_tick; /* these two count from 1 in each call; 0: none */
    uint64_t failing_allocation;

    struct cluster cluster;
    struct map *map;
    size_t count;
    struct stored *registers[STORED_COUNT_MAX];

    /* Of the last call. */
    struct backup backup;
    char problems[TARGET_TEXT_BYTES];           /* lines of the form "skipped KEY: DETAIL" */
    char problem_pool[POOL_NAME_BYTES_MAX + 1]; /* of the last problem */
    uint64_t tick_count;
    uint64_t allocation_count;
    unsigned op_count;
    unsigned op_counts[CLIENT_LIST + 1];
    unsigned running_count_max;
    uint64_t running_bytes_max; /* of the values of running gets and puts */
} target;

/** Begin anew, with one pool "default" of two shards. */
void target_open(enum pool_kind kind);
void target_close(void);
/** Add a pool to the cluster file; before any register. */
void target_add_file_pool(const char *name, const char *prefix, enum pool_kind kind);
/** Add a pool of two shards to the map. */
void target_add_pool(const char *name, enum pool_kind kind);

/** `pool` is "" for those of the cluster file. */
uint32_t target_shard(const char *pool, struct slice key);
/** NULL: the key is absent. */
struct stored *target_find(uint32_t shard, struct slice key);
/** Write as another client, whose tags rise; takes `value`. */
struct stored *target_write(uint32_t shard, struct slice key, enum stored_state state, struct slice value);
/** As a compaction or a rescue would. */
void target_drop(struct stored *stored);

/** Begin a call with a new handle. It stays valid until the next one. */
struct backup *target_begin(void);
/** Import these bytes. Sets the request's source. */
enum areg_error target_import(struct slice bytes, struct import_request request);
/** The same without a cluster. */
enum areg_error target_check(struct slice bytes, struct import_request request);

/** A file in memory. */
struct test_source {
    struct source source;
    struct slice unread;
    size_t step_bytes; /* of each read, at most */
};
struct test_source test_source_of(struct slice bytes);

/** A stand-in for encryption. Only the salt 'x' needs a key that the client lacks, and 'd' marks data. Takes `plain`.
 */
struct slice sealed_with(char salt, struct slice plain);

#endif
