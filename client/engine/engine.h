/*
 * Internals of the client engine, shared only by its own files.
 *
 * A file calls only those below it:
 *
 *   forget.c       the sweep: frees configurations, peers and slots that are no longer of use
 *   client.c       the driver's interface: events in, effects out; slots.c has the memory of its operations
 *   watch.c        watches, which are no operations; watch_inside.h names their other files
 *   dispatch.c     routes each event of an operation to one of:
 *     phases.c       reads, writes and listings, across configurations
 *     reconfigure.c  a change of a shard's configuration, from proposal to finalization; reconfigure_end.c
 *     move.c         a worker's move of one register from a configuration to its successor
 *     errand.c       greets one host and exchanges maps with it; joins and finalizes c0 of a new shard
 *   salvage.c      what a move takes from the survivors during a rescue, and what replaces a lost value
 *   rebuild.c      computes a member's fragment of the value that a repair has found
 *   decide.c       reads, writes and moves inside one decided configuration
 *   early_read.c   reads the predecessor during their first round in a pending configuration
 *   ballots.c      their ballots and pauses
 *   bases.c        remembers the values just read or written, on which a write needs no claim
 *   follow_up.c    remembers the handle's own intents, whose next puts need no claim
 *   key_holds.c    asks for holds, and releases them
 *   decision.c     the state of such an operation: what it keeps of each step, and its invariants
 *   found.c        what the value that decide.c has found means for the operation
 *   settle.c       asks a host for the helping steps that the client's role forbids
 *   operation.c    common parts of all operations: states, timers, completion
 *   directories.c  drops the replies of hosts that have come back empty, as a new cluster
 *   denials.c      whether denied access ends an operation, and why
 *   carried.c      the value that an operation carries from one configuration to the next
 *   chain.c        runs writes to one key in order
 *   confirm.c      queues confirmations, to send them along with other requests
 *   listing.c      merges the pages of a key listing
 *   locate.c       asks hosts for the latest configuration of a shard
 *   mapless.c      asks a quorum whether the cluster has no map
 *   pool.c         the client's copy of the map, and the pool that it uses by name
 *   sequence.c     the configurations of a shard, as far as this client knows them
 *   lateness.c     remembers which hosts were late for writes with handoffs
 *   peers.c        the hosts and their latency; fetches the cluster map
 *   cut.c          the fragments of a value
 *
 * Comments name invariants (I1 to I12) and schedules (S1 to S19): docs/internals/protocol.md, "What is cited".
 */
#ifndef CLIENT_ENGINE_ENGINE_H
#define CLIENT_ENGINE_ENGINE_H

#include "client/dap/config.h"
#include "client/engine/bases.h"
#include "client/engine/client.h"
#include "client/engine/decision.h"
#include "client/engine/directories.h"
#include "client/engine/lateness.h"
#include "client/engine/locate.h"
#include "client/engine/mapless.h"
#include "client/engine/peer_set.h"
#include "client/engine/seen_tags.h"
#include "core/base/hedge.h"
#include "core/base/random.h"
#include "core/base/timer_heap.h"
#include "core/cluster/shard_table.h"
#include "core/register/key.h"

/* ---------------------------------------------------------------- peers */

struct client_peer {
    char address[ADDRESS_BYTES_MAX + 1];
    uint32_t view_count; /* of the views that name it */
    bool is_idle;        /* it was in no view at the last sweep, and was not needed since */
    bool is_up;          /* as reported by the transport */
    bool speaks_other_version;
    bool is_too_old;           /* that is the reason; only while it is up */
    uint64_t silent_since_ns;  /* time of the first request after the last reply; 0: none */
    uint64_t awaited_since_ns; /* the same, greetings included, and without requests that are known to be lost */
    uint64_t absent_since_ns;  /* when an operation first needed it while it was down; 0: not yet */
    uint64_t payload_ns;       /* of the last client_peer_delivers(); 0: none */
    uint32_t ride;             /* the last one for confirmations that has gone to it */
    uint64_t hello_ns;         /* seeds: when to send the next HELLO */
    bool is_greeted;           /* on this connection */
    unsigned outvoted_count;   /* seeds: 1 + the HELLOs sent since it replied with `is_outvoted`; 0: it has not */
    bool is_doubted;           /* it may belong to another cluster: ask for its map, once on this connection */
    enum fence_state fence;    /* as its last reply on this connection has shown it */
    bool may_watch;            /* it has answered a HELLO on this connection, and no watch's reply is overdue since */
    struct client_peer_name name;
    struct peer_directory directory;
    struct host_id proved; /* by the handshake of the last connection; empty: that was an open one */
    struct host_id moved;  /* the host that the setting `moved` places at this address; "": none */
    uint64_t hello_ns_min; /* such an address is a seed only after the real ones have had their chance */
    enum role role;        /* of this client on that connection */
    enum denial denial;    /* of the last attempt to connect, until REFUSAL_NS has passed */
    uint64_t refused_ns;
    struct lateness lateness;
};

/* Interval between retries of an unanswered HELLO. */
#define HELLO_RETRY_NS UINT64_C(250000000)
/* A refused connection is forgotten after this time, which covers several attempts. */
#define REFUSAL_NS UINT64_C(3000000000)

