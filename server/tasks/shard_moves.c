#include "server/tasks/shard_moves.h"

#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cluster/copies.h"
#include "core/cluster/map_pools.h"
#include "core/level.h"
#include "core/plant.h"
#include "reconfig/health/rebuild.h"
#include "reconfig/placement/map_edit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Each step of an operation may take this long without an answer. */
#define PATIENCE_NS (5 * SECOND)
#define GREETING_NS (2 * SECOND)
/* While shards wait for their changes, hosts are greeted this often. */
#define GREET_UP_NS (5 * SECOND)
#define GREET_DOWN_NS (SECOND / 2)
/* Changes wait this long for the first looks and greetings, which show the shards that should go first. */
#define SURVEY_NS (SECOND / 2)
/* A transfer that stands still for this long makes room for others. Its workers go on. */
#define STILL_NS (30 * SECOND)
#define RETRY_NS (SECOND / 10)
static const struct backoff retry_backoff = {.first_ns = RETRY_NS, .max_ns = 64 * RETRY_NS};

/* A host begins to receive no further shard at one of these limits. Clients pay twice in a shard that is pending. */
enum { RECEIVED_COUNT_MAX = 16, RECEIVED_BYTES_MAX = 1 << 30 };
/* Below this the count does not matter: the time goes into commits, which more shards can share. */
enum { RECEIVED_BYTES_SMALL = 4 << 20 };

enum { RUN_COUNT_MAX = 2 * MOVES_RUN_COUNT_MAX };

enum shard_state { SHARD_UNKNOWN, SHARD_PENDING, SHARD_UNWANTED, SHARD_UNSWEPT, SHARD_DONE };

struct shard_work {
    uint32_t shard;
    const struct pool *pool; /* in the map */
    const uint8_t *wanted;   /* the members, as positions in the map */

    enum shard_state state;
    bool is_running;
    bool goes_first;
    bool is_stuck;   /* its transfer stands still */
    bool only_waits; /* its run has moved everything, and may not finalize yet */
    unsigned failure_count;
    uint64_t again_ns;
    char failure[192];    /* why the last attempt has failed; "": it has not */
    struct slice current; /* counted; empty: not known */

    /* What `current` means under the present map. */
    struct config_id id;
    struct code code;
    struct voters in_map;                /* its members that the map has, with that incarnation */
    struct voters renewed;               /* and with another one */
    uint8_t positions[MEMBER_COUNT_MAX]; /* of both, in the map */
    struct voters receivers;             /* the wanted members that need new fragments */
    struct voters keepers;               /* the other wanted members */
    struct voters optional;              /* the wanted members that its next change does not wait for */
    struct voters leavers;               /* its members that the map has, but no longer wants in this shard */
    bool may_renew_unnamed;              /* it names no incarnations, and the map wants the same members anew */
};

static bool is_moving(const struct shard_work *work)
{
    return work->state == SHARD_PENDING || (work->state == SHARD_UNWANTED && work->is_running);
}

bool shard_moves_is_done(const struct shard_moves *moves, uint32_t shard)
{
    return ((const struct shard_work *)shard_table_find(&moves->shards, shard))->state == SHARD_DONE;
}

static void wake_at(struct shard_moves *moves, uint64_t wake_ns)
{
    moves->wake_ns = u64_min(moves->wake_ns, wake_ns);
}

/* The first reason is shown. */
#define HOLD_UP(moves, ...)                                                                                            \
    ((moves)->status.held_up[0] ? 0 : snprintf((moves)->status.held_up, sizeof(moves)->status.held_up, __VA_ARGS__))

/* ---------------------------------------------------------------- following the map */

static void forget_shards(struct shard_table *shards)
{
    for (uint32_t i = 0; i < shards->count; i++)
        slice_unref(&((struct shard_work *)shards->entries[i].slot)->current);
    shard_table_fini(shards);
}

void shard_moves_fini(struct shard_moves *moves)
{
    forget_shards(&moves->shards);
    map_unref(moves->map);
}

