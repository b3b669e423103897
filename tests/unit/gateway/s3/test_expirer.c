/* The passes that apply lifecycle rules: their times, what they delete, and what may happen between any two calls. */
#include "gateway/gateway.h"
#include "gateway/s3/protocol/lifecycle.h"
#include "surroundings.h"
#include "tests/fault/memory.h"

#include <errno.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define RULES(rules) "<LifecycleConfiguration>" rules "</LifecycleConfiguration>"
#define RULE(filter, actions) "<Rule><Status>Enabled</Status><Filter>" filter "</Filter>" actions "</Rule>"
#define PREFIX(prefix) "<Prefix>" prefix "</Prefix>"
#define TAGGED "<Tag><Key>temporary</Key><Value>yes</Value></Tag>"
#define EXPIRE(days) "<Expiration><Days>" #days "</Days></Expiration>"
#define ABORT(days)                                                                                                    \
    "<AbortIncompleteMultipartUpload><DaysAfterInitiation>" #days                                                      \
    "</DaysAfterInitiation></AbortIncompleteMultipartUpload>"
#define TAG "temporary\tyes\t"
#define WARNING "warn: lifecycle rules will be tried again: "

#define MINUTE_NS (60 * SECOND)
#define DAY_NS (DAY_S * SECOND)

enum {
    BUCKET_ID = 7,
    BATCH_COUNT = 50, /* of deletes */
    PAGE_COUNT = 256, /* of buckets */
    LISTING_CALL = 6, /* of a pass: after two handles, the list of buckets, and two calls for the first record */
};

static struct gateway gateway;

/* ---------------------------------------------------------------- the expirer's thread, one pass at a time */

static sem_t is_waiting;
static uint64_t due_ns; /* until when it waits */

int __wrap_pthread_cond_timedwait(pthread_cond_t *woken, pthread_mutex_t *lock, const struct timespec *until);
int __wrap_pthread_cond_timedwait(pthread_cond_t *woken, pthread_mutex_t *lock, const struct timespec *until)
{
    due_ns = (uint64_t)until->tv_sec * SECOND + (uint64_t)until->tv_nsec;
    sem_post(&is_waiting);
    do
        pthread_cond_wait(woken, lock);
    while (!gateway.expirer.is_due && around.wall_ns < due_ns);
    return gateway.expirer.is_due ? 0 : ETIMEDOUT;
}

static void start_with(uint64_t day_s)
{
    surroundings_reset();
    gateway = (struct gateway){.handles = {.lock = PTHREAD_MUTEX_INITIALIZER, .hub_count = 1}};
    sem_init(&is_waiting, 0, 0);
    assert_true(expirer_start(&gateway, day_s));
    sem_wait(&is_waiting);
}

static int start(void **)
{
    start_with(DAY_S);
    return 0;
}

static int stop(void **)
{
    const unsigned call_count = around.call_count;
    expirer_stop(&gateway);
    assert_int_equal(around.call_count, call_count);
    assert_int_equal(pthread_mutex_destroy(&gateway.expirer.lock), 0); /* The thread has ended. */
    sem_destroy(&is_waiting);
    surroundings_reset();
    return 0;
}

static void restart(void)
{
    stop(NULL);
    start(NULL);
}

static void set_clock(uint64_t wall_ns)
{
    pthread_mutex_lock(&gateway.expirer.lock);
    around.wall_ns = wall_ns;
    around.log[0] = 0;
    pthread_mutex_unlock(&gateway.expirer.lock);
}

static void pass_when_due(void)
{
    set_clock(due_ns);
    pthread_cond_signal(&gateway.expirer.woken);
    sem_wait(&is_waiting);
}

/* As after a change of rules. */
static void pass_at(uint64_t wall_ns)
{
    set_clock(wall_ns);
    expirer_wake(&gateway.expirer);
    sem_wait(&is_waiting);
}

static uint64_t midnight_ns(unsigned days)
{
    return TODAY_S * SECOND + days * DAY_NS;
}

