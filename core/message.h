/*
 * What clients and hosts say to each other, as plain structs. net/wire/ turns them into bytes and back.
 *
 * A request names a shard, a configuration and, for most kinds, a key; its reply echoes `op` and `phase`, so that a
 * reply of an earlier phase is never counted in a later one (S11). Every reply about a configuration carries its
 * `next`, read atomically with the rest.
 *
 * Slices of a decoded message are owned by the packet that it came in, except `payload`, which is counted by itself.
 */
#ifndef CORE_MESSAGE_H
#define CORE_MESSAGE_H

#include "core/base/buffer.h"
#include "core/base/digest.h"
#include "core/cluster/access.h"
#include "core/cluster/config.h"
#include "core/cluster/quorum.h"
#include "core/level.h"
#include "core/limits.h"
#include "core/register/lineage.h"
#include "core/register/tag.h"

/* Every connection begins in version 1. Version 2 has the same messages, and adds a line (net/wire/line.h) to packets.
 */
enum { PROTOCOL_VERSION = 1, PROTOCOL_VERSION_LINES = 2 };

/** The numbers are those on the wire. Each kind has a row in message_row(), at the end of this file. */
enum message_kind {
    MESSAGE_HELLO = 1,     /* the host's id, optionally with the cluster map; also used as a ping */
    MESSAGE_GET_TAG = 2,   /* the largest tag */
    MESSAGE_GET_DATA = 3,  /* the list of tags, optionally with one fragment. FETCH is one with WANT_TAG */
    MESSAGE_PUT_DATA = 4,  /* store this fragment */
    MESSAGE_CONFIRM = 5,   /* an operation of this tag has completed; no reply */
    MESSAGE_LIST_KEYS = 6, /* one page of keys, in the order of core/register/key.h */
    MESSAGE_STATUS = 7,    /* the host's counters */
    /* Messages about configurations (reconfig/). */
    MESSAGE_READ_CONFIG = 8,  /* `next`, without any register [read-config] */
    MESSAGE_WRITE_CONFIG = 9, /* record `descriptor` as the pending successor of `config` [put-config] */
    MESSAGE_PREPARE = 10,     /* Paxos for the successor of `config`: promise this ballot */
    MESSAGE_ACCEPT = 11,      /* accept `descriptor` under this ballot; that of `config` itself is the empty vote */
    MESSAGE_JOIN = 12,        /* become a member of `config`, encoded in `descriptor` */
    MESSAGE_FINALIZE = 13,    /* `config`, encoded in `descriptor`, is finalized */
    MESSAGE_HINT = 14,        /* the latest finalized configuration of the shard, in `next`; `config` is ignored */
    MESSAGE_ADOPT = 15,       /* copy the host's own fragment of this entry from the predecessor of `config` */
    MESSAGE_TRANSFER =
        16, /* move parts of the shard into `config`, and report progress; payload: core/cluster/rescue.h */
    MESSAGE_REGISTER = 17, /* record a member's incarnation, before that member serves `config` */
    /* Only in decided configurations. */
    MESSAGE_CLAIM = 18, /* promise to refuse smaller tags; the reply is that of a GET_DATA without a fragment */
    /* Only on sealed connections. */
    MESSAGE_SETTLE = 19, /* do a step that the sender's role forbids, or a read that it is too slow for */
    MESSAGE_ALLOW = 20,  /* read the allow-list, and merge the payload into it, if there is one */
    /* Upkeep and recovery. */
    MESSAGE_SCRUB = 21,         /* begin to check and repair the host's fragments now */
    MESSAGE_READ_HISTORY = 22,  /* earlier configurations of the shard, in the reply's payload */
    MESSAGE_WRITE_HISTORY = 23, /* keep the earlier configurations in the payload */
    MESSAGE_RESCUE = 24,    /* a roll call, like READ_CONFIG; the host stops waiting for the members that are gone */
    MESSAGE_LIST_LOST = 25, /* the lost registers that this worker cannot move into `config`; replied like LIST_KEYS */
    /* Both ignore `shard` and `config`. */
    MESSAGE_READ_MAP = 26,  /* the host's copy of the map, in the reply's payload, if it is later than `map_serial` */
    MESSAGE_WRITE_MAP = 27, /* store the map in the payload; OK: the host's copy is this map or a later one */
    /* It ignores `config`. */
    MESSAGE_WATCH = 28, /* what has changed since a cursor, in the reply's payload (core/register/watch_page.h) */
    /* As the two for the map, with the cluster's settings (core/cluster/cluster_settings.h). */
    MESSAGE_READ_SETTINGS = 29,
    MESSAGE_WRITE_SETTINGS = 30, /* its digest is in `write_map` */
    /* Only in decided configurations. It has a number of its own, because a host of 0.3.0 would skip a new field. */
    MESSAGE_DIRECT_PUT = 31, /* a PUT_DATA without a claim: store it only if nothing has followed `put_data.base` */
    /* Never on the wire: notes, which a host's background work hands to its own writer. They have no reply. */
    MESSAGE_JOIN_LATE = 246,   /* another member serves `config`, encoded in `descriptor`, which names this host */
    MESSAGE_HAND_BACK = 247,   /* a tag is complete, and these members no longer need their handoffs */
    MESSAGE_RELEASE = 248,     /* a quorum serves `config`, so the kept data of its predecessors may be deleted */
    MESSAGE_HOLDS_PUT = 249,   /* the object pools of a restored directory have been put on hold */
    MESSAGE_TIMER_ENDED = 250, /* delete the timer whose id is in `key` */
    MESSAGE_MARK = 251,        /* record that a fragment is damaged, or that this no longer matters */
    MESSAGE_MEND = 252,        /* store a fragment that was rebuilt from the other members */
    MESSAGE_SCRUBBED = 253,    /* the payload is the scrub's progress */
    MESSAGE_REGISTERED = 254,
    MESSAGE_TRANSFERRED = 255,
};
enum { MESSAGE_KIND_MAX = 255 };