/* Take the shard's finalized configuration. Returns SHARD_UNWANTED or SHARD_UNSWEPT; without one, SHARD_UNKNOWN. */
static enum shard_state take_config(const struct map *map, struct shard_work *work, struct slice descriptor)
{
    const struct code code = work->pool->code;
    struct config current;
    slice_unref(&work->current);
    if (config_decode(descriptor, &current) != AREG_OK)
        return SHARD_UNKNOWN;
    work->current = slice_ref(descriptor);
    work->id = current.id;
    work->code = current.code;
    work->in_map = work->renewed = work->leavers = (struct voters){0};
    work->receivers = code_holders(code);
    for (unsigned i = 0; i < current.member_count; i++) {
        const int position = map_host_index(map, &current.members[i].id);
        if (position < 0)
            continue;
        const uint64_t had = current.members[i].incarnation;
        const bool is_renewed = had && map->hosts[position].incarnation && had != map->hosts[position].incarnation;
        const uint8_t *place = memchr(work->wanted, position, code.n);
        work->positions[i] = (uint8_t)position;
        voters_add(is_renewed ? &work->renewed : &work->in_map, i);
        if (!place)
            voters_add(&work->leavers, i);
        if (!is_renewed && place && code_same_fragment(current.code, i, code, (unsigned)(place - work->wanted)))
            voters_remove(&work->receivers, (unsigned)(place - work->wanted));
    }
    work->keepers = voters_minus(voters_all(code.n), work->receivers);
    work->may_renew_unnamed = current.members[0].incarnation == 0 && work->receivers.bits == 0 &&
                              current.kind == work->pool->kind && current.delta == work->pool->delta;
    /* Without new fragments, all members have the same work. */
    if (work->receivers.bits == 0)
        work->receivers = voters_all(code.n);
    return map_is_content_with(map, &current) ? SHARD_UNSWEPT : SHARD_UNWANTED;
}

/*
 * A shard that is done stays done if the new map wants the same of it. There are two exceptions: a map that was skipped
 * may have wanted something else, and before a host leaves, a rescue may have put it into any shard.
 */
static bool list_shards(const struct shard_moves *moves, const struct map *map, struct shard_table *shards)
{
    bool keeps_done = moves->map && map->serial == moves->map->serial + 1;
    for (unsigned i = 0; i < map->host_count; i++)
        keeps_done &= !map->hosts[i].is_leaving;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        for (unsigned i = 0; pool->state == POOL_READY && pool->shards && i < pool->pool.shard_count; i++) {
            const uint32_t shard = pool->pool.shard_first + i;
            const struct shard_work *before = shard_table_find(&moves->shards, shard);
            struct shard_work *work = shard_table_take(shards, shard);
            if (!work)
                return false;
            *work = (struct shard_work){.shard = shard, .pool = &pool->pool, .wanted = pool->shards[i].members};
            const enum shard_state state = before ? take_config(map, work, before->current) : SHARD_UNKNOWN;
            if (state != SHARD_UNKNOWN && is_moving(before))
                work->state = SHARD_PENDING;
            else if (state == SHARD_UNSWEPT && before->state == SHARD_DONE && keeps_done)
                work->state = SHARD_DONE;
        }
    return true;
}

bool shard_moves_follow(struct shard_moves *moves, struct map *map, uint64_t now_ns)
{
    const struct map *before = moves->map;
    struct shard_table shards = {.slot_bytes = sizeof(struct shard_work)};
    if (map == before)
        return true;
    if (map && !list_shards(moves, map, &shards)) {
        forget_shards(&shards);
        return false;
    }
    for (struct shard_run *run = moves->runs; run < moves->runs + RUN_COUNT_MAX; run++) {
        struct shard_work *work = run->id ? shard_table_find(&shards, run->shard) : NULL;
        if (work)
            work->is_running = true;
        run->is_outdated |=
            map && (!before || map->is_paused != before->is_paused || map->bytes_per_s != before->bytes_per_s);
    }
    shard_moves_fini(moves);
    moves->map = map_ref(map);
    moves->shards = shards;
    moves->begun_ns = now_ns;
    moves->wake_ns = 0;
    moves->is_deleting = moves->may_free_name = false;
    for (unsigned i = 0; map && i < map->pool_count; i++)
        moves->is_deleting |= map->pools[i].state == POOL_DELETING;
    moves->is_weak = map && map_can_be_stronger(map, &(struct host_set){0});
    moves->status = (struct rebalancer_status){0};
    memset(moves->hosts, 0, sizeof moves->hosts);
    return true;
}