/* ---------------------------------------------------------------- configurations */

/** A configuration as this client uses it. Operations and confirmations hold references to it. */
struct view {
    unsigned reference_count;
    struct config config;
    struct slice descriptor; /* canonical encoding, counted */
    struct codec *codec;
    uint16_t peers[MEMBER_COUNT_MAX]; /* peer index of each member */
    struct client_peer *all_peers;    /* the client's */
    struct view *successor;           /* pending, one reference; NULL: none is known */
    uint64_t closed_ns;               /* decided: when an operation has last seen a quorum store that; 0: never */
    struct voters slow;               /* members that were not in the first quorum to answer the last question */
    struct voters late;               /* members whose fragment of a large value has come too late */
    uint8_t large_read_count;         /* the last so many values that were read were large; it stops counting early */
    bool meets_new_values;            /* ec: the last get-data found a value that was not confirmed yet */
    uint32_t question_count;
    uint32_t piece_count;
    uint64_t ceiling_z; /* the largest that a member has shown */
};

/** Whether it is a c0 of the cluster file, which names no incarnations. */
static inline bool view_is_of_file(const struct view *view)
{
    return view->config.index == 0 && shard_is_genesis(view->config.shard);
}

/* For a near client, another round is cheaper than a hold or a SETTLE. So an overrun read goes on for this long. */
#define OVERRUN_NS_MIN UINT64_C(50000000)
/* After this time, a waiting operation asks whether its configuration is still in use; then every HINT_NS_AGAIN. */
#define HINT_NS_FIRST UINT64_C(100000000)
/* How long an operation whose members refuse it waits for a HINT: two requests, and their replies. */
#define REDIRECT_NS (2 * HINT_NS_AGAIN)

/** A shard that the client has used. */
struct known_shard {
    struct view *current;     /* the last configuration that is known to be finalized, one reference; NULL: none */
    uint64_t compared_serial; /* of the last map whose wanted members were compared with it */
    bool is_in_use;           /* during a sweep: by an operation */
    /* The last round of HINT requests. */
    uint32_t shard;
    uint64_t hinted_ns; /* 0: there was none */
    bool asks_all;
    bool is_disowned; /* a host has replied that it has no configuration of the shard */
    struct peer_set due;
    struct peer_set awaited;
    bool is_listed; /* in client->hinted */
    struct known_shard *next;
};

/* ---------------------------------------------------------------- the map and the pool */

/* So many hosts are asked at a time whether they have a newer map. */
enum { MAP_GREETING_COUNT = 2 };

struct map_news {
    uint64_t greeted_ns;
    unsigned greeting_count; /* still to send */
    unsigned greeted_peer;   /* the last one: peers are greeted in turn */
    uint64_t serial;         /* of the last copy that was asked for, */
    unsigned holder;         /* from this peer */
    uint64_t asked_ns;
    bool is_due;
};

/** The search for the pool of client_use_pool(). */
struct pool_search {
    uint64_t old_serial;      /* maps up to this one are older than the choice of the name */
    uint64_t due_ns;          /* when to read the map's register; UINT64_MAX: no need */
    struct operation *lookup; /* that read, which the driver does not see; NULL: none runs */
    bool is_void;             /* it was begun for an earlier name */
    /* The last lookup. Its error is that of the operations that were submitted before it began. */
    uint64_t begin_ns;
    enum areg_error error;
    char detail[256];
};

/* ---------------------------------------------------------------- operations */

/*
 *   WAITING --> GETTING_TAG --> PUTTING ---> ENDED    a write
 *                 `--> GETTING_DATA --^               a conditional write, if a host has a newer tag
 *   WAITING --> GETTING_DATA --------------> ENDED    a read in one round
 *                 `--> PUTTING ----------------^      a read that writes back, and a move
 *   WAITING --> PUTTING -------------------> ENDED    a move of a value that came with its page of keys
 *   any phase --> DECIDING ----------------> ENDED    a read, write or move that has reached a decided configuration
 *   WAITING --> LISTING -------------------> ENDED
 *   WAITING --> RECONFIGURING -------------> ENDED
 *   WAITING --> ON_ERRAND -----------------> ENDED
 *   WAITING --> REGISTERING ---------------> ENDED
 *   any but ENDED -------------------------> ENDED    deadline, cancellation, failure
 *
 * An operation repeats each phase (getting, putting, listing) in one configuration after the other, from the current
 * one, which was finalized last, to the newest. If only few members have shown the next configuration, the operation
 * first writes it to more of them (LINKING): later operations must find it, too (S9). Readers and writers are
 * SETTLING instead of LINKING, and readers also instead of PUTTING. So is any read that writers overrun.
 */
enum operation_state {
    OP_FREE,
    OP_WAITING, /* for the cluster file, its pool, a first configuration, or an earlier write to the same key */
    OP_GETTING_TAG,
    OP_GETTING_DATA,
    OP_PUTTING,
    OP_DECIDING,
    OP_LISTING,
    OP_LINKING,
    OP_SETTLING,
    OP_READING_NEXT, /* one more round before the first phase and after the last: see read_next() in phases.c */
    OP_RECONFIGURING,
    OP_ON_ERRAND,
    OP_REGISTERING,
    OP_ENDED, /* until the driver takes the outcome */
};

