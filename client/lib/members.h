/*
 * Finds the hosts that the cluster has now: those of its map. Without one, they are the members of each shard's latest
 * finalized configuration, and of its pending successor. One reply is enough to go on to a later configuration, so this
 * needs no quorum.
 */
#ifndef CLIENT_LIB_MEMBERS_H
#define CLIENT_LIB_MEMBERS_H

#include "client/lib/handle.h"

struct found_host {
    struct host_id id;
    char address[ADDRESS_BYTES_MAX + 1];
    bool is_member;
    bool is_spare; /* it is in the cluster file, but in none of its pools */
};

/** The hosts of the map. Without one, every host that was met on the way, once for each of its addresses. */
struct found_hosts {
    unsigned count;
    struct found_host *at;
};

/**
 * Fill zeroed `hosts`; call found_hosts_fini() in any case. If `until_ns` or areg_interrupt() ends the search, the
 * result is that of the replies so far. Errors as direct_run().
 */
enum areg_error members_find(struct areg_client *client, const struct cluster *cluster, uint64_t until_ns,
                             struct found_hosts *hosts) MUST_USE;
void found_hosts_fini(struct found_hosts *hosts);

#endif
