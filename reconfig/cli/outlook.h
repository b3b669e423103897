/* What an edit of the map would do: the slots and bytes that move, the fullest host afterwards, the time, and advice.
 */
#ifndef RECONFIG_CLI_OUTLOOK_H
#define RECONFIG_CLI_OUTLOOK_H

#include "reconfig/cli/proposal.h"
#include "reconfig/plan/map_cost.h"

/** The caller sets the first five fields, and zeroes the others. Hosts have the same positions in both maps. */
struct outlook {
    struct inquiry *inquiry;
    const struct map *before; /* borrowed; its serial number is 0 before the founding */
    const struct map *after;  /* borrowed */
    struct host_set lost;     /* the hosts that do not serve their data */
    bool is_forced;

    struct map_cost cost;
    double register_count; /* of the shards that change */
    struct host_fill {
        double bytes;          /* afterwards */
        double capacity_bytes; /* 0: unknown */
    } fills[HOST_COUNT_MAX];
    unsigned fullest;
    struct problems notes; /* advice, which prevents nothing */
};

/** Estimate it from the hosts' status, and add the problems that prevent the edit. AREG_ENOMEM. */
enum areg_error outlook_make(struct outlook *outlook, const struct cluster_view *view,
                             const struct host_asked *newcomers, unsigned newcomer_count,
                             struct problems *problems) MUST_USE;

void outlook_print(const struct outlook *outlook, FILE *to);
/** Print members of a JSON object, without enclosing braces. */
void outlook_print_json(const struct outlook *outlook, FILE *to);

#endif
