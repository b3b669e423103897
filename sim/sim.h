/*
 * The simulator runs the engines of aregd and libareg with a virtual network, disks and clocks, in one thread, from one
 * 64-bit seed. Messages are encoded by net/wire/. The same options give the same run, event by event.
 *
 * A run has two phases. The first tests safety: clients read and write while faults are injected. The second tests
 * liveness: all faults end, though as many hosts as the code tolerates may stay down. Running operations must then end
 * within a bounded virtual time, and every register must be readable and writable. The invariants of
 * docs/internals/simulator.md are checked throughout, and the history at the end.
 */
#ifndef SIM_SIM_H
#define SIM_SIM_H

#include "core/message.h"
#include "core/plant.h"
#include "sim/history/history.h"

#include <stdio.h>

/* ---------------------------------------------------------------- faults */

enum fault {
    FAULT_DELAY,     /* delays vary, by link and by message */
    FAULT_LOSS,      /* messages are lost */
    FAULT_DUP,       /* messages arrive twice */
    FAULT_REORDER,   /* messages of one link overtake each other */
    FAULT_CORRUPT,   /* a bit of a message flips */
    FAULT_PARTITION, /* links are cut, in one or both directions */
    FAULT_CLOG,      /* a link, a client or a host is slow for a long time */
    FAULT_CRASH,     /* hosts die, and come back later */
    FAULT_RESTART,   /* hosts die, and come back at once */
    FAULT_PAUSE,     /* processes are suspended, then continue with their old timers */
    FAULT_CLIENT,    /* clients die in the middle of operations */
    FAULT_CLOCK,     /* clocks run at different speeds, and jump */
    FAULT_DISK,      /* commits are slow; a failing one stops the host */
    FAULT_FULL,      /* disks are full for a while */
    FAULT_ROT,       /* bits of stored fragments flip */
    FAULT_LOST,      /* a host loses its disk and goes down */
    FAULT_RECONFIG,  /* the members or the code change; scheduled like a fault */
    FAULT_RESTORE,   /* hosts start from old copies of their disks; only then do they run the fence */
    FAULT_COUNT,
};
#define FAULTS_ALL ((UINT32_C(1) << FAULT_COUNT) - 1)

/** The name used by --nemesis, such as "crash". */
const char *fault_name(enum fault fault);

/* These can make a sound host look down, or change the time that a host measures. */
#define FAULTS_DECEPTIVE                                                                                               \
    (1u << FAULT_LOSS | 1u << FAULT_CORRUPT | 1u << FAULT_PARTITION | 1u << FAULT_CLOG | 1u << FAULT_CRASH |           \
     1u << FAULT_RESTART | 1u << FAULT_PAUSE | 1u << FAULT_CLOCK | 1u << FAULT_DISK | 1u << FAULT_RESTORE)

/** The further faults of a run with machines. */
enum hardware_fault {
    HARDWARE_HOST,    /* a host is down */
    HARDWARE_MACHINE, /* all hosts of a machine are */
    HARDWARE_RACK,
    HARDWARE_HUNG, /* a disk ends no commit */
    HARDWARE_SLOW,
    HARDWARE_FULL,
    HARDWARE_DEAD,    /* a disk is lost, and a new one comes much later */
    HARDWARE_EMPTIED, /* the same, but soon */
    HARDWARE_DELETED, /* a running host loses its files */
    HARDWARE_FAULT_COUNT,
};

const char *hardware_fault_name(enum hardware_fault fault);

/* ---------------------------------------------------------------- a run */

enum {
    SIM_HOST_MAX = HOST_COUNT_MAX,
    SIM_DISASTER_HOST_MAX = 64, /* also of scenarios and studies */
    SIM_SPARE_MAX = 4,          /* if the seed chooses their number */
    SIM_POOL_MAX = 8,
    SIM_CLIENT_MAX = 256,
    SIM_RECONFIGURER_MAX = 8,
    SIM_KEY_MAX = 1024,
    SIM_DEPTH_MAX = 64,
    SIM_OP_MAX = 100 * 1000 * 1000,
};

