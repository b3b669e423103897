/*
 * Data directories that were restored on purpose: `aregd --accept-data`.
 */
#ifndef SERVER_DAEMON_RESTORE_H
#define SERVER_DAEMON_RESTORE_H

#include "server/daemon/host.h"

#include <stdio.h>

/**
 * fence_accept() on a directory that no host has open. Prints to `out` what has gone back in time with the directory,
 * and the remedies. On an error `why` is the message, and nothing is printed. If mirror_can_mend(), it only mends
 * the directory, because nothing has gone back then.
 */
enum areg_error restore_accept(const char *path, FILE *out, char why[HOST_WHY_BYTES]) MUST_USE;

#endif
