#include "lab/remote/site.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cli/file.h"
#include "core/os/clock.h"
#include "lab/cluster/local_hosts.h"
#include "lab/cluster/local_keys.h"
#include "lab/cluster/relay.h"
#include "lab/experiment/manifest.h"
#include "lab/program.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { END_WAIT_MS = 5000, FILL_WAIT_MS = 1000 };

static_assert((int)LOAD_WHY_BYTES <= (int)WHY_TEXT_BYTES, "the messages of the load fit");

struct site_load {
    struct load *load; /* NULL: the group has no clients here */
    struct site_request *request;
    char secret[LOCAL_PATH_BYTES];
    char history_path[LOCAL_PATH_BYTES];
    FILE *history;
    uint64_t ended_ns; /* 0: not yet */
};

struct site {
    const char *dir;
    int interrupt_fd;
    struct local_part part;
    struct local_cluster cluster;
    bool has_cluster;
    struct relay *relay;
    uint64_t hosts_cpu_lost_ns; /* of hosts that were killed */
    struct site_load loads[TRIAL_GROUP_MAX];
    unsigned group_count;
    struct site_sums before;
    uint64_t begin_ns;
    uint64_t window_ns;
    uint64_t window_count;
};

/* ---------------------------------------------------------------- hosts */

static enum areg_error start_relay(struct site *site, const struct trial *trial, char *why)
{
    struct relay_route routes[TRIAL_HOST_MAX];
    if (trial->delay_max_ns == 0 && trial->bandwidth_bytes_per_s == 0)
        return AREG_OK;
    for (unsigned i = 0; i < site->cluster.host_count; i++) {
        uint16_t listen_port;
        if (!local_cluster_listen_apart(&site->cluster, i, &listen_port))
            return why_fail(why, AREG_EIO, "no free port on 127.0.0.1");
        const char *colon = strrchr(site->cluster.hosts[i].address, ':');
        routes[i] = (struct relay_route){.from_port = (uint16_t)strtoul(colon + 1, NULL, 10), .to_port = listen_port};
    }
    const struct relay_options options = {
        .routes = routes,
        .route_count = site->cluster.host_count,
        .ip = site->part.ip,
        .delay_min_ns = trial->delay_min_ns,
        .delay_max_ns = trial->delay_max_ns,
        .bytes_per_s = trial->bandwidth_bytes_per_s,
        .seed = trial->seed + ((uint64_t)site->part.first << 32),
    };
    const enum areg_error error = relay_create(&site->relay, &options, why);
    return error == AREG_EIO ? AREG_EBUSY : error;
}

static enum areg_error place(struct site *site, const struct site_request *request, struct site_reply *reply)
{
    const struct trial *trial = &request->trial;
    char aregd[PATH_MAX];
    const struct local_options options = {
        .host_count = trial->host_count,
        .code = trial->code,
        .is_secure = trial->is_secure,
        .sync = trial->syncs ? "batch" : "none",
        .aregd = aregd,
    };
    if (!program_find("aregd", aregd))
        return why_fail(reply->why, AREG_EINVAL, "aregd was found neither beside areg-lab nor in PATH");
    site->part = request->part;
    const enum areg_error error =
        local_cluster_create_part(&site->cluster, site->dir, &options, site->part, reply->why);
    if (error)
        return error;
    site->has_cluster = true;
    reply->used_bytes = sizeof reply->addresses;
    memset(reply->addresses, 0, sizeof reply->addresses);
    for (unsigned i = 0; i < site->cluster.host_count; i++)
        memcpy(reply->addresses[site->part.first + i * site->part.step], site->cluster.hosts[i].address,
               sizeof reply->addresses[0]);
    return start_relay(site, trial, reply->why);
}

static enum areg_error store_file(const struct site *site, const struct site_request *request, char *why)
{
    char path[PATH_MAX + sizeof request->name];
    snprintf(path, sizeof path, "%s/%s", site->dir, request->name);
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const bool is_written = fd >= 0 && write(fd, request->data, request->data_bytes) == (ssize_t)request->data_bytes;
    return fd >= 0 && close(fd) == 0 && is_written ? AREG_OK : why_fail_io(why, "cannot write", path);
}

