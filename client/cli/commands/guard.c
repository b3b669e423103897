#include "client/cli/commands/guard.h"

#include "core/minmax.h"
#include "core/os/clock.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* NOLINTBEGIN(concurrency-mt-unsafe): the guard's process has one thread */

enum { NS_PER_MS = 1000000, WAIT_MS_MAX = 1000, CODE_NOT_RUNNABLE = 126, CODE_NOT_FOUND = 127, CODE_SIGNALS = 128 };

static int code_of(int status)
{
    return WIFSIGNALED(status) ? CODE_SIGNALS + WTERMSIG(status) : WEXITSTATUS(status);
}

/* ---------------------------------------------------------------- descendants */

static bool is_own_child(pid_t pid)
{
    siginfo_t info;
    return pid > 0 && waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/* Returns whether a child belongs to another user, as under sudo, and so has not got the signal. */
static bool kill_children(DIR *processes)
{
    bool is_denied = false;
    rewinddir(processes);
    for (const struct dirent *entry; (entry = readdir(processes));) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        is_denied |= is_own_child(pid) && kill(pid, SIGKILL) != 0 && errno == EPERM;
    }
    return is_denied;
}

/* A subreaper inherits the children of each child that dies, so this reaches all descendants, also daemons. */
static void kill_descendants(const struct call *call)
{
    DIR *processes = opendir("/proc");
    if (!processes)
        return;
    bool has_warned = false;
    for (unsigned pause_ms = 1; waitpid(-1, NULL, WNOHANG) >= 0; pause_ms += pause_ms < WAIT_MS_MAX) {
        if (kill_children(processes) && !has_warned) {
            has_warned = true;
            call_warn(call, "cannot kill a process of another user, so it may outlast the lease; waiting for its end. "
                            "Next time, run areg as that user");
        }
        poll(NULL, 0, (int)pause_ms);
        while (waitpid(-1, NULL, WNOHANG) > 0)
            continue;
    }
    closedir(processes);
}

/* ---------------------------------------------------------------- the guard's process */

/* "killall -9 areg" and "pkill -9 -f 'areg lease'" must miss the guard, or the command's children would survive. */
static void rename_process(const struct call *call)
{
    static const char name[] = "lease-guard";
    const uintptr_t begin = (uintptr_t)program_invocation_name;
    const uintptr_t end = (uintptr_t)call->rest[0];
    prctl(PR_SET_NAME, name);
    if (begin + sizeof name > end)
        return;
    memset(program_invocation_name, 0, end - begin);
    memcpy(program_invocation_name, name, sizeof name);
}

static pid_t start_command(const struct call *call, const sigset_t *mask, struct areg_tag tag)
{
    const pid_t guard = getpid();
    const pid_t pid = fork();
    if (pid > 0) {
        /* The command stays in the owner's job. A signal to that job must not kill or stop the guard. */
        setsid();
        return pid;
    }
    char text[AREG_TAG_TEXT_BYTES];
    char token[AREG_TAG_TEXT_BYTES];
    snprintf(token, sizeof token, "%" PRIu64, tag.z);
    if (pid == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == guard &&
        setenv("AREG_LEASE_TAG", areg_tag_print(tag, text), 1) == 0 && setenv("AREG_LEASE_TOKEN", token, 1) == 0 &&
        sigprocmask(SIG_SETMASK, mask, NULL) == 0)
        execvp(call->rest[0], call->rest);
    const int error = errno;
    call_warn(call, "cannot run %s: %s", call->rest[0], strerror(error));
    _exit(error == ENOENT ? CODE_NOT_FOUND : CODE_NOT_RUNNABLE);
}

/* Pass signals on, and keep the newest order. Returns false if the owner is gone. */
static bool take_orders(int fd, pid_t command, struct guard_order *order, bool is_stopping)
{
    struct guard_order next;
    ssize_t got;
    while ((got = recv(fd, &next, sizeof next, MSG_DONTWAIT)) == (ssize_t)sizeof next) {
        if (next.signal)
            kill(command, (int)next.signal);
        if (!is_stopping || next.kill_ns < order->kill_ns)
            *order = next;
    }
    return got < 0 && errno == EAGAIN;
}