enum sim_pool {
    SIM_POOL_PLAIN,
    SIM_POOL_DECIDED,  /* from genesis */
    SIM_POOL_SWITCHED, /* plain at first, until a change makes it decided; needs FAULT_RECONFIG */
    /* The seed chooses one of the above. */
    SIM_POOL_NOT_PLAIN,
    SIM_POOL_ANY,
};

enum sim_roles {
    SIM_ROLES_OFF,
    SIM_ROLES_ON,  /* connections are sealed, and most clients are readers or writers */
    SIM_ROLES_ANY, /* the seed chooses */
};

enum sim_repairs {
    SIM_REPAIRS_OFF,
    SIM_REPAIRS_ON,  /* hosts scrub and repair their fragments */
    SIM_REPAIRS_ANY, /* the seed chooses */
};

enum sim_restores {
    SIM_RESTORES_OFF,
    SIM_RESTORES_ON,  /* a random choice of faults includes FAULT_RESTORE */
    SIM_RESTORES_ANY, /* the seed chooses */
};

enum sim_call_use {
    SIM_CALLS_OFF,
    SIM_CALLS_ON,  /* clients also run calls (sim/subjects/calls.h) once the pool is decided, unless the run has a
                      disaster */
    SIM_CALLS_ANY, /* the seed chooses */
};

enum sim_shards {
    SIM_SHARDS_GIVEN, /* `shard_count` and `pool_count` are 1 unless they are set */
    SIM_SHARDS_MANY,  /* the seed chooses those that are not set */
    SIM_SHARDS_ANY,   /* the seed chooses one of the above */
};

enum sim_map_use {
    SIM_MAP_OFF,
    SIM_MAP_ON,  /* admins found and edit the map, and the hosts rebalance; brings FAULT_RECONFIG and repairs */
    SIM_MAP_ANY, /* the seed chooses */
};

/** The calls of a run with an object pool. Such a run has a map, and no other operations until its end. */
enum sim_objects {
    SIM_OBJECTS_OFF,
    SIM_OBJECTS_STREAMS,  /* mostly writers and collectors, on one or two names */
    SIM_OBJECTS_PARTS,    /* the same for uploads in parts */
    SIM_OBJECTS_LISTINGS, /* mostly small objects, deletes and listings */
    SIM_OBJECTS_ALL,
    SIM_OBJECTS_UPDATES, /* updates of metadata, deletes that depend on it, and streams that release their pieces */
    SIM_OBJECTS_ANY,     /* the seed chooses */
};