/* ---------------------------------------------------------------- hosts */

uint64_t shard_moves_greet(const struct shard_moves *moves, struct client *client, uint64_t now_ns,
                           const struct member *host)
{
    const struct client_op op = {.kind = CLIENT_VISIT,
                                 .deadline_ns = now_ns + GREETING_NS,
                                 .context = moves->context,
                                 .visit = {.host = host, .map = moves->map}};
    uint64_t id;
    return client_submit(client, now_ns, &op, &id) == AREG_OK ? id : 0;
}

enum member_state shard_moves_state(const struct host_id *id, uint64_t incarnation, const struct client_done *done)
{
    if (done->error == AREG_EVERSION)
        return MEMBER_TOO_OLD;
    if (!host_id_equal(&done->hello.host, id) || done->fence == FENCE_WAITING)
        return MEMBER_DOWN;
    if (done->fence != FENCE_NONE)
        return MEMBER_FENCED;
    if (incarnation != 0 && incarnation != done->hello.incarnation)
        return MEMBER_SILENT;
    return MEMBER_UP;
}

/* Greet every host once for each map, or `again` and again. Returns whether every host has a state. */
static bool greet_hosts(struct shard_moves *moves, struct client *client, uint64_t now_ns, bool again)
{
    bool are_known = true;
    for (unsigned i = 0; i < moves->map->host_count; i++) {
        struct greeted_host *host = &moves->hosts[i];
        are_known &= host->state != MEMBER_UNASKED;
        if (host->id != 0 || (!again && host->state != MEMBER_UNASKED))
            continue;
        if (host->due_ns <= now_ns) {
            struct member member = {.id = moves->map->hosts[i].id};
            memcpy(member.address, moves->map->hosts[i].address, sizeof member.address);
            host->id = shard_moves_greet(moves, client, now_ns, &member);
            host->due_ns = now_ns + GREET_DOWN_NS;
        }
        wake_at(moves, host->id == 0 ? host->due_ns : UINT64_MAX);
    }
    return are_known;
}

static void take_greeting(struct shard_moves *moves, unsigned position, uint64_t now_ns, const struct client_done *done)
{
    struct greeted_host *host = &moves->hosts[position];
    const struct map_host *listed = &moves->map->hosts[position];
    host->id = 0;
    host->state = shard_moves_state(&listed->id, listed->incarnation, done);
    host->joins_late = level_has(done->hello.level, FEATURE_JOINS_LATE);
    host->moving_percent = done->hello.moving_percent;
    host->has_map |= done->fence <= FENCE_WAITING && done->hello.copy_serial >= moves->map->serial;
    host->due_ns = now_ns + (host->state == MEMBER_UP && host->has_map ? GREET_UP_NS : GREET_DOWN_NS);
}

struct host_set shard_moves_down(const struct shard_moves *moves)
{
    struct host_set down = {0};
    for (unsigned i = 0; i < moves->map->host_count; i++)
        if (moves->hosts[i].state != MEMBER_UP)
            host_set_add(&down, i);
    return down;
}

enum { ADVICE_BYTES = HOST_ID_BYTES_MAX + 48 };

/* The command that does without a host. "host remove" is refused if it leaves a pool too few hosts. */
static const char *advise_on_loss(const struct map *map, unsigned position, char text[ADVICE_BYTES])
{
    bool is_needed = false;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        is_needed |= map_pool_is_chosen(pool, NULL) && map_pool_may_use(map, pool, position) &&
                     map_pool_host_count(map, pool) <= pool->pool.code.n;
    snprintf(text, ADVICE_BYTES,
             is_needed ? "areg-reconfig apply replace %s NEW@ADDRESS" : "areg-reconfig host remove %s",
             map->hosts[position].id.text);
    return text;
}

