/* A snapshot of the cluster: the configurations of all shards, the status of their members, and the allow-list. */
#ifndef RECONFIG_HEALTH_VIEW_H
#define RECONFIG_HEALTH_VIEW_H

#include "reconfig/health/shards.h"

struct cluster_view {
    struct shards shards;
    struct host_asked *hosts;
    unsigned host_count;
    struct allow_list *list; /* the merge of the hosts' lists; NULL: not asked for, or our role does not allow it */
    struct cluster_settings settings; /* the hosts' newest copy; `shards.map` has its names of machines */
    bool lacks_settings;              /* a host has shown newer ones, but has not sent them */
    /* Set by view_ask_lost(): the registers that hold up pending changes, and their array as lost_keys_print_json(). */
    uint64_t stuck_count;
    bool has_more_stuck;
    char *stuck_keys; /* may be NULL */
};

/** Every kind also queries the hosts of a founded map that are no members yet. */
enum view_kind {
    VIEW_MEMBERS,      /* wait for the status of every member that may be running */
    VIEW_MEMBERS_LIST, /* also read the members' allow-lists, and search for what restored hosts have */
    VIEW_ALL_LIST,     /* also query the other hosts of the map, which have no memberships */
    VIEW_ALL_QUICK,    /* the same, but wait for slow members only if a majority needs them */
};

/**
 * It may take a newer map into the inquiry. Call view_drop() in any case. AREG_ENOMEM, AREG_ECANCELED; AREG_ETOOBIG:
 * the allow-lists cannot be merged.
 */
enum areg_error view_take(struct inquiry *inquiry, enum view_kind kind, struct cluster_view *view) MUST_USE;
/** Query the hosts of `view->shards`, in place of earlier replies. A shard without a quorum may get further. */
enum areg_error view_ask(struct inquiry *inquiry, enum view_kind kind, struct cluster_view *view) MUST_USE;
/**
 * Take the newest copy of the map that a host has shown into the inquiry. If hosts know of a map, but none has a copy,
 * or if a forced rescue may just have written one, read the register. After a restore, also ask all hosts for later
 * configurations. True: the view is outdated by that.
 */
bool view_take_news(struct inquiry *inquiry, const struct cluster_view *view);
/** Go on with these settings, which are referenced, if they are newer. It may replace `shards.map`. AREG_ENOMEM. */
enum areg_error view_take_settings(struct cluster_view *view, const struct cluster_settings *settings) MUST_USE;
/** Ask the workers of stuck changes for their lost registers, after hosts_take_facts(). */
enum areg_error view_ask_lost(struct inquiry *inquiry, struct cluster_view *view) MUST_USE;
void view_drop(struct cluster_view *view);

/** Prepare new status queries for the hosts that were up, for hosts_free(). NULL: out of memory. */
struct host_asked *view_list_up(const struct cluster_view *view, unsigned *host_count);
/** The same, and query them until `until_ns` at most. After any error the result is NULL, and `*host_count` 0. */
struct host_asked *view_ask_again(struct inquiry *inquiry, const struct cluster_view *view, uint64_t until_ns,
                                  unsigned *host_count);

/** Whether a host counts towards a majority. */
typedef bool host_counts_fn(const struct host_id *id, const void *arg);
/** A host_counts_fn with the view as `arg`: the host has sent its allow-list. */
bool view_has_list_of(const struct host_id *id, const void *arg);
/** The first shard in whose current configuration no majority counts; NULL: there is none. */
const struct shard *view_find_minority(const struct cluster_view *view, host_counts_fn *counts, const void *arg);

#endif
