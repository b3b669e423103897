/*
 * The exit codes of all programs. Scripts depend on each number, so none ever gets another meaning.
 */
#ifndef CORE_BASE_EXIT_CODE_H
#define CORE_BASE_EXIT_CODE_H

#include "core/base/error.h"

enum exit_code {
    EXIT_CODE_OK = 0,
    EXIT_CODE_ERROR = 1,
    EXIT_CODE_USAGE = 2, /* usage or settings */
    EXIT_CODE_NOT_FOUND = 3,
    EXIT_CODE_UNAVAILABLE = 4,
    EXIT_CODE_CONFLICT = 5,
    EXIT_CODE_UNKNOWN_OUTCOME = 6, /* of a write; no other code means this */
    EXIT_CODE_DENIED = 7,
    EXIT_CODE_VERSION = 8,
    EXIT_CODE_REFUSED = 9,
    EXIT_CODE_DEGRADED = 10, /* this and the following ones: areg-reconfig status */
    EXIT_CODE_AT_RISK = 11,
    EXIT_CODE_STOPPED = 12,
};

/** The code that goes with an error. */
enum exit_code exit_code_of(enum areg_error error);
/** "unavailable", as JSON documents name it. */
const char *exit_code_name(enum exit_code code);

#endif
