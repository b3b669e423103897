/*
 * Handoffs: one register in one configuration with ec:2+1, so n = 3, k = 2 and f = 1. The model follows one tag, t,
 * which stands for every tag. Other tags affect t only through a member's `trimmed`, `confirmed` and promise, and there
 * only their order to t matters. README.md says what is abstracted, and check.sh runs the model.
 *
 * check.sh defines:
 *   IS_DECIDED        the pool is decided, so members give promises
 *   HAS_FORCED_TRIMS  a member may trim a tag that is not below its `confirmed`
 *   HAS_GET_DATA      false only for the bugs that F1 must find, since a read could find them first
 */
#define BELOW 0
#define T 1
#define ABOVE 2

/* A mask has one bit for each position. Member h lists t if it has its own bit; the other bits are handoffs. */
#define own(h) (1 << (h))
#define ALL 7
#define has_k(mask) (((mask) & ((mask) - 1)) != 0)

typedef Record {
    byte mask;
    byte trimmed;
    byte confirmed
};
Record member[3];
bool has_promised[3]; /* a ballot above t */

/* All that a member has ever acknowledged or listed of t. No writer and no write-back can have counted more. */
byte acked[3];
bool is_complete;
bool is_superseded; /* A larger tag is complete. */
bool is_passed;     /* A granted claim with a larger ballot has found a T0 below t. */

/* What a client may conclude from "t is known to be complete". In a decided pool, a superseded tag may have lost. */
#define is_settled (is_complete || (is_superseded && !IS_DECIDED))

/* ---------------------------------------------------------------- completeness */

/* Each position is at its own member, or at both others. That takes n - f members, so they need no count. */
#define covers(a, b, c) \
    ((((a) & own(0)) | ((b) & own(1)) | ((c) & own(2)) | ((a) & (b)) | ((a) & (c)) | ((b) & (c))) == ALL)

#if defined(PLANT_NO_HANDOFFS)
#define completes(a, b, c) has_k(((a) & own(0)) | ((b) & own(1)) | ((c) & own(2)))
#elif defined(PLANT_HANDOFFS_ON_F)
#define completes(a, b, c) (((a) | (b) | (c)) == ALL && ((a) > 0) + ((b) > 0) + ((c) > 0) >= 2)
#else
#define completes(a, b, c) covers(a, b, c)
#endif

/* ---------------------------------------------------------------- what must hold */

/* Each assertion has a name, which check.sh looks for. */
hidden byte keeps_k_fragments, claim_finds_tag, read_finds_tag, read_decodes, is_known_rightly;
#define check(name, condition) name = (condition); assert(name)

/* Any two members have their own two positions. So a hollow handoff matters only if its own member is one of them. */
#define has_own_two(x, y) (((member[x].mask | member[y].mask) & (own(x) | own(y))) == (own(x) | own(y)))
/* Until t is superseded, only a forced trim reaches it. */
#define suffice(x, y) (has_own_two(x, y) || member[x].trimmed >= T || member[y].trimmed >= T)

inline check_state() {
    check(claim_finds_tag, !(is_complete && is_passed));
    /* F1 */
    check(keeps_k_fragments, !is_complete || is_superseded || (suffice(0, 1) && suffice(0, 2) && suffice(1, 2)))
}

/* ---------------------------------------------------------------- members */

hidden byte i;

/* To save states, promises end when t is complete. Members may then accept every put, and grant every claim. */
#define may_promise (IS_DECIDED && !is_complete)

inline acknowledge(positions) {
    acked[h] = acked[h] | positions;
    if
    :: is_complete || completes(acked[0], acked[1], acked[2]) ->
        is_complete = true;
        for (i : 0 .. 2) { acked[i] = 0; has_promised[i] = false }
    :: else
    fi
}

inline store(positions) {
    if
    :: member[h].trimmed >= T -> acknowledge(ALL)
#ifdef PLANT_HANDOFF_NOT_STORED
    :: member[h].mask != 0 -> acknowledge(positions)
#endif
    :: else -> member[h].mask = member[h].mask | positions; acknowledge(positions)
    fi
}

/* claim_guard_put() */
#if defined(PLANT_HANDOFF_AFTER_PROMISE)
#define may_put (!has_promised[h] || member[h].mask != 0)
#elif defined(PLANT_TRIMMED_PASSES_PROMISE)
#define may_put (!has_promised[h] || member[h].trimmed >= T)
#else
#define may_put (!has_promised[h])
#endif

/* A repair ignores the promise. In a plain pool, it may store any tag that a put may. */
#ifdef PLANT_HAND_BACK_INCOMPLETE
#define may_repair (member[h].trimmed < T && has_k(member[0].mask | member[1].mask | member[2].mask))
#else
#define may_repair (member[h].trimmed < T && (is_complete || !IS_DECIDED))
#endif

/* The position's member has listed t at some time, or has confirmed a larger tag. */
#ifdef PLANT_HANDOFF_DROPPED_EARLY
#define is_back(p) true
#else
#define is_back(p) (member[p].mask != 0 || member[p].trimmed >= T || member[p].confirmed > T)
#endif
#define may_hand_back(p) (is_settled && (member[h].mask & own(p)) && is_back(p))

inline hand_back(p) {
    member[h].mask = member[h].mask & ~own(p);
    member[h].confirmed = (member[h].confirmed > T -> ABOVE : T)
}

#define may_trim (HAS_FORCED_TRIMS || member[h].confirmed > T)

