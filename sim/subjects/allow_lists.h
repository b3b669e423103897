/*
 * Allow-lists in runs that have both roles and heartbeats: an admin removes other admins, these try to come back, and
 * the hosts' lists are checked (docs/internals/protocol.md, "Invariants"). The lists do not decide whom hosts serve.
 */
#ifndef SIM_SUBJECTS_ALLOW_LISTS_H
#define SIM_SUBJECTS_ALLOW_LISTS_H

#include "core/cluster/allow.h"
#include "core/cluster/map.h"
#include "sim/sim.h"

struct sim;

enum { REMOVAL_COUNT_MAX = 32 };

/** The removal of one admin. */
struct removal {
    struct host_set stored;               /* the hosts whose reply has shown it */
    bool is_stored;                       /* there is one */
    uint32_t finalized_count;             /* configurations of all shards, when it was done */
    uint64_t incarnations;                /* the sum over all hosts, when it began: it changes when a disk is lost */
    uint64_t done_local_ns[SIM_HOST_MAX]; /* by each host's clock */
};

struct sim_allow_lists {
    struct allow_list *file; /* of every host; NULL: hosts have no keys */
    unsigned act_count;
    unsigned first_host; /* of the present burst of requests */
    unsigned done_count; /* of the removals; the next one is under way */
    struct removal removals[REMOVAL_COUNT_MAX];
};

/** Call it after the hosts are initialized, and before they start. The other functions do nothing without keys. */
void allow_lists_init(struct sim *sim);
/** What a connection to this host proves. */
struct proof allow_lists_proof(const struct sim *sim, uint32_t host_index);
/** The admin sends the removal that is under way to a running host, and counts the reply. */
void allow_lists_remove(struct sim *sim, uint32_t host_index);
/** The admin whose removal was done last asks a running host to list it again. */
void allow_lists_come_back(struct sim *sim, uint32_t host_index);
/** One of these two, at random. */
void allow_lists_act(struct sim *sim);
/** After each turn of a host's heartbeat. */
void allow_lists_watch(struct sim *sim, uint32_t host_index);
/** After the faults: the members agree on the list. */
void allow_lists_await(struct sim *sim);

#endif