/** The newest value that an operation has found, or the value it writes, encoded for one configuration. */
struct carried {
    struct view *view; /* NULL: there is none; one reference */
    struct coded_value value;
    struct voters holders;     /* members of `view` that have it */
    struct voters unconfirmed; /* members of `view` to be told when it is complete */
    bool is_complete;          /* an operation with this tag has completed */
};

struct listing_page {
    struct slice page; /* counted */
    bool has_more;
    struct code code;
    uint32_t config_index;
    unsigned member_index;
};

struct reconfiguration;

struct operation {
    uint64_t id;
    enum operation_state state;
    enum client_op_kind kind;
    struct slice key; /* counted */
    uint32_t shard;
    uint64_t deadline_ns;
    uint64_t stall_ns; /* as in struct client_op, like the next one */
    uint64_t due_ns;
    uint32_t expected_bytes; /* as in struct client_access */
    struct hold_use hold;
    bool is_overrun;   /* by writers, so its looks ask for a hold, but wait for none */
    bool has_own_hold; /* `hold.id` is not that of a call */
    enum pool_kind least_pool;
    bool is_of_transaction;
    bool takes_any_pool;
    bool is_for_settle;
    bool sees_intents;    /* it does not wait for them */
    struct tag timer_tag; /* of the host's entry whose timer is due; zero: none */
    bool has_shard;       /* otherwise its key has yet to choose it */

    /* The question that is under way. */
    struct view *view; /* the configuration that is asked; one reference; NULL: it waits for one */
    struct ask ask;
    struct ask *early_read; /* beside it, in `decision.parent`; NULL: none */
    uint32_t phase;
    uint64_t entered_ns;
    uint64_t hint_ns;  /* when to ask whether the configuration is still in use */
    uint64_t again_ns; /* while nothing is asked: when to try again; UINT64_MAX: never */

    /* Results so far, and the next step. */
    struct carried carried;
    struct decision decision;
    struct tag lost_floor;        /* tag of a value lost in an earlier configuration; the result must not be older */
    bool has_skipped_absent;      /* so that value may not be lost after all */
    struct voters corrupt;        /* members that the last get phase did without; a put replaces their records, */
    uint32_t corrupt_index;       /* if it goes to the configuration with this index */
    enum operation_state resumed; /* LINKING, SETTLING, READING_NEXT: the phase to continue with */
    struct slice next;            /* LINKING, SETTLING: the encoded successor; VISIT: the map; counted */
    struct config_question *question; /* LINKING, ON_ERRAND, REGISTERING; reused between phases */

    /* MOVE, REGISTER, LIST by a worker: the configuration that it is about, and its successor; one reference each. */
    struct view *source;
    struct view *target;
    /* MOVE, LIST by a worker, during a rescue. */
    bool has_order;
    struct rescue_order order; /* without `earlier`, */
    struct view *earlier;      /* which is here; one reference; NULL: none */

    union {
        /* PUT, DEL. */
        struct {
            struct slice value;           /* counted */
            struct slice genesis_value;   /* counted; until the shard is known */
            struct client_cut cut;        /* the value's digest, and its fragments if the caller encoded it */
            struct attributes attributes; /* of the new version */
            uint8_t summary[SUMMARY_BYTES_MAX];
            bool needs_value; /* a renewal or an expiry: no absent key matches its base */
            bool is_on_version;
            bool has_follow_up;
            bool is_conditional;
            bool is_zero_exact;
            bool is_retried;
            bool is_ruled_out;       /* none of its puts so far can take effect any more */
            struct tag expected_tag; /* if it is conditional: the newest tag must be this one */
            struct tag tag_floor;    /* the caller's; the new tag will be larger, */
            struct tag newest;       /* and larger than the largest tag seen so far */
            struct voters full;      /* members of the last configuration that have no room */
            bool lacks_room;         /* the other members that have replied there are no quorum */
            enum growth growth;
            bool is_measuring;    /* a get-data runs only to find `growth` */
            bool is_stale;        /* the condition failed; the operation only writes back the value it found */
            bool may_have_effect; /* a PUT_DATA with the new value has been sent */
            /* Its place in the chain of its key. */
            struct operation *chain_next; /* head of the next chain in the same hash bucket */
            struct operation *chain_last; /* in a chain's head: the last write of the chain */
            struct operation *behind;     /* the next write to the same key */
        } write;
        /* LIST. */
        struct {
            struct list_keys keys; /* its prefix is the operation's key; `after` is counted */
            uint8_t delimiter[AREG_DELIMITER_BYTES_MAX];
            bool shows_deleted;
            bool hears_all;
            bool has_missed;     /* some member has sent no page */
            unsigned page_count; /* pages collected from earlier configurations */
            struct listing_page *pages;
            struct voters near; /* the worker's own host */
        } list;
        struct {                  /* MOVE, REBUILD */
            bool is_listed;       /* MOVE: `carried` came with the page of keys, and the first attempt has not begun */
            bool needs_value;     /* MOVE: some member of the target gets its fragment neither from its disk, */
            struct voters donors; /* nor from one of these members of the source. REBUILD: the wanted position */
            struct tag preferred; /* REBUILD: as in struct client_move */
            /* MOVE: the target is read if it has corrupt records (DUE), or has refused the value (FULL). */
            enum { TARGET_UNREAD, TARGET_DUE, TARGET_FULL, TARGET_READ } target_check;
            bool is_salvaging;          /* MOVE in a rescue: it reads the survivors */
            bool salvages_target;       /* MOVE: those of the target, too, because the value is lost there */
            struct voters target_gone;  /* MOVE: the members that were missing then */
            bool takes_older;           /* MOVE: the value is lost, and an older one is to replace it */
            struct tag newest;          /* MOVE in a rescue: above all tags of the survivors, or equal */
            struct registration worker; /* this host; empty id: unknown */
            uint32_t bytes;             /* payload bytes exchanged with other hosts */
        } move;
        struct reconfiguration *reconfiguration; /* RECONFIGURE */
    };

