/*
 * In a pending configuration, an operation reads the predecessor during its first round, in case it finds no value
 * (docs/internals/protocol.md, "A closed configuration"). Closed members never change, so the result stays valid.
 *
 * That read only sends its first requests, and takes their replies. If it is needed, it becomes the operation's ask,
 * which does all the rest.
 */
#ifndef CLIENT_ENGINE_EARLY_READ_H
#define CLIENT_ENGINE_EARLY_READ_H

#include "client/engine/engine.h"

/** `options` are those for the predecessor. Without memory, nothing begins. */
void early_read_begin(struct operation *operation, const struct ask_options *options, uint64_t now_ns);
/** The next of its first requests; false: none is left. */
bool early_read_next_send(struct client *client, struct operation *operation, uint64_t now_ns,
                          struct client_send *send);
/** Whether the operation has an early read, and this is a reply to it. */
bool early_read_has_asked_for(const struct operation *operation, const struct reply *reply);
/** Returns whether the early read has taken the reply. */
bool early_read_take_reply(struct client *client, struct operation *operation, unsigned peer_index,
                           const struct reply *reply, uint64_t now_ns);
/** As dispatch_resend(). */
void early_read_resend(const struct client *client, struct operation *operation, unsigned peer_index,
                       uint64_t before_ns);
/** Make it the operation's ask, which must be closed. False: there is none that is of use now. */
bool early_read_adopt(const struct client *client, struct operation *operation);
void early_read_drop(struct operation *operation);

#endif
