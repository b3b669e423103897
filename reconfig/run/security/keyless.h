/* Whether a cluster is open to everybody, and who still connects without a key, according to the hosts' status. */
#ifndef RECONFIG_RUN_SECURITY_KEYLESS_H
#define RECONFIG_RUN_SECURITY_KEYLESS_H

#include "reconfig/health/hosts.h"

enum host_security host_security(const struct host_asked *host);
/** "unknown", "off", "open" or "closed". */
const char *host_security_name(enum host_security security);

enum exposure {
    EXPOSURE_UNKNOWN,
    EXPOSURE_NO_KEYS,
    EXPOSURE_PARTLY_KEYED,
    EXPOSURE_NOT_CLOSED,
    EXPOSURE_PARTLY_CLOSED,
    EXPOSURE_CLOSED,
};
/** Of the members among the hosts, as far as their state is known. */
enum exposure exposure_of(const struct host_asked *hosts, unsigned host_count);

/** Whether the host's allow-list is unconfirmed, or is not the one that most hosts have. */
void hosts_find_adrift(const struct host_asked *hosts, unsigned host_count, bool is_adrift[DEALER_COUNT_MAX]);

/** The addresses with open connections, summed up over all hosts and sorted; for free(). NULL: out of memory. */
struct keyless_caller *keyless_callers_collect(const struct host_asked *hosts, unsigned host_count,
                                               unsigned *caller_count);

#endif