static bool has_ended(pid_t command, int children_fd, int *status)
{
    struct signalfd_siginfo info;
    while (read(children_fd, &info, sizeof info) > 0)
        continue;
    for (pid_t pid; (pid = waitpid(-1, status, WNOHANG)) > 0;)
        if (pid == command)
            return true;
    return false;
}

/* Returns the command's exit code; -1 if it had to be stopped. */
static int supervise(int fd, int children_fd, pid_t command, struct guard_order order)
{
    bool is_stopping = false;
    int status;
    while (!has_ended(command, children_fd, &status)) {
        const bool has_owner = take_orders(fd, command, &order, is_stopping);
        const uint64_t now_ns = clock_now_ns();
        if (!has_owner || now_ns >= order.kill_ns) {
            kill(command, SIGKILL);
            return -1;
        }
        if (!is_stopping && now_ns >= order.stop_ns) {
            is_stopping = true;
            kill(command, SIGTERM);
        }
        const uint64_t wait_ms = ((is_stopping ? order.kill_ns : order.stop_ns) - now_ns) / NS_PER_MS + 1;
        struct pollfd events[] = {{.fd = fd, .events = POLLIN}, {.fd = children_fd, .events = POLLIN}};
        poll(events, 2, (int)u64_min(wait_ms, WAIT_MS_MAX));
    }
    return is_stopping ? -1 : code_of(status);
}

/* Returns the guard's exit code. It blocks all signals, since only its owner may end it. */
static int run_guard(const struct call *call, const sigset_t *mask, int fd)
{
    sigset_t signals;
    sigfillset(&signals);
    sigprocmask(SIG_SETMASK, &signals, NULL);
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    const int children_fd = signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC);
    if (children_fd < 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0) {
        call_warn(call, "cannot supervise %s: %s", call->rest[0], strerror(errno));
        return CODE_NOT_RUNNABLE;
    }
    rename_process(call);
    struct guard_order order;
    if (recv(fd, &order, sizeof order, 0) != (ssize_t)sizeof order)
        return 0;
    const bool is_late = clock_now_ns() >= order.stop_ns;
    const int code = is_late ? -1 : supervise(fd, children_fd, start_command(call, mask, order.tag), order);
    kill_descendants(call);
    if (code < 0) /* One byte tells the owner that the command was stopped. */
        send(fd, "", 1, MSG_NOSIGNAL);
    return code < 0 ? CODE_SIGNALS + SIGKILL : code;
}

/* ---------------------------------------------------------------- the owner */

bool guard_open(struct guard *guard, const struct call *call, const sigset_t *mask)
{
    int ends[2];
    if (signal(SIGCHLD, SIG_DFL) == SIG_ERR || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return false;
    /* If the guard is killed, the owner kills all children that it has. So it must not have had any before. */
    siginfo_t info;
    const bool is_reaper =
        waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) != 0 && prctl(PR_SET_CHILD_SUBREAPER, 1) == 0;
    *guard = (struct guard){.call = call, .pid = fork(), .fd = ends[0], .is_reaper = is_reaper};
    if (guard->pid == 0) {
        close(ends[0]);
        _exit(run_guard(call, mask, ends[1]));
    }
    close(ends[1]);
    if (guard->pid < 0)
        close(ends[0]);
    return guard->pid > 0;
}

/* An order is dropped only if the guard is paused. That is safe: the guard then has an earlier deadline. */
void guard_send(const struct guard *guard, const struct guard_order *order)
{
    send(guard->fd, order, sizeof *order, MSG_NOSIGNAL | MSG_DONTWAIT);
}

int guard_close(struct guard *guard, bool *was_stopped)
{
    int status = 0;
    char mark;
    shutdown(guard->fd, SHUT_WR);
    waitpid(guard->pid, &status, 0);
    if (guard->is_reaper && WIFSIGNALED(status))
        kill_descendants(guard->call);
    ssize_t got = recv(guard->fd, &mark, 1, MSG_DONTWAIT);
    if (got < 0 && errno == ECONNRESET) /* Orders were left unread. */
        got = recv(guard->fd, &mark, 1, MSG_DONTWAIT);
    *was_stopped = got == 1;
    close(guard->fd);
    return code_of(status);
}

/* NOLINTEND(concurrency-mt-unsafe) */
