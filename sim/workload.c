/*
 * The clients' workload: random operations on a few registers, with unique values, and the record of their outcomes.
 */
#include "sim/inside.h"
#include "sim/subjects/floors.h"

#include "codec/checksum.h"
#include "codec/codec.h"
#include "core/register/key_page.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- values */

/* Generate a value that is unique for its register. A value below 8 bytes is a counter; when all values of that size
 * are used, it gets 8 bytes. */
static struct slice make_value(struct sim_key *key, size_t value_bytes)
{
    uint64_t id;
    if (value_bytes < 8 && key->sized_count[value_bytes] < UINT64_C(1) << 8 * value_bytes) {
        id = key->sized_count[value_bytes]++;
    } else {
        value_bytes = value_bytes < 8 ? 8 : value_bytes;
        id = ++key->value_count;
    }
    if (value_bytes == 0)
        return (struct slice){0};
    struct buffer *buffer = buffer_create(value_bytes);
    CHECK(buffer != NULL);
    uint8_t *at = buffer_at(buffer);
    memcpy(at, &id, value_bytes < sizeof id ? value_bytes : sizeof id);
    struct random_source fill = {.state = id};
    for (size_t i = sizeof id; i < value_bytes; i += sizeof id) {
        const uint64_t word = random_next(&fill);
        memcpy(at + i, &word, value_bytes - i < sizeof word ? value_bytes - i : sizeof word);
    }
    return slice_of(buffer, 0, value_bytes);
}

/* ---------------------------------------------------------------- beginning */

/* Encode the value before submitting it, as an application's thread does with a large value. */
static void cut_ahead(const struct client *engine, struct slice key, struct slice value, struct client_cut *cut)
{
    const struct code code = client_code(engine, key);
    if (code.n == 0)
        return;
    struct codec *codec = codec_create(code.n, code.k);
    client_cut_init(cut, codec, code, value);
    codec_destroy(codec);
    CHECK(cut->code.n > 0);
}

uint32_t workload_submit(struct sim *sim, uint32_t client_index, const struct op_request *request)
{
    struct sim_client *client = &sim->clients[client_index];
    struct sim_key *key = &sim->keys[request->key_index];
    const uint64_t now_ns = process_now(sim, client_index);
    CHECK(array_grow((void **)&sim->ops, sim->op_count, &sim->op_room, sizeof *sim->ops));
    const uint32_t op_index = sim->op_count++;
    struct sim_op *op = &sim->ops[op_index];
    struct slice value = {0};
    if (request->kind == CLIENT_PUT)
        value = request->value.bytes ? slice_copy(request->value) : make_value(key, request->value_bytes);
    *op = (struct sim_op){.client_index = client_index,
                          .client_life = client->life,
                          .kind = request->kind,
                          .key_index = request->key_index,
                          .has_base = request->has_base,
                          .is_limited = request->timeout_ns != UINT64_MAX,
                          .has_after = request->has_after,
                          .base = request->base,
                          .floor = key->completed,
                          .base_index = key->sequence->base,
                          .value_digest = op_is_write(request->kind) ? checksum_value(value) : 0,
                          .value_bytes = (uint32_t)value.bytes,
                          .start_ns = sim->now_ns};
    const bool has_deadline = request->timeout_ns != UINT64_MAX;
    op->deadline_ns = has_deadline ? now_ns + request->timeout_ns : UINT64_MAX;
    struct client_cut cut = {0};
    if (request->kind == CLIENT_PUT && op_index % 4 == 0)
        cut_ahead(client->engine, slice_borrow(key->text, key->text_bytes), value, &cut);
    const struct client_op engine_op = {
        .kind = request->kind,
        .key =
            request->kind == CLIENT_LIST ? access_prefix(sim, client_index) : slice_borrow(key->text, key->text_bytes),
        .deadline_ns = op->deadline_ns,
        .shard = key->sequence->shard,
        .context = (void *)(uintptr_t)op_index,
        .access = {.value = value,
                   .cut = cut.code.n ? &cut : NULL,
                   .is_conditional = request->has_base,
                   .expected_tag = request->base,
                   .due_ns = request->due_ns ? now_ns + request->due_ns : 0},
        .list = {.after = request->has_after ? slice_borrow(key->text, key->text_bytes) : (struct slice){0},
                 .key_count_max = request->key_count_max ? request->key_count_max : KEY_PAGE_COUNT_MAX},
    };
    if (request->kind == CLIENT_DEL)
        key->was_deleted = true;
    trace(sim, TRACE_SUBMIT, client_index, op_index, request->kind, request->key_index);
    client->outstanding_count++;
    sim->open_op_count++;
    sim->report->op_count++;
    CHECK(client_submit(client->engine, now_ns, &engine_op, &op->engine_id) == AREG_OK);
    client_cut_fini(&cut);
    slice_unref(&value);
    process_drain(sim, client_index);
    return op_index;
}