    struct client_done outcome;

    /* Places in the engine's structures. */
    bool is_queued; /* waits for an earlier write to the same key */
    bool is_ready;  /* on the list of those with requests to send */
    struct operation *ready_next;
    struct operation *done_next;
    size_t timer_place; /* 0: it has no timer */
};

struct operation_list {
    struct operation *first;
    struct operation *last;
};

/* ---------------------------------------------------------------- confirmations */

struct confirmation {
    struct view *view; /* one reference */
    struct slice key;  /* counted */
    struct tag tag;
    struct voters due;
    uint64_t queued_ns;
};

/* Confirmations are sent alone when no operation runs, and none has given a ride or an item for this long. */
#define CONFIRM_DELAY_NS UINT64_C(5000000)
/* And when the oldest has waited this long, because the rides have gone to other hosts. */
#define CONFIRM_DELAY_NS_MAX UINT64_C(200000000)

struct confirmations {
    struct confirmation *items; /* a ring of CONFIRM_PENDING_MAX */
    uint32_t first;
    uint32_t ready; /* items before this index go to all their members now */
    uint32_t end;
    uint32_t next;     /* to look at */
    uint32_t ride_end; /* items before this index go to the hosts of the present ride */
    uint32_t ride;     /* its number */
    uint64_t ride_ns;  /* of the last one */
};

/* ---------------------------------------------------------------- the engine */

/* An operation's id: the client's number, a generation, and the slot; the top bit stays clear. A generation is used
 * again after 2^35 operations, when no reply to its first use can be on its way any more. */
enum { SLOT_BITS = 13, GENERATION_BITS = 35, SLOT_OF_POLL = (1 << SLOT_BITS) - 2, SLOT_OF_WATCHES };

struct client_watches {
    struct watch **slots; /* NULL: free */
    size_t slot_room;
    uint32_t slot_count;
    uint32_t free_min; /* no earlier slot is free */
    uint32_t count;
    /* Of watches, each with room for all. */
    struct timer_heap checks;
    struct timer_heap sends;
    struct timer_heap news;
};

struct asked_holds {
    struct asked_hold *at;
    size_t count;
    size_t room;
    size_t due_count;      /* of those that have releases to send */
    struct slice sent_key; /* counted; of the last release */
};

enum { CHAIN_BUCKET_COUNT = 4096 };

/*
 * A read normally asks only the quorum that answered fastest last time. One read in this many asks all members, to find
 * out which are the fastest now.
 */
enum { ALL_ASKED_INTERVAL = 32 };

/* When a reply to a move counts as late. For other operations see core/base/hedge.h. */
#define HEDGE_NS_MOVE UINT64_C(2000000000)
#define ROUND_TRIP_NS_FIRST UINT64_C(2500000)
/* Initial transfer time per KiB of payload (100 MB/s), and the smallest payload that updates the estimate. */
#define KIB_NS_FIRST UINT64_C(10000)
enum { KIB_SAMPLE_BYTES_MIN = 16 << 10 };

struct client {
    struct random_source random;
    struct tag_source tags;
    struct tag_source passing_tags; /* of operations that see intents: a lineage has one version for each source */
    struct tag tag_floor;           /* the largest tag of a write of unknown outcome: later writes get larger ones */
    uint32_t inflight_max;
    uint32_t inflight_count;

    unsigned peer_count;
    unsigned seed_count;
    uint64_t peer_births;
    uint64_t sweep_ns;         /* when to look for unused peers and slots */
    unsigned sweep_peer;       /* the sweep goes on below this peer; 0: none runs */
    struct client_peer *peers; /* room for HOST_COUNT_MAX seeds and as many hosts */
    enum role role;            /* the most limited one among the connections */
    uint64_t forget_ns;        /* when to forget old refusals; UINT64_MAX: no refusals */
    bool has_doubts;           /* some peer may have `is_doubted`, and not be greeted yet */
    bool may_probe;            /* some peer may need a probe (directories.c) */
    uint64_t round_trip_ns;    /* moving average of get replies without a large payload */
    uint64_t kib_ns;           /* moving average of the time per KiB of a large payload */

