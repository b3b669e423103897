/*
 * The guard is a child process that runs a command until a deadline. Its parent, the owner, keeps moving the deadline.
 * The guard kills the command and all its descendants at the deadline, or when the owner dies. So they also end in time
 * if the owner is killed or paused. The guard also passes on the owner's signals (relay.h).
 */
#ifndef CLIENT_CLI_COMMANDS_GUARD_H
#define CLIENT_CLI_COMMANDS_GUARD_H

#include "client/cli/commands/relay.h"
#include "client/cli/program.h"

struct guard {
    const struct call *call;
    pid_t pid;
    int fd;           /* readable when guard_listen() has something to do */
    bool was_stopped; /* the guard has ended the command */
    bool is_reaper;   /* the owner inherits the command's processes if the guard is killed */
};

/** The first order starts the command. Times are of clock_now_ns(). */
struct guard_order {
    struct areg_tag tag; /* for the command's environment */
    uint64_t stop_ns;    /* when the command gets SIGTERM. After that, orders can only make kill_ns earlier */
    uint64_t kill_ns;    /* when it gets SIGKILL */
    uint64_t handed_ns;  /* all signals from before are in this order or in earlier ones */
    struct signalfd_siginfo signal; /* to pass on, unless its number is 0 */
};

/**
 * Fork the guard for the command in `call->rest`. The process must have only one thread.
 *
 * @mask    The command's signal mask.
 * Returns  False with errno.
 */
bool guard_open(struct guard *guard, const struct call *call, const sigset_t *mask) MUST_USE;
/** False: the guard is paused or busy. A lost deadline is safe, because the guard then has an earlier one. */
bool guard_send(const struct guard *guard, const struct guard_order *order);
/** Stop the owner, whose signals are blocked, while its job is stopped. False: the guard has ended. */
bool guard_listen(struct guard *guard);
/** Kill what still runs, and wait for its end. Returns the command's exit code, as a shell gives it. */
int guard_close(struct guard *guard);

#endif
