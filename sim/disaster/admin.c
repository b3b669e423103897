#include "sim/disaster/admin.h"

#include "core/base/backoff.h"
#include "core/cluster/map_pools.h"
#include "core/text/append.h"
#include "reconfig/health/findings.h"
#include "reconfig/run/status/cluster_status.h"
#include "sim/disaster/commands.h"
#include "sim/inside.h"

#include <string.h>

/* A read of a lost register must end within this time. */
#define PROMPT_NS (5 * SECOND)

/* The admin who is told to wait looks again less and less often. */
static const struct backoff wait_backoff = {.first_ns = SECOND, .max_ns = 32 * SECOND};

/* The admin takes at most so many steps while other faults go on, and so many afterwards. */
enum { STORMY_STEP_COUNT_MAX = 8, CALM_STEP_COUNT_MAX = 40 };

struct person {
    struct sim *sim;
    struct cluster_status status; /* the last one */
    enum on_lost on_lost;         /* for the next rescue, after the last one has listed lost registers */
    bool prefers_older;           /* to writing lost registers anew, where status offers both */
    bool has_replaced;            /* lost values, after the last fault */
    bool is_stormy;               /* other faults go on */
    uint64_t wait_count;          /* since the advice has changed */
};

static const char *const step_names[] = {
    [REMEDY_NONE] = "healthy",
    [REMEDY_WAIT_FOR_TRANSFER] = "wait for the transfer",
    [REMEDY_REPLACE_LOST] = "replace lost values",
    [REMEDY_REPLACE_HOSTS] = "replace hosts",
    [REMEDY_RESUME] = "resume",
    [REMEDY_MAKE_ROOM] = "make room",
    [REMEDY_START_OVER] = "start over",
    [REMEDY_RESCUE] = "rescue",
    [REMEDY_ACCEPT_DATA] = "accept data",
    [REMEDY_WAIT_FOR_HOSTS] = "wait for hosts",
    [REMEDY_START_HOSTS] = "start hosts",
};

/* ---------------------------------------------------------------- new hosts */

/* The hosts that answer, and are not fenced. */
static uint64_t find_reachable(const struct sim *sim)
{
    uint64_t hosts = 0;
    for (uint32_t i = 0; i < sim->host_count; i++)
        hosts |= (uint64_t)(host_is_up(sim, i) && !heartbeats_is_fenced(sim, i)) << i;
    return hosts & ~disaster_absent(sim);
}

static void renew(struct sim *sim, uint32_t host_index)
{
    trace_note(sim, "%s starts with an empty disk", host_name(sim, host_index));
    disaster_switch_off(sim, host_index);
    sim->hosts[host_index].is_lost = true;
    sim->losses.set_back &= ~(UINT64_C(1) << host_index);
    host_renew(sim, host_index);
}

/* The hosts that cannot be new to the cluster. Without a map, a former member can. */
static uint64_t find_taken(const struct person *admin, const struct advised_command *advised)
{
    const struct sim *sim = admin->sim;
    const struct map *map = shards_founded_map(&admin->status.view.shards);
    const struct shard *shard = &admin->status.view.shards.at[0];
    const struct config *last = shard->has_pending ? &shard->pending : &shard->current;
    uint64_t hosts = 0;
    for (uint32_t i = 0; i < sim->host_count; i++)
        if ((map ? map_host_index(map, &sim->hosts[i].id) : config_member_index(last, &sim->hosts[i].id)) >= 0)
            hosts |= disaster_bit(i);
    for (const struct advised_host *host = advised->hosts; host < advised->hosts + advised->host_count; host++) {
        hosts |= disaster_bit(host_of_id(sim, &host->id));
        hosts |= host->heir ? disaster_bit(host_of_id(sim, &host->heir->id)) : 0;
    }
    return hosts;
}

