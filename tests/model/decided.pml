/*
 * One register of a decided pool with repl:3, two writers, and one change of the configuration. The names follow
 * client/engine/decide.c and server/dap/claim.c. README.md says what is abstracted, and check.sh runs the model.
 *
 * check.sh defines:
 *   BASE        NONE or INITIAL: the register's first value, and the base of the conditional writes
 *   IS_2_BLIND  write 2 has no base, so it can build on write 1
 */
#define CLAIM_COUNT 2      /* granted claims of each writer */
#define MOVE_CLAIM_COUNT 1 /* granted claims of the worker */

/* Operations 1 and 2 are the writes. */
#define MOVE 0

/* A value is its own lineage, one digit in base 4 for each write: 312 is write 2 on write 1 on the initial value. */
#define NONE 0
#define INITIAL 3
#define child(value, write) ((value) * 4 + (write))
#define includes(value, write) ((value) % 4 == (write) || (value) / 4 % 4 == (write))
#define builds_on(value, older) \
    ((older) == NONE || (value) == (older) || (value) / 4 == (older) || (value) / 16 == (older))

/* Each configuration has three members and its own ballots. Ballot 0 is the tag of a register without a value. */
#define OLD 0
#define NEW 1
#define BALLOT_COUNT (2 * CLAIM_COUNT + MOVE_CLAIM_COUNT)
#define first_ballot(config) (1 + (config) * BALLOT_COUNT)
#define max(a, b) ((a) > (b) -> (a) : (b))

typedef Host {
    byte promised;
    byte tag;
    byte is_closed /* It stores the successor. */
};
Host host[6];
#define is_open(h) (!host[h].is_closed)
#define closed_count (host[0].is_closed + host[1].is_closed + host[2].is_closed)

/* The network. A put stays in it for ever, and may reach any member at any time. */
byte value_of[1 + 2 * BALLOT_COUNT];
byte stored_count[1 + 2 * BALLOT_COUNT]; /* Members that have ever stored this tag, counted up to a quorum. */
byte unused_ballot[2];
#define is_complete(tag) (stored_count[tag] == 2)

mtype = { READY, CLAIM, OK, STALE };
typedef Operation {
    mtype step = READY;
    byte config;
    byte ballot;    /* of the present claim */
    byte found_tag; /* the largest in the replies to that claim */
    byte last_tag   /* of the last put of its own value in this configuration */
};
Operation operation[3];
#define my operation[me]

/* claim_promise(). A host that has promised this ballot already does not count twice. */
#define grants(o, h) (is_open(h) && operation[o].ballot > host[h].promised)

/* claim_guard_put() */
#ifdef PLANT_PUT_BELOW_CLAIM
#define smallest_put(h) (host[h].tag + 1)
#else
#define smallest_put(h) max(host[h].tag + 1, host[h].promised)
#endif
#define smallest_new_put(h) max(smallest_put(h), first_ballot(h / 3))
#define may_store(h) (!host[h].is_closed && smallest_new_put(h) < unused_ballot[h / 3])

bool is_finalized;
byte decided; /* The longest value that has been complete. Only assertions read it. */

/* ---------------------------------------------------------------- keeping the number of states small */

hidden byte i, spare;

inline swap(one, other) { spare = one; one = other; other = spare }

#define rank(h) ((host[h].is_closed * 32 + host[h].promised) * 32 + host[h].tag)
inline order(x, y) {
    if
    :: rank(x) > rank(y) ->
        swap(host[x].promised, host[y].promised);
        swap(host[x].tag, host[y].tag);
        swap(host[x].is_closed, host[y].is_closed)
    :: else
    fi
}

/* A claim that can get no second promise has only caused refusals. The same run without it is visited instead. */
#define member(o, index) (3 * operation[o].config + index)
#define is_denied(o) \
    (operation[o].step == CLAIM && !grants(o, member(o, 0)) && !grants(o, member(o, 1)) && !grants(o, member(o, 2)))
bool is_redundant;

/* Only the order of ballots matters. Add `delta` to the numbers from b upwards in configuration c. */
#define shift(number, c, delta) number = number + (number >= b && number < unused_ballot[c] -> delta : 0)
inline renumber(c, delta) {
    for (i : 0 .. 2) {
        shift(host[3 * c + i].promised, c, delta);
        shift(host[3 * c + i].tag, c, delta);
        shift(operation[i].ballot, c, delta);
        shift(operation[i].found_tag, c, delta);
        shift(operation[i].last_tag, c, delta)
    }
    unused_ballot[c] = unused_ballot[c] + delta
}

