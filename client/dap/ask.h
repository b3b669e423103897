/*
 * The asking half of the data-access primitives (DAPs). An "ask" is one primitive (get-tag, get-data, put-data) running
 * in one configuration, as a pure state machine. The client engine sends its requests, passes it replies and the time,
 * and checks its state.
 *
 * Start an ask with one of ask_begin_*(). Then, while `state` is ASK_WAITING:
 *   - for each member in `due`, ask_request() fills in the request to send;
 *   - ask_receive() handles a reply;
 *   - ask_tick() handles the time, at `wake_ns` or later.
 * Only REPLY_OK replies of this phase count as votes, once per member (S11).
 */
#ifndef CLIENT_DAP_ASK_H
#define CLIENT_DAP_ASK_H

#include "codec/codec.h"
#include "core/base/random.h"
#include "core/cluster/handoffs.h"
#include "core/cluster/quorum.h"
#include "core/message.h"

enum ask_kind {
    ASK_GET_TAG,
    ASK_GET_DATA,
    ASK_PUT_DATA,
    ASK_LIST_KEYS,
    ASK_SETTLE,
    /* Questions about configurations, implemented in client/dap/config.c. */
    ASK_READ_CONFIG,
    ASK_WRITE_CONFIG,
    ASK_PREPARE,
    ASK_ACCEPT,
    ASK_JOIN,
    ASK_FINALIZE,
    ASK_GREET,
    ASK_TRANSFER,
    ASK_REGISTER,
    ASK_ROLL_CALL,
    ASK_READ_MAP,
    ASK_WRITE_MAP,
};

/*
 *            q replies, and the result is certain
 *   WAITING ------------------------------------------> DONE
 *      |     a result is no longer possible
 *      +---------------------------------------------> FAILED
 */
enum ask_state {
    ASK_WAITING,
    ASK_DONE,
    ASK_FAILED,
};

/*
 * An ask has no retransmission timer: the caller detects lost requests and calls ask_resend(). Only refused requests
 * are retried after a delay.
 */

/*
 * Retry delay after BUSY, plus jitter: a few batches of the host's writer. After FULL or UNKNOWN_CONFIG the delay
 * starts at twice this and doubles, because a new host usually registers within moments.
 */
#define ASK_BUSY_NS UINT64_C(20000000)
/* Retry delay after HELD, doubling. It has no jitter, so that all members are asked again together. */
#define ASK_HELD_NS_MIN UINT64_C(1000000)
#define ASK_HELD_NS_MAX UINT64_C(16000000)
/* Retry delay after any other refusal, or an invalid reply. */
#define ASK_REFUSED_NS UINT64_C(4000000000)
/* How long a worker waits for members beyond the quorum, so that they get their fragments, too. */
#define ASK_PATIENCE_NS UINT64_C(1000000000)
/* Backoff of an undecided get-data, doubling, with jitter. It starts at about the duration of one write. */
#define ASK_AGAIN_NS_MIN UINT64_C(1000000)
#define ASK_AGAIN_NS_MAX UINT64_C(100000000)
/* Before that, fragments that were asked for get this time for each byte, as on a link of 100 kB/s. */
#define ASK_SLOW_BYTE_NS UINT64_C(10000)

/** Whether a put makes its register larger. The client finds that out only if members are full. */
enum growth {
    GROWTH_IRRELEVANT, /* the operation is no put */
    GROWTH_UNKNOWN,
    GROWTH_SOME,
    GROWTH_NONE,
};

/** An encoded value, with some or all of its fragments. */
struct coded_value {
    struct entry entry;                       /* its fragment_checksum and lineage are not used */
    struct voters present;                    /* the fragments that are available */
    struct slice fragments[MEMBER_COUNT_MAX]; /* counted; of those in `present` only */
    struct voters summed;                     /* fragments whose checksums are known */
    uint32_t checksums[MEMBER_COUNT_MAX];     /* of those in `summed` only */
    struct lineage lineage;
};