    struct cluster *cluster; /* NULL: not known yet */
    struct map *map;         /* one reference; NULL like `cluster` */
    struct map_news news;
    struct map_poll poll;
    struct pool pool; /* without a name: keys go by their prefixes; without shards: the name is not bound yet */
    struct pool_search search;
    struct shard_table shards;        /* of struct known_shard */
    struct known_shard *hinted;       /* those that may have HINT requests to send */
    struct known_shard **next_hinted; /* the shards before this place wait for connections */
    struct view *last_source; /* of a worker's last operation, for the next one; one reference each; NULL: none */
    struct view *last_target;
    unsigned codec_count;
    struct codec *codecs[MEMBER_COUNT_MAX * MEMBER_COUNT_MAX];
    struct code codes[MEMBER_COUNT_MAX * MEMBER_COUNT_MAX];

    struct operation **operations; /* by slot; allocated when it is taken, and freed by a sweep */
    uint32_t *free_slots;
    uint32_t free_count;
    uint32_t slot_count;
    uint32_t number;
    uint64_t generation;
    struct operation *chains[CHAIN_BUCKET_COUNT];
    struct operation_list ready;
    struct operation_list done;
    struct operation *next_write; /* a write that may begin, because its predecessor has ended; NULL: none */
    struct operation *trailing;   /* see follow_up.h; NULL: none. It keeps its slot until the next one needs it */
    bool has_told_trailing;       /* its outcome was taken, so it is no part of `inflight_count` */
    bool awaits_trailing;         /* an operation on its key may be waiting for its end */
    struct timer_heap timers;     /* their subjects are operations; there is room for every slot */
    struct confirmations confirmations;
    struct client_watches watches;
    struct asked_holds holds;
    struct client_counters counters;
    struct seen_tags seen_tags;
    struct own_put **own_puts; /* by the hash of the key; NULL before the first intent */
    struct bases bases;

    struct known_directories directories[HOST_COUNT_MAX]; /* by the host's position in the cluster file */
};

/* chain.c */
void chain_join(struct client *client, struct operation *write);
/** Remove a write from its chain. Returns the next write to the same key if that may begin now, else NULL. */
struct operation *chain_leave(struct client *client, struct operation *write);

/* confirm.c */
/** Remember that an operation of this tag has completed; `key` and `view` are referenced. */
void confirm_later(struct client *client, struct view *view, struct slice key, struct tag tag, struct voters members,
                   uint64_t now_ns);
/** Requests go to all members of `view` now: a ride. Send their queued confirmations in the same packets. */
void confirm_ride(struct client *client, const struct view *view, uint64_t now_ns);
/** Send all queued confirmations now. */
void confirm_flush(struct confirmations *confirmations);
void confirm_tick(struct client *client, uint64_t now_ns);
uint64_t confirm_wake_ns(const struct client *client);
bool confirm_next_send(struct client *client, struct client_send *send);
void confirm_fini(struct client *client);

/* peers.c */
/** The index of the peer with this address, added if it is new; -1: too many peers. */
int peer_add(struct client *client, const char *address);
/** Whether the peer at a member's address has proved to be another host, or a host of a new cluster. */
bool peer_is_other(const struct client *client, const struct view *view, unsigned member_index);
/** Whether requests can be sent to this member now. */
bool peer_is_reachable(const struct client *client, const struct view *view, unsigned member_index);
/** The members for which that is so. */
struct voters peer_reachable_members(const struct client *client, const struct view *view);
/** Call after a connection has come up or gone down. */
void peer_update_role(struct client *client);
/** Whether the client's role forbids it to write in this shard. */
static inline bool peer_may_only_read(const struct client *client, uint32_t shard)
{
    return shard == MAP_SHARD ? role_is_limited(client->role) : client->role == ROLE_READ;
}
void peer_forget_refusals(struct client *client, uint64_t now_ns);
bool peer_is_slow(const struct client *client, unsigned peer_index, uint64_t now_ns);
/** Whether the peer has long been silent. Operations then wait for it only if they need its answer. */
bool peer_is_absent(struct client *client, unsigned peer_index, uint64_t now_ns);
/** For a peer that is down: when the client first missed it. */
uint64_t peer_down_ns(struct client *client, unsigned peer_index, uint64_t now_ns);
uint64_t peer_hedge_ns(const struct client *client);
void peer_note_sent(struct client *client, unsigned peer_index, uint64_t now_ns);
/** The peer has answered something, or has just connected. */
void peer_note_heard(struct client *client, unsigned peer_index);
void peer_note_reply(struct client *client, unsigned peer_index, const struct ask *ask, unsigned member_index,
                     size_t payload_bytes, uint64_t now_ns);
/** Store the cluster map that a host sent. False if it is invalid, or if out of memory. */
bool peer_learn_cluster(struct client *client, struct slice encoded);
bool peer_next_hello(struct client *client, uint64_t now_ns, struct client_send *send);
/** The next HELLO to send to a doubted peer, whose cluster map may explain its replies. */
bool peer_next_greeting(struct client *client, struct client_send *send);
void peer_note_hello(struct client_peer *peer, const struct reply *reply);
bool peer_is_of_other_cluster(const struct client *client, const struct client_peer *peer);
uint64_t peer_wake_ns(const struct client *client);

