/*
 * The engine's part in holds (docs/internals/protocol.md, "Holds"): what requests say about them, and which keys a call
 * has to release.
 */
#ifndef CLIENT_ENGINE_KEY_HOLDS_H
#define CLIENT_ENGINE_KEY_HOLDS_H

#include "client/engine/engine.h"

/** For a new operation. */
void key_holds_submit(struct operation *operation, const struct client_op *op, uint64_t now_ns);
/** From now on, the operation waits for no hold. */
void key_holds_ignore(struct operation *operation);
/** Before a look in operation->view. Returns whether it asks for a hold, and then remembers the key. */
bool key_holds_ask(struct client *client, const struct operation *operation, uint64_t now_ns);
/** Writers are faster than the fetches of the present look. */
void key_holds_note_overrun(struct client *client, struct operation *operation, uint64_t now_ns);
/** The operation has its result. */
void key_holds_note_end(struct client *client, const struct operation *operation, uint64_t now_ns);
/** The field `hold` of a request that the operation sends now. */
struct key_hold key_holds_field(const struct client *client, const struct operation *operation, enum message_kind kind,
                                uint64_t now_ns);
/** Whether holds leave a write with `hold.yields` no quorum. */
bool key_holds_stop(const struct client *client, const struct operation *operation);
bool key_holds_next_send(struct client *client, struct client_send *send);
void key_holds_drop_all(struct client *client);

#endif