/** `to` must be empty; `from` is empty afterwards. */
void coded_value_move(struct coded_value *to, struct coded_value *from);
/** Release the fragments of these members, as far as they are present. */
void coded_value_drop(struct coded_value *value, struct voters members);
void coded_value_fini(struct coded_value *value);
/** Release the pieces of a decoded value, and set their count to 0. */
void pieces_drop(struct slice *pieces, unsigned *count);

/** One tag that some member has listed in reply to a get-data. */
struct candidate {
    struct coded_value value;
    uint32_t checksums[MEMBER_COUNT_MAX]; /* of the fragments of the members in `listed` */
    struct voters listed;                 /* members that have listed it since all were asked */
    struct voters gone;                   /* of these, members that have dropped it since */
    struct voters damaged;                /* members whose stored fragment is damaged */
    struct voters bent;                   /* members whose fragment was damaged in transit, in this round */
    bool lacks_lineage;                   /* only brief replies have listed it */
    unsigned needed_count;                /* fragments needed: k, or k + 1 to identify a wrong one */
    struct handoffs handoffs;             /* of the members in `listed` */
    /* For each of `handoffs.positions`, the holders that have answered a request for that fragment. */
    struct voters spent[MEMBER_COUNT_MAX];
};

/** How many different fragments the members have listed, intact or not. */
static inline unsigned candidate_position_count(const struct candidate *candidate)
{
    return voters_count(voters_union(candidate->listed, candidate->handoffs.positions));
}

/** The handoffs of a put-data. */
struct handoff_plan {
    struct handoffs stored;
    struct voters chosen[MEMBER_COUNT_MAX]; /* for each position, the members that are to store its fragment */
    struct voters preferred; /* as holders; a worker sets the new members, since those that stay may be full */
    struct voters lagging;   /* members that are usually late; set by the engine, like `are_hosts_busy` */
    struct voters early;     /* those of them whose handoffs were in the first round */
    struct voters timely;    /* members that have acknowledged before they were late */
    uint64_t begun_ns;
    bool has_sent;
    bool are_hosts_busy; /* handoffs would only add load, since many members were late; or take the last room */
};

/** A put-data without a claim, until k members have taken it (direct_put.h). */
struct direct_put {
    bool is_on;
    struct tag base;
    struct voters declined; /* members that have refused it, for more than a moment */
    uint64_t declined_ns;   /* when the first one has */
};

/* The needed_count of a candidate whose fragments all match their checksums, but do not decode to the value. */
enum { CANDIDATE_IS_HOPELESS = MEMBER_COUNT_MAX + 1 };

/** What is known of one member in this ask. */
struct ask_member {
    uint64_t sent_ns;         /* when the last request was first sent; 0: not yet, or no reply will come */
    uint64_t posted_ns;       /* when the last request was sent or resent */
    uint64_t replied_ns;      /* when the last reply came */
    uint64_t retry_ns;        /* after a refusal: when to ask again; else UINT64_MAX */
    uint32_t sent_count;      /* requests so far */
    enum reply_status status; /* of the last reply */
    enum denial denial;       /* of the last reply, if that was REPLY_DENIED */
    bool is_held;             /* the last reply was REPLY_HELD, whose `status` is BUSY */
    bool is_awaited;          /* a request is unanswered */
    bool lacks_link;          /* the member lacks the successor in ask->link: send that first */
    struct get_data wanted;   /* GET_DATA: of the last request */
    struct tag trimmed;
    struct tag confirmed;
    uint64_t list_sum; /* GET_DATA: of the tags in its last reply, to notice a change; 0: none yet */
};

/*
 * Distinct tags that one get-data tracks: the full lists of eight members. Beyond that the smallest are dropped, and at
 * worst the members are asked again.
 */
enum { CANDIDATE_COUNT_MAX = 8 * ENTRY_COUNT_MAX };
/* An ask keeps its array of candidates for reuse if the array is no larger than this. */
enum { CANDIDATE_KEPT_MAX = 16 };

struct dap_ask;
struct config_question;

