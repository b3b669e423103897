/*
 * A transaction as the application holds it. Until its commit, the new values in `state` are in the clear; the values
 * that were read are stored bytes.
 */
#ifndef CLIENT_CALL_COORDINATION_TRANSACTION_STATE_H
#define CLIENT_CALL_COORDINATION_TRANSACTION_STATE_H

#include "client/call/machine.h"
#include "client/txn/txn.h"

#include <stdio.h>

/** A job that the commit pushes. */
struct txn_job {
    struct slice queue; /* counted */
    struct slice data;  /* counted, unless empty */
    uint32_t delay_ms;
    bool makes_long;
    struct job_route route;
};

struct areg_txn {
    atomic_uint reference_count;
    struct areg_client *client; /* for the blocking functions; or NULL */
    struct txn *state;
    struct txn_job *jobs; /* in the order of their pushes */
    unsigned job_count;
    struct slice reply;      /* counted, in its stored form; empty: none was set */
    uint64_t deadline_ns;    /* of the AREG_CALL_TRANSACT that owns it; 0: the application commits it */
    uint32_t timeout_ms;     /* of the same call */
    struct hold_use hold;    /* of the same call, for the reads of this try */
    bool is_busy;            /* a call uses it */
    bool has_ended;          /* its commit has begun, or its try is over */
    enum areg_error failure; /* AREG_ESTALE: a condition has failed; AREG_ECANCELED: a read was canceled */
    enum areg_error error;   /* the one that `detail` explains */
    char detail[256];
};

/** Store the text for areg_txn_detail(); returns `error`. */
static inline enum areg_error transaction_detail(struct areg_txn *txn, enum areg_error error, const char *detail)
{
    snprintf(txn->detail, sizeof txn->detail, "%s", detail);
    txn->error = error;
    return error;
}

/*
 * areg_txn_put() and its like. The public names belong to libareg alone: areg-lab contains this code for its simulator,
 * and would otherwise run it on the transactions of a library of another release.
 */
enum areg_error transaction_put(struct areg_txn *txn, const void *key, size_t key_bytes, const void *data,
                                size_t data_bytes, uint64_t ttl_ms) MUST_USE;
enum areg_error transaction_del(struct areg_txn *txn, const void *key, size_t key_bytes) MUST_USE;
enum areg_error transaction_push(struct areg_txn *txn, struct slice key, struct slice data,
                                 const struct areg_push_options *options) MUST_USE;
enum areg_error transaction_set_reply(struct areg_txn *txn, const void *data, size_t data_bytes) MUST_USE;
struct areg_txn *transaction_ref(struct areg_txn *txn);
void transaction_unref(struct areg_txn *txn);

/** AREG_OK if the transaction can go on; otherwise an error with a detail. */
enum areg_error transaction_check(struct areg_txn *txn) MUST_USE;
/** The reply as the application has set it; lent. */
struct slice transaction_reply(const struct areg_txn *txn);
/** The counted value of an entry of an AREG_CALL_TXN_GET; lent like that entry. */
struct slice transact_value(const struct machine *machine, size_t index);

/* For pushes.c. The first two apply the handle's encryption, if any, to a counted value, or set the call's detail. */
enum areg_error transact_seal(struct machine *machine, struct slice key, struct slice plain,
                              struct slice *stored) MUST_USE;
enum areg_error transact_reveal(struct machine *machine, struct slice key, struct slice stored,
                                struct slice *plain) MUST_USE;
/** The jobs of the commit that runs. */
struct pushes *transact_pushes(const struct machine *machine);

#endif
