/*
 * The answering half of a transfer: how a member of the new configuration handles transfer messages inside a store
 * transaction [ARES, update-config]. The host's task (server/tasks/transfer.c) moves the registers; this file stores
 * its job and progress.
 *
 * Errors come from the store, and produce no reply. The rules of config.h apply.
 */
#ifndef SERVER_DAP_TRANSFER_H
#define SERVER_DAP_TRANSFER_H

#include "server/dap/answer.h"

#define TRANSFER_PARTS_ALL UINT32_MAX

/** TRANSFER: assign parts to the worker, set its rate limit, and report its progress. `*is_news`: the job changed. */
enum areg_error transfer_answer(const struct seat *seat, const struct request *request, struct reply *reply,
                                bool *is_news) MUST_USE;
/**
 * TRANSFERRED: record the worker's progress. `*is_news` is false if the report does not match the job and is ignored.
 */
enum areg_error transfer_note(const struct seat *seat, const struct transferred *note, bool *is_news) MUST_USE;
/** Mark all parts as moved, because this configuration or a later one is finalized. */
enum areg_error transfer_end(const struct seat *seat, bool *is_news) MUST_USE;

/** The side effects of an adoption. */
struct adopt_effect {
    struct answer_effect put;
    unsigned damaged_count; /* fragments found with a wrong checksum */
    struct tag damaged;     /* the entry of these; zero: none */
    uint32_t damaged_slot;  /* its configuration */
};
/**
 * ADOPT: take this entry's fragment from the previous configuration, if it is intact there and identical in both: the
 * same k and position, or a whole copy. `parent` is the seat there; NULL: the host was not a member. A fragment that is
 * already here and intact counts as adopted. A decided configuration takes the fragment of the same version, under the
 * request's tag and lineage, with the checks of a put. A large fragment is shared, and an inline one is copied.
 * The entry's handoffs come along.
 */
enum areg_error transfer_adopt(const struct seat *seat, const struct seat *parent, const struct request *request,
                               struct reply *reply, struct adopt_effect *effect) MUST_USE;
/**
 * Give a stored entry the intact handoffs that its version has in the previous configuration. Adds the positions that
 * it then has to `*kept`.
 */
enum areg_error transfer_keep_handoffs(const struct seat *seat, const struct seat *parent, struct slice key,
                                       const struct entry *entry, struct voters *kept,
                                       struct adopt_effect *effect) MUST_USE;

#endif
