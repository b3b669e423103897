/*
 * The queue in which the replica tells the mender what may need a repair. One thread adds and publishes, and one other
 * thread takes, without locks. All zero is an empty queue.
 */
#ifndef SERVER_REPLICA_SUSPECTS_H
#define SERVER_REPLICA_SUSPECTS_H

#include "core/base/buffer.h"
#include "core/cluster/code.h"
#include "core/limits.h"

#include <stdatomic.h>

struct suspect {
    uint32_t slot; /* of the configuration; 0: any, because the queue has overflowed */
    /* Counted; has a new mark, new hollow handoffs, or a corrupt record. Empty: the host has missed a write. */
    struct slice key;
    struct voters hollow;   /* the positions of these handoffs */
    bool is_early_handoff;  /* without a key: it has stored a handoff for a member that is slow or down */
    uint64_t dropped_slots; /* after an overflow: suspect_slot_bit() of each key that was dropped */
};

static inline uint64_t suspect_slot_bit(uint32_t slot)
{
    return UINT64_C(1) << slot % 64;
}

struct suspects {
    struct suspect items[SUSPECT_COUNT_MAX]; /* a ring */
    uint32_t added_end;                      /* these three are the adding thread's */
    bool has_dropped;
    uint64_t dropped_slots;
    _Atomic uint64_t published_slots;
    _Atomic uint32_t first;
    _Atomic uint32_t published_end;
    atomic_bool has_overflowed;
};

void suspects_fini(struct suspects *suspects);

/** The key is copied. */
void suspects_add(struct suspects *suspects, struct suspect suspect);
/** Let the other thread see what was added, once the store shows it, too. */
void suspects_publish(struct suspects *suspects);

/** Any thread. */
bool suspects_are_waiting(const struct suspects *suspects);
/** The caller takes the key's reference. */
bool suspects_take(struct suspects *suspects, struct suspect *suspect);

#endif
