/*
 * The values that the handle has just read or written. A conditional write on one of them is a direct put
 * (docs/internals/protocol.md, "Direct puts").
 *
 * Such a write sends its value at once, so after a timeout its outcome is unknown. A value is remembered only while
 * that is unlikely: for a few round trips after replies that have shown it, without a rival, on hosts with room.
 */
#ifndef CLIENT_ENGINE_BASES_H
#define CLIENT_ENGINE_BASES_H

#include <stdint.h>

struct client;
struct operation;

enum { BASE_COUNT_MAX = 256 };

/** A ring, in the order of arrival. All zero, it is empty. */
struct bases {
    struct base *at[BASE_COUNT_MAX]; /* NULL: it was used */
    uint32_t first;
    uint32_t end;
};

/** Call it when a step of the operation has ended, before its ask is closed. */
void bases_note_step(const struct client *client, struct operation *operation);
/** The operation has found a complete value, or none. Remember that, if a direct put may follow and there is memory. */
void bases_remember(struct client *client, const struct operation *operation, uint64_t now_ns);
/** If the write can be a direct put, make the remembered value its found one. Each value is given out once. */
bool bases_recall(struct client *client, struct operation *operation, uint64_t now_ns);
void bases_fini(struct bases *bases);

#endif
