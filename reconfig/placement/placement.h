/*
 * Placement: chooses the members of each shard and their order, so that every host gets its fair share.
 *
 * It starts from the existing placement, if any, and changes as little as possible. The shards' configurations record
 * the result, so it need not be computable by a hash, which would balance worse: with 37 slots a host, weighted hashing
 * alone makes loads differ by a sixth. (Ceph corrects that with a table of exceptions.) The result depends only on ids,
 * racks, machines, weights and the previous placement. It is independent of the order of the hosts and, with integer
 * arithmetic throughout, of the processor.
 *
 * A slot is one position of one shard.
 *   - A remaining member keeps its position, because its fragment is valid only there [plan.h].
 *   - The members of a shard are in different racks; with too few racks, as few as possible share one.
 *   - As far as that allows, the same holds for machines.
 *   - As far as both allow, each host is less than two slots away from its share by weight.
 *   - Each host has its share of the first positions, from which reads fetch [client/dap/treas.c].
 *   - A host shares its shards with pseudo-random partners, so that many hosts help to rebuild it.
 */
#ifndef RECONFIG_PLACEMENT_PLACEMENT_H
#define RECONFIG_PLACEMENT_PLACEMENT_H

#include "core/cluster/config.h"

enum {
    /* Above the limits of a real cluster, because the lab models larger ones. */
    PLACEMENT_HOST_COUNT_MAX = 4096,
    PLACEMENT_SHARD_COUNT_MAX = 1 << 16,
    PLACEMENT_WEIGHT_MAX = 1 << 20, /* as GiB: up to 1 PiB */
    PLACEMENT_NOBODY = UINT16_MAX,
};

struct placement_host {
    struct host_id id;
    char rack[HOST_ID_BYTES_MAX + 1]; /* "": its machine counts as a rack of its own */
    uint16_t machine;                 /* the same number for hosts of one machine; 0: it has a machine to itself */
    uint32_t weight;                  /* capacity, in any unit; 0: the host gets no slots */
    bool is_down;                     /* it gets no new slot, unless no other host can take it */
};

struct placement_rules {
    uint32_t shard_count;
    unsigned member_count; /* of each shard */
    unsigned busy_count;   /* k: this many leading positions also serve the fragments for reads */
    uint32_t salt;         /* differs between pools, so that small ones do not all choose the same hosts */
};

/**
 * Fill all vacant slots, and move others where weights, racks or machines require it. Unless racks or machines prevent
 * it, no more slots move than are needed to give every host its share.
 *
 * @members  The member at position p of shard s is hosts[members[s * member_count + p]]. PLACEMENT_NOBODY, or any
 *           other index out of range, marks a vacant slot.
 *
 * Returns   AREG_EINVAL (fewer than member_count hosts with a weight, a duplicate id, a number above its limit) or
 *           AREG_ENOMEM; `members` is unchanged then.
 */
enum areg_error placement_settle(const struct placement_host *hosts, unsigned host_count,
                                 const struct placement_rules *rules, uint16_t *members) MUST_USE;

#endif