/** Numbers that are zero are chosen from the seed. */
struct sim_options {
    uint64_t seed;
    enum sim_pool pool;
    bool is_transactional; /* pools that are not plain are transactional, or become so by a further switch */
    bool has_ttls;         /* in these, clients also use keys that expire (sim/subjects/expiry.h) */
    enum sim_roles roles;
    enum sim_repairs repairs;
    enum sim_restores restores;
    enum sim_call_use calls;
    enum sim_call_use watchers;     /* some clients watch keys (sim/subjects/watching.h), in any pool */
    enum sim_call_use transactions; /* with `has_ttls`, clients run transactions (sim/subjects/transactions.h) */
    enum sim_call_use late_reads;   /* with FAULT_DISK, hosts answer half of the reads late (sim/reads.h) */
    bool has_early_holds;           /* half of the calls ask for holds before they have lost a try */
    bool has_sessions;              /* clients have caches, and chains of sessions use them (sim/subjects/sessions.h) */
    bool has_disaster;     /* one fault beyond the fault model, and an admin who recovers from it; one shard, no map */
    bool has_map_disaster; /* the same for a run with a map, at its end */
    bool has_instants;     /* consistent exports: beside transactions (sim/subjects/instants.h), or as the backups */
    bool has_backups;      /* exports and imports in place of all other operations (sim/subjects/backups.h) */
    bool has_tolerance;    /* the tolerance that `status` reports is checked (sim/disaster/tolerance.h) */
    bool has_machines;     /* hosts share machines, whose hardware fails, and rebuild (sim/machines/machines.h) */
    uint32_t hardware_faults; /* with `has_machines`: bits of enum hardware_fault */
    enum sim_map_use map;
    enum sim_objects objects;
    enum sim_shards shards;
    unsigned pool_count;  /* in genesis */
    unsigned shard_count; /* of the first pool; the others have at most as many */
    struct code code;     /* of the first pool */
    unsigned host_count;  /* hosts in genesis; at least code.n */
    unsigned spare_count; /* additional hosts that start outside all configurations */
    bool has_spares;      /* use `spare_count` even if it is 0 */
    bool has_delta;       /* use `delta` even if it is 0 */
    unsigned delta;
    unsigned client_count;
    unsigned depth; /* concurrent operations of each client */
    /* Processes that change configurations. If set, a random choice of faults always includes FAULT_RECONFIG. */
    unsigned reconfigurer_count;
    unsigned editor_count; /* those among them that work with the map */
    unsigned key_count;
    uint32_t op_count;
    uint32_t value_bytes_max;
    bool has_faults;   /* use `faults`; otherwise each class is enabled at random */
    uint32_t faults;   /* bits of enum fault */
    bool has_no_links; /* bypass net/link/, so that a scenario or a test can control each message */
    FILE *log;         /* one line for each event; NULL: none */
    FILE *history;     /* receives the history; may be NULL */
    FILE *timeline;    /* receives the timeline of a violation; may be NULL */
};

enum { SIM_NAME_BYTES = 40, SIM_WHY_BYTES = 400 };

/* A campaign adds up the following structs field by field, so they may contain only uint64_t counters. */
struct sim_outcomes {
    uint64_t ok;
    uint64_t not_found;
    uint64_t stale;
    uint64_t failed; /* without effect */
    uint64_t unknown;
};

/** Counts of reconfiguration operations, and of their effects on the disks. */
struct sim_reconfigurations {
    uint64_t begun; /* operations started, including look and finish */
    uint64_t ok;
    uint64_t stale;   /* another change came first */
    uint64_t failed;  /* without effect */
    uint64_t unknown; /* outcome unknown, including operations whose process crashed */
    uint64_t decided;
    uint64_t finalized;
    uint64_t taken_over; /* finalized by a process other than the proposer */
    uint64_t registers_moved;
    uint64_t bytes_moved; /* fragment bytes that transfers sent or received over the network */
};

/** Counts of decided pools. */
struct sim_decided {
    uint64_t runs;                   /* whose pool was decided in the end */
    uint64_t switches;               /* from a plain pool */
    uint64_t op_count;               /* operations that ended in a decided configuration */
    struct sim_outcomes conditional; /* the conditional writes among them */
    struct sim_outcomes calls;
    uint64_t followers;        /* calls that were added to the write of another one */
    uint64_t leases;           /* obtained or renewed */
    struct sim_outcomes timed; /* operations on keys with a TTL */
    uint64_t timed_runs;
    uint64_t long_queue_runs;
    uint64_t compacted_runs; /* in which a host has compacted a shard by itself */
    uint64_t txn_runs;
    struct sim_outcomes txns;
    uint64_t txn_tries;
    uint64_t txn_repeats;  /* requests that got a stored reply */
    uint64_t txn_cleanups; /* writes of hosts to keys of transactions */
    struct sim_outcomes appends;
    uint64_t records_appended;
    uint64_t records_read;
    uint64_t trims;
};

