/*
 * The keys of a secure local cluster, which must be locked. The key files are the only record of them: the allow file
 * and the client settings are derived from these, so they follow a key file that the user has replaced.
 *
 * For a cluster that is not secure, these functions do nothing.
 */
#ifndef LAB_CLUSTER_LOCAL_KEYS_H
#define LAB_CLUSTER_LOCAL_KEYS_H

#include "lab/cluster/local_cluster.h"

/** The admin's name in the allow-list, and that of its key file. */
#define LOCAL_ADMIN_NAME "admin"
#define LOCAL_ALLOW_NAME "allow.conf"
#define LOCAL_CLIENT_NAME "client.conf"

/** The key file of a host, or of LOCAL_ADMIN_NAME. */
const char *local_key_path(const struct local_cluster *cluster, const char *name, char path[LOCAL_PATH_BYTES]);

/**
 * Create key files for the hosts from index `first` on, and with 0 also for the admin. After an error, none of them is
 * left. Returns AREG_EINVAL (a file is in the way) or AREG_EIO, with a message in `why`.
 */
enum areg_error local_keys_create(const struct local_cluster *cluster, unsigned first,
                                  char why[LOCAL_WHY_BYTES]) MUST_USE;
/** Undo local_keys_create(); with 0, also remove the derived files. */
void local_keys_remove(const struct local_cluster *cluster, unsigned first);

/** Read the hosts' public keys into `cluster`, and write the allow file and the client settings. */
enum areg_error local_keys_publish(struct local_cluster *cluster, char why[LOCAL_WHY_BYTES]) MUST_USE;

#endif
