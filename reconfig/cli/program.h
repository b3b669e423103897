/*
 * What the commands of areg-reconfig share beyond their struct admin, at which `call->own` points.
 *
 * In this folder, a function that takes a struct admin and returns an exit code has printed its error.
 */
#ifndef RECONFIG_CLI_PROGRAM_H
#define RECONFIG_CLI_PROGRAM_H

#include "client/cli/program.h"
#include "client/lib/handle.h"
#include "reconfig/plan/change.h"
#include "reconfig/run/admin.h"

enum {
    TIMEOUT_MS_QUICK = 5000,
    TIMEOUT_MS_LONG = 30000,
    TIMEOUT_MS_ADMIN = 3600000,
};

/** Parse the command's words as host ids. */
enum exit_code admin_parse_hosts(const struct admin *admin, struct host_id ids[CHANGE_WORD_COUNT_MAX]) MUST_USE;
/** Parse the value of the flag or command `name` as a rate; NULL leaves `*bytes_per_s` as it is. */
enum exit_code admin_parse_rate(const struct admin *admin, const char *name, const char *text,
                                uint64_t *bytes_per_s) MUST_USE;
/** Parse "20 MiB/s" or "20MiB" into bytes per second; "none" and "0" give 0, which means no limit. AREG_EINVAL. */
enum areg_error rate_parse(const char *text, uint64_t *bytes_per_s) MUST_USE;
/** The author of a change: "root@build7", cut to fit a descriptor. */
void admin_name_author(char author[HOST_ID_BYTES_MAX + 1]);
/** admin_survey_copies(), with the short timeout unless another one was given. */
enum exit_code admin_survey_quickly(struct admin *admin, struct map **map, struct cluster_view *view) MUST_USE;
/** How long a command waits for steps of the admin: TIMEOUT_MS_ADMIN, unless --timeout was given. */
uint64_t admin_patience_ns(const struct admin *admin);

#endif
