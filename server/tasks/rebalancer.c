/*
 * The task that makes the cluster what its map wants (docs/internals/map.md, "Rebalancing"). The first member of the
 * map's shard acts, or a later one while all before it are silent. Two at once are safe, and only waste some work.
 *
 * The shards are the job of shard_moves.h. This file follows the map's register, completes a founding, takes hosts
 * that have left and pools that were deleted out of the map, and gives the map the copies that an outage has cost it.
 */
#include "client/map/job.h"
#include "core/base/check.h"
#include "core/base/time_units.h"
#include "core/cluster/domains.h"
#include "core/cluster/map_pools.h"
#include "core/plant.h"
#include "reconfig/placement/map_edit.h"
#include "server/tasks/shard_moves.h"
#include "server/tasks/task.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* The silence after which a later member acts. A command that founds the map gets as long before a host helps. */
#define TAKEOVER_NS (10 * SECOND)
/*
 * This often, a later member greets one earlier member, and the member that acts asks for the register's tag: a command
 * may have died between writing a map and handing it to the hosts. An idle rebalancer does nothing else.
 */
#define WATCH_NS (2 * SECOND)
#define PATIENCE_NS (5 * SECOND)
#define RETRY_NS SECOND
/* The least time between two lines about what holds the work up, and before the first. */
#define LOG_NS (5 * SECOND)

struct rebalancer {
    struct task task;
    struct config config; /* the latest finalized one of the map's shard */
    int rank;             /* of this host among its members; -1: none */

    struct cluster_settings settings; /* the host's copy */
    struct map *map;                  /* the engine's, with the names of machines; may be NULL */
    uint64_t named_serial;            /* of the settings that have these names */

    uint64_t heard_ns; /* of an earlier member; 0: the configuration is new */
    unsigned watched;  /* that member, or the next one to try */
    uint64_t greeting_id;
    uint64_t greeting_ns;
    uint64_t active_ns; /* since when it acts; 0: it does not */

    uint64_t stat_id;
    uint64_t stat_ns;
    struct tag tag; /* of the register */
    bool must_read;
    struct map_job *job;
    enum map_goal goal;
    char failure[CLUSTER_WHY_BYTES]; /* why the last job has failed; "": it has not */
    uint64_t job_ns;                 /* no job begins before */

    struct shard_moves moves;
    uint64_t begun_ns; /* of the work that the log has announced; 0: none */
    uint64_t begun_count;
    uint64_t logged_ns;
    char logged[sizeof((struct rebalancer_status *)0)->held_up];
};

__attribute__((format(printf, 3, 4))) static void tell(struct rebalancer *self, enum task_effect_kind kind,
                                                       const char *format, ...)
{
    struct task_effect line = {.kind = kind};
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line.text, sizeof line.text, format, arguments);
    va_end(arguments);
    task_emit(&self->task, &line);
}

static void fini(struct task *task)
{
    struct rebalancer *self = (struct rebalancer *)task;
    map_job_destroy(self->job, NULL, 0);
    shard_moves_fini(&self->moves);
    cluster_settings_fini(&self->settings);
    map_unref(self->map);
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    struct rebalancer *self = (struct rebalancer *)task;
    const struct config_snapshot *configs = input->configs;
    const struct config_entry *final = config_snapshot_final(configs, MAP_SHARD);
    struct store_stats stats;
    task->wake_ns = 0;
    self->moves.context = task;
    cluster_settings_fini(&self->settings);
    self->settings = cluster_settings_ref(&configs->settings);
    if (final && !config_id_equal(final->id, self->config.id)) {
        config_entry_decode(final, &self->config);
        self->heard_ns = self->greeting_id = self->watched = 0;
    }
    self->rank = config_member_index(&self->config, &task->host->self.host);
    const uint64_t incarnation = self->rank >= 0 ? self->config.members[self->rank].incarnation : 0;
    if (incarnation != 0 && incarnation != task->host->self.incarnation)
        self->rank = -1;
    if (self->rank >= 0 && configs->joined_count > 0 && store_stats_get(txn, &stats) == AREG_OK)
        self->moves.slot_bytes = stats.fragment_bytes / configs->joined_count;
    return AREG_OK;
}

