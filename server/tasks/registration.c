/*
 * The task that registers the host's incarnation with the other members of each configuration that does not name it. If
 * the host loses its disk later, the others notice that it is a new incarnation (docs/internals/protocol.md, "Who may
 * answer"). All members of a pool may lose their disks, so the task also asks the hosts outside the pool.
 */
#include "server/replica/registration.h"
#include "core/base/check.h"
#include "server/tasks/config_poll.h"
#include "server/tasks/places.h"

#include <stdlib.h>
#include <string.h>

/* So many hosts outside a pool are asked for their copies of the map. They may be down, or not started yet. */
enum { VISIT_COUNT_MAX = 8 };
#define VISIT_NS UINT64_C(1000000000)

/*
 *   DUE <--> ASKING --> ACCEPTED <--> NOTED       back to ACCEPTED: the store does not show the note
 *              `------> GIVEN_UP                  others recorded another incarnation, or the configuration is retired
 */
enum job_state { JOB_DUE, JOB_ASKING, JOB_ACCEPTED, JOB_NOTED, JOB_GIVEN_UP };

struct job {
    struct job *next;
    struct config_entry config; /* its descriptor is counted */
    enum job_state state;
    uint64_t id;       /* ASKING: of the operation */
    uint64_t again_ns; /* DUE: not before this time */
};

struct registrations {
    struct task task;
    struct job *first;               /* ascending by slot */
    struct place_list asking;        /* the rest of the engine's room is for other tasks */
    struct config_snapshot *configs; /* counted */
    bool has_visited;
    unsigned visit_count; /* that run */
    struct map *copy;     /* the newest that a visit has brought, counted; NULL: none */

    /* The host had another data directory. */
    bool is_refused;
    uint64_t refusal_ns; /* when to note that; UINT64_MAX: after the next load, if the store does not show it */
    bool has_told;
};

/* ---------------------------------------------------------------- following the store */

static void drop_job(struct job **place)
{
    struct job *job = *place;
    *place = job->next;
    slice_unref(&job->config.descriptor);
    free(job);
}

static void fini(struct task *task)
{
    struct registrations *all = (struct registrations *)task;
    while (all->first)
        drop_job(&all->first);
    config_snapshot_unref(all->configs);
    map_unref(all->copy);
}

/* Drop the jobs below a slot, whose configurations are deleted, unless they still ask. Returns the place after them. */
static struct job **skip_deleted(struct job **place, uint32_t slot)
{
    while (*place && (*place)->config.slot < slot) {
        if ((*place)->state == JOB_ASKING)
            place = &(*place)->next;
        else
            drop_job(place);
    }
    return place;
}

static enum areg_error follow_jobs(struct registrations *all)
{
    struct job **place = &all->first;
    for (uint32_t i = 0; i < all->configs->joined_count; i++) {
        const struct config_entry *config = &all->configs->joined[i];
        place = skip_deleted(place, config->slot);
        struct job *job = *place && (*place)->config.slot == config->slot ? *place : NULL;
        const bool is_needed = config->must_register && config->next != LINK_FINALIZED;
        if (!job && is_needed) {
            job = malloc(sizeof *job);
            if (!job)
                return AREG_ENOMEM;
            *job = (struct job){.next = *place, .config = *config};
            slice_ref(config->descriptor);
            *place = job;
        }
        if (job && !is_needed && job->state != JOB_ASKING) {
            drop_job(place);
        } else if (job) {
            job->state = job->state == JOB_NOTED ? JOB_ACCEPTED : job->state;
            place = &job->next;
        }
    }
    skip_deleted(place, UINT32_MAX);
    return AREG_OK;
}

/* 0: the map names none. */
static uint64_t mapped_incarnation(const struct registrations *all, const struct map *map)
{
    const int own = map_host_index(map, &all->task.host->self.host);
    return own >= 0 ? map->hosts[own].incarnation : 0;
}

static bool is_other(const struct registrations *all, uint64_t incarnation)
{
    return incarnation != 0 && incarnation != all->task.host->self.incarnation;
}

static bool finals_name_other(const struct registrations *all)
{
    for (uint32_t i = 0; i < all->configs->final_count; i++)
        if (is_other(all, all->configs->final[i].named_incarnation))
            return true;
    return false;
}

/*
 * Another incarnation may also be a later one, and this directory the only one with the data of a pool. So it counts
 * only while the directory registers, or in the first map that names the host: a late witness.
 */
static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    (void)txn;
    struct registrations *all = (struct registrations *)task;
    const bool was_unmapped = all->configs && mapped_incarnation(all, all->configs->map) == 0;
    config_snapshot_unref(all->configs);
    all->configs = config_snapshot_ref(input->configs);
    const enum areg_error error = follow_jobs(all);
    all->is_refused |= all->configs->is_refused || (all->first && finals_name_other(all)) ||
                       ((all->first || was_unmapped) && is_other(all, mapped_incarnation(all, all->configs->map)));
    all->refusal_ns = all->refusal_ns == UINT64_MAX ? 0 : all->refusal_ns;
    return error;
}

