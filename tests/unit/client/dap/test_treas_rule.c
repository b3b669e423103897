/*
 * Rule R and the T0 rule (docs/internals/protocol.md) against the truth: all states that members can be in after some
 * writes have completed and others have not, all sets of members that reply. What a get-data returns is never below the
 * largest completed tag, it is the value that was put, and if the rule lets it return something, it does.
 *
 * The rule is written down a second time here, from its text.
 */
#include "tests/unit/fixture/script.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* What has reached a member of the tags 1..tag_count: it lists those above `trimmed`. */
struct fate {
    unsigned reached; /* bit z - 1 */
    unsigned trimmed; /* 0, or the largest z that was dropped, one of those that reached it */
};

enum { FATE_MAX = 200 };

static unsigned all_fates(unsigned tag_count, struct fate fates[FATE_MAX])
{
    unsigned count = 0;
    for (unsigned reached = 0; reached < 1u << tag_count; reached++)
        for (unsigned trimmed = 0; trimmed <= tag_count; trimmed++)
            if (trimmed == 0 || (reached >> (trimmed - 1) & 1))
                fates[count++] = (struct fate){reached, trimmed};
    return count;
}

static bool lists(struct fate fate, unsigned z)
{
    return z > fate.trimmed && (fate.reached >> (z - 1) & 1);
}

static bool may_have_had(struct fate fate, unsigned z)
{
    return lists(fate, z) || fate.trimmed >= z;
}

/* ---------------------------------------------------------------- the rule, from its text */

/* The largest tag that at least so many of these repliers list or have trimmed a tag at or above as must have had a
 * completed one. */
static unsigned t0_of_all(const struct fate *fates, const unsigned *repliers, unsigned replier_count,
                          unsigned tag_count)
{
    const struct code code = asks.config.code;
    for (unsigned z = tag_count; z > 0; z--) {
        unsigned maybe = 0;
        bool is_named = false; /* listed by someone, or just what someone has trimmed */
        for (unsigned i = 0; i < replier_count; i++) {
            maybe += may_have_had(fates[repliers[i]], z);
            is_named = is_named || lists(fates[repliers[i]], z) || fates[repliers[i]].trimmed == z;
        }
        if (is_named && maybe + code.n - code_quorum(code) >= replier_count)
            return z;
    }
    return 0;
}

/* The smallest of what the first q repliers tell, and the first q + 1, and so on. */
static unsigned t0_of(const struct fate *fates, const unsigned *repliers, unsigned replier_count, unsigned tag_count)
{
    unsigned t0 = tag_count;
    for (unsigned count = code_quorum(asks.config.code); count <= replier_count; count++) {
        const unsigned told = t0_of_all(fates, repliers, count, tag_count);
        t0 = told < t0 ? told : t0;
    }
    return t0;
}

static unsigned holders_of(const struct fate *fates, const unsigned *repliers, unsigned replier_count, unsigned z)
{
    unsigned holders = 0;
    for (unsigned i = 0; i < replier_count; i++)
        holders += lists(fates[repliers[i]], z);
    return holders;
}

/* ---------------------------------------------------------------- the truth */

/* The largest tag that has reached a quorum: its put-data may have completed. */
static unsigned completed_of(const struct fate *fates, unsigned n, unsigned tag_count)
{
    for (unsigned z = tag_count; z > 0; z--) {
        unsigned reached = 0;
        for (unsigned i = 0; i < n; i++)
            reached += fates[i].reached >> (z - 1) & 1;
        if (reached >= code_quorum(asks.config.code))
            return z;
    }
    return 0;
}

/* ---------------------------------------------------------------- one case */

static void set_up(const struct fate *fates, unsigned n, unsigned tag_count, unsigned confirmed)
{
    script_reset();
    for (unsigned i = 0; i < n; i++) {
        for (unsigned z = 1; z <= tag_count; z++)
            if (lists(fates[i], z))
                script_hold(i, z);
        script.made[i].trimmed = fates[i].trimmed ? tag_of(fates[i].trimmed) : TAG_ZERO;
    }
    if (confirmed)
        script.made[0].confirmed = tag_of(confirmed);
}

static void answer_fetches(const bool *is_replier)
{
    for (unsigned turn = 0; ask->state == ASK_WAITING && ask->due.bits; turn++) {
        assert_true(turn < 100);
        const unsigned from = world.log_count;
        script_take();
        for (unsigned i = from; i < world.log_count && ask->state == ASK_WAITING; i++)
            if (is_replier[world.log[i].host_index])
                script_answer(world.log[i].host_index);
    }
}

