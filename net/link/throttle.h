/*
 * Slows down the large values of a client process while they delay its small operations.
 *
 * The window keeps the queue of one connection short. That is not enough where pieces use up something else that small
 * operations need: the cores, or the network interface that all connections share. So the links of a process share a
 * throttle. It compares the latency of small operations with their latency without pieces, and puts as large a gap
 * between pieces as keeps them fast. Without small operations, or while they are fast, it does nothing.
 */
#ifndef NET_LINK_THROTTLE_H
#define NET_LINK_THROTTLE_H

#include <stdint.h>

/** Operations on values up to this size are small. */
enum { THROTTLE_SMALL_BYTES = 4 << 10 };

/** With pieces of 64 KiB, the widest gap leaves large values about 50 MB/s. */
#define THROTTLE_GAP_NS_MAX UINT64_C(1280000)

enum throttle_kind { THROTTLE_READ, THROTTLE_WRITE, THROTTLE_KIND_COUNT };

/** All zeroes at first. */
struct throttle {
    uint64_t usual_ns[THROTTLE_KIND_COUNT];    /* about the 97th percentile of the latency without pieces; 0: unknown */
    unsigned first_count[THROTTLE_KIND_COUNT]; /* counts the first few samples of it */
    uint64_t gap_ns;
    uint64_t small_ns;   /* when the last small operation ended; 0: none has */
    uint64_t piece_ns;   /* when the last piece was sent or received; 0: none was */
    bool has_met_piece;  /* since the last renewal, a piece has passed during a small operation */
    uint64_t overlap_ns; /* when a small and a large operation last ran together; 0: never */
    uint64_t renewed_ns; /* the last throttle_renew() */
    uint64_t until_ns;   /* the throttle is on before this time */
    uint64_t free_ns;    /* the first slot that no link has reserved */
};

/* ---------------------------------------------------------------- for the driver */

/** A small operation that began at `begin_ns` has succeeded. True: the driver calls throttle_renew() next. */
bool throttle_note_small(struct throttle *throttle, enum throttle_kind kind, uint64_t begin_ns, uint64_t now_ns);
/** From when an operation needs full speed to meet its deadline: after a quarter of its time. */
uint64_t throttle_hurry_ns(uint64_t begin_ns, uint64_t deadline_ns);
/** Keep the throttle on for a short time. `hurry_ns` is the earliest throttle_hurry_ns() of all running operations, or
 * UINT64_MAX if none runs. */
void throttle_renew(struct throttle *throttle, uint64_t now_ns, uint64_t hurry_ns);
/** Turn the throttle off at `end_ns` at the latest, until it is renewed. */
void throttle_end_by(struct throttle *throttle, uint64_t end_ns);

/* ---------------------------------------------------------------- for links; with NULL, all answers are false */

void throttle_note_piece(struct throttle *throttle, uint64_t now_ns);
bool throttle_is_on(const struct throttle *throttle, uint64_t now_ns);
/** Whether the process has had no small operation for a second. */
bool throttle_allows_bulk(const struct throttle *throttle, uint64_t now_ns);
/** While it is on: reserve the next slot for a piece, and return its time. */
uint64_t throttle_reserve(struct throttle *throttle, uint64_t now_ns);

#endif