static enum areg_error signal_host(struct site *site, struct process process, enum study_event_kind action)
{
    if (action != STUDY_KILL)
        return process_signal(process, action == STUDY_PAUSE ? SIGSTOP : SIGCONT);
    site->hosts_cpu_lost_ns += process_cpu_ns(process);
    const enum areg_error error = process_signal(process, SIGKILL);
    return error || process_await_end(process, END_WAIT_MS) ? error : AREG_EIO;
}

static enum areg_error act_on_hosts(struct site *site, const struct site_request *request, char *why)
{
    bool wanted[HOST_COUNT_MAX] = {false};
    for (unsigned i = 0; i < site->cluster.host_count; i++) {
        wanted[i] = request->hosts >> (site->part.first + i * site->part.step) & 1;
        const enum areg_error error = wanted[i] && request->action != STUDY_START
                                          ? signal_host(site, site->cluster.hosts[i].process, request->action)
                                          : AREG_OK;
        if (error)
            return why_fail(why, error, "%s", error_sentence(error));
    }
    if (request->action != STUDY_START)
        return AREG_OK;
    unsigned failed = 0;
    const enum areg_error error =
        local_hosts_start(&site->cluster, wanted, SITE_START_MS, site->interrupt_fd, &failed, why);
    return error == AREG_EIO && !local_host_port_is_free(&site->cluster.hosts[failed]) ? AREG_EBUSY : error;
}

/* ---------------------------------------------------------------- loads */

static enum areg_error create_load(struct site *site, const struct site_request *given, char *why)
{
    struct site_load *load = &site->loads[given->group];
    struct site_request *request = load->request = malloc(sizeof *request); /* the load borrows its texts */
    if (!request)
        return why_fail(why, AREG_ENOMEM, "out of memory");
    memcpy(request, given, site_request_bytes(given));
    site->group_count = request->group + 1;
    struct load_options options = trial_load_options(&request->trial);
    options.where = request->data;
    options.prefix = request->prefix;
    options.pool = request->name;
    options.fills_first = request->fills;
    options.first_client = request->first_client;
    options.owns_cluster = !request->is_guest;
    snprintf(load->secret, sizeof load->secret, "%s/" LOCAL_ADMIN_NAME ".secret", site->dir);
    if (request->is_guest)
        options.key_files = (struct areg_keys){0};
    else if (request->trial.is_secure)
        options.key_files.secret = load->secret;
    if (request->trial.history_path)
        snprintf(load->history_path, sizeof load->history_path, "%s", request->trial.history_path);
    else
        snprintf(load->history_path, sizeof load->history_path, "%s/history-%u.jsonl", site->dir, request->group);
    if (request->has_history && !(load->history = fopen(load->history_path, "w+e")))
        return why_fail_io(why, "cannot write", load->history_path);
    options.history = load->history;
    return load_create(&load->load, &options, why);
}

static enum areg_error await_fill(struct site *site, struct site_reply *reply)
{
    for (unsigned i = 0; i < site->group_count; i++) {
        if (!site->loads[i].load)
            continue;
        struct pollfd fds[] = {{.fd = load_fd(site->loads[i].load), .events = POLLIN},
                               {.fd = site->interrupt_fd, .events = POLLIN}};
        poll(fds, 2, FILL_WAIT_MS);
        if (fds[1].revents)
            return why_fail(reply->why, AREG_ECANCELED, "interrupted");
        if (!fds[0].revents)
            return AREG_OK;
        const enum areg_error error = load_fill_outcome(site->loads[i].load, reply->why);
        if (error)
            return error;
    }
    reply->is_over = true;
    return AREG_OK;
}