/** Flags of an entry in a register's list. */
enum entry_flag {
    ENTRY_TOMBSTONE = 1 << 0, /* the write was a delete: no value, no fragment */
    ENTRY_DAMAGED = 1 << 1,   /* the host has the tag, but its fragment is lost or corrupt */
};
enum { ENTRY_FLAGS_ALL = ENTRY_TOMBSTONE | ENTRY_DAMAGED };

/** The metadata of one written value, stored with each of its fragments. */
struct entry {
    struct tag tag;
    uint64_t value_digest;      /* XXH3-64 of the whole value */
    uint32_t value_bytes;       /* of the whole value */
    uint32_t fragment_checksum; /* CRC32C of this host's fragment */
    uint32_t flags;
    struct slice lineage; /* borrowed from a packet, or lent by the store; empty in plain configurations */
    uint64_t ttl_left_ms; /* of the TTL in its attributes, as far as the sender knows: at least 1. 0: all of it */
};

struct get_tag {
    uint32_t fragment_bytes; /* size of the fragment that the client will put; the host checks for room */
};

/** Which fragment a GET_DATA asks for. */
enum want {
    WANT_TAGS = 0,   /* none */
    WANT_NEWEST = 1, /* of the newest entry */
    WANT_TAG = 2,    /* of that tag, if it is still there */
};

struct get_data {
    enum want want;
    struct tag tag;        /* WANT_TAG only */
    struct voters handoff; /* WANT_TAG only: one position whose handoff is wanted; empty: the member's own fragment */
    /* Only in decided configurations. Hosts of 0.3.0 ignore both. */
    bool is_brief;      /* of each lineage, the version and the attributes suffice */
    bool awaits_intent; /* while the newest entry is an intent, keep the request for up to INTENT_WAIT_MS */
};
enum { INTENT_WAIT_MS = 20 };

/** Why handoffs are sent. This decides what a full host does with them. The numbers are those on the wire. */
enum handoff_cause {
    HANDOFF_OF_WRITE = 0,      /* they may exceed the quota. Without room on the disk, they are refused */
    HANDOFF_OF_WRITE_BACK = 1, /* the same, but without that room, they are stored hollow */
    HANDOFF_OF_MOVE = 2,       /* beyond the quota, they are stored hollow */
};

/** The handoffs in a PUT_DATA (core/cluster/handoffs.h). The other fields count only if there are positions. */
struct put_handoffs {
    struct voters positions;
    uint32_t checksum; /* handoffs_checksum() of their fragments */
    enum handoff_cause cause;
    bool lacks_own; /* the member lists the entry already, so its own fragment is left out */
};

/** The payload is the member's own fragment, and then the handoffs in the order of their positions. */
struct put_data {
    struct entry entry;
    struct tag dead_min;   /* the claim has shown that tags from this to below the entry's never complete; zero: none */
    bool replaces_corrupt; /* if the member's record of the register is corrupt, begin a new one */
    struct put_handoffs handoffs;
    struct tag base; /* DIRECT_PUT, which has only this and `entry`: a complete tag; zero: the register was empty */
};
/* A host offers direct puts only while it has room for many values of this size. */
enum { DIRECT_VALUE_BYTES_MAX = 16 << 10 };

