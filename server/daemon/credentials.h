/*
 * The files that a host's security settings name: its key pair, and the allow-list as a file.
 */
#ifndef SERVER_DAEMON_CREDENTIALS_H
#define SERVER_DAEMON_CREDENTIALS_H

#include "core/cluster/allow.h"
#include "net/crypto/key_file.h"
#include "server/daemon/settings.h"

struct credentials {
    struct key_pair own;
    struct allow_list *file; /* one reference; an empty list without security.allow */
};

/**
 * Read both files, and load the cipher library. The settings must have a secret. After AREG_OK the caller ends with
 * credentials_fini(). AREG_EINVAL: a file or a setting is wrong. AREG_EIO, AREG_ENOMEM. `why` is the message.
 */
enum areg_error credentials_load(struct credentials *credentials, const struct settings *settings,
                                 char why[CONF_WHY_BYTES]) MUST_USE;
void credentials_fini(struct credentials *credentials);

#endif
