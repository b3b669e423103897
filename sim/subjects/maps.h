/*
 * Runs with a map (docs/internals/simulator.md, "The map").
 *
 *   maps.c          the maps that have taken effect, as the disks show them, and P1, P3, P4 and P5
 *   editors.c       the admins who found and edit the map
 *   pools.c         the clients' use of pools by name
 *   map_disaster.c  lost hosts or a restore
 */
#ifndef SIM_SUBJECTS_MAPS_H
#define SIM_SUBJECTS_MAPS_H

#include "client/map/job.h"
#include "core/cluster/quorum.h"
#include "sim/sim.h"

struct sim_caller;
struct op_request;
struct sim;
struct sim_op;

/** A map that a process has sent to the map's register. */
struct sent_map {
    uint64_t digest; /* of the value */
    struct map *map;
    bool is_chosen; /* it has taken effect */
};

/** The members of a configuration that have stored the map's register under a tag. */
struct map_votes {
    uint32_t number;
    struct tag tag;
    struct voters voters;
};

/** A pool that was created during the run, and has become ready. */
struct sim_pool_record {
    struct pool pool;
    uint32_t key_first;
    uint32_t key_count;
    uint64_t freed_ns; /* when its name became free; UINT64_MAX: not yet */
};

/** A new client that looks for a pool while it reaches only hosts without a map. */
struct sim_stray {
    uint32_t client_index;
    uint32_t life;       /* of that client; 0: there is no such client */
    struct host_set cut; /* the hosts that it cannot reach */
};

struct sim_maps {
    struct sent_map *sent;
    uint32_t sent_count;
    size_t sent_room;
    struct map_votes *votes;
    uint32_t votes_count;
    size_t votes_room;
    struct map *latest;        /* the last one that took effect, borrowed from `sent`; NULL: none */
    uint32_t founding;         /* the c0 of the map's shard that was decided, or CONFIG_NONE */
    bool has_removed_host_run; /* a host has run with its old disk after it left the map, so P5 is not promised */
    struct sim_stray stray;
    unsigned stray_count; /* so far */
    struct sim_pool_record *pools;
    uint32_t pool_count;
    size_t pool_room;
};

/* ---------------------------------------------------------------- maps.c */

void maps_fini(struct sim_maps *maps);
bool maps_is_founded(const struct sim *sim);
/** Whether the latest map has the shard in a ready pool. */
bool maps_is_ready(const struct sim *sim, uint32_t shard);
/** Whether a request with a key is for the map's register. */
bool maps_is_register(const struct request *request);
/** A process sends this request. */
void maps_sent(struct sim *sim, const struct request *request);
/** A host's writer has handled this request. */
void maps_handled(struct sim *sim, const struct sim_caller *from, const struct request *request,
                  const struct reply *reply);
/** A host has committed this entry of the map's register. If that completes a quorum, the map takes effect (P1). */
void maps_stored(struct sim *sim, uint32_t host_index, uint32_t number, const struct entry *entry);
/** A host or a process has this map: it must be one that has taken effect (P1). */
void maps_watch_copy(struct sim *sim, const char *owner, const struct map *copy);
/** A host has joined, or recorded as finalized, this c0 of a shard outside the cluster file (P1). */
void maps_watch_first(struct sim *sim, uint32_t number, bool is_finalized);
/** A quorum of the configuration has accepted this successor, or this c0 of the map's shard (P1, P3). */
void maps_watch_decision(struct sim *sim, uint32_t number, uint32_t decided);
/** Whether the hosts still have work to do for the latest map (P4). `what` names some of it. */
bool maps_find_work(const struct sim *sim, char what[SIM_WHY_BYTES]);

/* ---------------------------------------------------------------- editors.c */

enum edit_kind {
    EDIT_NOTHING, /* only found the map */
    EDIT_ADD_HOST,
    EDIT_REMOVE_HOST,
    EDIT_REPLACE_HOST,
    EDIT_MOVE_HOSTS, /* give all hosts of the map their present addresses */
    EDIT_SET_WEIGHT,
    EDIT_SET_RACK,
    EDIT_CREATE_POOL,
    EDIT_DELETE_POOL,
    EDIT_SET_CODE,
    EDIT_SET_DELTA,
    EDIT_SET_DECIDED,
    EDIT_PAUSE,
    EDIT_RESUME,
    EDIT_AUTO_REBUILD,
    EDIT_SPREAD, /* let a pool use all hosts */
};