/* A write that puts an intent reserves so many counts of `w` above its own, for its follow-up puts. */
enum { FOLLOW_UP_COUNT = 2 };
/* Ballots rise in these steps. The rest of z tells rivals how long to wait for the put (client/engine/decide.c). */
enum { BALLOT_STEP_Z = 10 };

/** The claim is granted if the reply shows `ballot` as promised; or, if it is open, a larger ballot with its `w`. */
struct claim {
    struct tag ballot;
    struct tag newest_max; /* promise only if no listed tag is larger: a stale writer must not hinder the others */
    uint32_t needed_bytes; /* room that the put will need; 0: do not check */
    bool is_open;          /* the host may choose a larger z */
};

/* A hold ends this long after its last request, or after the first claim that it has denied, at the latest. */
enum { HOLD_MS_MAX = 2000 };
/* A pause ends this long after its first request at the latest. */
enum { PAUSE_MS_MAX = 500 };

/** See docs/internals/protocol.md, "Holds". */
struct key_hold {
    uint64_t id;          /* of the sender's call; 0: it uses no holds */
    uint32_t age_ms;      /* GET_DATA: of that call */
    uint32_t time_ms;     /* GET_DATA: hold the key this long; WATCH: pause all its keys. 0: release them */
    bool has_others;      /* GET_DATA: the call may have holds on other keys, or at other members */
    bool passes;          /* CLAIM, DIRECT_PUT: another call's hold does not deny it, */
    bool waits_for_pause; /* but an export's pause does */
};

struct confirm {
    struct tag tag;
};

struct list_keys {
    struct slice prefix;
    struct slice after; /* list keys that sort after this one; empty: from the start */
    uint32_t key_count_max;
    bool wants_sizes;  /* of the values */
    uint32_t parts;    /* one bit for each part whose keys are wanted; 0: all. The page may have other keys, too */
    bool wants_values; /* with `parts`: the fragments of values up to LISTED_VALUE_BYTES_MAX */
    /* Only in an object pool. With a delimiter, a page leaves each directory after its first visible entry. */
    bool wants_summaries;
    struct slice delimiter;
};

/** Round, then proposer; lexicographic. All zero: none. */
struct ballot {
    uint64_t round;
    uint64_t proposer;
};

struct prepare {
    struct ballot ballot;
};

struct accept {
    struct ballot ballot;
};

/** See docs/internals/protocol.md, "A finalization names the run". */
struct finalize {
    bool names_run; /* false in notes, for a shard's first configuration, and from releases before 0.3.0 */
    uint64_t run;   /* of the receiver, as it was before the sender asked the workers; 0: not known */
};

struct adopt {
    struct entry entry; /* fragment_checksum is ignored */
};

/*
 * The registers of a shard are moved in parts, by the hash of the key: key_part(). (JSON and printed texts call them
 * slices.) A worker is a member of the new configuration; it goes on by itself until the parts that it was given are
 * moved, also after a restart.
 */
struct transfer {
    uint32_t parts; /* one bit for each part to add to this host's assignment */
    bool sets_pace; /* whether the following fields apply */
    bool is_paused;
    uint64_t bytes_per_s; /* at most, for each worker; 0: no limit */
};

/** A worker's progress, both in replies and on its disk. */
struct transfer_progress {
    uint32_t parts_given;
    uint32_t parts_moved;    /* finished parts: all their registers are in the new configuration */
    uint64_t register_count; /* moved by this host */
    uint64_t bytes;          /* fragment bytes sent or received for these moves */
    bool is_paused;
    uint64_t bytes_per_s;
    uint32_t stuck_count; /* registers whose last move failed: the value is lost, or hosts have no room */
    bool is_restored;     /* only in a reply: the host's data of this configuration comes from an accepted copy */
};

/** A worker's report to its own host: up to which key it has moved some parts, and how many moves failed. */
struct transferred {
    struct slice after;      /* the last key; empty: to the end */
    uint32_t parts;          /* the parts being moved; 0: the position has not changed */
    uint32_t stuck_count;    /* as above */
    uint64_t register_count; /* since the last report */
    uint64_t bytes;
};

struct registration {
    struct host_id host;
    uint64_t incarnation;
};

/** The numbers are those on the wire. */
enum settle_goal {
    SETTLE_SUCCESSOR = 0, /* make a deciding quorum store the successor of a configuration; there is no key */
    SETTLE_TAG = 1,       /* read the register, for a stat */
    SETTLE_VALUE = 2,     /* the same for a get */
};

struct settle {
    enum settle_goal goal;
    uint32_t config_index; /* SUCCESSOR: of that configuration */
    struct tag tag;        /* TAG, VALUE: what the sender has found, as applications see it, */
    uint32_t value_bytes;  /* and its size */
    bool has_no_holds;     /* never on the wire: the sender's key is denied holds */
};

