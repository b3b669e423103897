#include "lab/simulator/campaign.h"

#include "core/cli/file.h"
#include "core/os/clock.h"
#include "core/text/units.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

/* The result of one seed. A worker sends it in a single write(), so it arrives whole. */
struct news {
    uint64_t seed;
    struct sim_report report;
};

static_assert(sizeof(struct news) <= 4096, "a result must fit into one atomic write to a pipe");

struct campaign_worker {
    pid_t pid; /* 0: not running */
    int news_fd;
    int order_fd; /* pipe that sends seeds to the worker; closing it ends the worker */
    int says_fd;  /* captures the worker's stderr, such as a failed assertion */
    bool is_busy;
    uint64_t seed;
    uint64_t seed_begin_ns;
};

struct campaign {
    const struct campaign_options *options;
    struct campaign_result *result;
    struct campaign_worker workers[CAMPAIGN_JOBS_MAX];
    uint64_t first_seed;
    uint64_t next_seed;
    uint64_t begin_ns;
    uint64_t shown_ns;
    int signal_fd; /* receives SIGINT and SIGTERM, so that partial results are still reported */
    bool has_given_up;
    char *why;
};

/* ---------------------------------------------------------------- state */

static bool read_state(struct campaign *campaign)
{
    const char *path = campaign->options->state_path;
    FILE *file = path ? fopen(path, "re") : NULL;
    if (!file) {
        if (!path || errno == ENOENT)
            return true;
        snprintf(campaign->why, SIM_WHY_BYTES, "%s: %s", path, strerror(errno));
        return false;
    }
    const bool is_number = fscanf(file, "%" SCNu64, &campaign->next_seed) == 1;
    fclose(file);
    if (!is_number)
        snprintf(campaign->why, SIM_WHY_BYTES, "%s: the file contains no seed; delete it to start again from --seed",
                 path);
    return is_number;
}

/* The smallest seed that has not finished. */
static uint64_t unfinished_seed(const struct campaign *campaign)
{
    uint64_t seed = campaign->next_seed;
    for (unsigned i = 0; i < campaign->options->jobs; i++)
        if (campaign->workers[i].is_busy && campaign->workers[i].seed < seed)
            seed = campaign->workers[i].seed;
    return seed;
}

static bool write_state(struct campaign *campaign)
{
    const char *path = campaign->options->state_path;
    char why[WHY_TEXT_BYTES];
    if (!path)
        return true;
    FILE *file = file_replace_begin(path);
    if (file)
        fprintf(file, "%" PRIu64 "\n", unfinished_seed(campaign));
    if (file_replace_end(file, path, why) == AREG_OK)
        return true;
    snprintf(campaign->why, SIM_WHY_BYTES, "%.*s", SIM_WHY_BYTES - 1, why);
    return false;
}

/* ---------------------------------------------------------------- workers */

[[noreturn]] static void work(const struct sim_options *with, int order_fd, int news_fd, int says_fd)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* results are useless without the parent */
    dup2(says_fd, STDERR_FILENO);
    static struct news news;
    uint64_t seed;
    while (read(order_fd, &seed, sizeof seed) == (ssize_t)sizeof seed) {
        struct sim_options options = *with;
        options.seed = seed;
        news.seed = seed;
        sim_run(&options, &news.report);
        if (write(news_fd, &news, sizeof news) != (ssize_t)sizeof news)
            break;
    }
    _exit(0);
}

static bool start_worker(struct campaign *campaign, struct campaign_worker *worker)
{
    int orders[2] = {-1, -1};
    int news[2] = {-1, -1};
    const int says_fd = memfd_create("areg-lab sim", MFD_CLOEXEC);
    if (says_fd < 0 || pipe2(orders, O_CLOEXEC) != 0 || pipe2(news, O_CLOEXEC) != 0) {
        const int cause = errno;
        close(says_fd);
        close(orders[0]);
        close(orders[1]);
        errno = cause;
        return false;
    }
    fflush(NULL);
    const pid_t pid = fork();
    if (pid == 0) {
        /* Close the other workers' pipes, or those workers would never see the end of their input. */
        for (unsigned i = 0; i < campaign->options->jobs; i++)
            if (campaign->workers[i].pid)
                close(campaign->workers[i].order_fd);
        close(orders[1]);
        work(&campaign->options->sim, orders[0], news[1], says_fd);
    }
    close(orders[0]);
    close(news[1]);
    if (pid < 0) {
        close(orders[1]);
        close(news[0]);
        close(says_fd);
        return false;
    }
    *worker = (struct campaign_worker){.pid = pid, .news_fd = news[0], .order_fd = orders[1], .says_fd = says_fd};
    return true;
}