/* sequence.c */
struct view *view_ref(struct view *view); /* NULL is allowed, also below */
void view_unref(struct view *view);
/** Store `view` in `place`, taking its reference, and release the previous view. */
void view_set(struct view **place, struct view *view);
/** The peer's member index; -1: not a member. */
static inline int view_member_of_peer(const struct client *client, const struct view *view, unsigned peer_index)
{
    for (unsigned i = 0; i < view->config.member_count; i++)
        if (view->peers[i] == peer_index && !peer_is_other(client, view, i))
            return (int)i;
    return -1;
}
/** The last configuration known to be finalized, lent; NULL: none. */
struct view *sequence_known(const struct client *client, uint32_t shard);
/** The same, or else c0 of the cluster file. NULL also if out of memory, or if there are too many hosts. */
struct view *sequence_current(struct client *client, uint32_t shard);
/** The view of a descriptor, one reference; NULL: it does not decode, or there is no memory. */
struct view *sequence_view(struct client *client, struct slice descriptor);
/** `view` is known to have this pending successor, so it is finalized itself. Returns the successor, one reference;
 * NULL as above. */
struct view *sequence_successor(struct client *client, struct view *view, struct slice descriptor);
/** Record that this configuration is finalized. */
void sequence_advance(struct client *client, struct view *view);
/** The same for an encoded one. Returns its view, one reference; NULL if it is older than the current view. */
struct view *sequence_adopt(struct client *client, struct slice descriptor);

/* pool.c */
/** Reference the map if it is newer. Returns whether it was. */
bool pool_take_map(struct client *client, struct map *map);
/** Fetch the peer's copy of the map if it is newer. */
void pool_note_copy(struct client *client, unsigned peer_index, uint64_t serial, uint64_t now_ns);
bool pool_next_send(struct client *client, struct client_send *send);
/** Bind the pool's name for a waiting operation, or make it wait until `hint_ns`. An error has a detail. */
enum areg_error pool_find(struct client *client, struct operation *operation, uint64_t now_ns) MUST_USE;
/** Take the outcome of the lookup. Returns the map that it has read, one reference; or NULL. */
struct map *pool_take_lookup(struct client *client, const struct client_done *done);
/** Set the shard of the operation's key. AREG_EINVAL with a detail. */
enum areg_error pool_route(const struct client *client, struct operation *operation) MUST_USE;

/* locate.c */
/** Like sequence_want_hint(), but ask only the shard's known and wanted members, if the map wants some. */
void locate_nearby(struct client *client, uint32_t shard, uint64_t now_ns);
/** The same, once for each map, if the map wants another configuration than the known one. */
void locate_if_moved(struct client *client, uint32_t shard, uint64_t now_ns);
/** The operation's `hint_ns` has come. */
void locate_stalled(struct client *client, struct operation *operation, uint64_t now_ns);
/** Search for a configuration of the waiting operation's shard, and set `hint_ns`. AREG_ENOTFOUND, AREG_ENOMEM. */
enum areg_error locate_first(struct client *client, struct operation *operation, uint64_t now_ns) MUST_USE;
bool locate_next_send(struct client *client, uint64_t now_ns, struct client_send *send);
/** Returns whether the round has ended, and the shard still has no configuration. */
bool locate_note_reply(struct client *client, unsigned peer_index, const struct reply *reply);
/** Call before the shard's slot is freed. */
void locate_forget(struct client *client, struct known_shard *known);

/* carried.c */
void carried_fini(struct carried *carried);
/** Take the value of a put-data or get-data before its ask is closed; `view` is referenced. */
void carried_take(struct carried *carried, struct view *view, struct coded_value *value);
/** Take the value that the operation's get-data has chosen. A GET also keeps it as its result. */
void carried_take_chosen(struct operation *operation);
/** A GET takes the pieces of its ask as its result. */
void carried_take_pieces(struct operation *operation);
/** Encode a write's own value for `view`, without a tag. AREG_ENOMEM only. */
enum areg_error carried_cut(struct operation *operation, const struct view *view, struct coded_value *value) MUST_USE;
/** The carried value encoded for `view`; moved out if the code is the same. AREG_ENOMEM changes nothing. */
enum areg_error carried_give(struct carried *carried, const struct view *view, struct coded_value *value) MUST_USE;

/* denials.c */
/** Whether denied requests, and connections that were refused since its submission, end the operation now. */
bool denials_end(const struct client *client, const struct operation *operation, uint64_t now_ns);
/** Whether denied requests and all recent refusals leave the operation no quorum. */
bool denials_explain(const struct client *client, const struct operation *operation);
/** If denials are the cause of `error`, write the outcome's `denial` and `detail`. */
void denials_describe(const struct client *client, struct operation *operation, enum areg_error error);

/* operation.c */
/** The next id of this slot; never 0. */
uint64_t operation_new_id(struct client *client, uint32_t slot);
static inline bool operation_is_write(const struct operation *operation)
{
    return operation->kind == CLIENT_PUT || operation->kind == CLIENT_DEL;
}

