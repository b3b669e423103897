/* All that applications have done and seen on the keys of sim/subjects/transactions.h, and its checks. */
#ifndef SIM_SUBJECTS_TRANSACTION_LOG_H
#define SIM_SUBJECTS_TRANSACTION_LOG_H

#include "sim/history/history.h"
#include "sim/subjects/transactions.h"

#define TXN_PREFIX "k0/" /* within the grant of a client that is limited to the first key */
#define TXN_REQUEST_PREFIX TXN_PREFIX "r"

/* Longer than any run. A renewal gives a value twice this time. */
enum { TXN_TTL_MS = 2000000000 };

enum { TXN_NONE = 0 }; /* Tries, records and requests count from 1. */

/** A read or a write. A value begins with the number of its record. */
struct txn_record {
    struct history_op op;
    uint32_t try;
    unsigned key;
    uint32_t value_bytes;
    uint64_t ttl_ms;
    uint64_t renewed_ns; /* when a renewal first succeeded; 0: none has */
    uint32_t step; /* of a write: the index in `sim->ops`, plus 1, of the operation whose version becomes its tag */
    bool is_stat;  /* only its tag tells which value it has found */
};

/** One run of a transaction's function, or a single operation. Its number is the reply. */
struct txn_try {
    uint64_t client;
    bool is_single;
    uint32_t request;
    uint32_t writes[SIM_TXN_KEY_COUNT]; /* records */
    bool has_failed;                    /* for certain */
    uint64_t begin_ns;
    uint64_t jumped_ns; /* of the nemesis, at `begin_ns` */
    uint64_t end_ns;    /* UINT64_MAX: it may still take effect */
    uint64_t known_ns;  /* since when it is known to have committed; UINT64_MAX: it is not */
};

struct txn_log {
    uint32_t key_first; /* in `sim->keys` */
    struct txn_record *records;
    uint32_t record_count;
    size_t record_room;
    struct txn_try *tries;
    uint32_t try_count;
    size_t try_room;
    uint32_t record_first, try_first; /* indexes at which the history begins; earlier ones count only for X5 */
    struct areg_tag last_tags[SIM_TXN_KEY_COUNT];
    uint32_t last_writes[SIM_TXN_KEY_COUNT]; /* the write whose tag was seen last */
    uint32_t last_timed[SIM_TXN_KEY_COUNT];  /* the write with a TTL whose tag was seen last */
};

/** These two are lent until the next try or record is added. */
struct txn_try *txn_log_try(const struct txn_log *log, uint32_t try);
struct txn_record *txn_log_record(const struct txn_log *log, uint32_t record);

/** How long the reply of this request is kept. Every fourth one expires within the run. */
uint64_t txn_log_keep_ms(uint32_t request);
uint32_t txn_log_begin(struct sim *sim, struct txn_log *log, uint32_t client_index, bool is_single);
/** Add a put or a delete to the try. Returns the value, counted. */
struct slice txn_log_write(struct sim *sim, struct txn_log *log, uint32_t try, unsigned key, enum history_kind kind);
/** The call has read a key. `entry->error` is AREG_OK or AREG_ENOTFOUND. */
void txn_log_read(struct sim *sim, struct txn_log *log, uint32_t try, unsigned key, const struct sim_call *call,
                  const struct areg_entry *entry);
/** An export, which counts as this try, has this value (empty: none) of a key. Returns the value's write, or NULL. */
const struct txn_record *txn_log_export(struct sim *sim, struct txn_log *log, uint32_t try, unsigned key,
                                        struct slice value, struct tag tag);
/** A condition has held: the key has the value of this put, or none (TXN_NONE). That counts as a read. */
void txn_log_expect(struct sim *sim, struct txn_log *log, uint32_t try, unsigned key, const struct sim_call *call,
                    uint32_t put);
/** Check a value and its tag (X2, X5). Returns its write, or NULL. */
const struct txn_record *txn_log_see(struct sim *sim, struct txn_log *log, unsigned key, struct slice value,
                                     struct areg_tag tag);
/** The try with this number has ended; TXN_NONE is allowed. After HISTORY_OK, txn_log_tag() must follow for each write.
 */
void txn_log_end(struct sim *sim, struct txn_log *log, uint32_t number, enum history_status status);
void txn_log_tag(struct sim *sim, struct txn_log *log, uint32_t write, struct areg_tag tag);
/** A repeated request has got this reply (X3). */
void txn_log_reply(struct sim *sim, struct txn_log *log, uint32_t request, struct slice reply);
/** A listing that began at `begin_ns` has passed this key, or has left out the key of this request. */
void txn_log_list_key(struct sim *sim, const struct txn_log *log, unsigned key, bool is_listed, uint64_t begin_ns);
void txn_log_miss_request(struct sim *sim, const struct txn_log *log, uint32_t request, uint64_t begin_ns);
void txn_log_check(struct sim *sim, struct txn_log *log);
void txn_log_print(const struct sim *sim, const struct txn_log *log);
/** The history begins anew. No call may be running. */
void txn_log_forget(struct txn_log *log);
void txn_log_fini(struct txn_log *log);

#endif