static void read_sums(const struct site *site, struct site_sums *sums)
{
    *sums = (struct site_sums){.hosts_cpu_ns = site->hosts_cpu_lost_ns};
    for (unsigned i = 0; i < site->cluster.host_count; i++)
        sums->hosts_cpu_ns += process_cpu_ns(site->cluster.hosts[i].process);
    if (site->group_count > 0)
        sums->clients_cpu_ns = clock_read_ns(CLOCK_PROCESS_CPUTIME_ID) - (site->relay ? relay_cpu_ns(site->relay) : 0);
    for (unsigned i = 0; i < site->group_count; i++) {
        if (!site->loads[i].load)
            continue;
        const struct trial *trial = &site->loads[i].request->trial;
        const unsigned counts[DUTY_COUNT] = {trial->reader_count, trial->writer_count, trial->mixed_count};
        for (unsigned duty = 0, first = 0; duty < DUTY_COUNT; first += counts[duty++])
            load_sum_counters_of(site->loads[i].load, first, counts[duty], &sums->counters[i][duty]);
    }
}

static void begin(struct site *site, uint64_t window_ns)
{
    read_sums(site, &site->before);
    site->window_ns = window_ns;
    site->begin_ns = clock_now_ns();
    for (unsigned i = 0; i < site->group_count; i++)
        if (site->loads[i].load)
            load_begin(site->loads[i].load);
}

static enum areg_error await_window(struct site *site, struct site_reply *reply)
{
    const uint64_t until_ns = site->begin_ns + ++site->window_count * site->window_ns;
    for (;;) {
        struct pollfd fds[1 + TRIAL_GROUP_MAX] = {{.fd = site->interrupt_fd, .events = POLLIN}};
        reply->is_over = true;
        for (unsigned i = 0; i < site->group_count; i++) {
            const bool runs = site->loads[i].load && site->loads[i].ended_ns == 0;
            fds[1 + i] = (struct pollfd){.fd = runs ? load_fd(site->loads[i].load) : -1, .events = POLLIN};
            reply->is_over &= !runs;
        }
        const uint64_t left_ns = until_ns - u64_min(until_ns, clock_now_ns());
        const struct timespec left = {.tv_sec = (time_t)(left_ns / SECOND), .tv_nsec = (long)(left_ns % SECOND)};
        if (reply->is_over || ppoll(fds, 1 + site->group_count, &left, NULL) == 0)
            break;
        if (fds[0].revents)
            return why_fail(reply->why, AREG_ECANCELED, "interrupted");
        for (unsigned i = 0; i < site->group_count; i++)
            if (fds[1 + i].revents)
                site->loads[i].ended_ns = clock_now_ns() - site->begin_ns;
    }
    reply->used_bytes = site->group_count * sizeof reply->windows[0];
    for (unsigned i = 0; i < site->group_count; i++) {
        reply->ended_ns[i] = site->loads[i].ended_ns;
        if (site->loads[i].load)
            load_take_window(site->loads[i].load, &reply->windows[i]);
        else
            memset(&reply->windows[i], 0, sizeof reply->windows[i]);
    }
    return AREG_OK;
}

static void destroy_loads(struct site *site)
{
    for (unsigned i = 0; i < site->group_count; i++)
        if (site->loads[i].load)
            load_stop(site->loads[i].load);
    for (unsigned i = 0; i < site->group_count; i++) {
        load_destroy(site->loads[i].load);
        site->loads[i].load = NULL;
    }
}

static enum areg_error sum_up(struct site *site, struct site_reply *reply)
{
    struct site_sums *sums = &reply->sums;
    reply->used_bytes = sizeof *sums;
    read_sums(site, sums);
    sums->clients_cpu_ns -= site->before.clients_cpu_ns;
    sums->hosts_cpu_ns -= u64_min(sums->hosts_cpu_ns, site->before.hosts_cpu_ns);
    /* Closing the clients sends their outstanding confirmations. */
    destroy_loads(site);
    for (unsigned i = 0; i < site->group_count; i++) {
        FILE *history = site->loads[i].history;
        for (unsigned duty = 0; duty < DUTY_COUNT; duty++)
            for (unsigned counter = 0; counter < AREG_COUNT_END; counter++)
                sums->counters[i][duty].values[counter] -= site->before.counters[i][duty].values[counter];
        if (history && (fflush(history) != 0 || ferror(history) || fseek(history, 0, SEEK_SET) != 0))
            return why_fail_io(reply->why, "cannot write", site->loads[i].history_path);
    }
    return AREG_OK;
}