static void wait_for_host(struct shard_moves *moves, unsigned position)
{
    const char *id = moves->map->hosts[position].id.text;
    const char *address = moves->map->hosts[position].address;
    const enum member_state state = moves->hosts[position].state;
    char advice[ADVICE_BYTES];
    if (state == MEMBER_DOWN)
        HOLD_UP(moves, "%s does not serve at %s: start it, or run: %s", id, address,
                advise_on_loss(moves->map, position, advice));
    else if (state == MEMBER_TOO_OLD)
        HOLD_UP(moves, "%s " LEVEL_TOO_OLD_TEXT, id);
    else if (state == MEMBER_SILENT)
        HOLD_UP(moves, "%s has lost its data; to rebuild it, run: areg-reconfig host add %s@%s", id, id, address);
    else if (state == MEMBER_FENCED)
        HOLD_UP(moves, "%s is fenced: start it with an empty directory, and run: areg-reconfig host add %s@%s", id, id,
                address);
}

/* A host without the map may still serve the deleted pool. And after a restore, only the rescue may write a map. */
static bool may_free_name(struct shard_moves *moves)
{
    for (unsigned i = 0; i < moves->map->host_count && !PLANTED(PLANT_POOL_NAME_EARLY); i++) {
        const char *id = moves->map->hosts[i].id.text;
        char advice[ADVICE_BYTES];
        if (moves->hosts[i].has_map)
            continue;
        if (moves->hosts[i].state != MEMBER_UNASKED)
            HOLD_UP(
                moves,
                "the name of a deleted pool stays taken until %s has stored the deletion: start that host, or run: %s",
                id, advise_on_loss(moves->map, i, advice));
        return false;
    }
    return ((const struct shard_work *)shard_table_find(&moves->shards, MAP_SHARD))->state != SHARD_UNKNOWN;
}

/* ---------------------------------------------------------------- beginning operations */

static void add_load(struct shard_moves *moves, const struct shard_work *work)
{
    for (unsigned i = 0; i < work->pool->code.n; i++)
        moves->hosts[work->wanted[i]].received_count += voters_has(work->receivers, i);
}

/* The map takes no room. */
static struct voters copiers_of(const struct shard_work *work)
{
    return work->shard == MAP_SHARD ? (struct voters){0} : work->keepers;
}

static bool is_below_limit(const struct greeted_host *host)
{
    return host->copied_count < copies_moving_count_max(host->moving_percent, host->slot_count);
}

static void add_copies(struct shard_moves *moves, const struct shard_work *work)
{
    for (struct voters left = copiers_of(work); left.bits;) {
        struct greeted_host *host = &moves->hosts[work->wanted[voters_take_first(&left)]];
        host->is_over_limit |= !is_below_limit(host);
        host->copied_count++;
    }
}

/* A vote takes several commits in a row. On a slow disk that the quorum needs, each new try would time out again. */
static uint64_t patience_ns(const struct shard_work *work, enum reconfigure_goal goal)
{
    return goal == RECONFIGURE_LOOK ? PATIENCE_NS : PATIENCE_NS << u64_min(work->failure_count, 2);
}

static void begin(struct shard_moves *moves, struct client *client, uint64_t now_ns, struct shard_work *work,
                  enum reconfigure_goal goal)
{
    const struct map *map = moves->map;
    const bool is_change = work->state == SHARD_PENDING || work->state == SHARD_UNWANTED;
    if (moves->run_counts[is_change] == MOVES_RUN_COUNT_MAX)
        return;
    struct config wanted;
    CHECK(map_wanted_config(map, work->shard, &wanted));
    if (config_is_of_rescue(&wanted))
        snprintf(wanted.reason, sizeof wanted.reason, "after a rescue");
    const struct client_op op = {.kind = CLIENT_RECONFIGURE,
                                 .shard = work->shard,
                                 .deadline_ns = now_ns + patience_ns(work, goal),
                                 .context = moves->context,
                                 .change = {.goal = goal,
                                            .wanted = &wanted,
                                            .expected = work->id,
                                            .optional = work->optional,
                                            .map_serial = map->serial,
                                            .sets_pace = true,
                                            .is_paused = map->is_paused,
                                            .yields_to_rescue = true,
                                            .bytes_per_s = map->bytes_per_s}};
    uint64_t id;
    if (client_submit(client, now_ns, &op, &id) != AREG_OK) {
        wake_at(moves, now_ns + RETRY_NS);
        return;
    }
    struct shard_run *run = moves->runs;
    while (run->id != 0)
        run++;
    *run = (struct shard_run){id, work->shard, goal, is_change, .serial = map->serial, .check_ns = now_ns + STILL_NS};
    wake_at(moves, is_change && wanted.kind >= POOL_TRANSACTIONAL ? now_ns + RETRY_NS : run->check_ns);
    moves->run_counts[is_change]++;
    work->is_running = true;
    if (goal != RECONFIGURE_LOOK)
        work->failure[0] = 0;
    if (goal == RECONFIGURE_CHANGE) {
        add_load(moves, work);
        add_copies(moves, work);
    }
}

