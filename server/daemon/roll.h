/*
 * The roll: the hosts with which this one compares its allow-list, and when each was last heard. It decides how recent
 * the list is. No clock, socket or thread.
 *
 * A change of the list is done when a majority of every current configuration has stored it. So a host that has merged
 * the lists of a majority of one configuration, itself included, has every change that was done before it asked them.
 * A host that is a member of nothing stores no data, and needs only one other host.
 */
#ifndef SERVER_DAEMON_ROLL_H
#define SERVER_DAEMON_ROLL_H

#include "core/config.h"

/** Another host at one address. It keeps its index while it is on the roll. */
struct contact {
    char address[ADDRESS_BYTES_MAX + 1]; /* "": the place is free */
    struct host_id id;                   /* "": a seed, which may be any host */
    bool is_wanted;                      /* added since roll_begin() */
    bool is_open;                        /* it was heard without a key */
    uint64_t heard_ns;                   /* when the last request that it answered was sent; 0: never */
};

/** A configuration that this host is a member of. */
struct roll_group {
    uint32_t shard;
    uint32_t index; /* in the shard's sequence */
    uint8_t member_count;
    uint8_t contact_count;
    uint16_t contacts[MEMBER_COUNT_MAX];
};

/** Zero it, and set `self`. */
struct roll {
    struct host_id self;
    unsigned contact_count; /* places that were ever used */
    unsigned group_count;
    struct contact contacts[DEALER_COUNT_MAX];
    struct roll_group groups[SHARD_COUNT_MAX];
};

/** Begin a new roll. Contacts that are added again keep what was heard; roll_end() frees the others. */
void roll_begin(struct roll *roll);
/** Add the members of a shard's latest finalized configuration. Hosts above DEALER_COUNT_MAX count as silent. */
void roll_add_config(struct roll *roll, const struct config *config);
/** Add one more host, unless its address is on the roll already. */
void roll_add_host(struct roll *roll, const struct host_id *id, const char *address);
void roll_end(struct roll *roll);
/** Whether this host is a member of a configuration on the roll. */
bool roll_is_member(const struct roll *roll);
/** Whether this finalized configuration retires one of those. */
bool roll_is_behind(const struct roll *roll, const struct config *final);

/** A reply, whose list has been merged. */
struct hearing {
    struct host_id host; /* who has replied */
    bool is_open;
    uint64_t asked_ns;
};
/** False: it does not count, because another host is at the contact's address. */
bool roll_hear(struct roll *roll, unsigned contact_index, const struct hearing *hearing);

/**
 * The latest time at which the list had all changes that were done; 0: there is none, and UINT64_MAX: at all times.
 * Hosts without a key have no list, and count only while `is_closed` is false.
 */
uint64_t roll_compared_ns(const struct roll *roll, bool is_closed);
/** When a contact was heard, by the same rule; 0: never. */
uint64_t contact_heard_ns(const struct contact *contact, bool is_closed);

#endif
