#include "server/daemon/watch_driver.h"

#include "core/base/minmax.h"

/* Reads and the writer's replies wait for this long at most, and for one more page. */
#define TURN_NS UINT64_C(1000000)
/* The pause after the store has refused a transaction. */
#define RETRY_NS UINT64_C(100000000)

static bool is_refused(const struct request *request, struct reply *refusal, void *arg)
{
    const struct watch_driver *driver = arg;
    if (heartbeat_driver_admits(driver->heartbeat, request))
        return false;
    *refusal = fence_refusal(host_fence_state(driver->host), request);
    return true;
}

bool watch_driver_init(struct watch_driver *driver)
{
    if (!driver->host->replica)
        return true;
    driver->watchers = watchers_create(&(struct watchers_options){.replica = driver->host->replica,
                                                                  .run = driver->host->run,
                                                                  .ring_hint_count = WATCH_RING_HINT_COUNT,
                                                                  .held_count_max = WATCH_HELD_COUNT_MAX,
                                                                  .step_count_max = WATCH_STEP_COUNT_MAX,
                                                                  .refuses = is_refused,
                                                                  .arg = driver});
    return driver->watchers != NULL;
}

static void release(void *peer)
{
    peer_release(peer);
}

void watch_driver_fini(struct watch_driver *driver)
{
    watchers_destroy(driver->watchers, release);
    driver->watchers = NULL;
}

bool watch_driver_take(struct watch_driver *driver, struct peer *from, const struct request *request)
{
    if (!watchers_take(driver->watchers, request, (struct watch_caller){.peer = from}))
        return false;
    peer_hold(from);
    return true;
}

/* A peer that does not read its replies gets no more hints. If a reply cannot be queued, the watcher asks again. */
static void post(struct watch_driver *driver, uint64_t now_ns, struct peer *to, struct reply *reply)
{
    if (peer_link_of(to)) {
        if (reply->payload.bytes >= FRAME_COPY_BYTES_MAX && !peers_have_room(driver->peers, to)) {
            slice_unref(&reply->payload);
            reply->status = REPLY_BUSY;
        }
        peers_count_reply(driver->peers, &reply->payload);
        (void)!link_post_reply(peer_link_of(to), now_ns, reply);
        peers_note_due(driver->peers, to);
    }
    slice_unref(&reply->payload);
    peer_release(to);
}

void watch_driver_answer(struct watch_driver *driver, uint64_t now_ns, enum index_state index)
{
    struct store_txn *txn = NULL;
    if (!driver->watchers)
        return;
    watchers_collect(driver->watchers, now_ns);
    if (watchers_wake_ns(driver->watchers) > 0)
        return;
    if (store_begin(driver->host->store, STORE_READ, &txn) != AREG_OK) {
        driver->retry_ns = now_ns + RETRY_NS;
        return;
    }
    const uint64_t end_ns = clock_now_ns() + TURN_NS;
    do {
        struct watch_caller caller;
        struct reply reply;
        if (watchers_answer(driver->watchers, txn, index, now_ns, &caller, &reply))
            post(driver, now_ns, caller.peer, &reply);
    } while (watchers_wake_ns(driver->watchers) == 0 && clock_now_ns() < end_ns);
    store_abort(txn);
}

int watch_driver_wait_ms(const struct watch_driver *driver, int wait_ms)
{
    const uint64_t wake_ns =
        driver->watchers ? u64_max(watchers_wake_ns(driver->watchers), driver->retry_ns) : UINT64_MAX;
    if (wake_ns == UINT64_MAX)
        return wait_ms;
    const uint64_t now_ns = clock_now_ns();
    const int left_ms = wake_ns > now_ns ? (int)((wake_ns - now_ns) / 1000000) + 1 : 0;
    return wait_ms >= 0 && wait_ms < left_ms ? wait_ms : left_ms;
}

struct watch_figures watch_driver_figures(const struct watch_driver *driver)
{
    return driver->watchers ? watchers_figures(driver->watchers) : (struct watch_figures){0};
}
