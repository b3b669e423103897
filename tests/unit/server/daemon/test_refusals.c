/* Refusals: all are counted, and each is logged once. */
#include "server/daemon/refusals.h"
#include "tests/unit/server/daemon/capture.h"

#define START_NS UINT64_C(1000000000000)

static const struct log LOG = {.level = LOG_INFO, .format = LOG_TEXT, .host = "s1"};
static const struct caller WEB = {.address = "10.0.0.5", .has_key = true, .key.bytes = {0xab}, .name = "web"};

static unsigned count_of(const char *text, const char *part)
{
    unsigned count = 0;
    for (; (text = strstr(text, part)); text++)
        count++;
    return count;
}

static void refuse_repeatedly(const struct log *log)
{
    struct refusals *refusals = refusals_create(log);
    struct caller moved = WEB;
    struct refusal_figures figures;
    strcpy(moved.address, "10.0.0.6");
    refusals_note(refusals, START_NS, REFUSAL_REMOVED, &WEB);
    refusals_note(refusals, START_NS + 1, REFUSAL_REMOVED, &moved);
    refusals_note(refusals, START_NS + 2, REFUSAL_FORGED, &WEB);
    refusals_note(refusals, START_NS + LOG_LIMIT_REPEAT_NS - 1, REFUSAL_REMOVED, &moved);
    refusals_note(refusals, START_NS + LOG_LIMIT_REPEAT_NS, REFUSAL_REMOVED, &WEB);
    refusals_figures(refusals, &figures);
    assert_int_equal(figures.counts[REFUSAL_REMOVED], 4);
    assert_int_equal(figures.counts[REFUSAL_FORGED], 1);
    refusals_destroy(refusals);
}

static void a_key_is_logged_once_in_ten_minutes_for_each_kind(void **state)
{
    char text[4096];
    capture(state, &LOG, refuse_repeatedly, text, sizeof text);
    assert_int_equal(count_of(text, "refused a connection from 10.0.0.5 (web, key ab00"), 2);
    assert_int_equal(count_of(text, "the key was removed"), 2);
    assert_int_equal(count_of(text, "changed, invented or replayed"), 1);
}

/** Each second for ten minutes: the first caller, and ten new ones. */
static void refuse_a_crowd(const struct log *log)
{
    struct refusals *refusals = refusals_create(log);
    struct refusal_figures figures;
    uint64_t now_ns = START_NS;
    for (unsigned i = 0; i < 600 * 11; i++) {
        struct caller caller = {0};
        snprintf(caller.address, sizeof caller.address, "a%u", i % 11 ? i : 0);
        now_ns = START_NS + i / 11 * UINT64_C(1000000000);
        refusals_note(refusals, now_ns, REFUSAL_OPEN, &caller);
    }
    refusals_note(refusals, now_ns, REFUSAL_REMOVED, &WEB);
    refusals_figures(refusals, &figures);
    assert_int_equal(figures.counts[REFUSAL_OPEN], 600 * 11);
    refusals_destroy(refusals);
}

static void a_crowd_neither_floods_the_log_nor_hides_other_kinds(void **state)
{
    static char text[1 << 17];
    capture(state, &LOG, refuse_a_crowd, text, sizeof text);
    assert_int_equal(count_of(text, "it has no key"), 60 * LOG_LIMIT_COUNT_MAX);
    assert_int_equal(count_of(text, "from a0:"), 1);
    assert_contains(text, "similar messages suppressed");
    assert_contains(text, "(web, key ab00");
}

static void deny(const struct log *log)
{
    struct refusals *refusals = refusals_create(log);
    struct refusal_figures figures;
    const struct request put = {.kind = MESSAGE_PUT_DATA, .key = slice_borrow("x\n\033", 3)};
    for (unsigned i = 0; i < 2; i++) {
        refusals_note_denied(refusals, START_NS, DENIAL_ROLE, &WEB, ROLE_READ, &put);
        refusals_note_denied(refusals, START_NS, DENIAL_PREFIX, &WEB, ROLE_WRITE, &put);
    }
    refusals_figures(refusals, &figures);
    assert_int_equal(figures.denied_count, 4);
    refusals_destroy(refusals);
}

static void a_denied_request_is_logged_with_its_cause(void **state)
{
    char text[4096];
    capture(state, &LOG, deny, text, sizeof text);
    assert_int_equal(count_of(text, "denied a request from 10.0.0.5 (web, key ab00"), 2);
    assert_contains(text, "the role read may not write");
    assert_contains(text, "do not allow it to write \"x\\x0a\\x1b\"");
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, scratch_create, scratch_destroy)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_key_is_logged_once_in_ten_minutes_for_each_kind),
        CASE(a_crowd_neither_floods_the_log_nor_hides_other_kinds),
        CASE(a_denied_request_is_logged_with_its_cause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