/* ---------------------------------------------------------------- the pool */

static void put_bucket(const char *name, const char *rules)
{
    pool_put_bucket(name, BUCKET_ID);
    pool_set(name, SETTING_LIFECYCLE, rules);
}

static struct item *put(const char *name)
{
    return pool_put(name, (struct s3_label){.bucket_id = BUCKET_ID});
}

static void put_many(const char *prefix, unsigned count)
{
    char name[64];
    for (unsigned i = 0; i < count; i++) {
        snprintf(name, sizeof name, "%s%03u", prefix, i);
        put(name);
    }
}

/* Two objects and an upload are due on day 2, and three objects must stay. */
static void put_mixture(void)
{
    put_bucket("logs", RULES(RULE(TAGGED, EXPIRE(1)) RULE(PREFIX("due/"), EXPIRE(1) ABORT(1))));
    item_set_tags(put("logs/tagged"), TAG);
    put("logs/due/object");
    put("logs/due/upload")->is_upload = true;
    item_set_tags(put("logs/stays/other-tag"), "temporary\tno\t");
    put("logs/stays/plain");
    put("logs/stays/upload")->is_upload = true;
}

static bool has_happened(void)
{
    return around.call_count >= around.event_call;
}

/* ---------------------------------------------------------------- what expires */

static void objects_and_uploads_go_at_the_midnight_after_their_days_and_no_earlier(void **)
{
    put_bucket("logs", RULES(RULE(PREFIX("a/"), EXPIRE(1) ABORT(2))
                                 RULE(PREFIX("b/"), "<Expiration><Date>2041-03-13T00:00:00Z</Date></Expiration>")));
    put("logs/a/object");
    put("logs/a/upload")->is_upload = true;
    put("logs/b/object");
    static const char *const lines[] = {"objects deleted: 1, uploads aborted: 0\n",
                                        "objects deleted: 0, uploads aborted: 1\n",
                                        "objects deleted: 1, uploads aborted: 0\n"};
    for (unsigned i = 0; i < 3; i++) {
        pass_at(midnight_ns(2 + i) - 1);
        assert_int_equal(pool_count("logs/"), 3 - i);
        assert_string_equal(around.log, "");
        pass_at(midnight_ns(2 + i));
        assert_int_equal(pool_count("logs/"), 2 - i);
        assert_true(text_begins(around.log, "info: lifecycle rules of logs: "));
        assert_string_equal(around.log + strlen("info: lifecycle rules of logs: "), lines[i]);
    }
    assert_int_equal(gateway.metrics.expired_count, 2);
    assert_int_equal(gateway.metrics.aborted_count, 1);
    assert_int_equal(gateway.metrics.failed_pass_count, 0);
}

static void an_object_needs_all_tags_of_a_rule_and_may_have_more(void **)
{
    put_bucket("logs", RULES(RULE("<And>" TAGGED "<Tag><Key>a</Key><Value/></Tag></And>", EXPIRE(1))));
    item_set_tags(put("logs/all"), "a\t\t" TAG);
    item_set_tags(put("logs/more"), "a\t\tb\t\t" TAG);
    item_set_tags(put("logs/stays/first"), "a\t\t");
    item_set_tags(put("logs/stays/second"), TAG);
    item_set_tags(pool_put("logs/stays/without-gateway", (struct s3_label){0}), "a\t\t" TAG);
    pass_at(midnight_ns(2));
    assert_int_equal(pool_count("logs/"), 3);
    assert_int_equal(pool_count("logs/stays/"), 3);
}

static void rules_spare_other_buckets_and_what_a_former_bucket_of_their_name_has_left(void **)
{
    put_bucket("logs", RULES(RULE("", EXPIRE(1) ABORT(1))));
    put_bucket("logs2", "");
    put("logs2/object");
    put("logs2/upload")->is_upload = true;
    pool_put("logs/stray", (struct s3_label){.bucket_id = BUCKET_ID + 1});
    pool_put("logs/stray-upload", (struct s3_label){.bucket_id = BUCKET_ID + 1})->is_upload = true;
    pool_put("logs/without-gateway", (struct s3_label){0});
    pass_at(midnight_ns(2));
    assert_string_equal(around.log, "info: lifecycle rules of logs: objects deleted: 1, uploads aborted: 0\n");
    assert_int_equal(pool_count("logs/stray"), 2);
    assert_int_equal(pool_count("logs2/"), 2);
}

