#include "server/replica/key_holds.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/register/key.h"

#include <stdlib.h>

/* A key has one of the places of its bucket. If it gets none, its reads pass without a hold. */
enum { PLACE_COUNT = 4096, BUCKET_PLACE_COUNT = 16 };

/* A call that waits keeps its place for the time of its hold, and for the pause before its next request. */
#define PAUSE_NS_MAX (20 * MS)
/* A key that owes more free time gets no hold. */
#define DEBT_NS_MAX (500 * MS)

/** A call that has a hold, or waits for one. */
struct asker {
    uint64_t id;       /* 0: there is none */
    uint64_t age_ms;   /* at its last request, */
    uint64_t asked_ns; /* which came at this time */
    uint64_t end_ns;   /* of its hold, or of its wait */
};

struct held_key {
    struct slice key; /* counted */
    uint32_t shard;
    uint32_t pool_first; /* the first shard of its pool */
    struct asker holder;
    struct asker next;  /* of the calls that wait, the one with the highest rank */
    uint64_t w;         /* of the holder's last claim; 0: none */
    uint64_t denied_ns; /* when the first claim was denied since the key was last free; 0: none was */
    uint64_t free_ns;   /* until then, the key is to stay free */
};

void key_holds_fini(struct key_holds *holds)
{
    for (unsigned i = 0; holds->keys && i < PLACE_COUNT; i++)
        slice_unref(&holds->keys[i].key);
    free(holds->keys);
    for (unsigned i = 0; i < POOL_COUNT_MAX; i++)
        slice_unref(&holds->pauses[i].prefix);
}

/* A direct put stands for its own claim. */
static bool is_claim(const struct request *request)
{
    return request->kind == MESSAGE_CLAIM || request->kind == MESSAGE_DIRECT_PUT;
}

/* ---------------------------------------------------------------- the pause */

/* After its end, writers get as much time as a pause has taken. */
static bool has_rested(const struct pause *pause, uint64_t now_ns)
{
    return now_ns >= 2 * pause->end_ns - pause->begin_ns;
}

/* The pool's last pause, or else a free one. NULL: those of deleted pools have not rested yet. */
static struct pause *pause_of(struct key_holds *holds, uint64_t now_ns, const struct pool *pool)
{
    struct pause *oldest = holds->pauses;
    for (struct pause *pause = holds->pauses; pause < holds->pauses + POOL_COUNT_MAX; pause++) {
        if (pause->id && pause->pool_first == pool->shard_first)
            return pause;
        oldest = pause->end_ns < oldest->end_ns ? pause : oldest;
    }
    return has_rested(oldest, now_ns) ? oldest : NULL;
}

/* Further requests never lengthen a pause. The shards of a request may reach into several pools. */
static void ask_for_pause(struct key_holds *holds, uint64_t now_ns, const struct pool *pool,
                          const struct request *request)
{
    const uint64_t first = u64_max(request->shard, pool->shard_first);
    const uint64_t end =
        u64_min((uint64_t)request->shard + request->watch.shard_count, (uint64_t)pool->shard_first + pool->shard_count);
    struct pause *pause = first < end ? pause_of(holds, now_ns, pool) : NULL;
    if (!pause || request->hold.id == pause->id || !has_rested(pause, now_ns))
        return;
    const struct slice prefix = slice_copy(request->watch.prefix);
    if (prefix.bytes != request->watch.prefix.bytes)
        return;
    slice_unref(&pause->prefix);
    *pause = (struct pause){.id = request->hold.id,
                            .pool_first = pool->shard_first,
                            .shard_first = (uint32_t)first,
                            .shard_count = (uint32_t)(end - first),
                            .prefix = prefix,
                            .begin_ns = now_ns,
                            .end_ns = now_ns + u64_min(request->hold.time_ms, PAUSE_MS_MAX) * MS};
    holds->unpaused_ns = u64_max(holds->unpaused_ns, pause->end_ns);
}

static void take_watch(struct key_holds *holds, uint64_t now_ns, const struct map *map, const struct request *request)
{
    for (unsigned i = 0; map && request->hold.time_ms > 0 && i < map->pool_count; i++)
        if (map->pools[i].pool.shard_first != MAP_SHARD)
            ask_for_pause(holds, now_ns, &map->pools[i].pool, request);
    for (unsigned i = 0; request->hold.time_ms == 0 && i < POOL_COUNT_MAX; i++)
        if (holds->pauses[i].id == request->hold.id)
            holds->pauses[i].end_ns = u64_min(holds->pauses[i].end_ns, now_ns);
}

