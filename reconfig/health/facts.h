/* What the judgement of health concludes from the status of a list of hosts: who hangs, and who hears whom. */
#ifndef RECONFIG_HEALTH_FACTS_H
#define RECONFIG_HEALTH_FACTS_H

#include "core/cluster/figures.h"
#include "core/limits.h"

#include <stdint.h>

/* A peer counts as unreachable when it has missed two greetings, and a second has passed. */
enum { UNHEARD_MS = 2 * GREETING_INTERVAL_MS + 1000 };

/** All zero for a host that has sent no status: nothing speaks against it. */
struct host_facts {
    bool is_stalled;   /* a commit or a read hangs */
    bool has_repaired; /* set by the caller: a repair has just ended, so missing fragments count at once */
    bool is_settled;   /* it has run for long enough to have greeted its peers, and to be greeted */
    uint64_t unheard[DEALER_COUNT_MAX / 64]; /* a bit for each host of the list */
};

struct host_asked;

/** Fill in `facts` of each host from its status. */
void hosts_take_facts(struct host_asked *hosts, unsigned host_count);
/** Whether `from` has not heard from `to` for UNHEARD_MS. Both are elements of `hosts`. */
bool host_misses(const struct host_asked *hosts, const struct host_asked *from, const struct host_asked *to);

#endif
