/* Waits for new hosts. A command often follows "aregd &" at once, when nothing listens at the host's address yet. */
#ifndef RECONFIG_RUN_STARTING_H
#define RECONFIG_RUN_STARTING_H

#include "reconfig/health/hosts.h"
#include "reconfig/run/admin.h"

enum { STARTING_S_MAX = 10 };

/**
 * Repeat the unanswered queries that have `may_be_starting`, for STARTING_S_MAX or the rest of the timeout. Errors are
 * those of hosts_ask().
 */
enum areg_error starting_await(const struct admin *admin, struct host_asked *hosts, unsigned host_count) MUST_USE;
/** Query hosts that may all be starting, and wait for them in the same way. */
enum areg_error starting_ask(const struct admin *admin, struct host_asked *hosts, unsigned host_count) MUST_USE;

#endif
