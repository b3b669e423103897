/*
 * Faults beyond the fault model (docs/internals/simulator.md, "Disasters"): too many lost hosts, hosts that start from
 * copies of different times, and damage on too many members. A run has one disaster, which may combine these.
 *
 * admin.c recovers from it, and losses.c has the checks.
 */
#ifndef SIM_DISASTER_DISASTER_H
#define SIM_DISASTER_DISASTER_H

#include "client/engine/client.h"
#include "sim/sim.h"

struct op_request;
struct sim;

/** Registers that the simulator does not track (untracked.h), and what their owner does during a disaster. */
struct disaster_subject {
    void (*work)(struct disaster_subject *subject);         /* between the copies of two hosts */
    void (*prepare)(struct disaster_subject *subject);      /* after all copies, if any, and before the strike */
    void (*replace_lost)(struct disaster_subject *subject); /* when `status` says so */
};

/** Sets of hosts are bitmaps. */
struct disaster {
    struct disaster_subject *subject;      /* or NULL */
    bool has_begun;                        /* copies may have been made; only temporary faults occur from now on */
    uint64_t resting_keys;                 /* clients no longer write these: bitmap of the key's index modulo 64 */
    uint64_t off;                          /* hosts that stay down, with or without their disks */
    uint64_t cut_off;                      /* hosts that run, and that only clients reach */
    uint32_t accepted_slots[SIM_HOST_MAX]; /* the last slot that each host had at --accept-data; 0: none */
    uint32_t forced_count; /* configurations up to the one that the last forced rescue has finalized; 0: none */
};

/** A host in such a set. Runs with more hosts have no disaster. */
static inline uint64_t disaster_bit(uint32_t host_index)
{
    return host_index < SIM_DISASTER_HOST_MAX ? UINT64_C(1) << host_index : 0;
}

/** Whether the nemesis may inject a fault of this class now. */
bool disaster_allows(const struct sim *sim, enum fault fault);
/** Turn a write of a resting register into a read. */
void disaster_shape(const struct sim *sim, struct op_request *request);
bool disaster_is_named(const struct sim *sim, const struct rescue *rescue, uint32_t host_index);

/** The end of the sequence as some hosts store it. */
struct sim_view {
    uint32_t current;
    uint32_t pending; /* CONFIG_NONE: there is none */
};
/** `hosts` is a bitmap. */
struct sim_view disaster_view_of(const struct sim *sim, uint64_t hosts);

/** These three call the subject, if the run has one. */
void disaster_let_work(struct sim *sim);
void disaster_prepare(struct sim *sim);
void disaster_replace_lost(struct sim *sim);

/** Run until a reconfiguration has reached this step, or has ended; at most for some seconds. */
void disaster_await_step(struct sim *sim, uint32_t change_index, enum reconfigure_step step);
/** Let some time pass under load, and strike, often in the middle of a change. */
void disaster_strike(struct sim *sim);
/** End all other faults. */
void disaster_calm(struct sim *sim);
/** The hosts that the admin cannot reach, and takes for lost. */
uint64_t disaster_absent(const struct sim *sim);
/** An absent host that still has its disk comes back. */
void disaster_return(struct sim *sim, uint32_t host_index);
/** Cut a link in both directions (`change` is 1), or mend it (-1). */
void disaster_cut_link(struct sim *sim, uint32_t client_index, uint32_t host_index, int change);
/** Stop a host for good. */
void disaster_switch_off(struct sim *sim, uint32_t host_index);

/** Damage all fragments of any key on one member. False: it has none. */
bool disaster_rot(struct sim *sim, uint32_t host_index, uint32_t number, struct slice key);
/** Damage all fragments of a register on one member, or its record. False: the host has no such data. */
bool disaster_damage_fragments(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index);
bool disaster_corrupt_record(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index);
/** aregd --accept-data, for a host that is down. */
void disaster_accept(struct sim *sim, uint32_t host_index);
/** Whether the host has this configuration from before --accept-data. */
bool disaster_is_accepted(const struct sim *sim, uint32_t host_index, uint32_t number);
/** Stop these hosts, and start them from their copies. */
void disaster_restore(struct sim *sim, uint64_t hosts, uint64_t accepted);

#endif
