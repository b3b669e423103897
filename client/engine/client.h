/*
 * The client engine: reads and writes of registers as a pure state machine [ARES, read, write].
 *
 * The driver tells it what happened (an operation was submitted, a reply arrived, time passed, a peer came or went) and
 * then takes the effects: requests to send, operations that ended, peers to connect to. The engine reads no clock,
 * opens no socket, starts no thread, calls nobody back, and draws all its random bits from the seed it was given: the
 * same events give the same effects.
 *
 * After every event the driver takes all effects: client_next_send() and client_next_done() until they return false,
 * and client_peer_count() for new peers; then it sleeps until an event, or client_wake_ns().
 *
 * Times are nanoseconds of any monotonic clock, never 0.
 */
#ifndef CLIENT_ENGINE_CLIENT_H
#define CLIENT_ENGINE_CLIENT_H

#include "core/cluster/cluster.h"
#include "core/cluster/map.h"
#include "core/cluster/quorum.h"
#include "core/cluster/rescue.h"
#include "core/message.h"
#include "core/register/attributes.h"
#include "core/register/key_page.h"
#include "core/register/summary.h"

#define NO_OBJECT_POOL_TEXT                                                                                            \
    "objects need an object pool; choose one by its name, or make one as an admin: areg-reconfig pool create NAME "    \
    "--objects "                                                                                                       \
    "--code CODE"

struct client;
struct throttle;

/* Clients may share connections. The operation id in a reply contains the number of the client it is for. */
enum { CLIENT_NUMBER_MAX = (1 << 15) - 1 };

struct client_options {
    uint64_t random_seed;     /* from the kernel, or from the simulator's seed; must be unique, so that tags are */
    uint32_t number;          /* of this client among those that share its connections, 0..CLIENT_NUMBER_MAX */
    uint64_t generation;      /* client_generation() of the previous client with this number; 0: there was none */
    uint32_t inflight_max;    /* operations under way, 1..INFLIGHT_MAX */
    const char *const *seeds; /* addresses; copied */
    unsigned seed_count;      /* 1..HOST_COUNT_MAX */
};

/** The number of the client that a reply is for. `op` comes from the reply and must not be 0. */
static inline uint32_t client_number_of(uint64_t op)
{
    return (uint32_t)(op >> 48) & CLIENT_NUMBER_MAX;
}

/** The `op` of a client's pings. No operation has this id. */
static inline uint64_t client_ping_op(uint32_t number)
{
    return (uint64_t)number << 48 | 1; /* the generations of operations begin with 1 */
}

/** NULL if out of memory. */
struct client *client_create(const struct client_options *options, uint64_t now_ns);
/** Give a new client the hosts, the cluster map and the configurations that `model` has. AREG_ENOMEM. */
enum areg_error client_inherit(struct client *client, const struct client *model) MUST_USE;
/** Drops all operations without completing them. To complete them, call client_cancel_all() first. */
void client_destroy(struct client *client);

/* ---------------------------------------------------------------- events: operations */

enum client_op_kind {
    CLIENT_GET,
    CLIENT_STAT,
    CLIENT_PUT,
    CLIENT_DEL,
    CLIENT_LIST,        /* one page of keys of one shard */
    CLIENT_REGISTER,    /* tell the other members of `source` a host's incarnation (a host's worker) */
    CLIENT_MOVE,        /* copy a register from a configuration to its successor (a host's worker) */
    CLIENT_REBUILD,     /* find a register's value in `source`, and compute a member's fragment (a host's mender) */
    CLIENT_RECONFIGURE, /* read a shard's configurations, finish a pending change, or make a new one (an admin) */
    CLIENT_FIND_POOL,   /* only wait until the name of client_use_pool() is bound */
    /* For the jobs on the map (client/map/job.h). They need client_cluster(), or fail with AREG_EUNAVAIL. */
    CLIENT_VISIT,    /* greet `host`; with `map`, bring the older of that map and the host's copy up to date */
    CLIENT_JOIN,     /* make all members join `wanted`, which is c0 of a new shard; AREG_ESTALE: it has another c0 */
    CLIENT_FINALIZE, /* finalize `target`; if that is empty, the known configuration of `shard` */
};

