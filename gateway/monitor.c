#include "gateway/monitor.h"

#include "client/cli/cluster_choice.h"
#include "core/os/program_path.h"
#include "gateway/gateway.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define IDLE_NS (10 * SECOND)
#define SILENCE_NS (15 * SECOND)
#define RESTART_NS SECOND
#define REPORT_START "{\"v\":1,\"time\":"

enum { READ_BYTES = 64 << 10, LINE_BYTES_MAX = 8 << 20, ERROR_ITEM_COUNT_MAX = 64 };

/* ---------------------------------------------------------------- the child */

static void stop(struct monitor *monitor)
{
    if (!monitor->pid)
        return;
    kill(monitor->pid, SIGKILL);
    close(monitor->fd);
    while (waitpid(monitor->pid, NULL, 0) < 0 && errno == EINTR)
        continue;
    monitor->pid = 0;
    free(monitor->input.at);
    monitor->input = (struct monitor_line){0};
}

static void fail(struct monitor *monitor, const char *cause, const char *advice)
{
    why_fail(monitor->failure, AREG_EUNAVAIL, "%s; %s", cause, advice);
    monitor->failure_ns = clock_now_ns();
    stop(monitor);
    if (gateway_may_warn(&monitor->warning_ns))
        log_write(monitor->log, LOG_WARN, "the console cannot show the cluster: %s", monitor->failure);
}

/* Returns 0 or an errno. `arguments` is a void pointer because posix_spawn() lacks const. */
static int spawn(pid_t *pid, void *arguments, int output_fd)
{
    char *const *argv = arguments;
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t none;
    sigemptyset(&none);
    posix_spawn_file_actions_init(&files);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    int error = posix_spawn_file_actions_adddup2(&files, output_fd, STDOUT_FILENO);
    error = error ? error : posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    error = error ? error : posix_spawn(pid, argv[0], &files, &attributes, argv, environ);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
    return error;
}

/* Seeds may be the path of a settings file, whose other settings must stay. */
static struct common_flags choose_flags(const struct monitor *monitor)
{
    struct common_flags flags = *monitor->flags;
    const char *where = flags.seeds ? flags.seeds : cluster_choice_environment();
    const char *path = where && !strstr(where, "://") ? where : NULL;
    if (monitor->seeds[0] && !(path && flags.config)) {
        flags.seeds = monitor->seeds;
        flags.config = path ? path : flags.config;
    }
    return flags;
}

/* If the gateway is killed, the child ends at its next line. */
static int start_program(struct monitor *monitor, const char *path)
{
    const struct common_flags flags = choose_flags(monitor);
    const char *given[][2] = {{"--seeds", flags.seeds}, {"--config", flags.config}, {"--secret", flags.secret}};
    const char *arguments[12] = {path, "top", "--status", "--interval", "2s"};
    for (size_t i = 0, count = 5; i < sizeof given / sizeof *given; i++)
        if (given[i][1]) {
            arguments[count++] = given[i][0];
            arguments[count++] = given[i][1];
        }
    int fds[2];
    if (pipe2(fds, O_CLOEXEC) != 0)
        return errno;
    pid_t pid = 0;
    const int error = fcntl(fds[0], F_SETFL, O_NONBLOCK) != 0 ? errno : spawn(&pid, (void *)arguments, fds[1]);
    close(fds[1]);
    if (error) {
        close(fds[0]);
        return error;
    }
    monitor->pid = pid;
    monitor->fd = fds[0];
    monitor->heard_ns = clock_now_ns();
    return 0;
}

static void start(struct monitor *monitor)
{
    char path[PATH_MAX];
    char text[128];
    if (!program_find("areg-reconfig", path)) {
        fail(monitor, "the gateway does not find areg-reconfig", "install it beside the gateway, or in its PATH");
        return;
    }
    const int error = start_program(monitor, path);
    if (error)
        fail(monitor, "the gateway cannot start areg-reconfig", strerror_r(error, text, sizeof text));
}

/* ---------------------------------------------------------------- its lines */

static void take_error(struct monitor *monitor, struct slice line)
{
    struct fields fields = {0};
    json_t *document = fields_parse(&fields, line, ERROR_ITEM_COUNT_MAX);
    const char *message = fields_text(&fields, document, "message");
    const bool is_unreached = text_is(fields_text(&fields, document, "error"), "unavailable");
    fail(monitor, message ? message : "areg-reconfig prints something unknown",
         is_unreached ? "check that the hosts run, and that the gateway's machine reaches them"
                      : "on the gateway's machine, try: areg-reconfig top --status");
    json_decref(document);
}

