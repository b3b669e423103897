/*
 * Races between handles, each in one fixed order. A thread is parked just before it sleeps on the sockets, while
 * another handle takes the events that would have woken it. The tests then check that the sleep would end.
 */
#include "client/lib/hub_inside.h"
#include "core/os/clock.h"
#include "local_hosts.h"

#include <areg.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { PATIENCE_MS = 30000 };

/* ---------------------------------------------------------------- parking a thread */

static sem_t parked;
static sem_t released;
static atomic_bool exits_at_release;
static thread_local bool parks_at_sleep; /* until then, the thread sees no events */
static thread_local bool parks_at_leaving;
static thread_local unsigned sleep_count;
static thread_local struct areg_client *closing;

static void park(void)
{
    sem_post(&parked);
    sem_wait(&released);
    if (atomic_exchange(&exits_at_release, false))
        pthread_exit(NULL); /* unwinds like pthread_cancel(), which the sanitizers cannot follow */
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
int __real_epoll_wait(int fd, struct epoll_event *events, int count, int wait_ms);
int __wrap_epoll_wait(int fd, struct epoll_event *events, int count, int wait_ms);
void __real_value_hold(void);
void __wrap_value_hold(void);

int __wrap_epoll_wait(int fd, struct epoll_event *events, int count, int wait_ms)
{
    sleep_count += wait_ms < 0;
    if (parks_at_sleep && wait_ms == 0)
        return 0;
    if (parks_at_sleep) {
        parks_at_sleep = false;
        park();
    }
    return __real_epoll_wait(fd, events, count, wait_ms);
}

/* A handle calls this between its drain and its leaving, without a lock. */
void __wrap_value_hold(void)
{
    if (parks_at_leaving && closing->seat.is_drained) {
        parks_at_leaving = false;
        park();
    }
    __real_value_hold();
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void *run_driver(void *client)
{
    parks_at_sleep = true;
    areg_run(client, PATIENCE_MS);
    return NULL;
}

static void *run_follower(void *client)
{
    areg_run(client, PATIENCE_MS);
    return NULL;
}

static void *run_closer(void *client)
{
    closing = client;
    parks_at_leaving = true;
    areg_close(client);
    return NULL;
}

static pthread_t start_parked(void *(*run)(void *), struct areg_client *client)
{
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, run, client), 0);
    sem_wait(&parked);
    return thread;
}

static pthread_t start_follower(struct areg_client *client)
{
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, run_follower, client), 0);
    for (bool is_waiting = false; !is_waiting; sched_yield()) {
        pthread_mutex_lock(&client->seat.hub->lock);
        is_waiting = client->seat.is_waiting;
        pthread_mutex_unlock(&client->seat.hub->lock);
    }
    return thread;
}

static void end_driver(pthread_t thread, struct areg_client *client)
{
    areg_interrupt(client);
    sem_post(&released);
    assert_int_equal(pthread_join(thread, NULL), 0);
}

/* ---------------------------------------------------------------- two handles */

struct pair {
    struct local_hosts *hosts;
    struct areg_client *one;
    struct areg_client *other;
    struct hub *hub;
    int refusing_fd;
    char refusing[32]; /* an address at which nothing listens */
};

