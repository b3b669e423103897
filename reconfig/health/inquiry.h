/*
 * An inquiry: the steps of one command, or one round of a monitor, that ask the hosts of a cluster.
 *
 * The steps share one timeout: time that one step waits in vain is missing from the next. When it is used up, later
 * steps can still report what the hosts reply, but they skip the hosts that were silent. After an interrupt, every
 * step ends at once.
 */
#ifndef RECONFIG_HEALTH_INQUIRY_H
#define RECONFIG_HEALTH_INQUIRY_H

#include "client/port/port.h"
#include "client/port/settings_register.h"

/** The caller sets `port` and the three times, and zeroes the others. */
struct inquiry {
    struct port *port; /* borrowed */
    uint64_t timeout_ns;
    uint64_t answer_ns_max; /* so that a machine that is switched off does not delay a long inquiry; 0: no bound */
    uint64_t pause_ns_min;  /* between the queries of settle_view() */

    const struct cluster *cluster; /* by inquiry_open() */
    struct map *map;               /* by inquiry_open(); one reference */
    const struct pool *pool;       /* in `map`; the caller may select one; NULL: all */
    uint64_t wasted_ns;            /* since the last progress */
    unsigned silent_count;
    char silent[HOST_COUNT_MAX][ADDRESS_BYTES_MAX + 1]; /* the addresses that have not answered their last query */
};

/** Wait for the cluster file and for a host's copy of the map. False: no host has sent them. */
bool inquiry_open(struct inquiry *inquiry) MUST_USE;
/** Drop the map. */
void inquiry_fini(struct inquiry *inquiry);
/** Go on with this map, which is referenced, if it is newer and still has `pool`. Returns whether it was taken. */
bool inquiry_take_map(struct inquiry *inquiry, struct map *map);
/** The same with the newest map that the engine has seen. */
bool inquiry_update_map(struct inquiry *inquiry);
/** Begin the next round, with the whole timeout. */
void inquiry_renew(struct inquiry *inquiry);

/** How long a step may wait for replies. Hosts that answer get a second, or the timeout if that is shorter. */
uint64_t inquiry_replies_ns(const struct inquiry *inquiry);
/** How long a step may repeat a query until the replies change. */
uint64_t inquiry_polling_ns(const struct inquiry *inquiry);
bool inquiry_is_used_up(const struct inquiry *inquiry);

/** The deadline of a step that waits for replies. */
uint64_t inquiry_deadline_ns(const struct inquiry *inquiry);
/** The deadline of status queries: the same, within `answer_ns_max`. */
uint64_t inquiry_answer_ns(const struct inquiry *inquiry);
/** When a step that waits for the replies to change gives up, `most_ns` from now at the latest. */
uint64_t inquiry_polling_end_ns(const struct inquiry *inquiry, uint64_t most_ns);

/** Let some time pass, and keep the connections alive. */
void inquiry_pause(const struct inquiry *inquiry, uint64_t pause_ns);
bool inquiry_is_interrupted(const struct inquiry *inquiry);

void inquiry_note_silent(struct inquiry *inquiry, const char *address);
void inquiry_note_heard(struct inquiry *inquiry, const char *address);
bool inquiry_was_silent(const struct inquiry *inquiry, const char *address);
/** The way to the settings, which does not wait for the silent hosts again. It borrows the map. */
struct settings_register inquiry_settings_register(const struct inquiry *inquiry, const struct map *map);

#endif
