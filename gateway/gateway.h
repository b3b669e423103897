/*
 * What all requests of a gateway share. Nothing here outlives the process, or is needed by another gateway.
 */
#ifndef GATEWAY_GATEWAY_H
#define GATEWAY_GATEWAY_H

#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "gateway/admission.h"
#include "gateway/handles.h"
#include "gateway/metrics.h"
#include "gateway/s3/expirer.h"
#include "gateway/users.h"
#include "net/daemon/log.h"

#include <stdatomic.h>

struct gateway {
    const char *domain;   /* NULL: buckets are only in paths */
    const char *endpoint; /* its URL */
    unsigned idle_s;
    bool is_encrypted; /* it has value keys */
    struct log log;
    pthread_mutex_t users_lock;
    struct users users;
    struct admission admission;
    struct handles handles;
    struct expirer expirer;
    struct s3_metrics metrics;
    _Atomic uint64_t next_request_id; /* begins at random */
    atomic_uint request_count;        /* under way */
    atomic_bool is_cluster_up;
    atomic_bool is_stopping;
    _Atomic uint64_t spool_warning_ns;
    _Atomic uint64_t loss_warning_ns;
};

/** For a warning that every request might give: true at most once a minute. */
static inline bool gateway_may_warn(_Atomic uint64_t *next_ns)
{
    const uint64_t now_ns = clock_now_ns();
    uint64_t due_ns = *next_ns;
    return now_ns >= due_ns && atomic_compare_exchange_strong(next_ns, &due_ns, now_ns + 60 * SECOND);
}

#endif
