/* What a client has seen of the floors of a pool (core/cluster/floor.h). */
#ifndef CLIENT_ENGINE_FLOOR_H
#define CLIENT_ENGINE_FLOOR_H

#include "client/engine/client.h"

struct known_floor {
    bool is_transactional; /* any shard */
    uint64_t z;            /* the highest floor */
};

/** Asks no host, so it is as recent as the last operation in each shard. */
struct known_floor client_known_floor(const struct client *client, const struct pool *pool);

#endif
