#include "client/cli/commands/guard.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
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

enum { WAIT_MS_MAX = 1000, CODE_NOT_RUNNABLE = 126, CODE_NOT_FOUND = 127, CODE_SIGNALS = 128 };

/** What the guard tells the owner. */
struct notice {
    pid_t command;
    int stop_signal; /* with which the command has stopped, on behalf of its job; 0: the guard has ended it */
};

struct supervisor {
    int fd;
    int children_fd;
    pid_t owner;
    struct guard_order order;
    bool is_stopping;      /* the command has got SIGTERM */
    int stop_signal;       /* with which it is stopped now; or 0 */
    bool is_owner_stopped; /* by a notice */
    bool is_witness_stopped;
    struct relay relay;
};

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
static void rename_process(const struct call *call, const char *name)
{
    const uintptr_t begin = (uintptr_t)program_invocation_name;
    const uintptr_t end = (uintptr_t)call->rest[0];
    prctl(PR_SET_NAME, name);
    if (begin + strlen(name) >= end)
        return;
    memset(program_invocation_name, 0, end - begin);
    memcpy(program_invocation_name, name, strlen(name) + 1);
}

/* The program begins when the other end of `gate` is closed. Signals wait until then, and it has no handler for them.
 */
static pid_t start_command(const struct call *call, const sigset_t *mask, struct areg_tag tag, const int gate[2])
{
    const pid_t guard = getpid();
    const pid_t pid = fork();
    if (pid > 0)
        return pid;
    char text[AREG_TAG_TEXT_BYTES];
    char token[AREG_TAG_TEXT_BYTES];
    snprintf(token, sizeof token, "%" PRIu64, tag.z);
    if (pid == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == guard && close(gate[1]) == 0 &&
        read(gate[0], text, 1) == 0 && setenv("AREG_LEASE_TAG", areg_tag_print(tag, text), 1) == 0 &&
        setenv("AREG_LEASE_TOKEN", token, 1) == 0 && sigprocmask(SIG_SETMASK, mask, NULL) == 0)
        execvp(call->rest[0], call->rest);
    const int error = errno;
    call_warn(call, "cannot run %s: %s", call->rest[0], strerror(error));
    _exit(error == ENOENT ? CODE_NOT_FOUND : CODE_NOT_RUNNABLE);
}

/* False with errno. */
static bool start(struct supervisor *self, const struct call *call, const sigset_t *mask)
{
    struct relay *relay = &self->relay;
    int gate[2];
    int ends[2];
    if (pipe2(gate, O_CLOEXEC) != 0)
        return false;
    relay->group = getpgrp();
    relay->command = start_command(call, mask, self->order.tag, gate);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends) != 0 || (relay->witness = fork()) < 0)
        return false;
    if (relay->witness == 0) {
        rename_process(call, "signal-witness");
        close(self->fd);
        close(ends[0]);
        close(gate[1]);
        relay_witness(ends[1]);
        _exit(0);
    }
    relay->fd = ends[0];
    /* Both stay in the owner's job. A signal to that job must not kill or stop the guard. */
    setsid();
    close(ends[1]);
    close(gate[0]);
    close(gate[1]);
    return true;
}

static bool has_room_for_order(const struct supervisor *self)
{
    return self->relay.held.count < RELAY_COUNT_MAX;
}

/* Keep the newest order. Returns false if the owner is gone. */
static bool take_orders(struct supervisor *self)
{
    while (has_room_for_order(self)) {
        struct guard_order next;
        const ssize_t got = recv(self->fd, &next, sizeof next, MSG_DONTWAIT);
        if (got != (ssize_t)sizeof next)
            return got < 0 && errno == EAGAIN;
        if (next.signal.ssi_signo)
            relay_hold(&self->relay, &next.signal);
        relay_forget(&self->relay, next.handed_ns);
        if (!self->is_stopping || next.kill_ns < self->order.kill_ns)
            self->order = next;
    }
    return true;
}

static bool has_ended(struct supervisor *self, int *status)
{
    struct signalfd_siginfo info;
    while (read(self->children_fd, &info, sizeof info) > 0)
        continue;
    for (pid_t pid; (pid = waitpid(-1, status, WNOHANG | WUNTRACED | WCONTINUED)) > 0;) {
        if (pid == self->relay.witness)
            self->is_witness_stopped = WIFSTOPPED(*status);
        if (pid != self->relay.command)
            continue;
        if (!WIFSTOPPED(*status) && !WIFCONTINUED(*status))
            return true;
        self->stop_signal = WIFSTOPPED(*status) ? WSTOPSIG(*status) : 0;
        /* A new stop hides that the job has continued in between, so the owner needs a new notice. */
        self->is_owner_stopped &= !self->stop_signal;
    }
    return false;
}

