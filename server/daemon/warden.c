#include "server/daemon/warden.h"

#include "core/check.h"
#include "core/os/clock.h"
#include "net/socket/dealers.h"

#include <stdlib.h>
#include <string.h>

/* A connection on which a greeting has had no reply for this long is made anew. */
#define SILENCE_NS UINT64_C(2500000000)

/* A member that has not answered for this long is named in the log. */
enum { UNHEARD_S = 5 };

/* How long warden_tell() waits. */
#define FAREWELL_NS UINT64_C(200000000)

/* The retry delay after running out of memory. */
#define AGAIN_NS UINT64_C(20000000)

/** A connection. Its index is its number in the dealers. */
struct warden_line {
    char address[ADDRESS_BYTES_MAX + 1]; /* "": unused */
    unsigned contact_index;
    uint64_t asked_ns;   /* of the first greeting since the last reply; 0: none */
    uint64_t unheard_ns; /* the same, also of greetings that found no connection */
    bool is_missed;      /* the log has named it */
};

struct warden {
    struct host *host;
    struct dealers *dealers;
    atomic_bool admits_all;

    pthread_mutex_t lock; /* for this group */
    pthread_cond_t told;
    struct fence *fence;
    uint64_t wake_ns;         /* of the thread */
    uint64_t farewell_end_ns; /* while warden_tell() waits; else 0 */

    /* The thread's. */
    pthread_t thread;
    bool is_running;
    atomic_bool is_stopping;
    struct work_queue *jobs;
    struct agent *agent;
    struct packet_writer *writer;
    enum fence_state logged_state;
    bool has_logged_wait;
    uint64_t rested_ns;                            /* no fence_load() before this */
    struct warden_line *line_of[DEALER_COUNT_MAX]; /* by contact; NULL: none */
    struct warden_line lines[DEALER_COUNT_MAX];
};

/* ---------------------------------------------------------------- the shared fence */

static struct fence *lock(struct warden *warden)
{
    pthread_mutex_lock(&warden->lock);
    return warden->fence;
}

/** Returns whether the state has changed. */
static bool publish(struct warden *warden)
{
    const enum fence_state state = fence_state(warden->fence);
    atomic_store(&warden->admits_all, fence_admits_all(warden->fence));
    return atomic_exchange(&warden->host->fence_state, state) != state;
}

/** Unlock after an event that may give the thread something to do. */
static void unlock_changed(struct warden *warden)
{
    const bool is_waking =
        publish(warden) || fence_needs_load(warden->fence) || fence_wake_ns(warden->fence) < warden->wake_ns;
    pthread_mutex_unlock(&warden->lock);
    if (is_waking)
        dealers_interrupt(warden->dealers);
}

bool warden_admits(struct warden *warden, const struct request *request)
{
    if (atomic_load(&warden->admits_all))
        return true;
    const bool admits = fence_admits(lock(warden), request);
    pthread_mutex_unlock(&warden->lock);
    return admits;
}

bool warden_lacks_quorum(struct warden *warden)
{
    const bool lacks_quorum = fence_lacks_quorum(lock(warden));
    pthread_mutex_unlock(&warden->lock);
    return lacks_quorum;
}

void warden_print_why(struct warden *warden, char why[FENCE_WHY_BYTES])
{
    fence_print_why(lock(warden), why);
    pthread_mutex_unlock(&warden->lock);
}

bool warden_answer(struct warden *warden, enum role role, const struct request *request, struct reply *reply)
{
    fence_answer(lock(warden), clock_now_ns(), role, request, reply);
    const bool has_numbers = reply->hello.numbers.bytes > 0;
    reply->hello.numbers = slice_copy(reply->hello.numbers);
    unlock_changed(warden);
    return !has_numbers || reply->hello.numbers.owner;
}

void warden_note_write(struct warden *warden, const struct request *request, struct reply *reply)
{
    fence_note_write(lock(warden), request, reply);
    pthread_mutex_unlock(&warden->lock);
}

enum areg_error warden_record(struct warden *warden, struct store_txn *txn, bool has_room)
{
    const enum areg_error error = fence_record(lock(warden), txn, has_room);
    pthread_mutex_unlock(&warden->lock);
    return error;
}

void warden_settle(struct warden *warden, bool is_committed)
{
    fence_settle(lock(warden), clock_now_ns(), is_committed);
    unlock_changed(warden);
}

/* ---------------------------------------------------------------- connections; the lock is held */

/** After a failure, the next turn tries again. */
static void connect_to(struct warden *warden, unsigned contact_index, const char *address)
{
    if (dealers_add_sealed(warden->dealers, address, warden->host->keyring) != AREG_OK)
        return;
    struct warden_line *line = warden->lines;
    while (line->address[0])
        line++;
    *line = (struct warden_line){.contact_index = contact_index};
    memcpy(line->address, address, strlen(address) + 1);
    warden->line_of[contact_index] = line;
}

