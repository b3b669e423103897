/*
 * The levels of the protocol. A host shows its level in each HELLO. All other code asks this table what a host can do,
 * and compares neither levels nor the names of releases.
 */
#ifndef CORE_LEVEL_H
#define CORE_LEVEL_H

#include <stdint.h>

/** What the hosts of only some levels can do. An optional field whose zero does no harm needs no feature. */
enum feature {
    FEATURE_GROWS_MAP = 1 << 0,  /* it lets the map's shard grow, until that tolerates as many failures as every pool */
    FEATURE_JOINS_LATE = 1 << 1, /* it joins a configuration that was made while it was down */
    FEATURE_DENIES_HOLDS = 1 << 2, /* it knows keys without holds, and does not take their mark for a prefix */
};

struct level_row {
    const char *release; /* the first one of this level */
    unsigned features;
};

/** No program talks to the hosts of an earlier release (net/link/host_release.h). */
#define LEVEL_FIRST_RELEASE "0.3.0"
/** Follows the name of such a host. Scripts look for these words. */
#define LEVEL_TOO_OLD_TEXT "runs an older release (install " LEVEL_FIRST_RELEASE " first)"

/** The numbers are those on the wire. A HELLO without a level has level 0. */
enum { LEVEL_OWN = 1 };

/** A later level can do all that this release knows of. */
static inline struct level_row level_row(uint32_t level)
{
    static const struct level_row rows[LEVEL_OWN + 1] = {
        [0] = {LEVEL_FIRST_RELEASE, 0},
        [1] = {"0.4.0", FEATURE_GROWS_MAP | FEATURE_JOINS_LATE | FEATURE_DENIES_HOLDS},
    };
    return rows[level < LEVEL_OWN ? level : LEVEL_OWN];
}

static inline bool level_has(uint32_t level, enum feature feature)
{
    return level_row(level).features & feature;
}

/** The first release with a feature. */
static inline const char *level_release_with(enum feature feature)
{
    uint32_t level = 0;
    while (level < LEVEL_OWN && !level_has(level, feature))
        level++;
    return level_row(level).release;
}

#endif