/* Close the worker's pipes and wait for it to exit. Returns its wait status. */
static int stop_worker(struct campaign_worker *worker)
{
    int status = 0;
    close(worker->order_fd);
    close(worker->news_fd);
    close(worker->says_fd);
    while (waitpid(worker->pid, &status, 0) < 0 && errno == EINTR) {
    }
    worker->pid = 0;
    worker->is_busy = false;
    return status;
}

static void kill_worker(struct campaign_worker *worker)
{
    kill(worker->pid, SIGKILL);
    stop_worker(worker);
}

static bool is_over(const struct campaign *campaign)
{
    const struct campaign_options *options = campaign->options;
    const uint64_t last_count = campaign->next_seed - campaign->first_seed;
    return last_count >= options->seed_count || campaign->result->broken_count >= options->broken_max ||
           (options->run_ns != UINT64_MAX && clock_now_ns() - campaign->begin_ns >= options->run_ns);
}

static bool give_order(struct campaign *campaign, struct campaign_worker *worker)
{
    if (is_over(campaign))
        return true;
    if (!worker->pid && !start_worker(campaign, worker)) {
        snprintf(campaign->why, SIM_WHY_BYTES, "cannot start a process: %s", strerror(errno));
        return false;
    }
    worker->seed = campaign->next_seed++;
    worker->seed_begin_ns = clock_now_ns();
    worker->is_busy = true;
    /* If the worker has died, reading its result detects that. */
    const ssize_t written = write(worker->order_fd, &worker->seed, sizeof worker->seed);
    (void)written;
    return true;
}

/* ---------------------------------------------------------------- results */

/* Add a struct or an array that consists only of uint64_t counters to another. */
static void add_counters(void *to, const void *from, size_t bytes)
{
    uint64_t *sums = to;
    const uint64_t *counts = from;
    for (size_t i = 0; i < bytes / sizeof *sums; i++)
        sums[i] += counts[i];
}

static void keep_broken(struct campaign *campaign, uint64_t seed, const char *name, const char *why)
{
    struct campaign_result *result = campaign->result;
    if (campaign->options->shows_broken)
        fprintf(stderr, "%sseed %" PRIu64 " is broken: %s\n", campaign->options->shows_progress ? "\n" : "", seed,
                name);
    unsigned at = result->broken_kept < CAMPAIGN_BROKEN_MAX ? result->broken_kept++ : CAMPAIGN_BROKEN_MAX - 1;
    result->broken_count++;
    for (; at > 0 && result->broken[at - 1].seed > seed; at--)
        result->broken[at] = result->broken[at - 1];
    struct campaign_broken *kept = &result->broken[at];
    kept->seed = seed;
    snprintf(kept->name, sizeof kept->name, "%s", name);
    snprintf(kept->why, sizeof kept->why, "%s", why);
}

