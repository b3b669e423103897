/* What the simulator has last seen on the disks of hosts. */
#ifndef SIM_SHADOW_H
#define SIM_SHADOW_H

#include "core/message.h"

/** A register's state at the last check, kept to detect lost or reverted data. */
struct shadow {
    struct tag trimmed;
    struct tag confirmed;
    struct tag promised;
    struct tag told;   /* the largest promise in a reply to a claim, stored or not */
    struct tag marked; /* the last one that the host has marked as damaged, until the register rots again */
    bool was_corrupt;  /* the host has forgotten what it had acknowledged */
    uint32_t entry_count;
    uint32_t handoff_count; /* with the hollow ones */
    struct tag tags[ENTRY_COUNT_MAX];
};

/** A configuration's state on one host's disk at the last check. */
struct config_shadow {
    uint32_t slot; /* 0: the disk does not contain the configuration */
    enum link_status link;
    uint32_t next; /* the configuration that the link names, or CONFIG_NONE */
    struct ballot promised;
    struct ballot accepted;
    uint64_t vote_count; /* of the commit that has last changed these two */
    struct transfer_progress transfer;
    bool is_empty;            /* without registers */
    struct shadow *registers; /* by the key's place */
};

#endif
