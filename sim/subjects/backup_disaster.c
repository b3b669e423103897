/*
 * A disaster between the exports and the imports of a run with backups (docs/internals/simulator.md, "Backups in a
 * disaster").
 *
 *     exports   [copies of the disks]   export   strike   the admin follows `status`   imports
 *                                                       |                            |         |
 *                                              note what is whole       B5, B6: it is there    B2 to B4
 *
 * Other faults begin only just before the strike: exports under faults take long, and the runs without a disaster
 * have them. The application is stopped from the strike until the end, as the manual demands.
 */
#include "core/register/key.h"
#include "sim/disaster/admin.h"
#include "sim/disaster/commands.h"
#include "sim/disaster/untracked.h"
#include "sim/inside.h"
#include "sim/subjects/backups.h"

/* In this time, hosts scrub and sweep an object pool of a few pieces. */
#define SWEEP_NS (5 * SECOND)
enum { READ_TIMEOUT_MS = 5000 };

struct recovery {
    struct disaster_subject subject; /* first */
    struct operator_state *state;
    struct site *site;
    struct untracked_list remains; /* right after the strike */
    bool has_replaced;             /* the admin has imported or deleted registers during the recovery */
};

static struct site_pool *pool_of(struct site *site, const struct untracked *target)
{
    for (struct site_pool *pool = site->pools + 1; pool < site->pools + site->pool_count; pool++)
        if (target->shard - pool->pool.shard_first < pool->pool.shard_count)
            return pool;
    return site->pools;
}

/* One operation on a register as it is stored, by the application's process. */
static enum areg_error run_access(struct site *site, enum client_op_kind kind, const struct untracked *target)
{
    struct sim_backup command = sim_backup_of(&site->application);
    struct access access = {0};
    command.backup.pool = pool_of(site, target)->pool;
    command.backup.timeout_ms = READ_TIMEOUT_MS;
    const bool has_run = backup_cluster(&command.backup) &&
                         access_run(&command.backup, &access, (struct client_op){.kind = kind, .key = target->key});
    const enum areg_error error = has_run ? access.error : command.backup.error;
    access_clear(&access);
    backup_fini(&command.backup);
    return error;
}

/* ---------------------------------------------------------------- before the strike */

static void work(struct disaster_subject *subject)
{
    struct site *site = ((struct recovery *)subject)->site;
    site->load = SITE_LOAD_ALL;
    site_work(site, (uint32_t)draw_between(site->sim, 0, 3));
}

/* After a restore, this export is ahead of the cluster. */
static void prepare(struct disaster_subject *subject)
{
    struct recovery *recovery = (struct recovery *)subject;
    struct site *site = recovery->site;
    site->load = SITE_LOAD_ALL;
    operator_export(recovery->state);
    operator_work_on(recovery->state);
    site->load = SITE_LOAD_ALL;
    site_end_rest(site);
    site_abandon_work(site);
}

/* ---------------------------------------------------------------- lost registers */

/* A read waits for members that are gone. Returns whether any register was lost. */
static bool delete_lost(struct site *site)
{
    struct sim *sim = site->sim;
    struct untracked_list list = untracked_find(sim);
    bool has_found = false;
    for (const struct untracked *target = list.at; target < list.at + list.count && !sim->is_broken; target++) {
        const enum areg_error error = target->is_whole ? AREG_OK : run_access(site, CLIENT_GET, target);
        if (error != AREG_ECORRUPT && !(error == AREG_EUNAVAIL && sim->nemesis.is_over))
            continue;
        char text[KEY_TEXT_BYTES];
        trace_note(sim, "the admin deletes %s", key_print(target->key, text));
        (void)run_access(site, CLIENT_DEL, target);
        has_found = true;
    }
    untracked_fini(&list);
    return has_found;
}

/* The manual offers both: take them from the backup, or delete them. */
static void replace_lost(struct disaster_subject *subject)
{
    struct recovery *recovery = (struct recovery *)subject;
    struct site *site = recovery->site;
    recovery->has_replaced = true;
    site_start(site);
    if (random_below(&site->sim->random, 2))
        operator_try_to_fill(recovery->state);
    (void)delete_lost(site);
    site_stop(site);
}

/* ---------------------------------------------------------------- what must survive */

/* Whether the register is a piece of the object that this name shows. */
static bool is_piece_of(const struct untracked *piece, const struct untracked *name)
{
    struct object_place place;
    return piece->key.at[0] != OBJECT_KEY_NAME && object_key_parse(piece->key, &place) && place.level == OBJECT_PIECE &&
           name->summary.is_visible && object_id_equal(place.id, name->summary.id);
}

