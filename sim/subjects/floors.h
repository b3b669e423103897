/*
 * Floor tags in the simulator's checks (docs/internals/protocol.md, "Compaction"). A floor tag stands for a tombstone
 * below it that has taken effect, or for a register that was never written.
 */
#ifndef SIM_SUBJECTS_FLOORS_H
#define SIM_SUBJECTS_FLOORS_H

#include "core/cluster/floor.h"

struct sim;
struct sim_op;

/** The smallest tombstone from `version` up to `floor` that has taken effect; zero: none. */
struct tag floors_tombstone(const struct sim *sim, uint32_t key_index, struct tag version, struct tag floor);
/** Whether this configuration may lack the version, because it may have dropped the register. */
bool floors_may_drop(const struct sim *sim, uint32_t number, uint32_t key_index, struct tag version);
/** The oldest version that a tag of this operation, or its base, can stand for. Zero: none that the operation may find.
 */
struct tag floors_resolve(const struct sim *sim, const struct sim_op *op, struct tag tag);
/** The floor of the last configuration of the operation's key. */
struct tag floors_last(const struct sim *sim, const struct sim_op *op);
/** Whether a change was finalized during the write, with a floor above one of its versions. */
bool floors_have_passed(const struct sim *sim, const struct sim_op *op);
/** Check that the register has had no value since another operation showed the same floor tag. */
void floors_watch_shown(struct sim *sim, const struct sim_op *op);

#endif