static void a_pass_reaches_all_objects_of_all_buckets_once(void **)
{
    char name[32];
    for (unsigned i = 0; i < PAGE_COUNT + 2; i++) {
        snprintf(name, sizeof name, "b%03u", i);
        put_bucket(name, RULES(RULE("", EXPIRE(1))));
        snprintf(name, sizeof name, "b%03u/", i);
        put_many(name, i == 0 ? 2 * BATCH_COUNT + 1 : i == 1 ? BATCH_COUNT : 1);
    }
    const unsigned count = pool_count("b");
    pass_at(midnight_ns(2));
    assert_int_equal(pool_count("b"), 0);
    assert_int_equal(around.change_count, count);
    assert_int_equal(gateway.metrics.expired_count, count);
    assert_non_null(strstr(around.log, "of b001: objects deleted: 50, "));
}

/* Returns the calls of a pass on day 2, for a bucket with one object of day 0. */
static unsigned count_calls(const char *rules)
{
    restart();
    put_bucket("logs", rules);
    put("logs/key");
    pass_at(midnight_ns(2));
    assert_int_equal(gateway.metrics.failed_pass_count, 0);
    return around.call_count;
}

static void a_rule_costs_only_the_calls_that_it_needs(void **)
{
    const unsigned idle_count =
        count_calls(RULES("<Rule><Status>Disabled</Status><Filter/>" EXPIRE(1) ABORT(1) "</Rule>"));
    assert_int_equal(count_calls(RULES(RULE("", "<Expiration><Date>2041-03-12T00:00:00Z</Date></Expiration>"))),
                     idle_count);
    assert_int_equal(count_calls(RULES(RULE("", EXPIRE(9)))), idle_count + 1);
    assert_int_equal(count_calls(RULES(RULE("", ABORT(9)))), idle_count + 1);
    assert_int_equal(count_calls(RULES(RULE("", EXPIRE(1)))), idle_count + 5); /* It reads no tags before the delete. */
    char rules[2048];
    snprintf(rules, sizeof rules, RULES(RULE(PREFIX("%0*d"), EXPIRE(1))), (int)AREG_NAME_BYTES_MAX, 0);
    assert_int_equal(count_calls(rules), idle_count); /* No name is so long. */
}

/* ---------------------------------------------------------------- races */

static bool was_in_time; /* the object still existed, so the client's change has succeeded */

static enum areg_error remove_tag(void)
{
    if ((was_in_time = pool_find("logs/key") != NULL))
        item_set_tags(pool_find("logs/key"), "");
    return AREG_OK;
}

/* The clock of its writer is late, so only the id differs. */
static enum areg_error replace(void)
{
    struct item *item = put("logs/key");
    item->info.time_ms = midnight_ns(0) / MS;
    item->info.bytes = 1;
    item_set_tags(item, TAG);
    was_in_time = true;
    return AREG_OK;
}

/* As a copy to itself does, which keeps the id. */
static enum areg_error touch(void)
{
    if ((was_in_time = pool_find("logs/key") != NULL))
        pool_find("logs/key")->info.time_ms = around.wall_ns / MS;
    return AREG_OK;
}

static void expect_saved_by(enum areg_error (*change)(void), const char *rules)
{
    for (unsigned nth = 1;; nth++) {
        restart();
        put_bucket("logs", rules);
        item_set_tags(put("logs/key"), TAG);
        surroundings_plan(nth, change);
        was_in_time = false;
        pass_at(midnight_ns(2));
        if (was_in_time != (pool_find("logs/key") != NULL))
            fail_msg("after a change before call %u, the object is %s", nth, was_in_time ? "lost" : "still there");
        assert_int_equal(gateway.metrics.expired_count, !was_in_time);
        assert_int_equal(gateway.metrics.failed_pass_count, 0);
        if (!has_happened())
            return;
    }
}

