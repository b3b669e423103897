#include "reconfig/run/status/host_rates.h"

#include <math.h>

/* An uptime has whole seconds, and a status takes some time to arrive. */
#define UPTIME_SLACK_S 3.0

struct host_reading host_reading_of(const struct host_asked *host)
{
    const struct host_status *status = &host->status;
    const struct status_number counters[COUNTER_COUNT] = {[COUNTER_GETS] = status->get_count,
                                                          [COUNTER_PUTS] = status->put_count,
                                                          [COUNTER_BYTES_IN] = status->received_bytes,
                                                          [COUNTER_BYTES_OUT] = status->sent_bytes};
    struct host_reading reading = {.used_bytes = NAN, .free_bytes = NAN};
    if (!host_is_there(host) || !status->uptime_s.is_known)
        return reading;
    reading.time_ns = host->heard_ns;
    reading.uptime_s = status->uptime_s.value;
    if (status->used_bytes.is_known)
        reading.used_bytes = (double)status->used_bytes.value;
    if (status->free_bytes.is_known)
        reading.free_bytes = (double)status->free_bytes.value;
    for (unsigned i = 0; i < COUNTER_COUNT; i++) {
        reading.has_counter[i] = counters[i].is_known;
        reading.counters[i] = counters[i].value;
    }
    status_copy_latencies(&status->read_latencies, reading.buckets[TIMING_GET]);
    status_copy_latencies(&status->write_latencies, reading.buckets[TIMING_PUT]);
    status_copy_latencies(&status->commit_latencies, reading.buckets[TIMING_COMMIT]);
    return reading;
}

static double seconds_between(const struct host_reading *before, const struct host_reading *after)
{
    return (double)(after->time_ns - before->time_ns) / 1e9;
}

static bool are_of_one_run(const struct host_reading *before, const struct host_reading *after)
{
    if (!before || before->time_ns == 0 || after->time_ns <= before->time_ns || after->uptime_s < before->uptime_s ||
        fabs((double)(after->uptime_s - before->uptime_s) - seconds_between(before, after)) > UPTIME_SLACK_S)
        return false;
    for (unsigned i = 0; i < COUNTER_COUNT; i++)
        if (after->counters[i] < before->counters[i])
            return false;
    for (unsigned i = 0; i < TIMING_COUNT; i++)
        for (unsigned j = 0; j < LATENCY_BUCKET_COUNT; j++)
            if (after->buckets[i][j] < before->buckets[i][j])
                return false;
    return true;
}

/* As Prometheus's histogram_quantile(): linear inside a bucket, and the last bucket gives its lower bound. */
static double quantile_us(const uint64_t *before, const uint64_t *after, double share)
{
    double rank = 0;
    for (unsigned i = 0; i < LATENCY_BUCKET_COUNT; i++)
        rank += share * (double)(after[i] - before[i]);
    if (rank <= 0)
        return NAN;
    double low_us = 0;
    for (unsigned i = 0; i < LATENCY_BUCKET_COUNT - 1; i++) {
        const double count = (double)(after[i] - before[i]);
        if (rank <= count)
            return low_us + (LATENCY_BOUNDS_US[i] - low_us) * rank / count;
        rank -= count;
        low_us = LATENCY_BOUNDS_US[i];
    }
    return low_us;
}

struct host_rates host_rates_between(const struct host_reading *before, const struct host_reading *after)
{
    const bool is_known = are_of_one_run(before, after);
    struct host_rates rates;
    for (unsigned i = 0; i < COUNTER_COUNT; i++)
        rates.per_s[i] = is_known && before->has_counter[i] && after->has_counter[i]
                             ? (double)(after->counters[i] - before->counters[i]) / seconds_between(before, after)
                             : NAN;
    for (unsigned i = 0; i < TIMING_COUNT; i++) {
        rates.p50_us[i] = is_known ? quantile_us(before->buckets[i], after->buckets[i], 0.5) : NAN;
        rates.p99_us[i] = is_known ? quantile_us(before->buckets[i], after->buckets[i], 0.99) : NAN;
    }
    return rates;
}
