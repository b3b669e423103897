/*
 * Writes the directory of a new cluster, with new keys:
 *
 *     ID/        for each host: aregd.conf, genesis.conf, allow.conf, host.secret
 *     admin/     client.conf, admin.secret; with S3 also s3.sh, which sets the variables of S3 clients
 *     gateway/   as the systemd units name them. For S3 alone: s3-client.conf, s3-client.secret, s3-users.conf.
 *                For the API: gateway.conf, gateway.secret, users.secret; with S3 also s3-users.conf
 *
 * The files name each other by relative paths, so each folder can be copied anywhere.
 */
#ifndef RECONFIG_CLI_KEYS_SETUP_FILES_H
#define RECONFIG_CLI_KEYS_SETUP_FILES_H

#include "core/cluster/allow.h"
#include "reconfig/cli/keys/setup.h"
#include "reconfig/run/status/newcomer_advice.h"

#include <limits.h>

#define SETUP_HOST_SETTINGS "aregd.conf"
#define SETUP_HOST_KEY "host.secret"
#define SETUP_ALLOW_FILE "allow.conf"
#define SETUP_ADMIN_SETTINGS "client.conf"
#define SETUP_ADMIN_VARIABLES "s3.sh"
#define SETUP_S3_SETTINGS "s3-client.conf"
#define SETUP_GATEWAY_SETTINGS "gateway.conf"

/**
 * Create `dir`, or replace it if it is empty. It appears whole or not at all: after an error, nothing is left. `path`
 * gets the absolute path. AREG_EIO, AREG_ENOMEM, AREG_ECANCELED (a signal has arrived).
 */
enum areg_error setup_write(const struct setup *setup, const char *dir, char path[PATH_MAX],
                            char why[WHY_TEXT_BYTES]) MUST_USE;
/** The same for the folder of the later host at this position of the cluster. `*key` gets its public key. */
enum areg_error setup_write_later(const struct setup *setup, unsigned index, const char *dir, char path[PATH_MAX],
                                  struct public_key *key, char why[WHY_TEXT_BYTES]) MUST_USE;
/**
 * Before setup_make_later(): add the hosts for which init-host has made a folder in `parent`, unless they are listed.
 * `recent` gets those whose folders it has made for this cluster after `since_ns`, in the order of their names.
 * It also raises `next_number` above all names in `parent`.
 */
void setup_add_prepared(struct setup *setup, const char *parent, uint64_t since_ns, struct prepared_hosts *recent);
/** Whether `parent` has the folder of another host for the machine and the disk of the later host at this position. */
bool setup_find_folder_of_disk(const struct setup *setup, unsigned index, const char *parent, struct host_id *owner);

#endif
