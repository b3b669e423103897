#include "sim/subjects/allow_lists.h"

#include "sim/inside.h"

#include <string.h>

/* Admins are numbered by their removal. This one stays. */
enum { CHIEF = REMOVAL_COUNT_MAX };
enum { VERSION_REMOVED = 1, VERSION_BACK };

/* Of random requests, so that a long run does not consist of them. */
enum { ACT_COUNT_MAX = 1000 };

/* Several searches and reconnections, at half clock speed. */
#define AGREE_NS (60 * SECOND)

static struct allow_record admin_record(unsigned number, uint64_t version)
{
    return (struct allow_record){.key = {{ROLE_ADMIN, (uint8_t)number}},
                                 .name = "admin",
                                 .grant.role = ROLE_ADMIN,
                                 .is_removed = version == VERSION_REMOVED,
                                 .version = version};
}

static uint64_t version_in(const struct allow_list *list, unsigned number)
{
    const struct allow_record admin = admin_record(number, 0);
    return allow_find(list, &admin.key)->version;
}

struct proof allow_lists_proof(const struct sim *sim, uint32_t host_index)
{
    if (!sim->allow_lists.file)
        return (struct proof){0};
    return (struct proof){sim->hosts[host_index].id, ROLE_HOST, {{ROLE_HOST, (uint8_t)host_index}}};
}

/* In bursts to a bare majority of the hosts, so that a removal is often done before the heartbeat has spread it. */
static void act_later(struct sim *sim)
{
    const bool ends_burst = random_below(&sim->random, 16) == 0;
    const uint64_t pause_ns = draw_scale(sim, 100 * US, ends_burst ? SECOND : 5 * MS);
    sim->allow_lists.first_host += ends_burst;
    if (!sim->options.has_no_links && ++sim->allow_lists.act_count < ACT_COUNT_MAX)
        sim_push(sim, sim->now_ns + pause_ns, (struct event){.kind = EVENT_ADMIN});
}

void allow_lists_init(struct sim *sim)
{
    if (sim->options.roles != SIM_ROLES_ON || !(sim->options.faults >> FAULT_RESTORE & 1U))
        return;
    struct allow_record records[CHIEF + 1];
    for (unsigned i = 0; i <= CHIEF; i++)
        records[i] = admin_record(i, 0);
    CHECK(allow_create(&sim->allow_lists.file, records, CHIEF + 1, (struct allow_closing){.is_closed = true}) ==
          AREG_OK);
    sim->old_permyriad = 0; /* A release without links has no keys. */
    act_later(sim);
}

static struct allow_sync *sync_of(const struct sim *sim, uint32_t host_index)
{
    const struct heartbeat *heartbeat = sim->hosts[host_index].heartbeat.engine;
    return heartbeat ? heartbeat->allow : NULL;
}

/* The last finalized configuration of a shard; NULL: it has none, or its pool is dropped. */
static struct sim_config *base_at(const struct sim *sim, uint32_t position)
{
    const struct sequence *sequence = sequence_at(sim, position);
    return sequence->count > 0 && !sequence->is_dropped ? sim->configs[sequence_base(sequence)] : NULL;
}

static uint32_t count_finalized(const struct sim *sim)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < sim->sequences.count; i++)
        count += sequence_at(sim, i)->base + (sequence_at(sim, i)->count > 0);
    return count;
}

static uint64_t sum_incarnations(const struct sim *sim)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < sim->host_count; i++)
        sum += sim->hosts[i].incarnation;
    return sum;
}

/* Whether every majority that the host may hear has a member with this removal. */
static bool binds(const struct sim *sim, unsigned number, uint32_t host_index)
{
    const struct shard_table *groups = &sync_of(sim, host_index)->contacts->final;
    bool is_member = false;
    for (uint32_t i = 0; i < groups->count; i++) {
        const struct contact_group *group = groups->entries[i].slot;
        if (group->has_self && !(sim->configs[sequence_find(sim, group->id)]->removals >> number & 1))
            return false;
        is_member |= group->has_self;
    }
    return is_member && sim->allow_lists.removals[number].incarnations == sum_incarnations(sim);
}

/* ---------------------------------------------------------------- admins */

/* Returns the version of the record that the reply shows. */
static uint64_t push(struct sim *sim, uint32_t host_index, unsigned author, struct allow_record change)
{
    static struct reply reply;
    const struct sim_host *host = &sim->hosts[host_index];
    const struct allow_record from = admin_record(author, 0);
    struct allow_list *changes;
    struct allow_list *shown;
    struct allow_list *stored;
    struct store_txn *txn;
    CHECK(allow_create(&changes, &change, 1, (struct allow_closing){0}) == AREG_OK);
    const struct request request = {.kind = MESSAGE_ALLOW, .payload = changes->encoded};
    allow_sync_answer(sync_of(sim, host_index), clock_local(&host->clock, sim->now_ns), &from.key, &request, &reply);
    CHECK(allow_decode(&shown, reply.payload) == AREG_OK);
    CHECK(store_begin(host->store, STORE_READ, &txn) == AREG_OK);
    CHECK(allow_sync_load(&stored, txn) == AREG_OK);
    if (!allow_covers(stored, shown))
        broken(sim, "A1", "host %s shows an allow-list that is not on its disk", host->id.text);
    const struct allow_record *record = allow_find(shown, &change.key);
    const uint64_t version = record ? record->version : 0;
    store_abort(txn);
    slice_unref(&reply.payload);
    allow_unref(changes);
    allow_unref(shown);
    allow_unref(stored);
    heartbeats_take_turn(sim, host_index);
    return version;
}