struct ask {
    const struct dap_ask *dap;
    enum ask_kind kind;
    enum ask_state state;
    enum areg_error error; /* FAILED */
    uint32_t phase;        /* given by the engine, echoed by the replies */
    uint64_t wake_ns;
    const struct config *config;  /* borrowed */
    struct codec *codec;          /* borrowed */
    struct random_source *random; /* borrowed */
    uint64_t hedge_ns;            /* a reply is late after this time, */
    uint64_t hedge_kib_ns;        /* plus this for each KiB of payload, */
    uint64_t hedge_ns_max;        /* but at most this, to leave time for asking another member */
    size_t awaited_bytes;         /* GET_DATA: of each fragment, if the caller knows that; else 0 */
    struct voters delivering;     /* awaited members whose link is busy with payloads; set by the engine */
    struct voters slow;           /* members that were slow recently: not preferred */
    struct voters absent;         /* members that have been silent for too long to be waited for */
    struct voters connected;      /* members to which requests can be sent */
    struct voters near;           /* members whose bytes cross no network: preferred */
    bool is_for_repair;           /* see struct ask_options for these five */
    struct tag preferred;
    bool is_impatient;
    bool is_forced;
    struct voters gone;
    bool asks_all;  /* ask all members at once, slow ones too, in random order */
    enum role role; /* readers send no PUT_DATA, and neither they nor writers send WRITE_CONFIG */

    struct voters due;        /* members to send a request to */
    struct voters spared;     /* members to ask only if the other replies do not suffice, */
    uint64_t spared_until_ns; /* or have not arrived by this time */
    struct voters replied;    /* members that answered OK */
    struct voters first;      /* the first quorum that replied; empty: none yet */
    struct voters full;       /* GET_TAG: members that would refuse a put */
    struct voters refused;    /* PUT_DATA: members that had no room for it, and have not been asked since */
    struct voters corrupt;    /* members whose record of the register is corrupt */
    struct voters outdated;   /* members that were last asked before one of those was found */
    struct voters emptied;    /* members that have shown no configuration since the last change of any list */
    bool is_excusing;         /* the replies are no quorum, but enough (excuse.h) */
    uint64_t excused_ns;      /* since when they are a quorum together with `corrupt`; 0: not yet */
    struct voters shown;      /* members that have shown a successor in a reply that was OK */
    struct slice next;        /* that successor, pending: canonical encoding, counted; empty: none was shown */
    struct slice later;       /* a later, finalized configuration that a member named: counted; empty: none */
    struct slice link;        /* borrowed; if not empty, only replies that show this successor are votes */
    uint64_t patience_ns;     /* once the quorum has answered, how long to wait for all others */
    struct ask_member members[MEMBER_COUNT_MAX];
    uint32_t round_count;
    uint32_t bent_round_count; /* GET_DATA: rounds in which a fragment was damaged in transit */
    bool was_overrun;          /* GET_DATA: in an earlier round, writers were faster than the fetches */
    bool has_new_trim;         /* GET_DATA: in this round, a member has dropped entries since its last reply */
    uint32_t overrun_count;    /* GET_DATA: rounds that have ended without a result, and with such a member */
    uint32_t same_round_count; /* GET_DATA: whole rounds since a member's list has last changed */
    uint32_t hedge_count;
    uint32_t retransmit_count;
    uint64_t ceiling_z; /* the largest in any reply */

    uint32_t fragment_bytes; /* GET_TAG: of the value that is to be put */
    enum growth growth;
    uint64_t full_ns; /* since when a put of unknown growth has waited for members with room; 0: not yet */

    /* GET_TAG: the result. GET_DATA: of the result's value. PUT_DATA: of the value to write. */
    struct tag tag;

