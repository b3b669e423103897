#include "lab/scale/traffic.h"

#include "core/base/check.h"
#include "core/base/timer_heap.h"
#include "lab/load/key_choice.h"
#include "reconfig/plan/latency.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* The limit of operations in flight. Reaching it means that hosts are overloaded. */
enum { OP_MAX = 1 << 18 };

/* The operation that begins next. */
struct op {
    uint64_t count; /* operations generated so far */
    uint64_t begin_ns;
    uint32_t shard;
    bool is_read;
};

struct traffic {
    const struct scale_options *options;
    const struct field *field;
    struct traffic_report *report;
    struct key_choice keys;
    uint64_t end_ns; /* no operation begins after this */
    struct latency_model model;
    struct loaded_host *hosts;
    struct timer_heap ends; /* the end times of operations in flight */
};

/* Generate the next operation of a Poisson process; false at the end. The sequence depends only on `choices`. */
static bool next_op(const struct traffic *traffic, struct random_source *choices, struct op *op)
{
    const double unit = ((double)(random_next(choices) >> 11) + 0.5) / 9007199254740992.0;
    op->begin_ns += (uint64_t)(-log(unit) * 1e9 / (double)traffic->options->rate_hz);
    op->shard = field_shard_of_key(traffic->field, key_choice_next(&traffic->keys, op->count++, choices));
    op->is_read = random_below(choices, 100) < traffic->options->read_percent;
    return op->begin_ns < traffic->end_ns;
}

/* Slow hosts are spread evenly, so that their choice does not tend to put two into one shard. */
static bool is_slow(const struct traffic *traffic, unsigned host)
{
    const unsigned host_count = traffic->field->host_count;
    const unsigned slow_count = (unsigned)((uint64_t)host_count * traffic->options->slow_per_mille / 1000);
    for (unsigned i = 0; i < slow_count; i++)
        if (((size_t)i * host_count / slow_count + i) % host_count == host)
            return true;
    return false;
}

/* Compute each host's load in a first pass over all operations. */
static void init_hosts(struct traffic *traffic)
{
    const unsigned host_count = traffic->field->host_count;
    struct host_load *loads = calloc(host_count, sizeof *loads);
    traffic->hosts = calloc(host_count, sizeof *traffic->hosts);
    CHECK(loads && traffic->hosts);
    const double each_per_s = 1e9 / (double)traffic->end_ns;
    struct random_source choices = {.state = traffic->options->seed};
    for (struct op op = {0}; next_op(traffic, &choices, &op);) {
        for (unsigned i = 0; i < traffic->field->rules.member_count; i++) {
            struct host_load *load = &loads[field_members(traffic->field, op.shard)[i]];
            load->reads_per_s += op.is_read ? each_per_s : 0;
            load->fragments_per_s += op.is_read && i < traffic->options->code.k ? each_per_s : 0;
            load->writes_per_s += op.is_read ? 0 : each_per_s;
        }
    }
    for (unsigned i = 0; i < host_count; i++) {
        struct loaded_host *host = &traffic->hosts[i];
        *host = latency_host(&traffic->model, &loads[i], is_slow(traffic, i) ? traffic->options->slow_factor : 1);
        const double busy = fmax(fmax(host->in.utilisation, host->out.utilisation), host->processor.utilisation);
        traffic->report->busy_mean += busy / host_count;
        traffic->report->busy_max = fmax(traffic->report->busy_max, busy);
    }
    free(loads);
}

static void run_op(struct traffic *traffic, const struct op *op)
{
    struct latency_model *model = &traffic->model;
    for (unsigned i = 0; i < traffic->field->rules.member_count; i++)
        model->members[i] = &traffic->hosts[field_members(traffic->field, op->shard)[i]];
    model->since_ns = (double)op->begin_ns;
    const uint64_t message_count = model->message_count;
    const uint64_t hedge_count = model->hedge_count;
    const uint64_t latency_ns = (uint64_t)(op->is_read ? latency_draw_read(model) : latency_draw_write(model));
    timer_heap_set(&traffic->ends, &(struct timer){.due_ns = op->begin_ns + latency_ns});
    if (op->begin_ns < traffic->options->duration_ns / 10)
        return;
    struct traffic_tally *tally = &traffic->report->kinds[op->is_read ? TRAFFIC_READ : TRAFFIC_WRITE];
    tally->op_count++;
    tally->latency_ns += latency_ns;
    tally->request_count += model->message_count - message_count;
    tally->hedge_count += model->hedge_count - hedge_count;
    histogram_add(&tally->latencies_ns, latency_ns);
}

static void run_all(struct traffic *traffic)
{
    struct traffic_report *report = traffic->report;
    struct random_source choices = {.state = traffic->options->seed};
    struct timer last_end = {0};
    double in_flight_sum = 0;
    for (struct op op = {0}; next_op(traffic, &choices, &op);) {
        while (timer_heap_due_ns(&traffic->ends) <= op.begin_ns)
            report->ended_count += timer_heap_pop(&traffic->ends, &last_end);
        in_flight_sum += (double)traffic->ends.count;
        report->begun_count++;
        if (traffic->ends.count == OP_MAX)
            report->refused_count++;
        else
            run_op(traffic, &op);
    }
    while (timer_heap_pop(&traffic->ends, &last_end))
        report->ended_count++;
    report->event_count = report->ended_count + traffic->model.message_count;
    report->virtual_ns = last_end.due_ns;
    report->in_flight_mean = report->begun_count ? in_flight_sum / (double)report->begun_count : 0;
    CHECK(report->begun_count == report->ended_count + report->refused_count);
}

void traffic_run(const struct traffic_options *options, const struct field *field, struct traffic_report *report)
{
    const struct scale_options *scale = options->scale;
    const struct workload workload = {
        .reads_per_s = (double)(scale->rate_hz * scale->read_percent) / 100,
        .writes_per_s = (double)(scale->rate_hz * (100 - scale->read_percent)) / 100,
        .value_bytes = scale->value_bytes,
        .client_count = (unsigned)scale->client_count,
    };
    const struct machines machines = {
        .delay_min_ns = scale->delay_min_ns,
        .delay_max_ns = scale->delay_max_ns,
        .bandwidth_bytes_per_s = scale->link_bytes_per_s,
        .commit_min_ns = scale->commit_min_ns,
        .commit_median_ns = scale->commit_min_ns + (scale->commit_max_ns - scale->commit_min_ns) / 2,
        .commit_max_ns = scale->commit_max_ns,
        .disk_bytes_per_s = scale->disk_bytes_per_s,
        .processing_ns = scale->processing_ns,
    };
    struct traffic traffic = {.options = scale,
                              .field = field,
                              .report = report,
                              .end_ns = scale->duration_ns + scale->duration_ns / 10,
                              .model = latency_model_of(&workload, &machines, scale->code)};
    memset(report, 0, sizeof *report);
    CHECK(key_choice_parse(scale->distribution, scale->key_count, &traffic.keys) == AREG_OK);
    traffic.model.random.state = scale->seed ^ UINT64_C(0x5DEECE66D);
    /* Writes are too rare to overlap reads of the same register, but reads may still find a fresh value. */
    traffic.model.fresh_share = latency_fresh_share(workload.writes_per_s, scale->key_count);
    traffic.model.hedges = options->hedges;
    traffic.model.is_scattered = scale->shard_count > 1;
    /* A client's messages are spread over all hosts, not only over n. */
    traffic.model.overtakes *= (double)scale->code.n / field->host_count;
    init_hosts(&traffic);
    run_all(&traffic);
    timer_heap_fini(&traffic.ends);
    free(traffic.hosts);
}
