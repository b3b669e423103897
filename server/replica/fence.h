/*
 * The fence keeps a host from voting if its data directory has gone back in time (docs/internals/protocol.md,
 * "Directories that went back in time"). It is a pure state machine beside the replica, for one thread at a time.
 *
 *   FENCE_WAITING --> FENCE_NONE --> FENCE_WENT_BACK      A new directory begins in FENCE_NONE.
 *         `----------------------------^                  Only fence_accept() leads back.
 *
 * Its driver
 *   - refuses each request, and drops each note of the worker, that fence_admits() does not admit;
 *   - passes its reply to each HELLO through fence_answer();
 *   - keeps a connection to each contact, sends fence_next_greeting() there, and gives the replies to fence_hear();
 *   - calls fence_tick() after each event, and at fence_wake_ns();
 *   - in each write transaction, passes requests and replies through fence_note_write(), calls fence_record() last, and
 *     fence_settle() after the end; deletes old data only in FENCE_NONE;
 *   - begins a write transaction, also without a request, when fence_take_commit() says so;
 *   - calls fence_load() while fence_needs_load().
 */
#ifndef SERVER_REPLICA_FENCE_H
#define SERVER_REPLICA_FENCE_H

#include "core/access.h"
#include "server/store/store.h"

/* How often a host tells its numbers. */
#define FENCE_TELL_NS UINT64_C(500000000)
/* How long a new number waits for a commit that is made anyway. It leaves the disk 100 ms of half a second. */
#define FENCE_STORE_NS UINT64_C(400000000)
/* How long a starting host waits for all other members. After that, a quorum is enough. */
#define FENCE_PATIENCE_NS UINT64_C(2000000000)

struct fence;

struct fence_options {
    struct registration self;
    struct config_id cluster;
    uint64_t run; /* random, drawn at each start; not 0 */
    bool is_new;  /* the directory was made at this start, so nobody knows a number of it */
};

/** Reads the store, and writes nothing. AREG_ENOMEM, and errors of the store. */
enum areg_error fence_create(struct fence **fence, const struct fence_options *options, struct store_txn *txn,
                             uint64_t now_ns) MUST_USE;
/** NULL is allowed. */
void fence_destroy(struct fence *fence);

/** Whether the host's configurations may have changed since the last fence_load(). */
bool fence_needs_load(const struct fence *fence);
/** Read the configurations, in a transaction that has begun after the last fence_settle(). An error changes nothing. */
enum areg_error fence_load(struct fence *fence, struct store_txn *txn) MUST_USE;

/**
 * For a stopped host: take the directory as it is. No number that other hosts know by now fences it afterwards.
 * `wall_us` is the time since 1970; `*was_fenced` tells whether the directory was fenced. Errors of the store.
 */
enum areg_error fence_accept(struct store_txn *txn, uint64_t wall_us, bool *was_fenced) MUST_USE;

/* ---------------------------------------------------------------- the verdict */

enum fence_state fence_state(const struct fence *fence);
bool fence_admits(const struct fence *fence, const struct request *request);
/** Whether fence_admits() is true for every request. */
bool fence_admits_all(const struct fence *fence);
/** The reply to a request that is not admitted in this state. */
struct reply fence_refusal(enum fence_state state, const struct request *request);
/** Whether the host waits, and the members that have answered are no quorum of any of its configurations. */
bool fence_lacks_quorum(const struct fence *fence);

enum { FENCE_WHY_BYTES = 256 };
/** Why the host is in its state, as a sentence without a full stop; empty in FENCE_NONE. */
void fence_print_why(const struct fence *fence, char why[FENCE_WHY_BYTES]);

/* ---------------------------------------------------------------- other hosts */

/** Contacts are the other members of the configurations that are not retired. Only fence_load() changes them. */
unsigned fence_contact_count(const struct fence *fence);
/** Empty: this place is free. */
const char *fence_contact_address(const struct fence *fence, unsigned contact_index);
const struct host_id *fence_contact_id(const struct fence *fence, unsigned contact_index);
/** Greet this contact at once. Call it when a connection has come up. */
void fence_greet(struct fence *fence, unsigned contact_index);
/** Whether the last greeting to this contact has no reply yet, or the next one is due. */
bool fence_awaits(const struct fence *fence, unsigned contact_index);
/** Greet all contacts at once. For a host that stops. */
void fence_greet_all(struct fence *fence);
/** Whether the number of the last commit has not left the host yet. */
bool fence_has_untold(const struct fence *fence);

/** The next HELLO to send; it may be dropped. Its slices are lent until the next call of any of these functions. */
bool fence_next_greeting(struct fence *fence, unsigned *contact_index, struct request *request);
/** Take the reply to a greeting. */
void fence_hear(struct fence *fence, uint64_t now_ns, unsigned contact_index, const struct reply *reply);
/**
 * Complete the replica's reply to a HELLO from a connection with this role. Only hosts are believed, and told numbers.
 * The reply's slices are lent like those of a greeting.
 */
void fence_answer(struct fence *fence, uint64_t now_ns, enum role role, const struct request *request,
                  struct reply *reply);

void fence_tick(struct fence *fence, uint64_t now_ns);
/** When fence_tick(), fence_next_greeting() or fence_take_commit() has something to do. */
uint64_t fence_wake_ns(const struct fence *fence);

/* ---------------------------------------------------------------- commits */

/** Whether there is something to store that has waited long enough. True again only after a while. */
bool fence_take_commit(struct fence *fence, uint64_t now_ns);
/**
 * After replica_write(). A vote on a configuration becomes REPLY_BUSY until other members have stored its number; the
 * proposer then asks again.
 */
void fence_note_write(struct fence *fence, const struct request *request, struct reply *reply);
/** Write the number of this commit, the verdict, and, if there is room for them, the numbers of others. */
enum areg_error fence_record(struct fence *fence, struct store_txn *txn, bool has_room) MUST_USE;
/** Call it exactly once for each write transaction, also if fence_record() was not reached. */
void fence_settle(struct fence *fence, uint64_t now_ns, bool is_committed);

#endif