    /* GET_DATA. */
    bool wants_value;
    struct voters donors; /* see struct ask_options */
    bool has_floor;       /* q members have answered since all were asked */
    struct tag floor;     /* T0, so far: any tag >= it that decodes may be returned */
    uint64_t quorum_ns;   /* when the first q had answered; also PUT_DATA; 0: not yet */
    uint64_t decoded_ns;  /* when the value was decoded; 0: not yet */
    uint64_t late_ns;     /* `quorum_ns` of the first round that waited for late fragments; 0: none yet */
    uint64_t again_ns;    /* when to ask all again, or to give up a SETTLE; UINT64_MAX: not planned */
    unsigned candidate_count;
    unsigned candidate_room;
    struct candidate *candidates; /* ascending by tag; kept for reuse */
    struct tag forgotten;         /* the largest tag dropped from `candidates`; it may have completed */
    int chosen;                   /* the result's candidate; -1: none, the register was never written */
    struct entry decoded;         /* of `pieces` */
    struct voters decoded_from;   /* the fragments that `pieces` was decoded from, and so are verified */
    unsigned piece_count;         /* the result's value, if it was fetched; the engine takes the pieces over */
    struct slice pieces[MEMBER_COUNT_MAX];
    bool is_complete;        /* an operation with this tag has completed: no write-back is needed */
    bool writes_back;        /* the DAP does the write-back itself (LDR) */
    bool is_left_incomplete; /* LDR: the write-back is due, but the role forbids it */

    /* GET_DATA in a decided configuration. */
    bool is_claim;
    bool avoids_full; /* a move's claim: see room_of_claim() */
    struct claim claim;
    struct tag granted;  /* the ballot that all replies must show. An open claim's first reply chooses it */
    bool is_denied;      /* some reply has not shown the claim as promised: the result is only that of a get-data */
    struct tag promised; /* the largest in any reply */
    struct voters brief; /* members that need not send whole lineages */
    bool awaits_intent;  /* as in struct get_data */
    bool lacks_offer;    /* also PUT_DATA: some reply has offered no direct put */

    /* PUT_DATA: the value (moved in), and the members that copy their fragment from the previous configuration. */
    struct coded_value value;
    struct voters adopters;
    /* A worker's put. It fails with AREG_EFULL if so many members are full that no quorum is left. */
    bool is_move;
    /* No member has the value yet. If too few have room to make it readable, the ask fails with AREG_EFULL;
     * otherwise, members that are full are asked again. Set after ask_begin_put_data(). */
    bool is_new_value;
    struct tag dead_min;    /* as in struct put_data; set after ask_begin_put_data() */
    struct voters replaced; /* members that are to replace a corrupt record; set after ask_begin_put_data() */

    struct direct_put direct; /* set after ask_begin_put_data() */

    struct handoff_plan plan; /* set only if the code has handoffs */
    struct slice joined;      /* counted: the last payload that had several fragments */

    struct slice location; /* LDR: the encoded set of replicas that have the value; counted */

    struct config_question *question; /* borrowed; about configurations only */

    /* SETTLE. The value that comes with the result is in `pieces`. */
    struct settle settle;
    struct settle_reply settled;

    /* LIST_KEYS. */
    struct list_keys list_keys;           /* borrowed slices: they outlive the ask */
    struct slice pages[MEMBER_COUNT_MAX]; /* counted, of the members in `replied` */
    struct voters more;                   /* members that have more keys after their page */
    bool has_gap;                         /* some page lacks a key of a corrupt record */
};

/** One table for each DAP. All are called with an ask in ASK_WAITING. */
struct dap_ask {
    /** Set `due` for the first time; the ask is otherwise filled in. AREG_ENOMEM only. */
    enum areg_error (*begin)(struct ask *ask, uint64_t now_ns);
    /** The body and payload of a request. AREG_ENOMEM only. */
    enum areg_error (*request)(struct ask *ask, unsigned member_index, struct request *request);
    /** Take a reply. A valid one adds the member to `replied`. AREG_ENOMEM only. */
    enum areg_error (*reply)(struct ask *ask, uint64_t now_ns, unsigned member_index, const struct reply *reply);
    /** Decide how to continue, after a reply, a tick or a lost connection. */
    enum areg_error (*decide)(struct ask *ask, uint64_t now_ns);
    /** Whether replies from exactly these members are enough to finish the ask (I11). */
    bool (*is_quorum)(const struct ask *ask, struct voters members);
};

