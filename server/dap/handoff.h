/* Stores the handoffs that come with a put-data (docs/internals/protocol.md, "Handoffs"). */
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
                            struct reply *reply, const struct answer_effect *effect) MUST_USE;

#endif