enum reconfigure_goal {
    RECONFIGURE_LOOK,   /* find the end of the shard's sequence; changes nothing */
    RECONFIGURE_FINISH, /* also finish a pending change; afterwards, no earlier proposal can take effect */
    RECONFIGURE_CHANGE, /* also make `wanted` the next configuration */
    RECONFIGURE_LINK, /* make a deciding quorum store the successor of `config_index`; AREG_ENOTFOUND: none is shown */
    /* In shard 0: like FINISH, but propose `target` (counted; may be empty) as c0 of the map's shard. The one that is
     * decided is the outcome's `pending`. */
    RECONFIGURE_FOUND,
};

/**
 * A large value that the application's thread has encoded into fragments. Encoding it in the engine would block all
 * other threads. The caller still owns the struct after client_submit().
 */
struct client_cut {
    struct code code; /* n is 0: there are no fragments, only the digest */
    uint64_t value_digest;
    struct slice fragments[MEMBER_COUNT_MAX]; /* counted */
    uint32_t checksums[MEMBER_COUNT_MAX];     /* of the fragments */
};
struct codec;
/** Encode a value with the caller's codec. If `codec` is NULL or memory runs out, the engine encodes it later. */
void client_cut_init(struct client_cut *cut, struct codec *codec, struct code code, struct slice value);
void client_cut_fini(struct client_cut *cut);
/** The code now in use for this key; n is 0 if it is not known yet. */
struct code client_code(const struct client *client, struct slice key);

/* The longest wait for holds: longer than a hold denies claims, and than a key stays free afterwards. */
#define HOLD_WAIT_NS_MAX ((HOLD_MS_MAX + 500) * UINT64_C(1000000))

/** How an operation deals with holds (docs/internals/protocol.md, "Holds"). With all zero, a write waits for them. */
struct hold_use {
    uint64_t id;           /* random. A read asks for a hold, and a write uses and ends that one; 0: neither */
    uint64_t since_ns;     /* when the call's first lost try began */
    uint64_t wait_end_ns;  /* from then on, it ignores holds; 0, or too late: after half of its time */
    uint32_t time_ms;      /* of the hold, at least 1 */
    bool passes;           /* a write ignores other calls' holds, and a read waits only briefly */
    bool yields;           /* a write ends instead of waiting: see `has_yielded` */
    bool is_denied;        /* an overrun read asks for no hold of its own */
    uint64_t pause_end_ns; /* set by the engine: until then, a write that passes still waits for an export's pause */
};

/** For GET, STAT, PUT and DEL. */
struct client_access {
    struct slice value;           /* PUT: counted; one more reference is held while needed */
    const struct client_cut *cut; /* PUT: the encoded value, or NULL; its fragments are referenced while needed */
    struct slice genesis_value;   /* PUT: counted; if not empty, it replaces `value` in a pool of the cluster file */
    struct slice summary;         /* PUT of an object: copied */
    bool is_conditional;          /* PUT, DEL */
    struct tag expected_tag;      /* if conditional: any other tag of the register gives AREG_ESTALE */
    bool is_retried;           /* the caller reads again after AREG_ESTALE, which may then be a guess, without a tag */
    bool is_zero_exact;        /* an `expected_tag` of zero matches no other floor tag (core/cluster/floor.h) */
    struct tag tag_floor;      /* PUT, DEL: the new tag is larger than this one */
    enum pool_kind least_pool; /* AREG_EINVAL if the key's pool is of a lower kind; at most POOL_TRANSACTIONAL */
    uint64_t ttl_ms;           /* PUT: the key expires after this time, at most TTL_MS_MAX; 0: never */
    bool is_renewal;           /* conditional PUT with a TTL, of the value that the key has: its tag stays */
    bool has_follow_up;        /* conditional PUT: the next write on its tag will need no claim (follow_up.h) */
    bool is_expiry;            /* conditional DEL on the version of a host's entry, whose tag is in `tag_floor` */
    uint32_t expected_bytes;   /* GET of an object's piece: its size. Else 0 */
    uint64_t due_ns;           /* hosts write in the order of this time; 0: none */
    struct hold_use hold;
    /*
     * For transactions. Without `sees_intents` or `is_on_version`, an operation that finds an intent waits until it is
     * gone. Writes with one of them run in order among themselves, but pass the handle's other writes.
     *
     * `sees_intents`: a GET or STAT returns the intent, and an unconditional DEL replaces it. A GET or STAT may also
     * have a `tag_floor`: the tag of a host's entry. If its write was abandoned, it can take no effect afterwards.
     */
    bool sees_intents;
    bool is_on_version;        /* conditional PUT, DEL: `expected_tag` is the `version` of a struct client_done */
    bool has_visible_tag;      /* if `is_on_version`: the new version shows `visible_tag` instead of itself */
    struct tag visible_tag;    /* a `tag` or `version` of this key, at most `expected_tag` */
    struct intent_mark intent; /* PUT, if `is_on_version`: the value is an intent */
    bool is_unlocking;         /* PUT: it frees space, or takes it only briefly, so full hosts accept it */
    bool may_trail;            /* if `is_on_version`: it may answer AREG_EMAYBE at once, and go on (follow_up.h) */
    bool is_stored;            /* it belongs to a transaction, whose values bypass the handle's encryption */
};

