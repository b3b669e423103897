#include "lab/remote/agent.h"

#include "core/cli/file.h"
#include "lab/program.h"
#include "lab/remote/site.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

struct agent {
    struct site_stop stop;
    struct site *site;
    char dir[PATH_MAX]; /* "": none yet */
    int lock_fd;        /* held while the agent lives */
    struct site_request request;
    struct site_reply reply;
};

/* Remove the directories of agents that were killed. Their names are like `name`, up to its last six characters. */
static void sweep(const char *parent, const char *name)
{
    DIR *dir = opendir(parent);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): one thread reads this stream
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        char path[PATH_MAX + sizeof entry->d_name];
        if (strlen(entry->d_name) != strlen(name) || strncmp(entry->d_name, name, strlen(name) - 6) != 0)
            continue;
        snprintf(path, sizeof path, "%s/%s/agent.lock", parent, entry->d_name);
        const int fd = open(path, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
        *strrchr(path, '/') = 0;
        if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0)
            file_remove_tree(path);
        if (fd >= 0)
            close(fd);
    }
    if (dir)
        closedir(dir);
}

/* The lock gets its name when it is held, so a sweep never takes a new directory for an old one. */
static bool lock_dir(struct agent *agent)
{
    char fresh[LOCAL_PATH_BYTES];
    char held[LOCAL_PATH_BYTES];
    snprintf(fresh, sizeof fresh, "%s/agent.new", agent->dir);
    snprintf(held, sizeof held, "%s/agent.lock", agent->dir);
    agent->lock_fd = open(fresh, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    return agent->lock_fd >= 0 && flock(agent->lock_fd, LOCK_EX | LOCK_NB) == 0 && rename(fresh, held) == 0;
}

static enum areg_error open_site(struct agent *agent, const char *parent, char *why)
{
    char machine[HOST_NAME_MAX + 1] = ""; /* machines may share a directory, but not their locks */
    char name[HOST_NAME_MAX + 32];
    char path[PATH_MAX];
    gethostname(machine, sizeof machine - 1);
    snprintf(name, sizeof name, "areg-trial-%s-XXXXXX", machine);
    snprintf(path, sizeof path, "%.3000s/%s", parent, name);
    sweep(parent, name);
    if (!local_make_dirs(parent) || !mkdtemp(path))
        return why_fail_io(why, "cannot create a directory in", parent);
    snprintf(agent->dir, sizeof agent->dir, "%s", path);
    if (!lock_dir(agent))
        return why_fail_io(why, "cannot lock", path);
    agent->site = site_create(agent->dir, agent->stop.fd);
    return agent->site ? AREG_OK : why_fail(why, AREG_ENOMEM, "out of memory");
}

static void serve(struct agent *agent, struct channel *channel)
{
    struct site_request *request = &agent->request;
    struct site_reply *reply = &agent->reply;
    bool has_loads = false;
    while (channel_receive(channel, request, agent->stop.fd, -1)) {
        request->trial.testbed = NULL;
        request->trial.history_path = request->trial.dir = NULL;
        has_loads |= request->step == SITE_LOAD;
        if (agent->site)
            site_serve(agent->site, request, reply);
        else
            reply->error = open_site(agent, request->data, reply->why);
        /* Windows follow without requests, so that the network's delay does not move their ends. */
        const bool has_windows = request->step == SITE_BEGIN && has_loads;
        while (reply->error != AREG_ECANCELED) {
            channel_send(channel, reply, site_reply_bytes(reply));
            if (!has_windows || reply->is_over)
                break;
            request->step = SITE_WINDOW;
            site_serve(agent->site, request, reply);
        }
    }
}

int agent_run(uint32_t timeout_ms, int signal_fd)
{
    static struct agent agent;
    agent.lock_fd = -1;
    signal(SIGPIPE, SIG_IGN);
    struct channel_options options = site_channel_options();
    const bool can_stop = site_stop_open(&agent.stop, signal_fd);
    options.in_fd = STDIN_FILENO;
    options.out_fd = STDOUT_FILENO;
    options.lost_fd = agent.stop.lost_fd;
    options.timeout_ms = timeout_ms;
    struct channel *channel = can_stop ? channel_create(&options) : NULL;
    if (channel)
        serve(&agent, channel);
    site_destroy(agent.site);
    if (agent.lock_fd >= 0)
        close(agent.lock_fd);
    if (agent.dir[0])
        file_remove_tree(agent.dir);
    const int exit_code = channel ? EXIT_CODE_OK : program_fail(AREG_ENOMEM, "out of memory or descriptors");
    channel_destroy(channel);
    site_stop_close(&agent.stop);
    return exit_code;
}