static enum areg_error read_history(const struct site_load *load, struct site_reply *reply)
{
    reply->used_bytes = load->history ? fread(reply->data, 1, sizeof reply->data, load->history) : 0;
    reply->is_over = reply->used_bytes < sizeof reply->data;
    return load->history && ferror(load->history) ? why_fail_io(reply->why, "cannot read", load->history_path)
                                                  : AREG_OK;
}

/* ---------------------------------------------------------------- the site */

static enum areg_error serve(struct site *site, const struct site_request *request, struct site_reply *reply)
{
    switch (request->step) {
    case SITE_OPEN:
        return AREG_OK;
    case SITE_PLACE:
        return place(site, request, reply);
    case SITE_FILE:
        return store_file(site, request, reply->why);
    case SITE_HOSTS:
        return act_on_hosts(site, request, reply->why);
    case SITE_LOAD:
        return create_load(site, request, reply->why);
    case SITE_FILL:
        return await_fill(site, reply);
    case SITE_BEGIN:
        begin(site, request->window_ns);
        return AREG_OK;
    case SITE_WINDOW:
        return await_window(site, reply);
    case SITE_SUM:
        return sum_up(site, reply);
    case SITE_HISTORY:
        return read_history(&site->loads[request->group], reply);
    }
    return why_fail(reply->why, AREG_EINVAL, "unknown request");
}

void site_serve(struct site *site, const struct site_request *request, struct site_reply *reply)
{
    memset(reply, 0, offsetof(struct site_reply, data));
    reply->error = serve(site, request, reply);
}

struct site *site_create(const char *dir, int interrupt_fd)
{
    struct site *site = calloc(1, sizeof *site);
    if (site) {
        site->dir = dir;
        site->interrupt_fd = interrupt_fd;
    }
    return site;
}

void site_destroy(struct site *site)
{
    char why[LOCAL_WHY_BYTES];
    unsigned ended_count;
    unsigned killed_count;
    if (!site)
        return;
    destroy_loads(site);
    for (unsigned i = 0; i < site->group_count; i++) {
        if (site->loads[i].history)
            fclose(site->loads[i].history);
        free(site->loads[i].request);
    }
    if (site->has_cluster) {
        /* Hosts that cannot be stopped now are killed when this process exits. */
        (void)!local_hosts_end_all(&site->cluster, END_WAIT_MS, &ended_count, &killed_count, why);
        local_cluster_close(&site->cluster);
    }
    relay_destroy(site->relay);
    free(site);
}

/* ---------------------------------------------------------------- for both ends of a channel */

bool site_stop_open(struct site_stop *stop, int signal_fd)
{
    struct epoll_event readable = {.events = EPOLLIN};
    *stop = (struct site_stop){.fd = epoll_create1(EPOLL_CLOEXEC), .lost_fd = eventfd(0, EFD_CLOEXEC)};
    return epoll_ctl(stop->fd, EPOLL_CTL_ADD, stop->lost_fd, &readable) == 0 &&
           (signal_fd < 0 || epoll_ctl(stop->fd, EPOLL_CTL_ADD, signal_fd, &readable) == 0);
}

void site_stop_close(struct site_stop *stop)
{
    if (stop->fd >= 0)
        close(stop->fd);
    if (stop->lost_fd >= 0)
        close(stop->lost_fd);
}

struct channel_options site_channel_options(void)
{
    struct channel_options options = {.message_bytes_max =
                                          u64_max(sizeof(struct site_request), sizeof(struct site_reply))};
    snprintf(options.build, sizeof options.build, "%s at %.64s, layout %d-%zu-%zu-%zu", areg_version(),
             manifest_revision, __BYTE_ORDER__, sizeof(struct site_request), sizeof(struct site_reply),
             sizeof(struct site_sums));
    return options;
}

static size_t whole_words(size_t bytes)
{
    return (bytes + 7) / 8 * 8;
}

size_t site_request_bytes(const struct site_request *request)
{
    return whole_words(offsetof(struct site_request, data) + request->data_bytes);
}

size_t site_reply_bytes(const struct site_reply *reply)
{
    return whole_words(offsetof(struct site_reply, data) + reply->used_bytes);
}
