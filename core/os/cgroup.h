/*
 * The memory and the cores that this process may use, by its control groups (version 1 or 2) and their ancestors.
 * A file that is missing or malformed sets no limit. Each call reads the files anew.
 */
#ifndef CORE_OS_CGROUP_H
#define CORE_OS_CGROUP_H

#include <stdint.h>

/** UINT64_MAX: there is no limit. */
uint64_t cgroup_memory_bytes(void);
/** The cores on which the process may run, or its quota of CPU time if that is less, rounded up. At least 1. */
unsigned cgroup_core_count(void);

#endif
