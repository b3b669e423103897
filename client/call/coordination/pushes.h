/*
 * The jobs of a transaction, during its commit. The functions work on `machine->result.txn`, and set the call's detail.
 */
#ifndef CLIENT_CALL_COORDINATION_PUSHES_H
#define CLIENT_CALL_COORDINATION_PUSHES_H

#include "client/call/machine.h"

struct pushes;

/** `queue`: the key that the error is about. */
typedef void pushes_done_fn(struct machine *machine, enum areg_error error, struct slice queue);

/** Add the queues to the written keys of a transaction that has jobs. After an error, `*made` is NULL. */
enum areg_error pushes_create(struct machine *machine, struct pushes **made) MUST_USE;
/**
 * After each txn_op_fetch(): give the queues their new values, and store all that these refer to. AREG_ESTALE: fetch
 * again.
 */
void pushes_prepare(struct machine *machine, struct pushes *pushes, pushes_done_fn *done);
/** Around each txn_op_fetch(): it gets only a part of the call's time, if a job could go to another partition. */
void pushes_begin_fetch(struct machine *machine, struct pushes *pushes);
void pushes_end_fetch(struct machine *machine, struct pushes *pushes);
/** After a certain failure: whether the commit shall go on with other keys. pushes_abandon() must come first. */
bool pushes_need_routes(struct machine *machine, struct pushes *pushes, enum areg_error error);
/** Choose the keys for the jobs anew. After an error, only pushes_destroy() may follow. */
enum areg_error pushes_route(struct machine *machine, struct pushes *pushes) MUST_USE;
/** A key that the jobs go to; lent until pushes_route(). */
struct slice pushes_first_key(const struct pushes *pushes);
/** The commit has failed for certain: delete the registers of large jobs. `done` gets `error`; the detail stays. */
void pushes_abandon(struct machine *machine, struct pushes *pushes, enum areg_error error, pushes_done_fn *done);
/** Allowed at any time, and for NULL. */
void pushes_destroy(struct pushes *pushes);

#endif
