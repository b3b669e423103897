#include "client/lib/offload.h"

#include "core/base/check.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "core/os/thread.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* An idle handle does not follow changes of the cluster. So a worker that was idle for this long gets a new one. */
#define STALE_NS (2 * SECOND)

/*
 * Where a key is. It travels with each operation and each outcome: a handle that leaves all work to its workers would
 * not follow changes either, but it must commit the object, and it is the model of later workers.
 */
struct location {
    struct map *map;
    struct slice config;
};

/* An operation goes from a worker's `inbox` to its `running`, and then to the handle's seat. */
struct offloaded {
    struct hub_item item; /* first; links it in each of these lists */
    struct worker *worker;
    atomic_bool is_canceled;
    uint64_t ticket_id; /* of the worker's handle */
    struct client_op op;
    struct client_done done;
    struct location location;
    uint8_t key[];
};

struct worker {
    struct areg_client *owner;
    struct areg_client *client; /* the latest handle that the thread was given; NULL: it is not running */
    pthread_t thread;
    unsigned load;        /* operations whose outcomes the owner has not delivered */
    uint64_t used_ns;     /* when it has last delivered one */
    pthread_mutex_t lock; /* for `inbox` and changes of `client`; a handle lives while it is held */
    struct hub_item *inbox;
    atomic_bool is_stopping;
    struct areg_client *used;          /* the thread's: `client`, once it has seen that */
    struct hub_item *running;          /* the thread's */
    uint64_t counters[AREG_COUNT_END]; /* of `client`, when the thread has closed it */
};

struct offload {
    unsigned load;
    uint64_t counters[AREG_COUNT_END]; /* of handles that workers have given up */
    struct worker workers[AREG_HUB_COUNT_MAX];
};

static void note_location(struct areg_client *client, struct offloaded *offloaded)
{
    hub_lock(client);
    offloaded->location.map = map_ref(client_map(client->engine));
    offloaded->location.config = slice_ref(client_config_of_key(client->engine, offloaded->op.key));
    hub_unlock(client);
}

/* With the hub's lock. The engine ignores what is older than its own. */
static void take_location(struct areg_client *client, struct offloaded *offloaded)
{
    struct location *location = &offloaded->location;
    if (location->map)
        client_adopt_map(client->engine, clock_now_ns(), location->map);
    if (location->config.bytes > 0 &&
        !slice_equal(location->config, client_config_of_key(client->engine, offloaded->op.key)))
        client_adopt_config(client->engine, clock_now_ns(), location->config);
    map_unref(location->map);
    slice_unref(&location->config);
    *location = (struct location){0};
}

/* ---------------------------------------------------------------- a worker's thread */

static void return_to_owner(struct offloaded *offloaded)
{
    struct hub_item **link = &offloaded->worker->running;
    while (*link != &offloaded->item)
        link = &(*link)->next;
    *link = offloaded->item.next;
    offloaded->done.id = 0;
    offloaded->done.context = offloaded->op.context;
    note_location(offloaded->worker->used, offloaded);
    hub_return(offloaded->worker->owner, &offloaded->item);
}

static void take_outcome(struct areg_client *client, struct client_done *done, void *arg)
{
    (void)client;
    struct offloaded *offloaded = arg;
    offloaded->done = *done;
    *done = (struct client_done){0};
    return_to_owner(offloaded);
}

static void submit(struct worker *worker, struct offloaded *offloaded)
{
    const struct ticket how = {.outcome = take_outcome, .arg = offloaded, .is_as_stored = true};
    const char *detail = "";
    offloaded->item.next = worker->running;
    worker->running = &offloaded->item;
    hub_lock(worker->used);
    take_location(worker->used, offloaded);
    hub_unlock(worker->used);
    const enum areg_error error =
        offloaded->is_canceled || worker->is_stopping
            ? AREG_ECANCELED
            : ticket_try_register(worker->used, offloaded->op, how, &offloaded->ticket_id, &detail);
    slice_unref(&offloaded->op.access.value);
    if (!error)
        return;
    offloaded->done = (struct client_done){.kind = offloaded->op.kind, .error = error};
    snprintf(offloaded->done.detail, sizeof offloaded->done.detail, "%s", detail);
    return_to_owner(offloaded);
}

