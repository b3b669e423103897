/*
 * Decides which shards a rescue changes, and refuses one that cannot work or would lose data without consent.
 *
 * A rescue goes on without a quorum, so it can drop acknowledged writes, and a host that is only down looks like a lost
 * one. For example, rs:5,3 has lost the disks of s4 and s5, and s3 is rebooting. A rescue with only s1 and s2 would
 * find two fragments of each value, where three are needed. So "rescue s4=s4 s5=s5" is refused while s3 is down.
 *
 * A shard is chosen if it has a named member, or if the flags concern it: --force a restored shard, --on-lost one with
 * lost values. A rescue without names also chooses the pending changes. Each chosen shard then passes these checks:
 *
 *     does a member survive? ------------ no --> with a map and consent, create it anew; otherwise pass it over
 *              | yes
 *     does each member serve,
 *     or is it named? ------------------- no --> refused: bring the host back, or name it
 *              | yes
 *     do the survivors have all
 *     acknowledged writes? -------------- no --> refused, unless --force
 *              | yes
 *           rescued
 *
 * One refusal stops the whole command. The map's own shard is never passed over: without consent, it is a refusal.
 */
#ifndef RECONFIG_RUN_RECOVERY_RESCUE_CHECKS_H
#define RECONFIG_RUN_RECOVERY_RESCUE_CHECKS_H

#include "core/cluster/rescue.h"
#include "reconfig/health/view.h"
#include "reconfig/plan/change.h"
#include "reconfig/run/admin.h"

/** What a rescue does in one shard. */
struct treatment {
    bool is_chosen;
    bool has_named;  /* only such shards get a new code */
    bool must_renew; /* it gets a new configuration, even if no host is left to replace */
    bool uses_force;
    struct rescue rescue;
};

struct rescue_checks {
    const struct admin *admin;
    const struct cluster_view *view; /* after hosts_take_facts() */
    const struct change *change;     /* by rescue_parse() */
    bool may_force;
    enum on_lost on_lost;
    struct treatment *treatments; /* one for each shard, zeroed */
    unsigned hopeless_count;      /* shards that were passed over with a warning, because no rescue can help them */
    uint32_t recreated_count;
    uint32_t recreated[MAP_SHARD_COUNT_MAX + 1]; /* shards without a survivor, which are to be created anew */
};

/** Fill in the treatments. Nothing has been changed if this fails. */
enum exit_code rescue_checks_run(struct rescue_checks *checks) MUST_USE;

#endif