/* For NEW@ADDRESS: a spare host, or the member's machine with a new disk. PROCESS_NONE: there is none. */
static uint32_t find_newcomer(struct sim *sim, uint32_t host_index, uint64_t taken)
{
    const uint64_t spares = find_reachable(sim) & ~taken;
    const uint64_t first = random_below(&sim->random, sim->host_count);
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const uint32_t spare = (uint32_t)((first + i) % sim->host_count);
        if (spares >> spare & 1) {
            sim->hosts[spare].has_left = false;
            return spare;
        }
    }
    if (!sim->hosts[host_index].is_lost || !nemesis_may_renew(sim, host_index))
        return PROCESS_NONE;
    renew(sim, host_index);
    return host_index;
}

/* Do on the hosts what the advice demands. Returns the host that takes this one's place, or PROCESS_NONE. */
static uint32_t prepare_successor(struct sim *sim, const struct advised_host *host, uint64_t taken)
{
    const uint32_t host_index = host_of_id(sim, &host->id);
    switch (host->successor) {
    case SUCCESSOR_NONE:
        return host->heir ? host_of_id(sim, &host->heir->id) : PROCESS_NONE;
    case SUCCESSOR_OTHER:
        return find_newcomer(sim, host_index, taken);
    case SUCCESSOR_EMPTIED:
        renew(sim, host_index);
        break;
    case SUCCESSOR_ITSELF:
        break;
    }
    return host_index;
}

/* ---------------------------------------------------------------- commands */

static void log_command(struct sim *sim, const struct typed_command *typed)
{
    static const char *const verbs[] = {[VERB_RESUME] = "resume",
                                        [VERB_REPLACE] = "apply",
                                        [VERB_RESCUE] = "rescue",
                                        [VERB_HOST_REMOVE] = "host remove",
                                        [VERB_POOL_SET] = "pool set"};
    char words[SIM_WHY_BYTES] = "";
    char code[CODE_TEXT_BYTES];
    if (typed->verb == VERB_POOL_SET)
        text_append(words, sizeof words, " %s", typed->pool);
    for (unsigned i = 0; i < typed->change.host_count; i++) {
        const struct host_change *host = &typed->change.hosts[i];
        text_append(words, sizeof words, " %s%s%s", host->out.text, host->in.text[0] ? "=" : "", host->in.text);
    }
    if (typed->change.has_code)
        text_append(words, sizeof words, " --code %s", code_print(typed->change.code, code));
    if (typed->on_lost != ON_LOST_KEEP)
        text_append(words, sizeof words, " --on-lost %s", typed->on_lost == ON_LOST_OLDER ? "older" : "delete");
    trace_note(sim, "the admin runs: %s%s%s", typed->deletes_pool ? "pool delete" : verbs[typed->verb], words,
               typed->is_forced ? " --force" : "");
}

static enum exit_code run(const struct person *admin, const struct typed_command *typed)
{
    log_command(admin->sim, typed);
    return commands_run(admin->sim, typed);
}

/* Without a map, the only shard needs a code for the members that are left. */
static void shrink_code(const struct person *admin, struct change *change)
{
    const struct shard *shard = &admin->status.view.shards.at[0];
    const struct config *last = shard->has_pending ? &shard->pending : &shard->current;
    struct wish wish = {.kind = last->kind, .code = last->code, .count = last->member_count};
    for (const struct host_change *host = change->hosts; host < change->hosts + change->host_count; host++)
        wish.count -= host->kind == HOST_REMOVE && config_member_index(last, &host->out) >= 0;
    if (wish.count == last->member_count || wish.count == 0)
        return;
    reconfigurer_fit_code(&wish);
    change->has_code = true;
    change->code = wish.code;
}

/* The hosts that a pool of the map has left after this change. */
static unsigned count_left(const struct map *map, const struct map_pool *pool, const struct change *change)
{
    unsigned count = map_pool_host_count(map, pool);
    for (const struct host_change *host = change->hosts; host < change->hosts + change->host_count; host++) {
        const int position = map_host_index(map, &host->out);
        count -= host->kind == HOST_REMOVE && position >= 0 && map_pool_may_use(map, pool, (unsigned)position);
    }
    return count;
}

