/* What an edit of the map would do: the slots and bytes that move, the fullest host afterwards, and the time. */
#ifndef RECONFIG_CLI_OUTLOOK_H
#define RECONFIG_CLI_OUTLOOK_H

#include "core/text/json_writer.h"
#include "reconfig/cli/proposal.h"

struct move_cost {
    unsigned shard_count; /* shards that get another configuration */
    unsigned slot_count;  /* slots whose host lacks their fragments */
    double moved_bytes;   /* the fragments of those slots */
    double sent_bytes;    /* between hosts; more than `moved_bytes` if fragments have to be computed */
};

struct host_load {
    unsigned slot_count;   /* afterwards */
    double bytes;          /* afterwards */
    double received_bytes; /* of the slots that move to it */
    double capacity_bytes; /* 0: unknown */
};

/** The caller sets the first four fields, and zeroes the others. Hosts have the same positions in both maps. */
struct outlook {
    const struct map *before; /* borrowed; its serial number is 0 before the founding */
    const struct map *after;  /* borrowed */
    struct host_set down;     /* the hosts that cannot take part in a change */
    bool is_forced;

    struct move_cost all;
    struct move_cost pools[POOL_COUNT_MAX + 1]; /* by position in `after` */
    struct host_load hosts[HOST_COUNT_MAX];
    unsigned fullest;
    double register_count;  /* of the shards that change */
    bool replaces_lost;     /* some member that is replaced has no data to give */
    bool has_idle_newcomer; /* it gets no slots; as a spare of the cluster file, it may be in both maps */
    struct problems notes;  /* advice, which prevents nothing */
};

/** Estimate it from the hosts' status, and add the problems that prevent the edit. AREG_ENOMEM. */
enum areg_error outlook_make(struct outlook *outlook, struct inquiry *inquiry, const struct cluster_view *view,
                             const struct host_asked *newcomers, unsigned newcomer_count,
                             struct problems *problems) MUST_USE;

void outlook_print(const struct outlook *outlook, const struct call *call, FILE *to);
/** Print members of a JSON object, without enclosing braces. */
void outlook_print_json(struct json_writer *json, const struct outlook *outlook, const struct call *call);

#endif
