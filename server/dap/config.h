/*
 * The answering half of the messages about configurations: how a host handles them inside a store transaction [ARES,
 * read-config, put-config]. The asking half is client/dap/config.h.
 *
 * For each configuration that it is a member of, a host stores a link. The link is empty at first, then holds the
 * pending successor, and finally a later finalized configuration, which retires this one. For each shard, the host also
 * stores the latest finalized configuration, member or not. A link only goes forward (I2), a pending successor is never
 * replaced by another one (I1), and an acceptor never accepts below its promise (I9). All of this is durable before the
 * reply is sent.
 *
 * Every function fills in the reply's status, its `next`, and its body if the status is OK. Slices of the reply are
 * lent until the transaction's next change. Errors come from the store, and produce no reply.
 */
#ifndef SERVER_DAP_CONFIG_H
#define SERVER_DAP_CONFIG_H

#include "core/cluster/shard_table.h"
#include "server/dap/answer.h"

/** The side effects of an answer. */
struct config_effect {
    bool is_news;    /* JOIN: a membership is to be recorded; FINALIZE: a later configuration is finalized */
    bool is_refused; /* the request would have given a configuration a second successor (I1) */
};

/* ---------------------------------------------------------------- as a member of a configuration */

/**
 * Fill in the configuration's `next`. If the status becomes RETIRED, the reply is complete, and the functions below
 * must not be called.
 */
enum areg_error config_answer_next(const struct seat *seat, struct reply *reply) MUST_USE;

/** READ_CONFIG, after config_answer_next(). */
enum areg_error config_answer_read(const struct seat *seat, struct reply *reply) MUST_USE;

/** WRITE_CONFIG [put-config]. */
enum areg_error config_answer_write(const struct seat *seat, const struct request *request, struct reply *reply,
                                    struct config_effect *effect) MUST_USE;

/** Single-decree Paxos for the successor. Once a successor is stored, nothing is granted, and `next` shows it. These
 * and JOIN answer OLD_MAP to a proposer whose map is older than one that the host has seen. */
enum areg_error config_answer_prepare(const struct seat *seat, const struct request *request,
                                      struct reply *reply) MUST_USE;
enum areg_error config_answer_accept(const struct seat *seat, const struct request *request,
                                     struct reply *reply) MUST_USE;

/**
 * REGISTER: accept only one incarnation of each member: the one in the descriptor, or, in a genesis configuration, the
 * first to register. `own_incarnation` is that of this host.
 */
enum areg_error config_answer_register(const struct seat *seat, uint64_t own_incarnation, const struct request *request,
                                       struct reply *reply) MUST_USE;

/** The configuration is older than `final`, which is finalized: record that it is retired (I10: from then on its data
 * may be deleted). */
enum areg_error config_retire(const struct seat *seat, struct slice final) MUST_USE;

/* ---------------------------------------------------------------- as a host */

/** The latest finalized configuration of a shard that this host knows; LINK_NONE: none. */
enum areg_error config_final_get(struct store_txn *txn, uint32_t shard, struct link *final) MUST_USE;
/** The descriptor must not be lent by this transaction. An empty one deletes the record. */
enum areg_error config_final_put(struct store_txn *txn, uint32_t shard, struct slice descriptor) MUST_USE;

/** In the store, the names of a shard's host-wide values are a prefix and the shard's number. */
#define CONFIG_FINAL_PREFIX "final."
/** Add each shard that has a value with this prefix. */
enum areg_error config_list_shards(struct store_txn *txn, const char *prefix, struct shard_table *shards) MUST_USE;

/** HINT. */
enum areg_error config_answer_hint(struct store_txn *txn, uint32_t shard, struct reply *reply) MUST_USE;
/** Answer UNKNOWN_CONFIG to a request about a configuration that the host is not a member of. */
enum areg_error config_answer_unknown(struct store_txn *txn, uint32_t shard, struct reply *reply) MUST_USE;

/** The identity of the host that is asked to join. */
struct joiner {
    struct config_id cluster;
    struct host_id host;
    uint64_t incarnation;
};
/**
 * JOIN: check whether the host can be a member of this configuration. It must support the code, and be listed under its
 * present incarnation, which proves that it has lost none of the configuration's data. If `is_news` is set, the caller
 * records the membership in `*joined`.
 */
enum areg_error config_validate_join(struct store_txn *txn, const struct joiner *joiner, const struct request *request,
                                     struct reply *reply, struct config *joined, struct config_effect *effect) MUST_USE;
/** JOIN_LATE. `*is_missing`: the configuration names the joiner, which has neither stored it nor a later final one. */
enum areg_error config_validate_late_join(struct store_txn *txn, const struct joiner *joiner,
                                          const struct request *note, struct config *joined, bool *is_missing) MUST_USE;

/**
 * FINALIZE: record the configuration, decoded into `*final`, if it is later than the stored one. If `is_news` is set,
 * the caller retires its older memberships of the shard with config_retire().
 */
enum areg_error config_answer_finalize(struct store_txn *txn, struct config_id cluster, const struct request *request,
                                       struct reply *reply, struct config *final,
                                       struct config_effect *effect) MUST_USE;

#endif
