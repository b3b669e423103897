/*
 * What all requests of a gateway share. Nothing here outlives the process, or is needed by another gateway.
 */
#ifndef CLIENT_S3_GATEWAY_H
#define CLIENT_S3_GATEWAY_H

#include "client/s3/admission.h"
#include "client/s3/handles.h"
#include "client/s3/metrics.h"
#include "client/s3/users.h"
#include "net/daemon/log.h"

#include <stdatomic.h>

struct gateway {
    const char *domain; /* NULL: buckets are only in paths */
    unsigned idle_s;
    struct log log;
    pthread_mutex_t users_lock;
    struct users users;
    struct admission admission;
    struct handles handles;
    struct s3_metrics metrics;
    _Atomic uint64_t next_request_id; /* begins at random */
    atomic_uint request_count;        /* under way */
    atomic_bool is_cluster_up;
    atomic_bool is_stopping;
};

#endif
