/*
 * How many writes to begin together, so that all end within their timeout although they share a link.
 *
 * Writes go in rounds. The first round is small, and the duration of each one sets the size of the next. The caller
 * lets a round end before it begins the next one. A zeroed struct is ready.
 */
#ifndef CORE_BASE_PACE_H
#define CORE_BASE_PACE_H

#include <stddef.h>
#include <stdint.h>

struct pace {
    uint64_t bytes_max; /* of a round; 0: none has ended yet */
    uint64_t least_ns;  /* how long a small round takes */
    uint64_t bytes;     /* of this round, */
    uint64_t count;     /* and its writes */
};

/** What a write counts for, with its messages. */
uint64_t pace_bytes_of(size_t key_bytes, size_t value_bytes);
/** An empty round has room for any write. */
bool pace_has_room(const struct pace *pace, uint64_t bytes);
void pace_add(struct pace *pace, uint64_t bytes);
/** All writes of the round have ended, `took_ns` after the first one began. */
void pace_end_round(struct pace *pace, uint64_t took_ns, uint32_t timeout_ms);

#endif