static inline bool op_is_errand(enum client_op_kind kind)
{
    return kind == CLIENT_VISIT || kind == CLIENT_JOIN || kind == CLIENT_FINALIZE;
}

static inline bool operation_is_measuring(const struct operation *operation)
{
    return operation_is_write(operation) && operation->write.is_measuring;
}
/** Whether the operation puts a new value, rather than writing back one that it found. */
static inline bool operation_has_new_value(const struct operation *operation)
{
    return operation_is_write(operation) && !operation->write.is_stale;
}
static inline bool operation_is_asking(const struct operation *operation)
{
    return operation->state >= OP_GETTING_TAG && operation->state <= OP_REGISTERING;
}
/** The peer's member index in the configuration being asked; -1: not a member. */
static inline int operation_member_of_peer(const struct client *client, const struct operation *operation,
                                           unsigned peer_index)
{
    if (!operation_is_asking(operation) || !operation->ask.config)
        return -1; /* The operation may be waiting before it tries again. */
    return view_member_of_peer(client, operation->view, peer_index);
}
/** The members of operation->view that are not worth waiting for. */
struct voters operation_absent(struct client *client, const struct operation *operation, uint64_t now_ns);
/** Start a new phase, and return the options for its ask in operation->view. */
struct ask_options operation_ask_options(struct client *client, struct operation *operation, uint64_t now_ns);
/** Enter `state`, after its ask has begun. */
void operation_enter(struct client *client, struct operation *operation, enum operation_state state, uint64_t now_ns);
/** The same, if `error` of the ask's beginning is AREG_OK; else operation_give_up(). */
void operation_enter_or_give_up(struct client *client, struct operation *operation, enum operation_state state,
                                enum areg_error error, uint64_t now_ns);
/** Call after any change: sets the operation's timer, and queues the operation if it has requests to send. */
void operation_settle(struct client *client, struct operation *operation);
/** Add the costs of the ask to the operation and the counters, and empty the ask. */
void operation_close_ask(struct client *client, struct operation *operation);
/** Whether the operation is a read that must leave its write-back to a host. */
bool operation_is_of_reader(const struct client *client, const struct operation *operation);
/** Remember which members were not among the first to answer the ask. */
void operation_note_slow(struct operation *operation);
/** After a get phase: remember the corrupt records that it has done without. */
void operation_note_corrupt(struct operation *operation);
/** After ask_begin_put_data(): let the put replace those records. */
void operation_replace_corrupt(struct operation *operation);
/** Record that get-data could not decode the newest value. A value found elsewhere must be at least as new. */
void operation_note_lost(struct operation *operation);
/** Set the growth of a put by the value that is carried, after the get-data that `is_measuring` stands for. */
void operation_note_growth(struct operation *operation);
/** Write the error detail: "s2 tcp://...: PROBLEM; s3 ...". */
void operation_describe(struct operation *operation, const struct config *config, struct voters members,
                        const char *problem);
/** End the operation. Every operation ends through this function. */
void operation_end(struct client *client, struct operation *operation, enum areg_error error);
/** Queue the outcome for client_next_done(). */
void operation_tell(struct client *client, struct operation *operation);
/** End it without a result: AREG_EMAYBE if it may have an effect, else `error`. */
void operation_give_up(struct client *client, struct operation *operation, enum areg_error error);
/** Release the operation's resources, except the ask's memory and a reconfiguration. */
void operation_release(struct operation *operation);

/* settle.c */
/** In place of LINKING: have the successor of operation->view stored. */
void settle_successor(struct client *client, struct operation *operation, uint64_t now_ns);
/** In place of a write-back: have the carried value completed. `tag` is what the application would see. */
void settle_read(struct client *client, struct operation *operation, struct tag tag, uint64_t now_ns);
/** If writers have overrun the present get-data for long enough, leave the read to a worker, and return true. */
bool settle_overrun(struct client *client, struct operation *operation, uint64_t now_ns);
/** End the read with the result of its ask, which is not SETTLED_NOTHING. */
void settle_end_read(struct client *client, struct operation *operation);

/* rebuild.c */
/** End a REBUILD whose get-data is done, or has failed. */
void rebuild_end(struct client *client, struct operation *operation);

/* salvage.c */
/** Fill in what a rescue changes about a question to operation->view. */
void salvage_set_options(const struct operation *operation, struct ask_options *options);
/** Whether the ask has found the value lost in the target, and the order allows an older one from there. */
bool salvage_wants_target(const struct operation *operation);
/** Take the result of a get-data among survivors. Returns the configuration to ask next, lent; NULL: none. */
struct view *salvage_keep(struct operation *operation);
/** Whether the register's value is lost in the sources. `carried` may then hold an older one. */
bool salvage_is_lost(const struct operation *operation);
/** Make `carried` what the order puts in place of a lost value. False: there is no such value. */
bool salvage_substitute(struct operation *operation);

