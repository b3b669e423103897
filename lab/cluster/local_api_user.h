/* The first admin of a local cluster's HTTP API, and the key that seals the users. The cluster must be locked. */
#ifndef LAB_CLUSTER_LOCAL_API_USER_H
#define LAB_CLUSTER_LOCAL_API_USER_H

#include "lab/cluster/local_cluster.h"

#define LOCAL_TOKEN_NAME "api-token.conf"

/**
 * Create the key file, and the admin with a new token, which replaces an earlier one. The pool must exist. `program` is
 * the path of areg-gateway. Errors as for local_hosts_start().
 */
enum areg_error local_api_user_create(const struct local_cluster *cluster, const char *program, int interrupt_fd,
                                      char why[LOCAL_WHY_BYTES]) MUST_USE;
/** Read the admin's token into `cluster->gateway`. Errors are those of secret_file_read(). */
enum areg_error local_api_user_read(struct local_cluster *cluster, char why[LOCAL_WHY_BYTES]) MUST_USE;

#endif
