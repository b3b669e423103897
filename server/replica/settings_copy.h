/* The host's copy of the cluster's settings (docs/internals/map.md, "Settings"). map_sync.h spreads it. */
#ifndef SERVER_REPLICA_SETTINGS_COPY_H
#define SERVER_REPLICA_SETTINGS_COPY_H

#include "core/cluster/cluster_settings.h"
#include "server/replica/replica.h"

/** Its name among the store's host-wide values. */
#define SETTINGS_COPY_NAME "settings"

struct settings_copy {
    atomic_uint_least64_t serial; /* of the committed copy; 0: there is none */
    uint64_t written_serial;      /* the same, in the open transaction */
};

/** A copy that cannot be decoded counts as none, so the host fetches another. AREG_ENOMEM, and errors of the store. */
enum areg_error settings_copy_get(struct store_txn *txn, struct cluster_settings *settings) MUST_USE;

enum areg_error settings_copy_load(struct settings_copy *copy, struct store_txn *txn) MUST_USE;
enum areg_error settings_copy_answer_read(struct store_txn *txn, struct reply *reply) MUST_USE;
enum areg_error settings_copy_answer_write(struct replica *replica, struct store_txn *txn,
                                           const struct request *request, struct reply *reply) MUST_USE;
void settings_copy_settle(struct settings_copy *copy, bool is_committed);

#endif
