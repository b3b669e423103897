/*
 * The worker of a host. It moves registers from a configuration to its successor [ARES, update-config]: those in the
 * parts that are assigned to this host. It reads and writes them on the other hosts, with the engine that clients
 * use.
 *
 * Before that, it registers the host's incarnation with the other members of each configuration that does not name it.
 * If the host loses its disk later, the others notice that it is a new incarnation (docs/internals/protocol.md, "Who
 * may answer").
 *
 * It also serves the SETTLE requests of readers and writers (settler.h).
 *
 * The worker is a pure state machine beside a client engine. Its driver, the agent, runs both. The jobs and their
 * progress are on the host's disk, so the worker continues after a restart. The driver
 *   - calls worker_load() at the start, whenever replica_has_news_for_worker() says so, and once a minute, since a note
 *     may be lost;
 *   - after every event of the engine, gives the outcomes of operations whose context is worker_context() to
 *     worker_done(), and then calls worker_step();
 *   - hands the requests of worker_next_note() to the host's writer, which makes the progress durable;
 *   - gives each SETTLE that the guard has passed to worker_settle(), instead of the replica, and calls worker_step();
 *   - after every worker_step(), sends the replies of worker_next_settled();
 *   - calls worker_step() at worker_wake_ns(), too.
 */
#ifndef SERVER_TASKS_WORKER_H
#define SERVER_TASKS_WORKER_H

#include "client/engine/client.h"
#include "core/key.h"
#include "server/store/store.h"

struct worker;

/** The worker of this host; NULL if out of memory. */
struct worker *worker_create(const struct registration *self);
void worker_destroy(struct worker *worker);

/** Load the host's jobs (a read transaction). After an error of the store or AREG_ENOMEM, call it again later. */
enum areg_error worker_load(struct worker *worker, struct store_txn *txn) MUST_USE;
/** Submit the operations that are due to the client engine. */
void worker_step(struct worker *worker, struct client *client, uint64_t now_ns);
/** One of its operations has ended; `done` stays the caller's. */
void worker_done(struct worker *worker, struct client *client, uint64_t now_ns, struct client_done *done);
/**
 * The next configuration that this host must not serve, because its other members have recorded another incarnation.
 * Each is reported once.
 */
bool worker_next_refusal(struct worker *worker, struct config *config);
/** A register whose move has failed, and is being retried. */
struct worker_stuck {
    uint32_t shard;
    uint32_t count; /* of such registers on its page */
    enum areg_error error;
    char key[KEY_TEXT_BYTES];
    char detail[256];
};
/** The next report, made whenever the number of stuck registers on a page changes. It names the first of them. */
bool worker_next_stuck(struct worker *worker, struct worker_stuck *stuck);
/** The next request for the host's own writer, which records it: MESSAGE_TRANSFERRED, MESSAGE_REGISTERED, or FINALIZE
 * (for a configuration that the host has missed, lookout.h). Its slices are lent until the next call. */
bool worker_next_note(struct worker *worker, struct request *note);
/**
 * Take a SETTLE request, which is copied. After AREG_OK, worker_next_settled() returns `token` exactly once, within
 * SETTLE_NS. After AREG_EBUSY (SETTLE_COUNT_MAX requests are held) or AREG_ENOMEM, the driver replies REPLY_BUSY.
 */
enum areg_error worker_settle(struct worker *worker, uint64_t now_ns, uint64_t token,
                              const struct request *request) MUST_USE;
/** The next reply to a SETTLE. The caller takes the reference of its payload, which may be a whole value. */
bool worker_next_settled(struct worker *worker, uint64_t *token, struct reply *reply);
/** When to call worker_step() if no event comes before; UINT64_MAX: not at all. */
uint64_t worker_wake_ns(const struct worker *worker);
/** The `context` of all the worker's operations. */
void *worker_context(struct worker *worker);

#endif
