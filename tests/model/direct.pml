/*
 * Direct puts: one register of a decided pool with ec:2+1, so n = 3 and k = 2. The names follow client/dap/direct_put.c
 * and server/dap/claim.c. README.md says what is abstracted, and check.sh runs the model.
 *
 * check.sh defines:
 *   START   EMPTY, WHOLE or HANDED_OFF: whether and where the register has a first value, under the tag 1
 *   DELETE  the tag whose write is a delete; 0: none
 */
#define EMPTY 0
#define WHOLE 1
#define HANDED_OFF 2

/*
 * The tags 2 to 4 belong to one operation each, which may begin at any time. The last one stands for all later ones:
 * it counts as complete once its claim is granted, or k members have taken its direct put.
 */
#define TAG_MAX 4
#define bit(t) (1 << (t))

mtype = { UNUSED, CLAIMING, DIRECT, PUTTING };
typedef Tag {
    mtype step = UNUSED;
    byte base;  /* what its claim has found, or the base of its direct put */
    byte value; /* one bit for each write that has led to it */
    bool is_direct;
    bool is_complete
};
Tag tag[TAG_MAX + 1];

/* Two bits for each tag: a member has its OWN fragment, or ALL: also the handoffs, or a tombstone. */
#define OWN 1
#define ALL 3
#define of(row, t) (((row) >> (2 * (t) - 2)) & ALL)
#define as_row(fragments, t) ((fragments) << (2 * (t) - 2))
#define up_to(t) ((1 << (2 * (t))) - 1)

typedef Member {
    byte listed;
    byte acked;   /* ever; zero again once the tag is complete */
    byte granted; /* one bit for each claim that is under way */
    byte trimmed;
    byte promised
};
Member member[3];

#define count(a, b, c, fragments) (((a) >= fragments) + ((b) >= fragments) + ((c) >= fragments))
#define covers(a, b, c) (count(a, b, c, OWN) == 3 || count(a, b, c, ALL) >= 2)
#define has_k(a, b, c) (count(a, b, c, OWN) >= 2 || count(a, b, c, ALL) >= 1)
#define acks(test, t) test(of(member[0].acked, t), of(member[1].acked, t), of(member[2].acked, t))
#define has_one(a, b, c) (count(a, b, c, OWN) >= 1)

/* ---------------------------------------------------------------- keeping the number of states small */

hidden byte low, high, i, spare;

inline swap(one, other) { spare = one; one = other; other = spare }

#define rank(h) \
    ((((member[h].listed * 256 + member[h].acked) * 32 + member[h].granted) * 4 + member[h].trimmed) * 8 + \
     member[h].promised)
inline order(x, y) {
    if
    :: rank(x) > rank(y) ->
        swap(member[x].listed, member[y].listed);
        swap(member[x].acked, member[y].acked);
        swap(member[x].granted, member[y].granted);
        swap(member[x].trimmed, member[y].trimmed);
        swap(member[x].promised, member[y].promised)
    :: else
    fi
}

/* Ends every step. The members are interchangeable. */
inline normalize() { order(0, 1); order(1, 2); order(0, 1) }
#define step(guard, action) d_step { guard -> action; normalize() }

/* ---------------------------------------------------------------- what must hold */

hidden byte forms_chain, stale_is_final;
#define check(name, condition) name = (condition); assert(name)

inline check_complete_tags() {
    for (low : 1 .. TAG_MAX - 1) {
        for (high : low + 1 .. TAG_MAX) {
            if
            :: tag[low].is_complete && tag[high].is_complete ->
                /* D2: a complete value is built on every smaller complete one. */
                check(forms_chain, (tag[low].value & ~tag[high].value) == 0);
                /* A complete tag between a direct put and its base shows that this put never takes effect. */
                for (i : low + 1 .. high) {
                    check(stale_is_final, !(tag[i].is_direct && tag[i].base < low && (tag[high].value & bit(i))))
                }
            :: else
            fi
        }
    }
}

inline complete_last() {
    if
    :: t == TAG_MAX && tag[t].step == PUTTING -> tag[t].is_complete = true; check_complete_tags()
    :: else
    fi
}

/* ---------------------------------------------------------------- members */

#define me member[h]

/* passes_direct_test(), and the rest of claim_guard_put() */
#ifdef PLANT_DIRECT_OVER_NEWER
#define has_followed false
#else
#define has_followed (me.listed > up_to(tag[t].base) || me.trimmed > tag[t].base)
#endif
#ifdef PLANT_DIRECT_BELOW_BOUND
#define may_put_direct (tag[t].step == DIRECT && !has_followed)
#else
#define may_put_direct (tag[t].step == DIRECT && !has_followed && t >= me.promised)
#endif
#define may_put (t < TAG_MAX && tag[t].step == PUTTING && t >= me.promised && t > me.trimmed)

