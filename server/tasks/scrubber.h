/*
 * The scrubber of a host reads all its fragments at a limited rate, and marks the damaged ones for the mender
 * (docs/internals/repair.md). Its position is on the host's disk, so a restart does not make it begin again.
 *
 * It is a pure state machine. While the host may serve, its driver calls scrubber_step() at scrubber_wake_ns(), and
 * hands the requests of scrubber_next_note() to the host's writer, in their order.
 */
#ifndef SERVER_TASKS_SCRUBBER_H
#define SERVER_TASKS_SCRUBBER_H

#include "server/store/store.h"

struct scrubber;

struct scrub_pace {
    uint64_t every_s;     /* from the beginning of one scrub to the next; 0: only on request */
    uint64_t bytes_per_s; /* not 0 */
};
enum { SCRUB_REGISTERS_PER_S = 2000 };

/** Of the running scrub, or else of the last one. */
struct scrub_figures {
    bool is_running;
    uint64_t began_s; /* since 1970; 0: never */
    uint64_t ended_s; /* the last whole one; 0: none */
    uint64_t register_count;
    uint64_t bytes;
    uint64_t damaged_count; /* fragments and records */
};

/** Reads its progress (a read transaction). NULL if out of memory. */
struct scrubber *scrubber_create(struct scrub_pace pace, struct store_txn *txn);
/** NULL is allowed. */
void scrubber_destroy(struct scrubber *scrubber);
void scrubber_set_pace(struct scrubber *scrubber, struct scrub_pace pace);
/** Begin a scrub now, also if one is running. */
void scrubber_ask(struct scrubber *scrubber);

/**
 * Read a bounded amount (a read transaction). `wall_s` is the time since 1970, and `put_count` the replica's counter.
 * Returns true when a scrub has ended, and its marks are stored.
 */
bool scrubber_step(struct scrubber *scrubber, struct store_txn *txn, uint64_t now_ns, uint64_t wall_s,
                   uint64_t put_count);
/** The next MESSAGE_MARK or MESSAGE_SCRUBBED. Its slices are lent until the next step. */
bool scrubber_next_note(struct scrubber *scrubber, struct request *note);
uint64_t scrubber_wake_ns(const struct scrubber *scrubber);
struct scrub_figures scrubber_figures(const struct scrubber *scrubber);

#endif