/* Try again later. `why` is "" if the failure is no news to an admin. */
static void put_off(struct shard_moves *moves, struct shard_work *work, uint64_t now_ns, const char *why)
{
    snprintf(work->failure, sizeof work->failure, "%.*s", (int)sizeof work->failure - 1, why);
    work->again_ns = now_ns + backoff_ns(retry_backoff, work->failure_count++);
    wake_at(moves, work->again_ns);
}

/* Those of the present members `among` whose hosts have this state. */
static struct voters members_that_are(const struct shard_moves *moves, const struct shard_work *work,
                                      struct voters among, enum member_state state)
{
    struct voters members = {0};
    for (unsigned i = 0; i < work->code.n; i++)
        if (voters_has(among, i) && moves->hosts[work->positions[i]].state == state)
            voters_add(&members, i);
    return members;
}

/* Whether a write quorum may serve. An interrupted rescue or a restore leaves members that the map does not list. */
static bool has_sources(const struct shard_moves *moves, const struct shard_work *work)
{
    struct voters sources = voters_minus(voters_all(work->code.n), voters_union(work->in_map, work->renewed));
    sources = voters_union(sources, members_that_are(moves, work, work->renewed, MEMBER_SILENT));
    sources = voters_union(sources, members_that_are(moves, work, work->in_map, MEMBER_UP));
    return code_is_quorum(work->code, QUORUM_WRITE, sources);
}

/* Whether the change replaces a member that is lost. A host that the automatic rebuild removes may still answer. */
static bool is_rebuild(const struct shard_moves *moves, const struct shard_work *work)
{
    const struct voters gone = voters_minus(voters_all(work->code.n), work->in_map);
    const struct voters answering = members_that_are(moves, work, work->leavers, MEMBER_UP);
    return gone.bits || work->may_renew_unnamed || answering.bits != work->leavers.bits ||
           (work->leavers.bits && strcmp(moves->map->author, REBUILD_AUTHOR) == 0);
}

/*
 * The wanted members that a change does not wait for. They would have to fetch the whole shard later, so only a rebuild
 * has any. While hosts are upgraded, one that is down may be unable to join late.
 */
static struct voters optional_members(const struct shard_moves *moves, const struct shard_work *work)
{
    struct voters up = {0};
    for (unsigned i = 0; i < work->pool->code.n; i++) {
        const struct greeted_host *host = &moves->hosts[work->wanted[i]];
        const bool is_old = host->state == MEMBER_TOO_OLD || (host->state == MEMBER_UP && !host->joins_late);
        if (is_old || host->state == MEMBER_UNASKED)
            return (struct voters){0};
        if (host->state == MEMBER_UP)
            voters_add(&up, i);
    }
    return is_rebuild(moves, work) && code_is_quorum(work->pool->code, QUORUM_WRITE, up) ? work->keepers
                                                                                         : (struct voters){0};
}

