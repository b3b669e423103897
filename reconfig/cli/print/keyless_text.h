/* Puts into words whether a cluster is open to everybody. */
#ifndef RECONFIG_CLI_PRINT_KEYLESS_TEXT_H
#define RECONFIG_CLI_PRINT_KEYLESS_TEXT_H

#include "core/text/json_writer.h"
#include "reconfig/run/security/keyless.h"

/** One line for the admin, which begins with "open to everybody", "closed" or "unknown". */
const char *exposure_sentence(enum exposure exposure);
/** `"state":"no_keys","open":true`; `open` is null if the state is unknown. */
void exposure_print_json(struct json_writer *json, enum exposure exposure);

#endif