/** For LIST. A host's task also says in a struct client_move which configuration it lists. */
struct client_list {
    struct slice after;     /* copied */
    uint32_t key_count_max; /* 1..KEY_PAGE_COUNT_MAX */
    bool lists_deleted;     /* include tombstones */
    struct slice delimiter; /* of objects: copied. A directory shows its first visible entry, if that is sure */
    bool hears_all;         /* wait a moment for all members, to find what abandoned puts have left */
    uint32_t parts;         /* by a worker: only the keys of these parts, one bit for each; 0: all */
    bool wants_values;      /* with `parts`: the page has those small values that need no get-data */
};

/** For the operations of a host's tasks: MOVE, REBUILD, REGISTER, and their LIST. */
struct client_move {
    /*
     * Encoded configurations. MOVE: a configuration and its pending successor. LIST by a worker: the same, and the
     * listing includes deleted registers. REGISTER, REBUILD, and LIST by a mender: only `source`.
     */
    struct slice source;
    struct slice target;
    /* MOVE: the register on a page, if it `has_content`, which is counted and referenced while needed; or NULL. */
    const struct listed_key *listed;
    const struct rescue_order *order; /* MOVE, LIST by a worker: copied; NULL: the transfer is no rescue */
    struct registration registration; /* this host; a worker does not count its bytes as traffic */
    bool wants_fragment;              /* REBUILD: otherwise only the entry is found */
    struct voters handoff;            /* REBUILD: the one position of that fragment; empty: the host's own */
    struct tag preferred;             /* REBUILD: the result if a read may return it; zero: the oldest such tag */
};

/** For RECONFIGURE, JOIN and FINALIZE. */
struct client_change {
    enum reconfigure_goal goal;
    const struct config *wanted; /* CHANGE, JOIN: copied. Members (without incarnations), code, delta, author, reason,
                                    time; the rest is filled in */
    struct slice target;         /* FOUND, FINALIZE: an encoded configuration */
    struct config_id expected;   /* CHANGE: the configuration that it was planned for; AREG_ESTALE if another one is
                                    current by now */
    struct voters optional; /* CHANGE: positions in `wanted` of members that stay, and may join late. They keep their
                               incarnations, unless `wanted` names one */
    bool is_held;           /* CHANGE: when all members have joined, wait for client_reconfigure_propose() */
    uint64_t bytes_per_s;   /* CHANGE, FINISH: rate limit of each worker; 0: no limit */
    bool sets_pace;         /* CHANGE, FINISH: also without a limit, workers take that rate, and `is_paused` */
    bool is_paused;
    bool yields_to_rescue; /* CHANGE, FINISH: end with AREG_ESTALE if a rescue is pending, which has its own pace */
    uint32_t config_index; /* LINK */
    uint64_t map_serial; /* CHANGE, FINISH: of the map that it was planned from; 0: there is none. See `later_serial` */
    /*
     * CHANGE, FINISH: copied; NULL: none. Named members that do not serve are not waited for; all others must answer.
     * If a pending configuration has lost its quorum, a forced FINISH leaves it pending and ends with AREG_OK, and a
     * forced CHANGE that expects it replaces it. Errors: AREG_EINVAL with `needs_force`; AREG_ECORRUPT: the change is
     * pending, and only lost registers are left to move.
     */
    const struct rescue *rescue;
};

/** For VISIT. */
struct client_visit {
    const struct member *host; /* its id and address; copied */
    const struct map *map;     /* sealed, or NULL; its encoding is referenced while needed */
};