/* Whether the map would shrink before a shard that is recoded. With members down, the smaller map may be the safer. */
static bool is_early_to_shrink(const struct shard_moves *moves, const struct shard_work *own)
{
    const unsigned tolerance = code_tolerance(own->pool->code);
    if (code_tolerance(own->code) <= tolerance ||
        code_spare_count(own->code, members_that_are(moves, own, own->in_map, MEMBER_UP)) < (int)tolerance)
        return false;
    for (uint32_t i = 0; i < moves->shards.count; i++) {
        const struct shard_work *work = moves->shards.entries[i].slot;
        if (work != own && work->current.bytes > 0 && code_tolerance(work->code) > tolerance &&
            code_tolerance(work->pool->code) <= tolerance)
            return true;
    }
    return false;
}

/* Returns whether the shard waits for a host. */
static bool try_change(struct shard_moves *moves, struct client *client, uint64_t now_ns, struct shard_work *work)
{
    /* Without sources, the change would stay pending, and make the rescue longer. Look again to see that rescue. */
    if (!has_sources(moves, work)) {
        if (members_that_are(moves, work, work->in_map, MEMBER_UNASKED).bits == 0) {
            work->state = SHARD_UNKNOWN;
            put_off(moves, work, now_ns, "too few of its members serve");
        }
        return false;
    }
    bool has_room = true;
    work->failure[0] = 0;
    if (work->shard == MAP_SHARD && is_early_to_shrink(moves, work))
        return false;
    work->optional = optional_members(moves, work);
    for (unsigned i = 0; i < work->pool->code.n; i++) {
        const struct greeted_host *host = &moves->hosts[work->wanted[i]];
        if (host->state != MEMBER_UP && !voters_has(work->optional, i)) {
            wait_for_host(moves, work->wanted[i]);
            return host->state != MEMBER_UNASKED;
        }
        const uint64_t bytes_max =
            host->received_count < RECEIVED_COUNT_MAX ? RECEIVED_BYTES_MAX : RECEIVED_BYTES_SMALL;
        has_room &= !voters_has(work->receivers, i) || host->received_count * moves->slot_bytes < bytes_max;
        has_room &= !voters_has(copiers_of(work), i) || is_below_limit(host) ||
                    (host->copied_count == 0 && !host->is_over_limit);
    }
    if (has_room)
        begin(moves, client, now_ns, work, RECONFIGURE_CHANGE);
    return false;
}

/* ---------------------------------------------------------------- a step */

/* Cancel a run that has the wrong pace, or stands still. The shard is then taken up again. */
static void watch_run(struct shard_moves *moves, struct client *client, uint64_t now_ns, struct shard_run *run)
{
    struct reconfigure_progress progress;
    struct shard_work *work = shard_table_find(&moves->shards, run->shard);
    if (!client_reconfigure_progress(client, run->id, &progress))
        return;
    if (work && run->is_change && work->pool->kind >= POOL_TRANSACTIONAL) {
        work->only_waits = progress.parts_moved == UINT32_MAX;
        wake_at(moves, moves->map->is_paused ? UINT64_MAX : now_ns + RETRY_NS); /* No event tells of that. */
    }
    if (run->is_outdated || now_ns >= run->check_ns) {
        const uint64_t sum = progress.parts_moved + progress.register_count + progress.bytes;
        if (work && !run->is_outdated) /* With a limit, a shard may only be waiting for its turn. */
            work->is_stuck = sum == run->progress && (moves->map->bytes_per_s == 0 || progress.stuck_count > 0);
        if (run->is_outdated || sum == run->progress)
            (void)!client_cancel(client, now_ns, run->id); /* It has just shown its progress, so it runs. */
        run->progress = sum;
        run->check_ns = now_ns + STILL_NS;
    }
    wake_at(moves, run->check_ns > now_ns ? run->check_ns : UINT64_MAX);
}

