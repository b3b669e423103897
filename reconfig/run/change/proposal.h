/*
 * A proposal is a change of one or more shards before it is carried out. This module plans each shard, and checks that
 * the required hosts are up and have enough space.
 *
 * Without a map, the plans come from the shards' configurations; with one, from an edit of the map.
 * reconfig/plan/map_change.h explains why both ways exist.
 */
#ifndef RECONFIG_RUN_CHANGE_PROPOSAL_H
#define RECONFIG_RUN_CHANGE_PROPOSAL_H

#include "reconfig/plan/change.h"
#include "reconfig/plan/plan.h"
#include "reconfig/run/admin.h"
#include "reconfig/run/change/earlier_configs.h"

struct proposal {
    bool is_forced;
    bool is_rescue; /* the old configurations may be without a quorum */
    bool is_of_map; /* hosts change a few shards at a time, so the room is checked by change_estimate.h instead */
    unsigned plan_count;
    struct plan *plans; /* one for each shard that changes, sorted by shard */
    char id[PLAN_ID_TEXT_BYTES];

    /* Set by proposal_check(). */
    double register_count; /* an estimate */
    unsigned host_count;
    struct host_asked *hosts; /* the old and the new members, with their status */
};

/**
 * Plan `change` for the selected shards. Shards that already match it are skipped, because an earlier run may have
 * changed some of them. A shard ignores the removal or replacement of a host that only other selected shards have.
 * It fails if the change is refused, a shard is unreadable or has a pending change, or nothing would change.
 */
enum exit_code proposal_make(const struct admin *admin, const struct shards *shards, const struct change *change,
                             struct proposal *proposal) MUST_USE;
/** Plan the reversal of the last change of the selected shards. */
enum exit_code proposal_undo(const struct admin *admin, const struct earlier_configs *earlier, bool is_forced,
                             struct proposal *proposal) MUST_USE;
/** Plan the selected shards that are not as `after` wants them. `before` is the map that it was made from. */
enum exit_code proposal_of_map(const struct admin *admin, const struct shards *shards, const struct map *before,
                               const struct map *after, struct proposal *proposal) MUST_USE;
/** Call it also after these functions have failed. */
void proposal_fini(struct proposal *proposal);

/** Fail unless the shard's configuration is known, and no change of it is pending. */
enum exit_code shard_check_settled(const struct admin *admin, const struct shard *shard) MUST_USE;
/** The same for the selected shards, but a host's compaction does not count. */
enum exit_code shards_check_settled(const struct admin *admin, const struct shards *shards) MUST_USE;

/** Record the author, the reason and the time in all new configurations. */
void proposal_sign(struct proposal *proposal, const char *author, const char *reason, uint64_t time_ns);

enum { PROPOSAL_PROBLEM_COUNT_MAX = 16, PROPOSAL_PROBLEM_BYTES = 256 };

/** The reasons why a proposal cannot be carried out. */
struct problems {
    unsigned count;      /* problems beyond the maximum are dropped */
    enum exit_code code; /* EXIT_CODE_REFUSED takes precedence over EXIT_CODE_UNAVAILABLE */
    bool needs_rescue;   /* too few members serve for an ordinary change */
    bool lacks_key;      /* a member is not on the allow-list */
    char texts[PROPOSAL_PROBLEM_COUNT_MAX][PROPOSAL_PROBLEM_BYTES];
};

void problems_add(struct problems *problems, enum exit_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/** Tell the problems, and fail, if there are any. `consequence` ends the message. */
enum exit_code problems_fail(const struct admin *admin, const struct problems *problems, const char *consequence);

/** Check a host that is to enter the map, or to be rebuilt. `list` is the hosts' allow-list, or NULL. */
void problems_check_newcomer(struct problems *problems, const struct host_asked *host, const struct allow_list *list,
                             struct config_id cluster);
/** Check that none of these hosts runs a release that is too old. Any host may have to carry out the map. */
void problems_check_releases(struct problems *problems, const struct host_asked *hosts, unsigned host_count);

#define PROPOSAL_LOCAL_FORMAT                                                                                          \
    "only programs on the same machine can connect to %s at %s: unless all hosts and clients are on that machine, "    \
    "give its address or name in the network"

/** Query the hosts and fill in `problems`. Only a failure of the query itself is an error. */
enum exit_code proposal_check(struct admin *admin, const struct shards *shards, struct proposal *proposal,
                              struct problems *problems) MUST_USE;
/** earlier_configs_hand_over() for a proposal that has been checked. */
void proposal_hand_over_history(const struct admin *admin, const struct shards *shards,
                                const struct proposal *proposal);

/** Positions in `plan->base` of the hosts that belong to no shard after the change. */
struct voters proposal_discarded(const struct shards *shards, const struct proposal *proposal, const struct plan *plan);

#endif
