#include "lab/experiment/trial_watch.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "lab/cluster/local_hosts.h"
#include "lab/load/bench_report.h"
#include "reconfig/health/host_status.h"

#include <areg.h>

#include <math.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

enum {
    WINDOW_MS_MIN = 50,
    LOOK_WAIT_MS = 300,
    LOOK_PAUSE_MS = 100,
};

struct trial_watch {
    struct areg_client *handle;
    struct fleet *fleet;
    int ended_fd;
    struct measurement *results;
    unsigned load_count;
    struct fleet_window window; /* the last one */
    struct trial_store store;
    double byte_seconds; /* the stored fragments, summed over `seconds` */
    double seconds;
    uint64_t configuration;
    _Atomic bool is_over;
    unsigned thread_count;
    pthread_t threads[2];
};

/* ---------------------------------------------------------------- windows */

static void take_window_of(struct trial_watch *watch, const struct load_window *window, struct measurement *result)
{
    if (result->window_count < TRIAL_WINDOW_MAX)
        result->window_count++;
    struct trial_window *to = &result->windows[result->window_count - 1];
    watch->configuration = u64_max(watch->configuration, window->configuration);
    for (enum load_kind kind = LOAD_READ; kind < LOAD_KIND_COUNT; kind++) {
        const struct load_tally *tally = &window->kinds[kind];
        const struct outcome_counts counts = bench_outcomes(tally);
        load_tally_add(&result->kinds[kind], tally);
        to->op_counts[kind] += counts.all;
        to->ok_counts[kind] += counts.ok;
        to->failed_counts[kind] += counts.failed + counts.unknown;
        to->p50_ns[kind] = histogram_quantile(&tally->latency_ns, 50000);
        to->p99_ns[kind] = histogram_quantile(&tally->latency_ns, 99000);
    }
}

static void sleep_until(uint64_t until_ns)
{
    const struct timespec until = {.tv_sec = (time_t)(until_ns / 1000000000), .tv_nsec = (long)(until_ns % 1000000000)};
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
}

static void *take_windows(void *arg)
{
    struct trial_watch *watch = arg;
    do {
        if (!fleet_await_window(watch->fleet, &watch->window))
            return NULL;
        for (unsigned i = 0; i < watch->load_count; i++) {
            take_window_of(watch, &watch->window.groups[i], &watch->results[i]);
            watch->results[i].seconds = (double)watch->window.ended_ns[i] / 1e9;
        }
    } while (!watch->window.is_last);
    eventfd_write(watch->ended_fd, 1);
    return NULL;
}

/* ---------------------------------------------------------------- storage */

static void add_host(const struct areg_host_status *host, void *arg)
{
    struct trial_store *store = arg;
    const struct host_status status = host_status_decode(host->status);
    if (!status.fragment_bytes.is_known || !status.used_bytes.is_known)
        return;
    store->used_bytes += status.used_bytes.value;
    store->bytes += status.fragment_bytes.value;
    store->answer_count++;
}

struct trial_store trial_watch_look(struct trial_watch *watch, uint32_t wait_ms)
{
    struct trial_store now = {.bytes_max = watch->store.bytes_max};
    const struct areg_op_options options = {.timeout_ms = wait_ms};
    if (areg_ping(watch->handle, &options, add_host, &now) != AREG_OK)
        now.answer_count = 0;
    now.bytes_max = u64_max(now.bytes_max, now.bytes);
    watch->store = now;
    return now;
}

void trial_watch_collect(struct trial_watch *watch)
{
    const struct areg_object_options options = {.flags = AREG_OBJECT_NOW};
    if (areg_use_pool(watch->handle, OBJECT_POOL_NAME) == AREG_OK)
        (void)!areg_object_collect(watch->handle, "", 0, &options, NULL);
}

static void *look_at_stores(void *arg)
{
    struct trial_watch *watch = arg;
    uint64_t last_ns = clock_now_ns();
    while (watch->handle && !atomic_load(&watch->is_over)) {
        const struct trial_store store = trial_watch_look(watch, LOOK_WAIT_MS);
        const uint64_t now_ns = clock_now_ns();
        const double seconds = store.answer_count > 0 ? (double)(now_ns - last_ns) / 1e9 : 0;
        watch->byte_seconds += (double)store.bytes * seconds;
        watch->seconds += seconds;
        last_ns = now_ns;
        sleep_until(clock_now_ns() + LOOK_PAUSE_MS * MS);
    }
    return NULL;
}

/* ---------------------------------------------------------------- starting and stopping */

enum areg_error trial_watch_create(struct trial_watch **created, struct fleet *fleet, char why[WHY_TEXT_BYTES])
{
    const struct local_cluster *cluster = fleet_cluster(fleet);
    struct trial_watch *watch = calloc(1, sizeof *watch);
    *created = watch;
    if (!watch)
        return why_fail(why, AREG_ENOMEM, "out of memory");
    watch->fleet = fleet;
    watch->ended_fd = eventfd(0, EFD_CLOEXEC);
    if (watch->ended_fd < 0)
        return why_fail(why, AREG_EIO, "out of descriptors");
    return cluster ? local_hosts_connect(cluster, &watch->handle, why) : AREG_OK;
}

uint64_t trial_watch_window_ns(const struct trial *trial)
{
    return u64_max(trial_window_ns(trial), WINDOW_MS_MIN * MS);
}

enum areg_error trial_watch_begin(struct trial_watch *watch, const struct trial *trial, struct measurement *results)
{
    static void *(*const runs[])(void *) = {take_windows, look_at_stores};
    watch->results = results;
    watch->load_count = trial_load_count(trial);
    for (struct measurement *result = results; result < results + watch->load_count; result++) {
        result->window_ns = trial_watch_window_ns(trial);
        result->windows = calloc(TRIAL_WINDOW_MAX, sizeof *result->windows);
        if (!result->windows)
            return AREG_ENOMEM;
    }
    while (watch->thread_count < 2) {
        if (pthread_create(&watch->threads[watch->thread_count], NULL, runs[watch->thread_count], watch) != 0)
            return AREG_ENOMEM;
        watch->thread_count++;
    }
    return AREG_OK;
}

void trial_watch_end(struct trial_watch *watch)
{
    atomic_store(&watch->is_over, true);
    while (watch->thread_count > 0)
        pthread_join(watch->threads[--watch->thread_count], NULL);
}

int trial_watch_fd(const struct trial_watch *watch)
{
    return watch->ended_fd;
}

double trial_watch_mean_bytes(const struct trial_watch *watch)
{
    return watch->seconds > 0 ? watch->byte_seconds / watch->seconds : (double)NAN;
}

uint64_t trial_watch_configuration(const struct trial_watch *watch)
{
    return watch->configuration;
}

void trial_watch_destroy(struct trial_watch *watch)
{
    if (!watch)
        return;
    trial_watch_end(watch);
    if (watch->ended_fd >= 0)
        close(watch->ended_fd);
    areg_close(watch->handle);
    free(watch);
}