static unsigned peer_of(const struct warden *warden, const struct warden_line *line)
{
    return (unsigned)(line - warden->lines);
}

static void follow_contacts(struct warden *warden)
{
    for (unsigned i = 0; i < fence_contact_count(warden->fence); i++) {
        const char *address = fence_contact_address(warden->fence, i);
        struct warden_line *line = warden->line_of[i];
        if (line && strcmp(line->address, address) != 0) {
            dealers_remove(warden->dealers, peer_of(warden, line));
            line->address[0] = 0;
            warden->line_of[i] = NULL;
        }
        if (address[0] && !warden->line_of[i])
            connect_to(warden, i, address);
    }
}

static void take_packet(struct warden *warden, unsigned peer_index, struct packet *packet)
{
    struct warden_line *line = &warden->lines[peer_index];
    struct packet_reader reader;
    struct reply reply;
    uint32_t version;
    const bool is_readable = line->address[0] && packet_open(&reader, packet, &version) == AREG_OK;
    while (is_readable && packet_next_reply(&reader, &reply) == AREG_OK) {
        if (line->is_missed)
            log_write(warden->host->log, LOG_INFO, "%s answers again",
                      fence_contact_id(warden->fence, line->contact_index)->text);
        line->asked_ns = line->unheard_ns = 0;
        line->is_missed = false;
        fence_hear(warden->fence, clock_now_ns(), line->contact_index, &reply);
    }
    packet_fini(packet);
}

static void receive(struct warden *warden)
{
    struct packet packet;
    unsigned peer_index;
    enum denial denial;
    bool is_up;
    for (unsigned i = 0; i < DEALER_COUNT_MAX && dealers_receive(warden->dealers, &peer_index, &packet); i++)
        take_packet(warden, peer_index, &packet);
    while (dealers_next_change(warden->dealers, &peer_index, &is_up)) {
        warden->lines[peer_index].asked_ns = 0;
        if (is_up)
            fence_greet(warden->fence, warden->lines[peer_index].contact_index);
    }
    while (dealers_next_refusal(warden->dealers, &peer_index, &denial))
        continue; /* The keeper logs these. */
}

static bool is_connected(const struct warden *warden, unsigned contact_index)
{
    const struct warden_line *line = warden->line_of[contact_index];
    return line && dealers_is_up(warden->dealers, peer_of(warden, line));
}

static void watch_silence(const struct warden *warden, struct warden_line *line, uint64_t now_ns)
{
    line->unheard_ns = line->unheard_ns ? line->unheard_ns : now_ns;
    if (line->is_missed || now_ns - line->unheard_ns < UNHEARD_S * UINT64_C(1000000000))
        return;
    line->is_missed = true;
    log_write(warden->host->log, LOG_WARN,
              "%s at %s has not answered for %d s: it is down, or cannot be reached from here. For what that means, "
              "run: areg-reconfig status",
              fence_contact_id(warden->fence, line->contact_index)->text, line->address, UNHEARD_S);
}

static void send_greetings(struct warden *warden, uint64_t now_ns)
{
    struct request request;
    struct packet packet;
    unsigned contact_index;
    while (fence_next_greeting(warden->fence, &contact_index, &request)) {
        struct warden_line *line = warden->line_of[contact_index];
        if (line)
            watch_silence(warden, line, now_ns);
        if (!is_connected(warden, contact_index))
            continue;
        if (line->asked_ns != 0 && now_ns - line->asked_ns > SILENCE_NS) {
            line->asked_ns = 0;
            dealers_renew(warden->dealers, peer_of(warden, line));
        } else if (packet_add_request(warden->writer, &request) == AREG_OK) {
            line->asked_ns = line->asked_ns ? line->asked_ns : now_ns;
            packet_take(warden->writer, &packet);
            dealers_send(warden->dealers, peer_of(warden, line), &packet);
        }
    }
}

/* ---------------------------------------------------------------- the thread */

static void load(struct warden *warden)
{
    struct store_txn *txn = NULL;
    const uint64_t began_ns = clock_thread_ns();
    enum areg_error error = store_begin(warden->host->store, STORE_READ, &txn);
    if (error == AREG_OK)
        error = fence_load(warden->fence, txn);
    store_abort(txn);
    warden->rested_ns = clock_rested_ns(began_ns);
    if (error != AREG_OK && error != AREG_ENOMEM)
        host_fail(warden->host, "reading the configurations", error);
}

