/*
 * The setting `moved` (core/cluster/moved.h) of a handle.
 */
#ifndef CLIENT_LIB_MOVED_H
#define CLIENT_LIB_MOVED_H

#include "client/lib/handle.h"
#include "core/cluster/moved.h"

/** For the project's own programs: client_add_moved(), before the first operation. NULL: none. AREG_ETOOBIG. */
enum areg_error handle_add_moved(struct areg_client *client, const struct moved *moved) MUST_USE;

#endif
