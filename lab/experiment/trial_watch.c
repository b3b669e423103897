#include "lab/experiment/trial_watch.h"

#include "core/check.h"
#include "core/figures.h"
#include "core/minmax.h"
#include "core/os/clock.h"
#include "core/text/json_reader.h"

#include <areg.h>

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define MS UINT64_C(1000000)

enum {
    WINDOW_MS_MIN = 50,
    LOOK_WAIT_MS = 300,
    LOOK_PAUSE_MS = 100,
};

struct trial_watch {
    struct areg_client *handle;
    struct load *const *loads;
    struct measurement *results;
    unsigned load_count;
    struct load_window window; /* the last one */
    struct trial_store store;
    uint64_t begin_ns;
    uint64_t configuration;
    _Atomic bool is_over;
    unsigned thread_count;
    pthread_t threads[2];
};

/* ---------------------------------------------------------------- windows */

static void take_window_of(struct trial_watch *watch, struct load *load, struct measurement *result)
{
    struct load_window *window = &watch->window;
    load_take_window(load, window);
    if (result->window_count < TRIAL_WINDOW_MAX)
        result->window_count++;
    struct trial_window *to = &result->windows[result->window_count - 1];
    watch->configuration = u64_max(watch->configuration, window->configuration);
    for (enum load_kind kind = LOAD_READ; kind <= LOAD_WRITE; kind++) {
        const struct load_tally *tally = &window->kinds[kind];
        const uint64_t ok_count = tally->errors[AREG_OK] + tally->errors[AREG_ENOTFOUND];
        load_tally_add(&result->kinds[kind], tally);
        to->op_counts[kind] += tally->latency_ns.count;
        to->failed_counts[kind] += tally->latency_ns.count - ok_count;
        to->p50_ns[kind] = histogram_quantile(&tally->latency_ns, 50000);
        to->p99_ns[kind] = histogram_quantile(&tally->latency_ns, 99000);
    }
}

static void take_window(struct trial_watch *watch)
{
    for (unsigned i = 0; i < watch->load_count; i++)
        take_window_of(watch, watch->loads[i], &watch->results[i]);
}

static void sleep_until(uint64_t until_ns)
{
    const struct timespec until = {.tv_sec = (time_t)(until_ns / 1000000000), .tv_nsec = (long)(until_ns % 1000000000)};
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
}

static void *take_windows(void *arg)
{
    struct trial_watch *watch = arg;
    for (uint64_t count = 1; !atomic_load(&watch->is_over); count++) {
        const uint64_t until_ns = watch->begin_ns + count * watch->results->window_ns;
        for (uint64_t now_ns; (now_ns = clock_now_ns()) < until_ns && !atomic_load(&watch->is_over);)
            sleep_until(until_ns - now_ns < LOOK_PAUSE_MS * MS ? until_ns : now_ns + LOOK_PAUSE_MS * MS);
        if (!atomic_load(&watch->is_over))
            take_window(watch);
    }
    return NULL;
}

/* ---------------------------------------------------------------- storage */

static void add_host(const struct areg_host_status *host, void *arg)
{
    struct trial_store *store = arg;
    struct json_field figure;
    uint64_t fragment_bytes;
    uint64_t used_bytes;
    if (!json_find(host->status, FIGURE_FRAGMENT_BYTES, &figure) || !json_get_count(&figure, &fragment_bytes) ||
        !json_find(host->status, FIGURE_USED_BYTES, &figure) || !json_get_count(&figure, &used_bytes))
        return;
    store->used_bytes += used_bytes;
    store->bytes += fragment_bytes;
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

static void *look_at_stores(void *arg)
{
    struct trial_watch *watch = arg;
    while (!atomic_load(&watch->is_over)) {
        trial_watch_look(watch, LOOK_WAIT_MS);
        sleep_until(clock_now_ns() + LOOK_PAUSE_MS * MS);
    }
    return NULL;
}

/* ---------------------------------------------------------------- starting and stopping */

enum areg_error trial_watch_create(struct trial_watch **created, const char *seeds, char why[WHY_TEXT_BYTES])
{
    struct trial_watch *watch = calloc(1, sizeof *watch);
    *created = watch;
    if (!watch)
        return AREG_ENOMEM;
    const struct areg_options options = {.detail = why, .detail_bytes = WHY_TEXT_BYTES};
    return areg_open_with_keys(&watch->handle, seeds, &options, &(struct areg_keys){.secret = "", .values = ""});
}

enum areg_error trial_watch_begin(struct trial_watch *watch, const struct trial *trial, struct load *const *loads,
                                  struct measurement *results)
{
    static void *(*const runs[])(void *) = {take_windows, look_at_stores};
    watch->loads = loads;
    watch->results = results;
    watch->load_count = trial_load_count(trial);
    watch->begin_ns = clock_now_ns();
    for (struct measurement *result = results; result < results + watch->load_count; result++) {
        result->window_ns = u64_max(trial_window_ns(trial->duration_ns), WINDOW_MS_MIN * MS);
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

static void join(struct trial_watch *watch)
{
    atomic_store(&watch->is_over, true);
    while (watch->thread_count > 0)
        pthread_join(watch->threads[--watch->thread_count], NULL);
}

void trial_watch_end(struct trial_watch *watch)
{
    CHECK(watch->loads != NULL);
    join(watch);
    take_window(watch);
}

uint64_t trial_watch_configuration(const struct trial_watch *watch)
{
    return watch->configuration;
}

void trial_watch_destroy(struct trial_watch *watch)
{
    if (!watch)
        return;
    join(watch);
    areg_close(watch->handle);
    free(watch);
}
