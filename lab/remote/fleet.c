#include "lab/remote/fleet.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/cli/file.h"
#include "core/cluster/cluster.h"
#include "core/os/clock.h"
#include "lab/cluster/local_hosts.h"
#include "lab/cluster/local_keys.h"
#include "lab/remote/running.h"
#include "lab/remote/ssh.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

enum {
    LOCK_WAIT_MS = 5000,
    REPLY_WAIT_MS = 120000, /* for an agent that sends only heartbeats, as when its disk hangs */
    CLEAN_UP_WAIT_MS = 15000,
};

static_assert(RUNNING_PREFIX_BYTES + TRIAL_GROUP_NAME_BYTES <= LOAD_PREFIX_BYTES_MAX + 1, "the prefix of a load fits");

/* A site, and the way to it. */
struct post {
    struct site *site; /* NULL: behind `ssh` */
    struct ssh ssh;
    bool is_loaded; /* its loads have not ended yet */
};

struct fleet {
    const struct trial *trials;
    char *why;
    struct site_stop stop;
    struct post posts[2 * TESTBED_MACHINE_MAX]; /* those with hosts first; a single one may have clients, too */
    unsigned post_count;
    unsigned host_post_count;
    unsigned first_client_post;
    struct local_cluster cluster;
    bool has_cluster;
    int reply_wait_ms;
    struct site_request request;
    struct site_reply reply;
    struct site_reply window_reply;
};

/* ---------------------------------------------------------------- requests */

static struct site_request *prepare(struct fleet *fleet, enum site_step step)
{
    memset(&fleet->request, 0, offsetof(struct site_request, data));
    fleet->request.step = step;
    return &fleet->request;
}

static void set_text(struct site_request *request, const char *text)
{
    request->data_bytes = (size_t)snprintf(request->data, sizeof request->data, "%s", text) + 1;
    CHECK(request->data_bytes <= sizeof request->data);
}

static void send_request(struct fleet *fleet, const struct post *post)
{
    if (!post->site)
        channel_send(post->ssh.channel, &fleet->request, site_request_bytes(&fleet->request));
}

/* The reply to the request that was sent. A site in this process serves it only now. */
static enum areg_error await_reply(struct fleet *fleet, const struct post *post)
{
    struct site_reply *reply = &fleet->reply;
    if (post->site)
        site_serve(post->site, &fleet->request, reply);
    else if (!channel_receive(post->ssh.channel, reply, fleet->stop.fd, fleet->reply_wait_ms))
        return why_fail(fleet->why, AREG_ECANCELED, "interrupted");
    if (!reply->error)
        return AREG_OK;
    return post->site ? why_fail(fleet->why, reply->error, "%s", reply->why)
                      : why_fail(fleet->why, reply->error, "machine %.80s: %.420s", post->ssh.machine->ssh, reply->why);
}

static enum areg_error ask(struct fleet *fleet, const struct post *post)
{
    send_request(fleet, post);
    return await_reply(fleet, post);
}

/* The first `count` sites serve the request at the same time. */
static enum areg_error ask_first(struct fleet *fleet, unsigned count)
{
    enum areg_error error = AREG_OK;
    for (unsigned i = 0; i < count; i++)
        send_request(fleet, &fleet->posts[i]);
    for (unsigned i = count; !error && i-- > 0;)
        error = await_reply(fleet, &fleet->posts[i]);
    return error;
}

/* ---------------------------------------------------------------- machines */

static enum areg_error add_post(struct fleet *fleet, const struct machine *machine)
{
    struct post *post = &fleet->posts[fleet->post_count++];
    if (!machine) {
        post->site = site_create(fleet->trials->dir, fleet->stop.fd);
        return post->site ? AREG_OK : why_fail(fleet->why, AREG_ENOMEM, "out of memory");
    }
    post->ssh = (struct ssh){
        .machine = machine, .timeout_ms = fleet->trials->testbed->timeout_ms, .lost_fd = fleet->stop.lost_fd};
    snprintf(post->ssh.log, sizeof post->ssh.log, "%s/ssh-%u.log", fleet->trials->dir, fleet->post_count);
    const enum areg_error error = ssh_open(&post->ssh, fleet->why);
    set_text(prepare(fleet, SITE_OPEN), ssh_path(machine->dir));
    if (!error)
        send_request(fleet, post);
    return error;
}

