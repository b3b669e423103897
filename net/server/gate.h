/*
 * The socket of a host that has a key. It serves sealed connections, and open ones while the cluster is not closed, all
 * on one port. net/server/tcp_server.h opens it, and moves the packets.
 *
 * ZeroMQ is not used here: it buffers whatever a stranger sends, and cannot close a single connection. Strangers meet
 * only the door (net/server/door.h), which has a thread of its own.
 *
 * The functions belong to the server's thread, unless they say otherwise.
 */
#ifndef NET_SERVER_GATE_H
#define NET_SERVER_GATE_H

#include "core/cluster/allow.h"
#include "core/cluster/config.h"
#include "net/crypto/key_file.h"

struct gate;
struct tcp_server;

/** The gate of a server that was opened with gate_options; any thread. */
struct gate *gate_of(struct tcp_server *server);

/** Room for a numeric IP address, without a port. */
enum { CALLER_ADDRESS_BYTES = 46 };

/** The other end of a connection. */
struct caller {
    char address[CALLER_ADDRESS_BYTES];
    bool has_key; /* it has proved `key` */
    struct public_key key;
    char name[HOST_ID_BYTES_MAX + 1]; /* of the key in the allow-list; "": none */
};

/** Why a connection was refused or closed. */
enum refusal {
    REFUSAL_UNLISTED,
    REFUSAL_REMOVED,
    REFUSAL_OPEN,      /* no key, and the cluster is closed */
    REFUSAL_HANDSHAKE, /* malformed, forged or replayed */
    REFUSAL_FORGED,    /* a sealed packet was changed, invented or replayed */
    REFUSAL_COUNT,
};
/** Runs on the server's thread or on the door's, possibly on both at once. */
typedef void refusal_fn(enum refusal refusal, const struct caller *caller, void *arg);

struct gate_options {
    struct host_id host;
    const struct key_pair *own; /* copied */
    struct allow_list *list;    /* referenced; not confirmed yet */
    refusal_fn *refused;
    void *arg;
};

/**
 * Judge all connections by this list from now on; any thread. A connection whose key was removed or has another grant
 * is closed, and so are open ones if the list is closed. The others are sent the hosts' keys.
 *
 * @is_confirmed  False: the list may be out of date. Only listed admins and hosts get in; other connections are closed
 *                without a verdict, so to them the host is down.
 */
void gate_set_list(struct gate *gate, struct allow_list *list, bool is_confirmed);
/** Prove another key on new connections; any thread. */
void gate_set_key(struct gate *gate, const struct key_pair *own);

enum { GATE_LISTENER_COUNT_MAX = 8 };
/**
 * Accept connections from one more socket, which it takes, also after an error. Only for the thread that has opened the
 * server. False: out of memory.
 */
bool gate_add_listener(struct gate *gate, int listen_fd) MUST_USE;

/** An address that has made open connections. */
struct open_caller {
    char address[CALLER_ADDRESS_BYTES];
    unsigned connection_count; /* at present */
    uint64_t idle_ms;          /* since its last connection ended; 0 while it has one */
};

struct gate_figures {
    unsigned sealed_count; /* connections at present */
    unsigned open_count;
    unsigned handshake_count;
    unsigned open_caller_count;
    struct open_caller open_callers[OPEN_CALLER_COUNT_MAX]; /* those with connections, then the latest others */
};
void gate_figures(const struct gate *gate, struct gate_figures *figures);

#endif
