#include "reconfig/plan/forecast.h"

#include "core/base/check.h"
#include "core/base/minmax.h"

#include <stdlib.h>

/* Sample sizes. The maximum leaves about a hundred samples above the p99. Codes with many members get fewer, because
 * the work grows with n and the admin waits for all codes. */
enum { DRAW_COUNT_MAX = 12000, DRAW_COUNT_MIN = 3000, DRAW_MESSAGE_COUNT = 60000 };
/* Samples for estimating the mean duration of a write. */
enum { TURN_DRAW_COUNT = 500 };

/* A client's writes to one register are serialized. Model that as a queue whose service time is the mean write. */
static void settle_turn(struct latency_model *model)
{
    const struct workload *workload = model->workload;
    double sum_ns = 0;
    if (workload->register_count == 0 || workload->client_count == 0)
        return;
    for (unsigned i = 0; i < TURN_DRAW_COUNT; i++)
        sum_ns += latency_draw_write(model);
    const double writes_per_s = workload->writes_per_s / workload->client_count / (double)workload->register_count;
    const double write_ns = sum_ns / TURN_DRAW_COUNT;
    model->turn = (struct server){.utilisation = writes_per_s * write_ns / 1e9, .service_ns = write_ns};
}

static struct forecast find_busiest(const struct latency_model *model, const struct loaded_host *holder)
{
    const struct workload *workload = model->workload;
    const double fragment_ns = (LATENCY_HEADER_BYTES + model->fragment_bytes) * model->network_ns_per_byte;
    const double reads_of_client = workload->client_count > 0 ? workload->reads_per_s / workload->client_count : 0;
    const struct {
        double utilisation;
        const char *name;
    } all[] = {
        {model->client_out.utilisation, "what clients send"},
        {reads_of_client * model->code.k * fragment_ns / 1e9, "what clients receive"},
        {holder->out.utilisation, "what hosts send"},
        {workload->writes_per_s * fragment_ns / 1e9, "what hosts receive"},
        {holder->processor.utilisation, "hosts' processors"},
        {holder->disk_bytes_utilisation, "hosts' disks"},
    };
    struct forecast forecast = {.busiest = all[0].name};
    for (unsigned i = 0; i < sizeof all / sizeof all[0]; i++) {
        if (all[i].utilisation <= forecast.utilisation)
            continue;
        forecast.utilisation = all[i].utilisation;
        forecast.busiest = all[i].name;
    }
    return forecast;
}

static int compare(const void *a, const void *b)
{
    const double x = *(const double *)a;
    const double y = *(const double *)b;
    return x < y ? -1 : x > y;
}

/* The median and the 99th percentile of reads, or of writes. */
static void draw_all(struct latency_model *model, double (*draw)(struct latency_model *), double *p50_ns,
                     double *p99_ns)
{
    double drawn_ns[DRAW_COUNT_MAX];
    const unsigned count =
        (unsigned)u64_max(u64_min(DRAW_MESSAGE_COUNT / model->code.n, DRAW_COUNT_MAX), DRAW_COUNT_MIN);
    for (unsigned i = 0; i < count; i++)
        drawn_ns[i] = draw(model);
    qsort(drawn_ns, count, sizeof drawn_ns[0], compare);
    *p50_ns = drawn_ns[(unsigned)((count - 1) * 0.5 + 0.5)];
    *p99_ns = drawn_ns[(unsigned)((count - 1) * 0.99 + 0.5)];
}

struct forecast forecast_make(const struct workload *workload, const struct machines *machines, struct code code)
{
    const double reads_per_s = workload->reads_per_s;
    const double writes_per_s = workload->writes_per_s;
    struct latency_model model = latency_model_of(workload, machines, code);
    /* Reads ask the first k for fragments, and the others for tags only. */
    const struct loaded_host holder =
        latency_host(&model, &(struct host_load){reads_per_s, reads_per_s, writes_per_s}, 1);
    const struct loaded_host other = latency_host(&model, &(struct host_load){reads_per_s, 0, writes_per_s}, 1);
    for (unsigned i = 0; i < code.n; i++)
        model.members[i] = i < code.k ? &holder : &other;
    struct forecast forecast = find_busiest(&model, &holder);
    if (forecast.utilisation >= 1)
        return forecast;
    settle_turn(&model);
    if (model.turn.utilisation >= 1) {
        forecast.utilisation = model.turn.utilisation;
        forecast.busiest = "writers' registers";
        return forecast;
    }
    draw_all(&model, latency_draw_read, &forecast.read_p50_ns, &forecast.read_p99_ns);
    draw_all(&model, latency_draw_write, &forecast.write_p50_ns, &forecast.write_p99_ns);
    return forecast;
}
