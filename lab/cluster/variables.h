/* The environment variables that lead areg's clients, and with --s3 also S3 clients, to a local cluster. */
#ifndef LAB_CLUSTER_VARIABLES_H
#define LAB_CLUSTER_VARIABLES_H

#include "lab/cluster/command_up.h"

/** Set them in this process, after up_start(). False: no memory. */
bool variables_set(const struct local_cluster *cluster, const struct up_flags *up);
/** Print the commands that set them in a POSIX shell. False: no memory. */
bool variables_print(const struct local_cluster *cluster, const struct up_flags *up);

#endif
