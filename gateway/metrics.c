#include "gateway/metrics.h"

#include "core/os/clock.h"
#include "gateway/gateway.h"
#include "net/daemon/exposition.h"

void metrics_count(struct request_metrics *metrics, const char *operation, unsigned status, uint64_t begin_ns)
{
    pthread_mutex_lock(&metrics->lock);
    struct operation_metrics *row = metrics->operations;
    while (row->name && row->name != operation)
        row++;
    struct status_count *at = row->statuses;
    while (at->status && at->status != status)
        at++;
    CHECK(row + 1 < metrics->operations + METERED_OPERATIONS_MAX && at + 1 < row->statuses + METERED_STATUSES_MAX);
    row->name = operation;
    *at = (struct status_count){status, at->count + 1};
    latency_add(&row->latency, 1, begin_ns, clock_now_ns());
    pthread_mutex_unlock(&metrics->lock);
}

/* The names of the two families of requests. */
struct families {
    const char *total;
    const char *seconds;
};

static void print_requests(FILE *to, struct request_metrics *metrics, struct families names)
{
    pthread_mutex_lock(&metrics->lock);
    exposition_family(to, names.total, FAMILY_COUNTER, "Requests; the status 499 is a lost connection.");
    for (const struct operation_metrics *row = metrics->operations; row->name; row++) {
        for (const struct status_count *at = row->statuses; at->status; at++) {
            char status[16];
            snprintf(status, sizeof status, "%u", at->status);
            exposition_sample(to, names.total, LABELS({"operation", row->name}, {"status", status}), (double)at->count);
        }
    }
    exposition_family(to, names.seconds, FAMILY_HISTOGRAM, "Time until the last byte of the reply.");
    for (const struct operation_metrics *row = metrics->operations; row->name; row++)
        exposition_latency(to, names.seconds, (struct label){"operation", row->name}, &row->latency);
    pthread_mutex_unlock(&metrics->lock);
}

static bool knows_users(struct gateway *gateway)
{
    struct user_view view = {0};
    if (!gateway->user_store.place.key_path)
        return true;
    user_store_view(&gateway->user_store, &view);
    user_table_unref(view.table);
    return user_view_judge(&view, true, 0) != VERDICT_UNKNOWN;
}

static void print_api(FILE *to, struct gateway *gateway)
{
    exposition_family(to, "areg_api_waiters", FAMILY_GAUGE, "Open streams, and requests with a wait.");
    exposition_sample(to, "areg_api_waiters", NULL, gateway->waiter_count);
    exposition_family(to, "areg_api_users_up", FAMILY_GAUGE, "1 if the gateway can read the users.");
    exposition_sample(to, "areg_api_users_up", NULL, knows_users(gateway));
    print_requests(to, &gateway->metrics.api, (struct families){"areg_api_requests_total", "areg_api_request_seconds"});
}

static void print_page(FILE *to, struct gateway *gateway)
{
    const struct admission_figures figures = admission_figures(&gateway->admission);
    const struct {
        const char *name;
        uint64_t value;
        const char *help;
    } rows[] = {
        {"areg_s3_received_bytes_total", gateway->metrics.received_bytes, "Bytes in the bodies of requests."},
        {"areg_s3_sent_bytes_total", gateway->metrics.sent_bytes, "Bytes in the bodies of replies."},
        {"areg_s3_connections", figures.connection_count, "Open connections."},
        {"areg_s3_evictions_total", figures.evicted_count, "Idle or slow connections that were closed to make room."},
        {"areg_s3_waiting_requests", figures.waiting_count, "Requests that wait for memory."},
        {"areg_s3_reserved_bytes", figures.reserved_bytes, "Memory that requests have reserved."},
        {"areg_s3_hubs", handles_hub_count(&gateway->handles), "Hubs in use. Each can keep one core busy."},
        {"areg_s3_spools", gateway->metrics.spool_count, "Transfers that use a temporary file."},
        {"areg_s3_expired_objects_total", gateway->metrics.expired_count, "Objects that lifecycle rules have deleted."},
        {"areg_s3_aborted_uploads_total", gateway->metrics.aborted_count, "Uploads that lifecycle rules have aborted."},
        {"areg_s3_lifecycle_failures_total", gateway->metrics.failed_pass_count,
         "Passes of the rules that have failed."},
        {"areg_s3_cluster_up", gateway->is_cluster_up, "1 if the last trial read from the pool has succeeded."},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        exposition_family(to, rows[i].name, strstr(rows[i].name, "_total") ? FAMILY_COUNTER : FAMILY_GAUGE,
                          rows[i].help);
        exposition_sample(to, rows[i].name, NULL, (double)rows[i].value);
    }
    print_requests(to, &gateway->metrics.s3, (struct families){"areg_s3_requests_total", "areg_s3_request_seconds"});
    if (gateway->has_api)
        print_api(to, gateway);
    process_series_print(to, &gateway->metrics.process);
    fputc(0, to);
}

struct http_answer metrics_health(struct gateway *gateway)
{
    if (gateway->is_stopping)
        return (struct http_answer){HTTP_UNAVAILABLE, NULL, "the gateway is stopping\n"};
    if (!knows_users(gateway))
        return (struct http_answer){HTTP_UNAVAILABLE, NULL, "cannot read the users; see the log\n"};
    return gateway->is_cluster_up ? (struct http_answer){HTTP_OK, NULL, "ok\n"}
                                  : (struct http_answer){HTTP_UNAVAILABLE, NULL, "cannot read the pool; see the log\n"};
}

struct http_answer metrics_answer(const char *path, void *arg)
{
    struct gateway *gateway = arg;
    struct draft *page = &gateway->metrics.page;
    if (text_is(path, "/healthz"))
        return (struct http_answer){HTTP_OK, NULL, "ok\n"};
    if (text_is(path, "/readyz"))
        return metrics_health(gateway);
    if (!text_is(path, "/metrics"))
        return (struct http_answer){HTTP_NOT_FOUND, NULL, "the pages are /metrics, /healthz and /readyz\n"};
    if (draft_open(page))
        print_page(page->file, gateway);
    return draft_flush(page) ? (struct http_answer){HTTP_OK, EXPOSITION_CONTENT_TYPE, page->at}
                             : (struct http_answer){HTTP_UNAVAILABLE, NULL, "out of memory\n"};
}
