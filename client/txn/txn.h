/*
 * Transactions as pure state machines over the registers of a transactional pool (docs/internals/transactions.md).
 *
 * A `struct txn` holds what one try has read and wants to write. Its values are stored bytes: the driver encrypts and
 * decrypts them. A `struct txn_op` reads keys into it, commits it, or cleans up an intent for a host.
 *
 * Registers are atomic only one by one. So a commit of the keys a and b first locks both with *intents*, which hold the
 * old and the new value. One write of a, the *primary*, then decides the commit. If the client dies, the hosts read the
 * primary, and finish or undo the rest.
 *
 *     fetch --> lock --> check --> decide --> apply the others --> apply the primary
 *                 |        |         |
 *                 +--------+---------+--> roll back, unless the outcome of the deciding write is unknown
 *
 * A txn_op is a machine (client/runner/shape.h), which a host or a call runs through txn_op_runner(). It has no clock,
 * and repeats nothing: its driver sets the deadline of each operation.
 */
#ifndef CLIENT_TXN_TXN_H
#define CLIENT_TXN_TXN_H

#include "client/runner/runner.h"

enum {
    TXN_KEY_COUNT_MAX = 128,
    TXN_VALUE_BYTES_MAX = 4 << 20, /* old and new values of all written keys */
    TXN_SLOT_COUNT = 32,
    TXN_TIMER_MS_MIN = 1000,
    TXN_TIMER_MS_MAX = 8000,
};

struct txn_value {
    bool exists;
    struct slice bytes; /* counted, unless empty */
    uint64_t ttl_ms;    /* the time that is left; 0: no TTL */
};

struct txn_key {
    struct slice name; /* counted */
    bool is_read;      /* `tag` and `old.exists` are known */
    bool has_old;      /* so are `version` and the rest of `old` */
    bool is_expected;
    bool is_written;
    bool is_blind;  /* only txn_op_fetch() reads it */
    struct tag tag; /* the visible tag */
    struct tag version;
    struct tag expected_tag;
    struct txn_value old;
    struct txn_value next;
    struct tag tag_floor; /* `next` gets a larger tag */
    struct tag next_tag;  /* the visible tag of `next`, if the commit takes effect; zero: unknown */
};

/** Drivers may read the fields. */
struct txn {
    struct txn_key keys[TXN_KEY_COUNT_MAX]; /* in the order of their first use */
    unsigned key_count;
    const struct txn_key *request; /* NULL: none */
    bool has_conflict;             /* this try cannot go on; another one may succeed */
    bool has_met_hold;             /* it may be the only conflict, so the same commit may succeed later */
    bool is_spent;                 /* a commit has begun */
    uint64_t round_ns;             /* the shortest round trip of its operations; 0: none is known */
    /* What earlier tries have taught. */
    bool locks_smallest_first;
    uint32_t timer_ms;
};

/** NULL without memory. */
struct txn *txn_create(void);
/** Allowed for NULL. Destroy its operation first. */
void txn_destroy(struct txn *txn);
/** Forget all keys, for the next try. */
void txn_reset(struct txn *txn);

/*
 * The next four must not be called while an operation runs. Errors, with a static `detail`, change nothing:
 * AREG_EINVAL (the key or TTL; the transaction is spent), AREG_ETOOBIG, AREG_ENOMEM.
 */

/** Put or delete. The bytes are referenced if they are counted, else copied. */
enum areg_error txn_write(struct txn *txn, struct slice key, struct txn_value value, const char **detail) MUST_USE;
/** Like txn_write(), and the new value gets a tag above `tag_floor`. */
enum areg_error txn_write_above(struct txn *txn, struct slice key, struct txn_value value, struct tag tag_floor,
                                const char **detail) MUST_USE;
/** Like txn_write(), and the key becomes the primary. Call it again to replace the reply. */
enum areg_error txn_write_request(struct txn *txn, struct slice key, struct txn_value reply,
                                  const char **detail) MUST_USE;
