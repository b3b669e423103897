/*
 * The checks of the fence (docs/internals/simulator.md, "What is checked"). Together they are the steps of its proof:
 * enough members store a host's numbers in time, a starting host waits for enough of them, and what they know fences
 * a copy.
 */
#include "server/replica/numbers.h"
#include "sim/inside.h"

/* Faults under which a number may take any time to reach another disk. */
#define FAULTS_SLOW                                                                                                    \
    (1u << FAULT_LOSS | 1u << FAULT_CORRUPT | 1u << FAULT_PARTITION | 1u << FAULT_CLOG | 1u << FAULT_PAUSE |           \
     1u << FAULT_CLOCK | 1u << FAULT_DISK | 1u << FAULT_FULL)

uint32_t numbers_calm_faults(uint32_t faults)
{
    return faults & ~FAULTS_SLOW;
}

/* ---------------------------------------------------------------- the disks */

uint64_t numbers_own_count(struct store_txn *txn)
{
    struct past past;
    CHECK(past_load(&past, txn) == AREG_OK);
    return past.last.count;
}

/* What one host's real disk has of another's. */
static struct heard stored_of(struct sim *sim, uint32_t host_index, uint32_t of_index)
{
    static struct hearsay hearsay;
    const struct registration of = {sim->hosts[of_index].id, sim->hosts[of_index].incarnation};
    struct store_txn *txn = host_begin(&sim->hosts[host_index], STORE_READ);
    CHECK(hearsay_load(&hearsay, txn) == AREG_OK);
    store_abort(txn);
    const struct heard *heard = hearsay_find(&hearsay, &of);
    return heard ? *heard : (struct heard){0};
}

/* ---------------------------------------------------------------- judging */

static bool is_lacking(const struct sim_heartbeat *state, struct commit_number number)
{
    return number.count > state->copy_count && number.run < state->copy_life;
}

bool numbers_expose(struct sim *sim, uint32_t from_index, uint32_t to_index)
{
    const struct sim_heartbeat *from = &sim->hosts[from_index].heartbeat;
    const struct sim_heartbeat *to = &sim->hosts[to_index].heartbeat;
    if (!to->copy_life || !from->fence || from->copy_life)
        return false;
    const struct heard heard = stored_of(sim, from_index, to_index);
    return is_lacking(to, heard.latest) || is_lacking(to, heard.replaced);
}

static bool is_unjudged(const struct sim *sim, uint32_t host_index, uint32_t number)
{
    const struct sim_config *config = sim->configs[number];
    const int member_index = config->unjudged.bits ? sequence_member(config, host_index) : -1;
    return member_index >= 0 && voters_has(config->unjudged, (unsigned)member_index);
}

static void take_unjudged(struct sim *sim, uint32_t host_index, uint32_t number)
{
    if (!is_unjudged(sim, host_index, number))
        return;
    voters_remove(&sim->configs[number]->unjudged, (unsigned)sequence_member(sim->configs[number], host_index));
    sim->hosts[host_index].heartbeat.unjudged_count--;
}

void numbers_watch_start(struct sim *sim, uint32_t host_index, struct store_txn *txn, bool is_new)
{
    struct sim_heartbeat *state = &sim->hosts[host_index].heartbeat;
    struct slice descriptor;
    struct link link;
    state->started_ns = host_now(sim, host_index);
    state->answered = (struct host_set){0};
    host_set_add(&state->answered, host_index);
    for (uint32_t number = 0; number < sim->config_count && state->unjudged_count > 0; number++)
        take_unjudged(sim, host_index, number);
    for (uint32_t slot = 1; !is_new && store_config_next(txn, &slot, &descriptor) == AREG_OK; slot++) {
        const uint32_t number = sequence_number(sim, descriptor);
        CHECK(store_link_get(txn, slot, &link) == AREG_OK);
        if (link.status == LINK_FINALIZED)
            continue;
        voters_add(&sim->configs[number]->unjudged, (unsigned)sequence_member(sim->configs[number], host_index));
        state->unjudged_count++;
    }
}

void numbers_watch_late_join(struct sim *sim, uint32_t host_index, const struct request *request)
{
    const uint32_t number = sequence_number(sim, request->descriptor);
    take_unjudged(sim, host_index, number);
    voters_add(&sim->configs[number]->unjudged, (unsigned)sequence_member(sim->configs[number], host_index));
    sim->hosts[host_index].heartbeat.unjudged_count++;
}

