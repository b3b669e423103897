/*
 * A process that runs a command until a deadline, which its owner keeps moving. The guard kills the command and all its
 * descendants at the deadline, and when the owner dies. So neither kill -9 nor a pause of the owner lets them run on.
 */
#ifndef CLIENT_CLI_COMMANDS_GUARD_H
#define CLIENT_CLI_COMMANDS_GUARD_H

#include "client/cli/program.h"

#include <signal.h>

struct guard {
    pid_t pid;
    int fd; /* readable when the guard has ended */
    bool is_reaper;
};

/** The first order starts the command. Times are of clock_now_ns(). */
struct guard_order {
    struct areg_tag tag; /* for the command's environment */
    uint64_t stop_ns;    /* when the command gets SIGTERM. From then on, the times of later orders are ignored */
    uint64_t kill_ns;
    uint64_t signal; /* to pass on; or 0 */
};

/** Fork the guard for `call->rest`; the process must have only one thread. `mask` is the command's. False: see errno.
 */
bool guard_open(struct guard *guard, const struct call *call, const sigset_t *mask) MUST_USE;
void guard_send(const struct guard *guard, const struct guard_order *order);
/** Kill what still runs, and wait for its end. Returns the command's exit code, as a shell gives it. */
int guard_close(struct guard *guard, bool *was_stopped);

#endif