/* decide.c */
/** Begin a move in the target with the value in `carried`, if any, in place of the predecessor's. */
void decide_begin_rescue(struct client *client, struct operation *operation, struct tag version_floor, uint64_t now_ns);
/** Begin a move in the target with the value in `carried`, which is the predecessor's. */
void decide_begin_move(struct client *client, struct operation *operation, uint64_t now_ns);
/** Start or continue in operation->view, which is decided. `parent` is its predecessor; NULL if it is finalized. */
void decide_begin(struct client *client, struct operation *operation, struct view *parent, uint64_t now_ns);
/** Take the next step after a reply or a tick, if no later configuration has appeared. */
void decide_proceed(struct client *client, struct operation *operation, uint64_t now_ns);

/*
 * phases.c, move.c and reconfigure.c each run some kinds of operations, with the same set of functions:
 *   ..._submit()   copies the arguments specific to these kinds; an error goes to the driver, and nothing begins
 *   ..._begin()    starts in the configuration operation->view, once the cluster map is known
 *   ..._proceed()  takes the next step after the ask has handled a reply or a tick
 *   ..._jump()     continues in `view`, a finalized configuration later than the one being asked
 */
void phase_begin(struct client *client, struct operation *operation, uint64_t now_ns);
void phase_proceed(struct client *client, struct operation *operation, uint64_t now_ns);
/** End an operation that needs another kind of pool than the one that it has found in the last configuration. */
void phase_refuse_pool(struct client *client, struct operation *operation);
void phase_jump(struct client *client, struct operation *operation, struct view *view, uint64_t now_ns);

enum areg_error move_submit(struct client *client, struct operation *operation, const struct client_op *op) MUST_USE;
void move_begin(struct client *client, struct operation *operation, uint64_t now_ns);
void move_proceed(struct client *client, struct operation *operation, uint64_t now_ns);
/** Members of the target that must be sent their fragments: they cannot make them from what they hold already. */
struct voters move_receivers(const struct config *source, const struct config *target);
/** Members of the target that hold the same fragment in the source: they copy it on their own disk. */
struct voters move_adopters(const struct config *source, const struct config *target);

enum areg_error reconfigure_submit(struct operation *operation, const struct client_op *op, uint64_t now_ns) MUST_USE;
void reconfigure_begin(struct client *client, struct operation *operation, uint64_t now_ns);
void reconfigure_proceed(struct client *client, struct operation *operation, uint64_t now_ns);
void reconfigure_jump(struct client *client, struct operation *operation, struct view *view, uint64_t now_ns);
void reconfigure_give_up(struct client *client, struct operation *operation, enum areg_error error);
void reconfigure_release(struct operation *operation);
void reconfigure_progress(const struct operation *operation, struct reconfigure_progress *progress);
/** Continue an operation that was held before its proposal. */
void reconfigure_propose(struct client *client, struct operation *operation, uint64_t now_ns);
/** Write the detail for a failed GREET or JOIN. */
void reconfigure_describe_refusal(struct operation *operation);
/** Whether a member of operation->view is fenced, with a detail. It joins nothing, and waiting does not change that. */
bool reconfigure_meets_fence(const struct client *client, struct operation *operation);

enum areg_error errand_submit(struct client *client, struct operation *operation, const struct client_op *op) MUST_USE;
void errand_begin(struct client *client, struct operation *operation, uint64_t now_ns);
void errand_proceed(struct client *client, struct operation *operation, uint64_t now_ns);

/* watch.c */
void watches_take_reply(struct client *client, unsigned peer_index, const struct reply *reply, uint64_t now_ns);
/** The peer's connection has come up or gone down. */
void watches_take_connection(struct client *client, unsigned peer_index, uint64_t now_ns);
/** This configuration is finalized. */
void watches_take_config(struct client *client, const struct config *config, uint64_t now_ns);
void watches_tick(struct client *client, uint64_t now_ns);
bool watches_next_send(struct client *client, uint64_t now_ns, struct client_send *send);
void watches_fini(struct client *client);

/* dispatch.c */
/** Start the operation, if the cluster map is known and no earlier write to the same key is running. */
void dispatch_begin(struct client *client, struct operation *operation, uint64_t now_ns);
void dispatch_begin_waiting(struct client *client, uint64_t now_ns);
void dispatch_reply(struct client *client, struct operation *operation, unsigned peer_index, const struct reply *reply,
                    uint64_t now_ns);
void dispatch_tick(struct client *client, struct operation *operation, uint64_t now_ns);
/** `view` is finalized. If it is a later configuration of the operation's shard, the operation continues there. */
void dispatch_finalized(struct client *client, struct operation *operation, struct view *view, uint64_t now_ns);
/** End the operation, because its pool was deleted. */
void dispatch_dropped(struct client *client, struct operation *operation, uint64_t now_ns);
/** End the operation if denials leave it no quorum. */
void dispatch_denied(struct client *client, struct operation *operation, uint64_t now_ns);
/** End the operation without a result: with AREG_EMAYBE if it may have an effect, else with `error`. */
void dispatch_give_up(struct client *client, struct operation *operation, enum areg_error error, uint64_t now_ns);
/** Send the requests again that were sent to a peer before `before_ns` and have no reply. */
void dispatch_resend(struct client *client, unsigned peer_index, uint64_t before_ns);
/** The operation's next request; false: none is due. */
bool dispatch_next_send(struct client *client, struct operation *operation, uint64_t now_ns, struct client_send *send);

#endif
