/*
 * Tunes malloc for a process that allocates and frees large fragments all the time.
 */
#ifndef SERVER_DAEMON_HEAP_H
#define SERVER_DAEMON_HEAP_H

#include "net/daemon/idle_meter.h"

#include <stddef.h>
#include <stdint.h>

struct heap {
    size_t kept_bytes; /* of free memory, for the next fragments */
    struct idle_meter idle_meter;
    uintptr_t begin;        /* of the heap; 0: the system has no huge pages */
    uint64_t put_bytes;     /* at the last heap_tend() */
    unsigned restore_count; /* how often the huge pages are still to be restored */
};

/** Call once, before the host serves. `memory_bytes` is the setting limits.memory; an eighth of it may stay with the
 * process while it is free. */
void heap_tune(struct heap *heap, uint64_t memory_bytes);
/**
 * Call about once a second, with the bytes of all puts so far. Once the process is nearly idle, this returns the free
 * memory that a load has left. When large puts resume, it restores the huge pages.
 */
void heap_tend(struct heap *heap, uint64_t put_bytes);

#endif