/* ---------------------------------------------------------------- who acts */

/* Returns whether all earlier members have been silent for long enough. */
static bool watch_earlier(struct rebalancer *self, struct client *client, uint64_t now_ns)
{
    if (self->heard_ns == 0)
        self->heard_ns = now_ns;
    if (self->greeting_id == 0 && self->greeting_ns <= now_ns) {
        self->greeting_id = shard_moves_greet(&self->moves, client, now_ns, &self->config.members[self->watched]);
        self->greeting_ns = now_ns + WATCH_NS;
    }
    if (self->greeting_id == 0)
        task_wake_at(&self->task, self->greeting_ns);
    if (now_ns < self->heard_ns + TAKEOVER_NS)
        task_wake_at(&self->task, self->heard_ns + TAKEOVER_NS);
    return now_ns >= self->heard_ns + TAKEOVER_NS;
}

static void take_greeting(struct rebalancer *self, uint64_t now_ns, const struct client_done *done)
{
    const struct member *member = &self->config.members[self->watched];
    self->greeting_id = 0;
    if (shard_moves_state(&member->id, member->incarnation, done) == MEMBER_UP)
        self->heard_ns = now_ns;
    else
        self->watched = (self->watched + 1) % (unsigned)self->rank;
}

static void choose_role(struct rebalancer *self, struct client *client, uint64_t now_ns)
{
    const bool acts = self->rank == 0 || (self->rank > 0 && watch_earlier(self, client, now_ns));
    if (acts == (self->active_ns != 0))
        return;
    if (acts && self->rank > 0)
        tell(self, TASK_EFFECT_INFO, "this host takes over the rebalancing, since %s does not serve",
             self->config.members[0].id.text);
    if (!acts && self->begun_ns != 0)
        tell(self, TASK_EFFECT_INFO, "another host goes on with the rebalancing");
    self->active_ns = acts ? now_ns : 0;
    self->begun_ns = 0;
}

/* ---------------------------------------------------------------- the map */

static void watch_register(struct rebalancer *self, struct client *client, uint64_t now_ns)
{
    const struct client_op op = {.kind = CLIENT_STAT,
                                 .key = slice_borrow(MAP_KEY, strlen(MAP_KEY)),
                                 .is_in_shard = true,
                                 .shard = MAP_SHARD,
                                 .deadline_ns = now_ns + PATIENCE_NS,
                                 .context = &self->task};
    if (self->stat_id == 0 && self->stat_ns <= now_ns) {
        self->stat_ns = now_ns + WATCH_NS;
        if (client_submit(client, now_ns, &op, &self->stat_id) != AREG_OK)
            self->stat_id = 0;
    }
    if (self->stat_id == 0)
        task_wake_at(&self->task, self->stat_ns);
}

static bool is_wanted(const struct map *map, unsigned position)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (map_pool_slot_count(pool, position) > 0)
            return true;
    return false;
}

/* When every shard is done, no configuration names a host that the map does not want, and none can be decided. */
static bool has_left(const struct shard_moves *moves, unsigned position)
{
    return moves->map->hosts[position].is_leaving &&
           (moves->status.left_count == 0 || PLANTED(PLANT_REBUILD_DROPS_HOST)) && !is_wanted(moves->map, position);
}

/* The map without what has ended; NULL: nothing has. It completes an admin's edit, so time, author and reason stay. */
static struct map *clean(const struct shard_moves *moves)
{
    const struct map *map = moves->map;
    bool has_ended = moves->may_free_name;
    for (unsigned i = 0; i < map->host_count && !has_ended; i++)
        has_ended = has_left(moves, i);
    struct map *edited = has_ended ? map_copy(map) : NULL;
    for (unsigned i = map->pool_count; edited && moves->may_free_name && i-- > 0;)
        if (map->pools[i].state == POOL_DELETING)
            map_remove_pool(edited, i);
    for (unsigned i = map->host_count; edited && i-- > 0;)
        if (has_left(moves, i))
            map_remove_host(edited, i);
    return edited;
}