/* Whether `status` has shown the host as down, and the admin knows that it cannot be brought back. */
static bool is_seen_gone(const struct person *admin, const struct host_id *id)
{
    const struct cluster_view *view = &admin->status.view;
    const struct host_asked *host = hosts_find(view->hosts, view->host_count, id);
    return host && !host_is_there(host) && disaster_absent(admin->sim) & disaster_bit(host_of_id(admin->sim, id));
}

/* The slots of removed hosts must not go to spare hosts that are lost, too. */
static void remove_lost_spares(const struct person *admin, struct change *change)
{
    const struct map *map = admin->status.view.shards.map;
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++)
        if (is_seen_gone(admin, &host->id) && !host->is_leaving && !change_takes_out(change, &host->id) &&
            change->host_count < CHANGE_HOST_COUNT_MAX)
            change->hosts[change->host_count++] = (struct host_change){.kind = HOST_REMOVE, .out = host->id};
}

/* As the refusal of the removal would advise: `pool set`, or `pool delete` if the pool's creation is not complete. */
static void shrink_pool(const struct person *admin, const struct map_pool *pool, struct code code)
{
    struct typed_command typed = {
        .verb = VERB_POOL_SET, .pool = pool->pool.name, .deletes_pool = pool->state == POOL_CREATING};
    if (!typed.deletes_pool) {
        typed.change = (struct change){.has_code = true, .code = code};
        typed.is_forced = code_tolerance(code) == 0;
    }
    run(admin, &typed);
}

/* Pools with too few hosts get smaller codes: by `pool set`, or by the one --code of a rescue. */
static void shrink_pools(const struct person *admin, struct typed_command *typed)
{
    const struct map *map = admin->status.view.shards.map;
    struct change *change = &typed->change;
    remove_lost_spares(admin, change);
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        struct wish wish = {.kind = pool->pool.kind, .code = pool->pool.code};
        wish.count = pool->shards && pool->pool.shard_first != MAP_SHARD ? count_left(map, pool, change) : 0;
        if (wish.count == 0 || wish.count >= pool->pool.code.n)
            continue;
        reconfigurer_fit_code(&wish);
        if (typed->verb != VERB_RESCUE) {
            shrink_pool(admin, pool, wish.code);
        } else if (!change->has_code || wish.count < change->code.n) {
            change->has_code = true;
            change->code = code_can_decide(wish.code) ? wish.code : code_plain(wish.count, 1);
        }
    }
}

/* A host for which there is no successor is removed. */
static struct typed_command fill_in(const struct person *admin, const struct advised_command *advised)
{
    struct sim *sim = admin->sim;
    struct typed_command typed = {.verb = advised->verb,
                                  .change = {.has_code = advised->has_code, .code = advised->code},
                                  .pool = advised->pool,
                                  .is_forced = advised->is_forced,
                                  .may_be_interrupted = admin->is_stormy};
    uint64_t taken = find_taken(admin, advised);
    bool lacks_successor = false;
    for (const struct advised_host *host = advised->hosts; host < advised->hosts + advised->host_count; host++) {
        struct host_change *change = &typed.change.hosts[typed.change.host_count++];
        const uint32_t successor = prepare_successor(sim, host, taken);
        *change = (struct host_change){.kind = successor == PROCESS_NONE ? HOST_REMOVE : HOST_REPLACE, .out = host->id};
        lacks_successor |= successor == PROCESS_NONE && host->successor == SUCCESSOR_OTHER;
        if (successor == PROCESS_NONE)
            continue;
        taken |= disaster_bit(successor);
        change->in = sim->hosts[successor].id;
        if (!host_id_equal(&change->in, &change->out))
            memcpy(change->in_address, sim->hosts[successor].address, sizeof change->in_address);
    }
    if (lacks_successor && !sim_has_map(sim))
        shrink_code(admin, &typed.change);
    else if (lacks_successor)
        shrink_pools(admin, &typed);
    typed.is_forced |= typed.change.has_code && code_tolerance(typed.change.code) == 0;
    return typed;
}