/* Count what is left and what each host receives, and choose the order. Returns the states that occur, as bits. */
static unsigned take_stock(struct shard_moves *moves)
{
    unsigned states = 0;
    moves->status = (struct rebalancer_status){.is_active = true, .serial = moves->map->serial};
    for (unsigned i = 0; i < moves->map->host_count; i++)
        moves->hosts[i].received_count = 0;
    for (uint32_t i = 0; i < moves->shards.count; i++) {
        struct shard_work *work = moves->shards.entries[i].slot;
        const bool is_retried = work->state == SHARD_UNKNOWN && work->failure_count > 0;
        states |= 1u << (is_retried ? SHARD_UNWANTED : work->state);
        if (work->state == SHARD_UNWANTED)
            work->goes_first = work->shard == MAP_SHARD ||
                               voters_count(members_that_are(moves, work, work->in_map, MEMBER_UP)) < work->code.n;
        else
            work->goes_first = work->state != SHARD_UNSWEPT && !is_retried;
        moves->status.left_count += work->state != SHARD_DONE;
        moves->status.moving_count += is_moving(work);
        /* A shard without a quorum sends nothing, and must not keep other pools from its receivers. */
        if (is_moving(work) && !(work->is_running && work->only_waits) && has_sources(moves, work))
            add_load(moves, work);
    }
    return states;
}

/* Count each host's shards in a pool, and those that it copies. One that cannot end must not hold up the others. */
static void count_copies(struct shard_moves *moves, const struct pool *pool)
{
    for (unsigned i = 0; i < moves->map->host_count; i++)
        moves->hosts[i].slot_count = moves->hosts[i].copied_count = 0;
    for (unsigned i = 0; i < pool->shard_count; i++) {
        const struct shard_work *work = shard_table_find(&moves->shards, pool->shard_first + i);
        for (unsigned member = 0; member < pool->code.n; member++)
            moves->hosts[work->wanted[member]].slot_count++;
    }
    for (unsigned i = 0; i < pool->shard_count; i++) {
        const struct shard_work *work = shard_table_find(&moves->shards, pool->shard_first + i);
        if (is_moving(work) && !work->is_stuck && !work->failure[0] && has_sources(moves, work))
            add_copies(moves, work);
    }
}

static void find_hosts_over_limit(struct shard_moves *moves)
{
    for (unsigned i = 0; i < moves->map->host_count; i++)
        moves->hosts[i].is_over_limit = false;
    for (uint32_t i = 0; i < moves->shards.count; i++) {
        const struct shard_work *work = moves->shards.entries[i].slot;
        if (work->shard == work->pool->shard_first)
            count_copies(moves, work->pool);
    }
}

/* Returns whether the shard is held up. */
static bool step_shard(struct shard_moves *moves, struct client *client, uint64_t now_ns, struct shard_work *work,
                       bool may_change)
{
    if (work->again_ns > now_ns)
        wake_at(moves, work->again_ns);
    else if (!work->is_running && work->state != SHARD_UNWANTED)
        begin(moves, client, now_ns, work, work->state == SHARD_UNKNOWN ? RECONFIGURE_LOOK : RECONFIGURE_FINISH);
    else if (!work->is_running && may_change && try_change(moves, client, now_ns, work))
        return true;
    if (moves->map->is_paused && (work->state == SHARD_PENDING || work->state == SHARD_UNWANTED))
        HOLD_UP(moves, "it is paused; to go on, run: areg-reconfig resume");
    else if (work->is_stuck || work->failure[0])
        HOLD_UP(moves, "pool %s, shard %" PRIu32 ": %s; for the next step, run: areg-reconfig status", work->pool->name,
                work->shard, work->is_stuck ? "its transfer stands still" : work->failure);
    else
        return false;
    return true;
}

void shard_moves_step(struct shard_moves *moves, struct client *client, uint64_t now_ns)
{
    if (now_ns < moves->wake_ns)
        return;
    moves->wake_ns = UINT64_MAX;
    for (struct shard_run *run = moves->runs; run < moves->runs + RUN_COUNT_MAX; run++)
        if (run->id != 0)
            watch_run(moves, client, now_ns, run);
    if (!moves->map)
        return;
    const unsigned states = take_stock(moves);
    const bool has_changes = (states >> SHARD_UNWANTED & 1) && !moves->map->is_paused;
    const bool are_greeted = greet_hosts(moves, client, now_ns, has_changes || moves->is_deleting || moves->is_weak);
    const bool is_surveyed = (are_greeted && !(states >> SHARD_UNKNOWN & 1)) || now_ns >= moves->begun_ns + SURVEY_NS;
    wake_at(moves, is_surveyed ? UINT64_MAX : moves->begun_ns + SURVEY_NS);
    if (has_changes)
        find_hosts_over_limit(moves);
    for (unsigned pass = 0; pass < 2; pass++)
        for (uint32_t i = 0; i < moves->shards.count; i++) {
            struct shard_work *work = moves->shards.entries[i].slot;
            if (has_changes && work->shard == work->pool->shard_first)
                count_copies(moves, work->pool);
            if (work->state != SHARD_DONE && work->goes_first == (pass == 0))
                moves->status.waiting_count += step_shard(moves, client, now_ns, work, has_changes && is_surveyed);
        }
    moves->may_free_name = moves->is_deleting && may_free_name(moves);
}

