#include "server/daemon/relaunch.h"

#include "server/store/store.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

/* The cause travels in the environment, since a damaged disk may refuse the store's marker. */
#define CAUSE_NAME "AREGD_DAMAGE"

/* A signal handler has no argument, so this is global. */
static struct {
    char **argv;
    char **variables; /* the environment, and `cause`; NULL: there was no memory */
    char program[PATH_MAX];
    char cause[sizeof CAUSE_NAME "=" + STORE_WHY_BYTES];
    int kept_fd;
    int fd_count_max;
    int parent_signal; /* for the end of the parent; threads do not inherit it */
    atomic_bool is_forbidden;
    atomic_flag has_begun;
} launch = {.cause = CAUSE_NAME "=", .has_begun = ATOMIC_FLAG_INIT};

void relaunch_prepare(char **argv, int kept_fd)
{
    struct rlimit limit = {0};
    size_t count = 0;
    while (environ[count])
        count++;
    launch.argv = argv;
    launch.kept_fd = kept_fd;
    getrlimit(RLIMIT_NOFILE, &limit);
    launch.fd_count_max = limit.rlim_max < INT_MAX ? (int)limit.rlim_max : INT_MAX;
    prctl(PR_GET_PDEATHSIG, &launch.parent_signal);
    /* By its path, so that the process keeps its name. */
    if (readlink("/proc/self/exe", launch.program, sizeof launch.program - 1) < 0)
        launch.program[0] = 0;
    launch.variables = calloc(count + 2, sizeof *launch.variables);
    if (!launch.variables)
        return;
    launch.variables[0] = launch.cause;
    memcpy(launch.variables + 1, environ, count * sizeof *environ);
}

const char *relaunch_cause(void)
{
    return getenv(CAUSE_NAME);
}

void relaunch_forbid(void)
{
    atomic_store(&launch.is_forbidden, true);
}

/* Libraries leave some descriptors inheritable, and these would keep the port or the store's lock. */
static void mark_descriptors(void)
{
    if (close_range(STDERR_FILENO + 1, UINT_MAX, CLOSE_RANGE_CLOEXEC) != 0)
        for (int fd = STDERR_FILENO + 1; fd < launch.fd_count_max; fd++)
            fcntl(fd, F_SETFD, FD_CLOEXEC);
    fcntl(launch.kept_fd, F_SETFD, 0);
}

static void say(const char *text)
{
    if (write(STDERR_FILENO, text, strlen(text)) < 0)
        return;
}

void relaunch_damaged(const char *why)
{
    while (atomic_flag_test_and_set(&launch.has_begun))
        pause(); /* Another thread ends this one. */
    memcpy(launch.cause + strlen(CAUSE_NAME "="), why, strnlen(why, STORE_WHY_BYTES - 1));
    const bool is_forbidden = atomic_load(&launch.is_forbidden);
    if (launch.variables && !is_forbidden) {
        mark_descriptors();
        prctl(PR_SET_PDEATHSIG, launch.parent_signal);
        execve(launch.program, launch.argv, launch.variables);
        execve("/proc/self/exe", launch.argv, launch.variables);
    }
    say("aregd: ");
    say(why);
    say(is_forbidden ? ". The host will be fenced at its next start\n"
                     : ". The host stops, since it cannot restart itself\n");
    _exit(1);
}
