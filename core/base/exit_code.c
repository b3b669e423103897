#include "core/base/exit_code.h"

enum exit_code exit_code_of(enum areg_error error)
{
    switch (error) {
    case AREG_OK:
        return EXIT_CODE_OK;
    case AREG_EINVAL:
        return EXIT_CODE_USAGE;
    case AREG_ENOTFOUND:
        return EXIT_CODE_NOT_FOUND;
    case AREG_EUNAVAIL:
        return EXIT_CODE_UNAVAILABLE;
    case AREG_ESTALE:
        return EXIT_CODE_CONFLICT;
    case AREG_EMAYBE:
        return EXIT_CODE_UNKNOWN_OUTCOME;
    case AREG_EACCES:
        return EXIT_CODE_DENIED;
    case AREG_EVERSION:
        return EXIT_CODE_VERSION;
    default:
        return EXIT_CODE_ERROR;
    }
}

const char *exit_code_name(enum exit_code code)
{
    static const char *const names[] = {
        [EXIT_CODE_OK] = "ok",
        [EXIT_CODE_ERROR] = "error",
        [EXIT_CODE_USAGE] = "usage",
        [EXIT_CODE_NOT_FOUND] = "not_found",
        [EXIT_CODE_UNAVAILABLE] = "unavailable",
        [EXIT_CODE_CONFLICT] = "conflict",
        [EXIT_CODE_UNKNOWN_OUTCOME] = "unknown_outcome",
        [EXIT_CODE_DENIED] = "denied",
        [EXIT_CODE_VERSION] = "version",
        [EXIT_CODE_REFUSED] = "refused",
        [EXIT_CODE_DEGRADED] = "degraded",
        [EXIT_CODE_AT_RISK] = "at_risk",
        [EXIT_CODE_STOPPED] = "unavailable",
    };
    return names[code];
}