static void take_news(struct campaign *campaign, struct campaign_worker *worker, const struct news *news)
{
    struct campaign_result *result = campaign->result;
    const struct sim_report *report = &news->report;
    worker->is_busy = false;
    result->seed_count++;
    result->sum.event_count += report->event_count;
    result->sum.op_count += report->op_count;
    result->sum.virtual_ns += report->virtual_ns;
    result->sum.rebuilt_count += report->rebuilt_count;
    result->sum.late_read_count += report->late_read_count;
    result->sum.kept_read_count += report->kept_read_count;
    result->sum.direct_taken_count += report->direct_taken_count;
    result->sum.direct_declined_count += report->direct_declined_count;
    result->sum.handoff_count += report->handoff_count;
    add_counters(&result->sum.reads, &report->reads, sizeof report->reads);
    add_counters(&result->sum.writes, &report->writes, sizeof report->writes);
    add_counters(&result->sum.reconfigurations, &report->reconfigurations, sizeof report->reconfigurations);
    add_counters(&result->sum.decided, &report->decided, sizeof report->decided);
    add_counters(&result->sum.roles, &report->roles, sizeof report->roles);
    add_counters(&result->sum.copies, &report->copies, sizeof report->copies);
    add_counters(&result->sum.audits, &report->audits, sizeof report->audits);
    add_counters(&result->sum.maps, &report->maps, sizeof report->maps);
    add_counters(&result->sum.machines, &report->machines, sizeof report->machines);
    add_counters(&result->sum.sessions, &report->sessions, sizeof report->sessions);
    add_counters(&result->sum.backups, &report->backups, sizeof report->backups);
    add_counters(&result->sum.objects, &report->objects, sizeof report->objects);
    add_counters(&result->sum.watches, &report->watches, sizeof report->watches);
    add_counters(&result->sum.disasters, &report->disasters, sizeof report->disasters);
    add_counters(&result->sum.fault_counts, &report->fault_counts, sizeof report->fault_counts);
    if (report->broken[0])
        keep_broken(campaign, news->seed, report->broken, report->why);
}

/* The worker died during a seed: an assertion failed, or it crashed. */
static void take_death(struct campaign *campaign, struct campaign_worker *worker)
{
    char why[SIM_WHY_BYTES];
    char says[SIM_WHY_BYTES / 2] = "";
    const uint64_t seed = worker->seed;
    const ssize_t says_bytes = pread(worker->says_fd, says, sizeof says - 1, 0);
    says[says_bytes > 0 ? says_bytes : 0] = 0;
    const char *line = says + strspn(says, "=\n"); /* skip the line of '=' that sanitizers print first */
    says[strcspn(line, "\n") + (size_t)(line - says)] = 0;
    const int status = stop_worker(worker);
    if (WIFSIGNALED(status))
        snprintf(why, sizeof why, "ended by signal %d (%s): %s", WTERMSIG(status), strsignal(WTERMSIG(status)), line);
    else
        snprintf(why, sizeof why, "ended with exit code %d: %s", WEXITSTATUS(status), line);
    campaign->result->seed_count++;
    keep_broken(campaign, seed, "assertion", why);
}

static void take_hang(struct campaign *campaign, struct campaign_worker *worker)
{
    char why[SIM_WHY_BYTES];
    char limit[UNITS_TEXT_BYTES];
    snprintf(why, sizeof why, "the run did not end within %s of real time",
             units_print_duration(campaign->options->seed_ns_max, limit));
    kill_worker(worker);
    campaign->result->seed_count++;
    keep_broken(campaign, worker->seed, "hangs", why);
}

static void hear(struct campaign *campaign, struct campaign_worker *worker)
{
    static struct news news;
    const ssize_t bytes = read(worker->news_fd, &news, sizeof news);
    if (bytes == (ssize_t)sizeof news)
        take_news(campaign, worker, &news);
    else if (bytes >= 0 || errno != EINTR)
        take_death(campaign, worker);
}

static bool gives_up(struct campaign *campaign)
{
    const uint64_t timeout_ns = campaign->options->timeout_ns;
    char limit[UNITS_TEXT_BYTES];
    if (clock_now_ns() - campaign->begin_ns < timeout_ns)
        return false;
    campaign->has_given_up = true;
    snprintf(campaign->why, SIM_WHY_BYTES, "timed out after %s; increase --timeout to run longer",
             units_print_duration(timeout_ns, limit));
    return true;
}

