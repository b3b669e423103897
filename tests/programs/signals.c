/* A program that interrupts, and ends, threads that wait for the library. */
#define _GNU_SOURCE
#include "busy.h"

#include <signal.h>
#include <sys/time.h>
#include <unistd.h>

/* ---------------------------------------------------------------- areg_interrupt() */

static struct areg_client *_Atomic interrupted;

static void on_alarm(int signal_number)
{
    (void)signal_number;
    areg_interrupt(interrupted);
}

static void set_alarm(struct areg_client *client)
{
    interrupted = client;
    const struct itimerval soon = {.it_value.tv_usec = 50000};
    setitimer(ITIMER_REAL, &soon, NULL);
}

static bool note_key(const void *key, size_t key_bytes, struct areg_tag tag, void *arg)
{
    (void)key, (void)key_bytes, (void)tag, (void)arg;
    return true;
}

static void note_host(const struct areg_host_status *host, void *arg)
{
    (void)host, (void)arg;
}

static void note_done(const struct areg_result *result, void *arg)
{
    *(enum areg_error *)arg = result->error;
}

static bool is_soon(double begin_s)
{
    return now_s() - begin_s < 1;
}

static void a_signal_ends_every_blocking_call(void)
{
    const struct areg_op_options never = {.timeout_ms = AREG_FOREVER};
    struct areg_client *client = open_nothing();
    struct areg_value *value;
    for (unsigned i = 0; i < 6; i++) {
        const double begin_s = now_s();
        set_alarm(client);
        const enum areg_error error = i == 0   ? areg_get(client, "k", 1, &never, &value, NULL)
                                      : i == 1 ? areg_put(client, "k", 1, "v", 1, &never, NULL)
                                      : i == 2 ? areg_del(client, "k", 1, &never, NULL)
                                      : i == 3 ? areg_stat(client, "k", 1, &never, NULL, NULL)
                                      : i == 4 ? areg_list(client, "", 0, &never, note_key, NULL)
                                               : areg_ping(client, &never, note_host, NULL);
        MUST(error == AREG_ECANCELED);
        MUST(is_soon(begin_s));
    }
    areg_close(client);
}

static void a_signal_ends_every_other_wait(void)
{
    struct areg_client *client = open_nothing();
    enum areg_error ended = AREG_OK;
    uint64_t id;
    const struct areg_request get = {
        .op = AREG_GET, .key = "k", .key_bytes = 1, .timeout_ms = AREG_FOREVER, .done = note_done, .arg = &ended};
    MUST(areg_submit(client, &get, 1, &id) == AREG_OK);
    set_alarm(client);
    const double begin_s = now_s();
    MUST(areg_run(client, AREG_FOREVER) == 0);
    set_alarm(client);
    MUST(areg_wait(client, id) == AREG_ECANCELED);
    struct areg_result result;
    set_alarm(client);
    MUST(!areg_next(client, AREG_FOREVER, &result));
    MUST(is_soon(begin_s) && ended == AREG_OK); /* the operation itself goes on */
    areg_close(client);
    MUST(ended == AREG_ECANCELED);
}

static void an_early_interrupt_ends_the_next_wait(void)
{
    const struct areg_op_options never = {.timeout_ms = AREG_FOREVER};
    struct areg_client *client = open_nothing();
    struct areg_value *value;
    areg_interrupt(client);
    MUST(areg_get(client, "k", 1, &never, &value, NULL) == AREG_ECANCELED);
    areg_close(client);
    client = open_cluster();
    MUST(works(client));
    areg_close(client);
}

/* Whatever the thread is doing, a signal can interrupt it. */
static void signals_come_at_any_moment(void)
{
    const struct itimerval often = {.it_interval.tv_usec = 200, .it_value.tv_usec = 200};
    const struct itimerval never = {0};
    struct areg_client *client = open_cluster();
    unsigned ended_count[AREG_EMAYBE + 1] = {0};
    const double begin_s = now_s();
    interrupted = client;
    setitimer(ITIMER_REAL, &often, NULL);
    while (now_s() - begin_s < 1)
        ended_count[put_text(client, "program", "works")]++;
    setitimer(ITIMER_REAL, &never, NULL);
    MUST(ended_count[AREG_ECANCELED] > 0);
    for (unsigned i = 0; i <= AREG_EMAYBE; i++)
        MUST(ended_count[i] == 0 || i == AREG_OK || i == AREG_ECANCELED || i == AREG_EMAYBE);
    (void)!put_text(client, "program", "works"); /* the last signal may have come after the last wait */
    MUST(works(client));
    areg_close(client);
}

