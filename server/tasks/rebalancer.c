/*
 * The task that makes the cluster what its map wants (docs/internals/map.md, "Rebalancing"). The first member of the
 * map's shard acts, or a later one while all before it are silent. Two at once are safe, and only waste some work.
 *
 * The shards are the job of shard_moves.h. This file follows the map's register, completes a founding, and takes hosts
 * that have left and pools that were deleted out of the map.
 */
#include "client/map/job.h"
#include "core/plant.h"
#include "server/replica/keep.h"
#include "server/tasks/shard_moves.h"
#include "server/tasks/task.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define SECOND_NS UINT64_C(1000000000)
/* Also the time that the command which founds a map has for that. */
#define TAKEOVER_NS (10 * SECOND_NS)
/*
 * All that runs while nothing is to do: this often, a later member greets one earlier member, and the one that acts
 * asks for the register's tag, since a command may have died between writing a map and handing it to the hosts.
 */
#define WATCH_NS (2 * SECOND_NS)
#define PATIENCE_NS (5 * SECOND_NS)
#define RETRY_NS SECOND_NS
/* The least time between two lines about what holds the work up, and before the first. */
#define LOG_NS (5 * SECOND_NS)

struct rebalancer {
    struct task task;
    struct map *copy;     /* counted: the host's */
    struct config config; /* the latest finalized one of the map's shard */
    int rank;             /* of this host among its members; -1: none */
    bool is_restored;     /* it serves a configuration from before its directory was restored */

    uint64_t heard_ns; /* of an earlier member; 0: the configuration is new */
    unsigned watched;  /* that member, or the next one to try */
    uint64_t greeting_id;
    uint64_t greeting_ns;
    uint64_t active_ns; /* since when it acts; 0: it does not */

    uint64_t stat_id;
    uint64_t stat_ns;
    struct tag tag; /* of the register */
    bool must_read;
    bool must_spread;
    struct map_job *job;
    enum map_goal goal;
    char failure[CLUSTER_WHY_BYTES]; /* why the last job has failed; "": it has not */
    uint64_t job_ns;                 /* no job begins before */
    uint64_t spread_serial;          /* of the map that was handed to the hosts last */
    struct host_set spread;          /* those of its hosts that store it */

    struct shard_moves moves;
    struct rebalancer_status status;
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
    /* NOLINTNEXTLINE(clang-analyzer-valist.Uninitialized): it overlooks va_start() */
    vsnprintf(line.text, sizeof line.text, format, arguments);
    va_end(arguments);
    task_emit(&self->task, &line);
}

static void fini(struct task *task)
{
    struct rebalancer *self = (struct rebalancer *)task;
    map_job_destroy(self->job, NULL, 0);
    shard_moves_fini(&self->moves);
    map_unref(self->copy);
}

static enum areg_error find_restored(const struct config_snapshot *configs, struct store_txn *txn, bool *is_restored)
{
    uint32_t last_slot;
    const enum areg_error error = keep_last_slot(txn, &last_slot);
    *is_restored = false;
    for (uint32_t i = 0; error == AREG_OK && i < configs->joined_count && configs->joined[i].slot <= last_slot; i++) {
        const struct config_entry *final = config_snapshot_final(configs, configs->joined[i].shard);
        *is_restored |= final && config_id_equal(final->id, configs->joined[i].id);
    }
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    struct rebalancer *self = (struct rebalancer *)task;
    const struct config_snapshot *configs = input->configs;
    const struct config_entry *final = config_snapshot_final(configs, MAP_SHARD);
    struct store_stats stats;
    task->wake_ns = 0;
    self->moves.context = task;
    map_unref(self->copy);
    self->copy = map_ref(configs->map);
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
    return self->rank >= 0 ? find_restored(configs, txn, &self->is_restored) : AREG_OK;
}

/* ---------------------------------------------------------------- who acts */

