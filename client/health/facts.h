/* Reads from the hosts' status, of any release, what the judgement of health needs. */
#ifndef CLIENT_HEALTH_FACTS_H
#define CLIENT_HEALTH_FACTS_H

#include "core/config.h"
#include "core/figures.h"
#include "core/text/json_reader.h"

#include <stdbool.h>
#include <stdint.h>

/* A peer counts as unreachable when it has missed two greetings, and a second has passed. */
enum { UNHEARD_MS = 2 * GREETING_INTERVAL_MS + 1000 };

/** All zero for a host that has sent no status: nothing speaks against it. */
struct host_facts {
    uint64_t quota_bytes; /* 0: none */
    uint64_t used_bytes;
    bool has_free_bytes;
    uint64_t free_bytes;    /* that areg may still use */
    uint64_t damaged_count; /* reads that have met a damaged fragment */
    bool is_waiting;        /* it has just started, and does not serve until other members have answered it */
    bool is_fenced;         /* it does not serve, because its data directory went back in time or is damaged */
    bool is_stalled;        /* a commit hangs, so it acknowledges no writes */
    bool checks_data;       /* its release scrubs and repairs, and knows MESSAGE_SCRUB */
    bool has_repaired;      /* set by the caller: a repair has just ended, so missing fragments count at once */
    struct json_field lacking_shards; /* with `checks_data`: FIGURE_REPAIR_SHARDS, inside the host's status */
    bool shares_fragments; /* its release stores one copy of a large fragment for both configurations of a change */
    bool has_transfers;    /* it reports FIGURE_TRANSFERS */
    struct json_field transfers; /* with `has_transfers`, inside the host's status */
    bool has_stuck_transfer;
    bool is_unrestored; /* it lists no restored shard */
    bool is_settled;    /* it has run for long enough to have greeted its peers, and to be greeted */
    uint64_t unheard[DEALER_COUNT_MAX / 64]; /* a bit for each host of the list */
};

struct host_asked;

/** Fill in `facts` of each host from its status. */
void hosts_take_facts(struct host_asked *hosts, unsigned host_count);
/** Fill in only `is_waiting` and `is_fenced`. */
void host_take_fence(struct host_asked *host);
/** The space that areg may still use; false if the host has not reported it. For older releases it is an estimate. */
bool host_free_bytes(const struct host_asked *host, uint64_t *free_bytes);
/** Whether the host reports this state for its transfer into a configuration: "moving", "paused" or "stuck". */
bool host_transfer_is(const struct host_asked *host, const struct config *config, const char *state);
/** Whether `from` has not heard from `to` for UNHEARD_MS. Both are elements of `hosts`. */
bool host_misses(const struct host_asked *hosts, const struct host_asked *from, const struct host_asked *to);

#endif
