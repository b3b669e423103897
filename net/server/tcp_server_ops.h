/* What the two kinds of net/server/tcp_server.h share, and what each must implement. */
#ifndef NET_SERVER_TCP_SERVER_OPS_H
#define NET_SERVER_TCP_SERVER_OPS_H

#include "net/server/tcp_server.h"

#include <pthread.h>

/** The first field of each kind's struct. */
struct tcp_server {
    const struct tcp_server_ops *ops;
    int wake_fd;          /* an eventfd */
    pthread_mutex_t lock; /* held while the server is borrowed */
    bool is_asleep;       /* under the lock */
    char address[ADDRESS_BYTES_MAX + 1];
    struct net_counters counters;
    const struct caller *caller; /* of the last packet */
    const struct grant *grant;
    uint64_t sealed_bytes;
};

struct tcp_server_ops {
    size_t struct_bytes;
    /** Set up the rest of the zeroed struct. Takes `listen_fd`, and close() follows, also after an error. */
    bool (*open)(struct tcp_server *server, int listen_fd, const struct gate_options *options);
    void (*close)(struct tcp_server *server, uint32_t linger_ms);
    bool (*receive)(struct tcp_server *server, struct peer_id *from, struct packet *packet);
    /** Takes the packet. The limit of the peer's queue is checked already. */
    bool (*send)(struct tcp_server *server, const struct peer_id *to, struct packet *packet, struct ledger *ledger);
    uint64_t (*queued_bytes)(const struct tcp_server *server, const struct peer_id *peer, const struct ledger *ledger);
    /** Whether there is input that would not end a wait. */
    bool (*has_input)(struct tcp_server *server);
    /** Blocks only between two calls of tcp_server_set_asleep(). True: `wake_fd` is readable. */
    bool (*wait)(struct tcp_server *server, int wait_ms);
};

/** While the thread is asleep, another may borrow the server. Waking up waits until it is given back. */
void tcp_server_set_asleep(struct tcp_server *server, bool is_asleep);

extern const struct tcp_server_ops ZMQ_SERVER_OPS;
extern const struct tcp_server_ops GATE_OPS;

#endif
