#include "sim/subjects/listings.h"

#include "codec/checksum.h"
#include "core/cluster/grant_limits.h"
#include "core/register/key.h"
#include "sim/inside.h"

#include <stdlib.h>

enum { PAGE_KEY_COUNT_MAX = 24, ABANDONED_COUNT_MAX = 12 };

/* Without faults, a listing must end within this time. */
#define LISTING_NS (600 * SECOND)

struct sighting {
    enum areg_error error; /* AREG_OK: the key has a value */
    struct tag tag;
};

struct sim_lister {
    struct machine machine;
    uint32_t client_index;
    uint64_t deaf_hosts;                   /* the puts of client 0 do not reach those whose bit is set, modulo 64 */
    bool has_lost;                         /* one such put */
    struct sim_op ops[MACHINE_SLOT_COUNT]; /* `key_index` is UINT32_MAX except in reads of known keys */
    struct sighting before[SIM_KEY_MAX];
    struct sighting listed[SIM_KEY_MAX];
};

/* ---------------------------------------------------------------- abandoned writes */

bool listings_loses(struct sim *sim, uint32_t client_index, uint32_t host_index, const struct request *request)
{
    struct sim_lister *lister = sim->lister;
    const bool is_lost =
        lister && client_index == 0 && message_is_put(request->kind) && (lister->deaf_hosts >> host_index % 64 & 1);
    if (is_lost)
        lister->has_lost = true;
    return is_lost;
}

/* Later operations have covered most of the writes that the faults interrupted. */
static void abandon_write(struct sim *sim, struct sim_lister *lister, uint32_t key_index)
{
    const struct op_request request = {.kind = draw_between(sim, 0, 1) ? CLIENT_DEL : CLIENT_PUT,
                                       .key_index = key_index,
                                       .value_bytes = 8,
                                       .timeout_ns = UINT64_MAX};
    if (sim->is_broken || !access_allows(sim, 0, request.kind, key_index))
        return;
    lister->deaf_hosts = random_next(&sim->random);
    lister->has_lost = false;
    const uint32_t op_index = workload_submit(sim, 0, &request);
    const uint64_t until_ns = sim->now_ns + LISTING_NS;
    while (!lister->has_lost && !sim->ops[op_index].has_ended && !sim->is_broken && sim_step(sim, until_ns))
        continue;
    workload_cancel(sim, 0, op_index);
    lister->deaf_hosts = 0;
}

/* ---------------------------------------------------------------- the listing */

static void note_entries(struct sim *sim, struct sim_lister *lister)
{
    const struct areg_call *result = &lister->machine.result;
    for (const struct areg_entry *entry = result->entries; entry < result->entries + result->count; entry++) {
        const uint32_t key_index = host_key_index(sim, slice_borrow(entry->key, entry->key_bytes));
        if (key_index >= sim->options.key_count)
            continue;
        if (lister->listed[key_index].error != AREG_ENOTFOUND)
            broken(sim, "listing", "%s is listed twice", sim->keys[key_index].text);
        lister->listed[key_index] = (struct sighting){entry->error, {entry->tag.z, entry->tag.writer}};
    }
}

static bool submit(struct runner *runner, struct client *engine, struct submission *submission)
{
    struct sim *sim = runner->driver.arg;
    struct client_op *op = &submission->op;
    struct sim_op *noted = &sim->lister->ops[submission->slot];
    *noted = (struct sim_op){.kind = op->kind,
                             .key_index = op->kind == CLIENT_LIST ? UINT32_MAX : host_key_index(sim, op->key)};
    noted->floor = noted->key_index == UINT32_MAX ? TAG_ZERO : sim->keys[noted->key_index].completed;
    op->list.key_count_max = (uint32_t)draw_between(sim, 1, PAGE_KEY_COUNT_MAX);
    submission_send(submission, engine);
    CHECK(submission->error == AREG_OK);
    return true;
}

/* A read of the listing may complete a write, so the invariants have to hear of it. */
static void note_read(struct sim *sim, struct sim_op *op, const struct client_done *done)
{
    if (op->key_index == UINT32_MAX || (done->error && done->error != AREG_ENOTFOUND))
        return;
    op->error = done->error;
    op->tag = done->tag;
    op->value_digest = checksum_value_pieces(done->pieces, done->piece_count);
    op->value_bytes = done->value_bytes;
    decisions_ended(sim, op);
    if (!sim->keys[op->key_index].has_intents)
        watch_end(sim, op);
}

