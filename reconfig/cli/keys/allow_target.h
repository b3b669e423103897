/* What `allow` and `secure` work on: the cluster, or the allow file of --file, which is read and written here. */
#ifndef RECONFIG_CLI_KEYS_ALLOW_TARGET_H
#define RECONFIG_CLI_KEYS_ALLOW_TARGET_H

#include "core/text/json_writer.h"
#include "reconfig/cli/program.h"
#include "reconfig/run/security/allow_place.h"

struct allow_target {
    /* Set by the command, which zeroes the rest except for `place.admin`. */
    const char *path; /* of the file; NULL: the cluster */
    bool may_create;  /* a missing file is an empty list */

    struct allow_place place;
    int directory_fd; /* of the file, locked against other admins */
};

/** Lock and read the file, if there is one. Call allow_target_close() in any case. */
enum exit_code allow_target_open(struct allow_target *target) MUST_USE;
/** After a change: replace the file, if there is one. */
enum exit_code allow_target_save(const struct allow_target *target) MUST_USE;
void allow_target_close(struct allow_target *target);
/** After a change: the members "stored" and "lacking", or "file". */
void allow_target_print_json(struct json_writer *json, const struct allow_target *target);

#endif