/** One command of areg-reconfig. */
struct sim_edit {
    enum edit_kind kind;
    uint32_t host_index;
    uint32_t other_index; /* REPLACE_HOST: the new one */
    uint32_t number;      /* a weight, a rack, or seconds */
    struct pool pool;     /* its name, and what is set */
};

/** A reconfigurer that works with the map. */
struct sim_editor {
    struct map_job *job; /* NULL: it is idle */
    enum map_goal goal;
    struct sim_edit edit;
    uint64_t patience_ns;
    uint64_t serial_min; /* of the latest map when the job began */
    unsigned try_count;
    enum areg_error error; /* of the last command; AREG_EINVAL: the edit was refused */
    char detail[SIM_WHY_BYTES];
};

/** The first `options.editor_count` reconfigurers are editors. The others know no map. */
bool editor_is(const struct sim *sim, uint32_t client_index);
/** Begin a command, which founds the map if necessary. The editor must be idle. */
void editor_begin(struct sim *sim, uint32_t client_index, const struct sim_edit *edit, uint64_t patience_ns);
/** Begin a random command, if the editor is idle. */
void editor_strike(struct sim *sim, uint32_t client_index);
/** The driver of an editor's job. These four do nothing for other processes. */
void editor_step(struct sim *sim, uint32_t client_index);
void editor_done(struct sim *sim, uint32_t client_index, const struct client_done *done);
uint64_t editor_wake_ns(const struct sim *sim, uint32_t client_index);
void editor_stop(struct sim *sim, uint32_t client_index);
/** Without faults: run a command to its end. Returns its error. */
enum areg_error editors_run(struct sim *sim, const struct sim_edit *edit);
/** The same, and check that it succeeds. */
void editors_require(struct sim *sim, struct sim_edit edit);
/** Without faults: resume the changes, so that no earlier command can take effect later. */
void editors_end_pause(struct sim *sim);
/** Stop a host for good, if it has left the map. */
void editors_switch_off(struct sim *sim, uint32_t host_index);
/** Without faults: check that the hosts complete their work (P4). */
void editors_await_hosts(struct sim *sim);
/** After the faults: do what `status` would advise, and await the hosts. */
void editors_settle(struct sim *sim);

/* ---------------------------------------------------------------- pools.c */

/** The pool that a client uses. */
struct sim_binding {
    bool is_finding;
    unsigned waiting_count; /* operations that begin when the pool is found */
    uint32_t record;        /* its index in sim->maps.pools, plus 1; 0: the pools of the cluster file */
    char name[POOL_NAME_BYTES_MAX + 1];
    uint64_t serial; /* of the latest map when the client began to look for the pool */
};

/** A map has taken effect: give its new pools registers, and note the pools that it drops. */
void pools_follow(struct sim *sim, const struct map *map);
/** The name of the pool of a shard that has registers. Lent until the next map takes effect. */
const char *pools_name(const struct sim *sim, uint32_t shard);
/** A name for a new pool. There are few, so that they are used again. */
const char *pools_draw_name(struct sim *sim);
/** Whether the latest map has deleted the shard's pool, or given it up. */
bool pools_is_dropped(const struct sim *sim, uint32_t shard);
/** Begin to find a pool by its name; NULL: use the pools of the cluster file. No operation may be under way. */
void pools_use(struct sim *sim, uint32_t client_index, const char *name);
/** Now and then a client turns to another pool. True: it must not begin an operation now. */
bool pools_try_next(struct sim *sim, uint32_t client_index);
void pools_found(struct sim *sim, uint32_t client_index, const struct client_done *done);
/** Move a random operation into the client's pool. */
void pools_shape(struct sim *sim, uint32_t client_index, struct op_request *request);
/** Check the outcome of an operation against the state of its pool (P5). */
void pools_watch_outcome(struct sim *sim, const struct sim_op *op);
/** Without faults: bind the client to the pool of this register. */
void pools_turn_to(struct sim *sim, uint32_t client_index, uint32_t key_index);
/** After the faults: each client writes in the pool that it has, which may be deleted (P5), and uses all ready ones. */
void pools_use_all(struct sim *sim);

/* ---------------------------------------------------------------- map_disaster.c */

/** Restore all hosts, or take the disks of some, often during an edit. Every register keeps k fragments. */
void map_disaster_strike(struct sim *sim);
/** At the end of a run: strike, rescue, and check that the hosts complete their work and all values have survived. */
void map_disaster_run(struct sim *sim);

#endif
