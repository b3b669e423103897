#include "gateway/api/loop.h"

#include "core/base/minmax.h"
#include "gateway/api/api.h"
#include "gateway/api/exchange.h"
#include "gateway/api/http.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define TICK_NS (250 * MS)
#define RETRY_NS (5 * MS)
#define LINGER_NS (10 * SECOND)

enum {
    SHARING_CONNECTION_COUNT = 64, /* a loop gets so many before the next one is used */
    ACCEPT_COUNT_MAX = 32,         /* in one turn */
};

struct api {
    unsigned loop_count;
    struct loop loops[];
};

/* ---------------------------------------------------------------- new connections */

static struct loop *choose_loop(struct api *api)
{
    struct loop *best = api->loops;
    for (unsigned i = 1; i < api->loop_count && best->connection_count >= SHARING_CONNECTION_COUNT; i++)
        if (api->loops[i].connection_count < best->connection_count)
            best = &api->loops[i];
    return best;
}

static void accept_sockets(void *arg)
{
    struct api *api = arg;
    struct loop *own = api->loops;
    for (unsigned i = 0; i < ACCEPT_COUNT_MAX; i++) {
        const int fd = accept4(own->listener.fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0 && errno != EAGAIN && errno != ECONNABORTED) /* A resource is lacking; the next tick tries again. */
            poller_remove(&own->poller, &own->listener);
        if (fd < 0)
            return;
        const struct loop *chosen = choose_loop(api);
        if (chosen == own || write(chosen->inbox_fd, &fd, sizeof fd) != sizeof fd)
            http_add(own, fd);
    }
}

static void read_inbox(void *arg)
{
    struct loop *loop = arg;
    int fds[ACCEPT_COUNT_MAX];
    const ssize_t bytes = read(loop->inbox.fd, fds, sizeof fds);
    loop->is_closing = bytes == 0;
    for (ssize_t i = 0; i < bytes / (ssize_t)sizeof *fds; i++)
        http_add(loop, fds[i]);
}

static void tend_listener(struct loop *loop)
{
    if (loop->gateway->is_stopping) {
        poller_remove(&loop->poller, &loop->listener);
        shutdown(loop->listener.fd, SHUT_RDWR);
    } else {
        poller_add(&loop->poller, &loop->listener, POLL_INPUT);
    }
}

/* ---------------------------------------------------------------- refused bodies */

static void end_linger(struct lingering *linger)
{
    if (!linger->socket.is_added)
        return;
    poller_remove(&linger->loop->poller, &linger->socket);
    close(linger->socket.fd);
    linger->until_ns = 0;
}

static void discard_input(void *arg)
{
    struct lingering *linger = arg;
    const ssize_t bytes = recv(linger->socket.fd, NULL, AREG_VALUE_BYTES_MAX, MSG_DONTWAIT | MSG_TRUNC);
    if (bytes == 0 || (bytes < 0 && errno != EAGAIN))
        end_linger(linger);
}

void loop_linger(struct loop *loop, int fd)
{
    struct lingering *oldest = loop->lingers;
    for (struct lingering *at = loop->lingers; at < loop->lingers + LINGER_COUNT_MAX; at++)
        oldest = at->until_ns < oldest->until_ns ? at : oldest;
    end_linger(oldest);
    *oldest =
        (struct lingering){.socket = {.fd = fcntl(fd, F_DUPFD_CLOEXEC, 0), .handle = discard_input, .arg = oldest},
                           .loop = loop,
                           .until_ns = clock_now_ns() + LINGER_NS};
    if (oldest->socket.fd >= 0 && !poller_add(&loop->poller, &oldest->socket, POLL_INPUT))
        close(oldest->socket.fd);
}

/* ---------------------------------------------------------------- running */

static void tick(struct loop *loop, uint64_t now_ns)
{
    for (struct exchange *at = TAILQ_FIRST(&loop->exchanges); at; at = TAILQ_NEXT(at, in_all)) {
        exchange_tick(at, now_ns);
        http_notice_hang_up(at);
    }
    for (struct lingering *at = loop->lingers; at < loop->lingers + LINGER_COUNT_MAX; at++)
        if (now_ns > at->until_ns)
            end_linger(at);
    if (loop->listener.fd >= 0) {
        tend_listener(loop);
        monitor_tend(&loop->gateway->monitor);
    }
    pools_tend(&loop->pools);
}

