/*
 * Parses a change such as "replace s2 s6@tcp://10.0.0.6:7600" or "recode rs:9,5", and applies it to a shard's last
 * finalized configuration to get the new one. It does not check that hosts are up, or estimate the transfer.
 * Clusters with and without a map both plan with it; map_change.h explains where they differ.
 */
#ifndef RECONFIG_PLAN_CHANGE_H
#define RECONFIG_PLAN_CHANGE_H

#include "core/cluster/cluster.h"
#include "core/cluster/quorum.h"

enum host_change_kind {
    HOST_ADD,
    HOST_REMOVE,
    HOST_REPLACE, /* a host may replace itself, after it lost its disk or changed its address */
};

struct host_change {
    enum host_change_kind kind;
    struct host_id out;                     /* REMOVE, REPLACE: the host that leaves */
    struct host_id in;                      /* ADD, REPLACE: the host that joins */
    char in_address[ADDRESS_BYTES_MAX + 1]; /* "": its current address, or the one in the cluster file */
};

/** A parsed change. Its parts together describe one new configuration, in any order. */
struct change {
    unsigned word_count;
    const char *const *words; /* borrowed by change_parse(), so that a plan can be saved */
    unsigned host_count;
    struct host_change hosts[CHANGE_HOST_COUNT_MAX];
    unsigned move_count;      /* of "host move". Its addresses are in the base that change_apply() gets. */
    const char *const *moves; /* HOST@ADDRESS; borrowed from the words */
    bool has_code;            /* else k stays, and n follows the number of members */
    struct code code;
    bool has_delta;
    uint16_t delta;
    enum pool_kind kind; /* switch to this kind, unless the pool has a later one */
    bool compacts;       /* renew a transactional configuration, also if nothing else changes */
    bool is_forced;      /* allow a code that tolerates no failure */
};

enum {
    CHANGE_WHY_BYTES = 512,
    /* Enough for the longest change: three words for each host, two for the code and two for delta. */
    CHANGE_WORD_COUNT_MAX = 3 * CHANGE_HOST_COUNT_MAX + 4,
};

/**
 * Read CHANGE words:
 *
 *     add HOST@ADDRESS | remove HOST | replace HOST HOST@ADDRESS | recode CODE | delta NUMBER | decided
 *     | transactional | compact | host move HOST@ADDRESS...
 *
 * Returns AREG_EINVAL and a sentence about the word that is wrong in `why`. `change->is_forced` is false.
 */
enum areg_error change_parse(const char *const *words, unsigned word_count, struct change *change,
                             char why[CHANGE_WHY_BYTES]) MUST_USE;

/** Whether two parts of the change name the same host; `why` is the message for that case. */
bool change_repeats_host(const struct change *change, char why[CHANGE_WHY_BYTES]);
/** Whether the change removes or replaces this host. */
bool change_takes_out(const struct change *change, const struct host_id *id);

enum change_verdict {
    CHANGE_POSSIBLE,
    CHANGE_NOTHING, /* the configuration already matches the change; `why` explains */
    CHANGE_REFUSED, /* `why` names the problem, and suggests the nearest possible change */
};

/**
 * Compute the configuration that results from applying `change` to `base`. Remaining members keep their positions,
 * because a fragment is valid only at its position. New hosts take the positions of leaving ones. If the configuration
 * shrinks, as few members as possible change position.
 *
 * @cluster  Supplies the addresses that the change omits; may be NULL.
 * @wanted   Shard, index, parent, code, delta, kind, and members without incarnations. The rest is empty.
 * @renewed  Positions in `wanted` of those members of `base` that are replaced by themselves.
 */
enum change_verdict change_apply(const struct change *change, const struct config *base, const struct cluster *cluster,
                                 struct config *wanted, struct voters *renewed, char why[CHANGE_WHY_BYTES]) MUST_USE;

#endif