static enum client_op_kind draw_kind(struct sim *sim)
{
    const uint64_t dice = random_below(&sim->random, 100);
    if (dice < 45)
        return CLIENT_GET;
    if (dice < (sim->options.is_transactional ? 70 : 86))
        return CLIENT_PUT;
    if (dice < 92)
        return CLIENT_DEL;
    return dice < 98 ? CLIENT_STAT : CLIENT_LIST;
}

static size_t draw_value_bytes(struct sim *sim)
{
    const uint64_t bytes_max = sim->options.value_bytes_max;
    if (random_below(&sim->random, 4) == 0)
        return random_below(&sim->random, 10);
    /* Only fragments above 2 KiB are shared in a change, or fetched by a reader. So some runs have mostly such values.
     */
    if ((sim->options.reconfigurer_count > 0 && sim->options.seed % 4 == 0) || sim->options.late_reads == SIM_CALLS_ON)
        return draw_between(sim, 0, bytes_max < 16384 ? bytes_max : 16384);
    return random_below(&sim->random, 8) ? draw_scale(sim, 1, bytes_max < 4096 ? bytes_max : 4096)
                                         : draw_scale(sim, 1, bytes_max);
}

/* Either any duration, or roughly the operation's latency, so that the deadline expires midway. */
uint64_t workload_draw_timeout(struct sim *sim)
{
    const struct weather *weather = &sim->weather;
    return random_below(&sim->random, 2)
               ? draw_scale(sim, 1 * MS, 20 * SECOND)
               : draw_scale(sim, 2 * weather->delay_min_ns, 4 * weather->delay_max_ns + 1 * MS);
}

/* Usually the newest completed tag; sometimes the tag of a random operation, which may be stale. */
static struct tag draw_base(struct sim *sim, uint32_t key_index)
{
    if (sim->op_count > 0 && random_below(&sim->random, 4) == 0) {
        const struct sim_op *op = &sim->ops[random_below(&sim->random, sim->op_count)];
        if (op->key_index == key_index)
            return op->tag;
    }
    for (uint32_t i = sim->op_count; i-- > 0 && sim->options.is_transactional;) {
        const struct sim_op *op = &sim->ops[i];
        if (op->key_index != key_index || tag_is_zero(op->tag))
            continue;
        if (tag_is_floor(op->tag))
            return op->tag;
        break;
    }
    return sim->keys[key_index].completed;
}

/* In one run of three, half of the operations have a deadline of 1 ms to 4 s. Other choices of a seed stay the same. */
static uint64_t draw_due_ns(const struct sim *sim)
{
    struct random_source random = {sim->options.seed ^ UINT64_C(0xD0E5)};
    if (random_below(&random, 3) > 0)
        return 0;
    random.state = random_next(&random) + sim->op_count;
    return random_below(&random, 2) ? MS << random_below(&random, 13) : 0;
}

void workload_next(struct sim *sim, uint32_t client_index)
{
    struct sim_client *client = &sim->clients[client_index];
    if (!sim->is_submitting || client->outstanding_count >= sim->options.depth)
        return;
    if (sim->report->op_count >= sim->op_count_max) {
        client->idle_count++;
        return;
    }
    if (pools_try_next(sim, client_index) ||
        ((!client->binding.record || sim->objects) && calls_try_next(sim, client_index)))
        return;
    struct op_request request = {.kind = draw_kind(sim),
                                 .key_index = (uint32_t)random_below(&sim->random, sim->options.key_count),
                                 .timeout_ns = UINT64_MAX,
                                 .due_ns = draw_due_ns(sim)};
    access_shape(sim, client_index, &request);
    pools_shape(sim, client_index, &request);
    disaster_shape(sim, &request);
    if (request.kind == CLIENT_PUT)
        request.value_bytes = draw_value_bytes(sim);
    if (op_is_write(request.kind) && random_below(&sim->random, 6) < (sim->options.pool == SIM_POOL_PLAIN ? 1 : 4)) {
        request.has_base = true;
        request.base = draw_base(sim, request.key_index);
    }
    if (random_below(&sim->random, 3) == 0)
        request.timeout_ns = workload_draw_timeout(sim);
    const uint32_t op_index = workload_submit(sim, client_index, &request);
    if (random_below(&sim->random, 20) == 0)
        sim_push(sim, sim->now_ns + workload_draw_timeout(sim),
                 (struct event){.kind = EVENT_CANCEL, .a = client_index, .b = client->life, .c = op_index});
}