/** An overrun read has found nothing. It names TAG_ABOVE_ALL, so the worker replies with its own result. */
static inline bool settle_has_no_tag(const struct settle *settle)
{
    return tag_equal(settle->tag, TAG_ABOVE_ALL);
}

/** The payload is empty, or an encoded list of changes (core/cluster/allow.h). */
struct allow {
    uint8_t known[DIGEST_BYTES]; /* of the list that the sender has; zeroes: none */
};

struct scrub {
    bool reads_fragments; /* false: only compare the registers with the other members, and repair what is known */
};

/** One mark stands for the entry's own fragment and its handoffs. */
struct mark {
    struct tag tag;
    bool is_damaged;
};

struct hand_back {
    struct tag tag;
    struct voters members; /* they list the tag */
};

/** The payload is the fragment, and the entry has its checksum. */
struct mend {
    struct entry entry;
    struct voters handoff; /* one position: the fragment is that handoff; empty: it is the member's own */
    bool is_complete;      /* an operation with this tag has completed */
};

struct roll_call {
    uint32_t gone;   /* one bit for each member */
    bool is_forced;  /* the survivors take the place of a majority */
    uint32_t fenced; /* the gone members that they fence */
};

struct read_history {
    uint32_t index_max; /* of the latest configuration that is wanted */
};

struct write_map {
    uint8_t digest[DIGEST_BYTES]; /* of the payload */
};

enum { WATCH_CURSOR_BYTES_MAX = 32 + AREG_KEY_BYTES_MAX, WATCH_HOLD_MS = 5000 };

/** A host that has nothing to report holds the request for up to WATCH_HOLD_MS, unless the cursor is empty. */
struct watch_request {
    uint32_t shard_count; /* the watched shards begin at `shard`, and belong to one pool */
    struct slice prefix;
    bool is_exact;       /* only the key that equals the prefix */
    struct slice cursor; /* of this host's last reply, and opaque; empty: begin */
    bool is_prompt;      /* do not hold it */
    /*
     * For a consistent export: hints show each entry's version, so also locks. And the reply covers every commit that
     * a reader may have seen before the request came.
     */
    bool shows_versions;
};

struct request {
    enum message_kind kind;
    uint64_t op;
    uint32_t phase;
    uint32_t shard;
    struct config_id config;
    struct slice key; /* of kinds with TRAIT_KEY; SETTLE of a register */
    struct slice
        descriptor;        /* WRITE_CONFIG, ACCEPT, JOIN, FINALIZE; TRANSFER: of the configuration before; else empty */
    bool may_exceed_quota; /* GET_TAG, CLAIM, puts: the write needs only room on the disk */
    uint32_t due_ms;       /* CLAIM, puts: the time until its deadline, at least 1; 0: it has none, or is past it */
    struct key_hold hold;  /* GET_DATA, CLAIM, DIRECT_PUT; WATCH with `shows_versions` */
    /* HELLO, JOIN, PREPARE, ACCEPT, READ_MAP. */
    bool knows_maps;     /* false from releases before 0.2.0; then `map_serial` does not travel, except in READ_MAP */
    uint64_t map_serial; /* of the sender's map; 0: it has none */
    union {
        struct {
            bool wants_cluster;
            struct slice
                numbers; /* from a host: the commit numbers that it knows (server/replica/numbers.h); else empty */
            /* From a host, with `knows_maps`: its bounds (server/replica/ceilings.c). */
            struct slice bounds;
        } hello;
        struct get_tag get_tag;
        struct get_data get_data;
        struct put_data put_data;
        struct claim claim;
        struct confirm confirm;
        struct list_keys list_keys;
        struct prepare prepare;
        struct accept accept;
        struct finalize finalize;
        struct adopt adopt;
        struct transfer transfer;
        struct transferred transferred;
        struct registration registration;
        struct settle settle;
        struct allow allow;
        struct scrub scrub;
        struct mark mark;
        struct mend mend;
        struct hand_back hand_back;
        struct read_history read_history;
        struct roll_call roll_call;
        struct write_map write_map;
        struct watch_request watch;
    };
    struct slice payload;
};

