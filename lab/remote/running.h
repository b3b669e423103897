/* A cluster that is running already. A trial is its guest: it writes only keys with a prefix of its own. */
#ifndef LAB_REMOTE_RUNNING_H
#define LAB_REMOTE_RUNNING_H

#include "lab/remote/testbed.h"

/** Ask the cluster, and put the real values of the settings "cluster." into `trial`. AREG_EUNAVAIL, AREG_EINVAL. */
enum areg_error running_describe(const struct testbed *testbed, struct trial *trial, char why[WHY_TEXT_BYTES]) MUST_USE;
/** AREG_EINVAL if `trial` has events, or needs another cluster than `real`, which is from running_describe(). */
enum areg_error running_validate(const struct trial *real, const struct trial *trial,
                                 char why[WHY_TEXT_BYTES]) MUST_USE;

/** The beginning of all keys of a trial. It is the same for all trials of a run, also of a continued one. */
enum { RUNNING_PREFIX_BYTES = TESTBED_PREFIX_BYTES_MAX + 22 };
void running_print_prefix(const struct trial *trial, char prefix[RUNNING_PREFIX_BYTES]);
/** Delete the keys with that prefix. */
enum areg_error running_remove_keys(const struct trial *trial, char why[WHY_TEXT_BYTES]) MUST_USE;

#endif
