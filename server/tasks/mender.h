/*
 * The mender of a host rebuilds its damaged and missing fragments from the other members (docs/internals/repair.md). It
 * decides when to survey each configuration (survey.h), runs the repairs (repair.h), and counts what remains.
 *
 * Like the worker, it is a pure state machine beside a client engine. While the host may serve, its driver
 *   - calls mender_load() when it calls worker_load();
 *   - offers each outcome of the engine to mender_done();
 *   - after every event, and at mender_wake_ns(), calls mender_inspect() if mender_is_due(), and then mender_step();
 *   - hands the requests of mender_next_note() to the host's writer.
 */
#ifndef SERVER_TASKS_MENDER_H
#define SERVER_TASKS_MENDER_H

#include "server/replica/suspects.h"
#include "server/tasks/repair.h"

struct mender;

/** `suspects` are borrowed. NULL if out of memory. */
struct mender *mender_create(const struct registration *self, struct suspects *suspects);
/** NULL is allowed. */
void mender_destroy(struct mender *mender);

/** Load the host's configurations (a read transaction). After an error of the store or AREG_ENOMEM, call it again. */
enum areg_error mender_load(struct mender *mender, struct store_txn *txn) MUST_USE;
/** Survey all configurations now. */
void mender_ask(struct mender *mender);
/** Whether the surveys of mender_ask(), or their repairs, are still under way. */
bool mender_is_asked(const struct mender *mender);

bool mender_is_due(const struct mender *mender, uint64_t now_ns);
/** Do a bounded amount of the work that needs the store (a read transaction). */
void mender_inspect(struct mender *mender, struct store_txn *txn, uint64_t now_ns);
/** Submit the operations that are due. */
void mender_step(struct mender *mender, struct client *client, uint64_t now_ns);
/** Take the outcome of an operation. False: it was not one of the mender's. */
bool mender_done(struct mender *mender, struct client_done *done);
/** The next MESSAGE_MEND or MESSAGE_MARK. Its slices are lent until the next call of a mender function. */
bool mender_next_note(struct mender *mender, uint64_t now_ns, struct request *note);
uint64_t mender_wake_ns(const struct mender *mender);

/* ---------------------------------------------------------------- figures */

enum { EXAMPLE_COUNT_MAX = 8 };

/** Some keys of registers with the same lack. Read them with examples_next(). */
struct examples {
    enum lack lack;
    unsigned count;
    size_t used_bytes;
    uint8_t keys[2 + AREG_KEY_BYTES_MAX];
};
/** The next key, lent by `examples`. `*cursor` begins at 0. */
bool examples_next(const struct examples *examples, size_t *cursor, struct slice *key);

/** Registers that the host lacks. Each counts once. */
struct lacks {
    uint64_t counts[LACK_COUNT];
    struct examples examples; /* of the worst lack */
};

struct shard_lacks {
    uint32_t shard;
    bool is_catching_up;       /* the first survey since the host's start has not ended */
    uint64_t missing_since_ns; /* 0: no repair has found anything missing */
    struct lacks lacks;
};
/** The next configuration with something to report. `*cursor` begins at 0. A shard with a pending change may repeat. */
bool mender_next_lacks(const struct mender *mender, unsigned *cursor, struct shard_lacks *lacks);

struct mender_counters {
    uint64_t compared_count; /* look-ups by surveys */
    uint64_t fragment_count; /* rebuilt */
    uint64_t fragment_bytes;
};
const struct mender_counters *mender_counters(const struct mender *mender);

/** What has changed in a shard, for the log. */
struct mender_news {
    uint32_t shard;
    uint64_t rebuilt_count; /* since the last news */
    bool has_changed;       /* other lacks remain than at the last news */
    struct lacks lacks;
};
/** News come when no survey or repair is under way in their configuration. */
bool mender_next_news(struct mender *mender, uint64_t now_ns, struct mender_news *news);

#endif
