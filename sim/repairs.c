#include "sim/repairs.h"

#include "sim/inside.h"

/* Several scrubs and routine surveys, with a clock at half speed. */
#define WHOLE_NS (300 * SECOND)
enum { SCRUB_EVERY_S_MAX = 40 };

static struct sim_repairer *repairer_of(struct sim *sim, uint32_t host_index)
{
    return &sim->hosts[host_index].repairer;
}

void repairs_start(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    if (sim->options.repairs != SIM_REPAIRS_ON)
        return;
    const struct registration self = {.host = host->id, .incarnation = host->incarnation};
    const struct scrub_pace drawn = {.every_s = draw_between(sim, 1, SCRUB_EVERY_S_MAX),
                                     .bytes_per_s = draw_scale(sim, 1 << 20, 64 << 20)};
    host->repairer.mender = mender_create(&self, replica_suspects(host->replica));
    struct store_txn *txn;
    CHECK(store_begin(host->store, STORE_READ, &txn) == AREG_OK);
    host->repairer.scrubber = scrubber_create(sim->scrub_pace.bytes_per_s ? sim->scrub_pace : drawn, txn);
    store_abort(txn);
    CHECK(host->repairer.mender && host->repairer.scrubber);
}

void repairs_stop(struct sim *sim, uint32_t host_index)
{
    struct sim_repairer *repairer = repairer_of(sim, host_index);
    if (repairer->mender)
        sim->report->rebuilt_count += mender_counters(repairer->mender)->fragment_count;
    mender_destroy(repairer->mender);
    scrubber_destroy(repairer->scrubber);
    *repairer = (struct sim_repairer){0};
}

void repairs_load(struct sim *sim, uint32_t host_index, struct store_txn *txn)
{
    struct mender *mender = repairer_of(sim, host_index)->mender;
    if (mender)
        CHECK(mender_load(mender, txn) == AREG_OK);
}

void repairs_step(struct sim *sim, uint32_t host_index)
{
    struct sim_repairer *repairer = repairer_of(sim, host_index);
    struct store_txn *txn;
    struct request note;
    if (!repairer->mender || !warden_serves(sim, host_index))
        return;
    const uint32_t agent = agent_of_host(sim, host_index);
    const uint64_t now_ns = process_now(sim, agent);
    CHECK(store_begin(sim->hosts[host_index].store, STORE_READ, &txn) == AREG_OK);
    struct replica_counters counters;
    replica_counters(sim->hosts[host_index].replica, &counters);
    if (scrubber_wake_ns(repairer->scrubber) <= now_ns &&
        scrubber_step(repairer->scrubber, txn, now_ns, 1 + now_ns / SECOND, counters.puts))
        mender_ask(repairer->mender);
    if (mender_is_due(repairer->mender, now_ns))
        mender_inspect(repairer->mender, txn, now_ns);
    store_abort(txn);
    mender_step(repairer->mender, sim->clients[agent].engine, now_ns);
    while (scrubber_next_note(repairer->scrubber, &note) || mender_next_note(repairer->mender, now_ns, &note))
        host_note(sim, host_index, &note);
}

uint64_t repairs_wake_ns(const struct sim *sim, uint32_t host_index)
{
    const struct sim_repairer *repairer = &sim->hosts[host_index].repairer;
    if (!repairer->mender || !warden_serves(sim, host_index))
        return UINT64_MAX;
    const uint64_t mend_ns = mender_wake_ns(repairer->mender);
    return mend_ns < scrubber_wake_ns(repairer->scrubber) ? mend_ns : scrubber_wake_ns(repairer->scrubber);
}

bool repairs_done(struct sim *sim, uint32_t host_index, struct client_done *done)
{
    struct mender *mender = repairer_of(sim, host_index)->mender;
    /* A repair that finds a value complete confirms it, so it has to pass the checks of a read. */
    if (done->kind == CLIENT_REBUILD && done->error == AREG_OK && done->is_complete && !done->is_decided &&
        !tag_is_zero(done->entry.tag)) {
        const struct client_done stat = {.kind = CLIENT_STAT,
                                         .error = done->entry.flags & ENTRY_TOMBSTONE ? AREG_ENOTFOUND : AREG_OK,
                                         .tag = done->entry.tag,
                                         .value_bytes = done->entry.value_bytes};
        access_watch_read(sim, &stat);
    }
    return mender && mender_done(mender, done);
}