/** The numbers are those on the wire. Only OK counts as a vote. */
enum reply_status {
    REPLY_OK = 0,
    REPLY_UNKNOWN_CONFIG = 1, /* the host is not a member of it; `next` may be a finalized configuration */
    REPLY_RETIRED = 2,        /* `next` is a later, finalized configuration; go there */
    REPLY_BUSY = 3,           /* queues are full: nothing was done, ask again later */
    REPLY_FULL = 4,           /* no room: nothing was stored */
    REPLY_DENIED = 5,
    REPLY_INVALID = 6,     /* a request that no correct client sends */
    REPLY_VERSION = 7,     /* the host speaks the versions in `hello` only */
    REPLY_OVERTAKEN = 8,   /* puts: a larger tag is promised, or the decided configuration has a successor */
    REPLY_UNSUPPORTED = 9, /* the host's release does not know this kind of request: nothing was done */
    /* Releases before 0.2.0 drop an unknown status. So these travel as INVALID, with further fields. */
    REPLY_CORRUPT = 10, /* the host's record of the register is corrupt */
    REPLY_OLD_MAP = 11, /* JOIN, PREPARE, ACCEPT: the host has seen the later map `map_serial`; nothing was done */
    REPLY_DELETED = 12, /* the shard's pool was deleted: nothing was done */
    /* This one travels as BUSY, so that releases before 0.3.0 ask again soon. */
    REPLY_HELD = 13, /* GET_DATA, CLAIM, DIRECT_PUT: it is another call's turn on the key; nothing was done */
};
enum { REPLY_STATUS_MAX = REPLY_HELD };

/** Whether a host may vote (server/replica/fence.h). The numbers are those on the wire, where 4 is taken. */
enum fence_state {
    FENCE_NONE = 0,
    FENCE_WAITING = 1,   /* it starts, and waits for the other members */
    FENCE_WENT_BACK = 2, /* its data directory lacks commits that other members know of */
    FENCE_DAMAGED = 3,   /* the index of its store is damaged */
};

struct hello_reply {
    struct host_id host;
    uint64_t incarnation;
    uint32_t version_min;
    uint32_t version_max;
    struct slice numbers;   /* the same as in the request, if that has some */
    bool is_outvoted;       /* most of the host's peers have another cluster map; 0.2.0 sends it only with FENCE_NONE */
    uint64_t map_serial;    /* the largest serial number that the host has stored */
    uint64_t copy_serial;   /* of its copy of the map; 0: it has none */
    uint8_t moving_percent; /* see copies_moving_percent() */
    uint64_t settings_serial; /* of its copy of the cluster's settings, or 0 */
    uint32_t level;           /* see core/level.h */
    /* Only earlier clients read these two. Without the first, the fields from `map_serial` on do not travel. */
    bool knows_maps;
    bool knows_watch;
    bool is_too_old; /* never on the wire: a driver has made this REPLY_VERSION for such a host (core/level.h) */
    /* The payload is the cluster map (core/cluster/cluster.h), if it was wanted. */
};

struct tag_reply {
    struct tag newest; /* the largest of all listed tags and `trimmed` */
    bool is_full;      /* a put-data of the fragment that was asked about would be answered FULL at present */
};

struct data_reply {
    struct tag trimmed;   /* the largest tag whose entry was dropped */
    struct tag confirmed; /* the largest tag of an operation that is known to have completed here */
    struct tag promised;  /* decided configurations: smaller tags are refused; else zero */
    uint32_t entry_count; /* ascending by tag */
    struct entry entries[ENTRY_COUNT_MAX];
    bool has_fragment;
    struct tag fragment_tag; /* of the payload */
    /* Only for codes with handoffs. */
    bool has_handoffs;                       /* otherwise `handoffs` is not set */
    struct voters handoffs[ENTRY_COUNT_MAX]; /* of each entry, hollow or not */
    struct voters handoff;                   /* as in the request. The payload, if there is one, is this fragment */
    uint32_t handoff_checksum;               /* of that payload */
};

struct keys_reply {
    bool has_more;
    bool has_gap; /* LIST_KEYS: the page lacks a key, because that part of a corrupt record is unreadable */
    /* The payload is the page (core/register/key_page.h). */
};

/** PREPARE and ACCEPT. A member that has a successor shows it in `next`, which is then the decision. */
struct consensus_reply {
    bool is_granted;
    struct ballot promised;
    struct ballot accepted;  /* PREPARE: of the member's last vote; zero: it has not voted */
    struct slice descriptor; /* PREPARE: the configuration accepted under that ballot; empty: the empty vote */
    bool can_vote_empty;     /* PREPARE: set in each promise. Only earlier proposers read it */
};

struct adopt_reply {
    bool is_adopted;        /* false: the fragment must be sent */
    struct voters handoffs; /* those that the member has kept; none from releases before 0.4.0 */
};

/** The numbers are those on the wire. */
enum settle_result {
    SETTLED_NOTHING = 0, /* the host has found no successor, or could not read the register */
    SETTLED_SAME = 1,    /* the sender may use the successor or the value that it has found */
    SETTLED_OTHER = 2,   /* the register has another value; for SETTLE_VALUE, it is the payload */
    SETTLED_ABSENT = 3,  /* the register has no value */
};