static void switch_off_unreachable(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (sim->disaster.cut_off >> i & 1)
            disaster_switch_off(sim, i);
}

/* As --force demands, the named hosts are switched off, other commands are ended, and all clients are restarted. */
static enum exit_code run_with_force(struct person *admin, const struct typed_command *typed)
{
    struct sim *sim = admin->sim;
    sim->report->disasters.forced++;
    switch_off_unreachable(sim);
    process_crash_all(sim, sim->options.client_count);
    const enum exit_code code = run(admin, typed);
    process_crash_all(sim, 0);
    return code;
}

static void run_rescue(struct person *admin, const struct advised_command *advised, enum on_lost on_lost)
{
    struct sim *sim = admin->sim;
    struct typed_command typed = fill_in(admin, advised);
    typed.on_lost = on_lost;
    sim->report->disasters.rescues++;
    sim->report->disasters.with_on_lost += typed.on_lost != ON_LOST_KEEP;
    if (typed.is_forced && typed.change.host_count > 0 && random_below(&sim->random, 4) == 0) {
        struct typed_command timid = typed; /* A careful admin first tries to do without force. */
        timid.is_forced = false;
        if (commands_run(sim, &timid) != EXIT_CODE_REFUSED)
            return;
    }
    const enum exit_code code = typed.is_forced ? run_with_force(admin, &typed) : run(admin, &typed);
    if (code == EXIT_CODE_OK)
        admin->on_lost = ON_LOST_KEEP;
    else if (code == EXIT_CODE_STOPPED) /* It has listed lost registers. */
        admin->on_lost = on_lost == ON_LOST_KEEP ? ON_LOST_OLDER : ON_LOST_DELETE;
}

static void run_advised(struct person *admin, const struct advised_command *advised)
{
    if (advised->verb == VERB_RESCUE) {
        run_rescue(admin, advised, admin->on_lost);
        return;
    }
    const struct typed_command typed = fill_in(admin, advised);
    run(admin, &typed);
}

/* ---------------------------------------------------------------- lost registers */

static bool has_gone_member(const struct person *admin)
{
    const struct sim *sim = admin->sim;
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (disaster_absent(sim) >> i & 1 && shards_have_host(&admin->status.view.shards, &sim->hosts[i].id))
            return true;
    return false;
}

/*
 * areg get, put or del. A read waits for members that are gone, so then its timeout counts as AREG_ECORRUPT.
 * AREG_ECANCELED: the process has died.
 */
static enum areg_error run_access(const struct person *admin, enum client_op_kind kind, uint32_t key_index)
{
    struct sim *sim = admin->sim;
    const struct op_request request = {.kind = kind, .key_index = key_index, .value_bytes = 8, .timeout_ns = PROMPT_NS};
    const uint32_t op_index = workload_submit(sim, 0, &request);
    while (!sim->is_broken && !sim->ops[op_index].has_ended && !sim->ops[op_index].is_lost && sim_step(sim, UINT64_MAX))
        ;
    const enum areg_error error = sim->ops[op_index].has_ended ? sim->ops[op_index].error : AREG_ECANCELED;
    if (kind == CLIENT_GET && error == AREG_EUNAVAIL && sim->nemesis.is_over && has_gone_member(admin))
        return AREG_ECORRUPT;
    const bool is_well =
        error == AREG_OK || (kind == CLIENT_GET && (error == AREG_ENOTFOUND || error == AREG_ECORRUPT));
    if (!is_well && sim->nemesis.is_over)
        broken(sim, "lost", "%s: a %s ends with %s, although status says to replace lost values",
               sim->keys[key_index].text, kind == CLIENT_GET ? "read" : "write", error_name(error));
    return error;
}

