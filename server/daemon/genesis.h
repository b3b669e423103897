/*
 * Reads and validates genesis.conf, the cluster file: the initial hosts and pools, identical on every host.
 */
#ifndef SERVER_DAEMON_GENESIS_H
#define SERVER_DAEMON_GENESIS_H

#include "core/cli/conf.h"
#include "core/cluster/cluster.h"

/** AREG_EINVAL: `why` is "FILE:LINE: sentence". AREG_ENOMEM. */
enum areg_error genesis_load(const char *path, struct cluster *cluster, char why[CONF_WHY_BYTES]) MUST_USE;

/**
 * Whether others can connect to every host of the loaded file. Only new hosts ask: the file of a running cluster cannot
 * be corrected. AREG_EINVAL: `why` is "FILE:LINE: sentence". After AREG_OK it is a warning, or "".
 */
enum areg_error genesis_validate_addresses(const char *path, const struct cluster *cluster,
                                           char why[CONF_WHY_BYTES]) MUST_USE;

#endif