/* ---------------------------------------------------------------- asking */

static void ask(struct registrations *all, struct job *job, struct client *client, uint64_t now_ns)
{
    const struct client_op op = {.kind = CLIENT_REGISTER,
                                 .shard = job->config.shard,
                                 .deadline_ns = UINT64_MAX,
                                 .context = &all->task,
                                 .move = {.source = job->config.descriptor, .registration = all->task.host->self}};
    job->again_ns = now_ns + TASK_RETRY_NS;
    if (client_submit(client, now_ns, &op, &job->id) != AREG_OK)
        return;
    job->state = JOB_ASKING;
    place_list_take(&all->asking, op.shard);
}

static const struct pool *pool_of(const struct cluster *cluster, const struct job *job)
{
    return cluster_pool_of_shard(cluster, job->config.shard);
}

static struct host_set members_of(const struct pool *pool)
{
    struct host_set members = {0};
    for (unsigned i = 0; i < pool->code.n; i++)
        host_set_add(&members, pool->member_hosts[i]);
    return members;
}

/* The hosts that some pool of a job lacks. Returns their number. */
static unsigned list_outsiders(const struct registrations *all, const struct cluster *cluster,
                               uint8_t outsiders[HOST_COUNT_MAX])
{
    struct host_set outside = {0};
    unsigned count = 0;
    for (const struct job *job = all->first; job; job = job->next) {
        const struct host_set members = members_of(pool_of(cluster, job));
        for (unsigned i = 0; i < cluster->host_count; i++) {
            if (host_set_has(&members, i) || host_set_has(&outside, i))
                continue;
            host_set_add(&outside, i);
            outsiders[count++] = (uint8_t)i;
        }
    }
    return count;
}

/* False: the engine has no room. */
static bool visit_outsiders(struct registrations *all, struct client *client, uint64_t now_ns)
{
    const struct cluster *cluster = client_cluster(client);
    uint8_t outsiders[HOST_COUNT_MAX];
    const unsigned outsider_count = list_outsiders(all, cluster, outsiders);
    const unsigned count = (unsigned)u64_min(outsider_count, VISIT_COUNT_MAX);
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_host *outsider = &cluster->hosts[outsiders[i * outsider_count / count]];
        struct member host = {.id = outsider->id};
        memcpy(host.address, outsider->address, sizeof host.address);
        const struct client_op op = {.kind = CLIENT_VISIT,
                                     .deadline_ns = now_ns + VISIT_NS,
                                     .context = &all->task,
                                     .visit = {.host = &host, .map = client_map(client)}};
        uint64_t id;
        if (client_submit(client, now_ns, &op, &id) != AREG_OK)
            return false;
        all->visit_count++;
    }
    return true;
}

static void ask_due(struct registrations *all, struct client *client, uint64_t now_ns)
{
    if (!all->has_visited && all->visit_count == 0 && client_cluster(client))
        all->has_visited = visit_outsiders(all, client, now_ns);
    if (!all->has_visited)
        task_wake_at(&all->task, now_ns + TASK_RETRY_NS);
    struct places refused = {0};
    for (struct job *job = all->first; job; job = job->next) {
        if (job->state == JOB_DUE && job->config.member_count == 1)
            job->state = JOB_ACCEPTED;
        if (job->state != JOB_DUE || places_are_for_pool_of(&refused, job->config.shard))
            continue;
        const struct places wanted = places_for(all->configs->map, job->config.shard);
        if (!place_list_allows(&all->asking, wanted, PLACES_SHARED_COUNT_MAX)) {
            refused = wanted;
            continue;
        }
        if (job->again_ns <= now_ns)
            ask(all, job, client, now_ns);
        if (job->state == JOB_DUE)
            task_wake_at(&all->task, job->again_ns);
    }
}

/* ---------------------------------------------------------------- noting the results */

/* The engine's map may be later than the stored one. A host that has left it is a member of nothing (P3). */
static bool map_allows(const struct registrations *all, const struct map *map)
{
    return map->serial == 0 ||
           (map_host_index(map, &all->task.host->self.host) >= 0 && !is_other(all, mapped_incarnation(all, map)));
}

/* The members of all pools that have not accepted the host. */
static struct host_set awaited_hosts(const struct registrations *all, const struct cluster *cluster)
{
    struct host_set awaited = {0};
    for (const struct job *job = all->first; job; job = job->next) {
        const struct pool *pool = job->state == JOB_ACCEPTED || job->state == JOB_NOTED ? NULL : pool_of(cluster, job);
        for (unsigned i = 0; pool && i < pool->code.n; i++)
            host_set_add(&awaited, pool->member_hosts[i]);
    }
    return awaited;
}

