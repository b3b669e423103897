#include "lab/cluster/process.h"

#include "core/base/check.h"
#include "core/cli/environment.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* Fields of /proc/PID/stat. */
struct process_stat {
    char state; /* of its first thread: 'R', 'S', 'T', 'Z', ... */
    uint64_t thread_count;
    uint64_t started_ticks;
};

static bool read_file(const char *path, char *to, size_t room_bytes)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    const ssize_t bytes = read(fd, to, room_bytes - 1);
    close(fd);
    to[bytes > 0 ? bytes : 0] = 0;
    return bytes > 0;
}

static bool read_stat(pid_t pid, struct process_stat *stat)
{
    char path[64];
    char text[1024];
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    if (pid <= 0 || !read_file(path, text, sizeof text))
        return false;
    /* The second field is the program's name in brackets, and may hold anything, brackets too. */
    const char *after_name = strrchr(text, ')');
    if (!after_name)
        return false;
    unsigned long long thread_count;
    unsigned long long started_ticks;
    const int fields =
        sscanf(after_name + 1, " %c %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %llu %*s %llu",
               &stat->state, &thread_count, &started_ticks);
    stat->thread_count = thread_count;
    stat->started_ticks = started_ticks;
    return fields == 3;
}

void process_boot_id(char boot_id[BOOT_ID_BYTES])
{
    if (!read_file("/proc/sys/kernel/random/boot_id", boot_id, BOOT_ID_BYTES))
        boot_id[0] = 0;
}

enum process_state process_state(struct process process)
{
    struct process_stat stat;
    if (!read_stat(process.pid, &stat) || stat.started_ticks != process.started_ticks)
        return PROCESS_GONE;
    /* The main thread of a killed process exits first, but its files stay open until the last thread has exited. */
    if ((stat.state == 'Z' || stat.state == 'X') && stat.thread_count <= 1)
        return PROCESS_GONE;
    return stat.state == 'T' ? PROCESS_PAUSED : PROCESS_RUNNING;
}

bool process_is_there(struct process process)
{
    return process_state(process) != PROCESS_GONE;
}

/* The CPU time of all threads of a process, including those that have exited. */
static uint64_t own_cpu_ns(pid_t pid)
{
    clockid_t clock;
    struct timespec used;
    if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0)
        return 0;
    return (uint64_t)used.tv_sec * 1000000000 + (uint64_t)used.tv_nsec;
}

/* The CPU time of descendants that have exited and were reaped. */
static uint64_t ended_children_cpu_ns(pid_t pid)
{
    char path[64];
    char text[1024];
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    const char *after_name = read_file(path, text, sizeof text) ? strrchr(text, ')') : NULL;
    unsigned long long user_ticks;
    unsigned long long system_ticks;
    if (!after_name || sscanf(after_name + 1, " %*c %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %llu %llu",
                              &user_ticks, &system_ticks) != 2)
        return 0;
    return (user_ticks + system_ticks) * (UINT64_C(1000000000) / (uint64_t)sysconf(_SC_CLK_TCK));
}

/* Append the children of all threads of `pid` to `pids`, up to `room`. Returns the new count. */
static unsigned append_children(pid_t pid, pid_t *pids, unsigned count, unsigned room)
{
    char path[320];
    char text[4096];
    snprintf(path, sizeof path, "/proc/%d/task", (int)pid);
    DIR *threads = opendir(path);
    if (!threads)
        return count;
    for (const struct dirent *thread; (thread = readdir(threads));) {
        snprintf(path, sizeof path, "/proc/%d/task/%s/children", (int)pid, thread->d_name);
        if (thread->d_name[0] == '.' || !read_file(path, text, sizeof text))
            continue;
        char *end = text;
        for (long child; count < room && (child = strtol(end, &end, 10)) > 0;)
            pids[count++] = (pid_t)child;
    }
    closedir(threads);
    return count;
}

uint64_t process_family_cpu_ns(pid_t pid)
{
    enum { FAMILY_COUNT_MAX = 256 };
    pid_t pids[FAMILY_COUNT_MAX] = {pid};
    uint64_t sum_ns = 0;
    unsigned count = 1;
    for (unsigned i = 0; i < count; i++) {
        sum_ns += own_cpu_ns(pids[i]) + ended_children_cpu_ns(pids[i]);
        count = append_children(pids[i], pids, count, FAMILY_COUNT_MAX);
    }
    return sum_ns;
}

uint64_t process_cpu_ns(struct process process)
{
    return process_is_there(process) ? process_family_cpu_ns(process.pid) : 0;
}

/* Open a pidfd. The start time is compared after opening, so that a reused pid cannot go unnoticed. */
static int open_process(struct process process)
{
    if (process.pid <= 0)
        return -1;
    const int fd = (int)syscall(SYS_pidfd_open, process.pid, 0); /* glibc has no function for it before 2.36 */
    if (fd >= 0 && !process_is_there(process)) {
        close(fd);
        return -1;
    }
    return fd;
}

enum areg_error process_signal(struct process process, int signal_number)
{
    const int fd = open_process(process);
    if (fd < 0)
        return AREG_ENOTFOUND;
    const long failed = syscall(SYS_pidfd_send_signal, fd, signal_number, NULL, 0);
    const int cause = errno;
    close(fd);
    if (!failed)
        return AREG_OK;
    return cause == ESRCH ? AREG_ENOTFOUND : AREG_EIO;
}

