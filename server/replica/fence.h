/*
 * The fence keeps a host from voting if its data directory has gone back in time (docs/internals/protocol.md,
 * "Directories that went back in time"). It is a pure state machine beside the replica, for one thread at a time.
 *
 *   FENCE_WAITING --> FENCE_NONE --> FENCE_WENT_BACK      A new directory begins in FENCE_NONE.
 *         `----------------------------^                  Only fence_accept() leads back.
 *
 * It is a part of the heartbeat (heartbeat.h), which carries its greetings and records its numbers. The host's driver
 *   - refuses each request, and drops each note of its tasks, that fence_admits() does not admit;
 *   - passes its reply to each HELLO through fence_answer();
 *   - in each write transaction, passes requests and replies through fence_note_write();
 *   - deletes old data only in FENCE_NONE.
 */
#ifndef SERVER_REPLICA_FENCE_H
#define SERVER_REPLICA_FENCE_H

#include "core/cluster/access.h"
#include "server/replica/contacts.h"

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

/** Reads the store, and writes nothing. Borrows the contacts; call fence_follow() next. Errors of the store. */
enum areg_error fence_create(struct fence **fence, const struct fence_options *options, struct contacts *contacts,
                             struct store_txn *txn, uint64_t now_ns) MUST_USE;
/** NULL is allowed. */
void fence_destroy(struct fence *fence);

/** Add the members of all configurations that are not retired to the contacts. False: no memory, and no change. */
bool fence_follow(struct fence *fence, const struct config_snapshot *configs) MUST_USE;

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

/** Make more members due for a greeting, until enough of each configuration will have the host's last number. */
void fence_choose_witnesses(struct fence *fence);
/** Whether this contact may still lack the number that the host has told last. */
bool fence_awaits(const struct contact *contact);
/** Whether the number of the last commit has not left the host yet. */
bool fence_has_untold(const struct fence *fence);

/** Add the numbers to a HELLO for a member; it may be dropped. They are lent until the next call of any function. */
void fence_greet(struct fence *fence, struct contact *contact, struct request *hello);
/** Take a member's reply to it, whose status is REPLY_OK. */
void fence_hear(struct fence *fence, uint64_t now_ns, struct contact *contact, const struct reply *reply);
/**
 * Complete the replica's reply to a HELLO from a connection with this role. Only hosts are believed, and told numbers.
 * The reply's slices are lent like those of a greeting.
 */
void fence_answer(struct fence *fence, uint64_t now_ns, enum role role, const struct request *request,
                  struct reply *reply);

/**
 * Take a roll call that the replica has answered with REPLY_OK: stop waiting for the gone members of its configuration,
 * until the next start. With force, also give them a number that fences them. `txn` is only read.
 */
void fence_excuse(struct fence *fence, struct store_txn *txn, uint64_t now_ns, const struct request *request);

void fence_tick(struct fence *fence, uint64_t now_ns);
/** When fence_tick() or fence_take_commit() has something to do. */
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
