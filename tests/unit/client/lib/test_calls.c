/*
 * Calls that do not block: each kind, their pauses, and their life from areg_call_begin() to areg_call_free().
 */
#include "calling.h"

#include <pthread.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

static const struct areg_record three[] = {
    {.data = "a", .data_bytes = 1}, {.data = "b", .data_bytes = 1}, {.data = "c", .data_bytes = 1}};

static enum areg_error resume(struct areg_call *call, enum areg_change change, const char *text)
{
    assert_int_equal(call->state, AREG_CALL_PAUSED);
    assert_ok(areg_call_resume(client, call, change, text, strlen(text)));
    return await(call);
}

static enum areg_error cancel(struct areg_call *call)
{
    assert_ok(areg_call_cancel(client, call));
    return finish(call);
}

/* ---------------------------------------------------------------- the kinds */

static void registers_are_read_written_and_deleted(void **)
{
    EXPECT(AREG_ENOTFOUND, GET, "k");
    const struct areg_tag first = RUN(PUT, "k", DATA("one"))->tag;
    assert_memory_equal(&RUN(GET, "k")->tag, &first, sizeof first);
    RUN(PUT, "k", DATA("three"), .base = &first);
    EXPECT(AREG_ESTALE, PUT, "k", DATA("late"), .base = &first);
    EXPECT(AREG_ESTALE, DEL, "k", .base = &first);
    assert_data(RUN(GET, "k"), "three");
    assert_int_equal(RUN(STAT, "k")->data_bytes, 5);
    RUN(PUT, "k");
    assert_non_null(RUN(GET, "k")->data);
    RUN(DEL, "k");
    EXPECT(AREG_ENOTFOUND, STAT, "k");
}

static void counters_and_fenced_registers_keep_their_rules(void **)
{
    assert_int_equal(RUN(INCREMENT, "n", .delta = 5)->sum, 5);
    assert_int_equal(RUN(INCREMENT, "n", .delta = -7)->sum, -2);
    EXPECT(AREG_ENOTFOUND, FENCED_GET, "f", .token = 2);
    EXPECT(AREG_ESTALE, FENCED_PUT, "f", .token = 1, DATA("old"));
    RUN(FENCED_PUT, "f", .token = 2, DATA("new"));
    assert_data(RUN(FENCED_GET, "f", .token = 3), "new");
    assert_non_null(strstr(EXPECT(AREG_EINVAL, INCREMENT, "f", .delta = 1)->detail, "other than a counter"));
}

static void a_create_succeeds_only_without_a_value(void **)
{
    struct areg_tag tag;
    const struct areg_tag first = RUN(CREATE, "k", DATA("one"))->tag;
    assert_int_equal(areg_create(client, "k", 1, "two", 3, NULL, &tag), AREG_ESTALE);
    assert_memory_equal(&tag, &first, sizeof tag);
    RUN(DEL, "k");
    assert_ok(areg_create(client, "k", 1, "", 0, NULL, NULL));
    EXPECT(AREG_ESTALE, CREATE, "k", DATA("four"));
    assert_data(RUN(GET, "k"), "");
}

static void a_create_with_an_unknown_outcome_gives_the_tag_of_its_write(void **)
{
    struct areg_tag tag;
    set_faults(LOCAL_DROPS_PUTS);
    const enum areg_error error =
        areg_create(client, "k", 1, "", 0, &(struct areg_op_options){.timeout_ms = 100}, &tag);
    assert_int_equal(error, tag.z > 0 ? AREG_EMAYBE : AREG_EUNAVAIL); /* A slow machine may not reach the write. */
}

struct rival {
    struct areg_client *client;
    pthread_t thread;
    char name;
    enum areg_error error;
};

static void *create_as_rival(void *arg)
{
    struct rival *rival = arg;
    rival->error = areg_create(rival->client, "k", 1, &rival->name, 1, NULL, NULL);
    return NULL;
}

static void one_of_several_rivals_creates_a_register(void **)
{
    enum { RIVAL_COUNT = 4 };
    struct rival rivals[RIVAL_COUNT];
    for (unsigned round = 0; round < 10; round++) {
        unsigned winner_count = 0;
        for (unsigned i = 0; i < RIVAL_COUNT; i++) {
            rivals[i].name = (char)('a' + i);
            assert_ok(areg_clone(&rivals[i].client, client));
            assert_int_equal(pthread_create(&rivals[i].thread, NULL, create_as_rival, &rivals[i]), 0);
        }
        for (unsigned i = 0; i < RIVAL_COUNT; i++) {
            assert_int_equal(pthread_join(rivals[i].thread, NULL), 0);
            areg_close(rivals[i].client);
            if (rivals[i].error == AREG_ESTALE)
                continue;
            assert_ok(rivals[i].error);
            assert_data(RUN(GET, "k"), (char[]){rivals[i].name, 0});
            winner_count++;
        }
        assert_int_equal(winner_count, 1);
        RUN(DEL, "k");
    }
}