static void take_inbox(struct worker *worker)
{
    pthread_mutex_lock(&worker->lock);
    struct hub_item *item = worker->inbox;
    struct areg_client *former = worker->used;
    worker->inbox = NULL;
    worker->used = worker->client;
    pthread_mutex_unlock(&worker->lock);
    for (struct hub_item *next; item; item = next) {
        next = item->next;
        submit(worker, (struct offloaded *)item);
    }
    if (former != worker->used)
        areg_close(former);
}

/* It also drives its hub between operations, so that slow hosts get their fragments. */
static void *run(void *arg)
{
    struct worker *worker = arg;
    for (bool is_last = false; !is_last || worker->running;) {
        hub_take_interrupt(worker->used);
        is_last = worker->is_stopping;
        take_inbox(worker);
        for (struct hub_item *item = worker->running; item; item = item->next)
            if (((struct offloaded *)item)->is_canceled || is_last)
                ticket_cancel(worker->used, ((struct offloaded *)item)->ticket_id);
        handle_run(worker->used, is_last ? 1 : clock_now_ns() + 3600 * SECOND);
    }
    for (enum areg_counter counter = 0; counter < AREG_COUNT_END; counter++)
        worker->counters[counter] = areg_counter(worker->used, counter);
    areg_close(worker->used);
    return NULL;
}

/* ---------------------------------------------------------------- the handle's thread */

/* If the handle's thread was busy elsewhere, the hints of a change may be unread. A clone needs them. */
static void read_hints(struct areg_client *client)
{
    hub_lock(client);
    hub_look(client);
    hub_unlock(client);
}

static bool start(struct areg_client *client, struct worker *worker)
{
    const unsigned hub_index = AREG_HUB_COUNT_MAX + (unsigned)(worker - client->offload->workers);
    *worker = (struct worker){.owner = client, .used_ns = clock_now_ns(), .lock = PTHREAD_MUTEX_INITIALIZER};
    read_hints(client);
    if (handle_clone(&worker->client, client, hub_index) != AREG_OK)
        return false;
    worker->used = worker->client;
    if (thread_start(&worker->thread, NULL, run, worker) == 0) {
        pthread_setname_np(worker->thread, "areg hub");
        return true;
    }
    areg_close(worker->client);
    worker->client = NULL;
    return false;
}

/* The thread closes the former handle, since that may wait for a slow host. Without memory, it keeps that one. */
static void renew(struct areg_client *client, struct worker *worker)
{
    struct areg_client *fresh = NULL;
    read_hints(client);
    pthread_mutex_lock(&worker->lock);
    if (worker->used == worker->client && handle_clone(&fresh, client, hub_index_of(worker->client)) == AREG_OK) {
        for (enum areg_counter counter = 0; counter < AREG_COUNT_END; counter++)
            client->offload->counters[counter] += areg_counter(worker->client, counter);
        hub_interrupt(worker->client);
        worker->client = fresh;
        worker->used_ns = clock_now_ns();
    }
    pthread_mutex_unlock(&worker->lock);
}

static void ask_to_stop(struct worker *worker)
{
    pthread_mutex_lock(&worker->lock);
    worker->is_stopping = true;
    hub_interrupt(worker->client);
    pthread_mutex_unlock(&worker->lock);
}

static void join(struct offload *offload, struct worker *worker)
{
    int cancel_state;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state);
    CHECK(pthread_join(worker->thread, NULL) == 0);
    pthread_setcancelstate(cancel_state, NULL);
    worker->client = NULL;
    for (enum areg_counter counter = 0; counter < AREG_COUNT_END; counter++)
        offload->counters[counter] += worker->counters[counter];
}

