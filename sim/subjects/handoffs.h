/* The invariants of codes with handoffs, F1 and F2 (docs/internals/protocol.md, "Invariants"). */
#ifndef SIM_SUBJECTS_HANDOFFS_H
#define SIM_SUBJECTS_HANDOFFS_H

#include "core/register/tag.h"

#include <stdint.h>

struct sim;
struct client_done;
struct shadow;
struct stored_register;

/** Whether the disks of the configuration `number` show the tag as complete, or as confirmed after that. */
bool handoffs_are_complete(struct sim *sim, uint32_t number, uint32_t key_index, struct tag tag);
/** F1, after a commit of a host. `shadow` is still that of the register before. */
void handoffs_watch_register(struct sim *sim, uint32_t number, uint32_t key_index, struct shadow *shadow,
                             const struct stored_register *found);
/** A worker confirms what it has moved into such a configuration. */
void handoffs_watch_move(struct sim *sim, const struct client_done *done);
/** F2: whether a member has a handoff that nobody needs, although all members are sound. If so, it is `*member`. */
bool handoffs_linger(struct sim *sim, uint32_t number, uint32_t key_index, unsigned *member);

#endif