static enum areg_error add_posts(struct fleet *fleet)
{
    /* sshd drops connections while ten others are logging in, and the machines may be behind one gateway. */
    enum { LOGIN_COUNT_MAX = 8 };
    const struct testbed *testbed = fleet->trials->testbed;
    if (!testbed) {
        fleet->host_post_count = 1;
        return add_post(fleet, NULL);
    }
    const unsigned host_count = (unsigned)u64_min(testbed->host_count, fleet->trials->host_count);
    const unsigned count = host_count + testbed->client_count;
    fleet->host_post_count = fleet->first_client_post = host_count;
    enum areg_error error = AREG_OK;
    for (unsigned i = 0; !error && i < count + LOGIN_COUNT_MAX; i++) {
        if (i >= LOGIN_COUNT_MAX)
            error = await_reply(fleet, &fleet->posts[i - LOGIN_COUNT_MAX]);
        if (!error && i < count)
            error = add_post(fleet, i < host_count ? &testbed->hosts[i] : &testbed->clients[i - host_count]);
    }
    return error || testbed->client_count > 0 ? error : add_post(fleet, NULL);
}

/* ---------------------------------------------------------------- the cluster */

/* Names are resolved here, because a machine may take its own name for a loopback address. */
static enum areg_error resolve(struct fleet *fleet, const struct machine *machine, uint32_t *ip)
{
    struct addrinfo *found;
    struct sockaddr_in address;
    const int failure = getaddrinfo(machine->address, NULL, &(struct addrinfo){.ai_family = AF_INET}, &found);
    if (failure)
        return why_fail(fleet->why, AREG_EINVAL, "machine %.80s: \"%.80s\" is no IPv4 address or name: %s",
                        machine->ssh, machine->address, gai_strerror(failure));
    memcpy(&address, found->ai_addr, sizeof address);
    freeaddrinfo(found);
    *ip = ntohl(address.sin_addr.s_addr);
    return AREG_OK;
}

/* Let the sites pick the addresses, and write the cluster's description and keys. */
static enum areg_error found_cluster(struct fleet *fleet)
{
    const struct trial *trial = fleet->trials;
    char addresses[TRIAL_HOST_MAX][ADDRESS_BYTES_MAX + 1];
    enum areg_error error = AREG_OK;
    for (unsigned i = 0; !error && i < fleet->host_post_count; i++) {
        struct site_request *request = prepare(fleet, SITE_PLACE);
        request->trial = *trial;
        request->part = (struct local_part){.first = i, .step = fleet->host_post_count};
        if (trial->testbed)
            error = resolve(fleet, &trial->testbed->hosts[i], &request->part.ip);
        if (!error)
            error = ask(fleet, &fleet->posts[i]);
        for (unsigned host = i; !error && host < trial->host_count; host += fleet->host_post_count)
            snprintf(addresses[host], sizeof addresses[host], "%.*s", ADDRESS_BYTES_MAX, fleet->reply.addresses[host]);
    }
    const struct local_options options = {
        .host_count = trial->host_count,
        .addresses = addresses,
        .code = trial->code,
        .delta = trial->delta,
        .has_objects = trial_has_objects(trial),
        .kind = trial_has_objects(trial) ? POOL_DECIDED : trial_pool_kind(trial),
        .is_secure = trial->is_secure,
        .shard_count = trial->shard_count,
        .sync = "",
        .aregd = "",
    };
    char dir[LOCAL_PATH_BYTES];
    snprintf(dir, sizeof dir, "%s/admin", trial->dir);
    if (!error)
        error = local_cluster_create(&fleet->cluster, dir, &options, LOCK_WAIT_MS, fleet->why);
    fleet->has_cluster = !error;
    return error ? error : local_keys_publish(&fleet->cluster, fleet->why);
}

static enum areg_error send_file(struct fleet *fleet, const struct post *post, const char *name, const char *ending)
{
    char path[LOCAL_PATH_BYTES];
    struct site_request *request = prepare(fleet, SITE_FILE);
    snprintf(request->name, sizeof request->name, "%s%s", name, ending);
    char *text =
        file_read(local_file_path(&fleet->cluster, request->name, path), SITE_DATA_BYTES, &request->data_bytes);
    if (!text)
        return why_fail_io(fleet->why, "cannot read", path);
    memcpy(request->data, text, request->data_bytes);
    free(text);
    return ask(fleet, post);
}