/* An exchange that is still blocked joins the list again, behind `last`. */
static void retry_blocked(struct loop *loop)
{
    const struct exchange *last = TAILQ_LAST(&loop->blocked, exchange_list);
    for (struct exchange *at = NULL; at != last;) {
        at = TAILQ_FIRST(&loop->blocked);
        exchange_retry(at);
    }
}

/* Large replies of many calls at once would use up the memory before any socket has got one. */
static void run_calls(struct loop *loop)
{
    loop->has_large_reply = false;
    for (struct areg_call *call; !loop->has_large_reply && (call = pools_next(&loop->pools));)
        exchange_take_call(call->arg);
    loop->is_http_due |= loop->has_large_reply;
}

static void note_http_event(void *arg)
{
    struct loop *loop = arg;
    loop->is_http_due = true;
}

static void *run(void *arg)
{
    struct loop *loop = arg;
    uint64_t tick_ns = 0;
    for (uint64_t now_ns = 0; !loop->is_closing;) {
        const uint64_t due_ns = TAILQ_EMPTY(&loop->blocked) ? tick_ns : u64_min(tick_ns, loop->retry_ns);
        poller_wait(&loop->poller, loop->is_http_due ? 0 : (int)((due_ns - u64_min(due_ns, now_ns) + MS - 1) / MS));
        now_ns = clock_now_ns();
        user_store_view(&loop->gateway->user_store, &loop->view);
        if (now_ns >= tick_ns) {
            tick(loop, now_ns);
            tick_ns = now_ns + TICK_NS;
            loop->is_http_due = true; /* for its timeouts */
        }
        if (now_ns >= loop->retry_ns) {
            loop->retry_ns = now_ns + RETRY_NS;
            retry_blocked(loop);
        }
        if (loop->is_http_due)
            http_run(loop);
        run_calls(loop);
    }
    return NULL;
}

/* ---------------------------------------------------------------- opening and closing */

static bool open_loop(struct loop *loop)
{
    int fds[2];
    if (!poller_open(&loop->poller) || pipe2(fds, O_CLOEXEC | O_NONBLOCK) != 0)
        return false;
    loop->inbox = (struct poll_source){.fd = fds[0], .handle = read_inbox, .arg = loop};
    loop->inbox_fd = fds[1];
    if (!http_open(loop))
        return false;
    loop->http_events = (struct poll_source){.fd = http_fd(loop), .handle = note_http_event, .arg = loop};
    return poller_add(&loop->poller, &loop->inbox, POLL_INPUT) &&
           poller_add(&loop->poller, &loop->http_events, POLL_INPUT);
}

static void close_loop(struct loop *loop)
{
    close(loop->inbox_fd);
    if (loop->is_running)
        pthread_join(loop->thread, NULL);
    http_close(loop);
    for (struct lingering *at = loop->lingers; at < loop->lingers + LINGER_COUNT_MAX; at++)
        end_linger(at);
    pools_fini(&loop->pools);
    user_table_unref(loop->view.table);
    close(loop->listener.fd);
    close(loop->inbox.fd);
    close(loop->poller.fd);
}

struct api *api_open(struct gateway *gateway, int listen_fd)
{
    struct api *api = calloc(1, sizeof *api + gateway->handles.hub_count * sizeof *api->loops);
    if (!api) {
        close(listen_fd);
        return NULL;
    }
    bool is_open = true;
    for (; is_open && api->loop_count < gateway->handles.hub_count; api->loop_count++) {
        struct loop *loop = &api->loops[api->loop_count];
        *loop = (struct loop){
            .gateway = gateway,
            .listener = {.fd = api->loop_count == 0 ? listen_fd : -1, .handle = accept_sockets, .arg = api},
            .inbox_fd = -1,
            .inbox.fd = -1,
            .pools = {.poller = &loop->poller, .hub_index = api->loop_count},
            .exchanges = TAILQ_HEAD_INITIALIZER(loop->exchanges),
            .blocked = TAILQ_HEAD_INITIALIZER(loop->blocked)};
        is_open = open_loop(loop);
    }
    for (struct loop *loop = api->loops; is_open && loop < api->loops + api->loop_count; loop++)
        is_open = loop->is_running = pthread_create(&loop->thread, NULL, run, loop) == 0;
    if (is_open)
        return api;
    api_close(api);
    return NULL;
}

/* The first loop ends first, because it writes to the inboxes of the others. */
void api_close(struct api *api)
{
    for (unsigned i = 0; api && i < api->loop_count; i++)
        close_loop(&api->loops[i]);
    free(api);
}
