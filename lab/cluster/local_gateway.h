/* The S3 gateway of a local cluster, which must be locked. It serves the object pool, and keeps its ports and user. */
#ifndef LAB_CLUSTER_LOCAL_GATEWAY_H
#define LAB_CLUSTER_LOCAL_GATEWAY_H

#include "lab/cluster/local_cluster.h"

/** The path of areg-s3. AREG_EINVAL: it is not installed. */
enum areg_error local_gateway_find(char program[PATH_MAX], char why[LOCAL_WHY_BYTES]) MUST_USE;
/**
 * Start the gateway unless it runs, wait until it is ready, and fill in `cluster->gateway`. The hosts must be running.
 * Arguments and errors are as for local_hosts_start(). local_hosts_end_all() ends the gateway.
 */
enum areg_error local_gateway_start(struct local_cluster *cluster, uint32_t wait_ms, int interrupt_fd,
                                    char why[LOCAL_WHY_BYTES]) MUST_USE;

#endif
