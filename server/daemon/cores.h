/*
 * Detects whether this machine's cores are oversubscribed.
 */
#ifndef SERVER_DAEMON_CORES_H
#define SERVER_DAEMON_CORES_H

#include <stdbool.h>

/** cgroup_core_count() at the first call. Any thread. */
unsigned cores_count(void);

/**
 * Whether there are more than two runnable threads per core; false if unknown. Cached for a millisecond. Any thread.
 */
bool cores_are_short(void);

#endif