struct settle_reply {
    enum settle_result result;
    struct tag tag;       /* OTHER, ABSENT */
    uint32_t value_bytes; /* OTHER */
    uint64_t ttl_left_ms; /* OTHER; 0: the key has no TTL */
};

/** The payload is the list on the host's disk, unless that is the known one. Changes show in it a moment later. */
struct allow_reply {
    bool is_fresh; /* the host has just compared its list with a majority; otherwise it ignores changes */
};

/** The payload has the hints (core/register/watch_page.h). */
struct watch_reply {
    struct slice cursor; /* for the next request */
    bool is_restarted;   /* the request's cursor was empty, unknown or overrun: the host lists everything again */
    bool has_more;       /* the host has not reported everything yet */
    bool is_crowded;     /* the host holds too many requests: ask again in a second */
    bool shows_versions; /* as the request asks. Only clients of 0.3.0 read it */
};

/** READ_CONFIG. */
struct config_reply {
    bool is_restored;                        /* the host's data of this configuration comes from an accepted copy */
    uint8_t incarnation_count;               /* 0, or one for each member if the configuration names none */
    uint64_t incarnations[MEMBER_COUNT_MAX]; /* as the members have registered with this host; 0: one has not */
};

struct reply {
    enum message_kind kind; /* of the request */
    uint64_t op;
    uint32_t phase;
    enum reply_status status;
    enum fence_state fence; /* of the host: in a HELLO, and as the cause of a BUSY or an UNKNOWN_CONFIG */
    struct link next;
    uint64_t ceiling_z;  /* LIST_KEYS, RESCUE: a crash may lift all tags to this. Clients before 0.3.0 skip it */
    bool needs_no_flush; /* never on the wire: the request has stored nothing that a crash must leave */
    bool offers_direct;  /* GET_DATA, puts: the host takes a DIRECT_PUT, and has room for it */
    bool is_brief;       /* never on the wire: the lineages of a GET_DATA are shortened when they are encoded */
    bool is_crowded;     /* PUT_DATA: handoffs take much of the host's remaining room. Clients before 0.4.0 skip it */
    uint32_t late_slot;  /* never on the wire: the slot that a JOIN_LATE has taken, or 0 */
    union {
        struct hello_reply hello;
        struct tag_reply tag;
        struct data_reply data;
        struct keys_reply keys;
        struct consensus_reply consensus;
        struct adopt_reply adopt;
        struct transfer_progress transfer;
        struct settle_reply settle;
        struct allow_reply allow;
        struct watch_reply watch;
        struct config_reply config;
        struct voters handoffs; /* PUT_DATA: all that the member has of this tag, or HANDOFFS_ALL */
        uint64_t map_serial;    /* REPLY_OLD_MAP */
        uint64_t run;           /* of the host. JOIN; FINALIZE: 0 if it is recorded; else it must name this */
        enum denial denial; /* REPLY_DENIED; DENIAL_NONE: REGISTER names another incarnation than the recorded one */
    };
    struct slice payload; /* STATUS: a JSON object */
};

/* ---------------------------------------------------------------- the table of kinds */

/** Sets of roles, with one bit for each. */
enum senders {
    SENDERS_NOBODY = 0, /* a note */
    SENDERS_KEYED_ADMINS = 1 << ROLE_HOST | 1 << ROLE_ADMIN,
    SENDERS_HOSTS = 1 << ROLE_HOST | 1 << ROLE_OPEN,
    SENDERS_ADMINS = SENDERS_HOSTS | 1 << ROLE_ADMIN,
    SENDERS_WRITERS = SENDERS_ADMINS | 1 << ROLE_WRITE,
    SENDERS_READERS = SENDERS_WRITERS | 1 << ROLE_READ,
};

/** The thread of a host that answers. */
enum message_thread {
    THREAD_NETWORK, /* at once, from committed state: replica_read(), or a handler in server/daemon/service.c */
    THREAD_WRITER,  /* after a commit: replica_write() */
    THREAD_TASKS,   /* after asking other hosts: the task with this `request_kind` (server/tasks/task.h) */
};

/** When a host takes a request (server/replica/fence.h). */
enum admission {
    ADMIT_JUDGED,       /* only after the other members have judged its data directory */
    ADMIT_NO_VOTE,      /* also while it starts, once it has waited for those members in vain */
    ADMIT_IF_SUCCESSOR, /* the same, if it has stored the configuration's successor */
    ADMIT_STARTING,     /* also while it starts: hosts need these to find each other, and to trust each other's keys */
    ADMIT_ALWAYS,       /* also when it is fenced */
};

