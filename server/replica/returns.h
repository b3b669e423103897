/*
 * How often other hosts have answered again after a silence. Writes to the shards that they share with this host may
 * have been missed meanwhile. Hosts are counted by the hash of their id, so a return may stand for another host, too.
 */
#ifndef SERVER_REPLICA_RETURNS_H
#define SERVER_REPLICA_RETURNS_H

#include "core/cluster/config.h"
#include "core/register/key.h"

#include <string.h>

enum { RETURN_BUCKET_COUNT = HOST_COUNT_MAX };

struct returns {
    uint32_t counts[RETURN_BUCKET_COUNT];
};

static inline unsigned return_bucket(const struct host_id *id)
{
    return (unsigned)(key_hash(slice_borrow(id->text, strlen(id->text))) % RETURN_BUCKET_COUNT);
}

static inline bool returns_equal(const struct returns *a, const struct returns *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

#endif
