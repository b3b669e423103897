/*
 * The lookout checks about once a minute for the latest configuration of each shard that the host stores. A host may
 * have missed a finalization, for example while it was down. Once it has caught up, it can delete retired data and
 * redirect clients.
 *
 * The lookout also detects that the host has lost its disk: the host is then a member under another incarnation. A host
 * with an empty store checks every shard.
 *
 * It is part of the worker (worker.h), which submits its operations and passes on its results.
 */
#ifndef SERVER_TASKS_LOOKOUT_H
#define SERVER_TASKS_LOOKOUT_H

#include "client/engine/client.h"
#include "server/store/store.h"

/* How often a shard is looked at. */
#define LOOKOUT_NS UINT64_C(60000000000)

struct lookout_item {
    uint32_t shard;
    uint32_t known_index; /* of the latest finalized configuration that the host knows; only with `knows` */
    bool knows;
    bool is_looking;
    uint64_t due_ns;
    uint64_t id;        /* of the operation, while it is looking */
    struct slice found; /* a later finalized configuration to report to the host, counted; empty: none */
    bool is_refused;    /* the latest configuration names another incarnation of the host */
    bool has_refusal;   /* `refused` is still to be reported */
    struct config refused;
};

struct lookout {
    unsigned item_count;
    unsigned item_room;
    struct lookout_item *items; /* ascending by shard */
    bool is_blank;              /* the host has no configuration at all */
};

void lookout_fini(struct lookout *lookout);
/** Load the host's configurations (a read transaction). Fails with errors of the store, or AREG_ENOMEM. */
enum areg_error lookout_load(struct lookout *lookout, struct store_txn *txn) MUST_USE;
/** Submit the operations that are due, with `context`. Returns when the next one is due. */
uint64_t lookout_step(struct lookout *lookout, struct client *client, uint64_t now_ns, void *context);
/** Another operation of the worker has found a finalized configuration, `current` (canonical encoding): treat it like
 * one that the lookout has found. */
void lookout_hear(struct lookout *lookout, const struct registration *self, struct slice current);
/** Take the outcome of an operation. False: it was not one of the lookout's. */
bool lookout_done(struct lookout *lookout, const struct registration *self, const struct client_done *done);
/** The next configuration that names another incarnation of this host; reported once for each shard. */
bool lookout_next_refusal(struct lookout *lookout, struct config *config);
/** The next FINALIZE request for the host itself. The caller takes the descriptor's reference. */
bool lookout_next_note(struct lookout *lookout, struct request *note);

#endif