void listings_done(struct sim *sim, struct client_done *done)
{
    struct sim_lister *lister = sim->lister;
    const int slot = runner_slot_of(&lister->machine.runner, done->id);
    if (slot < 0 || lister->machine.step.kind == MACHINE_DONE)
        return;
    note_read(sim, &lister->ops[slot], done);
    runner_take_slot(&lister->machine.runner, calls_now(sim, lister->client_index), (unsigned)slot, done);
}

static void list(struct sim *sim, struct sim_lister *lister)
{
    struct machine *machine = &lister->machine;
    const struct slice prefix = access_prefix(sim, lister->client_index);
    const struct areg_call_request request = {.kind = draw_between(sim, 0, 3) ? AREG_CALL_SCAN_KEYS : AREG_CALL_SCAN,
                                              .key = prefix.at,
                                              .key_bytes = prefix.bytes};
    const struct machine_options options = {.timeout_ms = AREG_FOREVER,
                                            .listing.shard_count = sim->cluster.shard_count};
    const uint64_t until_ns = sim->now_ns + LISTING_NS;
    CHECK(machine_init(machine, &request, &options, calls_now(sim, lister->client_index)) == AREG_OK);
    machine->runner.driver = (struct runner_driver){.context = lister, .arg = sim, .submit = submit};
    while (machine->step.kind != MACHINE_DONE && !sim->is_broken) {
        struct client *engine = sim->clients[lister->client_index].engine;
        if (runner_submit(&machine->runner, engine, calls_now(sim, lister->client_index))) {
            process_drain(sim, lister->client_index);
        } else if (machine->step.kind == MACHINE_PAUSE) {
            note_entries(sim, lister);
            machine_continue(machine, calls_now(sim, lister->client_index), AREG_LEAVE, (struct slice){0});
        } else if (!sim_step(sim, until_ns)) {
            broken(sim, "liveness", "a listing did not end without faults");
        }
    }
    if (machine->result.error)
        broken(sim, "liveness", "a listing failed after the faults ended: %s", machine->result.detail);
    note_entries(sim, lister);
}

/* ---------------------------------------------------------------- the comparison */

static struct sighting read_key(struct sim *sim, uint32_t client_index, uint32_t key_index)
{
    if (sim->is_broken || !access_allows(sim, client_index, CLIENT_GET, key_index))
        return (struct sighting){.error = AREG_EACCES};
    const struct sim_op *read = sim_do(sim, client_index, CLIENT_STAT, key_index);
    return (struct sighting){read->error, read->tag};
}

/* An abandoned write may take effect at any time. So the listing is bound only by two reads that agree. */
static void compare(struct sim *sim, const struct sim_lister *lister, uint32_t key_index)
{
    const struct sighting before = lister->before[key_index];
    const struct sighting listed = lister->listed[key_index];
    const struct sighting after = read_key(sim, lister->client_index, key_index);
    const struct sim_key *key = &sim->keys[key_index];
    if (after.error != before.error || !tag_equal(after.tag, before.tag) ||
        !key_has_prefix(slice_borrow(key->text, key->text_bytes), access_prefix(sim, lister->client_index)))
        return;
    if (before.error == AREG_ENOTFOUND && listed.error != AREG_ENOTFOUND)
        broken(sim, "listing", "%s is listed, but reads do not find it", key->text);
    else if (!before.error && listed.error)
        broken(sim, "listing", "%s is missing from a listing, but reads find it", key->text);
    else if (!before.error && !tag_equal(listed.tag, before.tag))
        broken(sim, "listing", "%s is listed with tag " TAG_FORMAT ", but reads find " TAG_FORMAT, key->text,
               TAG_ARGUMENTS(listed.tag), TAG_ARGUMENTS(before.tag));
}

void listings_compare(struct sim *sim)
{
    struct sim_lister *lister = sim->lister = calls_allocate(sizeof *lister);
    const uint32_t drawn = (uint32_t)random_below(&sim->random, sim->options.client_count);
    lister->client_index = grant_limits(&sim->clients[drawn].access.grant).pool_count > 0 ? 0 : drawn;
    for (uint32_t i = 0; i < sim->options.key_count; i++) {
        lister->before[i] = read_key(sim, lister->client_index, i);
        lister->listed[i].error = AREG_ENOTFOUND;
    }
    for (uint32_t i = 0; i < sim->options.key_count && i < ABANDONED_COUNT_MAX; i++)
        abandon_write(sim, lister, i);
    list(sim, lister);
    for (uint32_t i = 0; i < sim->options.key_count; i++)
        compare(sim, lister, i);
    machine_fini(&lister->machine);
    free(lister);
    sim->lister = NULL;
}
