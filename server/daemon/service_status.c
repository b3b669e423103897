/*
 * Samples of a host's figures, which its network thread takes: for a STATUS request, for the log, and for other
 * threads.
 */
#include "server/daemon/service_state.h"

#include "core/os/clock.h"

#include <stdlib.h>
#include <string.h>

/** A damaged host has no `txn`. */
static void take_sample(struct service *service, struct store_txn *txn, bool shows_keys, struct status_sample *whole)
{
    struct host *host = service->host;
    char fence_why[FENCE_WHY_BYTES];
    char heard[STATUS_HEARD_BYTES];
    struct metrics *sample = &whole->metrics;
    *sample = (struct metrics){.service = service->figures,
                               .watch = watch_driver_figures(&service->watches),
                               .net = *tcp_server_counters(service->server),
                               .address = tcp_server_address(service->server),
                               .fence_why = txn ? fence_why : host->damage};
    if (txn && store_stats_get(txn, &sample->store) != AREG_OK)
        service_complain(service, "cannot read the figures of the store", AREG_EIO);
    work_queue_figures(service->jobs, &sample->queue);
    writer_figures(service->writer, &sample->writer);
    sample->recent_round_trip_us = heartbeat_driver_round_trip_us(service->heartbeat);
    if (txn) {
        struct heartbeat *heartbeat = heartbeat_lock(service->heartbeat);
        fence_print_why(heartbeat->fence, fence_why);
        sample->heard = status_print_heard(heartbeat, clock_now_ns(), heard);
        heartbeat_unlock(service->heartbeat);
        task_runner_status(service->runner, &sample->repair);
    }
    if (!shows_keys) {
        sample->repair.examples = (struct examples){0};
        sample->repair.expiry.stuck[0] = '\0';
    }
    if (service->gate) {
        heartbeat_driver_allow_status(service->heartbeat, &sample->allow);
        gate_figures(service->gate, &sample->gate);
        refusals_figures(service->refusals, &sample->refusals);
    }
    sample_complete(whole, host, txn);
}

struct slice service_print_status(struct service *service, struct store_txn *txn, bool shows_keys)
{
    struct status_sample sample;
    take_sample(service, txn, shows_keys, &sample);
    return status_print(&sample.metrics);
}

void service_dump_status(struct service *service)
{
    struct store_txn *txn = NULL;
    if (service->host->store && store_begin(service->host->store, STORE_READ, &txn) != AREG_OK)
        return;
    struct slice status = service_print_status(service, txn, true);
    store_abort(txn);
    char *text = status.owner ? strndup((const char *)status.at, status.bytes) : NULL;
    if (text)
        log_object(service->host->log, LOG_INFO, "status", text);
    free(text);
    slice_unref(&status);
}

void service_hand_over_sample(struct service *service)
{
    struct store_txn *txn = NULL;
    const bool can_read = !service->host->store || store_begin(service->host->store, STORE_READ, &txn) == AREG_OK;
    struct status_sample *sample = can_read ? malloc(sizeof *sample) : NULL;
    if (sample)
        take_sample(service, txn, false, sample);
    store_abort(txn);
    pthread_mutex_lock(&service->sample_lock);
    free(service->sample); /* one that came too late */
    service->sample = sample;
    atomic_store(&service->wants_sample, false);
    pthread_mutex_unlock(&service->sample_lock);
    pthread_cond_signal(&service->has_sample);
}

void service_dump(struct service *service)
{
    atomic_store(&service->wants_dump, true);
    tcp_server_wake(service->server);
}

bool service_sample(struct service *service, uint64_t patience_ns, struct status_sample **sample)
{
    if (atomic_exchange(&service->wants_sample, true))
        return false;
    tcp_server_wake(service->server);
    const uint64_t until_ns = clock_now_ns() + patience_ns;
    const struct timespec until = {.tv_sec = (time_t)(until_ns / 1000000000), .tv_nsec = (long)(until_ns % 1000000000)};
    pthread_mutex_lock(&service->sample_lock);
    while (atomic_load(&service->wants_sample) && clock_now_ns() < until_ns)
        pthread_cond_clockwait(&service->has_sample, &service->sample_lock, CLOCK_MONOTONIC, &until);
    const bool is_taken = !atomic_load(&service->wants_sample);
    if (is_taken) {
        *sample = service->sample;
        service->sample = NULL;
    }
    pthread_mutex_unlock(&service->sample_lock);
    return is_taken;
}
