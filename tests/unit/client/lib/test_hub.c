/* Many handles and threads in one process, against real sockets and replicas (local_hosts.h). */
#include "client/lib/handle.h"
#include "core/limits.h"
#include "local_hosts.h"

#include <areg.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static int set_up(void **state)
{
    *state = local_hosts_start("rs:5,3", 3);
    return 0;
}

static int tear_down(void **state)
{
    local_hosts_stop(*state);
    return 0;
}

static struct areg_client *open_handle(const struct local_hosts *hosts)
{
    struct areg_client *client = NULL;
    assert_int_equal(areg_open(&client, local_hosts_seeds(hosts), NULL), AREG_OK);
    return client;
}

/* Write a key, read it, and compare; cmocka's asserts are for the main thread. */
static bool works(struct areg_client *client, const char *key, const char *text)
{
    struct areg_value *value = NULL;
    if (areg_put(client, key, strlen(key), text, strlen(text), NULL, NULL) != AREG_OK ||
        areg_get(client, key, strlen(key), NULL, &value, NULL) != AREG_OK)
        return false;
    const bool is_same =
        areg_value_bytes(value) == strlen(text) && memcmp(areg_value_data(value), text, strlen(text)) == 0;
    areg_value_free(value);
    return is_same;
}

/* ---------------------------------------------------------------- threads */

enum { THREAD_COUNT = 16, TURN_COUNT = 40 };

struct worker {
    pthread_t thread;
    const struct local_hosts *hosts;
    unsigned number;
    unsigned good_count;
};

/* Handles come and go while others are in use. */
static void *run_worker(void *arg)
{
    struct worker *worker = arg;
    struct areg_client *client = NULL;
    for (unsigned i = 0; i < TURN_COUNT; i++) {
        char key[32];
        char text[32];
        if (i % 10 == 0) {
            areg_close(client);
            if (areg_open(&client, local_hosts_seeds(worker->hosts), NULL) != AREG_OK)
                return NULL;
        }
        snprintf(key, sizeof key, "key %u", worker->number);
        snprintf(text, sizeof text, "value %u of %u", i, worker->number);
        worker->good_count += works(client, key, text);
    }
    areg_close(client);
    return NULL;
}

static void threads_with_handles_of_their_own_work_side_by_side(void **state)
{
    struct worker workers[THREAD_COUNT] = {0};
    for (unsigned i = 0; i < THREAD_COUNT; i++) {
        workers[i].hosts = *state;
        workers[i].number = i;
        assert_int_equal(pthread_create(&workers[i].thread, NULL, run_worker, &workers[i]), 0);
    }
    for (unsigned i = 0; i < THREAD_COUNT; i++) {
        assert_int_equal(pthread_join(workers[i].thread, NULL), 0);
        assert_int_equal(workers[i].good_count, TURN_COUNT);
    }
}

enum { ROUND_THREAD_COUNT = 4, ROUND_COUNT = 500 };

struct round_worker {
    pthread_t thread;
    struct areg_client *client;
    pthread_barrier_t *start;
    unsigned number;
    unsigned good_count;
};

static void *run_rounds(void *arg)
{
    struct round_worker *worker = arg;
    for (unsigned i = 0; i < ROUND_COUNT; i++) {
        pthread_barrier_wait(worker->start);
        bool is_good = true;
        for (unsigned j = 0; j < 1 + (worker->number + i) % ROUND_THREAD_COUNT; j++) {
            struct areg_value *value = NULL;
            is_good = areg_get(worker->client, "no", 2, NULL, &value, NULL) == AREG_ENOTFOUND && is_good;
        }
        worker->good_count += is_good;
    }
    return NULL;
}

/* At the end of each round no thread is active that could hide a lost wake-up. */
static void threads_that_end_their_wait_leave_none_asleep(void **state)
{
    struct round_worker workers[ROUND_THREAD_COUNT] = {0};
    pthread_barrier_t start;
    assert_int_equal(pthread_barrier_init(&start, NULL, ROUND_THREAD_COUNT), 0);
    for (unsigned i = 0; i < ROUND_THREAD_COUNT; i++) {
        workers[i] = (struct round_worker){.client = open_handle(*state), .start = &start, .number = i};
        assert_int_equal(pthread_create(&workers[i].thread, NULL, run_rounds, &workers[i]), 0);
    }
    for (unsigned i = 0; i < ROUND_THREAD_COUNT; i++) {
        assert_int_equal(pthread_join(workers[i].thread, NULL), 0);
        assert_int_equal(workers[i].good_count, ROUND_COUNT);
        areg_close(workers[i].client);
    }
    pthread_barrier_destroy(&start);
}

enum { CROWD_COUNT = 32, CROWD_TURN_COUNT = 100 };

struct crowd_worker {
    pthread_t thread;
    struct areg_client *client;
    unsigned number;
    unsigned good_count;
};

static void *run_crowd(void *arg)
{
    struct crowd_worker *worker = arg;
    char key[32];
    snprintf(key, sizeof key, "key %u", worker->number);
    for (unsigned i = 0; i < CROWD_TURN_COUNT; i++)
        worker->good_count += works(worker->client, key, "value");
    return NULL;
}

