/*
 * Runs with roles: the grants of processes, SETTLE at hosts, and what keys and attackers add to the faults.
 */
#ifndef SIM_SUBJECTS_ACCESS_H
#define SIM_SUBJECTS_ACCESS_H

#include "client/engine/client.h"
#include "sim/sim.h"

struct sim_caller;
struct op_request;
struct sim;
struct sim_op;

/** The access of one process. Zeroed in a run without roles. */
struct sim_access {
    struct grant grant;
    uint64_t refused_until_ns; /* all hosts refuse its connections */
    bool was_refused;
    bool is_misled[SIM_HOST_MAX];    /* by host: its address leads to another host, */
    uint8_t misled_to[SIM_HOST_MAX]; /* which is this one */
};

/** Choose the grants. Client 0 may always write all registers. */
void access_init(struct sim *sim);
bool access_allows(const struct sim *sim, uint32_t client_index, enum client_op_kind kind, uint32_t key_index);
/** The prefix of the client's listings; lent. */
struct slice access_prefix(const struct sim *sim, uint32_t client_index);
/** Change a random operation so that the client's grant allows it, most of the time. Sometimes inject a fault, too. */
void access_shape(struct sim *sim, uint32_t client_index, struct op_request *request);

/** Send a request that no engine has made. It is about the last finalized configuration, or a forged successor. */
void access_forge(struct sim *sim, uint32_t client_index, uint32_t host_index, enum message_kind kind);
/** The same for a put that deletes the map. */
void access_forge_map(struct sim *sim, uint32_t client_index, uint32_t host_index);
/** Reconnect the process to the address of one host, which leads to another host until the connection breaks. */
void access_mislead(struct sim *sim, uint32_t client_index, uint32_t host_index, uint32_t other_index);
/** The handshake of a new connection. False: it was refused, and will be tried again. */
bool access_connect(struct sim *sim, uint32_t client_index, uint32_t host_index, unsigned peer_index);
/** Send a request to the address of a host. */
void access_ask(struct sim *sim, uint32_t client_index, uint32_t host_index, struct request *request);
/** The host whose address a reply from `host_index` seems to come from; UINT32_MAX: its connection is gone. */
uint32_t access_sender(const struct sim *sim, uint32_t client_index, uint32_t host_index, struct reply *reply);

/** Whether the client's key is limited to some pools or prefixes. */
bool access_is_limited(const struct sim *sim, uint32_t client_index);
/** Deny a request, or pass a SETTLE to the tasks. False: the request is for the replica. */
bool access_intercept(struct sim *sim, const struct sim_caller *from, const struct request *request);
/** Send a task's reply to a SETTLE. */
void access_send_settled(struct sim *sim, uint32_t host_index, uint64_t token, const struct reply *reply);
/** Check a task's read like one of a client. */
void access_watch_read(struct sim *sim, const struct client_done *done);
/** Check the outcome of an operation against the grant. */
void access_watch_outcome(struct sim *sim, const struct sim_op *op);

#endif