enum message_trait {
    TRAIT_KEY = 1 << 0, /* every message of this kind concerns one register */
    TRAIT_NO_REPLY = 1 << 1,
    TRAIT_EARLY = 1 << 2, /* answered before the host's allow-list is confirmed: to compare lists, and to find hosts */
};

struct message_row {
    const char *name; /* NULL: this release does not know the kind */
    enum senders senders;
    enum message_thread thread;
    enum admission admission;
    const char *since; /* the first release that knows it */
    unsigned traits;
};

/**
 * This is a switch without a default, so that the compiler refuses a kind without a row. A kind with fields of its own
 * also needs their format in net/wire/request.c or net/wire/reply.c.
 *
 * Readers may not send GET_TAG, so that their writes fail before the outcome could become unknown. A false CONFIRM
 * makes hosts drop values. WRITE_CONFIG is for admins, because a host cannot tell whether the successor was decided.
 */
static inline struct message_row message_row(enum message_kind kind)
{
    // clang-format off
#define ROW(name, senders, thread, admission, since, traits)                                                           \
    (struct message_row){name, SENDERS_##senders, THREAD_##thread, ADMIT_##admission, since, traits}
    switch (kind) {
    case MESSAGE_HELLO:         return ROW("hello", READERS, NETWORK, ALWAYS, "0.0.1", TRAIT_EARLY);
    case MESSAGE_GET_TAG:       return ROW("get-tag", WRITERS, NETWORK, JUDGED, "0.0.1", TRAIT_KEY);
    case MESSAGE_GET_DATA:      return ROW("get-data", READERS, NETWORK, JUDGED, "0.0.1", TRAIT_KEY);
    case MESSAGE_PUT_DATA:      return ROW("put-data", WRITERS, WRITER, JUDGED, "0.0.1", TRAIT_KEY);
    case MESSAGE_CONFIRM:       return ROW("confirm", WRITERS, WRITER, JUDGED, "0.0.1", TRAIT_KEY | TRAIT_NO_REPLY);
    case MESSAGE_LIST_KEYS:     return ROW("list-keys", READERS, NETWORK, JUDGED, "0.0.1", 0);
    case MESSAGE_STATUS:        return ROW("status", READERS, NETWORK, ALWAYS, "0.0.1", TRAIT_EARLY);
    case MESSAGE_READ_CONFIG:   return ROW("read-config", READERS, NETWORK, IF_SUCCESSOR, "0.0.1", TRAIT_EARLY);
    case MESSAGE_WRITE_CONFIG:  return ROW("write-config", ADMINS, WRITER, IF_SUCCESSOR, "0.0.1", 0);
    case MESSAGE_PREPARE:       return ROW("prepare", ADMINS, WRITER, JUDGED, "0.0.1", 0);
    case MESSAGE_ACCEPT:        return ROW("accept", ADMINS, WRITER, JUDGED, "0.0.1", 0);
    case MESSAGE_JOIN:          return ROW("join", ADMINS, WRITER, NO_VOTE, "0.0.1", 0);
    case MESSAGE_FINALIZE:      return ROW("finalize", ADMINS, WRITER, NO_VOTE, "0.0.1", 0);
    case MESSAGE_HINT:          return ROW("hint", READERS, NETWORK, ALWAYS, "0.0.1", TRAIT_EARLY);
    case MESSAGE_ADOPT:         return ROW("adopt", HOSTS, WRITER, JUDGED, "0.0.1", TRAIT_KEY);
    case MESSAGE_TRANSFER:      return ROW("transfer", ADMINS, WRITER, JUDGED, "0.0.1", 0);
    case MESSAGE_REGISTER:      return ROW("register", HOSTS, WRITER, JUDGED, "0.0.1", 0);
    case MESSAGE_CLAIM:         return ROW("claim", WRITERS, WRITER, JUDGED, "0.1.0", TRAIT_KEY);
    case MESSAGE_SETTLE:        return ROW("settle", READERS, TASKS, JUDGED, "0.1.0", 0);
    case MESSAGE_ALLOW:         return ROW("allow", KEYED_ADMINS, NETWORK, STARTING, "0.1.0", TRAIT_EARLY);
    case MESSAGE_SCRUB:         return ROW("scrub", ADMINS, NETWORK, JUDGED, "0.1.0", 0);
    case MESSAGE_READ_HISTORY:  return ROW("read-history", READERS, NETWORK, JUDGED, "0.1.0", 0);
    case MESSAGE_WRITE_HISTORY: return ROW("write-history", ADMINS, WRITER, JUDGED, "0.1.0", 0);
    case MESSAGE_RESCUE:        return ROW("rescue", ADMINS, NETWORK, NO_VOTE, "0.2.0", TRAIT_EARLY);
    case MESSAGE_LIST_LOST:     return ROW("list-lost", ADMINS, TASKS, JUDGED, "0.2.0", 0);
    case MESSAGE_READ_MAP:      return ROW("read-map", READERS, NETWORK, ALWAYS, "0.2.0", TRAIT_EARLY);
    case MESSAGE_WRITE_MAP:     return ROW("write-map", ADMINS, WRITER, NO_VOTE, "0.2.0", 0);
    case MESSAGE_WATCH:         return ROW("watch", READERS, NETWORK, JUDGED, "0.2.0", 0);
    case MESSAGE_READ_SETTINGS: return ROW("read-settings", READERS, NETWORK, NO_VOTE, "0.4.0", 0);
    case MESSAGE_WRITE_SETTINGS: return ROW("write-settings", ADMINS, WRITER, NO_VOTE, "0.4.0", 0);
    case MESSAGE_DIRECT_PUT:    return ROW("direct-put", WRITERS, WRITER, JUDGED, "0.4.0", TRAIT_KEY);
    case MESSAGE_JOIN_LATE:     return ROW("join-late", NOBODY, WRITER, JUDGED, "0.4.0", TRAIT_NO_REPLY);
    case MESSAGE_HAND_BACK:     return ROW("hand-back", NOBODY, WRITER, JUDGED, "0.3.0", TRAIT_KEY | TRAIT_NO_REPLY);
    case MESSAGE_RELEASE:       return ROW("release", NOBODY, WRITER, JUDGED, "0.3.0", TRAIT_NO_REPLY);
    case MESSAGE_HOLDS_PUT:     return ROW("holds-put", NOBODY, WRITER, JUDGED, "0.2.0", TRAIT_NO_REPLY);
    case MESSAGE_TIMER_ENDED:   return ROW("timer-ended", NOBODY, WRITER, JUDGED, "0.2.0", TRAIT_NO_REPLY);
    case MESSAGE_MARK:          return ROW("mark", NOBODY, WRITER, JUDGED, "0.1.0", TRAIT_KEY | TRAIT_NO_REPLY);
    case MESSAGE_MEND:          return ROW("mend", NOBODY, WRITER, JUDGED, "0.1.0", TRAIT_KEY | TRAIT_NO_REPLY);
    case MESSAGE_SCRUBBED:      return ROW("scrubbed", NOBODY, WRITER, JUDGED, "0.1.0", TRAIT_NO_REPLY);
    case MESSAGE_REGISTERED:    return ROW("registered", NOBODY, WRITER, JUDGED, "0.0.1", TRAIT_NO_REPLY);
    case MESSAGE_TRANSFERRED:   return ROW("transferred", NOBODY, WRITER, JUDGED, "0.0.1", TRAIT_NO_REPLY);
    }
#undef ROW
    // clang-format on
    return (struct message_row){.thread = THREAD_WRITER};
}

/** Whether a host may answer from committed state, without the writer. */
static inline bool message_is_read_only(enum message_kind kind)
{
    return message_row(kind).thread == THREAD_NETWORK;
}

/** Whether the request's body is `put_data`. */
static inline bool message_is_put(enum message_kind kind)
{
    return kind == MESSAGE_PUT_DATA || kind == MESSAGE_DIRECT_PUT;
}

static inline bool message_is_note(enum message_kind kind)
{
    return message_row(kind).name && message_row(kind).senders == SENDERS_NOBODY;
}

static inline bool message_has_key(enum message_kind kind)
{
    return message_row(kind).traits & TRAIT_KEY;
}

static inline bool message_has_reply(enum message_kind kind)
{
    return !(message_row(kind).traits & TRAIT_NO_REPLY);
}

/** Whether this release, or a later one, may use the number for a kind on the wire. */
static inline bool message_may_travel(uint64_t number)
{
    return number >= 1 && number <= MESSAGE_KIND_MAX && !message_is_note((enum message_kind)number);
}

/** A reply to `request` without a body. */
static inline struct reply reply_for(const struct request *request, enum reply_status status)
{
    return (struct reply){.kind = request->kind, .op = request->op, .phase = request->phase, .status = status};
}

/** What every HELLO of this release has. */
static inline struct hello_reply hello_of(struct host_id host, uint64_t incarnation)
{
    return (struct hello_reply){.host = host,
                                .incarnation = incarnation,
                                .version_min = PROTOCOL_VERSION,
                                .version_max = PROTOCOL_VERSION,
                                .level = LEVEL_OWN,
                                .knows_maps = true,
                                .knows_watch = true};
}

static inline bool request_has_key(const struct request *request)
{
    return request->kind == MESSAGE_SETTLE ? request->settle.goal != SETTLE_SUCCESSOR : message_has_key(request->kind);
}

#endif