/* A removal is done when a majority of each shard's finalized configuration shows it. */
static bool is_done(const struct sim *sim, const struct removal *removal)
{
    for (uint32_t i = 0; i < sim->sequences.count; i++) {
        const struct sim_config *config = base_at(sim, i);
        unsigned count = 0;
        for (unsigned j = 0; config && j < config->config.member_count; j++)
            count += host_set_has(&removal->stored, config->hosts[j]);
        if (config && count < quorum_majority(config->config.member_count))
            return false;
    }
    return true;
}

void allow_lists_remove(struct sim *sim, uint32_t host_index)
{
    struct sim_allow_lists *lists = &sim->allow_lists;
    if (lists->done_count == REMOVAL_COUNT_MAX)
        return;
    struct removal *removal = &lists->removals[lists->done_count];
    if (!removal->is_stored)
        removal->incarnations = sum_incarnations(sim);
    if (push(sim, host_index, CHIEF, admin_record(lists->done_count, VERSION_REMOVED)) == VERSION_REMOVED) {
        host_set_add(&removal->stored, host_index);
        removal->is_stored = true;
    }
    if (!is_done(sim, removal))
        return;
    removal->finalized_count = count_finalized(sim);
    for (uint32_t i = 0; i < sim->sequences.count; i++)
        if (base_at(sim, i))
            base_at(sim, i)->removals |= UINT32_C(1) << lists->done_count;
    for (uint32_t i = 0; i < sim->host_count; i++)
        removal->done_local_ns[i] = clock_local(&sim->hosts[i].clock, sim->now_ns);
    lists->done_count++;
}

void allow_lists_come_back(struct sim *sim, uint32_t host_index)
{
    const unsigned number = sim->allow_lists.done_count - 1;
    if (sim->allow_lists.done_count > 0 && binds(sim, number, host_index))
        push(sim, host_index, number, admin_record(number, VERSION_BACK));
}

void allow_lists_act(struct sim *sim)
{
    const bool comes_back = random_below(&sim->random, 4) == 0;
    const uint64_t drawn = random_below(&sim->random, comes_back ? sim->host_count : quorum_majority(sim->host_count));
    const uint32_t host_index = (uint32_t)((sim->allow_lists.first_host + drawn) % sim->host_count);
    if (sim->nemesis.is_over)
        return;
    act_later(sim);
    if (!sync_of(sim, host_index) || sim->hosts[host_index].paused_until_ns > sim->now_ns)
        return;
    if (comes_back)
        allow_lists_come_back(sim, host_index);
    else
        allow_lists_remove(sim, host_index);
}

/* ---------------------------------------------------------------- checks */

void allow_lists_watch(struct sim *sim, uint32_t host_index)
{
    const struct allow_sync *sync = sync_of(sim, host_index);
    const char *name = sim->hosts[host_index].id.text;
    for (unsigned i = 0; sync && i < sim->allow_lists.done_count; i++) {
        const struct removal *removal = &sim->allow_lists.removals[i];
        if (!binds(sim, i, host_index))
            continue;
        const uint64_t version = version_in(sync->list, i);
        if (version == 0 && sync->compared_ns > removal->done_local_ns[host_index])
            broken(sim, "A2", "host %s takes its allow-list for recent, but it lacks a removal that was done", name);
        if (version == VERSION_BACK && removal->finalized_count == count_finalized(sim))
            broken(sim, "A3", "a removed admin has put its own key back into the allow-list of %s", name);
    }
}

/* A running member of shard 0 whose list is unconfirmed or not that of the first; else NULL. */
static const struct sim_host *find_dissenter(const struct sim *sim)
{
    const uint32_t base = sequence_base(sim->sequence);
    const struct allow_list *first = NULL;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const struct sim_host *host = &sim->hosts[i];
        const struct allow_sync *sync = sync_of(sim, i);
        if (!sync || !shadow_of(sim, i, base)->slot)
            continue;
        first = first ? first : sync->list;
        if (!sync->is_confirmed || memcmp(first->digest, sync->stored->digest, DIGEST_BYTES) != 0)
            return host;
    }
    return NULL;
}

void allow_lists_await(struct sim *sim)
{
    const uint64_t until_ns = sim->now_ns + AGREE_NS;
    while (!sim->is_broken && find_dissenter(sim) && sim_step(sim, until_ns))
        ;
    const struct sim_host *host = find_dissenter(sim);
    if (host)
        broken(sim, "liveness",
               "the allow-list of %s is unconfirmed, or differs from the others', after %llu s without faults",
               host->id.text, (unsigned long long)(AGREE_NS / SECOND));
}
