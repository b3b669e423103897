/*
 * Tunes malloc for a process that allocates and frees large fragments all the time.
 */
#ifndef SERVER_DAEMON_HEAP_H
#define SERVER_DAEMON_HEAP_H

#include <stdint.h>

/** Call once, before the host serves. `memory_bytes` is the setting limits.memory; an eighth of it may stay with the
 * process while it is free. */
void heap_tune(uint64_t memory_bytes);

#endif
