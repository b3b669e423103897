#include "reconfig/health/inquiry.h"

#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

#define GRACE_NS UINT64_C(1000000000)

bool inquiry_open(struct inquiry *inquiry)
{
    if (!inquiry->map) {
        inquiry->map = port_await_map(inquiry->port, inquiry_deadline_ns(inquiry));
        inquiry->cluster = inquiry->map ? port_await_cluster(inquiry->port, 0) : NULL;
    }
    return inquiry->map != NULL;
}

void inquiry_fini(struct inquiry *inquiry)
{
    map_unref(inquiry->map);
}

bool inquiry_take_map(struct inquiry *inquiry, struct map *map)
{
    if (!map || map->serial <= inquiry->map->serial)
        return false;
    const struct map_pool *pool = inquiry->pool ? map_pool_of_shard(map, inquiry->pool->shard_first) : NULL;
    if (inquiry->pool && (!pool || pool->state != POOL_READY))
        return false;
    port_adopt_map(inquiry->port, map);
    map_unref(inquiry->map);
    inquiry->map = map_ref(map);
    inquiry->pool = pool ? &pool->pool : NULL;
    return true;
}

bool inquiry_update_map(struct inquiry *inquiry)
{
    struct map *map = port_map(inquiry->port);
    const bool is_taken = inquiry_take_map(inquiry, map);
    map_unref(map);
    return is_taken;
}

void inquiry_renew(struct inquiry *inquiry)
{
    inquiry->wasted_ns = 0;
    inquiry->silent_count = 0;
}

static uint64_t left_ns(const struct inquiry *inquiry)
{
    return inquiry->timeout_ns - u64_min(inquiry->wasted_ns, inquiry->timeout_ns);
}

uint64_t inquiry_replies_ns(const struct inquiry *inquiry)
{
    return u64_max(left_ns(inquiry), u64_min(inquiry->timeout_ns, GRACE_NS));
}

uint64_t inquiry_polling_ns(const struct inquiry *inquiry)
{
    return u64_max(left_ns(inquiry), u64_min(inquiry->timeout_ns / 4, GRACE_NS));
}

bool inquiry_is_used_up(const struct inquiry *inquiry)
{
    return left_ns(inquiry) < u64_min(inquiry->timeout_ns, GRACE_NS);
}

uint64_t inquiry_deadline_ns(const struct inquiry *inquiry)
{
    return port_now_ns(inquiry->port) + inquiry_replies_ns(inquiry);
}

uint64_t inquiry_answer_ns(const struct inquiry *inquiry)
{
    return port_now_ns(inquiry->port) +
           u64_min(inquiry_replies_ns(inquiry), inquiry->answer_ns_max ? inquiry->answer_ns_max : UINT64_MAX);
}

uint64_t inquiry_polling_end_ns(const struct inquiry *inquiry, uint64_t most_ns)
{
    return u64_min(port_now_ns(inquiry->port) + u64_min(inquiry_polling_ns(inquiry), most_ns),
                   inquiry_answer_ns(inquiry));
}

void inquiry_pause(const struct inquiry *inquiry, uint64_t pause_ns)
{
    port_pause(inquiry->port, pause_ns);
}

bool inquiry_is_interrupted(const struct inquiry *inquiry)
{
    return port_is_interrupted(inquiry->port);
}

/* `silent_count` if the address is not listed. */
static unsigned find_silent(const struct inquiry *inquiry, const char *address)
{
    unsigned index = 0;
    while (index < inquiry->silent_count && strcmp(inquiry->silent[index], address) != 0)
        index++;
    return index;
}

bool inquiry_was_silent(const struct inquiry *inquiry, const char *address)
{
    return find_silent(inquiry, address) < inquiry->silent_count;
}

void inquiry_note_silent(struct inquiry *inquiry, const char *address)
{
    if (!inquiry_was_silent(inquiry, address) && inquiry->silent_count < HOST_COUNT_MAX)
        snprintf(inquiry->silent[inquiry->silent_count++], sizeof inquiry->silent[0], "%s", address);
}

void inquiry_note_heard(struct inquiry *inquiry, const char *address)
{
    const unsigned index = find_silent(inquiry, address);
    if (index < inquiry->silent_count)
        memmove(inquiry->silent[index], inquiry->silent[--inquiry->silent_count], sizeof inquiry->silent[0]);
}

struct settings_register inquiry_settings_register(const struct inquiry *inquiry, const struct map *map)
{
    struct settings_register way = {.port = inquiry->port, .map = map, .timeout_ns = inquiry->timeout_ns};
    for (unsigned i = 0; i < map->host_count; i++)
        if (inquiry_was_silent(inquiry, map->hosts[i].address))
            host_set_add(&way.silent, i);
    return way;
}
