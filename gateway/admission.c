#include "gateway/admission.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>

enum {
    CONNECTION_BYTES = 416 << 10, /* the buffers of HTTP and TLS, a request, its stack, and an idle handle */
    PROCESS_BYTES = 96 << 20,     /* the code, and the buffers that the library keeps for reuse and for slow hosts */
    PROGRESS_BYTES = 64 << 10,
    SLOW_NS_PER_BYTE = 250, /* a client is slow once it is a second behind this pace */
};

/* One of S3 may have a spool. */
static const struct connection_cost COSTS[] = {[CONNECTION_S3] = {12, 2}, [CONNECTION_API] = {1, 1}};

/* A stranger waits as if it had come so much later. */
#define STRANGER_DELAY_NS (5 * SECOND)

/* A client has stalled if it takes longer than this for PROGRESS_BYTES. */
static const uint64_t PATIENCE_NS[SHARE_COUNT] = {[SHARE_BUFFER] = 2 * SECOND, [SHARE_STREAM] = 20 * SECOND};

struct connection {
    struct admission *admission;
    enum connection_kind kind;
    int fd;
    _Atomic uint64_t progress_ns;
    _Atomic uint64_t entered_ns; /* 0: the gateway waits for the client */
    uint64_t moved_bytes;
    uint64_t left_ns;
    uint64_t lag_ns;
    /* These change only under the lock. */
    TAILQ_ENTRY(connection) in_all;
    TAILQ_ENTRY(connection) in_queue;
    pthread_cond_t woken;
    uint64_t rank_ns; /* its place in the queue */
    bool is_user;
    bool is_waiting;
    bool is_evicted;
    uint64_t held_bytes[SHARE_COUNT];
};

void admission_init(struct admission *admission, uint64_t memory_bytes, unsigned descriptor_count, bool has_watches)
{
    const uint64_t count_max = memory_bytes >> 20;
    const uint64_t block_count = u64_min(memory_bytes / 64 / LARGE_BLOCK_BYTES, UINT16_MAX);
    const uint64_t rest_bytes =
        memory_bytes - count_max * CONNECTION_BYTES - block_count * LARGE_BLOCK_BYTES - PROCESS_BYTES;
    const uint64_t shared_bytes = has_watches ? rest_bytes / 4 * 3 : rest_bytes;
    *admission = (struct admission){
        .lock = PTHREAD_MUTEX_INITIALIZER,
        .limit = {(unsigned)u64_min(count_max * COSTS[CONNECTION_S3].weight, INT32_MAX), descriptor_count},
        .block_count = (unsigned)block_count,
        .shares[SHARE_WORK].bytes = shared_bytes / 5,
        .shares[SHARE_BUFFER].bytes = shared_bytes / 5,
        .shares[SHARE_STREAM].bytes = shared_bytes / 2,
        .shares[SHARE_TURN].bytes = shared_bytes / 10,
        .shares[SHARE_WATCH].bytes = rest_bytes - shared_bytes,
    };
    TAILQ_INIT(&admission->connections);
    for (unsigned i = 0; i < SHARE_COUNT; i++)
        TAILQ_INIT(&admission->shares[i].queue);
}

unsigned admission_count_max(const struct admission *admission, enum connection_kind kind)
{
    return (unsigned)u64_min(admission->limit.weight / COSTS[kind].weight,
                             admission->limit.descriptor_count / COSTS[kind].descriptor_count);
}

bool admission_take_block(struct admission *admission)
{
    pthread_mutex_lock(&admission->lock);
    const bool has_one = admission->block_count > 0;
    admission->block_count -= has_one;
    pthread_mutex_unlock(&admission->lock);
    return has_one;
}

void admission_give_block(struct admission *admission)
{
    pthread_mutex_lock(&admission->lock);
    admission->block_count++;
    pthread_mutex_unlock(&admission->lock);
}

struct admission_figures admission_figures(struct admission *admission)
{
    pthread_mutex_lock(&admission->lock);
    struct admission_figures figures = admission->figures;
    for (unsigned i = 0; i < SHARE_COUNT; i++)
        figures.reserved_bytes += admission->shares[i].used_bytes;
    pthread_mutex_unlock(&admission->lock);
    return figures;
}

/* ---------------------------------------------------------------- connections */

/* `sign` is 1 or -1. */
static void add_cost(struct connection_cost *sum, const struct connection *connection, int sign)
{
    sum->weight += (unsigned)sign * COSTS[connection->kind].weight;
    sum->descriptor_count += (unsigned)sign * COSTS[connection->kind].descriptor_count;
}

/* Whether it is more than this share of the limit. */
static bool exceeds(const struct admission *admission, struct connection_cost cost, unsigned share)
{
    return cost.weight > admission->limit.weight / share ||
           cost.descriptor_count > admission->limit.descriptor_count / share;
}

