/*
 * The loop. It gives the engine's outcomes to the application's callbacks, and the engine's requests to the hub. It
 * makes no decisions of the protocol.
 */
#include "client/lib/handle.h"

#include "client/lib/calls.h"
#include "client/lib/offload.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"

#include <stdio.h>

/* If hosts seem silent because this process is at a limit, report the limit, not the hosts that did not answer. */
static void blame_limits(const struct areg_client *client, struct client_done *done)
{
    if (done->error != AREG_EUNAVAIL || client->direct)
        return;
    const enum areg_error limit = handle_limit(client);
    if (!limit)
        return;
    done->error = limit;
    snprintf(done->detail, sizeof done->detail, "%s", handle_limit_sentence(limit));
}

/* Deliver the outcomes of all operations that have ended. The hub's lock is held, except during callbacks. */
static size_t end_operations(struct areg_client *client)
{
    size_t done_count = 0;
    __attribute__((cleanup(outcome_drop))) struct client_done done = {0};
    while (done_count < INFLIGHT_MAX && (client_next_done(client->engine, &done) || offload_next_done(client, &done))) {
        done_count++;
        blame_limits(client, &done);
        hub_note_latency(client, &done);
        hub_unlock(client);
        ticket_end(client, &done);
        hub_lock(client);
    }
    return done_count;
}

static void end_turn(struct areg_client **client)
{
    (*client)->is_in_turn = false;
}

/* With the hub's lock. */
static size_t take_turn(struct areg_client *client)
{
    CHECK(!client->is_in_turn);
    /* end_turn() runs also when a callback throws an exception or ends its thread. */
    __attribute__((cleanup(end_turn))) struct areg_client *in_turn = client;
    in_turn->is_in_turn = true;
    /* Callbacks may submit new operations, which may end at once. Run these, too, so that all requests leave together.
     * If there are too many, the rest is left to the next turn. */
    size_t done_count = 0;
    size_t ended_count;
    do {
        ended_count = end_operations(client);
        ended_count += calls_turn(client);
        done_count += ended_count;
        hub_post(client);
    } while (ended_count > 0 && done_count < INFLIGHT_MAX);
    client->is_behind = ended_count > 0;
    calls_plan(client);
    hub_work(client);
    return done_count;
}

/* The application's free functions run here, and count as callbacks. */
static void unlock_in_turn(struct areg_client *client)
{
    __attribute__((cleanup(end_turn))) struct areg_client *in_turn = client;
    in_turn->is_in_turn = true;
    hub_unlock(client);
}

size_t handle_turn(struct areg_client *client)
{
    hub_lock(client);
    const size_t done_count = take_turn(client);
    unlock_in_turn(client);
    return done_count;
}

/* It keeps the lock between turns and sleeps, because each time that it takes the lock, it may have to wait for it. */
size_t handle_run(struct areg_client *client, uint64_t until_ns)
{
    size_t done_count;
    hub_lock(client);
    do {
        done_count = take_turn(client);
        const bool is_idle = until_ns == UINT64_MAX && ticket_under_way(client) == 0 && !calls_are_running(client);
        if (done_count > 0 || is_idle || hub_is_inherited(client) || clock_now_ns() >= until_ns)
            break;
        hub_sleep(client, until_ns);
    } while (!hub_is_interrupted(client));
    unlock_in_turn(client);
    return done_count;
}

void handle_rest(struct areg_client *client)
{
    if (client->seat.watched_fd < 0) /* For the descriptors of other handles, the last hub_unlock() has done it. */
        return;
    hub_lock(client);
    hub_rest(client, client->is_behind || client->kept_count > 0 || calls_have_news(client));
    hub_unlock(client);
}
