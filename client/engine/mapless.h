/* The poll that shows that the cluster has no map. Only for the engine's own files. */
#ifndef CLIENT_ENGINE_MAPLESS_H
#define CLIENT_ENGINE_MAPLESS_H

#include "client/engine/client.h"

/** The question whether the cluster has no map, to the last configuration of one shard. */
struct map_poll {
    uint64_t id; /* of its requests; 0: none runs */
    uint64_t begun_ns;
    uint64_t asked_ns;
    unsigned pool_index;    /* in the cluster file: the shard is the first of this pool */
    unsigned stalled_count; /* polls in a row that have found no quorum */
    struct config_id config;
    struct voters due;
    struct voters blank; /* members whose HELLO has shown no serial number */
    struct voters voted; /* those of them that serve the configuration */
    bool has_proof;      /* an earlier poll has found no map, */
    uint64_t proved_ns;  /* and began at this time */
};

/** Begin a poll, or repeat its requests. Call it every HINT_NS_AGAIN while the answer is needed. Returns its shard. */
uint32_t mapless_ask(struct client *client, uint64_t now_ns);
/** Whether a poll has shown that no founding was complete at this time. */
bool mapless_is_proved(const struct client *client, uint64_t since_ns);
bool mapless_next_send(struct client *client, uint64_t now_ns, struct client_send *send);
/** Returns whether the poll has ended. */
bool mapless_note_reply(struct client *client, unsigned peer_index, const struct reply *reply, uint64_t now_ns);

#endif