void numbers_note_roll_call(struct sim *sim, uint32_t host_index, const struct request *request)
{
    const uint32_t number = sequence_find(sim, request->config);
    struct sim_config *config = sim->configs[number];
    config->gone.bits |= request->roll_call.gone;
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (request->roll_call.gone >> i & 1)
            host_set_add(&sim->hosts[host_index].heartbeat.answered, config->hosts[i]);
}

static bool is_judged(const struct sim *sim, uint32_t host_index, const struct sim_config *config)
{
    const struct sim_host *host = &sim->hosts[host_index];
    struct voters answered = {0};
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (host_set_has(&host->heartbeat.answered, config->hosts[i]))
            voters_add(&answered, i);
    const bool has_waited = host_now(sim, host_index) >= host->heartbeat.started_ns + 2 * SECOND;
    return voters_count(answered) == config->config.member_count ||
           (has_waited && code_is_quorum(config->config.code, QUORUM_READ, answered));
}

/* It reads the disk: the shadow learns late that a new map has retired the configuration of a dropped pool. */
static bool has_retired(struct sim *sim, uint32_t host_index, uint32_t number)
{
    if (sim->hosts[host_index].heartbeat.copy_life)
        return false;
    uint32_t slot;
    struct link link = {.status = LINK_FINALIZED};
    struct store_txn *txn = host_begin(&sim->hosts[host_index], STORE_READ);
    if (store_config_find(txn, sim->configs[number]->config.id, &slot) == AREG_OK)
        CHECK(store_link_get(txn, slot, &link) == AREG_OK);
    store_abort(txn);
    return link.status == LINK_FINALIZED;
}

void numbers_watch_fence(struct sim *sim, uint32_t host_index)
{
    const struct sim_host *host = &sim->hosts[host_index];
    struct sim_heartbeat *state = &sim->hosts[host_index].heartbeat;
    const bool is_fenced = fence_state(state->fence) == FENCE_WENT_BACK;
    if (losses_is_abandoned(sim, host_index))
        return;
    if (is_fenced && !state->copy_life && !((sim->losses.set_back | sim->losses.named) & disaster_bit(host_index)))
        broken(sim, "fence", "host %s is fenced, although its disk has never gone back", host->id.text);
    if (!is_fenced && state->has_stored_verdict)
        broken(sim, "fence", "the old copy of %s was fenced, and no longer is", host->id.text);
    for (uint32_t number = 0; number < sim->config_count && state->unjudged_count > 0; number++) {
        const struct sim_config *config = sim->configs[number];
        const struct request vote = {
            .kind = MESSAGE_PUT_DATA, .shard = config->config.shard, .config = config->config.id};
        if (!is_unjudged(sim, host_index, number) || !fence_admits(state->fence, &vote))
            continue;
        take_unjudged(sim, host_index, number);
        if (!is_judged(sim, host_index, config) && !has_retired(sim, host_index, number))
            broken(sim, "fence", "host %s votes in c%u before enough members have answered", host->id.text,
                   config->config.index);
    }
}

/* ---------------------------------------------------------------- telling */

void numbers_watch_greeting(struct sim *sim, uint32_t host_index, struct store_txn *txn, struct slice numbers)
{
    struct report report;
    struct report_item item;
    CHECK(report_open(&report, numbers));
    while (report_next(&report, &item))
        if (host_id_equal(&item.of.host, &sim->hosts[host_index].id) && item.number.count > numbers_own_count(txn))
            broken(sim, "fence", "host %s tells the number of a commit that is not on its disk",
                   sim->hosts[host_index].id.text);
}

static bool has_ballot(struct ballot stored, struct ballot ballot)
{
    return stored.round == ballot.round && stored.proposer == ballot.proposer;
}