/* Remove the zombie if the process is our child; otherwise this has no effect. */
static void reap(struct process process)
{
    if (process.pid > 0)
        waitpid(process.pid, NULL, WNOHANG);
}

bool process_await_end(struct process process, uint32_t wait_ms)
{
    const int fd = open_process(process);
    bool has_ended = fd < 0;
    if (fd >= 0) {
        struct pollfd poll_fd = {.fd = fd, .events = POLLIN};
        has_ended = poll(&poll_fd, 1, (int)wait_ms) == 1 || !process_is_there(process);
        close(fd);
    }
    if (has_ended)
        reap(process);
    return has_ended;
}

enum areg_error process_ask_to_end(struct process process)
{
    /* A paused process handles SIGTERM only after it is resumed. SIGCONT goes first: at the exit, it would discard the
     * SIGSTOP by which LeakSanitizer halts the process, and the process would hang. */
    const enum areg_error error = process_signal(process, SIGCONT);
    return error ? error : process_signal(process, SIGTERM);
}

/* For free(); the strings are borrowed. NULL if out of memory. */
static char **shareable_variables(void)
{
    size_t count = 0;
    while (environ[count])
        count++;
    char **kept = calloc(count + 1, sizeof *kept);
    for (size_t from = 0, to = 0; kept && from < count; from++)
        if (environment_is_shareable(environ[from]))
            kept[to++] = environ[from];
    return kept;
}

/* The descriptors of a new process; -1: none. */
struct streams {
    int in_fd;
    int out_fd;
    int error_fd;
    int ready_fd;
};

/* Runs in the child, so it may call only functions that are safe after fork(). */
[[noreturn]] static void become(char *const argv[], char *const variables[], enum process_bond bond, pid_t parent,
                                struct streams streams)
{
    if (bond == PROCESS_ENDS_WITH_US)
        prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (bond == PROCESS_ENDS_WITH_US && getppid() != parent)
        _exit(127); /* the parent exited before prctl() */
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGINT, SIG_DFL);
    signal(SIGQUIT, SIG_DFL);
    signal(SIGPIPE, SIG_DFL);
    setsid();
    const int in_fd = streams.in_fd < 0 ? open("/dev/null", O_RDONLY) : streams.in_fd;
    const int ready_fd = streams.ready_fd;
    if (in_fd < 0 || dup2(in_fd, STDIN_FILENO) < 0 || dup2(streams.out_fd, STDOUT_FILENO) < 0 ||
        dup2(streams.error_fd, STDERR_FILENO) < 0)
        _exit(127);
    if (ready_fd >= 0 &&
        (ready_fd == PROCESS_READY_FD ? fcntl(ready_fd, F_SETFD, 0) < 0 : dup2(ready_fd, PROCESS_READY_FD) < 0))
        _exit(127);
    close_range(PROCESS_READY_FD + (ready_fd >= 0), ~0U, 0);
    execve(argv[0], argv, variables);
    dprintf(STDERR_FILENO, "%s: %s\n", argv[0], strerror(errno));
    _exit(127);
}

/* Closes the log and `pair[1]`, which belong to the new process. After a failure, it also closes `pair[0]`. */
static enum areg_error spawn(char *const argv[], enum process_bond bond, struct streams streams, const int pair[2],
                             struct process *process)
{
    const pid_t parent = getpid();
    char **variables = shareable_variables();
    const pid_t pid = variables && pair[0] >= 0 && streams.error_fd >= 0 ? fork() : -1;
    if (pid == 0)
        become(argv, variables, bond, parent, streams);
    const int cause = errno;
    const int unused_fds[] = {streams.error_fd == pair[1] ? -1 : streams.error_fd, pair[1], pid < 0 ? pair[0] : -1};
    free(variables);
    for (unsigned i = 0; i < sizeof unused_fds / sizeof unused_fds[0]; i++)
        if (unused_fds[i] >= 0)
            close(unused_fds[i]);
    *process = (struct process){0};
    errno = cause;
    if (pid < 0)
        return AREG_EIO;
    /* An unreaped child keeps its entry in /proc, even if it has exited already. */
    struct process_stat stat = {0};
    CHECK(read_stat(pid, &stat));
    *process = (struct process){.pid = pid, .started_ticks = stat.started_ticks};
    return AREG_OK;
}

static int open_log(const char *path)
{
    return open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
}

enum areg_error process_spawn(char *const argv[], const char *log_path, enum process_bond bond, struct process *process,
                              int *ready_fd)
{
    int pair[2] = {-1, -1};
    const int log_fd = pipe2(pair, O_CLOEXEC) == 0 ? open_log(log_path) : -1;
    const enum areg_error error = spawn(argv, bond, (struct streams){-1, log_fd, log_fd, pair[1]}, pair, process);
    *ready_fd = error ? -1 : pair[0];
    return error;
}

enum areg_error process_spawn_talking(const char *const argv[], const char *log_path, struct process *process, int *fd)
{
    int pair[2] = {-1, -1};
    const union {
        const char *const *given;
        char *const *passed; /* execve() changes nothing */
    } words = {argv};
    const bool has_pair = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0;
    const struct streams streams = {pair[1], pair[1], has_pair && log_path ? open_log(log_path) : pair[1], -1};
    const enum areg_error error = spawn(words.passed, PROCESS_ENDS_WITH_US, streams, pair, process);
    *fd = error ? -1 : pair[0];
    return error;
}
