/* A set of the client's peers, by their indexes. */
#ifndef CLIENT_ENGINE_PEER_SET_H
#define CLIENT_ENGINE_PEER_SET_H

#include "core/limits.h"

#include <stdint.h>

enum { CLIENT_PEER_COUNT_MAX = 2 * HOST_COUNT_MAX };

struct peer_set {
    uint64_t words[CLIENT_PEER_COUNT_MAX / 64];
};

static inline bool peer_set_has(const struct peer_set *set, unsigned peer_index)
{
    return set->words[peer_index / 64] >> peer_index % 64 & 1;
}

static inline void peer_set_add(struct peer_set *set, unsigned peer_index)
{
    set->words[peer_index / 64] |= UINT64_C(1) << peer_index % 64;
}

static inline void peer_set_remove(struct peer_set *set, unsigned peer_index)
{
    set->words[peer_index / 64] &= ~(UINT64_C(1) << peer_index % 64);
}

#endif
