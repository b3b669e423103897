/*
 * Probes whether anything listens at an address. A host that is not connected yet may be overloaded or down. Only a
 * refused connection distinguishes the two, and the normal transport does not report that.
 *
 * Each probe has its own thread, because a name lookup can block for a long time.
 */
#ifndef RECONFIG_CLI_KNOCK_H
#define RECONFIG_CLI_KNOCK_H

#include <stdbool.h>

struct knock;

/** Start connecting to "tcp://HOST:PORT"; no data is sent. NULL: out of memory. */
struct knock *knock_begin(const char *address);
/**
 * True if the connection was refused, the machine is unreachable or its name does not exist. False if something
 * listens, or there is no result yet. NULL is allowed.
 */
bool knock_is_refused(const struct knock *knock);
/** Release the probe without waiting; its thread cleans up when it ends. NULL is allowed. */
void knock_end(struct knock *knock);

#endif