/* claim_promised() counts a trimmed tag as promised. */
inline trim(tag) {
    member[h].mask = 0;
    member[h].trimmed = tag;
    has_promised[h] = has_promised[h] || (may_promise && tag > T)
}

/* A put drops the tags that its claim has passed. By claim_finds_tag, these cannot complete any more. */
#define at_most(h) (has_promised[h] -> acked[h] : ALL)
#define is_dead (!is_complete && !covers(at_most(0), at_most(1), at_most(2)))

#define left ((h + 1) % 3)
#define right ((h + 2) % 3)
#define step(guard, action) d_step { guard -> action; check_state() }

/* A put with both handoffs has the effect of two puts with one each. */
proctype serve(byte h) {
    do
    :: step(may_put, store(own(h)))
    :: step(may_put, store((own(h) | own(left))))
    :: step(may_put, store((own(h) | own(right))))
    :: step(may_repair && member[h].mask == 0, store(own(h)))
    :: step(may_hand_back(left), hand_back(left))
    :: step(may_hand_back(right), hand_back(right))
    :: step(is_settled && member[h].confirmed < T, member[h].confirmed = T)
    :: step(is_superseded && member[h].confirmed < ABOVE, member[h].confirmed = ABOVE)
    :: step(may_trim && member[h].mask != 0, trim(T))
    :: step(may_trim && member[h].trimmed < ABOVE, trim(ABOVE))
    :: step(may_promise && !has_promised[h], has_promised[h] = true)
    :: step(has_promised[h] && member[h].mask != 0 && is_dead, member[h].mask = 0)
    od
}

/* ---------------------------------------------------------------- get-data */

/* The members are interchangeable, so they reply in the order of their positions. A silent member's record is zero. */
Record reply[3];
byte reply_count;
bool was_complete; /* when the get-data began */
bool is_granted;   /* This may be a granted claim with a ballot above t. */

#define is_silent(h) ((h) >= reply_count)
#define shown (reply[0].mask | reply[1].mask | reply[2].mask)
#define any_shows(field, relation) (reply[0].field relation || reply[1].field relation || reply[2].field relation)
#define is_covered(view) covers(view(0), view(1), view(2))

/* Rule R: the fragments of t that a member counts as having. */
#if defined(PLANT_HANDOFF_NOT_SEEN)
#define counted(h) (reply[h].trimmed >= T || reply[h].confirmed >= T -> ALL : reply[h].mask & own(h))
#elif defined(PLANT_TRIMMED_HAS_NO_HANDOFFS)
#define counted(h) (reply[h].confirmed >= T -> ALL : (reply[h].trimmed >= T -> own(h) : reply[h].mask))
#elif defined(PLANT_CONFIRMED_NOT_SEEN)
#define counted(h) (reply[h].trimmed >= T -> ALL : reply[h].mask)
#else
#define counted(h) (reply[h].trimmed >= T || reply[h].confirmed >= T -> ALL : reply[h].mask)
#endif
#define maybe(h) (is_silent(h) -> ALL : counted(h))
/* The same for the smallest `trimmed` above t. Entries and confirmations of that tag could only add to this. */
#define maybe_above(h) (is_silent(h) || reply[h].trimmed > T -> ALL : 0)

/* T0 >= t. Only listed and trimmed tags are candidates. */
#define reaches_t (((shown != 0 || any_shows(trimmed, == T)) && is_covered(maybe)) || is_covered(maybe_above))

#define listed(h) reply[h].mask
#define listed_or_silent(h) (is_silent(h) -> ALL : reply[h].mask)

#ifdef PLANT_LARGER_TAG_CONFIRMS
#define is_confirmed any_shows(confirmed, >= T)
#else
#define is_confirmed (any_shows(confirmed, == T) || (!IS_DECIDED && any_shows(confirmed, > T)))
#endif

inline hear(h) {
    if
    :: h == 0 -> was_complete = is_complete; is_granted = true
    :: else
    fi;
    is_granted = is_granted && IS_DECIDED && (has_promised[h] || is_complete);
    reply[h].mask = member[h].mask;
    reply[h].trimmed = member[h].trimmed;
    reply[h].confirmed = member[h].confirmed;
    reply_count++
}

inline judge() {
    /* C1: a read returns no tag below T0. */
    check(read_finds_tag, !was_complete || reaches_t);
    /* C3': a read skips its write-back only if that is needless. Repairs and hand-backs rest on this, too. */
    check(is_known_rightly, is_settled || !(is_covered(listed) || is_confirmed));
    /* Abandoned writes block no read: if the silent member alone makes t a T0, the repliers have its value. */
    check(read_decodes, !is_covered(listed_or_silent) || has_k(shown));
    is_passed = is_granted && !reaches_t;
    check_state()
}

inline end_get_data() {
    for (i : 0 .. 2) { reply[i].mask = 0; reply[i].trimmed = BELOW; reply[i].confirmed = BELOW }
    reply_count = 0; was_complete = false; is_granted = false
}

/* A get-data changes no member, so one at a time is enough. After a claim has passed t, only t's completion matters. */
proctype clients() {
    do
    :: d_step {
        HAS_GET_DATA && !is_passed;
        hear(reply_count);
        if :: reply_count >= 2 -> judge() :: else fi;
        if :: reply_count == 3 || is_passed -> end_get_data() :: else fi;
        skip
    }
    :: d_step { !is_superseded -> is_superseded = true }
    od
}

init {
    atomic { run serve(0); run serve(1); run serve(2); run clients() }
}
