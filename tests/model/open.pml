/*
 * Open claims: one register in one configuration with repl:3, two writers, and a follow-up put. The names follow
 * client/engine/decide.c and server/dap/claim.c. A host here simply keeps its promises; host.pml checks that a real one
 * does. README.md says what is abstracted, and check.sh runs the model.
 *
 * check.sh defines:
 *   RIVAL           1 or 4: the rival's w, below or above those of the other writer
 *   IS_RIVAL_BLIND  the rival's write has no base, so it can build on the others
 */
#define Z_MAX 3       /* z counts in tens. With both values of RIVAL, this allows every order of four ballots. */
#define CLAIM_COUNT 2 /* of each writer, granted or not */

/* A write's name is its w. FOLLOW_UP is the next write of LOCK's handle, and has LOCK's value as its base. */
#define LOCK 2
#define FOLLOW_UP 3
#define W_COUNT 5
#define tag_of(z, w) ((z) * W_COUNT + (w))
#define z_of(tag) ((tag) / W_COUNT)
#define w_of(tag) ((tag) % W_COUNT)
#define TAG_MAX tag_of(Z_MAX, W_COUNT - 1)
#define max(a, b) ((a) > (b) -> (a) : (b))

/* A value is its own lineage, one decimal digit for each write: 923 is write 3 on write 2 on the initial value. */
#define NONE 0
#define INITIAL 9
#define child(value, write) ((value) * 10 + (write))
#define includes(value, write) \
    ((value) % 10 == (write) || (value) / 10 % 10 == (write) || (value) / 100 % 10 == (write))
#define builds_on(value, older) \
    ((value) == (older) || (value) / 10 == (older) || (value) / 100 == (older) || (value) / 1000 == (older))

typedef Host {
    byte promised; /* claim_promised(), without the bound */
    byte tag;
    byte replied   /* One bit for each write whose present claim has counted this host. */
};
Host host[3];

/* The network. Puts and open claims stay in it for ever, and may reach any member at any time, also twice. */
short value_of[TAG_MAX + 1];
byte stored_count[TAG_MAX + 1]; /* Members that have ever stored this tag, counted up to a quorum. */
byte open_claim[W_COUNT];       /* The ballot that this write's open claim names; 0: none. */
#define is_complete(tag) (stored_count[tag] == 2)

/* Only assertions read these two. */
bool is_stale[W_COUNT]; /* The write has ended with AREG_ESTALE. */
short decided;          /* The longest value that has been complete. */

/* ---------------------------------------------------------------- keeping the number of states small */

hidden byte i, spare;

inline swap(one, other) { spare = one; one = other; other = spare }

#define rank(h) ((host[h].promised * 32 + host[h].tag) * 32 + host[h].replied)
inline order(x, y) {
    if
    :: rank(x) > rank(y) ->
        swap(host[x].promised, host[y].promised);
        swap(host[x].tag, host[y].tag);
        swap(host[x].replied, host[y].replied)
    :: else
    fi
}

/* Ends every step. The members are interchangeable. */
inline normalize() {
    d_step { h = 0; z = 0; order(0, 1); order(1, 2); order(0, 1) }
}

/* ---------------------------------------------------------------- what must hold */

#define is_truthful(write) !(is_stale[write] && includes(decided, write))

inline note_complete(value) {
    /* D2: all complete values form one chain, so only one write on a base takes effect, and only once. */
    assert(builds_on(value, decided) || builds_on(decided, value));
    decided = max(decided, value);
    /* A write that has ended with AREG_ESTALE never takes effect. */
    assert(is_truthful(RIVAL) && is_truthful(LOCK) && is_truthful(FOLLOW_UP))
}

inline send_put(value) {
    /* I6: a tag identifies one value. */
    assert(value_of[ballot] == NONE || value_of[ballot] == value);
    value_of[ballot] = value
}

/* ---------------------------------------------------------------- hosts */

/* Set h to any host that satisfies the condition. Blocks if there is none. */
#define choose_host(condition) if :: condition(0) -> h = 0 :: condition(1) -> h = 1 :: condition(2) -> h = 2 fi
#define choose_z(low, high) select (z : low .. high); skip
#define any(h) true

/* The host's bound is z. It may differ at each claim, because hosts restart, adopt bounds, and forget those. */
#define largest max(host[h].promised, tag_of(z, 0))
#define is_repeated(write) (w_of(largest) >= (write) && w_of(largest) <= (write) + 1)
#define has_rival (w_of(largest) != 0 && largest > host[h].tag)

/* claim_choose(). Release 0.2.0 has only the first case, and otherwise acts as if the claim were lost. */
inline promise_open(write) {
    if
    :: open_claim[write] > largest -> host[h].promised = open_claim[write]
    :: else ->
        if
        :: is_repeated(write) || has_rival || z_of(largest) == Z_MAX
        :: else -> host[h].promised = tag_of(z_of(largest) + 1, write)
        fi
    fi
}

/* claim_guard_put() */
#ifdef PLANT_FORGETS_PROMISE
#define keeps_promise(put) (put == host[h].promised) /* A put counts only where its claim is remembered. */
#else
#define keeps_promise(put) (put >= host[h].promised)
#endif

#define may_store(put) (value_of[put] != NONE && put > host[h].tag && keeps_promise(put))