/* Each site gets only the keys of its own hosts or clients. */
static enum areg_error send_files(struct fleet *fleet)
{
    const bool is_secure = fleet->cluster.is_secure;
    CHECK(fleet->host_post_count > 0);
    enum areg_error error = AREG_OK;
    for (unsigned i = 0; !error && i < fleet->host_post_count; i++) {
        error = send_file(fleet, &fleet->posts[i], LOCAL_GENESIS_NAME, "");
        if (!error && is_secure)
            error = send_file(fleet, &fleet->posts[i], LOCAL_ALLOW_NAME, "");
    }
    for (unsigned i = 0; !error && is_secure && i < fleet->cluster.host_count; i++)
        error = send_file(fleet, &fleet->posts[i % fleet->host_post_count], fleet->cluster.hosts[i].id.text, ".secret");
    for (unsigned i = fleet->first_client_post; !error && is_secure && i < fleet->post_count; i++)
        error = send_file(fleet, &fleet->posts[i], LOCAL_ADMIN_NAME, ".secret");
    return error;
}

static enum areg_error start_cluster(struct fleet *fleet)
{
    enum areg_error error = found_cluster(fleet);
    if (!error)
        error = send_files(fleet);
    struct site_request *request = prepare(fleet, SITE_HOSTS);
    request->action = STUDY_START;
    request->hosts = UINT64_MAX;
    if (!error)
        error = ask_first(fleet, fleet->host_post_count);
    const struct trial *trial = fleet->trials;
    const struct local_options options = {.delta = trial->delta, .shard_count = trial->shard_count};
    const bool spreads = trial->is_spread && trial->host_count > trial->code.n;
    if (!error)
        error = local_hosts_arrange(&fleet->cluster, &options, spreads, fleet->stop.fd, fleet->why);
    return error;
}

enum areg_error fleet_act(struct fleet *fleet, enum study_event_kind action, unsigned host)
{
    struct site_request *request = prepare(fleet, SITE_HOSTS);
    request->action = action;
    request->hosts = UINT64_C(1) << host;
    return ask(fleet, &fleet->posts[host % fleet->host_post_count]);
}

/* ---------------------------------------------------------------- loads */

/* How many of the clients from `first` on are dealt to the share `index`. */
static unsigned deal(unsigned first, unsigned count, unsigned index, unsigned share_count)
{
    unsigned dealt = 0;
    for (unsigned client = first; client < first + count; client++)
        dealt += client % share_count == index;
    return dealt;
}

/* The part of `total` for `count` clients from `first` on. The parts of all clients add up to it. */
static uint64_t divide(uint64_t total, unsigned first, unsigned count, unsigned client_count)
{
    return total == UINT64_MAX ? total : total * (first + count) / client_count - total * first / client_count;
}

static unsigned count_clients(const struct trial *trial)
{
    return trial->reader_count + trial->writer_count + trial->mixed_count;
}

/* Some loads would be other loads if they were divided, so they stay on one machine. */
static unsigned count_shares(const struct trial *trial, unsigned post_count)
{
    const struct load_options load = trial_load_options(trial);
    const unsigned client_count = count_clients(trial);
    /* A share could get a rate of 0, which means a closed loop. */
    const bool is_slow = (load.rate_hz > 0 && load.rate_hz < client_count) ||
                         (load.shift.rate_hz > 0 && load.shift.rate_hz < client_count);
    const bool shares_counter = load.keys.kind == KEY_IN_TURN || load.keys.kind == KEY_LATEST;
    const bool shares_clock = load.runs_functions && !load.runs_chains; /* to find partial reads */
    return is_slow || shares_counter || shares_clock ? 1 : (unsigned)u64_min(post_count, client_count);
}

static void print_prefix(const struct trial *trial, char prefix[LOAD_PREFIX_BYTES_MAX + 1])
{
    char own[RUNNING_PREFIX_BYTES] = "";
    if (testbed_is_running(trial->testbed))
        running_print_prefix(trial, own);
    snprintf(prefix, LOAD_PREFIX_BYTES_MAX + 1, "%s%s%s", own, trial->group, trial->group[0] ? "/" : "");
}

