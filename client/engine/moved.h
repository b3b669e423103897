/*
 * The setting `moved` (core/cluster/moved.h) in a client. The peer at a new address carries the id of its host.
 */
#ifndef CLIENT_ENGINE_MOVED_H
#define CLIENT_ENGINE_MOVED_H

#include "client/engine/client.h"
#include "core/cluster/moved.h"

/**
 * Use these addresses, also in place of earlier ones for the same hosts. Call it before the first operation. If no seed
 * answers, they serve as seeds. False: the client has too many addresses.
 */
bool client_add_moved(struct client *client, const struct moved *moved, uint64_t now_ns) MUST_USE;
/** Where the client looks for a host that a descriptor or the cluster file places at `address`. Lent by either. */
const char *client_address_of(const struct client *client, const struct host_id *id, const char *address);

#endif