/* A driver offloads no smaller value: those are faster in the handle's own packets. */
enum { OFFLOAD_BYTES_MIN = 64 << 10 };

/** The members that are not for its kind stay zero. */
struct client_op {
    enum client_op_kind kind;
    struct slice key;     /* copied; LIST: the prefix */
    bool is_in_shard;     /* GET, STAT, PUT, DEL: the register is in `shard`, whatever its key */
    uint32_t shard;       /* also for LIST and RECONFIGURE */
    uint64_t deadline_ns; /* UINT64_MAX: none */
    /*
     * GET, STAT, LIST: for one of many reads, whose replies wait behind each other on a slow link. It outlasts its
     * deadline until the hosts that it waits for have delivered nothing for this long. 0: it ends at its deadline.
     */
    uint64_t stall_ns;
    /* An operation that is routed by its key, and FIND_POOL, give AREG_EINVAL in the other kind of pool. */
    bool
        is_of_object; /* LIST: with summaries, and with marks on the keys that need a read (core/register/key_page.h) */
    bool takes_any_pool; /* FIND_POOL */
    bool is_for_settle;  /* GET, STAT: it serves a SETTLE, so it sends none: two workers could wait for each other */
    void *context;       /* the driver's own; comes back with the outcome */
    /*
     * GET, PUT: the value's size, if the driver may give the operation to another engine; else 0. It is then not in the
     * order of the handle's writes, and cannot be canceled with port_cancel().
     */
    uint32_t offload_bytes;
    struct client_access access;
    struct client_list list;
    struct client_move move;
    struct client_change change;
    struct client_visit visit;
};

/**
 * Begin an operation. Errors: AREG_EINVAL, AREG_ETOOBIG, AREG_EBUSY (inflight_max), AREG_ENOMEM: nothing has changed.
 * Writes of one handle to one key run one after the other, in the order of submission.
 */
enum areg_error client_submit(struct client *client, uint64_t now_ns, const struct client_op *op,
                              uint64_t *id) MUST_USE;
/** Operations that may still be submitted before AREG_EBUSY. */
unsigned client_room(const struct client *client);
/**
 * When the client last missed a member of the configuration `source` that is still down, among those that `map` keeps
 * at that address. 0: they are all up. The members of `target` count, too, if its code has handoffs.
 */
uint64_t client_member_down_ns(struct client *client, uint64_t now_ns, struct slice source, struct slice target,
                               const struct map *map);
/** Cancel one operation; AREG_EINVAL if it is not running. Its outcome is AREG_ECANCELED or AREG_EMAYBE. */
enum areg_error client_cancel(struct client *client, uint64_t now_ns, uint64_t id) MUST_USE;
void client_cancel_all(struct client *client, uint64_t now_ns);
/** Whether a write with `may_trail` is still under way. */
bool client_is_trailing(const struct client *client);
/** Let a running operation wait for no more holds. */
void client_ignore_holds(struct client *client, uint64_t id);
/** End the holds that reads with this id have asked for. Those reads should have ended. */
void client_release_holds(struct client *client, uint64_t id);
/** Send all queued confirmations now. For a handle that is about to close. */
void client_flush(struct client *client, uint64_t now_ns);

/* ---------------------------------------------------------------- the map and the pool */

/**
 * The newest map that the client has seen: NULL until client_cluster() is known, then map 0. Lent until the next event.
 *
 * An operation in a shard without a c0 in the cluster file waits until a host has named a configuration of it. It ends
 * with AREG_EINVAL if the pool was deleted. In MAP_SHARD it ends with AREG_ENOTFOUND if the client has map 0, and a
 * quorum of a shard of the cluster file has shown that no founding is complete.
 */
struct map *client_map(const struct client *client);
/** Reference a sealed map, if it is of this cluster and newer than client_map(). */
void client_adopt_map(struct client *client, uint64_t now_ns, struct map *map);
/** Ask some hosts whether they have a newer map, unless that was done a moment ago. */
void client_refresh_map(struct client *client, uint64_t now_ns);
/** Until when to expect the newer copy that a host has announced; 0: there is none. */
uint64_t client_map_expected_ns(const struct client *client);
/** This encoded configuration is finalized. */
void client_adopt_config(struct client *client, uint64_t now_ns, struct slice descriptor);
/** The last finalized configuration of the key's shard, encoded and lent; empty if the cluster file has it, or none. */
struct slice client_config_of_key(const struct client *client, struct slice key);