inline store(put) {
    host[h].tag = put;
    host[h].promised = put;
    stored_count[put] = stored_count[put] + !is_complete(put);
    if :: is_complete(put) -> note_complete(value_of[put]) :: else fi
}

proctype hosts() {
    byte h, z; /* Zero between steps. */
    do
    :: atomic {
        choose_host(any);
        if
        :: choose_z(z_of(host[h].promised), Z_MAX); /* A smaller bound or put has no effect. */
            if
            :: d_step { open_claim[RIVAL] -> promise_open(RIVAL) }
            :: d_step { open_claim[LOCK] -> promise_open(LOCK) }
            :: d_step { may_store(tag_of(z, RIVAL)) -> store(tag_of(z, RIVAL)) }
            :: d_step { may_store(tag_of(z, LOCK)) -> store(tag_of(z, LOCK)) }
            :: d_step { may_store(tag_of(z, FOLLOW_UP)) -> store(tag_of(z, FOLLOW_UP)) }
            :: else
            fi
#ifdef PLANT_FORGETS_PROMISE
        :: host[h].promised = host[h].tag /* A restart without a ceiling. */
#endif
        fi;
        normalize()
    }
    od
}

/* ---------------------------------------------------------------- writes */

mtype = { READY, OPEN_CLAIM, CLAIM, ENDED };

#define base (me == FOLLOW_UP -> child(INITIAL, LOCK) : INITIAL)
#define is_applied(value) includes(value, me)
#define will_write(value) (!is_applied(value) && (value == base || (me == RIVAL && IS_RIVAL_BLIND)))
/* A put of this write that is not in the lineage could still be picked up, until a larger tag is complete. */
#define is_outcome(t) (is_complete(t) && !will_write(value_of[t]) && (is_applied(value_of[t]) || t > last_tag))
#define shows_outcome(h) (step == READY && is_outcome(host[h].tag))

#define is_new(h) (!(host[h].replied & 1 << me))
#define is_first_reply (is_new(0) && is_new(1) && is_new(2))
#define may_promise(h) (step == CLAIM && is_new(h) && host[h].promised <= ballot)
/* note_promise(): all replies must show one ballot with this write's w, at or above the named one. */
#define shows_ballot(h) \
    (step == OPEN_CLAIM && is_new(h) && w_of(host[h].promised) == me && \
     (is_first_reply -> host[h].promised >= ballot : host[h].promised == ballot))

/* claim(). Only a write's first claim is open. */
inline begin_claim() {
    claims_left--;
    if
    :: ballot == 0 -> ballot = tag_of(z, me); open_claim[me] = ballot; step = OPEN_CLAIM
#ifdef PLANT_OPEN_TWICE
    :: else -> open_claim[me] = ballot; step = OPEN_CLAIM
#else
    :: else -> ballot = tag_of(z, me); step = CLAIM
#endif
    fi
}

inline end_claim() {
    for (i : 0 .. 2) { host[i].replied = host[i].replied & ~(1 << me) }
    step = READY; found_tag = 0
}

/* choose_step() with a granted claim. */
inline put() {
    if
    :: found_tag == ballot /* holds_claim() */
    :: found_tag < ballot && will_write(value_of[found_tag]) ->
        send_put(child(value_of[found_tag], me)); last_tag = ballot /* put_own() */
    :: else -> send_put(value_of[found_tag])                        /* complete_found() */
    fi
}

inline count_reply() {
    found_tag = max(found_tag, host[h].tag);
    if
    :: is_first_reply -> ballot = host[h].promised; host[h].replied = host[h].replied | 1 << me
    :: else -> put(); end_claim()
    fi
}

inline finish(outcome) {
    assert(is_applied(value_of[outcome]) == includes(decided, me)); /* The outcome is true. */
    is_stale[me] = !is_applied(value_of[outcome]);
    if
    :: me == LOCK && outcome == ballot && value_of[outcome] == child(INITIAL, LOCK) -> /* follow_up_resume() */
        me = FOLLOW_UP; ballot++; last_tag = ballot;
        send_put(child(value_of[outcome], me))
    :: else -> step = ENDED; claims_left = 0; ballot = 0; last_tag = 0
    fi
}

proctype write(byte me) {
    mtype step = READY;
    byte claims_left = CLAIM_COUNT;
    byte ballot;    /* of the last claim: as it was named, or as the first reply has shown it */
    byte found_tag; /* the largest in the replies to the present claim */
    byte last_tag;  /* of the last put of its own value */
    byte h, z;      /* Zero between steps. */
    do
    :: atomic {
        if
        :: step == READY && claims_left > 0 && z_of(ballot) < Z_MAX -> /* raise_ballot() */
            choose_z(z_of(ballot) + 1, Z_MAX);
            d_step { begin_claim() }
        :: choose_host(shows_ballot) -> d_step { count_reply() }
        :: choose_host(may_promise) -> d_step { host[h].promised = ballot; count_reply() }
        :: step == OPEN_CLAIM || step == CLAIM -> d_step { end_claim() } /* The claim is denied. */
        :: choose_host(shows_outcome) -> d_step { finish(host[h].tag) }
        fi;
        normalize()
    }
    od
}

init {
    atomic {
        value_of[0] = INITIAL; stored_count[0] = 2; decided = INITIAL;
        run hosts();
        run write(LOCK);
        run write(RIVAL)
    }
}