/* Free the number b for a new ballot. */
inline insert_ballot() {
    for (i : b + 1 .. unused_ballot[my.config]) {
        swap(value_of[b], value_of[i]);
        swap(stored_count[b], stored_count[i])
    }
    spare = my.config;
    renumber(spare, 1)
}

/* Forget the ballots that no host has, no host can store any more, and no claim uses. */
#define host_needs(h) (host[h].tag == b || (is_open(h) && b >= smallest_put(h)))
#define claim_needs(o) (operation[o].ballot == b || operation[o].found_tag == b)
inline drop_ballots(c) {
    b = first_ballot(c);
    do
    :: b == unused_ballot[c] -> break
    :: else ->
        if
        :: host_needs(3 * c) || host_needs(3 * c + 1) || host_needs(3 * c + 2) ||
           claim_needs(0) || claim_needs(1) || claim_needs(2) -> b++
        :: else ->
            renumber(c, -1);
            for (i : b .. unused_ballot[c] - 1) {
                value_of[i] = value_of[i + 1];
                stored_count[i] = stored_count[i + 1]
            }
            value_of[unused_ballot[c]] = NONE; stored_count[unused_ballot[c]] = 0
        fi
    od;
    b = 0
}

/* The promise of a closed host is never read again. */
inline close(x) { host[x].is_closed = true; host[x].promised = 0 }

/* Ends every step: choose one of all the states that have the same future. */
inline normalize() {
    h = 0;
    d_step {
        is_redundant = is_denied(0) || is_denied(1) || is_denied(2);
        /* The members of a configuration are interchangeable. Open ones come first. */
        order(0, 1); order(1, 2); order(0, 1);
        order(3, 4); order(4, 5); order(3, 4);
        if :: closed_count == 2 && !may_store(0) -> close(0); order(0, 1); order(1, 2) :: else fi;
        drop_ballots(OLD);
        drop_ballots(NEW)
    }
}

/* ---------------------------------------------------------------- what must hold */

inline note_complete(value) {
    /* D2: all complete values form one chain, so only one write on a base takes effect, and only once. */
    assert(builds_on(value, decided) || builds_on(decided, value));
    decided = max(decided, value);
    /* A write that has ended with AREG_ESTALE never takes effect. */
    assert(!(operation[1].step == STALE && includes(decided, 1)));
    assert(!(operation[2].step == STALE && includes(decided, 2)))
}

/* I4: every quorum of the finalized configuration finds all that was ever complete. */
#define finds_decided(a, b) builds_on(value_of[max(host[a].tag, host[b].tag)], decided)
inline check_nothing_is_lost() {
    assert(!is_finalized || (finds_decided(3, 4) && finds_decided(3, 5) && finds_decided(4, 5)))
}

/* ---------------------------------------------------------------- hosts */

/* Set h to any of the three hosts from `first` on that satisfies the condition. Blocks if there is none. */
#define choose_host(first, condition) \
    if \
    :: condition((first)) -> h = first \
    :: condition((first + 1)) -> h = first + 1 \
    :: condition((first + 2)) -> h = first + 2 \
    fi
#define choose_ballot(low, high) select (b : low .. high); skip

proctype hosts() provided (!is_redundant) {
    byte h, b;
    do
    :: atomic {
        if
        :: choose_host(0, is_open) -> /* The successor arrives, from the reconfigurer or from an operation. */
            close(h)
        :: if :: choose_host(0, may_store) :: choose_host(3, may_store) fi -> /* A put arrives. */
            choose_ballot(smallest_new_put(h), unused_ballot[h / 3] - 1);
            d_step {
                if
                :: value_of[b] != NONE ->
                    host[h].tag = b;
                    host[h].promised = max(host[h].promised, b);
                    stored_count[b] = stored_count[b] + !is_complete(b);
                    if :: is_complete(b) -> note_complete(value_of[b]) :: else fi;
                    check_nothing_is_lost()
                :: else
                fi
            }
        fi;
        normalize()
    }
    od
}

/* ---------------------------------------------------------------- operations */

