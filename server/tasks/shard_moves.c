#include "server/tasks/shard_moves.h"

#include "core/check.h"
#include "core/minmax.h"
#include "core/plant.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define SECOND_NS UINT64_C(1000000000)
/* Each step of an operation may take this long without an answer. */
#define PATIENCE_NS (5 * SECOND_NS)
#define GREETING_NS (2 * SECOND_NS)
/* While shards wait for their changes, hosts are greeted this often. */
#define GREET_UP_NS (5 * SECOND_NS)
#define GREET_DOWN_NS (SECOND_NS / 2)
/* Changes wait this long for the first looks and greetings, which show the shards that should go first. */
#define SURVEY_NS (SECOND_NS / 2)
/* A transfer that stands still for this long makes room for others. Its workers go on. */
#define STILL_NS (30 * SECOND_NS)
#define RETRY_NS (SECOND_NS / 10)
enum { RETRY_DOUBLINGS_MAX = 6 };

/* A host begins to receive no further shard at one of these limits. Clients pay twice in a shard that is pending. */
enum { RECEIVED_COUNT_MAX = 16, RECEIVED_BYTES_MAX = 1 << 30 };

enum { RUN_COUNT_MAX = MOVES_LOOK_COUNT_MAX + MOVES_CHANGE_COUNT_MAX };

enum shard_state { SHARD_UNKNOWN, SHARD_PENDING, SHARD_UNWANTED, SHARD_UNSWEPT, SHARD_DONE };

struct shard_work {
    enum shard_state state;
    bool is_running;
    bool is_stuck;   /* its transfer stands still */
    bool has_failed; /* at the last attempt */
    uint8_t failure_count;
    uint64_t again_ns;
    struct slice current; /* counted; empty: not known */

    /* What `current` means under the present map. */
    struct config_id id;
    struct code code;
    struct voters in_map;                /* its members that the map has, with that incarnation */
    struct voters renewed;               /* and with another one */
    uint8_t positions[MEMBER_COUNT_MAX]; /* of both, in the map */
    struct voters receivers;             /* among the wanted members */
};

/* ---------------------------------------------------------------- following the map */

static void forget_shards(struct shard_table *shards)
{
    for (uint32_t i = 0; i < shards->count; i++)
        slice_unref(&((struct shard_work *)shards->entries[i].slot)->current);
    shard_table_fini(shards);
    *shards = (struct shard_table){.slot_bytes = sizeof(struct shard_work)};
}

void shard_moves_fini(struct shard_moves *moves)
{
    forget_shards(&moves->shards);
    map_unref(moves->map);
}

static void take_config(const struct map *map, const struct config *current, struct shard_work *work)
{
    const struct code code = map_pool_of_shard(map, current->shard)->pool.code;
    const uint8_t *wanted = map_shard(map, current->shard)->members;
    work->id = current->id;
    work->code = current->code;
    work->in_map = work->renewed = (struct voters){0};
    work->receivers = code_holders(code);
    for (unsigned i = 0; i < current->member_count; i++) {
        const int position = map_host_index(map, &current->members[i].id);
        const uint64_t incarnation = current->members[i].incarnation;
        if (position < 0)
            continue;
        work->positions[i] = (uint8_t)position;
        if (incarnation && map->hosts[position].incarnation && incarnation != map->hosts[position].incarnation) {
            voters_add(&work->renewed, i);
            continue;
        }
        voters_add(&work->in_map, i);
        const uint8_t *place = memchr(wanted, position, code.n);
        if (place && code_same_fragment(current->code, i, code, (unsigned)(place - wanted)))
            voters_remove(&work->receivers, (unsigned)(place - wanted));
    }
    /* Without new fragments, all members have the same work. */
    if (work->receivers.bits == 0)
        work->receivers = voters_all(code.n);
}

/*
 * Whether a shard that is done stays so, if this map wants the same of it. A map that was skipped may have wanted
 * something else. And before a host leaves, all is looked at anew, since a rescue changes shards by itself.
 */
static bool keeps_sweeps(const struct map *earlier, const struct map *map)
{
    for (unsigned i = 0; i < map->host_count; i++)
        if (map->hosts[i].is_leaving)
            return false;
    return earlier && map->serial == earlier->serial + 1;
}

