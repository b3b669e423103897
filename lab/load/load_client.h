/*
 * One client of the load: a thread's handle and its operations. Internal to the files load*.c.
 */
#ifndef LAB_LOAD_LOAD_CLIENT_H
#define LAB_LOAD_LOAD_CLIENT_H

#include "core/register/tag.h"
#include "lab/load/load.h"
#include "lab/load/load_clock.h"
#include "sim/history/history.h"

#include <areg.h>

#include <pthread.h>
#include <stdatomic.h>

enum {
    /* The random block from which values are built. It fits the L1 cache. */
    NOISE_WORD_COUNT = 2048,
    LOAD_KEY_BYTES = LOAD_PREFIX_BYTES_MAX + 64 + sizeof LOAD_KEY_SUFFIX,
    LOAD_TXN_KEYS_MAX = 4, /* those of a LOAD_MULTI_READ */
    LOAD_CHAIN_FUNCTION_COUNT = 3,
    LOAD_CHAIN_OP_COUNT = 2 * LOAD_CHAIN_FUNCTION_COUNT,
};

/** What the clients of one load share. */
struct load_shared {
    struct load_options options;
    uint64_t noise[NOISE_WORD_COUNT]; /* the same in every process */
    _Atomic bool is_stopped;
    _Atomic bool has_plain_keys; /* or may have; then the history shows no write as a compare-and-set */
    _Atomic uint64_t ops_left;
    _Atomic uint64_t turn;       /* keys chosen so far */
    _Atomic uint64_t write_turn; /* keys chosen for writes so far, with KEY_LATEST */
    _Atomic uint64_t begin_ns;   /* start of the run, and of an open loop's schedule */
    _Atomic uint64_t end_ns;
    pthread_mutex_t history_lock;
    struct load_clock *clock; /* NULL without a history */
};

/** The transaction of a slot. */
struct load_txn {
    struct areg_call *call;
    char keys[LOAD_TXN_KEYS_MAX][LOAD_KEY_BYTES];
    uint64_t value_hashes[LOAD_TXN_KEYS_MAX]; /* of the writes of this try */
    unsigned key_count;
    uint64_t try_number;   /* counts the tries of all transactions of the slot */
    enum areg_error error; /* with which this try has failed before its commit */
    bool has_tried;
    bool is_committing; /* the writes of this try are not yet in the history */
};

/** The object that a slot streams. */
struct load_object {
    uint64_t stamp;
    uint64_t offset;
    uint32_t crc;      /* of the bytes before it */
    bool is_abandoned; /* it is neither counted nor recorded */
};

/** One operation outstanding. */
struct load_slot {
    struct load_client *client;
    char key[LOAD_KEY_BYTES];
    enum load_kind kind;
    enum areg_op op;   /* the request in progress; an update has a get, then a put */
    uint64_t due_ns;   /* the scheduled start; in a closed loop, the actual start */
    uint64_t start_ns; /* the start of the request in progress */
    size_t value_bytes;
    uint64_t value_hash;
    struct tag base; /* of an update's put */
    unsigned index;
    struct load_txn txn;
    struct load_object object;
};

struct load_client {
    struct load_shared *shared;
    unsigned index;
    unsigned read_percent;
    struct areg_client *handle;
    struct areg_client *later_handles[LOAD_CHAIN_FUNCTION_COUNT - 1]; /* of a chain's other functions, or NULL */
    struct areg_session *session;                                     /* of all operations, or NULL */
    uint64_t checked_hits;                                            /* the library's counters, as last counted */
    uint64_t silent_hits;
    struct random_source random;
    uint64_t turn_ns;    /* when the operation that is being chosen is due */
    uint64_t next_stamp; /* makes the next value unique among all clients */
    struct load_slot *slots;
    unsigned *free_slots; /* indices into `slots` */
    unsigned free_count;
    uint64_t free_since_ns;        /* when `free_count` last rose from 0 */
    struct areg_request *requests; /* room for one batch */
    pthread_mutex_t window_lock;
    struct load_window window;
    uint64_t run_ns;     /* duration of the run */
    uint64_t run_cpu_ns; /* CPU time of this thread during the run */
    bool is_filling;
    bool refuses_txn;           /* `fill_error` is that of load_client_probe_txn() */
    enum areg_error fill_error; /* the first error while filling */
    char fill_detail[LOAD_WHY_BYTES];
};

/** AREG_ENOMEM, or what areg_open() returns with `why`; after an error load_client_fini() is allowed. */
enum areg_error load_client_init(struct load_client *client, struct load_shared *shared, unsigned index,
                                 char why[LOAD_WHY_BYTES]) MUST_USE;
void load_client_fini(struct load_client *client);
/** A counter of all handles of the client. */
uint64_t load_client_counter(const struct load_client *client, enum areg_counter counter);
/** Count finished reads, and the hits since the last call. Hold `window_lock`. */
void load_client_count_reads(struct load_client *client, unsigned read_count, struct load_tally *tally);
/** Write this client's part of all keys once. */
void load_client_fill(struct load_client *client);
/** Set `has_plain_keys`, unless this client's part of all keys is in decided pools. */
void load_client_probe_pools(struct load_client *client);
/** Set `fill_error` if the pool of the first key does not allow transactions. */
void load_client_probe_txn(struct load_client *client);
/** Read and write until the load ends, then wait for the outstanding operations. */
void load_client_run(struct load_client *client);

/** With logs, each pair of a log and a tag has an index, and its key is the log's name, "#" and the tag. */
void load_print_key(const struct load_options *options, uint64_t key_index, char key[LOAD_KEY_BYTES]);
void load_client_write_noise(const struct load_client *client, uint64_t stamp, uint8_t *to, size_t bytes);
/** A unique value of a size that the options allow; NULL if out of memory. */
struct areg_value *load_client_make_value(struct load_client *client);
/** Append an operation that ends now to the history. Its client and its times are filled in. */
void load_slot_record(const struct load_slot *slot, struct history_op op, const char *key);
/** Record and count the outcome of a read or a write; `arg` is its slot. */
void load_slot_complete(const struct areg_result *result, void *arg);
/** Count a finished operation, and free its slot. */
void load_slot_end(struct load_slot *slot, enum areg_error error, uint64_t end_ns);

/** Begin the transaction of a slot whose kind and keys are set. It ends with load_slot_end(). */
void load_txn_begin(struct load_slot *slot);
/** Like areg_run(), for a load of transactions. */
void load_txn_run(struct load_client *client, uint32_t wait_ms);

/** Begin the read or write of a prepared slot in an object pool. It ends with load_slot_complete(). */
void load_object_begin(struct load_slot *slot);
/** Like areg_run(), for a load of objects. */
void load_objects_run(struct load_client *client, uint32_t wait_ms);

/** Begin a prepared read or write as a call on a log. It ends with load_slot_complete(). */
void load_log_begin(const struct areg_request *request);
/** Like areg_run(), for a load of logs. */
void load_logs_run(struct load_client *client, uint32_t wait_ms);

/** Run and count one request of two functions on different keys. It blocks. */
void load_functions_run_request(struct load_client *client, const uint64_t keys[LOAD_REQUEST_KEY_COUNT]);
/** Likewise one chain of three functions, with one operation on each of the keys. */
void load_chains_run(struct load_client *client, const uint64_t keys[LOAD_CHAIN_OP_COUNT]);

#endif
