/*
 * What all requests of a gateway share. Nothing here outlives the process, or is needed by another gateway.
 */
#ifndef GATEWAY_GATEWAY_H
#define GATEWAY_GATEWAY_H

#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "gateway/admission.h"
#include "gateway/api/s3_address.h"
#include "gateway/handles.h"
#include "gateway/metrics.h"
#include "gateway/monitor.h"
#include "gateway/s3/expirer.h"
#include "gateway/users/store.h"
#include "net/daemon/log.h"

#include <stdatomic.h>

struct gateway {
    const char *domain;   /* NULL: buckets are only in paths */
    const char *endpoint; /* the URL of S3 */
    struct s3_address s3_address;
    unsigned idle_s;
    uint32_t timeout_ms; /* of the handles */
    bool has_tls;
    bool has_api;
    bool is_encrypted; /* it has value keys */
    struct log log;
    pthread_mutex_t users_lock;
    struct users users; /* of the file */
    struct user_store user_store;
    struct admission admission;
    struct handles handles;
    struct expirer expirer;
    struct metrics metrics;
    struct monitor monitor;
    _Atomic uint64_t next_request_id; /* begins at random */
    atomic_uint request_count;        /* under way */
    atomic_uint waiter_count;         /* streams and long polls of the API */
    atomic_bool is_cluster_up;
    atomic_bool is_stopping;
    _Atomic uint64_t spool_warning_ns;
    _Atomic uint64_t loss_warning_ns;
};

/** Such a name belongs to the file, and a user of the cluster cannot take it. */
static inline bool gateway_has_file_user(struct gateway *gateway, const char *name)
{
    pthread_mutex_lock(&gateway->users_lock);
    const bool is_found = users_find(&gateway->users, name) != NULL;
    pthread_mutex_unlock(&gateway->users_lock);
    return is_found;
}

/** For a warning that every request might give: true at most once a minute. */
static inline bool gateway_may_warn(_Atomic uint64_t *next_ns)
{
    const uint64_t now_ns = clock_now_ns();
    uint64_t due_ns = *next_ns;
    return now_ns >= due_ns && atomic_compare_exchange_strong(next_ns, &due_ns, now_ns + 60 * SECOND);
}

#endif