static bool has_all(const struct pool *pool, const struct host_set *hosts)
{
    const struct host_set members = members_of(pool);
    for (size_t i = 0; i < sizeof members.words / sizeof members.words[0]; i++)
        if (hosts->words[i] & ~members.words[i])
            return false;
    return true;
}

/* A pool waits for the registration in every pool that has further hosts: only they may remember a lost directory. */
static void note_accepted(struct registrations *all, const struct client *client, uint64_t now_ns)
{
    const struct cluster *cluster = client_cluster(client);
    if (!all->has_visited || all->visit_count > 0 || !map_allows(all, client_map(client)))
        return;
    const struct host_set awaited = awaited_hosts(all, cluster);
    for (struct job *job = all->first; job; job = job->next) {
        if (job->state != JOB_ACCEPTED || !has_all(pool_of(cluster, job), &awaited))
            continue;
        const struct request note = registration_acceptance(&job->config);
        if (task_note(&all->task, &note))
            job->state = JOB_NOTED;
        else
            task_wake_at(&all->task, now_ns + TASK_RETRY_NS);
    }
}

/* The first configuration of the cluster file that the host has not retired; NULL: none. */
static const struct config_entry *first_unnamed(const struct config_snapshot *configs)
{
    for (const struct config_entry *entry = configs->joined; entry < configs->joined + configs->joined_count; entry++)
        if (entry->named_incarnation == 0 && entry->next != LINK_FINALIZED)
            return entry;
    return NULL;
}

static void note_refused(struct registrations *all, uint64_t now_ns)
{
    const struct config_entry *config = now_ns >= all->refusal_ns ? first_unnamed(all->configs) : NULL;
    if (config) {
        const struct request note = registration_refusal(config);
        const struct task_effect lost = {.kind = TASK_EFFECT_DATA_LOST, .lost = {config->shard, config->id}};
        all->has_told = all->has_told || task_emit(&all->task, &lost);
        const bool is_done = all->has_told && (all->configs->is_refused || task_note(&all->task, &note));
        all->refusal_ns = is_done ? UINT64_MAX : now_ns + TASK_RETRY_NS;
    } else if (now_ns >= all->refusal_ns) {
        all->refusal_ns = UINT64_MAX;
    }
    task_wake_at(&all->task, all->refusal_ns);
}

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct registrations *all = (struct registrations *)task;
    if (all->copy) {
        client_adopt_map(client, now_ns, all->copy);
        map_unref(all->copy);
        all->copy = NULL;
    }
    if (all->is_refused) {
        note_refused(all, now_ns);
    } else if (all->first) {
        ask_due(all, client, now_ns);
        note_accepted(all, client, now_ns);
    }
}

/* ---------------------------------------------------------------- outcomes */

static void take_visit(struct registrations *all, const struct client_done *done)
{
    struct map *copy = NULL;
    all->visit_count--;
    if (done->page.bytes == 0 || done->fence > FENCE_WAITING || map_decode(done->page, &copy) != AREG_OK)
        return;
    const bool is_newer = !all->copy || copy->serial > all->copy->serial;
    map_unref(is_newer ? all->copy : copy);
    all->copy = is_newer ? copy : all->copy;
}

static void take_outcome(struct task *task, uint64_t now_ns, const struct client_done *done)
{
    struct registrations *all = (struct registrations *)task;
    if (done->kind == CLIENT_VISIT) {
        take_visit(all, done);
        return;
    }
    struct job *job = all->first;
    while (job->state != JOB_ASKING || job->id != done->id)
        job = job->next;
    place_list_give(&all->asking, job->config.shard);
    config_poll_hear(task, done);
    /* If the others have refused this host's key instead of its incarnation, the key may be listed later. */
    const bool is_refused = done->error == AREG_EACCES && done->denial == DENIAL_NONE;
    all->is_refused |= is_refused;
    job->state = done->error == AREG_OK                     ? JOB_ACCEPTED
                 : is_refused || done->error == AREG_ESTALE ? JOB_GIVEN_UP
                                                            : JOB_DUE;
    job->again_ns = now_ns + TASK_RETRY_NS;
}

static void check(const struct task *task)
{
    const struct registrations *all = (const struct registrations *)task;
    unsigned asking_count = 0;
    for (const struct job *job = all->first; job; job = job->next) {
        CHECK(!job->next || job->config.slot < job->next->config.slot);
        /* Only the hosts outside a pool may remember a lost directory. */
        CHECK(job->state != JOB_NOTED || (all->has_visited && all->visit_count == 0));
        asking_count += job->state == JOB_ASKING;
    }
    CHECK(asking_count == all->asking.count);
    CHECK(all->visit_count <= VISIT_COUNT_MAX);
}

const struct task_type registration_task = {
    .name = "registration",
    .state_bytes = sizeof(struct registrations),
    .fini = fini,
    .load = load,
    .step = step,
    .done = take_outcome,
    .check = check,
};