static void replace_lost(struct person *admin, const struct advice *advice)
{
    struct sim *sim = admin->sim;
    const bool keeps_older =
        admin->prefers_older && admin->on_lost != ON_LOST_DELETE && advice->keep_older.verb != VERB_NONE;
    if (advice->remedy.needs_rescue || keeps_older) {
        run_rescue(admin, advice->remedy.needs_rescue ? &advice->command : &advice->keep_older,
                   admin->on_lost == ON_LOST_KEEP ? ON_LOST_OLDER : admin->on_lost);
        return;
    }
    /* The admin cannot write a lost object again. If the other values were not the cause, a rescue deletes it. */
    if (sim->objects && admin->has_replaced && advice->keep_older.verb != VERB_NONE) {
        run_rescue(admin, &advice->keep_older, admin->on_lost = ON_LOST_DELETE);
        return;
    }
    admin->has_replaced = !admin->is_stormy;
    switch_off_unreachable(sim); /* The admin borrows a client, and must reach only hosts that others reach. */
    process_crash(sim, 0);       /* A new process, since a write waits for earlier ones of its handle. */
    workload_allow(sim, 0);
    for (uint32_t i = 0; i < sim->options.key_count && !sim->is_broken; i++) {
        if (run_access(admin, CLIENT_GET, i) != AREG_ECORRUPT)
            continue;
        losses_give_up(sim, i);
        (void)run_access(admin, random_below(&sim->random, 2) ? CLIENT_PUT : CLIENT_DEL, i);
    }
    expiry_replace_lost(sim);
    transactions_free_lost(sim, PROMPT_NS / MS);
    disaster_replace_lost(sim);
    if (advice->command.verb != VERB_NONE)
        run_advised(admin, &advice->command);
    else
        commands_scrub(sim);
}

/* ---------------------------------------------------------------- steps */

static void accept_data(struct sim *sim, uint32_t host_index)
{
    if (disaster_absent(sim) >> host_index & 1)
        return;
    if (host_is_up(sim, host_index))
        host_crash(sim, host_index);
    disaster_accept(sim, host_index);
    host_start(sim, host_index);
}

/* No host may have noticed some copies. Then only the admin, who has started them, knows that they need this step. */
static void accept_unnoticed(struct sim *sim)
{
    const uint64_t hosts = sim->losses.set_back & find_reachable(sim);
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (hosts >> i & 1)
            accept_data(sim, i);
}

/* Hosts that go back to kept data must meet no host that knows a later configuration. */
static void accept_advised(struct sim *sim, uint64_t hosts, enum acceptance acceptance)
{
    uint64_t left_off = 0;
    for (uint32_t i = 0; i < sim->host_count && acceptance == ACCEPT_KEPT; i++) {
        const bool is_spare = i >= sim->options.host_count && sim->hosts[i].config_count == 0;
        if (is_spare) {
            renew(sim, i);
        } else if (!(hosts >> i & 1)) {
            disaster_switch_off(sim, i);
            left_off |= losses_is_abandoned(sim, i) ? 0 : disaster_bit(i);
        }
    }
    /* The sequence is rebuilt without their disks. Afterwards only those that show an undone change stay unchecked. */
    sim->losses.abandoned |= left_off;
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (hosts >> i & 1)
            accept_data(sim, i);
    if (left_off && sim->losses.lapse == LAPSE_ALL) /* A copy that has retired nothing undoes later changes, too. */
        sequence_rewind(sim);
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (left_off >> i & 1 && !losses_shows_undone_change(sim, i))
            sim->losses.abandoned &= ~disaster_bit(i);
}

static uint64_t hosts_of(const struct sim *sim, const struct remedy *remedy)
{
    uint64_t hosts = 0;
    for (unsigned i = 0; i < remedy->host_count; i++)
        hosts |= disaster_bit(host_of_id(sim, &remedy->hosts[i].id));
    return hosts;
}

/* Hosts that run are only out of reach for a while. */
static void start_hosts(struct person *admin, uint64_t hosts)
{
    struct sim *sim = admin->sim;
    for (uint32_t i = 0; i < sim->host_count; i++)
        if ((hosts & ~disaster_absent(sim)) >> i & 1 && !host_is_up(sim, i))
            host_start(sim, i);
}

