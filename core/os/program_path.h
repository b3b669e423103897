/* Finds the programs that are installed with this one. */
#ifndef CORE_OS_PROGRAM_PATH_H
#define CORE_OS_PROGRAM_PATH_H

#include <limits.h>
#include <stddef.h>

/** The directory of the running program. */
bool program_own_dir(char *dir, size_t room_bytes);
/** Look beside the running program, and then in PATH. */
bool program_find(const char *name, char path[PATH_MAX]);

#endif