static void an_object_stays_if_its_tag_is_removed_at_any_time_before_its_delete(void **)
{
    expect_saved_by(remove_tag, RULES(RULE(TAGGED, EXPIRE(1))));
}

static void an_object_stays_if_it_is_written_at_any_time_before_its_delete(void **)
{
#define EMPTY "<ObjectSizeLessThan>1</ObjectSizeLessThan>"
    static const char *const rules[] = {RULES(RULE(EMPTY, EXPIRE(1))),
                                        RULES(RULE("<And>" EMPTY TAGGED "</And>", EXPIRE(1)))};
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        expect_saved_by(replace, rules[i]);
        expect_saved_by(touch, rules[i]);
    }
}

static unsigned taken_count; /* by another gateway */

static enum areg_error expire_elsewhere(void)
{
    taken_count = pool_count("logs/due/") + pool_count("logs/tagged");
    pool_delete("logs/tagged");
    pool_delete("logs/due/object");
    pool_delete("logs/due/upload");
    return AREG_OK;
}

static void what_another_gateway_has_deleted_is_no_failure_and_does_not_count(void **)
{
    for (unsigned nth = 1; nth == 1 || has_happened(); nth++) {
        restart();
        put_mixture();
        taken_count = 0;
        surroundings_plan(nth, expire_elsewhere);
        pass_at(midnight_ns(2));
        assert_int_equal(gateway.metrics.expired_count + gateway.metrics.aborted_count + taken_count, 3);
        assert_int_equal(gateway.metrics.failed_pass_count, 0);
    }
}

static enum areg_error delete_rules(void)
{
    pool_set("logs", SETTING_LIFECYCLE, "");
    return AREG_OK;
}

static enum areg_error change_rules(void)
{
    pool_set("logs", SETTING_LIFECYCLE, RULES(RULE("", EXPIRE(9) ABORT(9))));
    return AREG_OK;
}

static enum areg_error delete_bucket(void)
{
    pool_delete(BUCKETS_PREFIX "logs");
    return AREG_OK;
}

static enum areg_error replace_bucket(void)
{
    pool_put_bucket("logs", BUCKET_ID + 1);
    pool_set("logs", SETTING_LIFECYCLE, RULES(RULE("", EXPIRE(1) ABORT(1))));
    return AREG_OK;
}

static void nothing_goes_if_the_rules_or_the_bucket_change_before_the_listing_has_ended(void **)
{
    static enum areg_error (*const changes[])(void) = {delete_rules, change_rules, delete_bucket, replace_bucket};
    for (size_t i = 0; i < 2 * sizeof changes / sizeof *changes; i++) {
        for (unsigned nth = 1; nth <= LISTING_CALL + 1; nth++) {
            restart();
            put_bucket("logs", RULES(RULE("", EXPIRE(1) ABORT(1))));
            put("logs/key")->is_upload = i % 2;
            surroundings_plan(nth, changes[i / 2]);
            pass_at(midnight_ns(2));
            assert_int_equal(around.change_count, 0);
            assert_string_equal(around.log, "");
        }
    }
}

static void a_change_of_rules_ends_a_pass_after_its_present_batch(void **)
{
    put_bucket("logs", RULES(RULE("", EXPIRE(1))));
    put_many("logs/", 3 * BATCH_COUNT);
    surroundings_plan(BATCH_COUNT, change_rules);
    pass_at(midnight_ns(2));
    assert_int_equal(pool_count("logs/"), 2 * BATCH_COUNT);
}

/* ---------------------------------------------------------------- failures */

static unsigned begun_count; /* calls up to the event, without the waits */

static unsigned count_begun_since(void)
{
    return around.call_count - around.wait_count - begun_count;
}

