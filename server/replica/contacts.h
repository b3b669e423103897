/*
 * The other hosts that the heartbeat (heartbeat.h) talks to, and the state that it and its parts keep for each. A
 * contact keeps its place in the table for as long as it is wanted.
 */
#ifndef SERVER_REPLICA_CONTACTS_H
#define SERVER_REPLICA_CONTACTS_H

#include "core/cluster/allow.h"
#include "server/replica/config_snapshot.h"

/** Used only by fence.c. */
struct fence_contact {
    bool is_member;        /* of a configuration that this host has joined, and that is not retired */
    bool has_answered;     /* since this host's start */
    bool is_urgent;        /* its vote waits: greet it when its number is stored */
    bool has_urgent_run;   /* the same, once its reply has shown that number: see is_unproved() */
    uint8_t claim_count;   /* its requests with an unproved run since its last reply, up to 2 */
    bool is_silent;        /* it has sent no reply since the last greeting */
    bool stores_numbers;   /* by its last reply: it serves, has `told_count`, and has stored `owed_count` */
    uint64_t first_op;     /* of the first greeting as a member; 0: none yet. Earlier ones had no numbers */
    uint64_t awaited_op;   /* of the last greeting; 0: that has its reply */
    uint64_t told_count;   /* this host's, in that greeting */
    uint64_t owed_count;   /* the same, in the greeting before */
    bool is_doubtful;      /* its last reply lacked that count, and it has not asked since */
    uint64_t stored_count; /* this host's, on the contact's disk; UINT64_MAX: its release has no fence */
};

/** Written only by allow_sync.c. */
struct allow_contact {
    uint64_t asked_ns;   /* of the last request; 0: none on this connection */
    uint64_t awaited_op; /* of that request; 0: it has its reply */
    uint64_t heard_ns;   /* when the last request whose reply was merged was sent; 0: never */
    bool is_open;        /* that reply came without a key */
    bool is_blank;       /* it has shown an empty list: a host that has joined has not stored its first one yet */
    bool has_known;
    uint8_t known[DIGEST_BYTES]; /* of the last list that was merged from this host */
    const char *obstacle;        /* why it is not heard, for the log; static. NULL: no reason is known */
    struct {
        uint64_t asked_ns;       /* 0: nothing is held */
        struct proof proof;      /* of the sender; on an open connection, only the id that it claims */
        struct allow_list *list; /* NULL: nothing new */
        bool is_disowned;        /* another held list has removed the sender's key */
    } held;                      /* a reply that is not merged yet */
};

/** Used only by map_sync.c. */
struct map_contact {
    enum message_kind due_kind; /* READ_MAP, WRITE_MAP or READ_SETTINGS, for the next beat; 0: none */
    uint64_t awaited_serial;    /* its copy was earlier than this map; 0: it was not behind */
    uint64_t send_ns;           /* if it still is then, send the map */
};

/** Another host at one address. */
struct contact {
    char address[ADDRESS_BYTES_MAX + 1]; /* "": the place is free */
    struct host_id id;                   /* "": a seed, which may be any host */
    bool is_wanted;                      /* added since contacts_begin() */
    bool is_due;                         /* for a beat */
    unsigned connection;                 /* the driver's own number; 0 in a new contact */

    /* Of the present connection. */
    bool is_up;
    struct proof proof;
    uint64_t asked_ns; /* of the first beat since the last reply; 0: none */
    bool has_cluster;
    struct config_id cluster; /* the digest of its cluster file */

    uint64_t unheard_ns;     /* like `asked_ns`, but also of beats that found no connection */
    uint64_t heard_ns;       /* of the last reply; 0: never */
    struct host_id heard_id; /* in that reply */

    struct fence_contact fence;
    struct allow_contact allow;
    struct map_contact map;
};

enum { CONTACT_COUNT_MAX = DEALER_COUNT_MAX, CONTACT_SELF = CONTACT_COUNT_MAX, CONTACT_NONE };

/** The members of one configuration. */
struct contact_group {
    struct config_id id;
    unsigned member_count; /* 0: there is no configuration */
    struct code code;
    bool has_self;
    struct voters neighbours; /* members on this host's machine */
    uint64_t settings_serial; /* of the settings that have named the machines */
    struct voters gone;       /* members that a rescue has declared gone; all others then stand for a quorum */
    uint16_t contacts[MEMBER_COUNT_MAX]; /* by member; CONTACT_NONE: the table is full, and it counts as silent */
};

/** Zero it, and set `self` and `final.slot_bytes`. */
struct contacts {
    struct host_id self;
    const struct cluster_settings *settings; /* set it for each renewal of the table; may be NULL */
    unsigned count;                          /* places that were ever used */
    struct contact at[CONTACT_COUNT_MAX];
    struct shard_table final; /* of struct contact_group: the latest finalized configuration of each shard */
};

#define FOR_EACH_CONTACT(name, table)                                                                                  \
    for (struct contact * (name) = (table)->at; (name) < (table)->at + (table)->count; (name)++)

/** Begin to renew the table. Contacts that are added again keep their state; contacts_end() frees the others. */
void contacts_begin(struct contacts *contacts);
/** Add the members of a configuration, and describe them in `group`. */
void contacts_add_config(struct contacts *contacts, const struct config *config, struct contact_group *group);
/** The same. It is cheap if `group` describes this configuration from the last time. */
void contacts_add_entry(struct contacts *contacts, const struct config_entry *entry, struct contact_group *group);
/** Add one more host, unless its address was added already. */
void contacts_add_host(struct contacts *contacts, const struct host_id *id, const char *address);
void contacts_end(struct contacts *contacts);

#endif