static void an_update_pauses_for_each_try(void **)
{
    struct areg_call *call = BEGIN(UPDATE, "k");
    assert_ok(await(call));
    assert_null(call->data);
    RUN(PUT, "k", DATA("rival"));
    assert_int_equal(areg_call_resume(client, call, AREG_WRITE, NULL, 1), AREG_EINVAL);
    assert_int_equal(areg_call_resume(client, call, AREG_WRITE, "", AREG_VALUE_BYTES_MAX + 1), AREG_ETOOBIG);
    assert_ok(resume(call, AREG_WRITE, "lost"));
    assert_data(call, "rival");
    assert_ok(resume(call, AREG_WRITE, "mine"));
    assert_int_equal(call->state, AREG_CALL_ENDED);
    assert_int_equal(areg_call_resume(client, call, AREG_LEAVE, NULL, 0), AREG_EINVAL);
    areg_call_free(call);
    assert_ok(resume(RUN(UPDATE, "k"), AREG_LEAVE, "ignored"));
    assert_data(RUN(GET, "k"), "mine");
    assert_ok(resume(RUN(UPDATE, "k"), AREG_DELETE, ""));
    EXPECT(AREG_ENOTFOUND, GET, "k");
}

/* The keys or records of all batches, with a blank after each batch that has any. */
static void assert_batches(struct areg_call *call, const char *expected)
{
    char text[64] = "";
    char *end = text;
    for (bool goes_on = true; goes_on;) {
        for (size_t i = 0; i < call->count; i++)
            end = call->keys ? mempcpy(end, call->keys[i].key, call->keys[i].key_bytes)
                             : mempcpy(end, call->records[i].data, call->records[i].data_bytes);
        end = mempcpy(end, " ", call->count > 0 ? 1 : 0);
        goes_on = call->state == AREG_CALL_PAUSED;
        if (goes_on)
            assert_ok(resume(call, AREG_LEAVE, ""));
    }
    assert_string_equal(text, expected);
}

static void a_listing_pauses_after_each_batch(void **)
{
    reopen(2);
    const char *const keys[] = {"c", "b/2", "a", "b/1", "d", "gone"};
    for (unsigned i = 0; i < 6; i++)
        RUN(PUT, keys[i]);
    RUN(DEL, "gone");
    assert_batches(RUN(LIST, "", .count_max = 2), "ab/1 b/2c d ");
    assert_batches(RUN(LIST, "b/"), "b/1b/2 ");
    assert_batches(RUN(LIST, "", DATA("b/1")), "b/2cd ");
    assert_batches(RUN(LIST, "none"), "");
    reopen(0); /* It has no cluster file yet. */
    assert_batches(RUN(LIST, "a"), "a ");
}

static void a_log_is_appended_to_read_in_batches_and_trimmed(void **)
{
    const uint64_t tag = 7;
    const uint64_t last = RUN(LOG_APPEND, "l", .records = three, .record_count = 3)->position;
    const struct areg_record tagged = {.tags = &tag, .tag_count = 1, .data = "t", .data_bytes = 1};
    RUN(LOG_APPEND, "l", .records = &tagged, .record_count = 1, .after = &last);
    EXPECT(AREG_ESTALE, LOG_APPEND, "l", .records = three, .record_count = 1, .after = &last);
    assert_batches(RUN(LOG_NEXT, "l", .count_max = 3), "abc t ");
    assert_batches(RUN(LOG_PREV, "l", .position = AREG_LOG_END, .count_max = 2), "tc ba ");
    assert_int_equal(RUN(LOG_NEXT, "l", .tag = tag)->records[0].tags[0], tag);
    RUN(LOG_TRIM, "l", .position = last);
    const struct areg_call *tail = RUN(LOG_TAIL, "l");
    assert_int_equal(tail->position, last + 1);
    assert_int_equal(tail->trimmed, last - 1);
    assert_batches(RUN(LOG_NEXT, "l"), "ct ");
}