static enum areg_error be_unavailable(void)
{
    begun_count = around.call_count - around.wait_count;
    return AREG_EUNAVAIL;
}

static void if_any_call_fails_the_pass_warns_and_is_repeated_after_15_minutes(void **)
{
    for (unsigned nth = 1;; nth++) {
        restart();
        put_mixture();
        put("logs/due/second");
        surroundings_plan(nth, be_unavailable);
        pass_at(midnight_ns(2));
        assert_int_equal(gateway.metrics.expired_count + gateway.metrics.aborted_count, 7 - pool_count("logs/"));
        assert_int_equal(gateway.metrics.failed_pass_count, has_happened());
        if (!has_happened())
            return;
        if (nth > 2) { /* It has its handles. */
            assert_true(text_begins(around.log, nth == 3 ? WARNING "cannot list the buckets: the cause\n"
                                                         : WARNING "logs: the cause\n"));
            assert_int_equal(count_begun_since(), 0); /* Each further call might wait for its timeout. */
        }
        assert_int_equal(due_ns, midnight_ns(2) + 15 * MINUTE_NS);
        pass_when_due();
        assert_int_equal(gateway.metrics.failed_pass_count, 1);
        assert_int_equal(pool_count("logs/"), 3);
        assert_int_equal(pool_count("logs/stays/"), 3);
    }
}

static void a_pass_without_memory_is_repeated(void **)
{
    memory_fail(1, false);
    pass_at(midnight_ns(2));
    assert_true(memory_calm());
    assert_int_equal(gateway.metrics.failed_pass_count, 1);
    assert_int_equal(due_ns, midnight_ns(2) + 15 * MINUTE_NS);
}

static void damage_is_reported_once_and_keeps_nothing_else_from_expiring(void **)
{
    put_bucket("damaged", RULES(RULE("", EXPIRE(1))));
    pool_find(BUCKETS_PREFIX "damaged")->is_damaged = true;
    put("damaged/key");
    put_mixture();
    put("logs/due/damaged")->is_damaged = true;
    pass_at(midnight_ns(2));
    assert_string_equal(around.log, WARNING "damaged: the cause\n"
                                            "info: lifecycle rules of logs: objects deleted: 2, uploads aborted: 1\n");
    assert_int_equal(gateway.metrics.failed_pass_count, 1);
}

static void a_bucket_whose_record_cannot_be_read_does_not_get_the_rules_of_the_one_before(void **)
{
    put_bucket("logs", RULES(RULE("", EXPIRE(1))));
    put("logs/key");
    put_bucket("photos", "");
    pool_find(BUCKETS_PREFIX "photos")->is_damaged = true;
    put("photos/key");
    pass_at(midnight_ns(2));
    assert_non_null(pool_find("photos/key"));
    assert_non_null(strstr(around.log, WARNING "photos: the cause\n"));
}

static void no_rule_applies_if_one_of_them_needs_a_later_release(void **)
{
    put_bucket("logs", RULES(RULE("", EXPIRE(1)) RULE("<Suffix>.log</Suffix>", EXPIRE(1))));
    put("logs/key");
    pass_at(midnight_ns(2));
    assert_int_equal(around.change_count, 0);
    assert_string_equal(around.log, WARNING "logs: this release cannot read its rules\n");
}

static enum areg_error begin_to_stop(void)
{
    begun_count = around.call_count - around.wait_count;
    gateway.is_stopping = true;
    return AREG_OK;
}

static void a_gateway_that_stops_in_a_listing_begins_no_batch_and_no_further_bucket(void **)
{
    char name[32];
    for (unsigned i = 0; i < PAGE_COUNT; i++) {
        snprintf(name, sizeof name, "b%03u", i);
        put_bucket(name, RULES(RULE("", EXPIRE(1) ABORT(1))));
    }
    put("b000/key");
    surroundings_plan(LISTING_CALL, begin_to_stop);
    pass_at(midnight_ns(2));
    assert_int_equal(around.call_count, LISTING_CALL);
}