/* A further worker starts only when all others are busy. */
static struct worker *choose_worker(struct areg_client *client)
{
    struct worker *idlest = NULL;
    for (struct worker *worker = client->offload->workers;
         worker < client->offload->workers + client->hub_count && !(idlest && idlest->load == 0); worker++) {
        if (worker->client && worker->load == 0 && clock_now_ns() > worker->used_ns + STALE_NS)
            renew(client, worker);
        if (!worker->client && !start(client, worker))
            break;
        if (!idlest || worker->load < idlest->load)
            idlest = worker;
    }
    return idlest;
}

struct offloaded *offload_begin(struct areg_client *client, const struct client_op *op)
{
    const struct slice value = op->access.value;
    if (client->hub_count < 2 || op->offload_bytes < OFFLOAD_BYTES_MIN || client->is_closing ||
        (value.bytes > 0 && !value.owner))
        return NULL;
    CHECK(op->access.summary.bytes == 0 && op->access.hold.id == 0 && !op->access.may_trail);
    if (!client->offload)
        client->offload = calloc(1, sizeof *client->offload);
    struct worker *worker = client->offload ? choose_worker(client) : NULL;
    struct offloaded *offloaded = worker ? calloc(1, sizeof *offloaded + op->key.bytes) : NULL;
    if (!offloaded)
        return NULL;
    offloaded->worker = worker;
    offloaded->op = *op;
    offloaded->op.key = slice_borrow(memcpy(offloaded->key, op->key.at, op->key.bytes), op->key.bytes);
    offloaded->op.access.value = slice_ref(value);
    note_location(client, offloaded);
    worker->load++;
    client->offload->load++;
    pthread_mutex_lock(&worker->lock);
    struct hub_item **link = &worker->inbox;
    while (*link)
        link = &(*link)->next;
    *link = &offloaded->item;
    pthread_mutex_unlock(&worker->lock);
    hub_interrupt(worker->client);
    return offloaded;
}

void offload_cancel(struct offloaded *offloaded)
{
    offloaded->is_canceled = true;
    areg_interrupt(offloaded->worker->client);
}

bool offload_next_done(struct areg_client *client, struct client_done *done)
{
    struct offloaded *offloaded = (struct offloaded *)client->seat.returned;
    if (!offloaded || hub_is_inherited(client))
        return false;
    client->seat.returned = offloaded->item.next;
    offloaded->worker->load--;
    offloaded->worker->used_ns = clock_now_ns();
    client->offload->load--;
    take_location(client, offloaded);
    *done = offloaded->done;
    ((struct ticket *)done->context)->offloaded = NULL;
    free(offloaded);
    return true;
}

bool offload_is_busy(const struct areg_client *client)
{
    return client->offload && client->offload->load > 0;
}

uint64_t offload_counter(const struct areg_client *client, enum areg_counter counter)
{
    if (!client->offload || counter >= AREG_COUNT_END)
        return 0;
    uint64_t count = client->offload->counters[counter];
    for (unsigned i = 0; i < client->hub_count; i++)
        if (client->offload->workers[i].client)
            count += areg_counter(client->offload->workers[i].client, counter);
    return count;
}

/* All workers close their handles at the same time, since each may wait a second for slow hosts. */
void offload_stop(struct areg_client *client)
{
    struct offload *offload = client->offload;
    for (unsigned i = 0; offload && i < client->hub_count; i++)
        if (offload->workers[i].client)
            ask_to_stop(&offload->workers[i]);
    for (unsigned i = 0; offload && i < client->hub_count; i++)
        if (offload->workers[i].client)
            join(offload, &offload->workers[i]);
}

/* In a forked child, the workers' lists may be inconsistent, so their memory is never freed. */
void offload_destroy(struct areg_client *client)
{
    if (client->offload && !hub_is_inherited(client))
        free(client->offload);
    client->offload = NULL;
}
