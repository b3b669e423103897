/*
 * The steps of a command share one --timeout: time that one step waits in vain is missing from the next. When it is
 * used up, later steps can still report what the hosts reply, but they skip the hosts that were silent.
 */
#ifndef RECONFIG_CLI_PATIENCE_H
#define RECONFIG_CLI_PATIENCE_H

#include "core/cluster.h"

struct patience {
    uint64_t wasted_ns; /* since the last progress */
    unsigned silent_count;
    char silent[HOST_COUNT_MAX][ADDRESS_BYTES_MAX + 1]; /* the addresses that have not answered their last query */
};

/** How long a step may wait for replies. Hosts that answer get a second, or the timeout if that is shorter. */
uint64_t patience_for_replies_ns(const struct patience *patience, uint64_t timeout_ns);
/** How long a step may repeat a query until the replies change. */
uint64_t patience_for_polling_ns(const struct patience *patience, uint64_t timeout_ns);
bool patience_is_used_up(const struct patience *patience, uint64_t timeout_ns);

void patience_note_silent(struct patience *patience, const char *address);
void patience_note_heard(struct patience *patience, const char *address);
bool patience_was_silent(const struct patience *patience, const char *address);

#endif
