/*
 * Descriptors 0, 1 and 2, which may be closed when a program starts.
 */
#ifndef CORE_CLI_STANDARD_FDS_H
#define CORE_CLI_STANDARD_FDS_H

/**
 * Open /dev/null in place of each closed standard descriptor. Otherwise a file opened later would get its number, and
 * the program would print into that file. Using such a descriptor still fails. Call this first in main().
 */
void standard_fds_reserve(void);

#endif
