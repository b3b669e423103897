/*
 * The gateway's figures for Prometheus, and its probe of health.
 */
#ifndef GATEWAY_METRICS_H
#define GATEWAY_METRICS_H

#include "core/base/latency.h"
#include "gateway/s3/protocol/draft.h"
#include "net/daemon/http_server.h"
#include "net/daemon/process_series.h"

#include <pthread.h>

enum { METERED_OPERATIONS_MAX = 80, METERED_STATUSES_MAX = 24 };
enum { STATUS_LOST = 499 };

struct request_metrics {
    pthread_mutex_t lock;
    struct operation_metrics {
        const char *name; /* NULL: the end */
        struct latency latency;
        struct status_count {
            unsigned status; /* 0: the end */
            uint64_t count;
        } statuses[METERED_STATUSES_MAX];
    } operations[METERED_OPERATIONS_MAX];
};

struct metrics {
    struct request_metrics s3;
    struct request_metrics api;
    _Atomic uint64_t received_bytes;
    _Atomic uint64_t sent_bytes;
    _Atomic uint64_t spool_count;
    _Atomic uint64_t expired_count;
    _Atomic uint64_t aborted_count;
    _Atomic uint64_t failed_pass_count;
    /* Only for the thread of the metrics' server. */
    struct process_series process;
    struct draft page;
};

struct gateway;

/** `operation` is static. */
void metrics_count(struct request_metrics *metrics, const char *operation, unsigned status, uint64_t begin_ns);
struct http_answer metrics_health(struct gateway *gateway);
/** For struct http_handler; `arg` is the gateway. */
struct http_answer metrics_answer(const char *path, void *arg);

#endif
