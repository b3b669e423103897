/*
 * The guard is a child process that runs a command until a deadline. Its parent, the owner, keeps moving the deadline.
 * The guard kills the command and all its descendants at the deadline, or when the owner dies. So they also end in time
 * if the owner is killed or paused.
 */
#ifndef CLIENT_CLI_COMMANDS_GUARD_H
#define CLIENT_CLI_COMMANDS_GUARD_H

#include "client/cli/program.h"

#include <signal.h>

struct guard {
    const struct call *call;
    pid_t pid;
    int fd;         /* readable when the guard has ended */
    bool is_reaper; /* the owner inherits the command's processes if the guard is killed */
};

/** The first order starts the command. Times are of clock_now_ns(). */
struct guard_order {
    struct areg_tag tag; /* for the command's environment */
    uint64_t stop_ns;    /* when the command gets SIGTERM. After that, orders can only make kill_ns earlier */
    uint64_t kill_ns;    /* when it gets SIGKILL */
    uint64_t signal;     /* to pass on; or 0 */
};

/**
 * Fork the guard for the command in `call->rest`. The process must have only one thread.
 *
 * @mask    The command's signal mask.
 * Returns  False with errno.
 */
bool guard_open(struct guard *guard, const struct call *call, const sigset_t *mask) MUST_USE;
void guard_send(const struct guard *guard, const struct guard_order *order);
/** Kill what still runs, and wait for its end. Returns the command's exit code, as a shell gives it. */
int guard_close(struct guard *guard, bool *was_stopped);

#endif
