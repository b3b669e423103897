/*
 * The replica: a host's half of the protocol as a pure state machine (docs/internals/architecture.md, "One protocol,
 * several drivers").
 *
 * It works inside store transactions that its driver opens, and keeps almost no state in memory: everything that a
 * reply reveals or promises is in the transaction. The driver passes read-only messages (message_is_read_only) to
 * replica_read() in a read transaction. It may send those replies at once, since a read transaction shows only
 * committed state. It passes batches of mutating messages to replica_write() in a write transaction, and sends the
 * replies after the commit. If the commit fails, it calls replica_settle(false), and drops the messages or answers
 * FULL.
 *
 * Most claims need no commit. So the reading thread first offers each CLAIM to replica_claim(), and reports the
 * requests that it queues for the writer to replica_note_queued().
 *
 * Memberships change at run time: JOIN adds one, FINALIZE retires the older ones, and WRITE_MAP those of dropped pools.
 * Then replica_tick() deletes their data, and REPLICA_LINGER_NS later their records.
 *
 * replica_read() may run on one thread while the writer thread changes the replica (see memberships.h).
 * replica_create() and replica_destroy() must run alone.
 */
#ifndef SERVER_REPLICA_REPLICA_H
#define SERVER_REPLICA_REPLICA_H

#include "core/cluster/cluster.h"
#include "core/message.h"
#include "server/replica/config_snapshot.h"
#include "server/replica/suspects.h"
#include "server/store/store.h"

struct replica;

struct replica_options {
    struct host_id host;
    uint64_t incarnation; /* random, drawn at the first start of the data directory */
    uint64_t run;         /* random, drawn at each start; not 0 */
    /*
     * Do not serve a genesis configuration, which names no incarnations, until the worker has registered this host
     * there (docs/internals/protocol.md, "Who may answer"). False only in tests without a worker.
     */
    bool must_register;
    const struct cluster *cluster; /* borrowed for the life of the replica */
    uint64_t grace_ns;             /* how long superseded entries stay for slow readers; 0: REPLICA_GRACE_NS */
    uint32_t promise_count;        /* that the host keeps in memory, at most; 0: REPLICA_PROMISE_COUNT */
};

/* Far more than a batch has, so that few claims find their place taken. */
enum { REPLICA_PROMISE_COUNT = 16384 };
#define REPLICA_GRACE_NS UINT64_C(500000000)
/* How long a retired configuration answers RETIRED. Afterwards the answer is UNKNOWN_CONFIG, with the same `next`. */
#define REPLICA_LINGER_NS UINT64_C(5000000000)

/**
 * Create the replica from the store, in a write transaction that the caller commits before using the replica. The first
 * start records c0 of every shard that genesis assigns to this host. A host in no configuration is fine: it may join
 * one later. Errors: AREG_ENOMEM and those of the store; AREG_ECORRUPT if a stored configuration belongs to another
 * host or cluster; AREG_EVERSION if this release does not support its code.
 */
enum areg_error replica_create(struct replica **replica, const struct replica_options *options,
                               struct store_txn *txn) MUST_USE;
void replica_destroy(struct replica *replica);

/**
 * Answer a read-only message, except STATUS, ALLOW and SCRUB, which the driver answers. An invalid request gets
 * REPLY_INVALID. The caller releases the counted `reply->payload`; the slices of `reply->next` are lent until the
 * transaction ends.
 *
 * Fails only with errors of the store, and then there is no reply. AREG_EIO and AREG_ENOMEM affect the whole host.
 * After AREG_EBUSY from store_defer_reads(), fetch the fragment, and pass the request again with a new transaction.
 */
enum areg_error replica_read(const struct replica *replica, struct store_txn *txn, const struct request *request,
                             struct reply *reply) MUST_USE;
/** Whether the answer to this request looks at registers. */
bool replica_reads_registers(const struct request *request);
/** Any thread: look at these registers, so that their pages of the index enter the page cache. */
void replica_warm(const struct replica *replica, struct store *store, const struct request *request);

/** The reading thread calls this before a GET_DATA, whose reply offers direct puts only while there is room. */
void replica_look_for_room(struct replica *replica, struct store_txn *txn, uint64_t now_ns);
/**
 * Whether the reading thread should keep this request, and look again after the next commit: it waits for the end of an
 * intent. After INTENT_WAIT_MS it is answered anyway.
 */
bool replica_keeps_read(struct store_txn *txn, const struct request *request);

/** The reading thread shows each permitted request to this first. True: answer it with REPLY_HELD, and drop it. */
bool replica_is_held(struct replica *replica, uint64_t now_ns, const struct grant *sender,
                     const struct request *request);
/**
 * The reading thread: try to answer a CLAIM from a read transaction, and from memory. False: the writer must answer it.
 * The reply's slices are lent until the transaction ends.
 */
bool replica_claim(struct replica *replica, struct store_txn *txn, const struct request *request, struct reply *reply);
/** The reading thread is about to queue this request for the writer. */
void replica_note_queued(struct replica *replica, const struct request *request);

/** For the HELLO that begins a connection to another host. Counted, and lent for the life of the replica. */
struct slice replica_bounds(const struct replica *replica);
/** The reading thread: take the bounds in a HELLO. They are ignored if they are malformed, or not from a host. */
void replica_adopt_bounds(struct replica *replica, enum role sender, struct slice bounds);

