#include "server/daemon/exporter.h"

#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "net/daemon/http_server.h"
#include "net/daemon/process_series.h"
#include "server/daemon/readiness.h"
#include "server/daemon/series.h"

#include <stdlib.h>
#include <string.h>

/* The network thread takes one sample in SAMPLE_NS on average, and up to SAMPLE_BURST at once. Further requests get the
 * last page again. */
#define SAMPLE_NS UINT64_C(100000000)
#define SAMPLE_BURST 10

/* A network thread that takes no sample in this time is stalled. */
#define STALL_NS UINT64_C(2000000000)
#define STALLED "stalled: the network thread has not answered for 2 s; check the disk"

struct exporter {
    struct http_server *server;
    struct process_series process;
    pthread_mutex_t lock; /* for all that follows, and held while a request is answered */
    struct host *host;    /* NULL, like the next two, during a `phase` of starting or stopping */
    struct service *service;
    struct health_monitor *monitor;
    const char *phase;
    bool is_stalled;
    uint64_t paid_ns; /* the samples so far would have taken until then at the average rate */
    char *page;       /* NULL: there was no memory */
    char line[160];
};

/* ---------------------------------------------------------------- the page */

/** A host that starts, stops or is stalled has no `sample`. */
static void print_page(FILE *to, struct exporter *exporter, const struct metrics *sample)
{
    if (sample)
        series_print(to, sample);
    else
        series_print_unready(to);
    if (exporter->monitor)
        health_monitor_print(exporter->monitor, to);
    process_series_print(to, &exporter->process);
}

static void refresh(struct exporter *exporter)
{
    const uint64_t now_ns = clock_now_ns();
    if (exporter->paid_ns > now_ns + SAMPLE_BURST * SAMPLE_NS)
        return;
    exporter->paid_ns = u64_max(exporter->paid_ns, now_ns) + SAMPLE_NS;
    struct status_sample *sample = NULL;
    exporter->is_stalled = exporter->service && !service_sample(exporter->service, STALL_NS, &sample);
    char *page = NULL;
    size_t page_bytes;
    FILE *to = open_memstream(&page, &page_bytes);
    bool is_whole = to && (sample || !exporter->service || exporter->is_stalled);
    if (to) {
        print_page(to, exporter, sample ? &sample->metrics : NULL);
        is_whole &= !ferror(to);
        is_whole &= fclose(to) == 0;
    }
    free(sample);
    free(exporter->page);
    exporter->page = is_whole ? page : NULL;
    if (!is_whole)
        free(page);
}

/* ---------------------------------------------------------------- requests */

static struct http_answer answer_probe(struct exporter *exporter, const char *problem)
{
    snprintf(exporter->line, sizeof exporter->line, "%s\n", problem ? problem : "ok");
    return (struct http_answer){.status = problem ? HTTP_UNAVAILABLE : HTTP_OK, .body = exporter->line};
}

static struct http_answer answer_metrics(struct exporter *exporter)
{
    if (!exporter->page)
        return answer_probe(exporter, "out of memory");
    return (struct http_answer){.status = HTTP_OK, .content_type = EXPOSITION_CONTENT_TYPE, .body = exporter->page};
}

static struct http_answer answer_health(struct exporter *exporter)
{
    if (exporter->is_stalled)
        return answer_probe(exporter, STALLED);
    return answer_probe(exporter, exporter->host ? readiness_stall(exporter->host) : NULL);
}

static struct http_answer answer_readiness(struct exporter *exporter)
{
    if (exporter->is_stalled)
        return answer_probe(exporter, STALLED);
    return answer_probe(exporter, exporter->host ? readiness_problem(exporter->host) : exporter->phase);
}

static struct http_answer answer(const char *path, void *arg)
{
    static const struct {
        const char *path;
        struct http_answer (*answer)(struct exporter *exporter);
    } ROUTES[] = {{"/metrics", answer_metrics}, {"/healthz", answer_health}, {"/readyz", answer_readiness}};
    struct exporter *exporter = arg;
    for (unsigned i = 0; i < sizeof ROUTES / sizeof ROUTES[0]; i++) {
        if (strcmp(path, ROUTES[i].path) != 0)
            continue;
        pthread_mutex_lock(&exporter->lock);
        refresh(exporter);
        const struct http_answer answered = ROUTES[i].answer(exporter);
        pthread_mutex_unlock(&exporter->lock);
        return answered;
    }
    return (struct http_answer){.status = HTTP_NOT_FOUND, .body = "aregd serves /metrics, /healthz and /readyz\n"};
}

/* ---------------------------------------------------------------- open, close */

enum areg_error exporter_open(struct exporter **exporter, const char *address, char why[NET_WHY_BYTES])
{
    struct exporter *made = malloc(sizeof *made);
    if (!made) {
        snprintf(why, NET_WHY_BYTES, "out of memory");
        return AREG_ENOMEM;
    }
    *made = (struct exporter){.lock = PTHREAD_MUTEX_INITIALIZER, .phase = "starting: the host has just been started"};
    process_series_open(&made->process);
    const enum areg_error error = http_server_open(&made->server, address, (struct http_handler){answer, made}, why);
    if (error != AREG_OK) {
        exporter_close(made);
        return error;
    }
    *exporter = made;
    return AREG_OK;
}

void exporter_close(struct exporter *exporter)
{
    if (!exporter)
        return;
    http_server_close(exporter->server);
    process_series_close(&exporter->process);
    free(exporter->page);
    free(exporter);
}

const char *exporter_address(const struct exporter *exporter)
{
    return exporter ? http_server_address(exporter->server) : NULL;
}

void exporter_attach(struct exporter *exporter, struct host *host, struct service *service,
                     struct health_monitor *monitor)
{
    if (!exporter)
        return;
    pthread_mutex_lock(&exporter->lock);
    exporter->host = host;
    exporter->service = service;
    exporter->monitor = monitor;
    exporter->paid_ns = 0; /* the last page is outdated */
    pthread_mutex_unlock(&exporter->lock);
}

void exporter_detach(struct exporter *exporter, const char *phase)
{
    if (!exporter)
        return;
    pthread_mutex_lock(&exporter->lock);
    exporter->host = NULL;
    exporter->service = NULL;
    exporter->monitor = NULL;
    exporter->phase = phase;
    exporter->paid_ns = 0;
    pthread_mutex_unlock(&exporter->lock);
}