static void take_signals(struct campaign *campaign, sigset_t *before)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGTERM);
    sigprocmask(SIG_BLOCK, &set, before);
    campaign->signal_fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static bool is_interrupted(struct campaign *campaign)
{
    struct signalfd_siginfo signal;
    if (campaign->signal_fd < 0 || read(campaign->signal_fd, &signal, sizeof signal) != (ssize_t)sizeof signal)
        return false;
    campaign->has_given_up = true;
    snprintf(campaign->why, SIM_WHY_BYTES, "interrupted");
    return true;
}

static void show_progress(struct campaign *campaign)
{
    const uint64_t now = clock_now_ns();
    if (!campaign->options->shows_progress || now - campaign->shown_ns < 500000000)
        return;
    campaign->shown_ns = now;
    char elapsed[UNITS_TEXT_BYTES];
    fprintf(stderr, "\r%" PRIu64 " seeds, %" PRIu64 " events, %" PRIu64 " broken, %s ", campaign->result->seed_count,
            campaign->result->sum.event_count, campaign->result->broken_count,
            units_print_duration((now - campaign->begin_ns) / 1000000000 * 1000000000, elapsed));
}

/* ---------------------------------------------------------------- the campaign */

/* Wait for results, and give idle workers new seeds. Returns false when all workers are done, or on an error. */
static bool turn(struct campaign *campaign)
{
    struct pollfd fds[CAMPAIGN_JOBS_MAX + 1];
    unsigned busy[CAMPAIGN_JOBS_MAX];
    unsigned busy_count = 0;
    for (unsigned i = 0; i < campaign->options->jobs; i++) {
        if (!campaign->workers[i].is_busy)
            continue;
        fds[busy_count] = (struct pollfd){.fd = campaign->workers[i].news_fd, .events = POLLIN};
        busy[busy_count++] = i;
    }
    if (busy_count == 0)
        return false;
    fds[busy_count] = (struct pollfd){.fd = campaign->signal_fd, .events = POLLIN};
    if (poll(fds, busy_count + 1, 500) < 0 && errno != EINTR) {
        snprintf(campaign->why, SIM_WHY_BYTES, "cannot wait for the child processes: %s", strerror(errno));
        return false;
    }
    for (unsigned i = 0; i < busy_count; i++) {
        struct campaign_worker *worker = &campaign->workers[busy[i]];
        if (fds[i].revents != 0)
            hear(campaign, worker);
        else if (clock_now_ns() - worker->seed_begin_ns >= campaign->options->seed_ns_max)
            take_hang(campaign, worker);
        if (!worker->is_busy && !give_order(campaign, worker))
            return false;
    }
    show_progress(campaign);
    return write_state(campaign) && !gives_up(campaign) && !is_interrupted(campaign);
}

enum areg_error campaign_run(const struct campaign_options *options, struct campaign_result *result,
                             char why[SIM_WHY_BYTES])
{
    struct campaign campaign = {.options = options, .result = result, .next_seed = options->first_seed, .why = why};
    *result = (struct campaign_result){0};
    why[0] = 0;
    campaign.begin_ns = campaign.shown_ns = clock_now_ns();
    if (!read_state(&campaign))
        return AREG_EIO;
    campaign.first_seed = campaign.next_seed;
    signal(SIGPIPE, SIG_IGN); /* a write to a dead worker must not end the campaign */
    sigset_t signals;
    take_signals(&campaign, &signals);
    bool goes_on = true;
    for (unsigned i = 0; goes_on && i < options->jobs; i++)
        goes_on = give_order(&campaign, &campaign.workers[i]);
    while (goes_on && turn(&campaign)) {
    }
    for (unsigned i = 0; i < options->jobs; i++) {
        if (campaign.workers[i].is_busy)
            kill_worker(&campaign.workers[i]);
        else if (campaign.workers[i].pid)
            stop_worker(&campaign.workers[i]);
    }
    close(campaign.signal_fd);
    sigprocmask(SIG_SETMASK, &signals, NULL);
    if (options->shows_progress)
        fprintf(stderr, "\r%60s\r", "");
    result->wall_ns = clock_now_ns() - campaign.begin_ns;
    if (campaign.has_given_up)
        return AREG_ECANCELED;
    return why[0] ? AREG_EIO : AREG_OK;
}