static void a_gateway_that_stops_only_finishes_its_present_step(void **)
{
    for (unsigned nth = 1; nth == 1 || has_happened(); nth++) {
        restart();
        put_mixture();
        put_many("logs/due/", 6);
        put_bucket("more", RULES(RULE("", EXPIRE(1))));
        put_bucket("most", RULES(RULE("", EXPIRE(1))));
        surroundings_plan(nth, begin_to_stop);
        pass_at(midnight_ns(2));
        if (has_happened()) /* The longest step reads a record in two calls, and aborts an upload. */
            assert_in_range(count_begun_since(), 0, 3);
        assert_int_equal(gateway.metrics.expired_count + gateway.metrics.aborted_count, 12 - pool_count("logs/"));
        assert_int_equal(gateway.metrics.failed_pass_count, 0);
    }
}

/* ---------------------------------------------------------------- times */

static void passes_come_in_the_first_minute_and_then_at_a_random_time_in_the_hour_after_midnight(void **)
{
    uint64_t latest_ns = 0;
    for (unsigned i = 0; i < 20; i++) {
        restart();
        assert_in_range(due_ns, midnight_ns(0), midnight_ns(0) + MINUTE_NS);
        for (unsigned day = 1; day <= 2; day++) {
            const unsigned call_count = around.call_count;
            pass_when_due();
            assert_true(around.call_count > call_count);
            assert_in_range(due_ns, midnight_ns(day), midnight_ns(day) + 60 * MINUTE_NS);
        }
        latest_ns = due_ns > latest_ns ? due_ns : latest_ns;
    }
    assert_true(latest_ns > midnight_ns(2) + MINUTE_NS);
}

static void with_short_days_rules_apply_sooner_but_a_retry_waits_for_a_second(void **state)
{
    stop(state);
    start_with(10);
    put_mixture();
    surroundings_plan(1, be_unavailable);
    pass_at(midnight_ns(0) + 19 * SECOND);
    assert_int_equal(due_ns, midnight_ns(0) + 20 * SECOND);
    pass_when_due();
    assert_int_equal(pool_count("logs/"), 3);
}

static void a_gateway_can_stop_without_a_start(void **)
{
    static struct gateway unstarted;
    expirer_stop(&unstarted);
    assert_true(unstarted.is_stopping);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        TEST(objects_and_uploads_go_at_the_midnight_after_their_days_and_no_earlier),
        TEST(an_object_needs_all_tags_of_a_rule_and_may_have_more),
        TEST(rules_spare_other_buckets_and_what_a_former_bucket_of_their_name_has_left),
        TEST(a_pass_reaches_all_objects_of_all_buckets_once),
        TEST(a_rule_costs_only_the_calls_that_it_needs),
        TEST(an_object_stays_if_its_tag_is_removed_at_any_time_before_its_delete),
        TEST(an_object_stays_if_it_is_written_at_any_time_before_its_delete),
        TEST(what_another_gateway_has_deleted_is_no_failure_and_does_not_count),
        TEST(nothing_goes_if_the_rules_or_the_bucket_change_before_the_listing_has_ended),
        TEST(a_change_of_rules_ends_a_pass_after_its_present_batch),
        TEST(if_any_call_fails_the_pass_warns_and_is_repeated_after_15_minutes),
        TEST(a_pass_without_memory_is_repeated),
        TEST(damage_is_reported_once_and_keeps_nothing_else_from_expiring),
        TEST(a_bucket_whose_record_cannot_be_read_does_not_get_the_rules_of_the_one_before),
        TEST(no_rule_applies_if_one_of_them_needs_a_later_release),
        TEST(a_gateway_that_stops_in_a_listing_begins_no_batch_and_no_further_bucket),
        TEST(a_gateway_that_stops_only_finishes_its_present_step),
        TEST(passes_come_in_the_first_minute_and_then_at_a_random_time_in_the_hour_after_midnight),
        TEST(with_short_days_rules_apply_sooner_but_a_retry_waits_for_a_second),
        cmocka_unit_test(a_gateway_can_stop_without_a_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
