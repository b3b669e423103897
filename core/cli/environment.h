/* The variables AREG_* of all programs. Programs share an environment, so each accepts those of the others. */
#ifndef CORE_CLI_ENVIRONMENT_H
#define CORE_CLI_ENVIRONMENT_H

#include "core/text/why.h"

#include <stddef.h>

/** The names of the variables that set a host's identity, files and addresses. */
#define ENVIRONMENT_OF_ONE_HOST                                                                                        \
    "AREG_ID", "AREG_LISTEN", "AREG_DATA", "AREG_GENESIS", "AREG_JOIN", "AREG_METRICS_LISTEN", "AREG_SECURITY_SECRET", \
        "AREG_SECURITY_ALLOW", "AREG_SECURITY_CURVE", "AREG_STORAGE_MOUNT"

/**
 * The warning for the next variable that has no effect, such as a mistyped one. It never shows a value. Begin with
 * `*position` at 0. False: there is no further one.
 */
bool environment_next_warning(size_t *position, char warning[WHY_TEXT_BYTES]);

/**
 * Whether "NAME=VALUE" may pass to the processes of another cluster. A limit or a log level may. Keys, files and
 * listening addresses belong to one process, and unknown variables would only repeat their warnings.
 */
bool environment_is_shareable(const char *entry);

#endif