/* `turn` counts the shares of all groups, so that small groups get different machines. */
static enum areg_error create_loads(struct fleet *fleet, unsigned group, const char *where, unsigned *turn)
{
    const struct trial *trial = &fleet->trials[group];
    const unsigned post_count = fleet->post_count - fleet->first_client_post;
    const unsigned share_count = count_shares(trial, post_count);
    const unsigned client_count = count_clients(trial);
    enum areg_error error = AREG_OK;
    for (unsigned i = 0, first = 0; !error && i < share_count; i++) {
        struct post *post = &fleet->posts[fleet->first_client_post + (*turn)++ % post_count];
        struct site_request *request = prepare(fleet, SITE_LOAD);
        struct trial *share = &request->trial;
        *share = *trial;
        share->reader_count = deal(0, trial->reader_count, i, share_count);
        share->writer_count = deal(trial->reader_count, trial->writer_count, i, share_count);
        share->mixed_count = deal(client_count - trial->mixed_count, trial->mixed_count, i, share_count);
        const unsigned count = count_clients(share);
        share->rate_hz = divide(trial->rate_hz, first, count, client_count);
        share->shift.rate_hz = divide(trial->shift.rate_hz, first, count, client_count);
        share->op_count_max = divide(trial->op_count_max, first, count, client_count);
        request->group = group;
        request->fills = i == 0;
        request->has_history = trial->history_path != NULL;
        request->is_guest = !fleet->has_cluster;
        request->first_client = (uint64_t)first * trial->depth;
        snprintf(request->name, sizeof request->name, "%s",
                 request->is_guest          ? trial->testbed->pool
                 : trial_has_objects(trial) ? OBJECT_POOL_NAME
                                            : "");
        print_prefix(trial, request->prefix);
        set_text(request, where);
        post->is_loaded = true;
        error = ask(fleet, post);
        first += count;
    }
    return error;
}

enum areg_error fleet_fill(struct fleet *fleet)
{
    char *where =
        fleet->has_cluster ? local_cluster_seeds(&fleet->cluster, NULL) : strdup(fleet->trials->testbed->seeds);
    enum areg_error error = where ? AREG_OK : why_fail(fleet->why, AREG_ENOMEM, "out of memory");
    for (unsigned group = 0, turn = 0; !error && group < trial_load_count(fleet->trials); group++) {
        error = create_loads(fleet, group, where, &turn);
        prepare(fleet, SITE_FILL);
        for (unsigned i = fleet->first_client_post; !error && i < fleet->post_count; i += fleet->reply.is_over)
            error = ask(fleet, &fleet->posts[i]);
    }
    free(where);
    return error;
}

enum areg_error fleet_begin(struct fleet *fleet, uint64_t window_ns)
{
    fleet->reply_wait_ms += (int)(window_ns / 1000000);
    prepare(fleet, SITE_BEGIN)->window_ns = window_ns;
    return ask_first(fleet, fleet->post_count);
}

bool fleet_await_window(struct fleet *fleet, struct fleet_window *window)
{
    static struct site_request request = {.step = SITE_WINDOW};
    struct site_reply *reply = &fleet->window_reply;
    const unsigned group_count = trial_load_count(fleet->trials);
    memset(window->groups, 0, group_count * sizeof window->groups[0]);
    window->is_last = true;
    for (struct post *post = fleet->posts; post < fleet->posts + fleet->post_count; post++) {
        if (!post->is_loaded)
            continue;
        if (post->site)
            site_serve(post->site, &request, reply);
        else if (!channel_receive(post->ssh.channel, reply, fleet->stop.fd, fleet->reply_wait_ms))
            return false;
        if (reply->error)
            return false;
        for (unsigned i = 0; i < group_count && i < reply->used_bytes / sizeof reply->windows[0]; i++) {
            load_window_add(&window->groups[i], &reply->windows[i]);
            window->ended_ns[i] = u64_max(window->ended_ns[i], reply->ended_ns[i]);
        }
        post->is_loaded = !reply->is_over;
        window->is_last &= reply->is_over;
    }
    return true;
}

