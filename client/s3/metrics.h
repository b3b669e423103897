/*
 * The gateway's figures for Prometheus, and its probe of health.
 */
#ifndef CLIENT_S3_METRICS_H
#define CLIENT_S3_METRICS_H

#include "client/s3/protocol/draft.h"
#include "core/latency.h"
#include "net/daemon/http_server.h"
#include "net/daemon/process_series.h"

#include <pthread.h>

enum { OUTCOME_COUNT_MAX = 512 }; /* more than the operations times the statuses */

struct s3_metrics {
    pthread_mutex_t lock;
    struct outcome_count {
        const char *operation; /* NULL: the end */
        unsigned status;
        uint64_t count;
    } outcomes[OUTCOME_COUNT_MAX];
    struct latency latency;
    _Atomic uint64_t received_bytes;
    _Atomic uint64_t sent_bytes;
    /* Only for the thread of the metrics' server. */
    struct process_series process;
    struct draft page;
};

struct gateway;

/** `operation` is static. */
void s3_metrics_count(struct s3_metrics *metrics, const char *operation, unsigned status, uint64_t begin_ns);
struct http_answer s3_metrics_health(const struct gateway *gateway);
/** For struct http_handler; `arg` is the gateway. */
struct http_answer s3_metrics_answer(const char *path, void *arg);

#endif
