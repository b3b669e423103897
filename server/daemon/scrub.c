#include "server/daemon/scrub.h"

#include "core/check.h"
#include "core/os/clock.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <stdlib.h>

/* The retry delay after running out of memory, or finding the writer's queue full. */
#define AGAIN_NS UINT64_C(20000000)

struct scrub_thread {
    struct scrub_options with;
    struct scrubber *scrubber;
    pthread_t thread;
    pthread_cond_t changed;
    pthread_mutex_t lock; /* for the rest */
    struct scrub_state state;
    bool has_new_pace;
    bool has_new_ask;
    bool is_stopping;
};

/* The lock is held. */
static void wait_until(struct scrub_thread *scrub, uint64_t wake_ns)
{
    const struct timespec until = {.tv_sec = (time_t)(wake_ns / 1000000000), .tv_nsec = (long)(wake_ns % 1000000000)};
    pthread_cond_clockwait(&scrub->changed, &scrub->lock, CLOCK_MONOTONIC, &until);
}

/* Wait until the writer has room for the note, or the host stops. */
static void hand_over(struct scrub_thread *scrub, const struct request *note)
{
    pthread_mutex_lock(&scrub->lock);
    while (!scrub->is_stopping && !work_queue_offer_note(scrub->with.jobs, note))
        wait_until(scrub, clock_now_ns() + AGAIN_NS);
    pthread_mutex_unlock(&scrub->lock);
}

static void show_index_check(struct scrub_thread *scrub, bool checks_index)
{
    pthread_mutex_lock(&scrub->lock);
    scrub->state.checks_index = checks_index;
    pthread_mutex_unlock(&scrub->lock);
}

/* Damage stops the host (store_on_damage). */
static void check_index(struct scrub_thread *scrub)
{
    const struct host *host = scrub->with.host;
    show_index_check(scrub, true);
    const enum areg_error error = store_index_verify(host->store);
    show_index_check(scrub, false);
    if (error != AREG_OK)
        log_write(host->log, LOG_WARN, "the scrub could not check the store's index: %s", error_sentence(error));
}

static void tell_end(const struct scrub_thread *scrub)
{
    const struct scrub_figures figures = scrubber_figures(scrub->scrubber);
    char bytes[UNITS_TEXT_BYTES];
    log_write(scrub->with.host->log,
              figures.damaged_count    ? LOG_WARN
              : figures.register_count ? LOG_INFO
                                       : LOG_DEBUG,
              "scrub finished: %" PRIu64 " register%s read (%s), %" PRIu64 " damaged", figures.register_count,
              figures.register_count == 1 ? "" : "s", units_print_bytes(figures.bytes, bytes), figures.damaged_count);
}

/* Returns when to take the next step. */
static uint64_t step(struct scrub_thread *scrub)
{
    struct host *host = scrub->with.host;
    struct store_txn *txn;
    struct request note;
    if (host_is_fenced(host))
        return UINT64_MAX;
    if (!host_may_serve(host) || store_begin(host->store, STORE_READ, &txn) != AREG_OK)
        return clock_now_ns() + AGAIN_NS;
    struct replica_counters counters;
    replica_counters(host->replica, &counters);
    const bool has_ended = scrubber_step(scrub->scrubber, txn, clock_now_ns(), (uint64_t)time(NULL), counters.puts);
    store_abort(txn);
    while (scrubber_next_note(scrub->scrubber, &note)) {
        if (note.kind == MESSAGE_MARK)
            troubles_note_damage(&host->troubles, clock_now_ns(), &note);
        hand_over(scrub, &note);
    }
    if (has_ended) {
        check_index(scrub);
        tell_end(scrub);
        scrub->with.ended(scrub->with.arg);
    }
    return scrubber_wake_ns(scrub->scrubber);
}

static void *run(void *arg)
{
    struct scrub_thread *scrub = arg;
    uint64_t wake_ns = 0;
    pthread_mutex_lock(&scrub->lock);
    while (!scrub->is_stopping) {
        if (!scrub->has_new_pace && !scrub->has_new_ask && clock_now_ns() < wake_ns) {
            wait_until(scrub, wake_ns);
            continue;
        }
        scrubber_set_pace(scrub->scrubber, scrub->state.pace);
        if (scrub->has_new_ask)
            scrubber_ask(scrub->scrubber);
        scrub->has_new_pace = scrub->has_new_ask = false;
        pthread_mutex_unlock(&scrub->lock);
        wake_ns = step(scrub);
        pthread_mutex_lock(&scrub->lock);
        if (!scrub->has_new_ask)
            scrub->state.figures = scrubber_figures(scrub->scrubber);
    }
    pthread_mutex_unlock(&scrub->lock);
    return NULL;
}

static void scrub_free(struct scrub_thread *scrub)
{
    scrubber_destroy(scrub->scrubber);
    pthread_cond_destroy(&scrub->changed);
    pthread_mutex_destroy(&scrub->lock);
    free(scrub);
}

enum areg_error scrub_start(struct scrub_thread **scrub, const struct scrub_options *options)
{
    struct scrub_thread *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    made->with = *options;
    made->state.pace = options->host->first_pace;
    struct store_txn *txn;
    if (store_begin(options->host->store, STORE_READ, &txn) == AREG_OK) {
        made->scrubber = scrubber_create(made->state.pace, txn);
        store_abort(txn);
    }
    if (made->scrubber)
        made->state.figures = scrubber_figures(made->scrubber);
    pthread_mutex_init(&made->lock, NULL);
    pthread_cond_init(&made->changed, NULL);
    if (!made->scrubber || pthread_create(&made->thread, NULL, run, made) != 0) {
        scrub_free(made);
        return AREG_ENOMEM;
    }
    pthread_setname_np(made->thread, "aregd scrub"); /* for top -H and profilers */
    *scrub = made;
    return AREG_OK;
}

void scrub_stop(struct scrub_thread *scrub)
{
    if (!scrub)
        return;
    pthread_mutex_lock(&scrub->lock);
    scrub->is_stopping = true;
    pthread_cond_signal(&scrub->changed);
    pthread_mutex_unlock(&scrub->lock);
    CHECK(pthread_join(scrub->thread, NULL) == 0);
    scrub_free(scrub);
}

void scrub_set_pace(struct scrub_thread *scrub, struct scrub_pace pace)
{
    pthread_mutex_lock(&scrub->lock);
    scrub->state.pace = pace;
    scrub->has_new_pace = true;
    pthread_cond_signal(&scrub->changed);
    pthread_mutex_unlock(&scrub->lock);
}

void scrub_ask(struct scrub_thread *scrub)
{
    pthread_mutex_lock(&scrub->lock);
    scrub->state.figures = (struct scrub_figures){.is_running = true, .ended_s = scrub->state.figures.ended_s};
    scrub->has_new_ask = true;
    pthread_cond_signal(&scrub->changed);
    pthread_mutex_unlock(&scrub->lock);
}

struct scrub_state scrub_state(struct scrub_thread *scrub)
{
    pthread_mutex_lock(&scrub->lock);
    const struct scrub_state state = scrub->state;
    pthread_mutex_unlock(&scrub->lock);
    return state;
}
