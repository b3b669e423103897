/*
 * The gateway of a local cluster, which must be locked. It serves S3 from the object pool, the HTTP API, or both, and
 * keeps its ports and users. For S3 alone it is areg-s3, and otherwise areg-gateway.
 */
#ifndef LAB_CLUSTER_LOCAL_GATEWAY_H
#define LAB_CLUSTER_LOCAL_GATEWAY_H

#include "lab/cluster/local_cluster.h"

/** The path of the program for these services. AREG_EINVAL: it is not installed. */
enum areg_error local_gateway_find(struct local_services services, char program[PATH_MAX],
                                   char why[LOCAL_WHY_BYTES]) MUST_USE;

struct local_gateway_wish {
    struct local_services services; /* in addition to those that the gateway has had before */
    bool spreads;                   /* a new pool of users may be on any hosts, not only on the first ones */
    uint32_t wait_ms;
    int interrupt_fd;
};

/**
 * Start the gateway unless it runs, wait until it is ready, and fill in `cluster->gateway`. A gateway that lacks a
 * service is restarted. Without any service, this does nothing. The hosts must be running.
 * Errors are as for local_hosts_start(). local_hosts_end_all() ends the gateway.
 */
enum areg_error local_gateway_start(struct local_cluster *cluster, struct local_gateway_wish wish,
                                    char why[LOCAL_WHY_BYTES]) MUST_USE;

#endif
