#include "reconfig/run/tuning/measure.h"

#include "core/base/minmax.h"
#include "reconfig/plan/plan.h"
#include "reconfig/run/map/sizes.h"

#include <stdlib.h>

/* The interval between queries. Each query gives one round-trip sample for each host. */
#define TURN_NS UINT64_C(500000000)
enum { ROUND_TRIP_COUNT_MAX = 4096 };
/* Reported figures above these limits are implausible. */
enum { COMMIT_US_MAX = 60 * 1000 * 1000 };
#define REGISTER_COUNT_MAX 1e15

struct host_counts host_counts_of(const struct host_asked *host)
{
    const struct host_status *status = &host->status;
    return (struct host_counts){
        .is_told = status->get_count.is_known && status->put_count.is_known && status->put_bytes.is_known,
        .gets = status->get_count.value,
        .puts = status->put_count.value,
        .put_bytes = status->put_bytes.value,
    };
}

static uint64_t value_bytes_of(double mean)
{
    return mean < (double)AREG_VALUE_BYTES_MAX ? (uint64_t)mean : AREG_VALUE_BYTES_MAX;
}

void measure_rates(const struct host_counts *before, const struct host_counts *after, unsigned host_count,
                   double seconds, struct code code, struct measured *measured)
{
    double gets = 0;
    double puts = 0;
    double put_bytes = 0;
    unsigned told_count = 0;
    for (unsigned i = 0; i < host_count; i++) {
        if (!before[i].is_told || !after[i].is_told || after[i].gets < before[i].gets ||
            after[i].puts < before[i].puts || after[i].put_bytes < before[i].put_bytes)
            continue;
        gets += (double)(after[i].gets - before[i].gets);
        puts += (double)(after[i].puts - before[i].puts);
        put_bytes += (double)(after[i].put_bytes - before[i].put_bytes);
        told_count++;
    }
    if (told_count == 0 || seconds <= 0)
        return;
    /* A read asks a quorum, plus one replica if the code has directories. A write sends to all members. */
    const struct voters asked = code_least_quorum(code, QUORUM_READ, voters_all(code.n));
    const double asked_count = voters_count(asked) + (voters_count(code_holders(code)) < code.n);
    const double all = (double)host_count / told_count;
    measured->has_rates = true;
    measured->reads_per_s = gets * all / asked_count / seconds;
    measured->writes_per_s = puts * all / code.n / seconds;
    if (puts > 0)
        measured->value_bytes = value_bytes_of(put_bytes * code.n / puts / plan_stored_factor(code));
}

/* ---------------------------------------------------------------- asking */

/* The counters of the pool's hosts at one moment. */
struct reading {
    uint64_t time_ns;
    unsigned count;
    struct host_counts at[DEALER_COUNT_MAX];
};

struct measuring {
    struct admin *admin;
    const struct shards *shards;
    struct measured *measured;
    unsigned round_trip_count;
    uint32_t round_trips_us[ROUND_TRIP_COUNT_MAX]; /* later samples are dropped */
};

static int compare(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a;
    const uint32_t y = *(const uint32_t *)b;
    return u64_compare(x, y);
}

static void settle_round_trips(struct measuring *measuring)
{
    const unsigned count = measuring->round_trip_count;
    if (count == 0)
        return;
    qsort(measuring->round_trips_us, count, sizeof measuring->round_trips_us[0], compare);
    measuring->measured->round_trip_min_ns = measuring->round_trips_us[0] * UINT64_C(1000);
    measuring->measured->round_trip_max_ns = measuring->round_trips_us[(count - 1) * 9 / 10] * UINT64_C(1000);
}

static void note_machines(struct measuring *measuring, const struct host_asked *hosts, unsigned host_count)
{
    struct measured *measured = measuring->measured;
    uint64_t median_sum_us = 0;
    uint64_t longest_sum_us = 0;
    unsigned count = 0;
    for (unsigned i = 0; i < host_count; i++) {
        const uint64_t median_us = hosts[i].status.commit_p50_us.value;
        const uint64_t longest_us = hosts[i].status.commit_p99_us.value;
        if (!shards_select_host(measuring->shards, &hosts[i].id) || !hosts[i].is_up)
            continue;
        if (measuring->round_trip_count < ROUND_TRIP_COUNT_MAX)
            measuring->round_trips_us[measuring->round_trip_count++] = hosts[i].round_trip_us;
        if (!hosts[i].status.commit_p50_us.is_known || longest_us == 0 || median_us > longest_us ||
            longest_us > COMMIT_US_MAX)
            continue;
        median_sum_us += median_us;
        longest_sum_us += longest_us;
        count++;
    }
    if (count == 0)
        return;
    measured->commit_median_ns = median_sum_us * 1000 / count;
    measured->commit_max_ns = longest_sum_us * 1000 / count;
}

