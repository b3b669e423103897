#include "lab/load/load_clock.h"

#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "core/os/clock_id.h"

#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    TIMEOUT_MS_MIN = 2,
    TIMEOUT_MS_FIRST_MAX = 512, /* of the measurement for which the load waits */
    TIMEOUT_MS_MAX = 4096,
    PAUSE_MS_MIN = 1000,
    PAUSE_MS_MAX = 10000,
    PAUSE_FACTOR = 50, /* a pause is so much longer than the measurement before it */
};

struct load_clock {
    struct areg_client *handle;
    pthread_t thread;
    bool has_thread;
    int stop_fd;
    int pause_ms; /* before the next measurement */
    pthread_mutex_t lock;
    struct history_readings unwritten;
};

/* One measurement. The counts are those of its last ping. */
struct measurement {
    uint64_t asked_ns;
    unsigned host_count, up_count, read_count;
    struct history_readings readings;
};

/* Keep the first reading of each clock: later pings take longer. */
static void take_host(const struct areg_host_status *host, void *arg)
{
    struct measurement *measurement = arg;
    struct history_readings *readings = &measurement->readings;
    struct history_reading reading = {.asked_ns = measurement->asked_ns, .answered_ns = clock_now_ns()};
    measurement->host_count++;
    measurement->up_count += host->is_up;
    if (!history_parse_clock(host->status, &reading))
        return;
    measurement->read_count++;
    bool is_known = reading.clock_id == clock_id();
    for (unsigned i = 0; i < readings->count; i++)
        is_known |= readings->at[i].clock_id == reading.clock_id;
    if (!is_known && readings->count < HISTORY_READINGS_MAX)
        readings->at[readings->count++] = reading;
}

/* Any two loads that have read a majority have a host in common. */
static bool is_enough(const struct measurement *measurement, uint32_t timeout_ms)
{
    if (2 * measurement->read_count > measurement->host_count)
        return true;
    return measurement->up_count > 0 &&
           (measurement->up_count == measurement->host_count || timeout_ms >= TIMEOUT_MS_FIRST_MAX);
}

/*
 * A reading is only as exact as its ping is short, and a ping waits for hosts that are down. So the timeout begins
 * small, and doubles until enough hosts answer.
 */
static void measure(struct load_clock *clock, uint32_t timeout_ms_max)
{
    const uint64_t begin_ms = clock_now_ms();
    struct measurement measurement = {0};
    for (uint32_t timeout_ms = TIMEOUT_MS_MIN; timeout_ms <= timeout_ms_max; timeout_ms *= 2) {
        const struct areg_op_options options = {.timeout_ms = timeout_ms};
        measurement.host_count = measurement.up_count = measurement.read_count = 0;
        measurement.asked_ns = clock_now_ns();
        const enum areg_error error = areg_ping(clock->handle, &options, take_host, &measurement);
        if ((error && error != AREG_EUNAVAIL) || is_enough(&measurement, timeout_ms))
            break;
    }
    const uint64_t pause_ms = measurement.up_count > 0 ? PAUSE_FACTOR * (clock_now_ms() - begin_ms) : 0;
    clock->pause_ms = (int)u64_min(u64_max(pause_ms, PAUSE_MS_MIN), PAUSE_MS_MAX);
    pthread_mutex_lock(&clock->lock);
    if (measurement.readings.count > 0)
        clock->unwritten = measurement.readings;
    pthread_mutex_unlock(&clock->lock);
}

static void *run_thread(void *arg)
{
    struct load_clock *clock = arg;
    struct pollfd stop = {.fd = clock->stop_fd, .events = POLLIN};
    /* The first measurement has also paid for the connections, so the second one comes early. */
    clock->pause_ms = PAUSE_MS_MIN / 10;
    while (poll(&stop, 1, clock->pause_ms) <= 0)
        measure(clock, TIMEOUT_MS_MAX);
    return NULL;
}

enum areg_error load_clock_create(struct load_clock **created, const struct load_options *options,
                                  char why[LOAD_WHY_BYTES])
{
    struct load_clock *clock = calloc(1, sizeof *clock);
    snprintf(why, LOAD_WHY_BYTES, "out of memory");
    if (!clock)
        return AREG_ENOMEM;
    CHECK(pthread_mutex_init(&clock->lock, NULL) == 0);
    clock->stop_fd = eventfd(0, EFD_CLOEXEC);
    const struct areg_options open_options = {.inflight_max = 1, .detail = why, .detail_bytes = LOAD_WHY_BYTES};
    const struct areg_keys *keys = &options->key_files;
    enum areg_error error = keys->secret || keys->values
                                ? areg_open_with_keys(&clock->handle, options->where, &open_options, keys)
                                : areg_open(&clock->handle, options->where, &open_options);
    /* Older libraries may take a late reply for that of the next ping, which would give a false reading. */
    const bool can_measure = strverscmp(areg_version(), "0.2.0") >= 0;
    if (!error && can_measure) {
        measure(clock, TIMEOUT_MS_FIRST_MAX);
        clock->has_thread = clock->stop_fd >= 0 && pthread_create(&clock->thread, NULL, run_thread, clock) == 0;
    }
    if (!error && can_measure && !clock->has_thread) {
        snprintf(why, LOAD_WHY_BYTES, "cannot start the thread that measures the clock; use fewer clients");
        error = AREG_ENOMEM;
    }
    if (error)
        load_clock_destroy(clock);
    else
        *created = clock;
    return error;
}

void load_clock_print(struct load_clock *clock, FILE *to, struct history_op op, const char *key)
{
    op.clock_id = clock_id();
    pthread_mutex_lock(&clock->lock);
    flockfile(to); /* Another thread flushes the file. */
    history_print_with_readings(to, &op, key, strlen(key), &clock->unwritten);
    funlockfile(to);
    clock->unwritten.count = 0;
    pthread_mutex_unlock(&clock->lock);
}

void load_clock_destroy(struct load_clock *clock)
{
    if (!clock)
        return;
    if (clock->has_thread) {
        CHECK(eventfd_write(clock->stop_fd, 1) == 0);
        areg_interrupt(clock->handle);
        pthread_join(clock->thread, NULL);
    }
    if (clock->stop_fd >= 0)
        close(clock->stop_fd);
    areg_close(clock->handle);
    pthread_mutex_destroy(&clock->lock);
    free(clock);
}
