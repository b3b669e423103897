/* Pending changes, for `progress`, `pause`, `throttle` and `resume`: finding them, and setting their pace. */
#ifndef RECONFIG_RUN_CHANGE_PENDING_H
#define RECONFIG_RUN_CHANGE_PENDING_H

#include "reconfig/run/change/workers.h"
#include "reconfig/run/map/follow.h"

/** Read all configurations into `view->shards`. Only admins may talk to workers. Call view_drop() in any case. */
enum exit_code pending_look(struct admin *admin, struct cluster_view *view) MUST_USE;
/** Warn of the first shard whose configuration could not be read: it may have a pending change. */
enum exit_code pending_check_unknown(const struct admin *admin, const struct shards *shards) MUST_USE;
/** Whether the shard is selected, and has a pending change. */
bool pending_is_in(const struct shard *shard);
unsigned pending_count(const struct shards *shards);
/** With a map: a follower of all that is left to do, for follow_init(). */
struct follow pending_follow(struct admin *admin, struct shards *shards);

/** The result of `progress`. The caller sets the first field, and zeroes the others. */
struct pending_progress {
    bool wants_transfers; /* also with a map, where `follow` sums them up */

    struct cluster_view view;
    enum exit_code code; /* a failure if some shards could not be read; the result covers the others */
    unsigned transfer_count;
    struct pending_transfer {
        const struct shard *shard;
        struct workers workers;
    } *transfers; /* of the selected shards with a pending change */
    bool has_map;
    struct follow follow; /* with a map: all that is left to do, and its obstacles */
};

/**
 * A silent host delays every shard, so the console gets each transfer as soon as its workers have answered.
 * Call pending_drop_progress() in any case.
 */
enum exit_code pending_take_progress(struct admin *admin, struct pending_progress *progress) MUST_USE;
void pending_drop_progress(struct pending_progress *progress);

struct pace_result {
    bool is_tried;    /* otherwise the command has failed before it asked any worker */
    bool is_complete; /* all workers have the new pace */
    bool has_map;
    bool is_in_map;       /* the pace also holds for later changes */
    unsigned shard_count; /* with a pending change */
};

/** `pause` and `throttle`. */
enum exit_code pending_change_pace(struct admin *admin, const struct pace *pace, struct pace_result *result) MUST_USE;
/** Tell the workers. Hosts that do not answer are reported, because they keep their old settings when they return. */
enum exit_code pending_set_pace(const struct admin *admin, const struct shards *shards, const struct pace *pace);
/**
 * The same for the workers that the rebalancer leaves alone: those of unfinished rescues, which pass it on to their
 * next shards, and those that have another limit although the map has the new one already.
 */
enum exit_code pending_set_pace_of_rescue(const struct admin *admin, const struct shards *shards,
                                          const struct pace *pace);
/** Store the pace in the map, from which the rebalancer takes it. This also completes an interrupted founding. */
enum exit_code pending_set_pace_of_map(struct admin *admin, struct pace pace) MUST_USE;
/** Whether a selected shard has an unfinished rescue. */
bool pending_has_rescue(const struct shards *shards);

#endif
