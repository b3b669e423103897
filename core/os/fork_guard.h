/*
 * Keeps fork() out of calls that take locks inside other libraries, such as the C library's resolver. A child inherits
 * these locks as they are, so its own call would wait for ever.
 *
 * fork() waits until each guarded call has ended or is a second old. By then, the call most likely waits for the
 * network, without a lock.
 */
#ifndef CORE_OS_FORK_GUARD_H
#define CORE_OS_FORK_GUARD_H

#include <stdint.h>

struct fork_guard {
    unsigned slot;
    uint64_t until_ns;
};

/** Begin a guarded call. Waits for up to a second while another thread forks. */
struct fork_guard fork_guard_enter(void);
void fork_guard_leave(struct fork_guard guard);

#endif