/* Of several whole lines, only the last counts. */
static void take_lines(struct monitor *monitor, const char *end)
{
    struct monitor_line *input = &monitor->input;
    const char *before = memrchr(input->at, '\n', (size_t)(end - input->at));
    const char *begin = before ? before + 1 : input->at;
    const size_t bytes = (size_t)(end - begin);
    if (bytes <= strlen(REPORT_START) || memcmp(begin, REPORT_START, strlen(REPORT_START)) != 0 || end[-1] != '}') {
        take_error(monitor, slice_borrow(begin, bytes));
        return;
    }
    char *copy = strndup(begin, bytes);
    if (copy) {
        free(monitor->report.at);
        monitor->report = (struct monitor_line){.at = copy, .bytes = strlen(copy)};
        monitor->report_ns = monitor->heard_ns = clock_now_ns();
    }
    input->bytes -= (size_t)(end + 1 - input->at);
    memmove(input->at, end + 1, input->bytes);
}

static bool make_room(struct monitor_line *line)
{
    if (line->bytes + READ_BYTES <= line->room_bytes)
        return true;
    const size_t room_bytes = 2 * line->bytes + READ_BYTES;
    char *moved = line->bytes < LINE_BYTES_MAX ? realloc(line->at, room_bytes) : NULL;
    if (moved) {
        line->at = moved;
        line->room_bytes = room_bytes;
    }
    return moved != NULL;
}

/* False: it has nothing more for now. */
static bool read_child(struct monitor *monitor)
{
    struct monitor_line *input = &monitor->input;
    if (!make_room(input)) {
        fail(monitor, "the gateway has no memory for the report", "use: areg-reconfig status");
        return false;
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): the descriptor does not block */
    const ssize_t bytes = read(monitor->fd, input->at + input->bytes, READ_BYTES);
    if (bytes == 0)
        fail(monitor, "the gateway's areg-reconfig has ended", "try again");
    if (bytes <= 0)
        return false;
    const char *end = memrchr(input->at + input->bytes, '\n', (size_t)bytes);
    input->bytes += (size_t)bytes;
    if (end)
        take_lines(monitor, end);
    return true;
}

static void tend(struct monitor *monitor)
{
    while (monitor->pid && read_child(monitor))
        continue;
    const uint64_t now_ns = clock_now_ns();
    if (now_ns > monitor->asked_ns + IDLE_NS)
        stop(monitor);
    else if (monitor->pid && now_ns > monitor->heard_ns + SILENCE_NS)
        fail(monitor, "the gateway's areg-reconfig hangs", "try again");
}

/* ---------------------------------------------------------------- readers */

enum monitor_answer monitor_ask(struct monitor *monitor, uint64_t since_ns, size_t *bytes, char why[WHY_TEXT_BYTES])
{
    enum monitor_answer answer = MONITOR_WAIT;
    pthread_mutex_lock(&monitor->lock);
    monitor->asked_ns = clock_now_ns();
    if (!monitor->pid && monitor->asked_ns > monitor->failure_ns + RESTART_NS)
        start(monitor);
    tend(monitor);
    if (monitor->report_ns > since_ns && monitor->report_ns > monitor->failure_ns) {
        answer = MONITOR_REPORT;
        *bytes = monitor->report.bytes;
    } else if (monitor->failure_ns > since_ns) {
        answer = MONITOR_FAILURE;
        memcpy(why, monitor->failure, WHY_TEXT_BYTES);
    }
    pthread_mutex_unlock(&monitor->lock);
    return answer;
}

void monitor_print(struct monitor *monitor, FILE *to)
{
    pthread_mutex_lock(&monitor->lock);
    fwrite(monitor->report.at + 1, 1, monitor->report.bytes - 2, to);
    pthread_mutex_unlock(&monitor->lock);
}

void monitor_take_seeds(struct monitor *monitor, struct areg_client *client)
{
    char seeds[MONITOR_SEEDS_BYTES];
    const size_t bytes = areg_seeds(client, seeds, sizeof seeds);
    pthread_mutex_lock(&monitor->lock);
    memcpy(monitor->seeds, seeds, bytes + 1);
    pthread_mutex_unlock(&monitor->lock);
}

void monitor_tend(struct monitor *monitor)
{
    pthread_mutex_lock(&monitor->lock);
    tend(monitor);
    pthread_mutex_unlock(&monitor->lock);
}

void monitor_fini(struct monitor *monitor)
{
    stop(monitor);
    free(monitor->report.at);
}