void workload_allow(struct sim *sim, uint32_t op_count)
{
    sim->op_count_max = sim->report->op_count + op_count;
    for (uint32_t i = 0; i < sim->options.client_count; i++)
        for (; sim->clients[i].idle_count > 0; sim->clients[i].idle_count--)
            workload_think(sim, i);
}

void workload_cancel(struct sim *sim, uint32_t client_index, uint32_t op_index)
{
    struct sim_op *op = &sim->ops[op_index];
    if (op->has_ended || op->is_lost)
        return;
    op->is_limited = op->is_canceled = true;
    CHECK(client_cancel(sim->clients[client_index].engine, process_now(sim, client_index), op->engine_id) == AREG_OK);
    process_drain(sim, client_index);
}

/* ---------------------------------------------------------------- ending */

void workload_count(struct sim_outcomes *outcomes, enum areg_error error)
{
    outcomes->ok += error == AREG_OK;
    outcomes->not_found += error == AREG_ENOTFOUND;
    outcomes->stale += error == AREG_ESTALE;
    outcomes->unknown += error == AREG_EMAYBE;
    outcomes->failed += error != AREG_OK && error != AREG_ENOTFOUND && error != AREG_ESTALE && error != AREG_EMAYBE;
}

static void count_costs(struct sim *sim, const struct sim_op *op, const struct client_done *done)
{
    struct sim_report *report = sim->report;
    const uint64_t latency_ns = op->end_ns - op->start_ns;
    if (op_is_write(op->kind)) {
        report->write_rounds += done->rounds;
        report->write_bytes += op->value_bytes;
    } else {
        report->read_rounds += done->rounds;
        report->read_bytes += op->kind == CLIENT_GET ? op->value_bytes : 0;
    }
    report->write_back_count += done->wrote_back;
    report->latency_max_ns = u64_max(report->latency_max_ns, latency_ns);
    report->latency_min_ns = u64_min(report->latency_min_ns, latency_ns);
}

/* A listing must contain every key that was written before it began and was never deleted. */
static void check_listing(struct sim *sim, const struct sim_op *op, const struct client_done *done)
{
    uint64_t listed[SIM_KEY_MAX / 64] = {0};
    struct bytes_reader reader = bytes_reader_on(done->page.at, done->page.bytes);
    struct listed_key found;
    const struct slice prefix = access_prefix(sim, op->client_index);
    const struct sequence *sequence = sim->keys[op->key_index].sequence;
    while (key_page_get(&reader, &found) == AREG_OK) {
        const uint32_t i = host_key_index(sim, found.key);
        if (i != UINT32_MAX)
            listed[i / 64] |= UINT64_C(1) << i % 64;
    }
    for (uint32_t place = 0; place < sequence->key_count && !done->has_more && !op->has_after; place++) {
        const uint32_t i = sequence->keys[place];
        if (key_has_prefix(slice_borrow(sim->keys[i].text, sim->keys[i].text_bytes), prefix) &&
            sim->keys[i].written_ns < op->start_ns && !sim->keys[i].was_deleted && !(listed[i / 64] >> i % 64 & 1))
            broken_for(sim, i, "listing", "%s is missing from a listing, although it was written and never deleted",
                       sim->keys[i].text);
    }
}

static void note_decided(struct sim *sim, const struct sim_op *op)
{
    struct sim_key *key = &sim->keys[op->key_index];
    sim->report->decided.op_count++;
    if (op->has_base)
        workload_count(&sim->report->decided.conditional, op->error);
    /* A refusal reports a version, as a read does. */
    if (op->error == AREG_ESTALE)
        key->completed = tag_max(key->completed, floors_resolve(sim, op, op->tag));
}