static void unlist(struct connection *connection)
{
    TAILQ_REMOVE(&connection->admission->connections, connection, in_all);
    connection->admission->figures.connection_count--;
    add_cost(&connection->admission->used, connection, -1);
    if (!connection->is_user)
        add_cost(&connection->admission->of_strangers, connection, -1);
}

/* Its thread finds the connection lost, and releases its memory. */
static void evict(struct connection *connection)
{
    unlist(connection);
    connection->is_evicted = true;
    connection->admission->leaving_count += connection->kind == CONNECTION_S3;
    connection->admission->figures.evicted_count++;
    for (unsigned i = 0; i < SHARE_COUNT; i++)
        connection->admission->shares[i].leaving_bytes += connection->held_bytes[i];
    shutdown(connection->fd, SHUT_RDWR);
    pthread_cond_signal(&connection->woken);
}

/* Among the holders of a share, or with SHARE_COUNT among all. NULL: the gateway works for each of them. */
static struct connection *find_slowest(const struct admission *admission, enum share_kind share)
{
    const bool spares_users = share == SHARE_COUNT && exceeds(admission, admission->of_strangers, 2);
    struct connection *slowest = NULL;
    for (struct connection *at = TAILQ_FIRST(&admission->connections); at; at = TAILQ_NEXT(at, in_all))
        if ((share == SHARE_COUNT ? !at->entered_ns || at->is_waiting : !at->entered_ns && at->held_bytes[share]) &&
            !(spares_users && at->is_user) && (!slowest || at->progress_ns < slowest->progress_ns))
            slowest = at;
    return slowest;
}

void admission_evict_all(struct admission *admission)
{
    pthread_mutex_lock(&admission->lock);
    while (!TAILQ_EMPTY(&admission->connections))
        evict(TAILQ_FIRST(&admission->connections));
    pthread_mutex_unlock(&admission->lock);
}

struct connection *connection_create(struct admission *admission, enum connection_kind kind, int fd)
{
    struct connection *connection = malloc(sizeof *connection);
    if (!connection) {
        shutdown(fd, SHUT_RDWR);
        return NULL;
    }
    *connection = (struct connection){.admission = admission,
                                      .kind = kind,
                                      .fd = fd,
                                      .progress_ns = clock_now_ns(),
                                      .woken = PTHREAD_COND_INITIALIZER};
    pthread_mutex_lock(&admission->lock);
    TAILQ_INSERT_TAIL(&admission->connections, connection, in_all);
    admission->figures.connection_count++;
    add_cost(&admission->used, connection, 1);
    add_cost(&admission->of_strangers, connection, 1);
    while (!connection->is_evicted && exceeds(admission, admission->used, 1)) {
        struct connection *slowest = find_slowest(admission, SHARE_COUNT);
        evict(slowest ? slowest : connection);
    }
    const int backlog = (int)admission->leaving_count - SPARE_CONNECTION_COUNT / 4;
    pthread_mutex_unlock(&admission->lock);
    if (backlog > 0 && kind == CONNECTION_S3) /* Slow a burst down, so that it does not use up the spare connections. */
        poll(NULL, 0, backlog * backlog);
    return connection;
}

void connection_destroy(struct connection *connection)
{
    if (!connection)
        return;
    pthread_mutex_lock(&connection->admission->lock);
    if (connection->is_evicted)
        connection->admission->leaving_count -= connection->kind == CONNECTION_S3;
    else
        unlist(connection);
    pthread_mutex_unlock(&connection->admission->lock);
    pthread_cond_destroy(&connection->woken);
    free(connection);
}

void connection_trust(struct connection *connection)
{
    if (connection->is_user)
        return;
    pthread_mutex_lock(&connection->admission->lock);
    if (!connection->is_evicted)
        add_cost(&connection->admission->of_strangers, connection, -1);
    connection->is_user = true;
    pthread_mutex_unlock(&connection->admission->lock);
}

void connection_enter(struct connection *connection)
{
    const uint64_t now_ns = clock_now_ns();
    connection->lag_ns = u64_min(connection->lag_ns + (now_ns - connection->left_ns), 2 * SECOND);
    connection->entered_ns = now_ns;
}

void connection_begin_request(struct connection *connection)
{
    connection->lag_ns = 0;
}

uint64_t connection_leave(struct connection *connection, uint64_t moved_bytes)
{
    const uint64_t now_ns = clock_now_ns();
    const uint64_t worked_ns = now_ns - connection->entered_ns;
    connection->moved_bytes += moved_bytes;
    connection->progress_ns = connection->moved_bytes >= PROGRESS_BYTES ? now_ns : connection->progress_ns + worked_ns;
    connection->moved_bytes = connection->moved_bytes >= PROGRESS_BYTES ? 0 : connection->moved_bytes;
    connection->lag_ns -= u64_min(connection->lag_ns, moved_bytes * SLOW_NS_PER_BYTE);
    connection->left_ns = now_ns;
    connection->entered_ns = 0;
    return worked_ns;
}

