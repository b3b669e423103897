/*
 * Runs with machines (docs/internals/simulator.md, "Machines and disks"). Hosts share machines and racks, their
 * hardware fails for long times, and they run the automatic rebuild.
 *
 *   machines.c  the layout of the cluster, and the phases of such a run
 *   hardware.c  the faults
 *   monitors.c  the hosts' rounds of the automatic rebuild
 *   rebuilds.c  its checks
 */
#ifndef SIM_MACHINES_MACHINES_H
#define SIM_MACHINES_MACHINES_H

#include "core/cluster/domains.h"
#include "sim/machines/monitors.h"
#include "sim/sim.h"

struct sim;

/* An audit tries all sets of machines. */
enum { MACHINE_COUNT_MAX = 6 };

/** A host's place, and the faults that it has now. */
struct sim_hardware {
    uint32_t machine;
    uint32_t rack;      /* from 1; 0: the cluster has no racks */
    unsigned off_count; /* the outages that keep it down */
    bool is_hung;       /* no commit ends, and the host cannot start */
    bool holds_commit;  /* one is waiting for that reason */
    uint64_t slow_ns;   /* added to each commit */
    bool has_lost_files;
    bool is_blank; /* its disk is lost, and its next start finds an empty directory */
    struct sim_monitor *monitor;

    /* For rebuilds.c. */
    uint64_t trouble_begin_ns;
    uint64_t trouble_end_ns;      /* the last time at which it did not serve; 0: it always has */
    uint64_t removed_incarnation; /* the map's, when hosts removed it; 0: they have not, or it was added since */
    uint64_t filled_ns;           /* the last time at which it did not run with an empty directory */
};

/** A fault of the hardware that has not ended. */
struct breakdown {
    bool is_active;
    enum hardware_fault fault;
    struct host_set hosts;
};

enum { BREAKDOWN_COUNT_MAX = 3 };

struct sim_machines {
    uint32_t count;
    uint32_t rack_count;
    bool has_monitors;
    uint64_t no_outage_ns; /* the last time at which monitors could have taken the missing hosts for no outage */
    uint32_t faults;       /* bits of enum hardware_fault; 0: no more strike */
    uint64_t pace_ns;
    unsigned breakdown_count; /* at most so many at once */
    struct breakdown breakdowns[BREAKDOWN_COUNT_MAX];
};

/* ---------------------------------------------------------------- machines.c */

/** Choose what such a run needs, as far as the options leave it open. */
struct sim_options machines_shape(struct sim_options options);
/** Give each host its machine and rack. */
void machines_lay_out(struct sim *sim);
/** "": it has none. */
void machines_name_rack(const struct sim *sim, uint32_t host_index, char rack[HOST_ID_BYTES_MAX + 1]);
/** The hosts that share the host's machine or rack. Without racks, the machine counts as one. */
struct host_set machines_domain(const struct sim *sim, enum domain_kind kind, uint32_t host_index);
/** The phase with faults, and the time in which the cluster must heal by itself. */
void machines_run_under_faults(struct sim *sim);

/* ---------------------------------------------------------------- hardware.c */

void hardware_begin(struct sim *sim);
/** An EVENT_HARDWARE. */
void hardware_act(struct sim *sim, uint32_t action, uint32_t whom);
/** Hosts are about to move slots, so a fault would meet a change. */
void hardware_aim(struct sim *sim);
/** End the faults, except some that all shards tolerate. */
void hardware_calm_down(struct sim *sim);
/** End the others. */
void hardware_mend(struct sim *sim);
/** A commit is due. True: it hangs. */
bool hardware_holds_commit(struct sim *sim, uint32_t host_index);
void hardware_note_crash(struct sim *sim, uint32_t host_index);
/** Start a host that is down, unless its hardware prevents that. */
void hardware_start(struct sim *sim, uint32_t host_index);

/* ---------------------------------------------------------------- rebuilds.c */

/** Note which hosts do not serve. Call it each second, and after each fault. */
void rebuilds_watch_hosts(struct sim *sim);
/** A monitor begins to write this edit. */
void rebuilds_watch_edit(struct sim *sim, const struct map *base, const struct map *edited);
/** A map has taken effect. */
void rebuilds_watch_map(struct sim *sim, const struct map *before, const struct map *map);
/** Check that each acknowledged value is on the hosts that have not left the map. */
void rebuilds_check_copies(struct sim *sim);
/** Without faults and commands: check that the cluster heals, or that `status` names a true obstacle. */
void rebuilds_await(struct sim *sim);

#endif