/**
 * Commit only if the key has this visible tag before the transaction; zero: if it has no value. AREG_ESTALE: the key
 * was read or expected with another tag. If it was not read, the commit reads it.
 */
enum areg_error txn_expect(struct txn *txn, struct slice key, struct tag tag, const char **detail) MUST_USE;

/**
 * Remove a key, other than the request key, as if it had never been used. It may follow a commit that had no effect.
 * Pointers to other keys become invalid. No operation may be running.
 */
void txn_forget(struct txn *txn, struct slice key);

/** NULL: the transaction has not used this key. */
const struct txn_key *txn_find(const struct txn *txn, struct slice key);
/**
 * What a get returns: the transaction's own write, with a zero `tag`, or else what it has read. Lent until the key is
 * written. NULL: txn_op_read() is needed first.
 */
const struct txn_value *txn_get(const struct txn *txn, struct slice key, struct tag *tag);

/**
 * The keys, the tags that were read or expected, and the new values, as a counted slice. No owner: no memory. The
 * transaction must be open, without a conflict or a request key.
 */
struct slice txn_save(const struct txn *txn);
/** Fill an empty transaction, which stays empty after AREG_EINVAL or AREG_ENOMEM. `saved` is borrowed. */
enum areg_error txn_load(struct txn *txn, struct slice saved) MUST_USE;

/* ---------------------------------------------------------------- operations */

struct txn_op;

struct txn_result {
    /*
     * Only AREG_OK and AREG_EMAYBE of a commit mean an effect. AREG_ESTALE is a conflict if `txn.has_conflict`, and
     * otherwise a failed expectation. A clean-up ends with AREG_OK if its timer is no longer needed.
     */
    enum areg_error error;
    char detail[256];
    uint64_t least_bytes; /* a lower bound of the values' size, if a read has exceeded txn_op_limit(); else 0 */
    bool has_applied;     /* a clean-up has completed a commit */
    bool has_rolled_back; /* a clean-up has rolled its key back */
};

/* These return NULL without memory. The transaction is borrowed until txn_op_destroy(); keys are copied. */

/** Rule 1: afterwards txn_get() has all these keys, as of one instant. Absent keys are no error. */
struct txn_op *txn_op_read(struct txn *txn, const struct slice *keys, size_t key_count);
/**
 * Before a commit whose new values depend on the old ones: read the written keys, and check the earlier reads. It may
 * follow a commit that had no effect; it then reads the keys again that only it had read, and a new commit may follow.
 */
struct txn_op *txn_op_fetch(struct txn *txn);
/** Rules 2 to 6. `random_seed` must differ for each try of all clients. */
struct txn_op *txn_op_commit(struct txn *txn, uint64_t random_seed);
/**
 * Rule 7, for the due timer of a host's entry with this version. The first operation is a get of `key`. The driver must
 * give the runner the pool of `key`.
 */
struct txn_op *txn_op_clean(struct slice key, struct tag version);
/** Let a read fail with AREG_ETOOBIG instead of keeping more bytes of values; 0: no limit. */
void txn_op_limit(struct txn_op *op, uint64_t bytes_max);
/** Allowed at any time, and for NULL. Hosts clean up what is left. */
void txn_op_destroy(struct txn_op *op);

/** Its operations have no deadline. For one that was not submitted, `error` is enough of an outcome. */
struct runner *txn_op_runner(struct txn_op *op);
/** NULL until the end, when no slot is in use. It may be there from the start. */
const struct txn_result *txn_op_result(const struct txn_op *op);

/**
 * End with this error, unless it is too late. The driver may cancel the running operations, unless
 * txn_op_is_freeing(), and goes on as before.
 */
void txn_op_stop(struct txn_op *op, enum areg_error error);
/**
 * Whether the outcome of a commit is settled, and the operations only free its keys. They deserve a short time of
 * their own, also after a cancellation or the call's deadline.
 */
bool txn_op_is_freeing(const struct txn_op *op);

#endif