static bool is_paused(const struct key_holds *holds, uint64_t now_ns, const struct request *request)
{
    if (now_ns >= holds->unpaused_ns || !is_claim(request) || (request->hold.passes && !request->hold.waits_for_pause))
        return false;
    for (const struct pause *pause = holds->pauses; pause < holds->pauses + POOL_COUNT_MAX; pause++)
        if (now_ns < pause->end_ns && request->shard - pause->shard_first < pause->shard_count)
            return key_has_prefix(request->key, pause->prefix);
    return false;
}

/* ---------------------------------------------------------------- the end of a hold */

/* The key owes writers as much free time as they have waited for it. The rest of an earlier debt is still due. */
static void end_hold(struct held_key *held, uint64_t end_ns)
{
    if (held->denied_ns)
        held->free_ns = u64_max(held->free_ns, held->denied_ns) + 2 * (end_ns - held->denied_ns);
    held->holder.id = held->w = held->denied_ns = 0;
}

static void end_if_over(struct held_key *held, uint64_t now_ns)
{
    const uint64_t limit_ns = held->denied_ns ? held->denied_ns + HOLD_MS_MAX * (uint64_t)MS : UINT64_MAX;
    const uint64_t end_ns = u64_min(held->holder.end_ns, limit_ns);
    if (held->holder.id && now_ns >= end_ns)
        end_hold(held, end_ns);
    if (now_ns >= held->next.end_ns)
        held->next.id = 0;
}

/* ---------------------------------------------------------------- the table */

static struct held_key *bucket_of(const struct key_holds *holds, struct slice key)
{
    return &holds->keys[key_hash(key) / PLACE_COUNT % (PLACE_COUNT / BUCKET_PLACE_COUNT) * BUCKET_PLACE_COUNT];
}

static struct held_key *find(const struct key_holds *holds, uint64_t now_ns, const struct request *request)
{
    struct held_key *bucket = holds->keys ? bucket_of(holds, request->key) : NULL;
    for (struct held_key *held = bucket; bucket && held < bucket + BUCKET_PLACE_COUNT; held++) {
        if (held->shard == request->shard && slice_equal(held->key, request->key)) {
            end_if_over(held, now_ns);
            return held;
        }
    }
    return NULL;
}

static unsigned count_places(const struct held_key *bucket, uint32_t pool_first)
{
    unsigned count = 0;
    for (const struct held_key *held = bucket; held < bucket + BUCKET_PLACE_COUNT; held++)
        count += held->pool_first == pool_first;
    return count;
}

/* In a full bucket, a pool takes a place from the pool with the most, unless that would then have fewer. */
static struct held_key *choose_place(struct held_key *bucket, uint64_t now_ns, uint32_t pool_first)
{
    struct held_key *taken = NULL;
    unsigned most_count = count_places(bucket, pool_first) + 1;
    for (struct held_key *held = bucket; held < bucket + BUCKET_PLACE_COUNT; held++) {
        end_if_over(held, now_ns);
        if (!held->holder.id && !held->next.id && now_ns >= held->free_ns)
            return held;
        const unsigned count = count_places(bucket, held->pool_first);
        taken = count > most_count ? held : taken;
        most_count = count > most_count ? count : most_count;
    }
    return taken;
}

/* NULL: there is no room. */
static struct held_key *add(struct key_holds *holds, uint64_t now_ns, const struct pool *pool,
                            const struct request *request)
{
    if (!holds->keys)
        holds->keys = calloc(PLACE_COUNT, sizeof *holds->keys);
    struct held_key *held =
        holds->keys ? choose_place(bucket_of(holds, request->key), now_ns, pool->shard_first) : NULL;
    if (!held)
        return NULL;
    slice_unref(&held->key);
    *held =
        (struct held_key){.key = slice_copy(request->key), .shard = request->shard, .pool_first = pool->shard_first};
    return held->key.owner ? held : NULL;
}

/* ---------------------------------------------------------------- requests */

/* Only the first three bits of an age count, so that members mostly agree, although requests reach them at other times.
 */
static uint64_t rounded(uint64_t age_ms)
{
    const int shift = 64 - __builtin_clzll(age_ms | 4) - 3;
    return age_ms >> shift << shift;
}

