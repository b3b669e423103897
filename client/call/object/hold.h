/*
 * After a recovery, names may have gone back, so pieces that look like garbage may be the only copy of an object. Hosts
 * then collect nothing in a pool while its *hold* exists: an empty register in the map's shard, which only admins and
 * hosts may write. It is written before a name can go back, and collectors look for it after they read a name.
 */
#ifndef CLIENT_CALL_OBJECT_HOLD_H
#define CLIENT_CALL_OBJECT_HOLD_H

#include "client/call/object/object.h"

enum { HOLD_KEY_BYTES = 16 };

/** A STAT, PUT or DEL of the hold of the pool with this shard. The operation borrows `key`. */
struct client_op hold_op(enum client_op_kind kind, uint32_t shard, char key[HOLD_KEY_BYTES]);
/** object_collect_begin(); under a hold, a client must be an admin. Collecting a whole pool deletes the hold. */
void hold_begin_collecting(struct machine *machine);
/** Go on with `then`, unless a rescue has put a hold since the collection began. A host's driver does this itself. */
void hold_check(struct machine *machine, object_then_fn *then);

#endif