static void continue_owner(struct supervisor *self)
{
    if (self->is_owner_stopped && getppid() == self->owner)
        kill(self->owner, SIGCONT);
    self->is_owner_stopped = false;
}

/* A shell sees only the owner. So that stops with the command, and goes on renewing beside one that does not stop. */
static void follow_job(struct supervisor *self)
{
    if (self->is_witness_stopped && self->relay.asked_ns > 0)
        kill(self->relay.witness, SIGCONT);
    if (!self->stop_signal) {
        continue_owner(self);
    } else if (self->relay.is_job_stopping && !self->is_owner_stopped) {
        const struct notice notice = {self->relay.command, self->stop_signal};
        self->is_owner_stopped = send(self->fd, &notice, sizeof notice, MSG_NOSIGNAL | MSG_DONTWAIT) > 0;
    }
    self->is_owner_stopped &= self->relay.is_job_stopping;
}

/* Returns the command's exit code; -1 if it had to be stopped. */
static int supervise(struct supervisor *self)
{
    const struct guard_order *order = &self->order;
    int status;
    while (!has_ended(self, &status)) {
        const bool has_owner = take_orders(self);
        const uint64_t relay_ns = relay_run(&self->relay);
        const uint64_t now_ns = clock_now_ns();
        if (!has_owner || now_ns >= order->kill_ns) {
            kill(self->relay.command, SIGKILL);
            return -1;
        }
        if (!self->is_stopping && now_ns >= order->stop_ns) {
            self->is_stopping = true;
            kill(self->relay.command, SIGTERM);
        }
        follow_job(self);
        const uint64_t wake_ns = u64_min(self->is_stopping ? order->kill_ns : order->stop_ns, relay_ns);
        struct pollfd events[] = {{.fd = has_room_for_order(self) ? self->fd : -1, .events = POLLIN},
                                  {.fd = self->children_fd, .events = POLLIN},
                                  {.fd = self->relay.fd, .events = POLLIN}};
        poll(events, 3, (int)u64_min((u64_max(wake_ns, now_ns) - now_ns) / MS + 1, WAIT_MS_MAX));
    }
    continue_owner(self);
    return self->is_stopping ? -1 : code_of(status);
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
    rename_process(call, "lease-guard");
    struct supervisor self = {.fd = fd, .children_fd = children_fd, .owner = getppid()};
    if (recv(fd, &self.order, sizeof self.order, 0) != (ssize_t)sizeof self.order)
        return 0;
    int code = -1;
    if (clock_now_ns() < self.order.stop_ns) {
        const bool has_started = start(&self, call, mask);
        if (!has_started)
            call_warn(call, "cannot supervise %s: %s", call->rest[0], strerror(errno));
        code = has_started ? supervise(&self) : CODE_NOT_RUNNABLE;
    }
    kill_descendants(call);
    if (code < 0)
        send(fd, &(struct notice){0}, sizeof(struct notice), MSG_NOSIGNAL);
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

bool guard_send(const struct guard *guard, const struct guard_order *order)
{
    return send(guard->fd, order, sizeof *order, MSG_NOSIGNAL | MSG_DONTWAIT) > 0;
}

static bool is_stopped(pid_t pid)
{
    char text[128];
    snprintf(text, sizeof text, "/proc/%d/stat", pid);
    FILE *file = fopen(text, "re");
    if (!file)
        return false;
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    fclose(file);
    const char *name_end = strrchr(text, ')');
    return name_end && strncmp(name_end, ") T", 3) == 0;
}

/* The job may continue at any moment. Before the look at the command, that shows; after it, it discards the signal. */
static void stop_with(struct notice notice)
{
    const int number = signal_stops_job(notice.stop_signal) ? notice.stop_signal : SIGTSTP;
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, number);
    raise(number);
    if (is_stopped(notice.command)) {
        sigprocmask(SIG_UNBLOCK, &signals, NULL);
        sigprocmask(SIG_BLOCK, &signals, NULL);
    }
}

bool guard_listen(struct guard *guard)
{
    for (;;) {
        struct notice notice;
        const ssize_t got = recv(guard->fd, &notice, sizeof notice, MSG_DONTWAIT);
        if (got < 0 && errno == ECONNRESET) /* Orders were left unread. */
            continue;
        if (got != (ssize_t)sizeof notice)
            return got < 0 && errno == EAGAIN;
        if (notice.stop_signal)
            stop_with(notice);
        else
            guard->was_stopped = true;
    }
}

int guard_close(struct guard *guard)
{
    int status = 0;
    shutdown(guard->fd, SHUT_WR);
    waitpid(guard->pid, &status, 0);
    if (guard->is_reaper && WIFSIGNALED(status))
        kill_descendants(guard->call);
    guard_listen(guard);
    close(guard->fd);
    return code_of(status);
}

/* NOLINTEND(concurrency-mt-unsafe) */
