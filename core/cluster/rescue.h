/*
 * A rescue changes a configuration that has lost more members than its code tolerates (docs/internals/protocol.md,
 * "Rescue").
 */
#ifndef CORE_CLUSTER_RESCUE_H
#define CORE_CLUSTER_RESCUE_H

#include "core/base/digest.h"
#include "core/cluster/config.h"

/* The reasons of the configurations that a rescue makes. Only a rescue should complete these. */
#define RESCUE_REASON "rescue"
#define RESCUE_REASON_FORCED "rescue --force"
bool config_is_of_rescue(const struct config *config);

/** What a worker writes in place of a lost value. The numbers are those in the encoding. */
enum on_lost {
    ON_LOST_KEEP = 0,   /* nothing: the change stays pending */
    ON_LOST_DELETE = 1, /* a tombstone */
    ON_LOST_OLDER = 2,  /* the newest value with k fragments; without one, nothing */
};

/** What the admin asks for. */
struct rescue {
    unsigned host_count; /* may be 0 */
    struct host_id hosts[2 * MEMBER_COUNT_MAX];
    bool may_force;  /* if too few members survive, go on although acknowledged writes may be lost */
    bool must_force; /* use the rules of force in any case, as after a restore */
    enum on_lost on_lost;
};

/** What the workers of one transfer are told. It is the payload of TRANSFER, and is stored with their jobs. */
struct rescue_order {
    uint64_t attempt;   /* random; with a new one, workers try lost registers again at once */
    struct voters gone; /* members of the source that are not waited for */
    bool is_forced;     /* take the newest value with k fragments */
    enum on_lost on_lost;
    /* If the source is a pending configuration that has lost its quorum: its predecessor, which is read, too. */
    struct slice earlier; /* borrowed; empty: none */
    struct voters earlier_gone;
};

enum { RESCUE_ORDER_BYTES_MAX = 8 + 4 + 1 + 1 + 4 + 2 + CONFIG_ENCODED_BYTES_MAX + DIGEST_BYTES };

/* A forced rescue adds this to `z`: more than was ever counted. */
#define RESCUE_LEAP_Z (UINT64_C(1) << 32)
/* A write that may have missed the last tag adds this. That tag may stem from a rescue, or from an import, which also
 * adds the export's age in microseconds: this covers two years. */
#define BLIND_LEAP_Z (UINT64_C(1) << 46)

/** Returns the encoding, which ends with its own digest, in `room`. */
struct slice rescue_order_encode(const struct rescue_order *order, uint8_t room[RESCUE_ORDER_BYTES_MAX]);
/** `order->earlier` borrows from `encoded`. False: it is malformed or damaged. */
bool rescue_order_decode(struct slice encoded, struct rescue_order *order) MUST_USE;

/** Whether these survivors can decide a successor, have seen every complete write, and can decode a value. */
bool rescue_is_safe(struct code code, struct voters survivors);
/** The members of a configuration that the admin has named. */
struct voters rescue_named(const struct rescue *rescue, const struct config *config);

#endif