static void carry_over(const struct map *map, const struct shard_work *before, struct shard_work *work)
{
    struct config current;
    if (config_decode(before->current, &current) != AREG_OK)
        return;
    if (before->state == SHARD_DONE && map_is_content_with(map, &current)) {
        *work = (struct shard_work){.state = SHARD_DONE, .current = slice_ref(before->current)};
    } else if (before->state == SHARD_PENDING || (before->state == SHARD_UNWANTED && before->is_running)) {
        *work = (struct shard_work){.state = SHARD_PENDING, .current = slice_ref(before->current)};
        take_config(map, &current, work);
    }
}

static bool list_shards(const struct shard_moves *moves, const struct map *map, struct shard_table *shards)
{
    const bool are_swept = keeps_sweeps(moves->map, map);
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        for (unsigned i = 0; pool->state == POOL_READY && pool->shards && i < pool->pool.shard_count; i++) {
            const struct shard_work *before = shard_table_find(&moves->shards, pool->pool.shard_first + i);
            struct shard_work *work = shard_table_take(shards, pool->pool.shard_first + i);
            if (!work)
                return false;
            if (before && (are_swept || before->state != SHARD_DONE))
                carry_over(map, before, work);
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
    const bool has_new_pace =
        map && (!before || map->is_paused != before->is_paused || map->bytes_per_s != before->bytes_per_s);
    for (struct shard_run *run = moves->runs; run < moves->runs + RUN_COUNT_MAX; run++) {
        struct shard_work *work = run->id ? shard_table_find(&shards, run->shard) : NULL;
        if (work)
            work->is_running = true;
        run->is_outdated |= has_new_pace;
    }
    shard_moves_fini(moves);
    moves->map = map_ref(map);
    moves->shards = shards;
    moves->begun_ns = now_ns;
    moves->wake_ns = 0;
    moves->status = (struct rebalancer_status){0};
    memset(moves->hosts, 0, sizeof moves->hosts);
    memset(moves->pool_bytes, 0, sizeof moves->pool_bytes);
    return true;
}

/* ---------------------------------------------------------------- hosts */

static void wake_at(struct shard_moves *moves, uint64_t wake_ns)
{
    moves->wake_ns = u64_min(moves->wake_ns, wake_ns);
}

uint64_t shard_moves_greet(struct client *client, uint64_t now_ns, const struct member *host, void *context)
{
    const struct client_op op = {
        .kind = CLIENT_VISIT, .host = host, .deadline_ns = now_ns + GREETING_NS, .context = context};
    uint64_t id;
    return client_submit(client, now_ns, &op, &id) == AREG_OK ? id : 0;
}

enum host_standing shard_moves_standing(const struct member *host, const struct client_done *done)
{
    if (done->error != AREG_OK || !host_id_equal(&done->hello.host, &host->id) || done->fence == FENCE_WAITING)
        return STANDING_SILENT;
    if (done->fence != FENCE_NONE)
        return STANDING_FENCED;
    if (host->incarnation != 0 && host->incarnation != done->hello.incarnation)
        return STANDING_EMPTY;
    return done->hello.knows_maps ? STANDING_UP : STANDING_OLDER;
}

static struct member member_of(const struct map_host *host)
{
    struct member member = {.id = host->id, .incarnation = host->incarnation};
    memcpy(member.address, host->address, sizeof member.address);
    return member;
}

/* Returns whether every host has a standing. */
static bool greet_hosts(struct shard_moves *moves, struct client *client, uint64_t now_ns)
{
    bool are_known = true;
    for (unsigned i = 0; i < moves->map->host_count; i++) {
        struct greeted_host *host = &moves->hosts[i];
        if (host->id == 0 && host->due_ns <= now_ns) {
            const struct member member = member_of(&moves->map->hosts[i]);
            host->id = shard_moves_greet(client, now_ns, &member, moves->context);
            host->due_ns = now_ns + GREET_DOWN_NS;
        }
        if (host->id == 0)
            wake_at(moves, host->due_ns);
        are_known &= host->standing != STANDING_UNASKED;
    }
    return are_known;
}

static void take_greeting(struct shard_moves *moves, uint64_t now_ns, const struct client_done *done)
{
    for (unsigned i = 0; i < HOST_COUNT_MAX; i++) {
        struct greeted_host *host = &moves->hosts[i];
        if (host->id != done->id)
            continue;
        const struct member member = member_of(&moves->map->hosts[i]);
        host->id = 0;
        host->standing = shard_moves_standing(&member, done);
        host->due_ns = now_ns + (host->standing == STANDING_UP ? GREET_UP_NS : GREET_DOWN_NS);
    }
}

/* ---------------------------------------------------------------- what holds it up */

/* The first reason counts. */
__attribute__((format(printf, 2, 3))) static void hold_up(struct shard_moves *moves, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (moves->status.waiting_count++ == 0)
        /* NOLINTNEXTLINE(clang-analyzer-valist.Uninitialized): it overlooks va_start() */
        vsnprintf(moves->status.held_up, sizeof moves->status.held_up, format, arguments);
    va_end(arguments);
}

static void wait_for_host(struct shard_moves *moves, unsigned position)
{
    const char *id = moves->map->hosts[position].id.text;
    const char *address = moves->map->hosts[position].address;
    switch (moves->hosts[position].standing) {
    case STANDING_SILENT:
        hold_up(moves, "%s does not serve at %s: start it, or run: areg-reconfig host remove %s", id, address, id);
        break;
    case STANDING_OLDER:
        hold_up(moves, "%s runs a release before 0.2.0: upgrade it", id);
        break;
    case STANDING_EMPTY:
        hold_up(moves, "%s has lost its data; to rebuild it, run: areg-reconfig host add %s@%s", id, id, address);
        break;
    case STANDING_FENCED:
        hold_up(moves, "%s is fenced: start it with an empty directory, and run: areg-reconfig host add %s@%s", id, id,
                address);
        break;
    default:
        break;
    }
}

/* ---------------------------------------------------------------- beginning operations */

/* One shard in one step. */
struct candidate {
    uint32_t shard;
    struct shard_work *work;
    const struct map_pool *pool;
    const uint8_t *wanted;
};

static struct candidate candidate_at(const struct shard_moves *moves, uint32_t index)
{
    const struct shard_entry *entry = &moves->shards.entries[index];
    const struct map_pool *pool = map_pool_of_shard(moves->map, entry->shard);
    return (struct candidate){entry->shard, entry->slot, pool,
                              pool->shards[entry->shard - pool->pool.shard_first].members};
}

static void add_load(struct shard_moves *moves, struct candidate candidate)
{
    const uint64_t known_bytes = moves->pool_bytes[candidate.pool - moves->map->pools];
    for (unsigned i = 0; i < candidate.pool->pool.code.n; i++)
        if (voters_has(candidate.work->receivers, i)) {
            moves->hosts[candidate.wanted[i]].shard_count++;
            moves->hosts[candidate.wanted[i]].bytes += known_bytes ? known_bytes : moves->slot_bytes;
        }
}

static bool has_room(const struct shard_moves *moves, struct candidate candidate)
{
    for (unsigned i = 0; i < candidate.pool->pool.code.n; i++) {
        const struct greeted_host *host = &moves->hosts[candidate.wanted[i]];
        if (voters_has(candidate.work->receivers, i) &&
            (host->shard_count >= RECEIVED_COUNT_MAX || host->bytes >= RECEIVED_BYTES_MAX))
            return false;
    }
    return true;
}

static bool is_of_rescue(const struct config *config)
{
    return strcmp(config->reason, RESCUE_REASON) == 0 || strcmp(config->reason, RESCUE_REASON_FORCED) == 0;
}

static void begin(struct shard_moves *moves, struct client *client, uint64_t now_ns, struct candidate candidate,
                  enum reconfigure_goal goal)
{
    const struct map *map = moves->map;
    struct shard_work *work = candidate.work;
    const bool is_change = work->state == SHARD_PENDING || work->state == SHARD_UNWANTED;
    unsigned *count = is_change ? &moves->change_count : &moves->look_count;
    if (is_change ? *count == MOVES_CHANGE_COUNT_MAX : *count == MOVES_LOOK_COUNT_MAX)
        return;
    struct config wanted;
    CHECK(map_wanted_config(map, candidate.shard, &wanted));
    if (is_of_rescue(&wanted))
        snprintf(wanted.reason, sizeof wanted.reason, "after a rescue");
    const struct client_op op = {.kind = CLIENT_RECONFIGURE,
                                 .goal = goal,
                                 .shard = candidate.shard,
                                 .wanted = &wanted,
                                 .expected = work->id,
                                 .map_serial = map->serial,
                                 .sets_pace = true,
                                 .is_paused = map->is_paused,
                                 .bytes_per_s = map->bytes_per_s,
                                 .deadline_ns = now_ns + PATIENCE_NS,
                                 .context = moves->context};
    struct shard_run begun = {
        .shard = candidate.shard, .goal = goal, .is_change = is_change, .serial = map->serial, .progress_ns = now_ns};
    if (client_submit(client, now_ns, &op, &begun.id) != AREG_OK) {
        wake_at(moves, now_ns + RETRY_NS);
        return;
    }
    struct shard_run *run = moves->runs;
    while (run->id != 0)
        run++;
    *run = begun;
    (*count)++;
    work->is_running = true;
    work->has_failed &= goal == RECONFIGURE_LOOK;
    if (goal == RECONFIGURE_CHANGE)
        add_load(moves, candidate);
}

/* @why  NULL: the failure is no news to an admin. */
static void put_off(struct shard_moves *moves, uint32_t shard, uint64_t now_ns, const char *why)
{
    struct shard_work *work = shard_table_find(&moves->shards, shard);
    work->has_failed = why != NULL;
    if (why && (!moves->failure[0] || shard <= moves->failed_shard)) {
        moves->failed_shard = shard;
        snprintf(moves->failure, sizeof moves->failure, "%s", why);
    }
    work->again_ns = now_ns + (RETRY_NS << work->failure_count);
    work->failure_count += work->failure_count < RETRY_DOUBLINGS_MAX;
    wake_at(moves, work->again_ns);
}

/* Among the present members. */
static struct voters members_that_are(const struct shard_moves *moves, const struct shard_work *work,
                                      enum host_standing standing)
{
    struct voters members = {0};
    for (unsigned i = 0; i < work->code.n; i++)
        if (voters_has(work->in_map, i) && moves->hosts[work->positions[i]].standing == standing)
            voters_add(&members, i);
    return members;
}

static bool has_lost_member(const struct shard_moves *moves, const struct shard_work *work)
{
    return voters_count(members_that_are(moves, work, STANDING_UP)) < work->code.n;
}

/* After an interrupted rescue, or a restore, a configuration may have hosts or incarnations that the map does not know.
 */
static struct voters sources_of(const struct shard_moves *moves, const struct shard_work *work)
{
    struct voters sources = voters_minus(voters_all(work->code.n), voters_union(work->in_map, work->renewed));
    for (unsigned i = 0; i < work->code.n; i++) {
        const enum host_standing standing = moves->hosts[work->positions[i]].standing;
        if (voters_has(work->in_map, i) ? standing == STANDING_UP || standing == STANDING_OLDER
                                        : standing == STANDING_EMPTY)
            voters_add(&sources, i);
    }
    return sources;
}

/* A change that is decided without a quorum to read from would stay pending, and only make the rescue longer. */
static void try_change(struct shard_moves *moves, struct client *client, uint64_t now_ns, struct candidate candidate)
{
    struct shard_work *work = candidate.work;
    if (!code_is_quorum(work->code, QUORUM_WRITE, sources_of(moves, work))) {
        if (members_that_are(moves, work, STANDING_UNASKED).bits)
            return;
        /* A rescue does not tell the rebalancer, so look again. */
        work->state = SHARD_UNKNOWN;
        put_off(moves, candidate.shard, now_ns, "too few of its members serve");
        return;
    }
    work->has_failed = false;
    for (unsigned i = 0; i < candidate.pool->pool.code.n; i++)
        if (moves->hosts[candidate.wanted[i]].standing != STANDING_UP) {
            wait_for_host(moves, candidate.wanted[i]);
            return;
        }
    if (has_room(moves, candidate))
        begin(moves, client, now_ns, candidate, RECONFIGURE_CHANGE);
}

/* ---------------------------------------------------------------- a step */

static void watch_run(struct shard_moves *moves, struct client *client, uint64_t now_ns, struct shard_run *run)
{
    struct reconfigure_progress progress;
    if (!run->is_outdated && now_ns < run->progress_ns + STILL_NS) {
        wake_at(moves, run->progress_ns + STILL_NS);
        return;
    }
    if (!client_reconfigure_progress(client, run->id, &progress))
        return;
    const uint64_t sum = progress.parts_moved + progress.register_count + progress.bytes;
    struct shard_work *work = shard_table_find(&moves->shards, run->shard);
    if (work && !run->is_outdated)
        work->is_stuck = sum == run->progress && moves->map->bytes_per_s == 0; /* Under a limit, shards take turns. */
    if (run->is_outdated || sum == run->progress)
        (void)!client_cancel(client, now_ns, run->id); /* It has just shown its progress, so it runs. */
    run->progress = sum;
    run->progress_ns = now_ns;
    wake_at(moves, now_ns + STILL_NS);
}

/* Count what is left and what each host receives. Returns the states that occur, one bit for each. */
static unsigned take_stock(struct shard_moves *moves)
{
    unsigned states = 0;
    bool has_failure = false;
    moves->status = (struct rebalancer_status){.is_active = true, .serial = moves->map->serial};
    for (unsigned i = 0; i < moves->map->host_count; i++)
        moves->hosts[i].bytes = moves->hosts[i].shard_count = 0;
    for (uint32_t i = 0; i < moves->shards.count; i++) {
        const struct shard_work *work = moves->shards.entries[i].slot;
        moves->status.left_count += work->state != SHARD_DONE;
        states |= 1u << (work->state == SHARD_UNKNOWN && work->failure_count > 0 ? SHARD_UNWANTED : work->state);
        has_failure |= work->has_failed && moves->shards.entries[i].shard == moves->failed_shard;
        if (work->state == SHARD_PENDING || (work->state == SHARD_UNWANTED && work->is_running)) {
            add_load(moves, candidate_at(moves, i));
            moves->status.moving_count++;
        }
    }
    if (!has_failure)
        moves->failure[0] = 0;
    return states;
}

static void tell_trouble(struct shard_moves *moves, struct candidate candidate)
{
    const struct shard_work *work = candidate.work;
    const bool is_known = moves->failure[0] && candidate.shard == moves->failed_shard;
    const char *why = work->is_stuck ? "its transfer stands still"
                      : is_known     ? moves->failure
                                     : "its change has failed";
    if (moves->map->is_paused && (work->state == SHARD_PENDING || work->state == SHARD_UNWANTED))
        hold_up(moves, "it is paused; to go on, run: areg-reconfig resume");
    else if (work->is_stuck || work->has_failed)
        hold_up(moves, "pool %s, shard %" PRIu32 ": %s; for the next step, run: areg-reconfig status",
                candidate.pool->pool.name, candidate.shard, why);
}

static void step_shard(struct shard_moves *moves, struct client *client, uint64_t now_ns, struct candidate candidate,
                       bool may_change)
{
    const struct shard_work *work = candidate.work;
    const uint64_t waiting_count = moves->status.waiting_count;
    if (work->again_ns > now_ns)
        wake_at(moves, work->again_ns);
    else if (!work->is_running && work->state != SHARD_UNWANTED)
        begin(moves, client, now_ns, candidate, work->state == SHARD_UNKNOWN ? RECONFIGURE_LOOK : RECONFIGURE_FINISH);
    else if (!work->is_running && may_change)
        try_change(moves, client, now_ns, candidate);
    if (moves->status.waiting_count == waiting_count)
        tell_trouble(moves, candidate);
}

static bool goes_first(const struct shard_moves *moves, const struct shard_entry *entry)
{
    const struct shard_work *work = entry->slot;
    if (work->state == SHARD_UNWANTED)
        return entry->shard == MAP_SHARD || has_lost_member(moves, work);
    return work->state == SHARD_PENDING || (work->state == SHARD_UNKNOWN && work->failure_count == 0);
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
    bool may_change = (states >> SHARD_UNWANTED & 1) && !moves->map->is_paused;
    if (may_change) {
        const bool is_surveyed = greet_hosts(moves, client, now_ns) && !(states >> SHARD_UNKNOWN & 1);
        may_change = is_surveyed || now_ns >= moves->begun_ns + SURVEY_NS;
        wake_at(moves, may_change ? UINT64_MAX : moves->begun_ns + SURVEY_NS);
    }
    bool is_later[MAP_SHARD_COUNT_MAX + 1];
    for (uint32_t i = 0; i < moves->shards.count; i++) {
        const struct shard_entry *entry = &moves->shards.entries[i];
        const bool is_first = goes_first(moves, entry);
        is_later[i] = !is_first && ((const struct shard_work *)entry->slot)->state != SHARD_DONE;
        if (is_first)
            step_shard(moves, client, now_ns, candidate_at(moves, i), may_change);
    }
    for (uint32_t i = 0; i < moves->shards.count; i++)
        if (is_later[i])
            step_shard(moves, client, now_ns, candidate_at(moves, i), may_change);
}

/* ---------------------------------------------------------------- outcomes */

static enum shard_state state_after(const struct map *map, const struct shard_run *run, const struct client_done *done,
                                    const struct config *current)
{
    if (done->pending.bytes > 0)
        return SHARD_PENDING;
    if (done->error != AREG_OK || run->serial != map->serial)
        return SHARD_UNKNOWN;
    if (!map_is_content_with(map, current))
        return SHARD_UNWANTED;
    return run->goal != RECONFIGURE_LOOK || PLANTED(PLANT_REMOVE_UNSWEPT) ? SHARD_DONE : SHARD_UNSWEPT;
}

static void take_run(struct shard_moves *moves, uint64_t now_ns, const struct shard_run *run,
                     const struct client_done *done)
{
    const struct map *map = moves->map;
    struct shard_work *work = shard_table_find(&moves->shards, run->shard);
    struct config current;
    if (!work)
        return;
    if (run->is_change && done->error == AREG_OK && work->receivers.bits)
        moves->pool_bytes[map_pool_of_shard(map, run->shard) - map->pools] =
            1 + done->moved_bytes / voters_count(work->receivers);
    work->is_running = false;
    work->state = SHARD_UNKNOWN;
    slice_unref(&work->current);
    if (config_decode(done->current, &current) == AREG_OK) {
        work->current = slice_ref(done->current);
        work->state = state_after(map, run, done, &current);
        take_config(map, &current, work);
    }
    /* Its workers need the rescue's order and pace. */
    if (config_decode(done->pending, &current) == AREG_OK && is_of_rescue(&current)) {
        work->state = SHARD_UNKNOWN;
        put_off(moves, run->shard, now_ns, "a rescue is pending: repeat it if it was interrupted");
        return;
    }
    work->is_stuck &= work->state == SHARD_PENDING;
    work->has_failed &= work->state == SHARD_UNWANTED || work->state == SHARD_UNKNOWN;
    if (work->state == SHARD_DONE || run->serial != map->serial || (run->goal != RECONFIGURE_CHANGE && !done->error))
        return;
    const bool is_news = done->error != AREG_OK && done->error != AREG_ESTALE && done->error != AREG_ECANCELED;
    put_off(moves, run->shard, now_ns, !is_news ? NULL : done->detail[0] ? done->detail : error_sentence(done->error));
    /* A host may have failed, or joined with another incarnation than the map has. */
    for (unsigned i = 0; run->goal == RECONFIGURE_CHANGE && i < map_pool_of_shard(map, run->shard)->pool.code.n; i++)
        moves->hosts[map_shard(map, run->shard)->members[i]].due_ns = 0;
}

void shard_moves_take(struct shard_moves *moves, uint64_t now_ns, const struct client_done *done)
{
    moves->wake_ns = 0;
    take_greeting(moves, now_ns, done);
    for (struct shard_run *run = moves->runs; run < moves->runs + RUN_COUNT_MAX; run++) {
        if (run->id != done->id)
            continue;
        run->id = 0;
        moves->change_count -= run->is_change;
        moves->look_count -= !run->is_change;
        moves->changed_count += run->is_change && done->error == AREG_OK;
        moves->later_serial = u64_max(moves->later_serial, done->later_serial);
        take_run(moves, now_ns, run, done);
    }
}