/*
 * The map with the members that its own shard would have got without an outage; NULL: they do not all serve, or nothing
 * is to gain. It completes an admin's edit, too. A shard that is not done may be waiting for a rescue's map.
 */
static struct map *strengthen(const struct shard_moves *moves)
{
    if (!moves->is_weak || moves->map->is_paused || !shard_moves_is_done(moves, MAP_SHARD))
        return NULL;
    const struct host_set down = shard_moves_down(moves);
    if (!map_can_be_stronger(moves->map, &down))
        return NULL;
    struct map_edit edit;
    bool is_possible = map_edit_begin(&edit, moves->map);
    edit.down = down;
    is_possible = is_possible && map_edit_finish(&edit);
    for (unsigned i = 0; is_possible && i < moves->map->host_count; i++)
        is_possible = !host_set_has(&down, i) || map_pool_slot_count(map_pool_of_shard(edit.map, MAP_SHARD), i) == 0;
    struct map *edited = is_possible ? map_ref(edit.map) : NULL;
    map_edit_fini(&edit);
    return edited;
}

static void begin_job(struct rebalancer *self, struct map *map, uint64_t now_ns)
{
    struct map *edited = NULL;
    if (self->must_read || self->moves.later_serial > map->serial)
        self->goal = MAP_READ;
    else if (!map_is_founded(map) && now_ns >= self->active_ns + TAKEOVER_NS)
        self->goal = MAP_FOUND;
    else if (self->moves.map == map && ((edited = clean(&self->moves)) || (edited = strengthen(&self->moves))))
        self->goal = MAP_WRITE;
    else
        return;
    self->job = map_job_create(&(struct map_job_options){.goal = self->goal,
                                                         .context = &self->task,
                                                         .patience_ns = PATIENCE_NS,
                                                         .base = map,
                                                         .edited = edited,
                                                         .serial = self->moves.later_serial,
                                                         .may_write = true});
    self->must_read &= !self->job;
    map_unref(edited);
}

static void step_job(struct rebalancer *self, struct client *client, uint64_t now_ns)
{
    struct runner *runner = map_job_runner(self->job);
    runner_run(runner, client, (struct machine_time){.now_ns = now_ns});
    const struct map_result *result = map_job_result(self->job);
    task_wake_at(&self->task, result ? now_ns : runner_wake_ns(runner));
    if (!result)
        return;
    if (self->goal == MAP_FOUND && result->is_written)
        tell(self, TASK_EFFECT_INFO, "completed the founding of the map, which a command had begun");
    snprintf(self->failure, sizeof self->failure, "%s", result->error == AREG_ESTALE ? "" : result->detail);
    self->must_read |= result->error != AREG_OK;
    self->job_ns = result->error == AREG_OK && map_is_founded(client_map(client)) ? 0 : now_ns + RETRY_NS;
    map_job_destroy(self->job, client, now_ns);
    self->job = NULL;
}

/* ---------------------------------------------------------------- status and log */

static struct rebalancer_status status_of(const struct rebalancer *self)
{
    struct rebalancer_status status = self->moves.status;
    if (self->active_ns != 0 && self->failure[0])
        snprintf(status.held_up, sizeof status.held_up, "the map cannot be read or written: %s", self->failure);
    return status;
}

static void show_status(const struct task *task, struct task_status *status)
{
    status->rebalancer = status_of((const struct rebalancer *)task);
}