/**
 * Handle a mutating message. `*has_reply` tells whether there is a reply, to be sent after the commit.
 *
 * Returns AREG_EFULL when the transaction outgrew the store: abort it, replica_settle(false), and answer FULL. Other
 * errors as replica_read(). May be repeated in a new transaction after an abort.
 * The reply's slices are lent until the transaction is used again.
 *
 * The host's own notes (message_is_note) are also handled here; they have no reply.
 */
enum areg_error replica_write(struct replica *replica, struct store_txn *txn, uint64_t now_ns,
                              const struct request *request, struct reply *reply, bool *has_reply) MUST_USE;

/** A transaction without such a message may be committed lazily (I7), also after replica_tick(). */
static inline bool replica_needs_durability(const struct request *request, const struct reply *reply)
{
    return request->kind != MESSAGE_CONFIRM && request->kind != MESSAGE_TIMER_ENDED &&
           request->kind != MESSAGE_HAND_BACK && !reply->needs_no_flush;
}

/**
 * Delete a bounded amount of superseded entries whose grace time is over, and of data of retired configurations. Errors
 * as for replica_write().
 */
enum areg_error replica_tick(struct replica *replica, struct store_txn *txn, uint64_t now_ns) MUST_USE;
/** When replica_tick() has something to do; UINT64_MAX: not before another message. */
uint64_t replica_wake_ns(const struct replica *replica);

/**
 * Report whether the transaction of replica_write() and replica_tick() was committed. Call it exactly once for each
 * transaction, before sending the replies.
 */
void replica_settle(struct replica *replica, bool is_committed);
/** Whether the last transaction has outdated the snapshot of the configurations (config_snapshot.h). */
bool replica_has_changed_configs(const struct replica *replica);
/**
 * The writer, between its transactions or in that of replica_create(): a reference to a snapshot of what `txn` shows.
 * It reads only the shards that have changed since the last call. AREG_ENOMEM, and errors of the store.
 */
enum areg_error replica_snapshot(struct replica *replica, struct store_txn *txn,
                                 struct config_snapshot **snapshot) MUST_USE;
/**
 * Whether the worker and the mender should reload their jobs, in a read transaction of their own: the last transaction
 * changed them, or the host has just started.
 */
bool replica_has_news_for_worker(const struct replica *replica);
/** Whether the last transaction has advanced the running time for the timers. Then wake the task that runs them. */
bool replica_has_beaten(const struct replica *replica);
/** The number of such transactions, for any thread. */
uint64_t replica_beat_count(const struct replica *replica);

/**
 * If a reply shows a damaged fragment or a corrupt record, make the note that the driver hands to the writer. Its key
 * is the request's, and its tag is zero for a record.
 */
bool replica_damage_note(const struct request *request, const struct reply *reply, struct request *note);
/** What the mender should look at. Lent for the life of the replica. After a commit, wake the mender if there is any.
 */
struct suspects *replica_suspects(struct replica *replica);
/** Any thread: whether a confirmation of this register may be waiting to be stored (sweep.h). Only a hint. */
bool replica_may_confirm_soon(const struct replica *replica, uint32_t slot, struct slice key);
/** Any thread: whether commits wait for watchers_collect(). */
bool replica_has_hints(const struct replica *replica);

/** Assert the invariants, between any two calls. No other thread may use the replica, so only tests can call it. */
void replica_check(const struct replica *replica);

/** The name under which the store keeps the payload of MESSAGE_SCRUBBED. */
#define REPLICA_SCRUB_NAME "scrub"
/** The same for MESSAGE_WRITE_MAP. */
#define REPLICA_MAP_NAME "map"

/** Counters for status, of committed transactions; any thread may read them while the replica works. */
struct replica_counters {
    uint64_t puts;
    uint64_t put_bytes;  /* of their fragments */
    uint64_t puts_stale; /* acknowledged without being stored: at or below `trimmed`, or already there */
    uint64_t confirms;
    uint64_t trims;        /* entries dropped */
    uint64_t trims_forced; /* of these, at or above `confirmed`, at the hard limit */
    uint64_t damaged;      /* fragments found with a wrong checksum */
    uint64_t full;         /* "no room" answers, to get-tag (also repeated ones) and to put-data */
    uint64_t invalid;
    uint64_t memberships;        /* at present: configurations of which it is a member */
    uint64_t retired;            /* of these, those that are retired */
    uint64_t registers_deleted;  /* of retired configurations */
    uint64_t successors_refused; /* attempts to give a configuration a second successor: a bug (I1) */
    uint64_t adoptions;          /* fragments copied from the previous configuration */
};
void replica_counters(const struct replica *replica, struct replica_counters *counters);
/** The damaged fragments that replica_write() has found in the open transaction. */
uint64_t replica_uncommitted_damage(const struct replica *replica);

/**
 * After the last batch: drop the entries that wait for their grace time. Their confirmations are only in memory, so
 * they would otherwise stay until their registers are written again.
 */
enum areg_error replica_sweep_at_stop(struct replica *replica, struct store *store, uint64_t now_ns) MUST_USE;
/** After the last request: store all promises, so that the next start need not raise any bound. */
enum areg_error replica_store_promises(struct replica *replica, struct store *store) MUST_USE;

#endif