inline store(fragments) {
    me.promised = (t > me.promised -> t : me.promised);
    me.listed = me.listed | as_row((t == DELETE -> ALL : fragments), t);
    me.acked = me.acked | (me.listed & as_row(ALL, t));
    if
    :: tag[t].is_complete || acks(covers, t) ->
        tag[t].is_complete = true;
        for (i : 0 .. 2) { member[i].acked = member[i].acked & ~as_row(ALL, t) }
        check_complete_tags()
    :: else
    fi
}

/* go_on_as_ordinary(). A reader that has found k fragments may also finish the put. */
#ifdef PLANT_DIRECT_GRANTED_EARLY
#define is_granted acks(has_one, t)
#else
#define is_granted acks(has_k, t)
#endif

inline put_direct(fragments) {
    store(fragments);
    tag[t].step = (is_granted -> PUTTING : DIRECT);
    complete_last()
}

/* The writer's put drops the dead tags. That of a reader does not. */
inline put_over_dead() {
    me.listed = me.listed & (up_to(tag[t].base) | ~up_to(t - 1));
    store(OWN)
}

#define may_promise ((tag[t].step == UNUSED || tag[t].step == CLAIMING) && t > me.promised)
inline promise() { tag[t].step = CLAIMING; me.promised = t; me.granted = me.granted | bit(t) }

/* A member may drop its oldest entries at any time, but never the newest. */
#define may_trim (of(me.listed, t - 1) && me.listed > up_to(t - 1))
inline trim() { me.listed = me.listed & ~up_to(t - 1); me.trimmed = t - 1 }

/* One process for each tag and member. A request may arrive at any later time, also twice. */
proctype deliver(byte t; byte h) {
    do
    :: step(may_put_direct, put_direct(OWN))
#ifdef PLANT_DIRECT_HANDS_OFF
    :: step(may_put_direct, put_direct(ALL))
#endif
    :: step(may_put, store(OWN))
    :: step(may_put, put_over_dead())
    :: step(may_put, store(ALL))
    :: step(may_promise, promise())
    :: step(may_trim, trim())
    od
}

/* ---------------------------------------------------------------- operations */

/* Rule R, by the lists of the members that have granted the claim of t. */
#define has_granted(h) ((member[h].granted & bit(t)) != 0)
#define maybe(x, h) (!has_granted(h) || member[h].trimmed >= x -> ALL : of(member[h].listed, x))
#define shown(x, h) (has_granted(h) -> of(member[h].listed, x) : 0)
#define may_be_complete(x) (x < t && covers(maybe(x, 0), maybe(x, 1), maybe(x, 2)))
#define is_from_t0(x) \
    (!(x < 1 && may_be_complete(1)) && !(x < 2 && may_be_complete(2)) && !(x < 3 && may_be_complete(3)))
#define is_claimed (has_granted(0) + has_granted(1) + has_granted(2) >= 2)
#define may_find(x) (is_claimed && x < t && is_from_t0(x) && has_k(shown(x, 0), shown(x, 1), shown(x, 2)))

inline end_claim(x, written) {
    tag[t].step = PUTTING; tag[t].base = x; tag[t].value = tag[x].value | written;
    for (i : 0 .. 2) { member[i].granted = member[i].granted & ~bit(t) }
    complete_last()
}

/* A read may have found the register empty before any tag was complete. The write may come much later. */
#ifdef PLANT_DIRECT_ON_ANY_BASE
#define is_base(x) (tag[x].is_complete || acks(has_one, x))
#else
#define is_base(x) tag[x].is_complete
#endif
#ifdef PLANT_DIRECT_DELETE
#define may_go_direct (tag[t].step == UNUSED)
#else
#define may_go_direct (tag[t].step == UNUSED && t != DELETE)
#endif

inline go_direct(x) {
    tag[t].step = DIRECT; tag[t].is_direct = true; tag[t].base = x; tag[t].value = tag[x].value | bit(t)
}

/* With a claim, an operation writes, or puts the value that it has found again. */
#define steps_on(x) \
    :: step(may_go_direct && x < t && is_base(x), go_direct(x)) \
    :: step(may_find(x), end_claim(x, bit(t))) \
    :: step(may_find(x) && x != DELETE && t != DELETE && t < TAG_MAX, end_claim(x, 0))

proctype operate(byte t) {
    do
    :: step(may_go_direct && START == EMPTY, go_direct(0))
    :: step(is_claimed && is_from_t0(0), end_claim(0, bit(t)))
    steps_on(1)
    steps_on(2)
    steps_on(3)
    od
}

init {
    byte t, h;
    atomic {
        for (h : 0 .. 2) {
            me.listed = (START == WHOLE -> OWN : (START == HANDED_OFF && h > 0 -> ALL : 0));
            me.promised = (me.listed != 0);
            for (t : 2 .. TAG_MAX) { run deliver(t, h) }
        }
        tag[1].is_complete = (START != EMPTY);
        tag[1].value = bit(1);
        for (t : 2 .. TAG_MAX) { run operate(t) }
    }
}