static void judge(const struct fate *fates, unsigned n, unsigned tag_count, const unsigned *repliers,
                  unsigned replier_count, unsigned confirmed)
{
    const unsigned q = code_quorum(asks.config.code);
    const unsigned t0 = t0_of(fates, repliers, replier_count, tag_count);
    bool has_readable = false;
    for (unsigned z = t0 > 0 ? t0 : 1; z <= tag_count; z++)
        has_readable = has_readable || holders_of(fates, repliers, replier_count, z) >= asks.config.code.k;
    const bool may_return = t0 == 0 || has_readable;
    assert_true(t0 >= completed_of(fates, n, tag_count));
    assert_int_equal(ask->state, may_return ? ASK_DONE : ASK_WAITING);
    if (!may_return) {
        /* It will ask again, and soon. */
        assert_true(ask->again_ns < world.now_ns + 4 * ASK_AGAIN_NS_MIN);
        return;
    }
    if (!has_readable) {
        assert_int_equal(ask->chosen, -1);
        return;
    }
    assert_true(ask->chosen >= 0);
    const unsigned z = (unsigned)ask->tag.z;
    assert_true(z >= t0 && z <= tag_count);
    assert_true(script_read(z));
    unsigned known_holders = 0;
    bool is_known_confirmed = false;
    for (unsigned i = 0; i < replier_count; i++) {
        known_holders += lists(fates[repliers[i]], z);
        is_known_confirmed = is_known_confirmed || (repliers[i] == 0 && confirmed >= z);
    }
    assert_int_equal(ask->is_complete, known_holders >= q || is_known_confirmed);
}

/* The first q repliers answer, then the others; the rest is silent. */
static void run_case(const struct fate *fates, unsigned tag_count, const unsigned *repliers, unsigned replier_count)
{
    const unsigned n = asks.config.code.n;
    const unsigned completed = completed_of(fates, n, tag_count);
    for (unsigned is_confirmed = 0; is_confirmed <= (completed > 0); is_confirmed++) {
        bool is_replier[MEMBER_COUNT_MAX] = {false};
        set_up(fates, n, tag_count, is_confirmed ? completed : 0);
        script_begin_get(true);
        script_take();
        unsigned heard = 0;
        for (; heard < replier_count && ask->state == ASK_WAITING; heard++) {
            is_replier[repliers[heard]] = true;
            script_answer(repliers[heard]);
            assert_true(heard + 1 >= code_quorum(asks.config.code) || ask->state == ASK_WAITING);
            answer_fetches(is_replier);
        }
        /* The silent are late now. */
        for (unsigned i = 0; i < 2 && ask->state == ASK_WAITING && ask->again_ns == UINT64_MAX; i++) {
            script_pass(asks.options.hedge_ns);
            answer_fetches(is_replier);
        }
        judge(fates, n, tag_count, repliers, heard, is_confirmed ? completed : 0);
    }
}

/* All sets of q repliers in front, with all sets of the others behind. */
static void run_all_repliers(const struct fate *fates, unsigned tag_count)
{
    const unsigned n = asks.config.code.n;
    const unsigned q = code_quorum(asks.config.code);
    for (unsigned front = 0; front < 1u << n; front++) {
        if ((unsigned)__builtin_popcount(front) != q)
            continue;
        for (unsigned behind = 0; behind < 1u << n; behind++) {
            if (behind & front)
                continue;
            unsigned repliers[MEMBER_COUNT_MAX];
            unsigned count = 0;
            for (unsigned i = 0; i < n; i++)
                if (front >> i & 1)
                    repliers[count++] = i;
            for (unsigned i = 0; i < n; i++)
                if (behind >> i & 1)
                    repliers[count++] = i;
            run_case(fates, tag_count, repliers, count);
        }
    }
}

static void run_all_states(const char *code, unsigned tag_count)
{
    static struct fate possible[FATE_MAX];
    const unsigned possible_count = all_fates(tag_count, possible);
    script_open(code);
    const unsigned n = asks.config.code.n;
    unsigned digits[MEMBER_COUNT_MAX] = {0};
    for (;;) {
        struct fate fates[MEMBER_COUNT_MAX];
        for (unsigned i = 0; i < n; i++)
            fates[i] = possible[digits[i]];
        run_all_repliers(fates, tag_count);
        unsigned i = 0;
        while (i < n && ++digits[i] == possible_count)
            digits[i++] = 0;
        if (i == n)
            break;
    }
    script_close();
}

