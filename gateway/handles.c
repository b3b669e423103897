#include "gateway/handles.h"

#include "core/base/array.h"
#include "core/base/minmax.h"

/* NULL: there is none. */
static struct areg_client *take_unused(struct handles *handles)
{
    struct areg_client *client = NULL;
    pthread_mutex_lock(&handles->lock);
    if (handles->unused_count > 0) {
        client = handles->idle[--handles->unused_count];
        handles->idle[handles->unused_count] = handles->idle[--handles->idle_count];
    } else {
        handles->unused_count = handles->idle_count;
    }
    pthread_mutex_unlock(&handles->lock);
    return client;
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
    while ((former = take_unused(handles)))
        areg_close(former);
}

void handles_replace(struct handles *handles, struct areg_client *current)
{
    handles_refresh(handles, current);
    pthread_mutex_lock(&handles->lock);
    handles->generation++;
    handles->unused_count = handles->idle_count;
    pthread_mutex_unlock(&handles->lock);
    for (struct areg_client *client; (client = take_unused(handles));)
        areg_close(client);
}

struct areg_client *handles_take(struct handles *handles, uint64_t *generation)
{
    struct areg_client *client;
    pthread_mutex_lock(&handles->lock);
    *generation = handles->generation;
    if (handles->idle_count > 0)
        client = handles->idle[--handles->idle_count];
    else if (areg_clone(&client, handles->model) != AREG_OK)
        client = NULL;
    handles->unused_count = u64_min(handles->unused_count, handles->idle_count);
    pthread_mutex_unlock(&handles->lock);
    return client;
}

void handles_give(struct handles *handles, struct areg_client *client, uint64_t generation)
{
    pthread_mutex_lock(&handles->lock);
    const bool has_room =
        generation == handles->generation &&
        array_grow((void **)&handles->idle, handles->idle_count, &handles->idle_room, sizeof(struct areg_client *));
    if (has_room)
        handles->idle[handles->idle_count++] = client;
    pthread_mutex_unlock(&handles->lock);
    if (!has_room)
        areg_close(client);
}

void handles_fini(struct handles *handles)
{
    while (handles->idle_count > 0)
        areg_close(handles->idle[--handles->idle_count]);
    areg_close(handles->model);
    free((void *)handles->idle);
}