static bool take_one(const struct areg_record *record, void *arg)
{
    *(char *)arg = *(const char *)record->data;
    return false;
}

static void a_follower_never_skips_silently(void **)
{
    char found = 0;
    struct areg_log_cursor cursor = {0};
    const uint64_t last = RUN(LOG_APPEND, "l", .records = three, .record_count = 3)->position;
    assert_ok(areg_log_follow(client, "l", 1, &cursor, NULL, take_one, &found));
    assert_ok(areg_log_follow(client, "l", 1, &cursor, NULL, take_one, &found));
    assert_int_equal(found, 'b');
    assert_int_equal(cursor.position, last);
    assert_int_equal(cursor.log_id, RUN(LOG_TAIL, "l")->id);
    assert_int_equal(RUN(LOG_NEXT, "l", .position = last + 1)->count, 0);
    assert_non_null(strstr(EXPECT(AREG_ESTALE, LOG_NEXT, "l", .position = last + 2)->detail, "beyond the end"));

    struct areg_call *waiter = BEGIN(LOG_NEXT, "l", .position = last + 1, .wait_ms = AREG_FOREVER);
    assert_runs_for(waiter, 10);
    RUN(DEL, "l");
    assert_int_equal(finish(waiter), AREG_ESTALE);
    RUN(LOG_APPEND, "l", .records = three, .record_count = 3);
    const struct areg_log_cursor before = cursor;
    assert_int_equal(areg_log_follow(client, "l", 1, &cursor, NULL, take_one, &found), AREG_ESTALE);
    assert_non_null(strstr(areg_detail(client), "made anew"));
    assert_memory_equal(&cursor, &before, sizeof cursor);
}

/* ---------------------------------------------------------------- requests */

static void assert_refused(const struct areg_call_request *request, enum areg_error error, const char *words)
{
    struct areg_call *call = &(struct areg_call){0};
    assert_int_equal(areg_call_begin(client, request, &call), error);
    assert_null(call);
    assert_non_null(strstr(areg_detail(client), words));
}

static void invalid_requests_are_refused_at_once(void **)
{
    assert_refused(&REQUEST(GET, ""), AREG_EINVAL, "a key must have");
    assert_refused(&REQUEST(PUT, "k", .data_bytes = 1), AREG_EINVAL, "missing");
    assert_refused(&REQUEST(PUT, "k", .data = "", .data_bytes = AREG_VALUE_BYTES_MAX + 1), AREG_ETOOBIG, "16 MiB");
    assert_refused(&REQUEST(CREATE, "k", .base = &(struct areg_tag){0}), AREG_EINVAL, "its own base");
    assert_refused(&REQUEST(QUEUE_PUSH, "k", .delay_ms = AREG_FOREVER), AREG_EINVAL, "49 days");
    struct areg_call *call;
    struct areg_client *copy;
    assert_int_equal(areg_call_begin(NULL, &REQUEST(GET, "k"), &call), AREG_EINVAL);
    assert_int_equal(areg_clone(&copy, NULL), AREG_EINVAL);
    assert_false(areg_call_next(NULL, AREG_FOREVER, &call));
}

static void structs_of_a_later_release_work_unless_they_use_it(void **)
{
    struct {
        struct areg_call_request known;
        uint64_t added;
    } later = {REQUEST(PUT, "k", .struct_bytes = sizeof later), 0};
    struct areg_call *call;
    assert_ok(areg_call_begin(client, &later.known, &call));
    assert_ok(finish(call));
    later.added = 1;
    assert_refused(&later.known, AREG_EINVAL, "later release");
    assert_refused(&(struct areg_call_request){.kind = AREG_CALL_GET, .reserved = 1}, AREG_EINVAL, "later release");
    assert_refused(&(struct areg_call_request){.kind = 1000}, AREG_EINVAL, "later release");
    assert_refused(&REQUEST(GET, "k", .flags = 1U << 31), AREG_EINVAL, "later release");

    struct {
        struct areg_take_options known;
        uint64_t added;
    } options = {{.struct_bytes = sizeof options}, 0};
    struct areg_job job;
    assert_int_equal(areg_queue_take_with(client, "q", 1, NULL, &options.known, &job), AREG_ENOTFOUND);
    options.added = 1;
    assert_int_equal(areg_queue_take_with(client, "q", 1, NULL, &options.known, &job), AREG_EINVAL);
    assert_int_equal(areg_queue_take_with(client, "q", 1, NULL, &(struct areg_take_options){.reserved = 1}, &job),
                     AREG_EINVAL);
}

