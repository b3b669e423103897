/*
 * Applies the lifecycle rules of all buckets, on a thread of its own (docs/internals/s3.md, "Lifecycle"). Gateways do
 * not divide this work: each delete is conditional, so it does no harm if several try the same one.
 */
#ifndef GATEWAY_S3_EXPIRER_H
#define GATEWAY_S3_EXPIRER_H

#include <pthread.h>
#include <stdint.h>

/** Zeroed before its start. */
struct expirer {
    uint64_t day_s;
    bool is_running;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t woken;
    bool is_due;
};

struct gateway;

/** False: there is no thread. */
bool expirer_start(struct gateway *gateway, uint64_t day_s);
/** Rules have changed: apply them now. */
void expirer_wake(struct expirer *expirer);
/** It marks the gateway as stopping, and waits for the present step. Also allowed without a start. */
void expirer_stop(struct gateway *gateway);

#endif
