/*
 * The record of one `replace`, beside the folders of its new hosts. With it, a repeated command goes on with the same
 * hosts and keys, also when the map no longer has the old addresses.
 */
#ifndef RECONFIG_CLI_KEYS_REPLACEMENT_FILE_H
#define RECONFIG_CLI_KEYS_REPLACEMENT_FILE_H

#include "core/cli/conf.h"
#include "reconfig/run/security/new_keys.h"

#include <limits.h>

enum { REPLACEMENT_DISKS_BYTES = 4 * PATH_MAX };

struct replacement {
    char cluster[CLUSTER_NAME_BYTES_MAX + 1];
    char disks[REPLACEMENT_DISKS_BYTES]; /* as for --disks; "": none */
    char data[PATH_MAX];                 /* as for --data; "": the default */
    char metrics[PATH_MAX];              /* as for --metrics; "": like the other hosts */
    bool is_complete;
    struct keyed_hosts hosts;
};

/** From the directory of the replacement. AREG_ENOTFOUND: it has no record. AREG_EINVAL. */
enum areg_error replacement_file_read(const char *dir, struct replacement *replacement,
                                      char why[CONF_WHY_BYTES]) MUST_USE;
/** AREG_EIO. */
enum areg_error replacement_file_write(const char *dir, const struct replacement *replacement,
                                       char why[WHY_TEXT_BYTES]) MUST_USE;

#endif