void numbers_watch_vote(struct sim *sim, uint32_t host_index, const struct request *request)
{
    const uint32_t number = sequence_find(sim, request->config);
    const struct sim_config *config = sim->configs[number];
    const struct config_shadow *shadow = shadow_of(sim, host_index, number);
    const bool is_committed = request->kind == MESSAGE_PREPARE ? has_ballot(shadow->promised, request->prepare.ballot)
                                                               : has_ballot(shadow->accepted, request->accept.ballot);
    struct voters knowing = {0};
    for (unsigned i = 0; i < config->config.member_count; i++) {
        const uint32_t other = config->hosts[i];
        const struct sim_host *host = &sim->hosts[other];
        const bool is_excused = host->incarnation != host_first_incarnation(other);
        if (other == host_index || is_excused ||
            (is_committed && stored_of(sim, other, host_index).latest.count >= shadow->vote_count))
            voters_add(&knowing, i);
    }
    if (!code_is_quorum(config->config.code, QUORUM_DECIDE, knowing) && sim->losses.lapse != LAPSE_ALL)
        broken(sim, "fence", "host %s answers a %s in c%u, but too few members have stored the number of this vote",
               host_name(sim, host_index), trace_message_name(request->kind), config->config.index);
}

/* How long a number may take to the other disks; 0: there is no bound. */
static uint64_t telling_ns(const struct sim *sim)
{
    const uint64_t calm_ns = SECOND + 2 * sim->weather.delay_max_ns;
    /* A scenario may hold commits. A disaster or a move may cut hosts off, and a machine's disk may hang. */
    if (sim->weather.delay == DELAY_LOGNORMAL || sim->holds || sim->options.has_disaster || sim->losses.has_struck ||
        sim->report->maps.hosts_moved > 0 || sim->options.has_machines)
        return 0;
    if (!(sim->nemesis.enabled & FAULTS_SLOW))
        return calm_ns;
    return sim->nemesis.is_over ? 4 * calm_ns : 0; /* Clocks stay slow, and the last greeting may have been lost. */
}

/* Whether the host has served the configuration of the probe all the time since then. */
static bool has_served(const struct sim *sim, uint32_t host_index, const struct sim_heartbeat *prober)
{
    const struct sim_host *host = &sim->hosts[host_index];
    const struct config_shadow *shadow = shadow_of(sim, host_index, prober->probe_config);
    return host->heartbeat.fence && !host->heartbeat.copy_life && host->heartbeat.serving_ns != 0 &&
           host->heartbeat.serving_ns <= prober->probe_ns && shadow->slot && shadow->link != LINK_FINALIZED;
}

void numbers_watch_telling(struct sim *sim, uint32_t host_index, bool has_committed)
{
    struct sim_heartbeat *state = &sim->hosts[host_index].heartbeat;
    if (state->probe_count == 0 && has_committed && telling_ns(sim) != 0) {
        struct store_txn *txn = host_begin(&sim->hosts[host_index], STORE_READ);
        state->probe_count = numbers_own_count(txn);
        store_abort(txn);
        state->probe_ns = sim->now_ns;
        const struct sim_host *host = &sim->hosts[host_index];
        const struct sequence *sequence = host->sequences[state->probe_count % host->sequence_count];
        state->probe_config = sequence_base(sequence->count > 0 && !sequence->is_dropped ? sequence : sim->sequence);
    }
    if (state->probe_count == 0 || telling_ns(sim) == 0 || sim->now_ns < state->probe_ns + telling_ns(sim))
        return;
    const struct sim_config *config = sim->configs[state->probe_config];
    struct voters lacking = {0};
    for (unsigned i = 0; i < config->config.member_count && has_served(sim, host_index, state); i++) {
        const uint32_t other = config->hosts[i];
        if (other != host_index && has_served(sim, other, state) &&
            stored_of(sim, other, host_index).latest.count < state->probe_count)
            voters_add(&lacking, i);
    }
    if (lacking.bits && (voters_count(lacking) + 1 == config->config.member_count ||
                         code_is_quorum(config->config.code, QUORUM_READ, lacking)))
        broken(sim, "fence", "a quorum has not stored commit %llu of %s after %llu ms without faults",
               (unsigned long long)state->probe_count, host_name(sim, host_index),
               (unsigned long long)((sim->now_ns - state->probe_ns) / MS));
    state->probe_count = 0;
}

void numbers_await(struct sim *sim)
{
    const uint64_t until_ns = sim->now_ns + telling_ns(sim) + SECOND;
    while (fault_is_on(sim, FAULT_RESTORE) && !sim->is_broken && sim_step(sim, until_ns))
        ;
}