static void a_request_is_copied_with_all_that_it_points_to(void **)
{
    char text[] = "k";
    uint64_t tag = 7;
    uint64_t after = 0;
    struct areg_record record = {.tags = &tag, .tag_count = 1, .data = text, .data_bytes = 1};
    reopen(1);
    struct areg_call *calls[] = {BEGIN(PUT, "sent at once", DATA(text)), BEGIN(PUT, text, DATA(text)),
                                 BEGIN(CREATE, "created", DATA(text)),
                                 BEGIN(LOG_APPEND, "l", .records = &record, .record_count = 1, .after = &after)};
    text[0] = 'x';
    tag = after = 9;
    record = (struct areg_record){0};
    for (unsigned i = 0; i < 4; i++)
        assert_ok(finish(calls[i]));
    assert_text(client, "sent at once", "k");
    assert_text(client, "k", "k");
    assert_text(client, "created", "k");
    assert_batches(RUN(LOG_NEXT, "l", .tag = 7), "k ");
}

/* ---------------------------------------------------------------- waiting */

static void only_calls_that_ask_for_it_are_reported_and_once(void **)
{
    struct areg_call *next;
    struct areg_call *silent = BEGIN(PUT, "k");
    areg_call_free(BEGIN(PUT, "k", .flags = AREG_CALL_REPORT));
    struct areg_call *call = BEGIN(PUT, "k", .flags = AREG_CALL_REPORT, .arg = &next);
    assert_true(areg_call_next(client, AREG_FOREVER, &next));
    assert_ptr_equal(next, call);
    assert_ptr_equal(call->arg, &next);
    assert_false(areg_call_next(client, AREG_FOREVER, &next));
    assert_ok(finish(call));
    assert_ok(finish(silent));
}

static void the_descriptor_stays_readable_until_a_new_call_is_sent(void **)
{
    struct areg_call *next;
    RUN(PUT, "k");
    while (areg_call_next(client, AREG_NO_WAIT, &next) || is_readable(20))
        continue;
    struct areg_call *ended = BEGIN(LOG_TAIL, "");
    struct areg_call *call = BEGIN(GET, "k");
    assert_true(areg_call_next(client, AREG_NO_WAIT, &next));
    assert_true(is_readable(0));
    assert_int_equal(finish(ended), AREG_EINVAL);
    assert_ok(finish(call));
}

static void a_call_that_sleeps_lets_the_event_loop_sleep(void **)
{
    struct areg_call *next;
    const uint64_t token = RUN(LOCK_ACQUIRE, "l", .lease_ms = AREG_FOREVER)->token;
    struct areg_call *keep = BEGIN(LOCK_KEEP, "l", .token = token, .lease_ms = 600000, .left_ms = 600000);
    for (unsigned i = 0; is_readable(50); i++) {
        assert_in_range(i, 0, 100);
        areg_call_next(client, AREG_NO_WAIT, &next);
    }
    assert_int_equal(cancel(keep), AREG_ECANCELED);
}

static void an_interrupt_ends_the_wait_but_not_the_call(void **)
{
    struct areg_call *next;
    struct areg_call *call = BEGIN(QUEUE_TAKE, "q", .wait_ms = AREG_FOREVER, .flags = AREG_CALL_REPORT);
    areg_interrupt(client);
    assert_int_equal(areg_call_wait(client, call, AREG_NO_WAIT), AREG_EBUSY);
    assert_int_equal(areg_call_wait(client, call, AREG_FOREVER), AREG_ECANCELED);
    areg_interrupt(client);
    assert_false(areg_call_next(client, AREG_FOREVER, &next));
    RUN(QUEUE_PUSH, "q");
    assert_ok(finish(call));
}

static void a_running_call_is_refused_by_another_handle(void **)
{
    struct areg_client *other;
    assert_ok(areg_clone(&other, client));
    struct areg_call *call = BEGIN(PUT, "k");
    assert_int_equal(areg_call_wait(other, call, AREG_FOREVER), AREG_EINVAL);
    assert_int_equal(areg_call_cancel(other, call), AREG_EINVAL);
    areg_close(other);
    assert_ok(finish(call));
}

static void begin_in_callback(const struct areg_result *result, void *arg)
{
    struct areg_call **call = arg;
    assert_ok(result->error);
    *call = BEGIN(INCREMENT, "n", .delta = 1);
    assert_int_equal(areg_call_wait(client, *call, AREG_FOREVER), AREG_EINVAL);
}

