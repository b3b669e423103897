/* What init-host and replace share: the setup of hosts that join a running cluster. */
#ifndef RECONFIG_CLI_KEYS_LATER_HOSTS_H
#define RECONFIG_CLI_KEYS_LATER_HOSTS_H

#include "reconfig/cli/keys/setup.h"
#include "reconfig/run/security/new_keys.h"

/** Before setup_add_later(): fill in a zeroed setup with the cluster's name and its present and awaited hosts. */
void later_hosts_begin(struct setup *setup, const struct admin *admin, const struct cluster_view *view);
/** Afterwards: refuse the address or the disk of a host that runs, and let the later hosts join the other ones. */
enum exit_code later_hosts_join(struct setup *setup, const struct admin *admin,
                                const struct cluster_view *view) MUST_USE;
/**
 * Create their folders in `parent`, whose absolute path goes to `path`. `hosts` gets them with their keys. After an
 * error, no folder is left.
 */
enum exit_code later_hosts_write(const struct setup *setup, const struct admin *admin, const char *parent,
                                 char path[PATH_MAX], struct keyed_hosts *hosts) MUST_USE;
void later_hosts_remove(const char *parent, const struct keyed_hosts *hosts);

#endif