static bool outranks(const struct asker *asker, const struct asker *other)
{
    const uint64_t age_ms = rounded(asker->age_ms);
    const uint64_t other_ms = rounded(other->age_ms + (asker->asked_ns - other->asked_ns) / MS);
    return age_ms != other_ms ? age_ms > other_ms : asker->id > other->id;
}

static bool ask(struct key_holds *holds, uint64_t now_ns, const struct pool *pool, const struct request *request)
{
    const struct key_hold *hold = &request->hold;
    struct asker asker = {hold->id, hold->age_ms, now_ns, now_ns + u64_min(hold->time_ms, HOLD_MS_MAX) * MS};
    struct held_key *held = find(holds, now_ns, request);
    if (!held)
        held = add(holds, now_ns, pool, request);
    if (!held)
        return true;
    holds->idle_ns = u64_max(holds->idle_ns, asker.end_ns + PAUSE_NS_MAX);
    const bool is_next = !held->next.id || held->next.id == asker.id || outranks(&asker, &held->next);
    /*
     * A call with other holds blocks writers while it waits, and may be part of a deadlock. So it replaces a lower
     * holder, and may put off the key's free time. Any other call waits for both.
     */
    const bool is_granted = held->holder.id
                                ? held->holder.id == asker.id || (hold->has_others && outranks(&asker, &held->holder))
                                : is_next && now_ns + (hold->has_others ? DEBT_NS_MAX : 0) >= held->free_ns;
    if (is_granted) {
        held->w = held->holder.id == asker.id ? held->w : 0;
        held->holder = asker;
        held->next.id = held->next.id == asker.id ? 0 : held->next.id;
    } else if (is_next) {
        asker.end_ns += PAUSE_NS_MAX;
        held->next = asker;
    }
    return is_granted;
}

/*
 * A client before 0.3.0 cannot say that a lease depends on its claim, so it passes when it asks again. A later release
 * repeats a denied claim with an id.
 */
static bool is_of_old_client(struct key_holds *holds, const struct request *request)
{
    if (request->hold.id || request->kind != MESSAGE_CLAIM)
        return false;
    const struct tag ballot = request->claim.ballot;
    const uint64_t digest = (key_hash(request->key) + ballot.w) * 31 + ballot.z + request->phase;
    uint64_t *place = &holds->denied[digest % DENIED_CLAIM_COUNT];
    const bool is_repeated = *place == digest;
    *place = digest;
    return is_repeated;
}

static bool claim(struct held_key *held, uint64_t now_ns, const struct request *request)
{
    if (held->next.id == request->hold.id) /* The other members have let it read. */
        held->next.id = 0;
    if (!held->holder.id)
        return true;
    if (request->hold.id == held->holder.id && request->kind == MESSAGE_DIRECT_PUT) {
        end_hold(held, now_ns);
        return true;
    }
    if (request->hold.id == held->holder.id)
        held->w = request->claim.ballot.w;
    else if (!request->hold.passes && !held->denied_ns)
        held->denied_ns = now_ns;
    return request->hold.id == held->holder.id || request->hold.passes;
}

static void release(struct held_key *held, uint64_t now_ns, uint64_t id)
{
    if (held->holder.id == id)
        end_hold(held, now_ns);
    if (held->next.id == id)
        held->next.id = 0;
}

bool key_holds_admit(struct key_holds *holds, uint64_t now_ns, const struct map *map, const struct request *request)
{
    if (request->kind == MESSAGE_WATCH && request->hold.id)
        take_watch(holds, now_ns, map, request);
    if (is_paused(holds, now_ns, request))
        return false;
    const bool is_about_hold = request->kind == MESSAGE_GET_DATA && request->hold.id != 0;
    if (is_about_hold && request->hold.time_ms > 0) {
        /* Every key may read the map, and must not delay the admins by that. */
        const struct map_pool *pool =
            map && request->shard != MAP_SHARD ? map_pool_of_shard(map, request->shard) : NULL;
        return !pool || ask(holds, now_ns, &pool->pool, request);
    }
    if (now_ns >= holds->idle_ns || !(is_about_hold || is_claim(request) || request->kind == MESSAGE_PUT_DATA))
        return true;
    struct held_key *held = find(holds, now_ns, request);
    if (held && is_claim(request))
        return claim(held, now_ns, request) || is_of_old_client(holds, request);
    if (held && is_about_hold)
        release(held, now_ns, request->hold.id);
    else if (held && held->w && held->w == request->put_data.entry.tag.w)
        release(held, now_ns, held->holder.id);
    return true;
}