static void a_callback_may_begin_a_call_but_not_wait_for_it(void **)
{
    struct areg_call *call = NULL;
    const struct areg_request put = {
        .op = AREG_PUT, .key = "k", .key_bytes = 1, .done = begin_in_callback, .arg = (void *)&call};
    assert_ok(areg_submit(client, &put, 1, NULL));
    while (!call)
        areg_run(client, AREG_FOREVER);
    assert_ok(finish(call));
}

static enum areg_change use_the_handle(const void *data, size_t data_bytes, struct areg_value **next, void *arg)
{
    (void)data, (void)data_bytes, (void)next, (void)arg;
    assert_int_equal(areg_run(client, AREG_FOREVER), 0);
    assert_ok(areg_increment(client, "n", 1, 1, NULL, NULL));
    areg_close(client);
    return AREG_LEAVE;
}

static void the_callback_of_an_update_does_not_wait_for_that_update(void **)
{
    assert_ok(areg_update(client, "n", 1, NULL, use_the_handle, NULL, NULL));
    assert_text(client, "n", "1");
}

/* ---------------------------------------------------------------- the end of a call */

static void a_call_can_be_canceled_in_each_state(void **)
{
    set_faults(LOCAL_SILENT);
    reopen(1);
    struct areg_call *mapless = BEGIN(LIST, "");
    struct areg_call *submitted = BEGIN(INCREMENT, "n", .delta = 1);
    struct areg_call *without_turn = BEGIN(INCREMENT, "n", .delta = 1);
    struct areg_call *without_ticket = BEGIN(PUT, "n");
    assert_runs_for(submitted, 5);
    assert_int_equal(cancel(mapless), AREG_ECANCELED);
    assert_int_equal(cancel(without_turn), AREG_ECANCELED);
    assert_int_equal(cancel(without_ticket), AREG_ECANCELED);
    assert_int_equal(cancel(submitted), AREG_ECANCELED);

    set_faults(0);
    reopen(0);
    EXPECT(AREG_ENOTFOUND, GET, "n");
    RUN(LOG_APPEND, "l", .records = three, .record_count = 3);
    RUN(PUT, "k");
    struct areg_call *paused[] = {BEGIN(UPDATE, "n"), BEGIN(LIST, "", .count_max = 1),
                                  BEGIN(LOG_NEXT, "l", .count_max = 1)};
    for (unsigned i = 0; i < 3; i++) {
        assert_ok(await(paused[i]));
        assert_int_equal(cancel(paused[i]), AREG_ECANCELED);
    }
    struct areg_call *waiting = BEGIN(LOG_NEXT, "empty", .wait_ms = AREG_FOREVER);
    assert_runs_for(waiting, 20);
    assert_int_equal(cancel(waiting), AREG_ECANCELED);
    struct areg_call *ended = BEGIN(PUT, "k");
    assert_ok(await(ended));
    assert_ok(cancel(ended));
    assert_int_equal(cancel(begin_until_write(REQUEST(INCREMENT, "n", .delta = 1))), AREG_EMAYBE);
    assert_ok(areg_call_cancel(client, NULL));
}

static void closing_ends_all_calls_and_keeps_their_results(void **)
{
    reopen(8);
    RUN(PUT, "k", DATA("kept"));
    struct areg_call *ended = BEGIN(GET, "k");
    struct areg_call *paused = BEGIN(UPDATE, "k");
    assert_ok(await(ended));
    assert_ok(await(paused));
    struct areg_call *writing = begin_until_write(REQUEST(PUT, "w"));
    set_faults(LOCAL_SILENT);
    struct areg_call *running[] = {paused, BEGIN(CREATE, "k"), BEGIN(LIST, ""), BEGIN(LOG_TAIL, "l"),
                                   BEGIN(LOCK_ACQUIRE, "a", .wait_ms = AREG_FOREVER)};
    areg_call_free(BEGIN(GET, "k"));
    assert_runs_for(writing, 5);
    areg_close(client);
    client = NULL;
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(running[i]->state, AREG_CALL_ENDED);
        assert_int_equal(finish(running[i]), AREG_ECANCELED);
    }
    assert_int_equal(finish(writing), AREG_EMAYBE);
    assert_data(ended, "kept");
    areg_call_free(ended);
}

enum { FREED_COUNT = 100 };

static void *free_calls(void *arg)
{
    struct areg_call **calls = arg;
    for (unsigned i = 0; i < FREED_COUNT; i++) {
        areg_call_lease_left_ms(calls[i]);
        areg_call_free(calls[i]);
    }
    return NULL;
}

