#include "reconfig/cli/host_rates.h"

#include <math.h>

/* An uptime has whole seconds, and a status takes some time to arrive. */
#define UPTIME_SLACK_S 3.0

static void read_buckets(const struct host_asked *host, const char *path, uint64_t buckets[LATENCY_BUCKET_COUNT])
{
    struct json_field array;
    struct json_field element;
    if (!host_figure(host, path, &array) || array.kind != JSON_NESTED)
        return;
    struct json_reader reader = json_reader_on(array.text, array.text_bytes);
    for (unsigned i = 0; i < LATENCY_BUCKET_COUNT && json_next_element(&reader, &element); i++)
        if (!json_get_count(&element, &buckets[i]))
            buckets[i] = 0;
}

struct host_reading host_reading_of(const struct host_asked *host)
{
    static const char *const counters[COUNTER_COUNT] = {[COUNTER_GETS] = FIGURE_GETS,
                                                        [COUNTER_PUTS] = FIGURE_PUTS,
                                                        [COUNTER_BYTES_IN] = FIGURE_BYTES_IN,
                                                        [COUNTER_BYTES_OUT] = FIGURE_BYTES_OUT};
    static const char *const timings[TIMING_COUNT] = {
        [TIMING_GET] = FIGURE_READ_US, [TIMING_PUT] = FIGURE_WRITE_US, [TIMING_COMMIT] = FIGURE_COMMIT_US};
    struct host_reading reading = {.used_bytes = NAN, .free_bytes = NAN};
    uint64_t bytes;
    if (!host_is_there(host) || !host_number(host, FIGURE_UPTIME_S, &reading.uptime_s))
        return reading;
    reading.time_ns = host->heard_ns;
    if (host_number(host, FIGURE_USED_BYTES, &bytes))
        reading.used_bytes = (double)bytes;
    if (host_free_bytes(host, &bytes))
        reading.free_bytes = (double)bytes;
    for (unsigned i = 0; i < COUNTER_COUNT; i++)
        reading.has_counter[i] = host_number(host, counters[i], &reading.counters[i]);
    for (unsigned i = 0; i < TIMING_COUNT; i++)
        read_buckets(host, timings[i], reading.buckets[i]);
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