static void set_size(struct measured *measured, double register_count, double bytes)
{
    measured->register_count =
        (uint64_t)(register_count < REGISTER_COUNT_MAX ? register_count + 0.5 : REGISTER_COUNT_MAX);
    measured->value_bytes = register_count >= 1 ? value_bytes_of(bytes / register_count) : 0;
}

static void note_registers(const struct measuring *measuring, const struct host_asked *hosts, unsigned host_count)
{
    double register_count = 0;
    double bytes = 0;
    for (unsigned i = 0; i < measuring->shards->count; i++) {
        const struct shard *shard = &measuring->shards->at[i];
        if (!shard->is_selected)
            continue;
        const struct shard_share share = shard_share(shard, hosts, host_count);
        register_count += share.register_count;
        bytes += share.fragment_bytes * shard->current.code.k;
    }
    set_size(measuring->measured, register_count, bytes);
}

/* The hosts' totals are those of all pools, so one pool among several is measured by its keys. */
static enum areg_error measure_pool(struct inquiry *inquiry, const struct shards *shards, struct measured *measured)
{
    struct cluster_view view = {.shards = *shards};
    struct pool_size sizes[POOL_COUNT_MAX + 1] = {0};
    enum areg_error error =
        shards_ask_hosts(inquiry, shards, inquiry_answer_ns(inquiry), &view.hosts, &view.host_count);
    if (error)
        return error;
    hosts_take_facts(view.hosts, view.host_count);
    error = sizes_estimate(inquiry, &view, sizes);
    hosts_free(view.hosts, view.host_count);
    const struct pool_size *size =
        &sizes[map_pool_of_shard(shards->map, inquiry->pool->shard_first) - shards->map->pools];
    if (size->is_known && (size->value_bytes > 0 || size->register_count == 0))
        set_size(measured, size->register_count, size->value_bytes);
    return error;
}

/* Ask all hosts once. */
static enum exit_code take_turn(struct measuring *measuring, struct reading *reading)
{
    struct host_asked *hosts;
    unsigned host_count;
    struct inquiry *inquiry = measuring->admin->inquiry;
    const enum areg_error error =
        shards_ask_hosts(inquiry, measuring->shards, inquiry_answer_ns(inquiry), &hosts, &host_count);
    if (error)
        return admin_fail(measuring->admin, error);
    *reading = (struct reading){.time_ns = port_now_ns(inquiry->port)};
    for (unsigned i = 0; i < host_count; i++)
        if (shards_select_host(measuring->shards, &hosts[i].id))
            reading->at[reading->count++] = host_counts_of(&hosts[i]);
    note_machines(measuring, hosts, host_count);
    note_registers(measuring, hosts, host_count);
    hosts_free(hosts, host_count);
    return EXIT_CODE_OK;
}

enum exit_code measure(struct admin *admin, const struct shards *shards, struct code code, uint64_t window_ns,
                       struct measured *measured)
{
    struct measuring measuring = {.admin = admin, .shards = shards, .measured = measured};
    struct reading before = {0};
    *measured = (struct measured){0};
    enum exit_code outcome = take_turn(&measuring, &before);
    struct reading after = before;
    const uint64_t end_ns = before.time_ns + window_ns;
    while (!outcome && after.time_ns < end_ns) {
        inquiry_pause(admin->inquiry, u64_min(TURN_NS, end_ns - after.time_ns));
        outcome = take_turn(&measuring, &after);
    }
    measure_rates(before.at, after.at, after.count, (double)(after.time_ns - before.time_ns) / 1e9, code, measured);
    settle_round_trips(&measuring);
    if (!outcome && admin->inquiry->pool && shards->map->pool_count > 1)
        outcome = admin_fail(admin, measure_pool(admin->inquiry, shards, measured));
    return outcome;
}
