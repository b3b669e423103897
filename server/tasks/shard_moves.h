/*
 * The rebalancer's work on the shards: it brings each to the configuration that the map wants, and sweeps it
 * (docs/internals/map.md, "Rebalancing"). Its greetings also hand the map to the hosts.
 *
 *   unknown --LOOK--> pending ----FINISH----> unwanted ----CHANGE----> done
 *               `---> unswept ----FINISH (the sweep)-----------------> done
 *
 * A shard is done when it has the wanted configuration, and no plan of an earlier map can be decided there. The members
 * of a change have stored the map's serial number when they joined, so a change needs no sweep.
 */
#ifndef SERVER_TASKS_SHARD_MOVES_H
#define SERVER_TASKS_SHARD_MOVES_H

#include "client/engine/client.h"
#include "core/cluster/shard_table.h"
#include "reconfig/health/member_state.h"
#include "server/tasks/task_status.h"

/* So many changes run at a time, and as many looks and sweeps. That leaves room in the engine for the other tasks. */
enum { MOVES_RUN_COUNT_MAX = 64 };

/** Zero it. */
struct shard_moves {
    /* The caller sets these, */
    void *context;       /* of its operations */
    uint64_t slot_bytes; /* an estimate of what one member stores of a shard */

    /* and may read these. */
    struct map *map;        /* counted; NULL: it begins nothing */
    uint64_t later_serial;  /* the largest that a host has refused an operation with */
    uint64_t changed_count; /* shards, ever */
    uint64_t wake_ns;
    bool is_deleting;   /* the map has a deleted pool, */
    bool may_free_name; /* and no host serves that any more (P5) */
    bool is_weak;       /* with all hosts up, the map could give its own shard more tolerance */
    struct rebalancer_status status;

    uint64_t begun_ns; /* of this map */
    struct shard_table shards;
    struct greeted_host {
        enum member_state state;
        bool has_map;
        bool joins_late; /* by its release */
        uint64_t id;     /* of the running greeting; 0: none */
        uint64_t due_ns;
        unsigned received_count; /* shards that it receives at present */
        uint8_t moving_percent;  /* as in its HELLO */
        unsigned slot_count;     /* in the pool that the step has reached */
        unsigned copied_count;   /* of these, those whose records it copies at present */
        bool is_over_limit;      /* in any pool, it copies more shards than `moving_percent` allows */
    } hosts[HOST_COUNT_MAX];
    unsigned run_counts[2]; /* by `is_change` */
    struct shard_run {
        uint64_t id; /* 0: free */
        uint32_t shard;
        enum reconfigure_goal goal;
        bool is_change;   /* it has a transfer */
        bool is_outdated; /* it has set another pace than the map has now */
        uint64_t serial;
        uint64_t progress;
        uint64_t check_ns; /* when to compare that again */
    } runs[2 * MOVES_RUN_COUNT_MAX];
};

void shard_moves_fini(struct shard_moves *moves);
/** Work towards this founded map. NULL: begin nothing more, and let the running changes end. False: out of memory. */
bool shard_moves_follow(struct shard_moves *moves, struct map *map, uint64_t now_ns) MUST_USE;
/** Does nothing before `wake_ns`. */
void shard_moves_step(struct shard_moves *moves, struct client *client, uint64_t now_ns);
/** Outcomes of other operations are ignored. */
void shard_moves_take(struct shard_moves *moves, uint64_t now_ns, const struct client_done *done);
/** Whether a shard of the map is done. */
bool shard_moves_is_done(const struct shard_moves *moves, uint32_t shard);
/** The hosts of the map that did not serve at their last greeting. Greetings are repeated while `is_weak`. */
struct host_set shard_moves_down(const struct shard_moves *moves);
/** Assert the invariants. */
void shard_moves_check(const struct shard_moves *moves);

/** Greet a host, and hand it the map that is followed. Returns the operation's id; 0: it could not be submitted. */
uint64_t shard_moves_greet(const struct shard_moves *moves, struct client *client, uint64_t now_ns,
                           const struct member *host);
/** What the outcome of a greeting says about the host with this id and incarnation (0: any). */
enum member_state shard_moves_state(const struct host_id *id, uint64_t incarnation, const struct client_done *done);

#endif