static void every_state_of_up_to_three_members_and_three_tags_is_answered_by_the_rule(void **)
{
    static const char *const codes[] = {"repl:1", "repl:2", "rs:2,2", "rs:3,1", "rs:3,2", "rs:3,3"};
    for (unsigned i = 0; i < sizeof codes / sizeof codes[0]; i++)
        run_all_states(codes[i], 3);
}

static void every_state_of_four_members_and_two_tags_is_answered_by_the_rule(void **)
{
    static const char *const codes[] = {"repl:4", "rs:4,2", "rs:4,3"};
    for (unsigned i = 0; i < sizeof codes / sizeof codes[0]; i++)
        run_all_states(codes[i], 2);
}

/* ---------------------------------------------------------------- larger ones, at random */

/* Every member's fate is drawn so that there is often a completed tag, and partial ones around it. */
static void draw(struct random_source *random, struct fate *fates, unsigned n, unsigned tag_count)
{
    for (unsigned i = 0; i < n; i++)
        fates[i] = (struct fate){0, 0};
    for (unsigned z = 1; z <= tag_count; z++) {
        const unsigned percent = (unsigned)random_below(random, 110);
        for (unsigned i = 0; i < n; i++)
            if (random_below(random, 100) < percent)
                fates[i].reached |= 1u << (z - 1);
    }
    const unsigned percent = (unsigned)random_below(random, 60);
    for (unsigned i = 0; i < n; i++)
        for (unsigned z = 1; z <= tag_count; z++)
            if ((fates[i].reached >> (z - 1) & 1) && random_below(random, 100) < percent)
                fates[i].trimmed = z;
}

static void shuffle(struct random_source *random, unsigned *order, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        order[i] = i;
    for (unsigned i = count; i > 1; i--) {
        const unsigned j = (unsigned)random_below(random, i);
        const unsigned swapped = order[i - 1];
        order[i - 1] = order[j];
        order[j] = swapped;
    }
}

static void random_states_of_many_members_are_answered_by_the_rule(void **)
{
    static const char *const codes[] = {"rs:5,3", "rs:5,2", "repl:5", "rs:6,4", "rs:7,3", "rs:9,5", "rs:9,8", "rs:4,3"};
    struct random_source random = test_random();
    for (unsigned which = 0; which < sizeof codes / sizeof codes[0]; which++) {
        script_open(codes[which]);
        const unsigned n = asks.config.code.n;
        const unsigned q = code_quorum(asks.config.code);
        for (unsigned run = 0; run < 6000; run++) {
            struct fate fates[MEMBER_COUNT_MAX];
            unsigned order[MEMBER_COUNT_MAX];
            const unsigned tag_count = 1 + (unsigned)random_below(&random, 5);
            draw(&random, fates, n, tag_count);
            shuffle(&random, order, n);
            run_case(fates, tag_count, order, q + (unsigned)random_below(&random, n - q + 1));
        }
        script_close();
    }
}

/* ---------------------------------------------------------------- to the end, whatever happens on the way */

struct event {
    uint64_t due_ns;
    unsigned member_index;
    struct get_data wanted;
};

enum { EVENT_MAX = 4096, SENT_MAX = 4096 };

static struct event events[EVENT_MAX];
static unsigned event_count;

static void take_to_events(struct random_source *random, const bool *is_silent)
{
    unsigned from = world.log_count;
    script_take();
    for (; from < world.log_count; from++) {
        const struct logged *sent = &world.log[from];
        if (is_silent[sent->host_index] || random_below(random, 20) == 0)
            continue; /* lost */
        for (unsigned copies = 1 + (random_below(random, 10) == 0); copies > 0 && event_count < EVENT_MAX; copies--)
            events[event_count++] =
                (struct event){world.now_ns + random_below(random, 20 * MS), sent->host_index, sent->wanted};
    }
}

static void step(struct random_source *random)
{
    unsigned first = event_count;
    for (unsigned i = 0; i < event_count; i++)
        if (first == event_count || events[i].due_ns < events[first].due_ns)
            first = i;
    const uint64_t wake_ns = asks_wake_ns(0);
    if (first == event_count || events[first].due_ns > wake_ns) {
        assert_true(wake_ns < UINT64_MAX);
        script_pass(wake_ns > world.now_ns ? wake_ns - world.now_ns : 0);
        asks_tell_losses(0);
        return;
    }
    const struct event event = events[first];
    events[first] = events[--event_count];
    if (event.due_ns > world.now_ns)
        world.now_ns = event.due_ns;
    script.last[event.member_index].get_data = event.wanted;
    if (random_below(random, 15) == 0)
        script_refuse(event.member_index, random_below(random, 2) ? REPLY_BUSY : REPLY_INVALID);
    else
        script_answer(event.member_index);
}