#define is_applied(value) (me != MOVE && includes(value, me))
#define will_write(value) (me != MOVE && !is_applied(value) && (value == BASE || (me == 2 && IS_2_BLIND)))
/*
 * choose_step() after a put, or after the look that follows an overtaken put. A put of this write that is not in the
 * lineage could still be picked up, until a larger tag is complete.
 */
#define is_outcome(t) (is_complete(t) && !will_write(value_of[t]) && (is_applied(value_of[t]) || t > my.last_tag))
#define shows_outcome(h) (is_ready && is_outcome(host[h].tag))

#define is_ready (my.step == READY && (me != MOVE || may_leave))
#define may_claim(h) (is_ready && claims_left > 0 && is_open(h))
#define grants_mine(h) grants(me, h)

#ifdef PLANT_CAS_OPEN_PARENT
#define may_leave (closed_count >= 1)
#define others_count(h) true
#else
#define may_leave (closed_count >= 2)
#define others_count(h) (closed_count - host[h].is_closed == 2)
#endif
/* inherit() reads the two old members other than h. */
#define inherited_without(h) value_of[max(host[(h + 1) % 3].tag, host[(h + 2) % 3].tag)]
#define has_nothing_to_move(h) (is_ready && me == MOVE && others_count(h) && inherited_without(h) == NONE)

inline promise() {
    host[h].promised = my.ballot;
    my.found_tag = max(my.found_tag, host[h].tag)
}

inline finish() {
    if
    :: me == MOVE -> is_finalized = true; check_nothing_is_lost()
    :: else -> assert(is_applied(found) == includes(decided, me)) /* The outcome is true. */
    fi;
    my.step = (me == MOVE || is_applied(found) -> OK : STALE);
    my.last_tag = 0; my.config = NEW; claims_left = 0
}

/* Any value in this configuration counts before the predecessor's. */
inline keep_found() {
    if
    :: my.found_tag == 0 && has_parent -> choose_host(0, others_count); found = inherited_without(h)
    :: else -> found = value_of[my.found_tag]
    fi;
    assert(found != NONE || BASE == NONE)
}

/* choose_step() with a granted claim. */
inline put() {
    if
    :: will_write(found) -> value_of[my.ballot] = child(found, me); my.last_tag = my.ballot /* put_own() */
    :: else -> value_of[my.ballot] = found                                                  /* complete_found() */
    fi;
    my.step = READY; my.ballot = 0; my.found_tag = 0; has_parent = false
}

proctype operate(byte me; byte claims_left) provided (!is_redundant) {
    bool has_parent;  /* The present claim treats the new configuration as pending. */
    byte h, b, found; /* Zero between steps. */
    do
    :: atomic {
        if
        :: choose_host(3 * my.config, may_claim) -> /* The first promise, for any ballot that this host grants. */
            if
            :: has_parent = (my.config == NEW)
            :: is_finalized /* jump_if_retired() */
            fi;
            choose_ballot(max(host[h].promised + 1, first_ballot(my.config)), unused_ballot[my.config]);
            d_step { insert_ballot(); claims_left--; my.step = CLAIM; my.ballot = b; promise() }
        :: choose_host(3 * my.config, grants_mine) ->
            promise();
            keep_found();
            put()
        :: choose_host(3 * my.config, shows_outcome) -> found = value_of[host[h].tag]; finish()
        :: choose_host(0, has_nothing_to_move) -> finish()
        :: my.step == READY && my.config == OLD && may_leave -> my.config = NEW; my.last_tag = 0 /* leave_for_next() */
        fi;
        found = NONE;
        normalize()
    }
    od
}

init {
    atomic {
        unused_ballot[OLD] = first_ballot(OLD);
        unused_ballot[NEW] = first_ballot(NEW);
        if
        :: BASE == INITIAL ->
            unused_ballot[OLD]++;
            value_of[1] = INITIAL; stored_count[1] = 2; decided = INITIAL;
            for (i : 0 .. 2) { host[i].tag = 1; host[i].promised = 1 }
        :: else
        fi;
        operation[MOVE].config = NEW;
        run hosts();
        run operate(MOVE, MOVE_CLAIM_COUNT);
        run operate(1, CLAIM_COUNT);
        run operate(2, CLAIM_COUNT)
    }
}