/**
 * From now on, keys belong to this pool; NULL: to the pools of the cluster file, by their prefixes. The first operation
 * binds the name, or ends with AREG_EINVAL if no such pool is ready. AREG_EINVAL: an invalid name. AREG_EBUSY:
 * operations are under way.
 */
enum areg_error client_use_pool(struct client *client, const char *name) MUST_USE;
/** The pool that the name is bound to, lent until the next client_use_pool(); NULL: none. */
const struct pool *client_pool(const struct client *client);
/** Whether the client can tell the shard of a key: it has the cluster file, and its pool's name is bound. */
bool client_is_ready(const struct client *client);
/** `pool` is client_pool(). -1: no pool matches. */
int64_t client_shard_of_key(const struct cluster *cluster, const struct pool *pool, struct slice key);

/* ---------------------------------------------------------------- events: network and time */

/**
 * Handle a reply from a peer. Its slices are borrowed; its payload is referenced if it is kept. An invalid reply is
 * dropped and counted.
 */
void client_receive(struct client *client, uint64_t now_ns, unsigned peer_index, const struct reply *reply);
/** The peer uses an incompatible protocol version: operations that need it fail with AREG_EVERSION. */
void client_peer_speaks_other_version(struct client *client, uint64_t now_ns, unsigned peer_index);
/** The same for a peer whose release is too old (core/level.h), which their details then say. */
void client_peer_is_too_old(struct client *client, uint64_t now_ns, unsigned peer_index);
/** The address of a seed that is up, and too old; or NULL. */
const char *client_too_old_seed(const struct client *client);
/**
 * Call this before each client_peer_up(): the handshake has proved that the peer is this host, and has given the client
 * this role. For an open connection, the id is empty and the role is ROLE_OPEN. A peer with an id is asked and counted
 * only as the member with that id.
 */
void client_peer_proved(struct client *client, unsigned peer_index, const struct host_id *host, enum role role);
/**
 * The greeting of the peer's present connection has shown this host and incarnation. Call it after client_peer_up(),
 * and before any reply. Without it, the client would not notice a cluster that has come back empty.
 */
void client_peer_greets(struct client *client, unsigned peer_index, const struct registration *host);
/** Whether some peer is a host that has come back empty, as a new cluster. */
bool client_meets_new_cluster(const struct client *client);
/**
 * An attempt to connect to a peer that is down was refused, by the host or by this side. An operation ends with
 * AREG_EACCES when the refusals since its submission leave no quorum, so attempts must repeat at least once a second.
 */
void client_peer_refused(struct client *client, uint64_t now_ns, unsigned peer_index, enum denial denial);
/** The most frequent reason, if all seeds have refused within the last seconds; otherwise DENIAL_NONE. */
enum denial client_seeds_denial(const struct client *client);
/** The same after a wait in vain for the cluster map: now it is enough that one seed has refused this client. */
enum denial client_seeds_verdict(const struct client *client);
/** Whether a wait for the cluster map is in vain: all seeds have refused this client, or all are too old. */
bool client_seeds_refuse(const struct client *client);
/** The connection to a peer came up or went down. Unanswered requests are resent at once, or go to other peers. */
void client_peer_up(struct client *client, uint64_t now_ns, unsigned peer_index);
void client_peer_down(struct client *client, uint64_t now_ns, unsigned peer_index);
/** A payload or a piece of one has come from the peer, for any client. Calls may be some milliseconds apart. */
void client_peer_delivers(struct client *client, uint64_t now_ns, unsigned peer_index);
/**
 * Resend the unanswered requests to this peer that client_next_send() returned before `before_ns`: they are lost. The
 * driver must detect the loss, because the engine has no retransmission timer.
 */
void client_peer_lost(struct client *client, uint64_t now_ns, unsigned peer_index, uint64_t before_ns);
/**
 * The send time of the oldest unanswered request to this peer; 0: none. Requests of operations that have ended count
 * too, because later operations need to know whether the peer is alive.
 */
uint64_t client_awaited_since(const struct client *client, unsigned peer_index);
/** The same, for requests of operations that have not ended. */
uint64_t client_needed_since(const struct client *client, unsigned peer_index);
/** When the first of the running operations has used a quarter of the time to its deadline; UINT64_MAX: none runs. */
uint64_t client_hurry_ns(const struct client *client);
/** Time has passed. Call it at client_wake_ns() or later; earlier is harmless. */
void client_tick(struct client *client, uint64_t now_ns);