/* ---------------------------------------------------------------- outcomes */

static void take_run(struct shard_moves *moves, uint64_t now_ns, const struct shard_run *run,
                     const struct client_done *done, struct shard_work *work)
{
    const bool is_of_map = run->serial == moves->map->serial;
    struct config pending;
    work->is_running = false;
    work->state = take_config(moves->map, work, done->current);
    if (config_decode(done->pending, &pending) == AREG_OK && config_is_of_rescue(&pending)) {
        work->state = SHARD_UNKNOWN; /* Its workers need the rescue's order and pace. */
        put_off(moves, work, now_ns, "a rescue is pending: repeat it if it was interrupted");
        return;
    }
    if (done->pending.bytes > 0)
        work->state = SHARD_PENDING;
    else if (done->error != AREG_OK || !is_of_map)
        work->state = SHARD_UNKNOWN;
    else if (work->state == SHARD_UNSWEPT && (run->goal != RECONFIGURE_LOOK || PLANTED(PLANT_REMOVE_UNSWEPT)))
        work->state = SHARD_DONE;
    work->is_stuck &= work->state == SHARD_PENDING;
    if (work->state == SHARD_DONE || !is_of_map || (run->goal != RECONFIGURE_CHANGE && !done->error))
        return;
    const bool is_news = done->error != AREG_OK && done->error != AREG_ESTALE && done->error != AREG_ECANCELED;
    put_off(moves, work, now_ns, !is_news ? "" : done->detail[0] ? done->detail : error_sentence(done->error));
    /* A host may have failed, or joined with another incarnation than the map has. */
    for (unsigned i = 0; run->goal == RECONFIGURE_CHANGE && i < work->pool->code.n; i++)
        moves->hosts[work->wanted[i]].due_ns = 0;
}

void shard_moves_take(struct shard_moves *moves, uint64_t now_ns, const struct client_done *done)
{
    moves->wake_ns = 0;
    for (unsigned i = 0; i < HOST_COUNT_MAX; i++)
        if (moves->hosts[i].id == done->id)
            take_greeting(moves, i, now_ns, done);
    for (struct shard_run *run = moves->runs; run < moves->runs + RUN_COUNT_MAX; run++) {
        if (run->id != done->id)
            continue;
        struct shard_work *work = shard_table_find(&moves->shards, run->shard);
        run->id = 0;
        moves->run_counts[run->is_change]--;
        moves->changed_count += run->is_change && done->error == AREG_OK;
        moves->later_serial = u64_max(moves->later_serial, done->later_serial);
        if (work)
            take_run(moves, now_ns, run, done, work);
    }
}

/* ---------------------------------------------------------------- invariants */

void shard_moves_check(const struct shard_moves *moves)
{
    unsigned run_counts[2] = {0};
    for (const struct shard_run *run = moves->runs; run < moves->runs + RUN_COUNT_MAX; run++) {
        if (run->id == 0)
            continue;
        /* Also under a later map, a shard has one run at a time. */
        const struct shard_work *work = shard_table_find(&moves->shards, run->shard);
        CHECK(!work || work->is_running);
        run_counts[run->is_change]++;
    }
    for (unsigned i = 0; i < 2; i++)
        CHECK(run_counts[i] == moves->run_counts[i] && run_counts[i] <= MOVES_RUN_COUNT_MAX);
    CHECK(moves->map || moves->shards.count == 0);
    CHECK(!moves->may_free_name || moves->is_deleting);
}
