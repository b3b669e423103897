/*
 * Descriptors 0, 1 and 2, which may be closed when a program starts, and output that cannot be written.
 */
#ifndef CORE_CLI_STANDARD_FDS_H
#define CORE_CLI_STANDARD_FDS_H

#include "core/base/exit_code.h"

/**
 * Open /dev/null in place of each closed standard descriptor. Otherwise a file opened later would get its number, and
 * the program would print into that file. Using such a descriptor still fails. Call this first in main().
 */
void standard_fds_reserve(void);

/** Call this last in main(), and return its result: `code`, or after a message an error if stdout is incomplete. */
int standard_fds_finish(const char *program_name, enum exit_code code);

#endif