static void tell_state(struct warden *warden, uint64_t now_ns)
{
    struct host *host = warden->host;
    const enum fence_state state = fence_state(warden->fence);
    const bool is_late = state == FENCE_WAITING && now_ns >= host->started_ns + FENCE_PATIENCE_NS + FENCE_TELL_NS;
    char why[FENCE_WHY_BYTES];
    if (state == warden->logged_state && (!is_late || warden->has_logged_wait))
        return;
    fence_print_why(warden->fence, why);
    if (is_late)
        log_write(host->log, LOG_WARN, "this host does not serve yet: %s. Start enough of them for a quorum", why);
    else if (state == FENCE_WENT_BACK)
        host_tell_fenced(host, why);
    else if (warden->has_logged_wait)
        log_write(host->log, LOG_INFO, "this host serves now");
    warden->has_logged_wait = is_late;
    warden->logged_state = state;
    work_queue_wake(warden->jobs);
    agent_wake(warden->agent); /* It repeats the notes that were dropped meanwhile. */
}

static void end_farewell(struct warden *warden, uint64_t now_ns)
{
    for (unsigned i = 0; i < fence_contact_count(warden->fence) && now_ns < warden->farewell_end_ns; i++)
        if (is_connected(warden, i) && fence_awaits(warden->fence, i))
            return;
    warden->farewell_end_ns = 0;
    pthread_cond_signal(&warden->told);
}

/** Returns when the next turn is due. */
static uint64_t take_turn(struct warden *warden)
{
    struct fence *fence = lock(warden);
    receive(warden);
    if (fence_needs_load(fence) && clock_now_ns() >= warden->rested_ns)
        load(warden);
    follow_contacts(warden);
    const uint64_t now_ns = clock_now_ns();
    fence_tick(fence, now_ns);
    send_greetings(warden, now_ns);
    publish(warden);
    if (fence_take_commit(fence, now_ns))
        work_queue_wake(warden->jobs);
    tell_state(warden, now_ns);
    end_farewell(warden, now_ns);
    const bool polls = fence_needs_load(fence) || warden->farewell_end_ns != 0;
    const uint64_t wake_ns = fence_wake_ns(fence);
    warden->wake_ns = polls && now_ns + AGAIN_NS < wake_ns ? now_ns + AGAIN_NS : wake_ns;
    const uint64_t due_ns = warden->wake_ns;
    pthread_mutex_unlock(&warden->lock);
    return due_ns;
}

static void *run(void *arg)
{
    struct warden *warden = arg;
    while (!atomic_load(&warden->is_stopping)) {
        dealers_set_timer(warden->dealers, take_turn(warden));
        dealers_wait(warden->dealers, -1);
    }
    return NULL;
}

enum areg_error warden_start(struct warden *warden, struct work_queue *jobs, struct agent *agent)
{
    warden->jobs = jobs;
    warden->agent = agent;
    warden->is_running = pthread_create(&warden->thread, NULL, run, warden) == 0;
    if (!warden->is_running)
        return AREG_ENOMEM;
    pthread_setname_np(warden->thread, "aregd warden"); /* for top -H and profilers */
    return AREG_OK;
}

void warden_tell(struct warden *warden)
{
    fence_greet_all(lock(warden));
    warden->farewell_end_ns = clock_now_ns() + FAREWELL_NS;
    dealers_interrupt(warden->dealers);
    while (warden->farewell_end_ns != 0)
        pthread_cond_wait(&warden->told, &warden->lock);
    pthread_mutex_unlock(&warden->lock);
}

void warden_tell_rest(struct warden *warden)
{
    const bool has_untold = fence_has_untold(lock(warden));
    pthread_mutex_unlock(&warden->lock);
    if (has_untold)
        warden_tell(warden);
}

void warden_stop(struct warden *warden)
{
    if (!warden || !warden->is_running)
        return;
    atomic_store(&warden->is_stopping, true);
    dealers_interrupt(warden->dealers);
    CHECK(pthread_join(warden->thread, NULL) == 0);
    atomic_store(&warden->is_stopping, false);
    warden->is_running = false;
}

enum areg_error warden_create(struct warden **warden, struct host *host, const struct fence_options *options,
                              struct store_txn *txn)
{
    struct warden *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    made->host = host;
    made->logged_state = FENCE_WAITING;
    pthread_mutex_init(&made->lock, NULL);
    pthread_cond_init(&made->told, NULL);
    made->writer = packet_writer_create();
    enum areg_error error = made->writer ? dealers_create(&made->dealers) : AREG_ENOMEM;
    if (error == AREG_OK)
        error = fence_create(&made->fence, options, txn, clock_now_ns());
    if (error != AREG_OK) {
        warden_destroy(made);
        return error;
    }
    publish(made);
    *warden = made;
    return AREG_OK;
}

void warden_destroy(struct warden *warden)
{
    if (!warden)
        return;
    dealers_destroy(warden->dealers, 0);
    packet_writer_destroy(warden->writer);
    fence_destroy(warden->fence);
    pthread_cond_destroy(&warden->told);
    pthread_mutex_destroy(&warden->lock);
    free(warden);
}