/* ---------------------------------------------------------------- threads that others end */

static void *wait_for_ever(void *arg)
{
    const struct areg_op_options never = {.timeout_ms = AREG_FOREVER};
    struct areg_value *value;
    (void)!areg_get(arg, "k", 1, &never, &value, NULL);
    return NULL;
}

/* Keeps calling, so that cancellation arrives in the middle of a call. */
static void *call_for_ever(void *arg)
{
    for (;;) {
        struct areg_value *value;
        if (areg_get(arg, "program", 7, NULL, &value, NULL) == AREG_OK)
            areg_value_free(value);
        (void)!put_text(arg, "program", "works");
        (void)!areg_list(arg, "", 0, NULL, note_key, NULL);
        (void)!areg_ping(arg, NULL, note_host, NULL);
    }
    return NULL;
}

/* The thread sanitizer does not see the locks of a thread that was cancelled in a system call, and reports false
 * races on the data that they protect. */
#ifdef __SANITIZE_THREAD__
enum { CAN_BE_AT_WORK = false };
#else
enum { CAN_BE_AT_WORK = true };
#endif

/* One waiting thread drives the connections for all. The others must continue, whichever thread is cancelled. */
static void threads_are_cancelled_and_others_go_on(void)
{
    enum { THREAD_COUNT = 6 };
    pthread_t busy;
    pthread_t threads[THREAD_COUNT];
    struct areg_client *clients[THREAD_COUNT];
    const unsigned before_count = count_own("fd");
    MUST(pthread_create(&busy, NULL, go_on, NULL) == 0);
    for (unsigned round = 0; round < 20; round++) {
        for (unsigned i = 0; i < THREAD_COUNT; i++) {
            const bool is_at_work = CAN_BE_AT_WORK && i % 2 == 1;
            clients[i] = is_at_work ? open_cluster() : open_nothing();
            MUST(pthread_create(&threads[i], NULL, is_at_work ? call_for_ever : wait_for_ever, clients[i]) == 0);
        }
        usleep(1000 * round);
        for (unsigned i = 0; i < THREAD_COUNT; i++) {
            void *end;
            const double begin_s = now_s();
            pthread_cancel(threads[(i + round) % THREAD_COUNT]);
            pthread_join(threads[(i + round) % THREAD_COUNT], &end);
            MUST(end == PTHREAD_CANCELED && is_soon(begin_s));
            const unsigned before = turn_count;
            while (turn_count < before + 2)
                MUST(now_s() - begin_s < 20);
        }
        for (unsigned i = 0; i < THREAD_COUNT; i++)
            areg_close(clients[i]);
    }
    is_over = true;
    pthread_join(busy, NULL);
    MUST(count_own("fd") == before_count); /* all handles are closed */
}

/* A thread can also be interrupted while another thread drives the connections. */
static void who_waits_for_another_thread_is_interrupted(void)
{
    pthread_t threads[3];
    struct areg_client *clients[3];
    for (unsigned i = 0; i < 3; i++) {
        clients[i] = open_nothing();
        MUST(pthread_create(&threads[i], NULL, wait_for_ever, clients[i]) == 0);
    }
    usleep(20000);
    for (unsigned i = 3; i-- > 0;) {
        const double begin_s = now_s();
        areg_interrupt(clients[i]);
        pthread_join(threads[i], NULL);
        MUST(is_soon(begin_s));
        areg_close(clients[i]);
    }
}

int main(void)
{
    signal(SIGALRM, on_alarm);
    a_signal_ends_every_blocking_call();
    a_signal_ends_every_other_wait();
    an_early_interrupt_ends_the_next_wait();
    signals_come_at_any_moment();
    who_waits_for_another_thread_is_interrupted();
    threads_are_cancelled_and_others_go_on();
    return 0;
}