/* The histories of all machines, one after the other. A site in this process has written the file itself. */
static enum areg_error collect_history(struct fleet *fleet, unsigned group)
{
    const char *path = fleet->trials[group].history_path;
    if (!path || fleet->posts[fleet->first_client_post].site)
        return AREG_OK;
    FILE *file = fopen(path, "we");
    enum areg_error error = AREG_OK;
    prepare(fleet, SITE_HISTORY)->group = group;
    for (unsigned i = fleet->first_client_post; file && !error && i < fleet->post_count; i += fleet->reply.is_over) {
        error = ask(fleet, &fleet->posts[i]);
        if (!error)
            fwrite(fleet->reply.data, 1, u64_min(fleet->reply.used_bytes, SITE_DATA_BYTES), file);
    }
    return (file && file_close(file)) || error ? error : why_fail_io(fleet->why, "cannot write", path);
}

enum areg_error fleet_sum(struct fleet *fleet, struct site_sums *sums)
{
    const struct site_sums *part = &fleet->reply.sums;
    enum areg_error error = AREG_OK;
    *sums = (struct site_sums){0};
    prepare(fleet, SITE_SUM);
    for (unsigned i = 0; i < fleet->post_count; i++)
        send_request(fleet, &fleet->posts[i]);
    for (unsigned i = 0; i < fleet->post_count && (error = await_reply(fleet, &fleet->posts[i])) == AREG_OK; i++) {
        sums->clients_cpu_ns += part->clients_cpu_ns;
        sums->hosts_cpu_ns += part->hosts_cpu_ns;
        for (unsigned group = 0; group < TRIAL_GROUP_MAX; group++)
            for (unsigned duty = 0; duty < DUTY_COUNT; duty++)
                for (unsigned counter = 0; counter < AREG_COUNT_END; counter++)
                    sums->counters[group][duty].values[counter] += part->counters[group][duty].values[counter];
    }
    for (unsigned group = 0; !error && group < trial_load_count(fleet->trials); group++)
        error = collect_history(fleet, group);
    return error;
}

/* ---------------------------------------------------------------- the fleet */

enum areg_error fleet_create(struct fleet **created, const struct trial *trials, int interrupt_fd,
                             char why[WHY_TEXT_BYTES])
{
    struct fleet *fleet = *created = calloc(1, sizeof *fleet);
    if (!fleet)
        return why_fail(why, AREG_ENOMEM, "out of memory");
    fleet->trials = trials;
    fleet->why = why;
    fleet->reply_wait_ms = REPLY_WAIT_MS + (trials->testbed ? (int)trials->testbed->timeout_ms : 0);
    if (!site_stop_open(&fleet->stop, interrupt_fd) || !local_make_dirs(trials->dir))
        return why_fail_io(why, "cannot prepare", trials->dir);
    const enum areg_error error = add_posts(fleet);
    return error || testbed_is_running(trials->testbed) ? error : start_cluster(fleet);
}

int fleet_stop_fd(const struct fleet *fleet)
{
    return fleet->stop.fd;
}

void fleet_stop(struct fleet *fleet)
{
    eventfd_write(fleet->stop.lost_fd, 1);
}

const struct local_cluster *fleet_cluster(const struct fleet *fleet)
{
    return fleet->has_cluster ? &fleet->cluster : NULL;
}

enum areg_error fleet_explain(const struct fleet *fleet, enum areg_error error)
{
    for (unsigned i = 0; fleet && error && i < fleet->post_count; i++) {
        const enum areg_error loss = fleet->posts[i].site ? AREG_OK : ssh_explain(&fleet->posts[i].ssh, fleet->why);
        if (loss)
            return loss;
    }
    return error;
}

static void end_posts(struct fleet *fleet, unsigned first, unsigned end)
{
    const uint64_t deadline_ms = clock_now_ms() + CLEAN_UP_WAIT_MS;
    for (unsigned i = first; i < end; i++) {
        site_destroy(fleet->posts[i].site);
        ssh_hang_up(&fleet->posts[i].ssh);
    }
    for (unsigned i = first; i < end; i++)
        ssh_await_end(&fleet->posts[i].ssh, deadline_ms);
}

void fleet_destroy(struct fleet *fleet)
{
    if (!fleet)
        return;
    /* Clients end first, so that their last operations need not time out. */
    end_posts(fleet, fleet->first_client_post, fleet->post_count);
    end_posts(fleet, 0, (unsigned)u64_min(fleet->first_client_post, fleet->post_count));
    if (fleet->has_cluster)
        local_cluster_close(&fleet->cluster);
    site_stop_close(&fleet->stop);
    free(fleet);
}
