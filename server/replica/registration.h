/*
 * What a host stores of its registrations (docs/internals/protocol.md, "Who may answer"); server/tasks/registration.c
 * asks for them. A directory is *refused* once it has learnt that its host had another one. It then serves no
 * configuration of the cluster file, also if no member of that configuration remembers the other directory.
 */
#ifndef SERVER_REPLICA_REGISTRATION_H
#define SERVER_REPLICA_REGISTRATION_H

#include "server/replica/config_snapshot.h"

/** The note for the writer that the host may serve a configuration. */
static inline struct request registration_acceptance(const struct config_entry *config)
{
    return (struct request){.kind = MESSAGE_REGISTERED, .shard = config->shard, .config = config->id};
}

/** The note that the directory is refused. `config` is any configuration of the host that is not retired. */
static inline struct request registration_refusal(const struct config_entry *config)
{
    struct request note = registration_acceptance(config);
    note.registration.incarnation = UINT64_MAX;
    return note;
}

static inline bool registration_is_refusal(const struct request *note)
{
    return note->registration.incarnation != 0;
}

/** Call it when the directory joins c0 of a shard as its only member, and the cluster has other hosts. */
enum areg_error registration_require_alone(struct store_txn *txn) MUST_USE;
enum areg_error registration_refuse(struct store_txn *txn) MUST_USE;
/** `aregd --accept-data` overrules a refusal, so that the directory serves what it has served before. */
enum areg_error registration_is_refused(struct store_txn *txn, bool *is_refused) MUST_USE;

/** A membership in a configuration that names no incarnation of the host. */
struct unnamed_seat {
    uint32_t slot;
    unsigned member_index;
    unsigned member_count;
};

/** Whether the host must not serve there. */
enum areg_error registration_is_missing(struct store_txn *txn, struct unnamed_seat seat, bool *is_missing) MUST_USE;

#endif
