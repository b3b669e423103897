/* What a client remembers of the hosts' data directories; see directories.c. */
#ifndef CLIENT_ENGINE_DIRECTORIES_H
#define CLIENT_ENGINE_DIRECTORIES_H

#include "client/engine/client.h"

struct operation;

/** The incarnations that the client has met of one host of the cluster file. 0: none. */
struct known_directories {
    uint64_t first;   /* it has voted in a c0 of the cluster file, as part of a quorum */
    uint64_t named;   /* the last one that a later configuration has named */
    uint64_t foreign; /* it has voted in such a c0 in place of these, so it belongs to a new cluster */
};

enum probe_state {
    PROBE_OPEN,     /* no reply has come */
    PROBE_ANSWERED, /* the directory has not voted in c0, but may still register */
    PROBE_NEEDLESS, /* it never will */
};

/** The directory behind a peer's last connection. Zeroed: the host has not greeted yet. */
struct peer_directory {
    struct host_id host;
    uint64_t incarnation;
    struct known_directories *known; /* NULL: the host is not in the cluster file, or the client lacks that file */
    bool has_voted;                  /* in a c0 of the cluster file */
    /* A question in c0 that a quorum has answered, and whose reply from this peer is still to come; 0: none. */
    uint64_t late_op;
    uint32_t late_phase;
    enum probe_state probe;
    uint64_t probe_op; /* 0: none was sent */
    uint64_t probed_ns;
    bool has_dropped; /* replies, while the probe was open */
};

enum directory_verdict {
    DIRECTORY_TAKE,
    DIRECTORY_DROP,
    DIRECTORY_ASK_AGAIN, /* drop it, and repeat the requests whose replies were dropped before */
};

/** Call when the client has learned the cluster file. */
void directories_take_cluster(struct client *client);
/** Judge each reply before anything else uses it. `operation` is the one that it is for, or NULL. */
enum directory_verdict directories_judge(struct client *client, unsigned peer_index, const struct operation *operation,
                                         const struct reply *reply);
/** Whether the client may take configurations and maps from this peer. */
bool directories_trust(const struct client *client, unsigned peer_index);
/** The next probe. It must leave before other requests, so that its reply comes before theirs. */
bool directories_next_send(struct client *client, uint64_t now_ns, struct client_send *send);
/** If hosts of a new cluster may be why the operation has found no quorum, write its detail. */
void directories_describe(const struct client *client, struct operation *operation);

static inline bool directory_is_foreign(const struct peer_directory *directory)
{
    return directory->known && directory->known->foreign == directory->incarnation;
}

#endif