/** Counts of runs with watchers. */
struct sim_watch_counts {
    uint64_t runs;
    uint64_t changes;  /* PUT and DELETE events, each checked against W1 */
    uint64_t outages;  /* UNAVAILABLE events */
    uint64_t compared; /* keys whose last events were compared with a read (W2) */
};

/** Counts of runs with caches. */
struct sim_session_counts {
    uint64_t runs;
    uint64_t checked; /* gets that a stat has answered from a cache */
    uint64_t hits;    /* reads of sessions without a message, each checked against K1 and K2 */
    uint64_t tokens;
};

/** Counts of runs with objects. */
struct sim_object_counts {
    uint64_t runs;
    struct sim_outcomes calls;
    uint64_t commits;
    uint64_t read_bytes;   /* each checked against O2 */
    uint64_t listed;       /* entries, each checked against O5 */
    uint64_t deleted_keys; /* other than names */
};

/** Counts of runs with backups. */
struct sim_backup_counts {
    uint64_t runs;
    struct sim_outcomes exports;
    struct sim_outcomes imports;
};

/** Counts of runs with roles. */
struct sim_role_counts {
    uint64_t runs;
    uint64_t settled[SETTLED_ABSENT + 1]; /* replies to the SETTLE requests of engines, by result */
    uint64_t forged;                      /* requests */
    uint64_t denied;                      /* requests */
    uint64_t misled;                      /* connections */
    uint64_t refused;                     /* connections */
};

/** What became of the old copies of disks that were started. The others were still waiting when they were stopped. */
struct sim_copies {
    uint64_t fenced;
    uint64_t unnoticed; /* no host that answered knew a later commit */
};

/** Counts of runs with a disaster. */
struct sim_disasters {
    uint64_t runs;
    uint64_t with_lost_hosts;
    uint64_t with_restore;
    uint64_t with_damage;
    uint64_t without_lapse; /* the cluster became healthy, and no guarantee was given up */
    uint64_t started_over;  /* only a new cluster could help */
    uint64_t rescues;       /* commands, also those that failed or were interrupted */
    uint64_t forced;
    uint64_t with_on_lost;
    uint64_t registers_replaced; /* by the admin, because they were lost */
    uint64_t values_kept;        /* that were at rest, and were read afterwards */
    uint64_t hosts_fenced;       /* that returned after a forced rescue */
};

/** Counts of runs that check the reported tolerance. */
struct sim_audit_counts {
    uint64_t statuses;
    uint64_t values;         /* each checked against all losses that a status has allowed */
    uint64_t machine_losses; /* sets of machines that were checked against a shard */
    uint64_t hosts_destroyed;
    uint64_t values_read; /* after that */
};

/** Counts of runs with machines. */
struct sim_machine_counts {
    uint64_t runs;
    uint64_t faults[HARDWARE_FAULT_COUNT];
    uint64_t empty_starts;
    uint64_t judgements; /* rounds of the automatic rebuild */
    uint64_t removed;    /* hosts, by that rebuild */
    uint64_t in_place;
    uint64_t returned;
    uint64_t without_member; /* changes that were finalized before all members had joined */
    uint64_t healed;         /* runs that needed no command after the faults */
    uint64_t held_up;        /* the others, in which `status` has named an obstacle */
};

/** Counts of runs with a map. */
struct sim_map_counts {
    uint64_t runs;
    uint64_t maps; /* that took effect */
    struct sim_outcomes commands;
    uint64_t hosts_removed;
    uint64_t hosts_moved;
    uint64_t pools_created;
    uint64_t pools_deleted;
    uint64_t pool_op_count;    /* operations in these pools */
    uint64_t refused_op_count; /* because the pool was deleted */
};

struct sim_report {
    /* The failed check as named in docs/internals/simulator.md, such as "I5" or "liveness"; "" if all passed. */
    char broken[SIM_NAME_BYTES];
    char why[SIM_WHY_BYTES];
    uint64_t broken_ns;