static void calls_go_on_when_another_thread_frees_them(void **)
{
    for (unsigned closes = 0; closes < 2; closes++) {
        struct areg_call *calls[FREED_COUNT];
        pthread_t thread;
        for (unsigned i = 0; i < FREED_COUNT; i++)
            calls[i] = i % 2 ? BEGIN(INCREMENT, "n", .delta = 1, .flags = AREG_CALL_REPORT) : BEGIN(LOCK_ACQUIRE, "l");
        assert_int_equal(pthread_create(&thread, NULL, free_calls, (void *)calls), 0);
        while (!closes && areg_run(client, AREG_FOREVER) > 0)
            continue;
        reopen(0);
        assert_int_equal(pthread_join(thread, NULL), 0);
        assert_int_equal(RUN(INCREMENT, "n")->sum, FREED_COUNT / 2);
    }
}

static void a_paused_update_that_is_freed_holds_up_no_other_call(void **)
{
    struct areg_call *update = BEGIN(UPDATE, "n", .timeout_ms = AREG_FOREVER);
    assert_ok(await(update));
    struct areg_call *increment = BEGIN(INCREMENT, "n", .delta = 1);
    assert_runs_for(increment, 10);
    areg_call_free(update);
    assert_ok(finish(increment));
}

static bool child_is_refused(struct areg_call *running, struct areg_call *paused)
{
    struct areg_call *call;
    struct areg_client *copy;
    const bool is_refused = areg_call_begin(client, &REQUEST(GET, "k"), &call) == AREG_EINVAL &&
                            areg_call_wait(client, running, AREG_FOREVER) == AREG_EINVAL &&
                            areg_call_cancel(client, running) == AREG_EINVAL &&
                            areg_call_resume(client, paused, AREG_DELETE, NULL, 0) == AREG_EINVAL &&
                            !areg_call_next(client, AREG_FOREVER, &call) && areg_clone(&copy, client) == AREG_EINVAL;
    areg_close(client);
    const bool has_ended = running->state == AREG_CALL_ENDED;
    areg_call_free(running);
    areg_call_free(paused);
    return is_refused && has_ended;
}

static void a_forked_child_leaves_the_calls_to_its_parent(void **)
{
    struct areg_call *paused = RUN(UPDATE, "k");
    struct areg_call *running = BEGIN(INCREMENT, "n", .delta = 1);
    int status;
    const pid_t child = fork();
    if (child == 0)
        _exit(!child_is_refused(running, paused));
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_ok(finish(running));
    assert_ok(resume(paused, AREG_WRITE, "parent"));
    assert_text(client, "n", "1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH_WAYS(registers_are_read_written_and_deleted),
        BOTH_WAYS(counters_and_fenced_registers_keep_their_rules),
        BOTH_WAYS(a_create_succeeds_only_without_a_value),
        WAITING(a_create_with_an_unknown_outcome_gives_the_tag_of_its_write),
        WAITING(one_of_several_rivals_creates_a_register),
        BOTH_WAYS(an_update_pauses_for_each_try),
        BOTH_WAYS(a_listing_pauses_after_each_batch),
        BOTH_WAYS(a_log_is_appended_to_read_in_batches_and_trimmed),
        BOTH_WAYS(a_follower_never_skips_silently),
        WAITING(invalid_requests_are_refused_at_once),
        WAITING(structs_of_a_later_release_work_unless_they_use_it),
        WAITING(a_request_is_copied_with_all_that_it_points_to),
        WAITING(only_calls_that_ask_for_it_are_reported_and_once),
        POLLING(the_descriptor_stays_readable_until_a_new_call_is_sent),
        POLLING(a_call_that_sleeps_lets_the_event_loop_sleep),
        WAITING(an_interrupt_ends_the_wait_but_not_the_call),
        WAITING(a_running_call_is_refused_by_another_handle),
        BOTH_WAYS(a_callback_may_begin_a_call_but_not_wait_for_it),
        WAITING(the_callback_of_an_update_does_not_wait_for_that_update),
        BOTH_WAYS(a_call_can_be_canceled_in_each_state),
        BOTH_WAYS(closing_ends_all_calls_and_keeps_their_results),
        WAITING(calls_go_on_when_another_thread_frees_them),
        POLLING(a_paused_update_that_is_freed_holds_up_no_other_call),
        BOTH_WAYS(a_forked_child_leaves_the_calls_to_its_parent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
