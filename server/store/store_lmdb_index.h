/*
 * Checks that data.mdb holds exactly the records that were committed; store_lmdb_pages.h checks its structure.
 *
 * A record's seal covers neither its key nor its age. So each commit also writes sums over all records, with its
 * own number. Release 0.0.1 leaves that record alone, and it is void after that release's first commit.
 */
#ifndef SERVER_STORE_STORE_LMDB_INDEX_H
#define SERVER_STORE_STORE_LMDB_INDEX_H

#include "server/store/backend.h"
#include "server/store/record.h"
#include "server/store/store_lmdb_pages.h"

/** In LMDB's main table, beside the records of TABLE_HOST, which begin with a small byte. */
#define INDEX_REGISTERS_NAME "registers"
#define INDEX_FRAGMENTS_NAME "fragments"

/* The seal of a corrupt register is unknown, and voids a sum. So there are many, and the key's hash chooses one. */
enum { INDEX_SEAL_SUM_COUNT = 64 };

struct index_sums {
    uint64_t keys;                        /* of the hashes of all keys */
    uint32_t seals[INDEX_SEAL_SUM_COUNT]; /* of the hashes of each key with its record's seal */
};

uint64_t index_key_hash(enum table table, struct slice key);
void index_sums_add(struct index_sums *sums, uint64_t key_hash, struct slice record);
void index_sums_remove(struct index_sums *sums, uint64_t key_hash, struct slice record);

/** The record under HOST_KEY_SUMS, which is not part of the sums. */
enum { INDEX_SUMS_RECORD_BYTES = RECORD_SEAL_BYTES + 2 * 8 + INDEX_SEAL_SUM_COUNT * 4 };
void index_sums_encode(const struct index_sums *sums, uint64_t commit, uint8_t to[INDEX_SUMS_RECORD_BYTES]);

/** The record under HOST_KEY_POSITION: how far the index has followed the log. */
struct index_position {
    uint64_t salt;       /* of the log */
    uint64_t generation; /* the first that the index does not have whole; 0: there is no log, as in format 1 */
    bool is_partial;     /* it has a part of that one, with the state of its end */
};
enum { INDEX_POSITION_RECORD_BYTES = RECORD_SEAL_BYTES + 2 * 8 + 1 };
void index_position_encode(const struct index_position *position, uint8_t to[INDEX_POSITION_RECORD_BYTES]);

/*
 * Fragments that show whether the file "fragments" belongs to the index. A file that is cut off lacks the last one, and
 * an older copy the newest. The oldest is missing from a file that was lost, and has been written to since.
 */
enum index_sample { INDEX_SAMPLE_OLDEST, INDEX_SAMPLE_NEWEST, INDEX_SAMPLE_LAST, INDEX_SAMPLE_COUNT };

struct index_samples {
    uint64_t last_place;                          /* of the last fragment in the file; set it first */
    struct fragment_probe at[INDEX_SAMPLE_COUNT]; /* not marked as damaged; place 0: there is none */
};
void index_samples_take(struct index_samples *samples, const struct stored_register *found);
/** Whether the samples are intact, as far as the transaction still has them. */
bool index_samples_match(struct store_txn *txn, const struct index_samples *samples);

struct index_summary {
    struct index_position position;
    struct index_sums sums;
    struct tombstone_counts tombstones;
    struct index_samples samples;
    uint64_t state_offset; /* of the state record in the file; 0: the store's creation was interrupted before it */
};

/** Read all that `pages` has, after pages_init(). AREG_ECORRUPT with `pages->problem`, AREG_EVERSION, AREG_ENOMEM. */
enum areg_error index_check(struct pages *pages, struct index_summary *summary) MUST_USE;

/** Other bytes for the record of TABLE_HOST at an offset of the file. */
struct index_patch {
    uint64_t offset;
    uint8_t *at;
    size_t bytes;
    bool needs_sums; /* the check fails if the record's sum is void */
};
/** index_check(), as if the file had these patches. */
enum areg_error index_check_patched(struct pages *pages, const struct index_patch *patches, unsigned count) MUST_USE;

/** Whether a record fails its seal. LMDB's own records of the other tables, in TABLE_HOST, have none. */
bool index_record_is_corrupt(enum table table, struct slice key, struct slice record);
#define INDEX_HOST_RECORD_PROBLEM "a record of the host or of a configuration is corrupt"

#endif