static void take_step(struct person *admin, const struct advice *advice)
{
    struct sim *sim = admin->sim;
    const uint64_t hosts = hosts_of(sim, &advice->remedy);
    switch (advice->remedy.step) {
    case REMEDY_START_HOSTS:
        start_hosts(admin, hosts);
        break;
    case REMEDY_ACCEPT_DATA:
        accept_advised(sim, hosts, advice->acceptance);
        break;
    case REMEDY_RESCUE:
    case REMEDY_RESUME:
    case REMEDY_REPLACE_HOSTS:
        run_advised(admin, &advice->command);
        break;
    case REMEDY_REPLACE_LOST:
        replace_lost(admin, advice);
        break;
    case REMEDY_NONE:
        accept_unnoticed(sim);
        commands_scrub(sim);
        break;
    case REMEDY_WAIT_FOR_TRANSFER:
    case REMEDY_WAIT_FOR_HOSTS:
    case REMEDY_MAKE_ROOM: /* Disks are full only for a while. */
    case REMEDY_START_OVER:
        sim_pass(sim, backoff_ns(wait_backoff, admin->wait_count++));
        break;
    }
}

/* NULL: `status` has failed. The admin knows which hosts cannot be brought back. */
static const struct advice *run_status(struct person *admin)
{
    struct sim *sim = admin->sim;
    const struct next_step *next = &admin->status.next;
    view_drop(&admin->status.view);
    if (!commands_status(sim, &admin->status))
        return NULL;
    const bool are_gone = (hosts_of(sim, &next->first.remedy) & ~disaster_absent(sim)) == 0;
    const struct advice *advice = are_gone && next->if_gone.remedy.step != REMEDY_NONE ? &next->if_gone : &next->first;
    char hosts[SIM_WHY_BYTES] = "";
    for (unsigned i = 0; i < advice->remedy.host_count; i++)
        text_append(hosts, sizeof hosts, " %s", advice->remedy.hosts[i].id.text);
    const struct shard *shard = &admin->status.view.shards.at[0];
    if (!sim_has_map(sim) && shard->has_current)
        text_append(hosts, sizeof hosts, "; c%u is current", shard->current.index);
    if (!sim_has_map(sim) && shard->has_pending)
        text_append(hosts, sizeof hosts, ", c%u pending", shard->pending.index);
    trace_note(sim, "status: %s%s", step_names[advice->remedy.step], hosts);
    return advice;
}

/* ---------------------------------------------------------------- recovery */

/* Only a new cluster helps, so no value may have been left. */
static void check_start_over(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->options.key_count; i++)
        if (!tag_is_zero(sim->losses.remnants[i].version))
            broken(sim, "survival", "status says to start over, although %s had k fragments", sim->keys[i].text);
    sim->report->disasters.started_over = 1;
}

/* Returns the step at which the admin stops, after `status` has named it twice: REMEDY_NONE, or REMEDY_START_OVER. */
static enum remedy_step follow_status(struct person *admin, uint64_t stormy_count)
{
    struct sim *sim = admin->sim;
    const uint64_t all_hosts = UINT64_MAX >> (64 - sim->host_count);
    enum remedy_step before = REMEDY_RESCUE;
    for (uint64_t i = 0; i < stormy_count + CALM_STEP_COUNT_MAX && !sim->is_broken; i++) {
        if (i == stormy_count)
            disaster_calm(sim);
        admin->is_stormy = i < stormy_count;
        const struct advice *advice = run_status(admin);
        if (!advice && (all_hosts & ~disaster_absent(sim)) == 0 && !admin->is_stormy)
            return REMEDY_START_OVER;
        if (!advice) {
            start_hosts(admin, all_hosts);
            continue;
        }
        const enum remedy_step step = advice->remedy.step;
        const bool is_healthy = step == REMEDY_NONE && !(sim->losses.set_back & find_reachable(sim));
        if (i > stormy_count && step == before && (is_healthy || step == REMEDY_START_OVER))
            return step;
        if (step != before)
            admin->wait_count = 0;
        take_step(admin, advice);
        before = step;
        sim_pass(sim, draw_scale(sim, 1 * MS, 200 * MS));
    }
    broken(sim, "remedy", "the cluster is not healthy after %d steps without faults; status still says: %s",
           CALM_STEP_COUNT_MAX, step_names[before]);
    return before;
}