/* Some fragments are damaged, each in some way. */
static void spoil(struct random_source *random, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        struct made_member *made = &script.made[i];
        for (unsigned j = 0; j < made->held_count; j++) {
            if (random_below(random, 12))
                continue;
            const uint64_t how = random_below(random, 3);
            made->held[j].flags = how == 0 ? ENTRY_DAMAGED : 0;
            made->held[j].is_rotten = how == 1;
            made->held[j].is_bent = how == 2;
        }
    }
}

static unsigned intact_holders(const bool *is_silent, unsigned n, unsigned z)
{
    unsigned count = 0;
    for (unsigned i = 0; i < n; i++)
        for (unsigned j = 0; j < script.made[i].held_count && !is_silent[i]; j++) {
            const struct held *held = &script.made[i].held[j];
            count += tag_equal(held->tag, tag_of(z)) && !held->flags && !held->is_rotten && !held->is_bent;
        }
    return count;
}

static void one_that_can_end_ends(struct random_source *random, unsigned silent_max)
{
    struct fate fates[MEMBER_COUNT_MAX];
    const unsigned n = asks.config.code.n;
    const unsigned tag_count = 1 + (unsigned)random_below(random, 5);
    draw(random, fates, n, tag_count);
    set_up(fates, n, tag_count, 0);
    asks.random.state = random_next(random);
    if (random_below(random, 2))
        spoil(random, n);
    bool is_silent[MEMBER_COUNT_MAX] = {false};
    unsigned repliers[MEMBER_COUNT_MAX];
    unsigned replier_count = 0;
    for (unsigned i = 0; i < silent_max; i++)
        is_silent[random_below(random, n)] = random_below(random, 2);
    for (unsigned i = 0; i < n; i++)
        if (!is_silent[i])
            repliers[replier_count++] = i;
    /* In the end T0 is at most what all who can reply tell; whatever decodes above it can be returned. */
    const unsigned t0_max = t0_of(fates, repliers, replier_count, tag_count);
    bool can_end = t0_max == 0;
    for (unsigned z = t0_max; z > 0 && z <= tag_count; z++)
        can_end = can_end || intact_holders(is_silent, n, z) >= asks.config.code.k;

    event_count = 0;
    script_begin_get(random_below(random, 4) != 0);
    const uint64_t until_ns = world.now_ns + 30 * ASK_REFUSED_NS;
    while (ask->state == ASK_WAITING && world.now_ns < until_ns && world.log_count < SENT_MAX - 64 &&
           event_count < EVENT_MAX - 64) {
        take_to_events(random, is_silent);
        step(random);
    }
    if (can_end)
        assert_int_equal(ask->state, ASK_DONE);
    if (ask->state == ASK_FAILED) {
        assert_int_equal(ask->error, AREG_ECORRUPT);
        assert_int_equal(replier_count, n);
    }
    if (ask->state != ASK_DONE)
        return;
    const unsigned z = ask->chosen < 0 ? 0 : (unsigned)ask->tag.z;
    assert_true(z >= completed_of(fates, n, tag_count));
    if (z > 0 && ask->wants_value)
        assert_true(script_read(z));
}

static void whatever_can_end_ends_and_is_right_in_a_bad_network(void **)
{
    static const char *const codes[] = {"rs:5,3", "repl:3", "rs:7,3", "rs:9,5", "rs:6,6", "rs:4,2"};
    struct random_source random = test_random();
    for (unsigned which = 0; which < sizeof codes / sizeof codes[0]; which++) {
        script_open(codes[which]);
        for (unsigned run = 0; run < 1500; run++)
            one_that_can_end_ends(&random, code_tolerance(asks.config.code));
        script_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_state_of_up_to_three_members_and_three_tags_is_answered_by_the_rule),
        cmocka_unit_test(every_state_of_four_members_and_two_tags_is_answered_by_the_rule),
        cmocka_unit_test(random_states_of_many_members_are_answered_by_the_rule),
        cmocka_unit_test(whatever_can_end_ends_and_is_right_in_a_bad_network),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
