/*
 * The rebalancer's work on the shards: it brings each to the configuration that the map wants, and sweeps it
 * (docs/internals/map.md, "Rebalancing").
 *
 *   unknown --LOOK--> pending ----FINISH----> not wanted ----CHANGE----> done
 *               `---> wanted -----FINISH (the sweep)-------------------> done
 *
 * A shard is done when it has the wanted configuration, and no plan of an earlier map can be decided there. The members
 * of a change have stored the map's serial number when they joined, so a change needs no sweep.
 */
#ifndef SERVER_TASKS_SHARD_MOVES_H
#define SERVER_TASKS_SHARD_MOVES_H

#include "client/engine/client.h"
#include "core/shard_table.h"
#include "server/tasks/task_status.h"

/* Operations of each sort at a time. With the other tasks, they stay below the limit of the host's engine. */
enum { MOVES_LOOK_COUNT_MAX = 64, MOVES_CHANGE_COUNT_MAX = 64 };

enum host_standing { STANDING_UNASKED, STANDING_UP, STANDING_SILENT, STANDING_OLDER, STANDING_EMPTY, STANDING_FENCED };

/** Zero it, and set `context`. */
struct shard_moves {
    void *context;       /* of its operations */
    uint64_t slot_bytes; /* set by the caller: a guess of what one member stores of a shard */

    /* The caller may read these. */
    struct map *map;        /* counted; NULL: it begins nothing */
    uint64_t later_serial;  /* the largest that a host has refused an operation with */
    uint64_t changed_count; /* shards, ever */
    uint64_t wake_ns;
    struct rebalancer_status status;

    uint64_t begun_ns; /* of this map */
    struct shard_table shards;
    uint64_t pool_bytes[POOL_COUNT_MAX + 1]; /* by position: 1 + what a receiver got in the last change; 0: unknown */
    struct greeted_host {
        enum host_standing standing;
        uint64_t id; /* of the running greeting; 0: none */
        uint64_t due_ns;
        unsigned shard_count; /* that it receives at present */
        uint64_t bytes;       /* of these */
    } hosts[HOST_COUNT_MAX];
    uint32_t failed_shard; /* the first whose last attempt has failed, */
    char failure[256];     /* and why; "": none is known */
    unsigned look_count;
    unsigned change_count;
    struct shard_run {
        uint64_t id; /* 0: free */
        uint32_t shard;
        enum reconfigure_goal goal;
        bool is_change;   /* it has a transfer */
        bool is_outdated; /* it has set another pace than the map has now */
        uint64_t serial;
        uint64_t progress;
        uint64_t progress_ns;
    } runs[MOVES_LOOK_COUNT_MAX + MOVES_CHANGE_COUNT_MAX];
};

void shard_moves_fini(struct shard_moves *moves);
/** Work towards this founded map. NULL: begin nothing more; what runs may end. False: out of memory. */
bool shard_moves_follow(struct shard_moves *moves, struct map *map, uint64_t now_ns) MUST_USE;
/** Does nothing before `wake_ns`. */
void shard_moves_step(struct shard_moves *moves, struct client *client, uint64_t now_ns);
/** Outcomes of other operations are ignored. */
void shard_moves_take(struct shard_moves *moves, uint64_t now_ns, const struct client_done *done);

/** Submit a HELLO to a host; 0: that has failed. */
uint64_t shard_moves_greet(struct client *client, uint64_t now_ns, const struct member *host, void *context);
/** What the outcome of that says about the host. */
enum host_standing shard_moves_standing(const struct member *host, const struct client_done *done);

#endif