static int set_up(void **state)
{
    static struct pair pair;
    pair = (struct pair){.hosts = local_hosts_start("repl:1", 1), .refusing_fd = socket(AF_INET, SOCK_STREAM, 0)};
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(bind(pair.refusing_fd, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(getsockname(pair.refusing_fd, (struct sockaddr *)&at, &(socklen_t){sizeof at}), 0);
    snprintf(pair.refusing, sizeof pair.refusing, "tcp://127.0.0.1:%u", ntohs(at.sin_port));
    *state = &pair;
    return 0;
}

static int tear_down(void **state)
{
    struct pair *pair = *state;
    areg_close(pair->one);
    areg_close(pair->other);
    local_hosts_stop(pair->hosts);
    close(pair->refusing_fd);
    return 0;
}

static void open_both(struct pair *pair, const char *seeds)
{
    assert_int_equal(areg_open(&pair->one, seeds, NULL), AREG_OK);
    assert_int_equal(areg_open(&pair->other, seeds, NULL), AREG_OK);
    pair->hub = pair->one->seat.hub;
}

static bool is_readable(int fd, int wait_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, wait_ms) == 1;
}

static bool sleep_would_end(const struct pair *pair, int wait_ms)
{
    return is_readable(dealers_fd(pair->hub->dealers), wait_ms);
}

/* Wait for events, and take them as each call of the other handle does. True: work is left. */
static bool take_events(const struct pair *pair)
{
    assert_true(sleep_would_end(pair, PATIENCE_MS));
    hub_lock(pair->other);
    hub_work(pair->other);
    const bool has_work = dealers_have_work(pair->hub->dealers);
    hub_unlock(pair->other);
    return has_work;
}

static void await_cluster(struct areg_client *client)
{
    assert_non_null(port_await_cluster(&client->port, clock_now_ns() + UINT64_C(1000000) * PATIENCE_MS));
}

/* One handle is the parked driver. The other belongs to an event loop, which has nothing to do. */
static pthread_t start_beside_event_loop(struct pair *pair)
{
    open_both(pair, local_hosts_seeds(pair->hosts));
    await_cluster(pair->one);
    await_cluster(pair->other);
    assert_true(areg_fd(pair->other) >= 0);
    const pthread_t driver = start_parked(run_driver, pair->one);
    areg_run(pair->other, AREG_NO_WAIT);
    return driver;
}

/* Whether an event of the sockets wakes that loop. */
static bool watches_sockets(const struct pair *pair)
{
    pthread_mutex_lock(&pair->hub->lock);
    dealers_poke(pair->hub->dealers);
    const bool is_woken = is_readable(pair->other->seat.watched_fd, 0);
    pthread_mutex_unlock(&pair->hub->lock);
    return is_woken;
}

/* ---------------------------------------------------------------- tests */

static void a_connection_that_another_handle_completes_wakes_the_driver(void **state)
{
    struct pair *pair = *state;
    open_both(pair, local_hosts_seeds(pair->hosts));
    const pthread_t driver = start_parked(run_driver, pair->one);
    while (!take_events(pair))
        continue;
    const bool is_woken = sleep_would_end(pair, 0);
    end_driver(driver, pair->one);
    assert_true(is_woken);
}

static void a_connection_that_another_handle_completes_wakes_an_event_loop(void **state)
{
    struct pair *pair = *state;
    open_both(pair, local_hosts_seeds(pair->hosts));
    assert_true(areg_fd(pair->one) >= 0);
    while (!take_events(pair))
        continue;
    assert_true(sleep_would_end(pair, 0));
}

static void a_retry_that_another_handle_plans_wakes_the_driver(void **state)
{
    struct pair *pair = *state;
    open_both(pair, pair->refusing);
    const pthread_t driver = start_parked(run_driver, pair->one);
    assert_true(sleep_would_end(pair, PATIENCE_MS));
    hub_lock(pair->other);
    hub_work(pair->other);
    hub_unlock(pair->other);
    const bool is_woken = sleep_would_end(pair, 1000); /* the retry is due in 20 ms, the time-out in 3.5 s */
    end_driver(driver, pair->one);
    assert_true(is_woken);
}

static void a_new_handle_does_not_inherit_the_pause_between_attempts(void **state)
{
    struct pair *pair = *state;
    assert_int_equal(areg_open(&pair->one, pair->refusing, NULL), AREG_OK);
    pair->hub = pair->one->seat.hub;
    for (unsigned i = 0; i < 8; i++)
        dealers_renew(pair->hub->dealers, 0); /* the pause grows to at least 500 ms */
    areg_run(pair->one, 30);                  /* lets the timer of the first, short pause pass */
    assert_int_equal(areg_open(&pair->other, pair->refusing, NULL), AREG_OK);
    dealers_set_timer(pair->hub->dealers, UINT64_MAX);
    assert_true(sleep_would_end(pair, 300));
}

static void requests_that_a_turn_leaves_behind_wake_the_event_loop(void **state)
{
    struct pair *pair = *state;
    assert_int_equal(areg_open(&pair->one, local_hosts_seeds(pair->hosts), NULL), AREG_OK);
    const int fd = areg_fd(pair->one);
    assert_int_equal(areg_put(pair->one, "k", 1, "1", 1, NULL, NULL), AREG_OK);
    const struct areg_request put = {.op = AREG_PUT, .key = "k", .key_bytes = 1, .done = AREG_KEEP};
    assert_int_equal(areg_submit(pair->one, &put, 1, NULL), AREG_OK);
    hub_lock(pair->one);
    hub_post(pair->one); /* as when the last reply of a round is taken at the end of a turn */
    hub_rest(pair->one, false);
    hub_unlock(pair->one);
    assert_true(is_readable(fd, 0));
}

static void an_event_loop_does_not_spin_on_the_events_of_the_driver(void **state)
{
    struct pair *pair = *state;
    const pthread_t driver = start_beside_event_loop(pair);
    areg_interrupt(pair->one);
    areg_run(pair->other, AREG_NO_WAIT);
    const bool is_driver_woken = sleep_would_end(pair, 0);
    const bool spins = is_readable(areg_fd(pair->other), 0);
    end_driver(driver, pair->one);
    assert_true(is_driver_woken);
    assert_false(spins);
    assert_true(watches_sockets(pair));
}

static void an_event_loop_takes_over_from_a_cancelled_driver(void **state)
{
    struct pair *pair = *state;
    const pthread_t driver = start_beside_event_loop(pair);
    atomic_store(&exits_at_release, true);
    sem_post(&released);
    assert_int_equal(pthread_join(driver, NULL), 0);
    assert_true(watches_sockets(pair));
}

static void an_event_loop_takes_over_only_from_the_last_of_two_drivers(void **state)
{
    struct pair *pair = *state;
    const pthread_t driver = start_beside_event_loop(pair);
    struct areg_client *third;
    assert_int_equal(areg_open(&third, local_hosts_seeds(pair->hosts), NULL), AREG_OK);
    const pthread_t follower = start_follower(third);
    end_driver(driver, pair->one);
    const bool is_early = watches_sockets(pair);
    areg_interrupt(third);
    assert_int_equal(pthread_join(follower, NULL), 0);
    const bool has_taken_over = watches_sockets(pair);
    areg_close(third);
    assert_false(is_early);
    assert_true(has_taken_over);
}

static void the_driver_wakes_an_event_loop_for_its_outcome(void **state)
{
    struct pair *pair = *state;
    const pthread_t driver = start_beside_event_loop(pair);
    sem_post(&released);
    const struct areg_request put = {.op = AREG_PUT, .key = "k", .key_bytes = 1, .done = AREG_KEEP};
    assert_int_equal(areg_submit(pair->other, &put, 1, NULL), AREG_OK);
    size_t done_count = 0;
    while (done_count == 0 && is_readable(areg_fd(pair->other), PATIENCE_MS / 2))
        done_count = areg_run(pair->other, AREG_NO_WAIT);
    areg_interrupt(pair->one);
    assert_int_equal(pthread_join(driver, NULL), 0);
    assert_int_equal(done_count, 1);
}

static void work_that_is_left_beside_a_driver_wakes_an_edge_triggered_loop(void **state)
{
    struct pair *pair = *state;
    const pthread_t driver = start_beside_event_loop(pair);
    const int loop_fd = epoll_create1(EPOLL_CLOEXEC);
    struct epoll_event event = {.events = EPOLLIN | EPOLLET};
    assert_int_equal(epoll_ctl(loop_fd, EPOLL_CTL_ADD, areg_fd(pair->other), &event), 0);
    int edge_count = 0;
    for (unsigned turn = 0; turn < 2; turn++) {
        hub_lock(pair->other);
        hub_rest(pair->other, true);
        hub_unlock(pair->other);
        edge_count += epoll_wait(loop_fd, &event, 1, 0);
    }
    close(loop_fd);
    end_driver(driver, pair->one);
    assert_int_equal(edge_count, 2);
}

static void an_interrupt_that_another_handle_takes_is_passed_on_before_the_next_sleep(void **state)
{
    struct pair *pair = *state;
    open_both(pair, local_hosts_seeds(pair->hosts));
    await_cluster(pair->one);
    await_cluster(pair->other);
    areg_interrupt(pair->other);
    hub_lock(pair->one);
    pair->hub->relief_ns = UINT64_MAX; /* a thread is being woken to become the driver */
    hub_look(pair->one);
    hub_unlock(pair->one);
    const pthread_t driver = start_parked(run_driver, pair->one);
    const bool is_pending = atomic_load(&pair->hub->has_interrupts);
    end_driver(driver, pair->one);
    assert_false(is_pending);
}

static void of_two_handles_that_close_at_once_one_waits_for_unsent_values(void **state)
{
    static const uint8_t value[PIECE_BYTES_MAX + 1];
    struct pair *pair = *state;
    local_hosts_set_faults(pair->hosts, 0, LOCAL_SILENT); /* a large payload waits for the reply to the greeting */
    open_both(pair, local_hosts_seeds(pair->hosts));
    while (!hub_line_is_up(pair->other, 0))
        areg_run(pair->other, 1);
    const pthread_t closer = start_parked(run_closer, pair->one);
    struct request put = {.kind = MESSAGE_PUT_DATA,
                          .key = slice_borrow("k", 1),
                          .put_data.entry = {.tag = {1, 1}, .value_bytes = sizeof value},
                          .payload = slice_copy(slice_borrow(value, sizeof value))};
    hub_lock(pair->other);
    hub_ask(pair->other, 0, &put);
    hub_unlock(pair->other);
    slice_unref(&put.payload);
    sleep_count = 0;
    areg_close(pair->other);
    sem_post(&released);
    assert_int_equal(pthread_join(closer, NULL), 0);
    pair->one = pair->other = NULL;
    assert_true(sleep_count > 0);
}

static void a_late_reply_to_a_closed_handle_answers_no_request_of_the_next(void **state)
{
    struct pair *pair = *state;
    open_both(pair, local_hosts_seeds(pair->hosts));
    pair->other->port.asking_phase += 5;
    const uint32_t next_phase = pair->other->port.asking_phase;
    areg_close(pair->other);
    assert_int_equal(areg_open(&pair->other, local_hosts_seeds(pair->hosts), NULL), AREG_OK);
    assert_true(pair->other->port.asking_phase >= next_phase);
}

static void a_child_closes_a_handle_on_which_a_thread_of_the_parent_waits(void **state)
{
    struct pair *pair = *state;
    open_both(pair, pair->refusing);
    const pthread_t driver = start_parked(run_driver, pair->one);
    const pthread_t follower = start_follower(pair->other);
    const pid_t child = fork();
    if (child == 0) {
        alarm(PATIENCE_MS / 1000 / 3);
        areg_close(pair->other);
        _exit(0);
    }
    int status = -1;
    waitpid(child, &status, 0);
    areg_interrupt(pair->other);
    end_driver(driver, pair->one);
    assert_int_equal(pthread_join(follower, NULL), 0);
    assert_int_equal(status, 0);
}

#define WITH_PAIR(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    sem_init(&parked, 0, 0);
    sem_init(&released, 0, 0);
    const struct CMUnitTest tests[] = {
        WITH_PAIR(a_connection_that_another_handle_completes_wakes_the_driver),
        WITH_PAIR(a_connection_that_another_handle_completes_wakes_an_event_loop),
        WITH_PAIR(a_retry_that_another_handle_plans_wakes_the_driver),
        WITH_PAIR(a_new_handle_does_not_inherit_the_pause_between_attempts),
        WITH_PAIR(requests_that_a_turn_leaves_behind_wake_the_event_loop),
        WITH_PAIR(an_event_loop_does_not_spin_on_the_events_of_the_driver),
        WITH_PAIR(an_event_loop_takes_over_from_a_cancelled_driver),
        WITH_PAIR(an_event_loop_takes_over_only_from_the_last_of_two_drivers),
        WITH_PAIR(the_driver_wakes_an_event_loop_for_its_outcome),
        WITH_PAIR(work_that_is_left_beside_a_driver_wakes_an_edge_triggered_loop),
        WITH_PAIR(an_interrupt_that_another_handle_takes_is_passed_on_before_the_next_sleep),
        WITH_PAIR(of_two_handles_that_close_at_once_one_waits_for_unsent_values),
        WITH_PAIR(a_late_reply_to_a_closed_handle_answers_no_request_of_the_next),
        WITH_PAIR(a_child_closes_a_handle_on_which_a_thread_of_the_parent_waits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