/** What every kind of ask needs to begin; all borrowed for the life of the ask. */
struct ask_options {
    const struct config *config;
    struct codec *codec;
    struct random_source *random;
    uint32_t phase;
    uint64_t hedge_ns;
    uint64_t hedge_kib_ns;
    uint64_t hedge_ns_max;
    size_t awaited_bytes;
    struct voters slow;
    struct voters absent; /* silent for long: operations do not wait for them */
    struct voters connected;
    struct voters near; /* a worker's own host */
    bool asks_all;
    /* A get-data for a repair takes the oldest value that a read may return, since a newer one may never complete. */
    bool is_for_repair;
    struct tag preferred; /* a repair takes the oldest such value from this tag up, if there is one */
    /* A get-data fails with AREG_ECORRUPT as soon as the members that serve have too few intact fragments. */
    bool is_impatient;
    /* All members but `gone` take the place of a quorum, and a get-data takes the newest value that it can decode. */
    bool is_forced;
    struct voters gone; /* members that a rescue does not wait for */
    enum role role;
    enum growth growth;
    /* A get-data without the value fetches these members' fragments. If one fails, it sets `wants_value` instead. */
    struct voters donors;
    bool is_brief;      /* a get-data asks only one member for whole lineages */
    bool awaits_intent; /* as in struct get_data; needs `asks_all` */
    struct slice link;  /* a worker's question: members must show this successor; else empty */
};

/** Call once before the first use. Between two uses, call ask_fini(). */
void ask_init(struct ask *ask);
/** Drop the value, fragments and pages; the memory of candidates is kept for the next begin. */
void ask_fini(struct ask *ask);
/** Free what ask_fini() keeps. */
void ask_destroy(struct ask *ask);

/** `value_bytes` is the size of the value to be put; members reply whether they have room for its fragments. */
enum areg_error ask_begin_get_tag(struct ask *ask, const struct ask_options *options, size_t value_bytes,
                                  uint64_t now_ns) MUST_USE;
/** `wants_value` false: tag and size suffice. Plain configurations still fetch a value that must be written back. */
enum areg_error ask_begin_get_data(struct ask *ask, const struct ask_options *options, bool wants_value,
                                   uint64_t now_ns) MUST_USE;
/** A get-data that also claims the register. It fails with AREG_EFULL if no quorum has the room that is needed. */
enum areg_error ask_begin_claim(struct ask *ask, const struct ask_options *options, const struct claim *claim,
                                bool wants_value, uint64_t now_ns) MUST_USE;
/** `value` is moved into the ask; members in `holders` count as having acknowledged. In a decided configuration, the
 * ask fails with AREG_ESTALE if it is overtaken. */
enum areg_error ask_begin_put_data(struct ask *ask, const struct ask_options *options, struct coded_value *value,
                                   struct voters holders, uint64_t now_ns) MUST_USE;
/**
 * A worker's put-data. Members in `adopters` are asked to copy their fragment from the previous configuration. A member
 * that cannot is sent the fragment; if `value` has too few fragments, the ask fails with AREG_EBUSY. The ask waits for
 * all members, up to ASK_PATIENCE_NS.
 */
enum areg_error ask_begin_move(struct ask *ask, const struct ask_options *options, struct coded_value *value,
                               struct voters adopters, uint64_t now_ns) MUST_USE;
enum areg_error ask_begin_list_keys(struct ask *ask, const struct ask_options *options,
                                    const struct list_keys *list_keys, uint64_t now_ns) MUST_USE;
/** Done with the first valid reply of any member. Fails with AREG_EUNAVAIL at `end_ns`; UINT64_MAX: never. */
enum areg_error ask_begin_settle(struct ask *ask, const struct ask_options *options, const struct settle *settle,
                                 uint64_t now_ns, uint64_t end_ns) MUST_USE;