static bool has_whole_pieces(const struct untracked_list *remains, const struct untracked *name)
{
    uint64_t bytes = 0;
    for (const struct untracked *piece = remains->at; piece < remains->at + remains->count; piece++)
        bytes += is_piece_of(piece, name) && piece->is_whole ? piece->value_bytes : 0;
    return !name->summary.has_pieces || bytes == name->summary.bytes;
}

/* B5, after site_take_stock(). */
static void check_whole_key(struct recovery *recovery, const struct untracked *target)
{
    struct site *site = recovery->site;
    const struct site_pool *pool = pool_of(site, target);
    const bool is_object = pool->pool.kind == POOL_OBJECTS;
    const int index = site_key_index(shown_key(target->key, is_object));
    if (index < 0 || !target->is_whole ||
        (is_object && (target->key.at[0] != OBJECT_KEY_NAME || !has_whole_pieces(&recovery->remains, target))))
        return;
    const struct site_key *key = &pool->keys[index];
    const uint32_t value = is_object ? (uint32_t)target->summary.bytes : target->value_bytes;
    if (key->found == value ? key->is_broken : !site_may_have(key, key->found, site->sim->now_ns))
        broken(site->sim, "B5", "key %d in pool \"%s\" had value %u (0: none) on all survivors, and now has %s%u",
               index, pool->pool.name, value, key->is_broken ? "a part of " : "", key->found);
    site->sim->report->disasters.values_kept++;
}

/* B6. Its name may have gone back or be lost, so that the piece looks like garbage. */
static void check_pieces(struct recovery *recovery, const struct untracked *name)
{
    const struct untracked_list *remains = &recovery->remains;
    char text[KEY_TEXT_BYTES];
    for (const struct untracked *piece = remains->at; piece < remains->at + remains->count; piece++)
        if (is_piece_of(piece, name) && piece->is_whole && !piece->is_deleted &&
            run_access(recovery->site, CLIENT_GET, piece) != AREG_OK)
            broken(recovery->site->sim, "B6", "%s has survived the disaster, but not the recovery",
                   key_print(piece->key, text));
}

static void check_survivors(struct recovery *recovery)
{
    const struct untracked_list *remains = &recovery->remains;
    struct site *site = recovery->site;
    if (sim_has_map(site->sim)) {
        site_stop(site);
        commands_scrub(site->sim);
        sim_pass(site->sim, SWEEP_NS);
        site_start(site);
    }
    for (size_t i = 0; i < remains->count && !recovery->has_replaced; i++)
        check_pieces(recovery, &remains->at[i]);
    recovery->has_replaced |= delete_lost(site); /* `status` may not have shown all yet. */
    site->is_harmed = site->sim->losses.lapse != LAPSE_NONE || recovery->has_replaced;
    site_take_stock(site);
    for (size_t i = 0; i < remains->count; i++)
        check_whole_key(recovery, &remains->at[i]);
    site_accept_stock(site);
}

/* ---------------------------------------------------------------- the disaster */

static void strike(struct sim *sim)
{
    if (sim_has_map(sim))
        map_disaster_strike(sim);
    else
        disaster_strike(sim);
    if (!sim->is_broken && (sim->report->disasters.with_damage || (sim_has_map(sim) && random_below(&sim->random, 2))))
        untracked_damage(sim);
}

/* With a map, the faults end first, and a disaster spares the hosts of tracked registers that were never written. */
static void settle(struct site *site)
{
    struct sim *sim = site->sim;
    site_heal(site);
    for (uint32_t i = 0; i < sim->key_count && !sim->is_broken; i++) {
        pools_turn_to(sim, 0, i);
        (void)sim_do(sim, 0, CLIENT_PUT, i);
    }
    pools_turn_to(sim, 0, 0);
}

bool backup_disaster_run(struct operator_state *state, struct site *site)
{
    struct sim *sim = site->sim;
    struct recovery recovery = {.subject = {work, prepare, replace_lost}, .state = state, .site = site};
    if (sim_has_map(sim))
        settle(site);
    sim->disaster.subject = &recovery.subject;
    if (!sim->is_broken)
        strike(sim);
    site->is_harmed = true;
    if (!sim->losses.set_back && !sim->is_broken) /* Otherwise some hosts will be fenced, and do not count. */
        recovery.remains = untracked_find(sim);
    const bool is_healthy = !sim->is_broken && admin_recover(sim);
    if (is_healthy && sim_has_map(sim))
        editors_settle(sim);
    else if (is_healthy)
        admin_bring_back(sim);
    sim->disaster.subject = NULL;
    site_start(site);
    if (is_healthy)
        check_survivors(&recovery);
    sim->report->disasters.without_lapse = is_healthy && sim->losses.lapse == LAPSE_NONE;
    untracked_fini(&recovery.remains);
    return is_healthy;
}
