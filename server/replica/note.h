/* Notes: requests that a host's background work hands to its own writer. The drivers queue copies of them. */
#ifndef SERVER_REPLICA_NOTE_H
#define SERVER_REPLICA_NOTE_H

#include "core/base/error.h"
#include "core/message.h"

/**
 * Copy a note. Its slices then lie in `*room`, which is counted, except the payload, which is still borrowed.
 * AREG_ENOMEM only.
 */
enum areg_error note_copy(struct request *copy, struct slice *room, const struct request *note) MUST_USE;

#endif
