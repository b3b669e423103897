/*
 * The client's memory of the hosts that were late for its writes with an `ec` code (docs/internals/protocol.md, "Slow
 * members"). It only decides when handoffs are sent, so no guarantee depends on it.
 */
#ifndef CLIENT_ENGINE_LATENESS_H
#define CLIENT_ENGINE_LATENESS_H

#include <stdint.h>

struct client;
struct operation;
struct reply;

/** One peer's record. All zero: it has never been late. */
struct lateness {
    uint32_t history;         /* one bit for each judged write, the newest in bit 0; set: the peer was late */
    unsigned probation_count; /* timely writes that it needs to count as prompt again */
    unsigned unsure_count;    /* writes in a row whose reply may have waited for the application */
    uint64_t judged_ns;       /* when the last judged write ended */
    uint64_t owed_ns;         /* since when it has acknowledged no put-data, though writes have sent it some; or 0 */
    bool is_crowded;          /* as its last acknowledgement has said */
    /* That write, if it ended before the peer had replied or was late. */
    uint64_t open_op; /* 0: none */
    uint32_t open_phase;
    uint64_t open_late_ns;
};

/** After an ask has begun: if it is a put-data with handoffs, tell it which members are lagging, or to be patient. */
void lateness_advise(const struct client *client, struct operation *operation);
/** Whether a write in this configuration would send handoffs in its first round, or is likely to need them. */
bool lateness_expects_handoffs(struct client *client, const struct operation *operation, uint64_t now_ns);
/** After an ask has handled an event: if that has completed a write with handoffs, judge its members. */
void lateness_note_put(struct client *client, const struct operation *operation, uint64_t now_ns);
/** Any reply of the peer, also to an operation that has ended. */
void lateness_note_reply(struct lateness *lateness, const struct reply *reply, uint64_t now_ns);

#endif
