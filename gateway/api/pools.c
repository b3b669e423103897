#include "gateway/api/pools.h"

#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "gateway/s3/protocol/encoding.h"

/* An idle handle does not follow changes of the cluster. Until then, it gives back the leases of canceled calls. */
#define IDLE_NS (4 * SECOND)

static struct pool_handle *end_of(struct pools *pools)
{
    return pools->at + POOL_HANDLE_COUNT_MAX;
}

static void note_event(void *arg)
{
    struct pool_handle *handle = arg;
    handle->is_due = true;
}

static void close_handle(struct pools *pools, struct pool_handle *handle)
{
    poller_remove(pools->poller, &handle->events);
    areg_close(handle->client);
    *handle = (struct pool_handle){0};
}

/* A free slot, or else the one that has had no user for longest. NULL: all have users. */
static struct pool_handle *find_room(struct pools *pools)
{
    struct pool_handle *best = NULL;
    for (struct pool_handle *at = pools->at; at < end_of(pools); at++)
        if (at->user_count == 0 && (!best || at->used_ns < best->used_ns))
            best = at;
    return best;
}

static struct pool_handle *open_handle(struct pools *pools, struct handles *source, const char *name)
{
    struct pool_handle *handle = find_room(pools);
    if (!handle)
        return NULL;
    close_handle(pools, handle);
    handle->source = source;
    handle->generation = handles_generation(source);
    handle->client = handles_clone(source, pools->hub_index);
    snprintf(handle->name, sizeof handle->name, "%s", name ? name : "");
    if (handle->client && (!name || areg_use_pool(handle->client, name) == AREG_OK)) {
        handle->events = (struct poll_source){.fd = areg_fd(handle->client), .handle = note_event, .arg = handle};
        if (poller_add(pools->poller, &handle->events, POLL_INPUT))
            return handle;
    }
    close_handle(pools, handle);
    return NULL;
}

struct pool_handle *pools_take(struct pools *pools, struct handles *source, const char *name)
{
    struct pool_handle *handle = pools->at;
    while (handle < end_of(pools) &&
           (handle->source != source || handle->is_retired || !text_is(handle->name, name ? name : "")))
        handle++;
    handle = handle < end_of(pools) ? handle : open_handle(pools, source, name);
    if (handle)
        handle->user_count++;
    return handle;
}

void pools_give(struct pool_handle *handle)
{
    if (handle && --handle->user_count == 0)
        handle->used_ns = clock_now_ns();
}

/* Streams keep a retired handle open. With one of those for each pool, bad requests cannot use up the slots. */
void pools_doubt(struct pools *pools, struct pool_handle *handle)
{
    for (const struct pool_handle *at = pools->at; at < end_of(pools); at++)
        if (at->is_retired && at->user_count > 0 && text_is(at->name, handle->name))
            return;
    handle->is_retired |= handle->name[0] != 0;
}

struct areg_call *pools_next(struct pools *pools)
{
    for (struct pool_handle *at = pools->at; at < end_of(pools); at++) {
        struct areg_call *call;
        if (at->is_due && areg_call_next(at->client, AREG_NO_WAIT, &call))
            return call;
        at->is_due = false;
    }
    return NULL;
}

void pools_tend(struct pools *pools)
{
    const uint64_t now_ns = clock_now_ns();
    for (struct pool_handle *at = pools->at; at < end_of(pools); at++) {
        if (!at->client)
            continue;
        at->is_retired |= at->generation != handles_generation(at->source);
        if (at->user_count == 0 && now_ns > at->used_ns + IDLE_NS)
            close_handle(pools, at);
    }
}

void pools_fini(struct pools *pools)
{
    for (struct pool_handle *at = pools->at; at < end_of(pools); at++)
        close_handle(pools, at);
}