/* ---------------------------------------------------------------- the check */

/* Whether the host has an intact fragment with this tag. */
static bool has_fragment(struct sim *sim, uint32_t host_index, uint32_t number, uint32_t key_index, struct tag tag)
{
    static struct stored_register found;
    const struct sim_key *key = &sim->keys[key_index];
    const struct slice name = slice_borrow(key->text, key->text_bytes);
    const uint32_t slot = sim->hosts[host_index].configs[number].slot;
    const struct code code = sim->sequence.configs[number]->config.code;
    struct store_txn *txn;
    bool has = false;
    CHECK(store_begin(sim->hosts[host_index].store, STORE_READ, &txn) == AREG_OK);
    const enum areg_error error = store_register_get(txn, slot, name, &found);
    for (uint32_t i = 0; error == AREG_OK && i < found.entry_count && !has; i++) {
        const int order = tag_compare(found.entries[i].entry.tag, tag);
        /* A copy that an abandoned write has replaced cannot come back. */
        has = (order > 0 && code_speaks(code) == DAP_ABD) ||
              (order == 0 && store_fragment_verify(txn, slot, name, &found.entries[i]) == AREG_OK);
    }
    store_abort(txn);
    return has;
}

/* The members that serve, and lack this tag. */
static struct voters lacking(struct sim *sim, uint32_t number, uint32_t key_index, struct tag tag)
{
    const struct sim_config *config = sim->sequence.configs[number];
    struct voters members = {0};
    for (unsigned i = 0; i < config->config.member_count; i++)
        if (host_is_up(sim, config->hosts[i]) && !sequence_has_forgotten(sim, number, i) &&
            !has_fragment(sim, config->hosts[i], number, key_index, tag))
            voters_add(&members, i);
    return members;
}

/* Whether all have some version that is at least the last completed one. If not, `*member` is one that lacks it. */
static bool is_whole(struct sim *sim, uint32_t number, uint32_t key_index, unsigned *member)
{
    static struct stored_register found;
    const struct sim_config *config = sim->sequence.configs[number];
    const struct tag completed = sim->keys[key_index].completed;
    for (unsigned i = 0; i < config->config.member_count && !tag_is_zero(completed); i++) {
        if (!host_register(sim, config->hosts[i], number, key_index, &found))
            continue;
        struct tag tags[ENTRY_COUNT_MAX];
        unsigned tag_count = 0;
        for (uint32_t j = 0; j < found.entry_count; j++) {
            const struct entry *entry = &found.entries[j].entry;
            if (tag_compare(lineage_version(entry->lineage, entry->tag), completed) >= 0)
                tags[tag_count++] = entry->tag;
        }
        while (tag_count > 0) {
            const struct voters members = lacking(sim, number, key_index, tags[--tag_count]);
            if (members.bits == 0)
                return true;
            *member = (unsigned)__builtin_ctz(members.bits);
        }
    }
    return tag_is_zero(completed);
}

void repairs_await(struct sim *sim)
{
    const uint64_t until_ns = sim->now_ns + WHOLE_NS;
    uint64_t next_ns = sim->now_ns;
    unsigned member = 0;
    for (uint32_t i = 0; i < sim->options.key_count && sim->options.repairs == SIM_REPAIRS_ON && !sim->is_broken;) {
        const uint32_t number = sim->sequence.numbers[sim->sequence.base];
        if (is_whole(sim, number, i, &member)) {
            i++;
            continue;
        }
        if (next_ns >= until_ns)
            broken(sim, "repair", "%s: host %s still lacks its fragment %llu s after the faults ended",
                   sim->keys[i].text, sim->sequence.configs[number]->config.members[member].id.text,
                   (unsigned long long)(WHOLE_NS / SECOND));
        next_ns += SECOND;
        while (!sim->is_broken && sim_step(sim, next_ns))
            ;
    }
}