void workload_done(struct sim *sim, uint32_t client_index, const struct client_done *done)
{
    struct sim_client *client = &sim->clients[client_index];
    struct sim_op *op = &sim->ops[(uintptr_t)done->context];
    if (op->has_ended)
        broken(sim, "I12", "operation %u has ended twice", (unsigned)(uintptr_t)done->context);
    op->has_ended = true;
    op->end_ns = sim->now_ns;
    op->error = done->error;
    op->tag = done->tag;
    op->rounds = done->rounds;
    const struct sequence *sequence = sim->keys[op->key_index].sequence;
    op->is_decided =
        done->configuration < sequence->count && decisions_apply(sim, sequence->numbers[done->configuration]);
    client->outstanding_count--;
    sim->open_op_count--;
    if (op->kind == CLIENT_GET && done->error == AREG_OK) {
        op->value_digest = checksum_value_pieces(done->pieces, done->piece_count);
        op->value_bytes = done->value_bytes;
    } else if (op->kind == CLIENT_STAT) {
        op->value_bytes = done->value_bytes;
    }
    trace(sim, TRACE_DONE, client_index, (uintptr_t)done->context, done->error, done->tag.z);
    access_watch_outcome(sim, op);
    watch_outcome(sim, op);
    pools_watch_outcome(sim, op);
    losses_watch_read(sim, op);
    watch_turn(sim, op);
    watch_base(sim, op);
    decisions_ended(sim, op);
    floors_watch_shown(sim, op);
    if (op->is_decided)
        note_decided(sim, op);
    CHECK(done->piece_count == 0 || (op->kind == CLIENT_GET && done->error == AREG_OK));
    CHECK(memchr(done->detail, 0, sizeof done->detail) != NULL);
    if (sim->on_done)
        sim->on_done((uint32_t)(uintptr_t)done->context, done, sim->on_done_arg);
    if (op->kind == CLIENT_LIST) {
        if (done->error == AREG_OK)
            check_listing(sim, op, done);
    } else {
        workload_count(op_is_write(op->kind) ? &sim->report->writes : &sim->report->reads, done->error);
        if (done->error == AREG_OK || done->error == AREG_ENOTFOUND) {
            if (op->kind == CLIENT_PUT && sim->keys[op->key_index].written_ns == UINT64_MAX)
                sim->keys[op->key_index].written_ns = sim->now_ns;
            count_costs(sim, op, done);
            watch_end(sim, op);
        }
    }
    workload_think(sim, client_index);
}

void workload_think(struct sim *sim, uint32_t client_index)
{
    const struct sim_client *client = &sim->clients[client_index];
    const uint64_t think_ns = client->think_ns ? draw_exponential(sim, client->think_ns) : 0;
    sim_push(sim, sim->now_ns + think_ns, (struct event){.kind = EVENT_SUBMIT, .a = client_index, .b = client->life});
}

void workload_client_died(struct sim *sim, uint32_t client_index)
{
    calls_client_died(sim, client_index);
    expiry_client_died(sim, client_index);
    for (uint32_t i = 0; i < sim->op_count; i++) {
        struct sim_op *op = &sim->ops[i];
        if (op->client_index != client_index || op->has_ended || op->is_lost)
            continue;
        op->is_lost = true;
        sim->open_op_count--;
        if (op->kind == CLIENT_LIST)
            continue;
        struct sim_outcomes *outcomes = op_is_write(op->kind) ? &sim->report->writes : &sim->report->reads;
        outcomes->unknown++;
    }
}

/* ---------------------------------------------------------------- history */

/* For a write that has reported no version, use the one that was seen on the network. */
static void add_decided(const struct sim_op *op, struct history_op *out)
{
    if (out->status == HISTORY_INFO && tag_is_zero(out->version)) {
        out->version = tag_is_zero(op->sent.effective) ? op->sent.plain : op->sent.effective;
        out->has_version = !tag_is_zero(out->version);
    }
    const bool is_plain = out->has_version && tag_equal(out->version, op->sent.plain);
    if (!op->has_base || is_plain || (!op->is_decided && tag_is_zero(op->sent.first)))
        return;
    out->has_base = true;
    out->base = op->base;
    out->is_refused = op->error == AREG_ESTALE;
    if (out->is_refused)
        out->version = op->tag;
}

struct history_op workload_history_op(const struct sim_op *op, bool *is_wanted)
{
    const bool is_lost = op->is_lost || !op->has_ended;
    const bool has_result =
        !is_lost && (op->error == AREG_OK || (!op_is_write(op->kind) && op->error == AREG_ENOTFOUND));
    struct history_op out = {
        .client = op->client_index + (uint64_t)op->client_life * SIM_CLIENT_MAX,
        .kind = op->kind == CLIENT_PUT   ? HISTORY_WRITE
                : op->kind == CLIENT_DEL ? HISTORY_DELETE
                                         : HISTORY_READ,
        .status = has_result ? HISTORY_OK : HISTORY_FAIL,
        .has_value = op->kind == CLIENT_PUT || (op->kind == CLIENT_GET && op->error == AREG_OK && !is_lost),
        .version = op->tag,
        .has_version = has_result || (op_is_write(op->kind) && !is_lost && op->error == AREG_EMAYBE),
        .start_ns = op->start_ns,
        .end_ns = op->end_ns,
    };
    out.value_hash = out.has_value ? op->value_digest : 0;
    if (op_is_write(op->kind) && (is_lost || op->error == AREG_EMAYBE)) {
        out.status = HISTORY_INFO;
        out.end_ns = UINT64_MAX;
    }
    if (op_is_write(op->kind) && !is_lost && op->error == AREG_ESTALE)
        out.has_version = false;
    add_decided(op, &out);
    /* The history omits listings, stats and reads that never ended, because they have no value to check. */
    *is_wanted =
        !op->is_step && op->kind != CLIENT_LIST && op->kind != CLIENT_STAT && !(op->kind == CLIENT_GET && is_lost);
    return out;
}