/* ---------------------------------------------------------------- effects */

/** When client_tick() is due; UINT64_MAX: not before another event. */
uint64_t client_wake_ns(const struct client *client);

struct client_send {
    unsigned peer_index;
    struct request request; /* slices are lent until the next call of any client function; the payload's reference is
                               the engine's */
};
/** The next request to send. One that cannot be sent is dropped, and counts as lost (client_peer_lost). */
bool client_next_send(struct client *client, uint64_t now_ns, struct client_send *send);

struct client_done {
    uint64_t id;
    void *context;
    enum client_op_kind kind;
    enum areg_error error;
    struct tag tag;       /* as in struct areg_result */
    uint64_t ttl_left_ms; /* GET, STAT: of the TTL, or of an intent's timer; 1: it is over; 0: there is none */
    /*
     * GET, STAT and AREG_ESTALE in a decided pool: the version that was found, or the floor tag of an absent key. A
     * client that may only read can get `tag` instead. A write with AREG_OK: its own version.
     */
    struct tag version;
    struct intent_mark intent; /* of the version that was found. An intent is a value, so its read has AREG_OK */
    bool is_of_object;
    uint8_t summary_bytes; /* GET, STAT: of that version; a client that may only read can get none */
    uint8_t summary[SUMMARY_BYTES_MAX];
    uint64_t begin_ns;    /* when it was submitted */
    uint32_t value_bytes; /* MOVE, LIST by a worker: of the fragments that have crossed the network */
    unsigned piece_count; /* GET, AREG_OK: the value; the driver takes over one reference of each piece */
    struct slice pieces[MEMBER_COUNT_MAX];
    uint32_t rounds;
    uint64_t round_ns_min;  /* in a decided pool: of the rounds that have ended; 0: none has */
    uint32_t configuration; /* index of the newest one that was asked */
    bool wrote_back;        /* a read that needed a second round */
    bool is_decided;        /* the operation has reached a decided configuration */
    bool is_contested;      /* GET, STAT: the handle's last write of the key has met a rival */
    bool has_yielded;       /* a write with `hold.yields` has met a hold: AREG_EBUSY, or else AREG_EMAYBE */
    enum denial denial;     /* why access was denied, if that has ended the operation */
    char detail[256];       /* hosts that did not answer */
    /* VISIT: the host's greeting, with the number of its copy afterwards. A later copy is in `page`. */
    struct hello_reply hello;
    enum fence_state fence;
    /* FIND_POOL. */
    uint32_t shard_first;
    uint32_t shard_count;
    /* REBUILD: zero if the register has no value. pieces[0] is the fragment, and pieces[1] the lineage. */
    struct entry entry;
    bool is_complete;
    bool has_heard_all;
    /*
     * Those that list it. LIST for a mender: those whose pages are the pieces. A look: those that serve the last
     * configuration, pending or not; none if one of them was restored.
     */
    struct voters members;
    /* LIST: keys in order, tombstones left out. For a mender, the pieces are the members' own pages. */
    struct slice page; /* of core/register/key_page.h; the driver takes over the reference */
    bool has_more;
    struct slice more_after; /* ask for the next page after this key; the driver takes over the reference */
    /*
     * Encoded configurations; the driver takes the references; empty: unknown. RECONFIGURE: the present end of the
     * sequence, also after most errors. MOVE, REGISTER and LIST by a worker, with AREG_ESTALE: the finalized
     * configuration that has replaced the source.
     */
    struct slice current; /* the configuration that was finalized last */
    struct slice pending; /* its successor, if that is not finalized yet */
    uint64_t moved_count; /* registers that workers have moved for this change */
    uint64_t moved_bytes; /* network traffic of these moves */
    bool has_reports;     /* of workers */
    uint64_t bytes_per_s; /* the rate limit that they reported last; 0: none */
    bool needs_force;     /* a rescue has too few survivors */
    bool is_forced;       /* a rescue has used force */
    /*
     * RECONFIGURE, with AREG_ESTALE or AREG_EMAYBE: a host has seen this map, which is later than `map_serial`; 1 also
     * stands for a founding that is not complete. Read the map (client/map/job.h), and plan anew. Otherwise 0.
     */
    uint64_t later_serial;
};
bool client_next_done(struct client *client, struct client_done *done);
/** Concatenate the pieces of a value into a counted slice. A single piece is referenced, not copied. AREG_ENOMEM only.
 */
