#include "gateway/handles.h"

#include "core/base/array.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"

/* The load of a full hub: so many small requests, or one large transfer. */
enum { FULL_LOAD = 32 };
enum { CLOSING_MS_MAX = 100 };

void handles_tend(struct handles *handles)
{
    for (unsigned i = 1; i < handles->hub_count; i++) {
        pthread_mutex_lock(&handles->lock);
        struct areg_client *keeper = handles->hubs[i].keeper;
        pthread_mutex_unlock(&handles->lock);
        areg_run(keeper, AREG_NO_WAIT);
    }
}

/* ---------------------------------------------------------------- closing unused handles */

/* NULL: there is none. */
static struct areg_client *take_unused(struct handles *handles, struct hub_handles *hub)
{
    struct areg_client *client = NULL;
    pthread_mutex_lock(&handles->lock);
    if (hub->unused_count > 0) {
        client = hub->idle[--hub->unused_count];
        hub->idle[hub->unused_count] = hub->idle[--hub->idle_count];
    } else {
        hub->unused_count = hub->idle_count;
    }
    pthread_mutex_unlock(&handles->lock);
    return client;
}

/* Closing a hub may wait for a slow host. So after some time, the others stay until the next call. */
static void close_unused(struct handles *handles)
{
    const uint64_t until_ms = clock_now_ms() + CLOSING_MS_MAX;
    for (struct hub_handles *hub = handles->hubs; hub < handles->hubs + handles->hub_count; hub++) {
        for (struct areg_client *client; (client = take_unused(handles, hub));)
            areg_close(client);
        pthread_mutex_lock(&handles->lock);
        const bool is_unused = hub->load == 0 && hub->idle_count == 0;
        struct areg_client *unused = is_unused && clock_now_ms() < until_ms ? hub->keeper : NULL;
        hub->keeper = unused ? NULL : hub->keeper;
        pthread_mutex_unlock(&handles->lock);
        areg_close(unused);
    }
}

void handles_refresh(struct handles *handles, struct areg_client *current)
{
    struct areg_client *model;
    if (areg_clone(&model, current) != AREG_OK)
        return;
    pthread_mutex_lock(&handles->lock);
    struct areg_client *former = handles->model;
    handles->model = model;
    pthread_mutex_unlock(&handles->lock);
    areg_close(former);
    close_unused(handles);
}

void handles_replace(struct handles *handles, struct areg_client *current)
{
    handles_refresh(handles, current);
    pthread_mutex_lock(&handles->lock);
    handles->generation++;
    for (unsigned i = 0; i < handles->hub_count; i++)
        handles->hubs[i].unused_count = handles->hubs[i].idle_count;
    pthread_mutex_unlock(&handles->lock);
    close_unused(handles);
}

/* ---------------------------------------------------------------- lending */

static unsigned load_of(struct loan loan)
{
    return loan.is_large ? FULL_LOAD : 1;
}

/* With the lock: the first hub that is not full, or else the one with the least load. */
static unsigned choose_hub(const struct handles *handles)
{
    unsigned best = 0;
    for (unsigned i = 1; i < handles->hub_count && handles->hubs[best].load >= FULL_LOAD; i++)
        if (handles->hubs[i].load < handles->hubs[best].load)
            best = i;
    return best;
}

struct areg_client *handles_take(struct handles *handles, struct loan *loan)
{
    struct areg_client *client;
    pthread_mutex_lock(&handles->lock);
    loan->generation = handles->generation;
    loan->hub_index = choose_hub(handles);
    struct hub_handles *hub = &handles->hubs[loan->hub_index];
    if (loan->hub_index > 0 && !hub->keeper &&
        areg_clone_on_hub(&hub->keeper, handles->model, loan->hub_index) != AREG_OK) {
        loan->hub_index = 0;
        hub = handles->hubs;
    }
    if (hub->idle_count > 0)
        client = hub->idle[--hub->idle_count];
    else if (areg_clone_on_hub(&client, handles->model, loan->hub_index) != AREG_OK)
        client = NULL;
    hub->unused_count = u64_min(hub->unused_count, hub->idle_count);
    hub->load += client ? load_of(*loan) : 0;
    pthread_mutex_unlock(&handles->lock);
    return client;
}

bool handles_enlarge(struct handles *handles, struct loan *loan)
{
    pthread_mutex_lock(&handles->lock);
    struct hub_handles *hub = &handles->hubs[loan->hub_index];
    hub->load -= load_of(*loan);
    const bool is_crowded = hub->load / FULL_LOAD > handles->hubs[choose_hub(handles)].load / FULL_LOAD;
    loan->is_large = true;
    hub->load += load_of(*loan);
    pthread_mutex_unlock(&handles->lock);
    return is_crowded;
}

void handles_give(struct handles *handles, struct areg_client *client, struct loan loan)
{
    if (!client)
        return;
    struct hub_handles *hub = &handles->hubs[loan.hub_index];
    pthread_mutex_lock(&handles->lock);
    hub->load -= load_of(loan);
    const bool has_room =
        loan.generation == handles->generation &&
        array_grow((void **)&hub->idle, hub->idle_count, &hub->idle_room, sizeof(struct areg_client *));
    if (has_room)
        hub->idle[hub->idle_count++] = client;
    pthread_mutex_unlock(&handles->lock);
    if (!has_room)
        areg_close(client);
}

void handles_close(struct handles *handles, struct areg_client *client, struct loan loan)
{
    loan.generation--; /* The pool keeps no handle of a former generation. */
    handles_give(handles, client, loan);
}

struct areg_client *handles_clone(struct handles *handles, unsigned hub_index)
{
    struct areg_client *client;
    pthread_mutex_lock(&handles->lock);
    if (!handles->model || areg_clone_on_hub(&client, handles->model, hub_index) != AREG_OK)
        client = NULL;
    pthread_mutex_unlock(&handles->lock);
    return client;
}

uint64_t handles_generation(struct handles *handles)
{
    pthread_mutex_lock(&handles->lock);
    const uint64_t generation = handles->generation;
    pthread_mutex_unlock(&handles->lock);
    return generation;
}

unsigned handles_hub_count(struct handles *handles)
{
    unsigned count = 1;
    pthread_mutex_lock(&handles->lock);
    for (unsigned i = 1; i < handles->hub_count; i++)
        count += handles->hubs[i].keeper != NULL;
    pthread_mutex_unlock(&handles->lock);
    return count;
}

void handles_fini(struct handles *handles)
{
    for (struct hub_handles *hub = handles->hubs; hub < handles->hubs + handles->hub_count; hub++) {
        while (hub->idle_count > 0)
            areg_close(hub->idle[--hub->idle_count]);
        areg_close(hub->keeper);
        free((void *)hub->idle);
    }
    areg_close(handles->model);
}