bool connection_must_yield(const struct connection *connection)
{
    return connection->lag_ns > SECOND || connection->admission->shares[SHARE_STREAM].waiting_count > 0;
}

/* ---------------------------------------------------------------- memory */

static void wake_first(struct share *share)
{
    if (!TAILQ_EMPTY(&share->queue))
        pthread_cond_signal(&TAILQ_FIRST(&share->queue)->woken);
}

/* A request that is larger than its share gets all of it. */
static bool take(struct connection *connection, struct reservation wanted)
{
    struct share *share = &connection->admission->shares[wanted.share];
    const uint64_t bytes = u64_min(wanted.bytes, share->bytes);
    uint64_t *held_bytes = &connection->held_bytes[wanted.share];
    if (bytes <= *held_bytes)
        return true;
    if (connection->is_evicted || (!TAILQ_EMPTY(&share->queue) && TAILQ_FIRST(&share->queue) != connection) ||
        share->used_bytes + bytes - *held_bytes > share->bytes)
        return false;
    share->used_bytes += bytes - *held_bytes;
    *held_bytes = bytes;
    return true;
}

static void evict_stalled(struct admission *admission, struct reservation wanted, uint64_t now_ns)
{
    const struct share *share = &admission->shares[wanted.share];
    const uint64_t patience_ns = PATIENCE_NS[wanted.share];
    while (patience_ns > 0 && share->used_bytes - share->leaving_bytes + wanted.bytes > share->bytes) {
        struct connection *slowest = find_slowest(admission, wanted.share);
        if (!slowest || slowest->progress_ns + patience_ns > now_ns)
            return;
        evict(slowest);
    }
}

void admission_make_room(struct admission *admission, struct reservation wanted)
{
    pthread_mutex_lock(&admission->lock);
    evict_stalled(admission, wanted, clock_now_ns());
    pthread_mutex_unlock(&admission->lock);
}

static bool await_turn(struct connection *connection, struct reservation wanted, uint64_t deadline_ns)
{
    struct admission *admission = connection->admission;
    for (uint64_t now_ns; !connection->is_evicted && (now_ns = clock_now_ns()) < deadline_ns;) {
        const bool is_first = TAILQ_FIRST(&admission->shares[wanted.share].queue) == connection;
        if (take(connection, wanted))
            return true;
        if (is_first)
            evict_stalled(admission, wanted, now_ns);
        const uint64_t until_ns = is_first ? now_ns + SECOND / 10 : deadline_ns;
        const struct timespec until = {(time_t)(until_ns / SECOND), (long)(until_ns % SECOND)};
        pthread_cond_clockwait(&connection->woken, &admission->lock, CLOCK_MONOTONIC, &until);
    }
    return false;
}

static void enqueue(struct connection *connection, struct share *share)
{
    struct connection *later = TAILQ_FIRST(&share->queue);
    connection->rank_ns = clock_now_ns() + (connection->is_user ? 0 : STRANGER_DELAY_NS);
    while (later && later->rank_ns <= connection->rank_ns)
        later = TAILQ_NEXT(later, in_queue);
    if (later)
        TAILQ_INSERT_BEFORE(later, connection, in_queue);
    else
        TAILQ_INSERT_TAIL(&share->queue, connection, in_queue);
}

bool connection_reserve(struct connection *connection, struct reservation wanted, uint64_t deadline_ns)
{
    struct admission *admission = connection->admission;
    struct share *share = &admission->shares[wanted.share];
    pthread_mutex_lock(&admission->lock);
    bool is_held = take(connection, wanted);
    if (!is_held && deadline_ns > 0) {
        enqueue(connection, share);
        connection->is_waiting = true;
        share->waiting_count++;
        admission->figures.waiting_count++;
        is_held = await_turn(connection, wanted, deadline_ns);
        admission->figures.waiting_count--;
        share->waiting_count--;
        connection->is_waiting = false;
        TAILQ_REMOVE(&share->queue, connection, in_queue);
        wake_first(share);
    }
    pthread_mutex_unlock(&admission->lock);
    return is_held;
}

bool connection_holds(const struct connection *connection, enum share_kind share)
{
    return connection->held_bytes[share] > 0;
}

void connection_shrink(struct connection *connection, struct reservation kept)
{
    struct admission *admission = connection->admission;
    const enum share_kind share = kept.share;
    const uint64_t bytes = connection->held_bytes[share] - u64_min(connection->held_bytes[share], kept.bytes);
    if (bytes == 0)
        return;
    pthread_mutex_lock(&admission->lock);
    admission->shares[share].used_bytes -= bytes;
    admission->shares[share].leaving_bytes -= connection->is_evicted ? bytes : 0;
    connection->held_bytes[share] -= bytes;
    wake_first(&admission->shares[share]);
    pthread_mutex_unlock(&admission->lock);
}

void connection_release(struct connection *connection, enum share_kind share)
{
    connection_shrink(connection, (struct reservation){share, 0});
}
