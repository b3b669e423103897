/*
 * Opens the listening socket of a host with a key, and words the errors of both kinds of host.
 */
#ifndef NET_SERVER_LISTENER_H
#define NET_SERVER_LISTENER_H

#include "core/error.h"
#include "core/limits.h"

/** Size of the error text for an address that cannot be bound or connected to. */
enum { NET_WHY_BYTES = 256 };

/**
 * Listen on "tcp://HOST:PORT", without blocking; the port may be "*" for a free one. `bound` gets the numeric address.
 * Returns the descriptor, or -1 with errno.
 */
int listener_open(const char *address, char bound[ADDRESS_BYTES_MAX + 1]);
/** The error and its sentence for the errno of a failed bind. */
enum areg_error listener_error(const char *address, int cause, char why[NET_WHY_BYTES]);

#endif
