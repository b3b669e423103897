/*
 * The table of calls: one row for each kind in areg.h. Code asks the row, and never compares kinds by their order.
 */
#ifndef CLIENT_CALL_KINDS_H
#define CLIENT_CALL_KINDS_H

#include "core/base/buffer.h"
#include "core/cluster/pool_kind.h"

#include <areg.h>

struct edit;
struct machine;
struct machine_outcome;

/** What kinds of call with the same state share. Every function may be NULL. */
struct call_family {
    enum pool_kind pool; /* the least kind of pool that all its operations need */
    bool has_slots;      /* it runs up to MACHINE_SLOT_COUNT operations at once */
    /** Copy what the request points to. An error refuses the call, and has a detail. */
    enum areg_error (*init)(struct machine *machine, const struct areg_call_request *request);
    /** The steps that come before the `begin` of the kind. It calls that function. */
    void (*prepare)(struct machine *machine);
    /** One try of the compare-and-set loop (coordination/update.c). */
    enum areg_error (*edit)(struct edit *edit);
    /** For CALL_COMBINES (combine.h): add the call's change to a value that is not written yet, or set no `next`. */
    void (*combine)(struct edit *edit);
    /** That write has ended with AREG_OK or AREG_EMAYBE. Unless the call ends, it waits for its turn again. */
    void (*take_combined)(struct machine *machine, const struct machine_outcome *outcome);
    /** The call was canceled. */
    void (*cancel)(struct machine *machine);
    void (*fini)(struct machine *machine);
    /** Assert the invariants of the family's state. */
    void (*check_state)(const struct machine *machine);
};

/** What an edit does with the lease of a lock, a job or a key. */
enum lease_action { LEASE_NONE, LEASE_OBTAIN, LEASE_RENEW, LEASE_END, LEASE_UNDO };

enum call_trait {
    CALL_TAKES_BASE = 1 << 0,
    CALL_TAKES_TTL = 1 << 1,
    CALL_WAITS = 1 << 2,       /* for up to `wait_ms` */
    CALL_KEEPS = 1 << 3,       /* it renews its lease until it is canceled */
    CALL_LOOKS = 1 << 4,       /* an edit that seldom or never writes, so it begins without a turn */
    CALL_SHARES_LINK = 1 << 5, /* it runs many reads at once, and its timeout is for each of them */
    CALL_STREAMS = 1 << 6,     /* its operations go on while it is paused */
    CALL_IN_PARTS = 1 << 7,    /* it is about one upload in parts */
    CALL_COMBINES = 1 << 8,    /* several of them can be one write */
};

/** What is wrong with a request. */
struct call_fault {
    enum areg_error error; /* AREG_OK: nothing */
    const char *detail;    /* static */
};

struct call_kind {
    const char *name;
    const struct call_family *family;
    /** Without this function, the family's `init` checks the request. */
    struct call_fault (*check)(const struct areg_call_request *request);
    /** Sets the first step. */
    void (*begin)(struct machine *machine);
    enum lease_action lease;
    unsigned traits;
};

/** Never NULL: the row of an unknown kind refuses every request. */
const struct call_kind *call_kind_of(enum areg_call_kind kind);

static inline bool call_has(enum areg_call_kind kind, enum call_trait trait)
{
    return call_kind_of(kind)->traits & trait;
}

static inline bool call_is_stream(enum areg_call_kind kind)
{
    return call_has(kind, CALL_STREAMS);
}

/** The request of a push, without its data. */
struct areg_call_request call_push_request(struct slice key, const struct areg_push_options *options);
/** Whether such a call lists keys. */
bool call_is_listing(enum areg_call_kind kind);
/**
 * Whether such a call is part of a transaction. It may ask for the cluster. A driver fills the paused `result.txn` with
 * areg_txn_put() and its like, which are pure, and with other calls.
 */
bool call_is_txn(enum areg_call_kind kind);
/** Whether such a call is about objects. Its operations carry stored bytes. */
bool call_is_object(enum areg_call_kind kind);

#endif
