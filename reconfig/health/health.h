/*
 * The one judgement of a shard's health: whether it can read and write, and how many more hosts may fail. It is a pure
 * function of the shard's configurations and of the hosts' replies, after hosts_take_facts().
 */
#ifndef RECONFIG_HEALTH_HEALTH_H
#define RECONFIG_HEALTH_HEALTH_H

#include "core/base/exit_code.h"
#include "reconfig/health/shards.h"

enum health {
    HEALTH_GOOD,     /* tolerates all failures that the code does, and at least one */
    HEALTH_DEGRADED, /* tolerates fewer, but at least one */
    HEALTH_AT_RISK,  /* the next failure may stop reads or writes, or lose a value */
    HEALTH_STOPPED,  /* something cannot be read or written now */
};

/** The state of a pending change. Among the reports of several hosts, the later constant wins. */
enum change_state {
    CHANGE_NONE,
    CHANGE_IDLE,    /* no host has registers to move: the next step is an admin's */
    CHANGE_UNKNOWN, /* some hosts do not report their transfers */
    CHANGE_MOVING,
    CHANGE_BLOCKED, /* too few hosts serve, have room, or reach each other */
    CHANGE_STUCK,   /* some registers cannot be moved: their values are lost, or find no room */
    CHANGE_PAUSED,  /* an admin has halted it, whatever else would hold it up */
};
enum { CHANGE_STATE_COUNT = CHANGE_PAUSED + 1 };

/** The members of one configuration, by what they contribute. */
struct config_health {
    struct voters up;
    struct voters full;     /* up, but with too little free space */
    struct voters cut_off;  /* up, and set aside so that all others reach each other */
    struct voters moved;    /* up at another address than the configuration names, as during a `host move` */
    struct voters lacking;  /* up, and may lack a fragment of a value that is not known to be lost */
    struct voters flawed;   /* of these, those on whose fragment, or handoff, a write may have counted in vain */
    struct voters silent;   /* of these, those that do not answer for some registers */
    struct voters losing;   /* up, and report lost values */
    struct voters restored; /* up, with a restored copy that no change has renewed yet */
    struct voters fileless; /* up, but their files were deleted or replaced: they are lost at their next start */
};

/** Spare counts are the further failures that are tolerated in the worst case; -1: there is no quorum now. */
struct shard_health {
    enum health health;
    struct config_health current;
    struct config_health pending;
    int spare_count;       /* counting only whether members are up */
    int read_spare_count;  /* cuts and lacking fragments lower it, but never below 0 */
    int write_spare_count; /* so do cuts; full members may take it below 0 */
    bool is_split;         /* no quorum of members all reach each other, though clients may reach one */
    struct voters unaware; /* members that do not know that `current` is finalized, if that lowers these figures */
    bool has_lost_values;
    bool is_only_full; /* HEALTH_STOPPED, but all values can be read */
    enum change_state change;
};

/** The health of a shard, counting the hosts in `stopped` as down. */
struct shard_health shard_health(const struct shard *shard, const struct host_asked *hosts, unsigned host_count,
                                 const struct host_id *stopped, unsigned stopped_count);

/** What a shard would be short of without some hosts. */
enum shortage {
    SHORTAGE_NONE,
    SHORTAGE_FILES,        /* the data of a stopped host whose files are lost, which may be the only copy */
    SHORTAGE_MEMBERS,      /* a quorum */
    SHORTAGE_ROOM,         /* a quorum of members that are not full */
    SHORTAGE_LINKS,        /* a quorum of members that reach each other */
    SHORTAGE_RECORDS,      /* a quorum of members that answer for all registers */
    SHORTAGE_FRAGMENTS,    /* k holders that lack nothing, or a quorum of members without flaws */
    SHORTAGE_ADDRESSES,    /* a quorum of members at the addresses that the configuration names */
    SHORTAGE_FINALIZATION, /* a member that knows that the configuration is finalized */
    SHORTAGE_MIXED,        /* a quorum, but only if members with different problems are left out together */
};

/**
 * Why the hosts in `stopped` must keep running. A host may stop if it adds nothing to what the shard is short of: a
 * full host does not help with writes, and may need a restart to be mended. Values that are lost already do not count.
 */
enum shortage shard_shortage(const struct shard *shard, const struct host_asked *hosts, unsigned host_count,
                             const struct host_id *stopped, unsigned stopped_count);

/** Whether a member has less free space than it needs. */
bool health_is_full(struct code code, unsigned member_index, const struct host_asked *host);
/** The free space that a member needs: for its part of the largest value, or less under a small quota. */
uint64_t health_needed_bytes(struct code code, unsigned member_index, const struct host_asked *host);

/** "healthy", "degraded", "at risk", "unavailable". */
const char *health_name(enum health health);
/** The same for people: "full" in place of "unavailable" if that is the only cause. */
const char *health_word(enum health health, bool is_only_full);
/** The name in JSON documents: "at_risk". */
const char *health_json_name(enum health health);
/** "moving". */
const char *change_state_name(enum change_state change);
enum exit_code health_exit_code(enum health health);

#endif
