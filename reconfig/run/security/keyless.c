#include "reconfig/run/security/keyless.h"

#include "core/base/minmax.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- open or closed */

enum host_security host_security(const struct host_asked *host)
{
    if (host->denial == DENIAL_HOST_OPEN)
        return SECURITY_OFF;
    if (host->denial == DENIAL_NO_KEY)
        return SECURITY_CLOSED;
    return host_is_there(host) ? host->status.security.state : SECURITY_UNKNOWN;
}

const char *host_security_name(enum host_security security)
{
    static const char *const names[] = {"unknown", "off", "open", "closed"};
    return names[security];
}

enum exposure exposure_of(const struct host_asked *hosts, unsigned host_count)
{
    bool is_seen[SECURITY_CLOSED + 1] = {0};
    bool has_too_old = false; /* It runs, and may serve everybody. */
    for (unsigned i = 0; i < host_count; i++) {
        is_seen[host_security(&hosts[i])] |= hosts[i].membership_count > 0;
        has_too_old |= hosts[i].is_too_old && hosts[i].membership_count > 0;
    }
    if (is_seen[SECURITY_OFF])
        return is_seen[SECURITY_OPEN] || is_seen[SECURITY_CLOSED] ? EXPOSURE_PARTLY_KEYED : EXPOSURE_NO_KEYS;
    if (is_seen[SECURITY_OPEN])
        return is_seen[SECURITY_CLOSED] ? EXPOSURE_PARTLY_CLOSED : EXPOSURE_NOT_CLOSED;
    return is_seen[SECURITY_CLOSED] && !has_too_old ? EXPOSURE_CLOSED : EXPOSURE_UNKNOWN;
}

/* ---------------------------------------------------------------- lists that differ */

void hosts_find_adrift(const struct host_asked *hosts, unsigned host_count, bool is_adrift[DEALER_COUNT_MAX])
{
    char digests[DEALER_COUNT_MAX][2 * DIGEST_BYTES + 1];
    unsigned known_count = 0;
    for (unsigned i = 0; i < host_count; i++)
        known_count += status_copy_text(&hosts[i].status.security.list_digest, digests[i], sizeof digests[i]);
    for (unsigned i = 0; i < host_count; i++) {
        unsigned same_count = 0;
        for (unsigned j = 0; j < host_count; j++)
            same_count += strcmp(digests[i], digests[j]) == 0;
        is_adrift[i] =
            digests[i][0] && (same_count < quorum_majority(known_count) || hosts[i].status.security.is_unconfirmed);
    }
}

/* ---------------------------------------------------------------- callers without a key */

static int compare_callers(const void *a, const void *b)
{
    return strverscmp(((const struct keyless_caller *)a)->address, ((const struct keyless_caller *)b)->address);
}

struct keyless_caller *keyless_callers_collect(const struct host_asked *hosts, unsigned host_count,
                                               unsigned *caller_count)
{
    struct keyless_caller *callers = calloc((size_t)host_count * OPEN_CALLER_COUNT_MAX + 1, sizeof *callers);
    unsigned read_count = 0;
    *caller_count = 0;
    if (!callers)
        return NULL;
    for (unsigned i = 0; i < host_count; i++)
        read_count += status_copy_callers(&hosts[i].status, &callers[read_count]);
    qsort(callers, read_count, sizeof *callers, compare_callers);
    for (unsigned i = 0; i < read_count; i++) {
        struct keyless_caller *last = *caller_count > 0 ? &callers[*caller_count - 1] : NULL;
        if (!last || compare_callers(last, &callers[i]) != 0) {
            callers[(*caller_count)++] = callers[i];
            continue;
        }
        last->connection_count += callers[i].connection_count;
        last->idle_ms = u64_min(last->idle_ms, callers[i].idle_ms);
    }
    return callers;
}
