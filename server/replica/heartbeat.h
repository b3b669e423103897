/*
 * The heartbeat is the one exchange between hosts that carries no values. Twice a second, a host sends a beat to the
 * next contacts in turn, to the witnesses of its commit number, and to those that owe a reply; also at once when
 * something waits for it. So a host's traffic does not grow with the cluster. A beat is one packet with
 *
 *   HELLO  the commit numbers of the fence (fence.h). On a new connection it also asks for the cluster file, and has
 *          the host's bounds (replica_bounds())
 *   ALLOW  on a sealed connection: the digest of the allow-list (allow_sync.h)
 *   READ_MAP or WRITE_MAP, if the last reply has shown another copy of the map (map_sync.h); likewise READ_SETTINGS
 *   HINT   for each of a few shards, if the host may have missed their latest configurations
 *
 * It is a pure state machine beside the replica, for one thread at a time. Its driver
 *   - keeps a connection to each contact, and reports their changes to heartbeat_note_connection();
 *   - sends heartbeat_next_beat(), and gives the replies to heartbeat_receive();
 *   - calls heartbeat_tick() after each event, and at heartbeat_wake_ns();
 *   - begins a write transaction, also without a request, when heartbeat_take_commit() returns true;
 *   - calls heartbeat_record() last in each write transaction, and heartbeat_end_txn() after its end;
 *   - gives each new snapshot of the configurations to heartbeat_set_configs();
 *   - passes the requests of others through `fence` and `allow`, as their headers describe.
 */
#ifndef SERVER_REPLICA_HEARTBEAT_H
#define SERVER_REPLICA_HEARTBEAT_H

#include "core/cluster/cluster.h"
#include "server/replica/allow_sync.h"
#include "server/replica/fence.h"
#include "server/replica/map_sync.h"
#include "server/replica/returns.h"

#define HEARTBEAT_NS UINT64_C(500000000)
/* Contacts whose turn comes in one round. */
enum { ROUND_CONTACT_COUNT = 4 };

struct heartbeat_options {
    struct fence_options fence;
    const struct cluster *cluster;   /* borrowed for the life of the heartbeat */
    struct config_snapshot *configs; /* referenced */
    struct slice bounds;             /* referenced */
    struct allow_list *stored;       /* referenced: the allow-list on the disk */
    struct allow_list *list;         /* referenced: that, merged with the file. NULL: the host has no key */
    uint64_t wall_ns; /* Rounds begin at its half seconds. If clocks agree, a host then wakes once for many beats. */
};

/** The driver may read the fields. */
struct heartbeat {
    struct fence *fence;      /* NULL: the host has no store */
    struct allow_sync *allow; /* NULL: the host has no key */
    struct returns returns;

    const struct cluster *cluster;
    struct config_snapshot *configs;
    struct slice bounds;
    uint64_t started_ns;
    uint64_t phase_ns;       /* of the wall clock at the start */
    uint64_t round_ns;       /* of the next round */
    unsigned next_contact;   /* in turn */
    uint32_t next_group;     /* in turn, for the allow-list */
    uint64_t wake_writer_ns; /* the next commit for the allow-list is not asked for before this */
    uint64_t last_op;
    bool is_searching;         /* too few hosts confirm the allow-list: the known members may have left the cluster */
    bool has_old_contacts;     /* the next tick renews them */
    uint32_t first_hint;       /* where this round's HINTs begin */
    struct shard_table behind; /* shards in which the host has joined a configuration whose predecessor it lacks */
    unsigned seed_count;
    char seeds[HOST_COUNT_MAX][ADDRESS_BYTES_MAX + 1];
    struct contacts contacts;
    struct map_sync map;
    struct allow_sync allow_room; /* what `allow` points to */
};

/** Reads the store, and writes nothing. A damaged host has no `txn` and no `configs`. Errors of the store. */
enum areg_error heartbeat_create(struct heartbeat **heartbeat, const struct heartbeat_options *options,
                                 struct store_txn *txn, uint64_t now_ns) MUST_USE;
/** NULL is allowed. */
void heartbeat_destroy(struct heartbeat *heartbeat);
/** One more address to try, when the host does not know enough others. At most HOST_COUNT_MAX. */
void heartbeat_add_seed(struct heartbeat *heartbeat, const char *address);
/** References the snapshot. Contacts may change. */
void heartbeat_set_configs(struct heartbeat *heartbeat, struct config_snapshot *configs);

/** A contact's connection has come up, with this proof; or, with NULL, was lost. */
void heartbeat_note_connection(struct contact *contact, const struct proof *proof);
/** Send a beat to all contacts now. */
void heartbeat_hurry(struct heartbeat *heartbeat);
/** Send the beats of one more round now, in which so many contacts have their turn. */
void heartbeat_add_round(struct heartbeat *heartbeat, uint64_t now_ns, unsigned turn_count);
/** For how long the contact has been silent, if it was ever heard. Waiting for its turn does not count. */
uint64_t heartbeat_silence_ns(const struct contact *contact, uint64_t now_ns);
/** Contacts may change. */
void heartbeat_tick(struct heartbeat *heartbeat, uint64_t now_ns);
uint64_t heartbeat_wake_ns(const struct heartbeat *heartbeat);

/* The shards that one beat asks about. Finding one of them is usually enough. */
enum { BEAT_HINT_COUNT_MAX = 16 };

struct beat {
    struct contact *contact;
    unsigned request_count; /* 0: the connection has been silent for too long; make it anew */
    struct request requests[3 + BEAT_HINT_COUNT_MAX];
};
/** The next beat; it may be dropped. Its slices are lent until the next call of any of these functions. */
bool heartbeat_next_beat(struct heartbeat *heartbeat, uint64_t now_ns, struct beat *beat);
/** Take a reply. True: give `note`, which borrows from the reply, to the host's writer; it may be dropped. */
bool heartbeat_receive(struct heartbeat *heartbeat, uint64_t now_ns, struct contact *contact, const struct reply *reply,
                       struct request *note);
/** Take another's RESCUE, and the replica's reply to it, which may become REPLY_BUSY. `txn` is only read. */
void heartbeat_take_roll_call(struct heartbeat *heartbeat, uint64_t now_ns, struct store_txn *txn,
                              const struct request *request, struct reply *reply);

bool heartbeat_has_other_cluster(const struct heartbeat *heartbeat, const struct contact *contact);
/** Whether most of the hosts that this one reaches, itself included, have another cluster file. */
bool heartbeat_is_outvoted(struct heartbeat *heartbeat);

/** Whether there is something to store that has waited long enough. True again only after a while. */
bool heartbeat_take_commit(struct heartbeat *heartbeat, uint64_t now_ns);
/** Without `has_room`, it writes only what this commit needs. Errors of the store. */
enum areg_error heartbeat_record(struct heartbeat *heartbeat, uint64_t now_ns, struct store_txn *txn,
                                 bool has_room) MUST_USE;
/** Call it exactly once for each write transaction, also if heartbeat_record() was not reached. */
void heartbeat_end_txn(struct heartbeat *heartbeat, uint64_t now_ns, bool is_committed);

#endif