bool admin_recover(struct sim *sim)
{
    struct person admin = {.sim = sim, .prefers_older = random_below(&sim->random, 2)};
    sim_pass(sim, draw_scale(sim, 1 * MS, sim_has_map(sim) ? 20 * SECOND : 3 * SECOND));
    const enum remedy_step step = follow_status(&admin, draw_between(sim, 0, STORMY_STEP_COUNT_MAX));
    view_drop(&admin.status.view);
    if (step == REMEDY_START_OVER)
        check_start_over(sim);
    if (step == REMEDY_NONE)
        commands_check_health(sim);
    return step == REMEDY_NONE && !sim->is_broken;
}

bool admin_complete_rescue(struct sim *sim)
{
    struct person admin = {.sim = sim};
    const struct shards *shards = &admin.status.view.shards;
    const struct advice *advice = run_status(&admin);
    bool is_pending = false;
    for (unsigned i = 0; advice && advice->continues_rescue && i < shards->count; i++)
        is_pending |= shard_has_unfinished_rescue(&shards->at[i], NULL);
    const bool is_complete = is_pending && follow_status(&admin, 0) == REMEDY_NONE;
    view_drop(&admin.status.view);
    return is_complete;
}

/* Whether a host has recorded the incarnation of this member of genesis. A copy may be older than that. */
static bool has_recorded(const struct sim *sim, uint32_t host_index, int member_index)
{
    const struct sim_host *host = &sim->hosts[host_index];
    uint64_t incarnations[MEMBER_COUNT_MAX];
    struct store_txn *txn = host_begin(host, STORE_READ);
    CHECK(store_incarnations_get(txn, shadow_of(sim, host_index, 0)->slot, incarnations) == AREG_OK);
    store_abort(txn);
    return incarnations[member_index] != 0;
}

/* Whether the host will greet a survivor: a member that its disk lists beside it, and that has been one since. */
static bool meets_survivor(const struct sim *sim, uint32_t host_index)
{
    for (uint32_t number = 0; number < sim->config_count; number++) {
        const struct sim_config *config = sim->configs[number];
        if (!shadow_of(sim, host_index, number)->slot || shadow_of(sim, host_index, number)->link == LINK_FINALIZED ||
            config->config.index + 2 != sim->disaster.forced_count ||
            sim->sequence->numbers[config->config.index] != number)
            continue;
        if (sequence_has_forgotten(sim, number, (unsigned)sequence_member(config, host_index)))
            continue;
        for (unsigned i = 0; i < config->config.member_count; i++)
            if (find_reachable(sim) >> config->hosts[i] & 1 && !sequence_has_forgotten(sim, number, i) &&
                (number > 0 || has_recorded(sim, config->hosts[i], sequence_member(config, host_index))))
                return true;
    }
    return false;
}

void admin_bring_back(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->host_count && !sim->is_broken; i++) {
        const bool is_fenced = heartbeats_is_fenced(sim, i); /* Then it is no member, since the cluster is healthy. */
        if (!is_fenced && (!(disaster_absent(sim) >> i & 1) || sim->hosts[i].is_lost))
            continue;
        if (sim->losses.lapse != LAPSE_ALL)
            disaster_return(sim, i);
        else if (!is_fenced && losses_is_abandoned(sim, i) && meets_survivor(sim, i))
            losses_check_return(sim, i);
        else
            disaster_switch_off(sim, i);
    }
}
