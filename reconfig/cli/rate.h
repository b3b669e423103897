/*
 * Rates as admins write them: "20 MiB/s", "20MiB", "none".
 */
#ifndef RECONFIG_CLI_RATE_H
#define RECONFIG_CLI_RATE_H

#include "core/error.h"

/** Parse a rate into bytes per second; "none" and "0" give 0, which means no limit. AREG_EINVAL if it is malformed. */
enum areg_error rate_parse(const char *text, uint64_t *bytes_per_s) MUST_USE;

#endif