static void requests_of_threads_that_are_woken_together_travel_together(void **state)
{
    struct crowd_worker workers[CROWD_COUNT] = {0};
    uint64_t message_count = 0;
    uint64_t packet_count = 0;
    for (unsigned i = 0; i < CROWD_COUNT; i++) {
        workers[i].client = open_handle(*state);
        workers[i].number = i;
        assert_int_equal(pthread_create(&workers[i].thread, NULL, run_crowd, &workers[i]), 0);
    }
    for (unsigned i = 0; i < CROWD_COUNT; i++)
        assert_int_equal(pthread_join(workers[i].thread, NULL), 0);
    for (unsigned i = 0; i < CROWD_COUNT; i++) {
        assert_int_equal(workers[i].good_count, CROWD_TURN_COUNT);
        message_count += areg_counter(workers[i].client, AREG_COUNT_MESSAGES_SENT);
        packet_count += areg_counter(workers[i].client, AREG_COUNT_PACKETS_SENT);
        areg_close(workers[i].client);
    }
    printf("%.1f requests in a packet\n", (double)message_count / (double)packet_count);
    assert_true(message_count > 4 * packet_count);
}

/* ---------------------------------------------------------------- handles */

static void handles_share_their_connections(void **state)
{
    struct areg_client *one = open_handle(*state);
    struct areg_client *other = open_handle(*state);
    assert_true(works(one, "a", "1"));
    assert_true(works(other, "b", "2"));
    assert_int_equal(one->seat.line_count, 5);
    assert_int_equal(other->seat.line_count, 5);
    for (unsigned i = 0; i < 5; i++)
        assert_int_not_equal(one->seat.peers[other->seat.lines[i]], LINE_NONE);
    areg_close(one);
    assert_true(works(other, "b", "3"));
    areg_close(other);
}

static void note_value(const struct areg_result *result, void *arg)
{
    unsigned *good_count = arg;
    *good_count += result->error == AREG_OK;
    areg_value_free(result->value);
}

static void count_host(const struct areg_host_status *host, void *arg)
{
    *(unsigned *)arg += host->is_up;
}

static void hosts_are_pinged_while_operations_are_under_way(void **state)
{
    struct areg_client *client = open_handle(*state);
    assert_true(works(client, "a", "1"));
    for (unsigned i = 0; i < 300; i++) {
        unsigned done_count = 0;
        unsigned up_count = 0;
        const struct areg_request write = {.op = AREG_PUT,
                                           .key = "a",
                                           .key_bytes = 1,
                                           .data = "2",
                                           .data_bytes = 1,
                                           .done = note_value,
                                           .arg = &done_count};
        for (unsigned j = 0; j < 1 + i % 5; j++)
            assert_int_equal(areg_submit(client, &write, 1, NULL), AREG_OK);
        assert_int_equal(areg_ping(client, NULL, count_host, &up_count), AREG_OK);
        assert_int_equal(up_count, 5);
        while (done_count < 1 + i % 5)
            areg_run(client, 1000);
    }
    areg_close(client);
}

static void a_handle_that_nobody_runs_holds_up_no_other(void **state)
{
    enum { VALUE_BYTES = 1 << 20, READ_COUNT = 50 };
    struct areg_client *idle = open_handle(*state);
    struct areg_client *busy = open_handle(*state);
    char *large = test_calloc(1, VALUE_BYTES);
    assert_int_equal(areg_put(idle, "large", 5, large, VALUE_BYTES, NULL, NULL), AREG_OK);
    unsigned good_count = 0;
    const struct areg_request read = {
        .op = AREG_GET, .key = "large", .key_bytes = 5, .done = note_value, .arg = &good_count};
    for (unsigned i = 0; i < READ_COUNT; i++)
        assert_int_equal(areg_submit(idle, &read, 1, NULL), AREG_OK);
    for (unsigned i = 0; i < 200; i++)
        assert_true(works(busy, "small", "text"));
    assert_int_equal(good_count, 0);
    while (areg_run(idle, 1000) > 0)
        continue;
    assert_int_equal(good_count, READ_COUNT);
    areg_close(idle);
    areg_close(busy);
    test_free(large);
}

/* The thread sanitizer does not support threads in a forked child. */
#ifndef __SANITIZE_THREAD__
static void a_forked_child_opens_a_handle_of_its_own(void **state)
{
    struct areg_client *client = open_handle(*state);
    assert_true(works(client, "parent", "1"));
    const pid_t child = fork();
    if (child == 0) {
        struct areg_client *own = NULL;
        const bool is_good = areg_open(&own, local_hosts_seeds(*state), NULL) == AREG_OK && works(own, "child", "2");
        areg_close(own);
        _exit(is_good ? 0 : 1);
    }
    int status = -1;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_true(works(client, "parent", "3"));
    areg_close(client);
}
#endif

#define WITH_HOSTS(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_HOSTS(threads_with_handles_of_their_own_work_side_by_side),
        WITH_HOSTS(requests_of_threads_that_are_woken_together_travel_together),
        WITH_HOSTS(threads_that_end_their_wait_leave_none_asleep),
        WITH_HOSTS(handles_share_their_connections),
        WITH_HOSTS(hosts_are_pinged_while_operations_are_under_way),
        WITH_HOSTS(a_handle_that_nobody_runs_holds_up_no_other),
#ifndef __SANITIZE_THREAD__
        WITH_HOSTS(a_forked_child_opens_a_handle_of_its_own),
#endif
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