    struct sim_options drawn; /* the options, including those chosen from the seed */
    uint64_t event_count;
    uint64_t trace_digest;
    uint64_t virtual_ns;
    uint64_t op_count;
    struct sim_outcomes reads;
    struct sim_outcomes writes;
    uint64_t fault_counts[FAULT_COUNT];
    uint64_t late_read_count;
    uint64_t kept_read_count;    /* reads that have waited at a host for an intent */
    uint64_t direct_taken_count; /* direct puts, counted at each member */
    uint64_t direct_declined_count;
    uint64_t packet_count;
    /* Network traffic, excluding packets between a host and its own agent. */
    uint64_t network_packet_count;
    uint64_t network_header_bytes;
    uint64_t network_payload_bytes;
    uint64_t admin_payload_bytes; /* the share sent or received by the admin's machine */
    /* Totals for completed operations. */
    uint64_t read_rounds;
    uint64_t write_rounds;
    uint64_t read_bytes;         /* bytes of values read */
    uint64_t write_bytes;        /* bytes of values written */
    uint64_t payload_bytes_sent; /* by clients */
    uint64_t payload_bytes_answered;
    uint64_t write_back_count;
    uint64_t commit_count;
    uint64_t rebuilt_count; /* fragments, by repairs */
    uint64_t handoff_count; /* that hosts have stored */
    struct sim_reconfigurations reconfigurations;
    struct sim_decided decided;
    struct sim_watch_counts watches;
    struct sim_session_counts sessions;
    struct sim_object_counts objects;
    struct sim_backup_counts backups;
    struct sim_role_counts roles;
    struct sim_copies copies;
    struct sim_disasters disasters;
    struct sim_audit_counts audits;
    struct sim_map_counts maps;
    struct sim_machine_counts machines;
    uint64_t trims_forced;   /* entries that hosts dropped though nothing newer was known to be complete */
    uint64_t latency_max_ns; /* over completed operations */
    uint64_t latency_min_ns;
};

/** Run to the end or to the first failed check. Aborts if out of memory. */
void sim_run(const struct sim_options *options, struct sim_report *report);

/* ---------------------------------------------------------------- planted bugs */

struct plant_info {
    const char *name;           /* "quorum-short"; "none" for PLANT_NONE */
    const char *sentence;       /* a one-line description */
    bool needs_reconfiguration; /* it shows only while configurations change */
    const char *scenario;       /* the scenario that finds the bug if random seeds rarely do; otherwise NULL */
    bool needs_decided;         /* it shows only in a decided pool */
    bool needs_roles;           /* it shows only in a run with roles */
    bool needs_restores;        /* it shows only in a run with FAULT_RESTORE */
    bool needs_calls;           /* it shows only in a run with calls */
    bool needs_disaster;        /* it shows only in a run with a disaster */
    bool needs_map;             /* it shows only in a run with many hosts and a map */
    bool needs_watchers;        /* it shows only to a watcher */
    bool needs_ttls;            /* it shows only with keys that expire */
    bool needs_transactions;    /* it shows only in a run with transactions */
    bool needs_sessions;        /* it shows only to a session */
    bool needs_backups;         /* it shows only in an export or an import */
    bool needs_instants;        /* it shows only in a consistent export */
    bool needs_tolerance;       /* it shows only in the tolerance that `status` reports */
    bool needs_machines;        /* it shows only in a run with machines */
    bool needs_late_reads;      /* it shows only if reads are answered late */
    bool has_own_test;          /* the tests of its feature find it */
    enum sim_objects objects;   /* it shows only in a run with objects, and soonest with these calls */
};

const struct plant_info *plant_info(enum plant plant);
/** Short runs with these calls on objects, and with the faults that their planted bugs need. */
struct sim_options plant_object_options(enum sim_objects mix);
/** Enable one bug, or PLANT_NONE, for all simulations in this process. */
void plant_set(enum plant plant);

#endif
