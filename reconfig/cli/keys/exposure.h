/* Whether a cluster is open to everybody, and who still connects without a key, according to the hosts' status. */
#ifndef RECONFIG_CLI_KEYS_EXPOSURE_H
#define RECONFIG_CLI_KEYS_EXPOSURE_H

#include "client/health/hosts.h"
#include "core/text/json_writer.h"
#include "net/server/gate.h"

enum host_security host_security(const struct host_asked *host);
/** "unknown", "older_release", "off", "open" or "closed". */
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
/** One line for the admin, which begins with "open to everybody", "closed" or "unknown". */
const char *exposure_sentence(enum exposure exposure);
/** `"state":"no_keys","open":true`; `open` is null if the state is unknown. */
void exposure_print_json(struct json_writer *json, enum exposure exposure);

/** Whether the host's allow-list is unconfirmed, or is not the one that most hosts have. */
void hosts_find_adrift(const struct host_asked *hosts, unsigned host_count, bool is_adrift[DEALER_COUNT_MAX]);

/** The addresses with open connections, summed up over all hosts and sorted; for free(). NULL: out of memory. */
struct open_caller *open_callers_collect(const struct host_asked *hosts, unsigned host_count, unsigned *caller_count);

#endif