static void report(struct rebalancer *self, const struct map *map, uint64_t now_ns)
{
    const struct rebalancer_status status = status_of(self);
    if (self->begun_ns == 0 && (status.moving_count > 0 || status.held_up[0])) {
        tell(self, TASK_EFFECT_INFO, "rebalancing begins, for map %" PRIu64, map->serial);
        self->begun_ns = self->logged_ns = now_ns;
        self->begun_count = self->moves.changed_count;
        self->logged[0] = 0;
    } else if (self->begun_ns != 0 && status.left_count == 0 && !status.held_up[0] && !self->moves.is_deleting) {
        tell(self, TASK_EFFECT_INFO, "rebalancing has ended after %" PRIu64 " s; shards changed: %" PRIu64,
             (now_ns - self->begun_ns) / SECOND, self->moves.changed_count - self->begun_count);
        self->begun_ns = 0;
    } else if (status.held_up[0] && now_ns >= self->logged_ns + LOG_NS && strcmp(status.held_up, self->logged) != 0) {
        tell(self, TASK_EFFECT_WARNING, "rebalancing is held up: %s", status.held_up);
        memcpy(self->logged, status.held_up, sizeof self->logged);
        self->logged_ns = now_ns;
    }
}

/* ---------------------------------------------------------------- events */

/* The engine has the host's copy of the map, or a later one (map_relay.c). Counted; NULL: no map, or no memory. */
static struct map *named_map(struct rebalancer *self, struct client *client)
{
    struct map *map = client_map(client);
    const bool is_same = map && self->map && self->map->encoded.at == map->encoded.at;
    if (!is_same || self->named_serial != self->settings.serial) {
        struct map *named = map ? map_with_machines(is_same ? self->map : map, &self->settings) : NULL;
        map_unref(self->map);
        self->map = named;
        self->named_serial = self->settings.serial;
    }
    return map_ref(self->map);
}

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct rebalancer *self = (struct rebalancer *)task;
    struct map *map = named_map(self, client);
    if (!map) {
        task_wake_at(task, self->rank >= 0 ? now_ns + TASK_RETRY_NS : UINT64_MAX);
        return;
    }
    choose_role(self, client, now_ns);
    if (!shard_moves_follow(&self->moves, self->active_ns != 0 && map_is_founded(map) ? map : NULL, now_ns))
        task_wake_at(task, now_ns + TASK_RETRY_NS);
    shard_moves_step(&self->moves, client, now_ns);
    task_wake_at(task, self->moves.wake_ns);
    if (self->active_ns != 0) {
        watch_register(self, client, now_ns);
        if (!self->job && now_ns >= self->job_ns)
            begin_job(self, map, now_ns);
        else if (!self->job)
            task_wake_at(task, self->job_ns);
        report(self, map, now_ns);
    }
    if (self->job)
        step_job(self, client, now_ns);
    map_unref(map);
}

static void take_outcome(struct task *task, uint64_t now_ns, const struct client_done *done)
{
    struct rebalancer *self = (struct rebalancer *)task;
    if (done->id == self->greeting_id) {
        take_greeting(self, now_ns, done);
    } else if (done->id == self->stat_id) {
        self->stat_id = 0;
        self->must_read |= done->error == AREG_OK && tag_compare(done->tag, self->tag) != 0;
        self->tag = done->error == AREG_OK ? done->tag : self->tag;
    } else if (!self->job || !runner_take(map_job_runner(self->job), (struct machine_time){.now_ns = now_ns}, done)) {
        shard_moves_take(&self->moves, now_ns, done);
    }
}

static void check(const struct task *task)
{
    const struct rebalancer *self = (const struct rebalancer *)task;
    /* It watches only earlier members, and announces work only while it acts. */
    CHECK(self->rank > 0 ? self->watched < (unsigned)self->rank : self->greeting_id == 0);
    CHECK(self->begun_ns == 0 || self->active_ns != 0);
    shard_moves_check(&self->moves);
}

const struct task_type rebalancer_task = {
    .name = "rebalancer",
    .state_bytes = sizeof(struct rebalancer),
    .needs_serving = true,
    .fini = fini,
    .load = load,
    .step = step,
    .done = take_outcome,
    .status = show_status,
    .check = check,
};
