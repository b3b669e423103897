/*
 * Edits of the map: hosts and pools are added, changed and removed, and placement chooses the wanted members.
 *
 * An edit is map_edit_begin(), any number of changes, and map_edit_finish(), which places all of them at once. Only the
 * pools that a change concerns are placed anew, and those move as few slots as possible. Hosts keep their positions in
 * the map.
 *
 * A function that returns false has refused: `why` has a sentence for the admin, and the edit must be given up. A
 * change that the map already has is no error, so that a command can be repeated. The caller checks the form of names,
 * addresses and numbers.
 */
#ifndef RECONFIG_PLACEMENT_MAP_EDIT_H
#define RECONFIG_PLACEMENT_MAP_EDIT_H

#include "core/cluster/removed_hosts.h"

enum { MAP_EDIT_WHY_BYTES = 512 };

struct map_edit {
    struct map *map; /* the edited copy. The caller sets its serial number, time, author, reason, pause and limit. */
    bool is_forced;  /* set by the caller: allow a code that tolerates no failure */
    struct host_set down; /* set by the caller: these hosts get no new slot, unless no other can take it */
    char why[MAP_EDIT_WHY_BYTES];
    const struct map_pool *short_pool; /* after a refusal: the pool that would have too few hosts, or NULL */
    unsigned short_count;              /* the hosts that it would have; at least one */
    struct host_set removed;           /* by map_edit_remove_host(); the caller stores their records in the settings */
    struct host_set renamed;           /* the caller stores their machines there, with map_edit_put_machines() */

    const struct map *before;
    struct pool_edit {
        bool is_loose;           /* the pool is to be placed anew */
        uint8_t member_count;    /* how many members its shards have until then */
    } pools[POOL_COUNT_MAX + 1]; /* by position in `map` */
};

/** @before  Borrowed until map_edit_fini(), which must follow also if this fails. */
bool map_edit_begin(struct map_edit *edit, const struct map *before) MUST_USE;
/**
 * Place the pools, give the map's own pool its code, and seal `edit->map`. Take it with map_ref(). A pool for which the
 * map wants no members, as in map 0, stays so.
 */
bool map_edit_finish(struct map_edit *edit) MUST_USE;
/** After map_edit_finish(): whether more has changed than serial number, time, author and reason. */
bool map_edit_has_effect(const struct map_edit *edit);
void map_edit_fini(struct map_edit *edit);
/** Set `why`, and return false. */
bool map_edit_refuse(struct map_edit *edit, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* ---------------------------------------------------------------- hosts */

/**
 * Add a host. If the map has its id, the host takes address and incarnation, stops leaving, and keeps its slots: with
 * a new incarnation, they are rebuilt. An empty rack or machine then keeps the old one. The weight must not be 0.
 */
bool map_edit_add_host(struct map_edit *edit, const struct map_host *host) MUST_USE;
/** After map_edit_add_host(): the pools that had named the host before its removal spread over it again. */
void map_edit_rejoin_pools(struct map_edit *edit, const struct removed_host *removed);
/** The host loses its slots, and is marked as leaving. The rebalancer takes it out of the map. */
bool map_edit_remove_host(struct map_edit *edit, const struct host_id *id) MUST_USE;
/**
 * `host` takes exactly the slots of `old`, which leaves; or it is the same host, as in map_edit_add_host(). An empty
 * rack and a weight of 0 are those of `old`.
 */
bool map_edit_replace_host(struct map_edit *edit, const struct host_id *old, const struct map_host *host) MUST_USE;
/** @rack  "": none. */
bool map_edit_set_rack(struct map_edit *edit, const struct host_id *id, const char *rack) MUST_USE;
/** Its pools are placed anew, also if it has this name already. @machine  "": that of its address. */
bool map_edit_set_machine(struct map_edit *edit, const struct host_id *id, const char *machine) MUST_USE;
/** After a host was added: it is on `host->machine`, which is to be stored if the settings differ. Moves no slot. */
void map_edit_note_machine(struct map_edit *edit, const struct map_host *host, const struct cluster_settings *settings);
/** Store the names of the `renamed` hosts. AREG_ETOOBIG, AREG_ENOMEM. */
enum areg_error map_edit_put_machines(const struct map_edit *edit, struct cluster_settings *settings) MUST_USE;
/** @weight  0: the host stays in the map, without slots. */
bool map_edit_set_weight(struct map_edit *edit, const struct host_id *id, uint32_t weight) MUST_USE;
/** Moves no slot. Hosts may exchange their addresses in one edit. */
bool map_edit_move_host(struct map_edit *edit, const struct host_id *id, const char *address) MUST_USE;

/* ---------------------------------------------------------------- pools */

/**
 * Reserve the next pool number for a new pool on all hosts, in the state POOL_CREATING. It replaces a pool of this name
 * that is still in that state. Of `pool`, only name, code, delta, kind and `shard_count` count.
 */
bool map_edit_create_pool(struct map_edit *edit, const struct pool *pool) MUST_USE;
/** Set POOL_DELETING. The rebalancer takes the pool out of the map. */
bool map_edit_delete_pool(struct map_edit *edit, const char *name) MUST_USE;
/** Members keep their positions as far as possible. */
bool map_edit_set_code(struct map_edit *edit, const char *name, struct code code) MUST_USE;
bool map_edit_set_delta(struct map_edit *edit, const char *name, uint16_t delta) MUST_USE;
/** Switch to this kind, unless the pool has a later one. */
bool map_edit_set_kind(struct map_edit *edit, const char *name, enum pool_kind kind) MUST_USE;
/** Want a successor of this configuration, also if it has the wanted members. */
void map_edit_renew(struct map_edit *edit, const struct config *present);
/** The hosts that the pool spreads over. @id_count  0: all, also later ones. */
bool map_edit_set_hosts(struct map_edit *edit, const char *name, const struct host_id *ids, unsigned id_count) MUST_USE;
/**
 * Want exactly this configuration for its shard, as `apply`, `undo` and `rescue` do. Unknown members are added to the
 * map with the mean weight; known ones take address and incarnation, and stop leaving. The pool takes code, delta and
 * kind, so a change of the code must be followed by all other shards of the pool.
 */
bool map_edit_want(struct map_edit *edit, const struct config *config) MUST_USE;

/**
 * After all changes, with a shard's present configuration: a slot that loses its wanted host before it has moved there
 * stays with the member that still has it.
 */
void map_edit_leave_in_place(struct map_edit *edit, const struct config *present);

/**
 * For the founding: add the map's own pool to a map without one, on the hosts in `up`. After map_edit_finish(),
 * map_wanted_config() of MAP_SHARD gives its c0.
 */
bool map_edit_add_own_pool(struct map_edit *edit, const struct host_set *up) MUST_USE;
/**
 * Whether any edit of this founded map, also an empty one, would let its own pool tolerate the loss of more hosts, or
 * of a rack. That happens when hosts return that were down during the last edit, and never by an upgrade alone.
 */
bool map_can_be_stronger(const struct map *map, const struct host_set *down);

#endif
