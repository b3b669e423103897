/*
 * Reads and validates genesis.conf, the cluster file: the initial hosts and pools, identical on every host.
 */
#ifndef SERVER_DAEMON_GENESIS_H
#define SERVER_DAEMON_GENESIS_H

#include "core/cli/conf.h"
#include "core/cluster.h"

/** AREG_EINVAL: `why` is "FILE:LINE: sentence". AREG_ENOMEM. */
enum areg_error genesis_load(const char *path, struct cluster *cluster, char why[CONF_WHY_BYTES]) MUST_USE;

#endif
