/* Stores the handoffs of a put-data, an adoption or a repair (docs/internals/protocol.md, "Handoffs"). */
#ifndef SERVER_DAP_HANDOFF_H
#define SERVER_DAP_HANDOFF_H

#include "server/dap/answer.h"

/** The payload of a put-data, cut into its fragments. They are borrowed from it. */
struct put_fragments {
    struct slice own;                        /* empty if the request lacks it */
    struct slice handoffs[MEMBER_COUNT_MAX]; /* by position; only those of the request are set */
    uint32_t checksums[MEMBER_COUNT_MAX];    /* the same */
};

/** False if the handoffs are not valid for this member. The caller checks the member's own fragment. */
bool handoff_cut(const struct seat *seat, const struct request *put, struct put_fragments *fragments);
/**
 * After the member's own fragment is stored: add the handoffs to its entry, and set `reply->handoffs`. If the request
 * lacks that fragment, the status may become FULL, or INVALID because the entry is not there.
 */
enum areg_error handoff_put(const struct seat *seat, const struct request *put, const struct put_fragments *fragments,
                            struct reply *reply, struct answer_effect *effect) MUST_USE;

/** The positions of an entry whose handoffs are hollow. */
struct voters handoff_hollow_of(const struct stored_register *held, const struct stored_entry *stored);
/** Whether one hollow handoff of this entry can be filled now. */
bool handoff_can_fill(struct store_txn *txn, const struct stored_register *held, const struct stored_entry *stored);
/** Store the fragment of a MEND in place of a hollow or damaged handoff. Without room, nothing changes. */
enum areg_error handoff_mend(const struct seat *seat, const struct request *note, struct stored_register *held,
                             struct answer_effect *effect) MUST_USE;
/**
 * In a change: give the entry one row of the predecessor's register. `row` has the fragment as its payload, and
 * the place to share, if there is one. Without room on the disk, nothing changes. Adds the entry's
 * positions to `*kept`.
 */
enum areg_error handoff_adopt(const struct seat *seat, struct slice key, const struct stored_entry *row,
                              struct voters *kept, struct answer_effect *effect) MUST_USE;

#endif
