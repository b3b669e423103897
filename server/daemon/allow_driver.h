/*
 * Puts the allow-list of a host with a key (server/replica/allow_sync.h) into effect, in the gate and in the host's
 * keyring, and logs its changes. It is a part of the heartbeat's driver, whose lock protects it.
 */
#ifndef SERVER_DAEMON_ALLOW_DRIVER_H
#define SERVER_DAEMON_ALLOW_DRIVER_H

#include "net/server/gate.h"
#include "server/daemon/credentials.h"
#include "server/daemon/host.h"

enum logged_closing { LOGGED_NOTHING, LOGGED_OPEN, LOGGED_CLOSED };

struct allow_driver {
    struct host *host;
    struct gate *gate;
    struct allow_sync *sync;
    struct public_key key;        /* the host's own */
    struct allow_list *published; /* the list that the gate's was made from; NULL: none */
    const char *key_problem;      /* as last logged; NULL: none */
    bool is_waiting;              /* the wait for a majority is logged, but not its end */
    bool is_unstored;             /* the same for a list that cannot be stored */
    enum logged_closing logged_closing;
    struct log_limit limit;
};

/** The arguments must outlive it. */
void allow_driver_init(struct allow_driver *driver, struct host *host, struct gate *gate);
/** Also allowed for a zeroed one. */
void allow_driver_fini(struct allow_driver *driver);
/** After each heartbeat_tick(). The gate is given a confirmed list before `host->is_confirmed` turns true. */
void allow_driver_follow(struct allow_driver *driver, uint64_t now_ns);
void allow_driver_log_obstacle(struct allow_driver *driver, const struct contact *contact);
void allow_driver_reload(struct allow_driver *driver, const struct credentials *credentials);

struct allow_status {
    struct public_key key;
    bool is_closed;
    bool is_confirmed;
    uint8_t digest[DIGEST_BYTES]; /* of the list in effect */
};
void allow_driver_status(const struct allow_driver *driver, struct allow_status *status);

#endif