/* Returns whether all earlier members have been silent for long enough. */
static bool watch_earlier(struct rebalancer *self, struct client *client, uint64_t now_ns)
{
    if (self->heard_ns == 0)
        self->heard_ns = now_ns;
    if (self->greeting_id == 0 && self->greeting_ns <= now_ns) {
        self->greeting_id = shard_moves_greet(client, now_ns, &self->config.members[self->watched], &self->task);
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
    self->greeting_id = 0;
    if (shard_moves_standing(&self->config.members[self->watched], done) == STANDING_UP)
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

static bool is_deleting(const struct map *map)
{
    for (unsigned i = 0; i < map->pool_count; i++)
        if (map->pools[i].state == POOL_DELETING)
            return true;
    return false;
}

/* The first host that may not know that a pool is deleted, and so may still serve it; NULL: there is none. */
static const struct map_host *find_uninformed(const struct rebalancer *self, const struct map *map)
{
    for (unsigned i = 0; i < map->host_count && !PLANTED(PLANT_POOL_NAME_EARLY); i++)
        if (self->spread_serial != map->serial || !host_set_has(&self->spread, i))
            return &map->hosts[i];
    return NULL;
}

static bool is_wanted(const struct map *map, unsigned position)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        for (unsigned i = 0; pool->shards && i < pool->pool.shard_count; i++)
            if (memchr(pool->shards[i].members, (int)position, pool->pool.code.n))
                return true;
    return false;
}

/* When every shard is done, no configuration names a host that the map does not want, and none can be decided. */
static bool has_left(const struct rebalancer *self, const struct map *map, unsigned position)
{
    const struct rebalancer_status *shards = &self->moves.status;
    return map->hosts[position].is_leaving && shards->serial == map->serial && shards->left_count == 0 &&
           !is_wanted(map, position);
}

/* The map without what has ended; NULL: nothing has. It completes an admin's edit, so time, author and reason stay. */
static struct map *clean(const struct rebalancer *self, const struct map *map)
{
    const bool frees_names = is_deleting(map) && !find_uninformed(self, map);
    bool has_ended = frees_names;
    for (unsigned i = 0; i < map->host_count && !has_ended; i++)
        has_ended = has_left(self, map, i);
    struct map *edited = has_ended ? map_copy(map) : NULL;
    for (unsigned i = map->pool_count; edited && frees_names && i-- > 0;)
        if (map->pools[i].state == POOL_DELETING)
            map_remove_pool(edited, i);
    for (unsigned i = map->host_count; edited && i-- > 0;)
        if (has_left(self, map, i))
            map_remove_host(edited, i);
    return edited;
}

static void begin_job(struct rebalancer *self, struct map *map, uint64_t now_ns)
{
    struct map_job_options options = {.context = &self->task, .patience_ns = PATIENCE_NS, .may_write = true};
    struct map *edited = NULL;
    if (self->must_read || self->moves.later_serial > map->serial) {
        options.goal = MAP_READ;
        options.serial = self->moves.later_serial;
    } else if (!map_is_founded(map)) {
        if (now_ns < self->active_ns + TAKEOVER_NS)
            return;
        options.goal = MAP_FOUND;
    } else if ((edited = clean(self, map))) {
        options.goal = MAP_WRITE;
        options.base = map;
        options.edited = edited;
    } else if (self->must_spread || (is_deleting(map) && find_uninformed(self, map))) {
        options.goal = MAP_SPREAD;
        options.base = map;
        self->spread_serial = map->serial;
        self->spread = (struct host_set){0};
    } else {
        return;
    }
    self->goal = options.goal;
    self->job = map_job_create(&options);
    map_unref(edited);
}

static void end_job(struct rebalancer *self, struct client *client, uint64_t now_ns, const struct map_result *result)
{
    const bool is_ok = result->error == AREG_OK;
    if (self->goal == MAP_READ && is_ok) {
        self->must_read = false;
        self->must_spread |= result->map->serial > self->copy->serial;
    } else if (self->goal == MAP_SPREAD) {
        self->must_spread = false;
        self->spread = result->hosts;
    } else if (self->goal == MAP_FOUND && result->is_written) {
        tell(self, TASK_EFFECT_INFO, "completed the founding of the map, which a command had begun");
    }
    snprintf(self->failure, sizeof self->failure, "%s", is_ok || result->error == AREG_ESTALE ? "" : result->detail);
    self->must_read |= self->goal == MAP_WRITE && !is_ok;
    const struct map *map = client_map(client);
    const bool is_in_vain = self->goal == MAP_SPREAD ? self->spread_serial == map->serial && find_uninformed(self, map)
                                                     : !is_ok || !map_is_founded(map);
    self->job_ns = is_in_vain ? now_ns + RETRY_NS : 0;
    map_job_destroy(self->job, client, now_ns);
    self->job = NULL;
    task_wake_at(&self->task, now_ns);
}

static void step_job(struct rebalancer *self, struct client *client, uint64_t now_ns)
{
    map_job_step(self->job, client, now_ns);
    const struct map_result *result = map_job_result(self->job);
    if (result)
        end_job(self, client, now_ns, result);
    else
        task_wake_at(&self->task, map_job_wake_ns(self->job));
}

/* ---------------------------------------------------------------- status and log */

static void report(struct rebalancer *self, const struct map *map, uint64_t now_ns)
{
    struct rebalancer_status *status = &self->status;
    const bool is_spread = self->spread_serial == map->serial && is_deleting(map);
    const struct map_host *uninformed = is_spread && !self->job ? find_uninformed(self, map) : NULL;
    if (!is_spread || !self->job)
        *status = self->moves.status;
    if (self->failure[0] && self->goal != MAP_SPREAD)
        snprintf(status->held_up, sizeof status->held_up, "the map cannot be read or written: %s", self->failure);
    if (uninformed && !status->held_up[0])
        snprintf(status->held_up, sizeof status->held_up,
                 "the name of a deleted pool stays taken until %s knows of it: start that host, or run: areg-reconfig "
                 "host remove %s",
                 uninformed->id.text, uninformed->id.text);
    const uint64_t changed_count = self->moves.changed_count;
    if (self->begun_ns == 0 && (status->moving_count > 0 || status->held_up[0])) {
        tell(self, TASK_EFFECT_INFO, "rebalancing begins, for map %" PRIu64, map->serial);
        self->begun_ns = self->logged_ns = now_ns;
        self->begun_count = changed_count;
        self->logged[0] = 0;
    } else if (self->begun_ns != 0 && status->left_count == 0 && !status->held_up[0] && !is_deleting(map)) {
        tell(self, TASK_EFFECT_INFO, "rebalancing has ended after %" PRIu64 " s; shards changed: %" PRIu64,
             (now_ns - self->begun_ns) / SECOND_NS, changed_count - self->begun_count);
        self->begun_ns = 0;
    } else if (status->held_up[0] && now_ns >= self->logged_ns + LOG_NS && strcmp(status->held_up, self->logged) != 0) {
        tell(self, TASK_EFFECT_WARNING, "rebalancing is held up: %s", status->held_up);
        memcpy(self->logged, status->held_up, sizeof self->logged);
        self->logged_ns = now_ns;
    }
}

static void show_status(const struct task *task, struct task_status *status)
{
    const struct rebalancer *self = (const struct rebalancer *)task;
    status->rebalancer = self->active_ns != 0 ? self->status : (struct rebalancer_status){0};
    if (self->active_ns != 0 && self->is_restored)
        status->rebalancer = (struct rebalancer_status){
            .is_active = true, .held_up = "this host was restored from a copy; run: areg-reconfig rescue --force"};
}

/* ---------------------------------------------------------------- events */

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct rebalancer *self = (struct rebalancer *)task;
    if (!client_map(client)) {
        task_wake_at(task, self->rank >= 0 ? now_ns + TASK_RETRY_NS : UINT64_MAX);
        return;
    }
    choose_role(self, client, now_ns);
    if (self->active_ns != 0)
        client_adopt_map(client, now_ns, self->copy);
    struct map *map = map_ref(client_map(client));
    /* After a restore, only a forced rescue may move registers: it gives each one value, and raises the versions. */
    const bool may_act = self->active_ns != 0 && !self->is_restored;
    if (!shard_moves_follow(&self->moves, may_act && map_is_founded(map) ? map : NULL, now_ns))
        task_wake_at(task, now_ns + TASK_RETRY_NS);
    shard_moves_step(&self->moves, client, now_ns);
    task_wake_at(task, self->moves.wake_ns);
    if (may_act) {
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
    } else if (!self->job || !map_job_take(self->job, done)) {
        shard_moves_take(&self->moves, now_ns, done);
    }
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
};