enum areg_error client_join(const struct slice *pieces, unsigned piece_count, size_t value_bytes,
                            struct slice *value) MUST_USE;
/** Whether client_next_done() or client_next_watch() (client/engine/watch.h) has anything. */
bool client_has_done(const struct client *client);
/** Report an outcome to the throttle if the operation was small. Returns as throttle_note_small() does. */
bool client_note_latency(struct throttle *throttle, const struct client_done *done, uint64_t now_ns);
/** How many operations were begun, by this client and by earlier ones with its number. */
uint64_t client_generation(const struct client *client);

/** Peers are numbered from 0. Seeds come first, and stay; another host becomes a peer at the first need. */
unsigned client_peer_count(const struct client *client);
unsigned client_seed_count(const struct client *client);
/** "": the peer was forgotten. */
const char *client_peer_address(const struct client *client, unsigned peer_index);
/**
 * Forget a peer that has long been unused; false: there is none. The driver must drop its connection, and report no
 * further event of it. The number is used again, so such a driver finds new peers by client_peer_births().
 */
bool client_forget_peer(struct client *client, uint64_t now_ns, unsigned *peer_index);
/** How many peers were ever added. */
uint64_t client_peer_births(const struct client *client);

/** The id of the host that answered at a peer's address. */
struct client_peer_name {
    struct host_id host;
    bool has_cluster;         /* it has sent its cluster map on this connection */
    struct config_id cluster; /* the digest of that map */
};
struct client_peer_name client_peer_name(const struct client *client, unsigned peer_index);

/** The cluster's map, once a seed has answered; NULL before. Lent for the life of the client. */
const struct cluster *client_cluster(const struct client *client);
/** The address of a seed that has another cluster file than most hosts, unless the client has a better one; or NULL. */
const char *client_outvoted_seed(const struct client *client);

/** The steps of an operation RECONFIGURE, in their order. A change that is already pending when it begins goes through
 * the last three steps first. */
enum reconfigure_step {
    RECONFIGURE_LOOKING,      /* find the end of the sequence */
    RECONFIGURE_GREETING,     /* ask the new members for their ids and incarnations */
    RECONFIGURE_JOINING,      /* all new members record their membership */
    RECONFIGURE_PROPOSING,    /* consensus among the members of the current configuration */
    RECONFIGURE_INSTALLING,   /* a majority of them stores the decision: from here on clients use it */
    RECONFIGURE_TRANSFERRING, /* move the registers */
    RECONFIGURE_FINALIZING,
};

struct reconfigure_progress {
    enum reconfigure_step step;
    struct config target;    /* GREETING and later: the new configuration */
    bool is_own;             /* `target` is the requested configuration, not one that was already pending */
    bool is_held;            /* all members have joined; it waits for client_reconfigure_propose() */
    uint32_t parts_moved;    /* TRANSFERRING: one bit for each part */
    uint64_t register_count; /* moved so far */
    uint64_t bytes;          /* network traffic so far */
    uint32_t stuck_count;    /* registers whose last move failed */
    bool has_reports;        /* of workers */
    bool is_paused;          /* as they report it */
    uint64_t bytes_per_s;    /* the same */
    struct voters missing;   /* members that are waited for */
    bool asks_target;        /* they are those of `target`, not of the current configuration */
};
/** False if there is no such operation under way. */
bool client_reconfigure_progress(const struct client *client, uint64_t id, struct reconfigure_progress *progress);
/** Continue an operation that was submitted with `is_held`. */
void client_reconfigure_propose(struct client *client, uint64_t now_ns, uint64_t id);

struct client_counters {
    uint64_t reads;
    uint64_t writes;
    uint64_t read_rounds;
    uint64_t write_rounds;
    uint64_t write_backs;
    uint64_t messages_sent;
    uint64_t bytes_sent;     /* payloads */
    uint64_t bytes_received; /* payloads */
    uint64_t retransmits;
    uint64_t hedges;
    uint64_t dropped; /* unexpected or invalid replies */
};
const struct client_counters *client_counters(const struct client *client);

/** Assert every invariant of the engine (CHECK_SLOW builds and the simulator). */
void client_check(const struct client *client);

#endif