/** An ask with a table of its own; `question` is borrowed. For config.c and settle.c. */
enum areg_error ask_begin_question(struct ask *ask, const struct ask_options *options, const struct dap_ask *table,
                                   enum ask_kind kind, struct config_question *question, uint64_t now_ns) MUST_USE;

/** A uniformly random member of this set, which must not be empty. */
unsigned ask_draw(const struct ask *ask, struct voters members);
/** Make the request that is due for a member, without its operation and key, and mark it sent. */
enum areg_error ask_request(struct ask *ask, unsigned member_index, uint64_t now_ns, struct request *request) MUST_USE;
/** Handle a reply of this phase; an invalid one is ignored. Fails only with AREG_ENOMEM. */
enum areg_error ask_receive(struct ask *ask, uint64_t now_ns, unsigned member_index,
                            const struct reply *reply) MUST_USE;
enum areg_error ask_tick(struct ask *ask, uint64_t now_ns) MUST_USE;
/** Requests sent to a member before `before_ns` are lost. If it has not answered, its request is due again. */
void ask_resend(struct ask *ask, unsigned member_index, uint64_t before_ns);
/** The send time of the member's unanswered request; 0: there is none, or it is due to be resent. */
uint64_t ask_awaited_since(const struct ask *ask, unsigned member_index);
/** A member is not connected any more: do not wait for its reply until its request is due again. Sets `wake_ns` to the
 * past if there is something to do now. */
void ask_lost(struct ask *ask, unsigned member_index);
/** The message that such an ask sends. */
enum message_kind ask_message_kind(enum ask_kind kind);
/** Whether this ask may have sent a request of this kind. */
bool ask_expects(const struct ask *ask, enum message_kind kind);
/** Whether some reply showed a successor of the configuration, or a later one. */
bool ask_sees_next(const struct ask *ask);
/** Members that may still be awaited: those that have not answered OK. */
struct voters ask_missing(const struct ask *ask);
/** GET_DATA: the largest tag that any member has listed. */
struct tag ask_newest_listed(const struct ask *ask);
/** GET_DATA: the largest tag that any member has listed, trimmed or confirmed. */
struct tag ask_newest_known(const struct ask *ask);
/** For the holders to skip in a write-back: members that listed the chosen tag. */
struct voters ask_chosen_holders(const struct ask *ask);
/** The members that should be sent a confirmation of the chosen tag. */
struct voters ask_unconfirmed(const struct ask *ask);

/* For the DAPs' own files. */
void ask_finish(struct ask *ask);
/** Whether to wait for more of these members although the quorum has answered. A member that is not connected may
 * connect soon, and is waited for, too, unless it has been absent for long. One that has refused is not, unless it was
 * busy. */
bool ask_is_patient(struct ask *ask, struct voters members, uint64_t now_ns);
/** Call ask_finish(), unless ask_is_patient() still waits for members. */
void ask_finish_patiently(struct ask *ask, uint64_t now_ns);
void ask_fail(struct ask *ask, enum areg_error error);
/** Whether a member has yet to answer, or to be asked; except those that the ask does not wait for. */
bool ask_awaits_someone(const struct ask *ask);
/** Make a request to this member due, also if one was sent before. */
void ask_want(struct ask *ask, unsigned member_index);
/** The same for a new GET_DATA, which is no retransmission. */
void ask_want_data(struct ask *ask, unsigned member_index, struct get_data wanted);
/** How long to wait for a reply that may take `usual_ns`: no longer than leaves time for asking another member. */
uint64_t ask_limit_patience_ns(const struct ask *ask, uint64_t usual_ns);
/** Lower `wake_ns` to this time. */
void ask_wake_at(struct ask *ask, uint64_t at_ns);

extern const struct dap_ask treas_ask;
extern const struct dap_ask ldr_ask;

/** NULL for a code that this build does not know. Only the files of the DAPs depend on which one is in use. */
const struct dap_ask *dap_ask_of(struct code code);

#endif
