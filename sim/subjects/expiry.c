#include "sim/subjects/expiry.h"

#include "sim/inside.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    RANDOM_OP_COUNT_MAX = 300,
    OP_COUNT_MAX = 2000,
    TTL_MS_DRAWN_MAX = 3000,
    LINGER_STEP_COUNT_MAX = 30000,
    DAY_S = 86400,
};
#define TIMEOUT_NS (5 * SECOND)
#define LINGER_NS (8 * SECOND)
/* Without faults, a key is gone this long after its TTL, apart from the delays of messages. */
#define LATE_NS (1500 * MS)
/* The last faults may still cost a delete its timeout of 2 s, and the timers their pause. */
#define AFTERMATH_NS (3500 * MS)
enum { LATE_DELAY_COUNT = 50 };

struct sim_expiry {
    uint32_t op_count;
    uint32_t op_count_max; /* for random ones */
    struct expiry_op ops[OP_COUNT_MAX];
    struct expiry_op *running[SIM_CLIENT_MAX];
    uint64_t next_ns[SIM_CLIENT_MAX]; /* by the client's clock */
};

struct sim_expiry *expiry_create(const struct sim *sim)
{
    struct sim_expiry *expiry = calls_allocate(sizeof *expiry);
    expiry->op_count_max = sim->txns ? RANDOM_OP_COUNT_MAX / 10 : RANDOM_OP_COUNT_MAX;
    return expiry;
}

void expiry_allow(struct sim *sim)
{
    if (sim->expiry)
        sim->expiry->op_count_max = sim->expiry->op_count + RANDOM_OP_COUNT_MAX;
}

bool expiry_is_running(const struct sim *sim, uint32_t client_index)
{
    return sim->expiry && sim->expiry->running[client_index];
}

static const struct pool *pool_of(const struct sim *sim, uint32_t record)
{
    return record ? &sim->maps.pools[record - 1].pool : &sim->cluster.pools[0];
}

static bool is_dropped(const struct sim *sim, uint32_t record)
{
    return pools_is_dropped(sim, pool_of(sim, record)->shard_first);
}

bool expiry_is_possible(struct sim *sim, uint32_t client_index)
{
    const struct sim_binding *binding = &sim->clients[client_index].binding;
    const struct pool *pool = pool_of(sim, binding->record);
    bool is_possible = sim->expiry && !binding->is_finding;
    for (uint32_t i = 0; i < pool->shard_count && is_possible; i++)
        is_possible = sim->configs[sequence_base(sequence_find_shard(sim, pool->shard_first + i))]->config.kind >=
                      POOL_TRANSACTIONAL;
    return is_possible;
}

/* ---------------------------------------------------------------- beginning */

struct slice expiry_key(unsigned key_index, char text[EXPIRY_KEY_BYTES])
{
    snprintf(text, EXPIRY_KEY_BYTES, "ttl/%s%u", key_index < EXPIRY_KEY_COUNT ? "" : "many/", key_index);
    return slice_borrow(text, strlen(text));
}

static const struct expiry_op *find_renewable(const struct sim_expiry *expiry, uint32_t pool, unsigned key_index)
{
    for (const struct expiry_op *op = expiry->ops + expiry->op_count; op-- > expiry->ops;)
        if (op->pool == pool && op->request.key_index == key_index && op->known_ns != UINT64_MAX &&
            op->request.ttl_ms > 0)
            return op;
    return NULL;
}

static const struct expiry_op *submit(struct sim *sim, uint32_t client_index, struct expiry_request request)
{
    struct sim_expiry *expiry = sim->expiry;
    const uint32_t pool = sim->clients[client_index].binding.record;
    const struct expiry_op *renewed = request.is_renewal ? find_renewable(expiry, pool, request.key_index) : NULL;
    if (expiry->op_count == OP_COUNT_MAX || (request.is_renewal && !renewed))
        return NULL;
    struct expiry_op *op = &expiry->ops[expiry->op_count];
    *op = (struct expiry_op){.request = request,
                             .pool = pool,
                             .begin_ns = sim->now_ns,
                             .end_ns = UINT64_MAX,
                             .jumped_ns = sim->nemesis.jumped_ns,
                             .value = renewed ? renewed->value : expiry->op_count,
                             .known_ns = UINT64_MAX,
                             .gone_ns = UINT64_MAX};
    char key[EXPIRY_KEY_BYTES];
    const uint64_t now_ns = process_now(sim, client_index);
    struct client_op submitted = {
        .kind = request.kind,
        .key = expiry_key(request.key_index, key),
        .deadline_ns = now_ns + TIMEOUT_NS,
        .context = expiry,
        .access = {.value = slice_copy(slice_borrow(&op->value, request.kind == CLIENT_PUT ? sizeof op->value : 0)),
                   .ttl_ms = request.ttl_ms,
                   .is_renewal = request.is_renewal,
                   .is_conditional = request.is_renewal,
                   .expected_tag = renewed ? renewed->tag : TAG_ZERO}};
    uint64_t id;
    const enum areg_error error = client_submit(sim->clients[client_index].engine, now_ns, &submitted, &id);
    slice_unref(&submitted.access.value);
    CHECK(!expiry->running[client_index] && (error == AREG_OK || error == AREG_EBUSY));
    if (error)
        return NULL;
    trace_note(sim, "c%u begins a %s of ttl/%u, with a TTL of %llu ms", client_index + 1,
               renewed                      ? "renewal"
               : request.kind == CLIENT_PUT ? "put"
                                            : "get",
               request.key_index, (unsigned long long)request.ttl_ms);
    expiry->op_count++;
    sim->open_op_count++;
    expiry->running[client_index] = op;
    return op;
}

const struct expiry_op *expiry_begin(struct sim *sim, uint32_t client_index, struct expiry_request request)
{
    const struct expiry_op *op = submit(sim, client_index, request);
    process_drain(sim, client_index);
    return op;
}

uint64_t expiry_wake_ns(const struct sim *sim, uint32_t client_index)
{
    const struct sim_expiry *expiry = sim->expiry;
    const bool may_begin = expiry && sim->is_submitting && process_role(sim, client_index) == ROLE_CLIENT &&
                           !expiry->running[client_index] && expiry->op_count < expiry->op_count_max &&
                           !access_is_limited(sim, client_index);
    return may_begin ? u64_max(expiry->next_ns[client_index], process_now(sim, client_index)) : UINT64_MAX;
}

void expiry_step(struct sim *sim, uint32_t client_index)
{
    const uint64_t now_ns = process_now(sim, client_index);
    if (expiry_wake_ns(sim, client_index) > now_ns)
        return;
    sim->expiry->next_ns[client_index] = now_ns + draw_scale(sim, MS, 150 * MS) * sim->options.client_count;
    if (!expiry_is_possible(sim, client_index))
        return;
    if (fault_is_on(sim, FAULT_CLOCK) && draw_chance(sim, 500)) {
        struct sim_host *host = &sim->hosts[random_below(&sim->random, sim->host_count)];
        host->date_s = draw_between(sim, 0, UINT64_C(365) * DAY_S);
    }
    const uint64_t dice =
        sim->clients[client_index].access.grant.role == ROLE_READ ? 0 : random_below(&sim->random, 16);
    submit(sim, client_index,
           (struct expiry_request){.kind = dice < 9 ? CLIENT_GET : CLIENT_PUT,
                                   .key_index = (unsigned)random_below(&sim->random, EXPIRY_KEY_COUNT),
                                   .ttl_ms = dice < 10 ? 0 : draw_scale(sim, 10, TTL_MS_DRAWN_MAX),
                                   .is_renewal = dice >= 13});
}

/* ---------------------------------------------------------------- checks */

static bool is_write_of(const struct expiry_op *op, const struct expiry_op *other)
{
    return op->request.kind == CLIENT_PUT && op->pool == other->pool &&
           op->request.key_index == other->request.key_index;
}

/* Clocks run up to 1.5 times as fast (nemesis.c), and each jump counts as up to a second. */
uint64_t expiry_counted_ms(const struct sim *sim, uint64_t begin_ns, uint64_t jumped_ns)
{
    const uint64_t strike_count = sim->report->fault_counts[FAULT_CLOCK];
    return ((sim->now_ns - begin_ns) * (strike_count > 0 ? 3 : 2) / 2 + sim->nemesis.jumped_ns - jumped_ns) / MS;
}

static enum fate fate_of_op(const struct sim *sim, const struct expiry_op *op)
{
    char key[EXPIRY_KEY_BYTES];
    return fate_of_untracked(sim, expiry_key(op->request.key_index, key));
}

static bool may_be_over(const struct sim *sim, const struct expiry_op *write)
{
    return write->request.ttl_ms > 0 &&
           expiry_counted_ms(sim, write->begin_ns, write->jumped_ns) >= write->request.ttl_ms;
}

/* The key had no value at some time during the read. So one of the writes that may have been the last has expired. */
static void check_absent(struct sim *sim, const struct expiry_op *read)
{
    struct expiry_op *const ops = sim->expiry->ops;
    struct expiry_op *const end = ops + sim->expiry->op_count;
    uint64_t replaced_ns = 0; /* Writes that have ended before this time were replaced before the read. */
    for (struct expiry_op *op = ops; op < end; op++) {
        if (!is_write_of(op, read))
            continue;
        if (op->end_ns < read->begin_ns && op->error == AREG_OK)
            replaced_ns = op->begin_ns;
        if (op->known_ns < read->begin_ns)
            op->gone_ns = u64_min(op->gone_ns, sim->now_ns);
    }
    bool is_explained = replaced_ns == 0;
    for (const struct expiry_op *op = ops; op < end && !is_explained; op++)
        is_explained = is_write_of(op, read) && (op->error == AREG_OK || op->error == AREG_EMAYBE) &&
                       op->end_ns >= replaced_ns && may_be_over(sim, op);
    if (!is_explained && fate_of_op(sim, read) != FATE_GIVEN_UP)
        broken(sim, "E2", "ttl/%u is gone before its time", read->request.key_index);
}

/* Whether no fault of this run can keep a host from a quorum, or from counting. */
static bool is_fair(const struct sim *sim)
{
    const uint32_t harmless =
        1u << FAULT_DELAY | 1u << FAULT_DUP | 1u << FAULT_REORDER | 1u << FAULT_CLIENT | 1u << FAULT_RECONFIG;
    return sim->is_submitting && (sim->nemesis.enabled & ~harmless) == 0 && !sim_has_map(sim);
}

static void check_in_time(struct sim *sim, const struct expiry_op *read, uint32_t value)
{
    uint64_t due_ns = 0;
    for (const struct expiry_op *op = sim->expiry->ops; op < sim->expiry->ops + sim->expiry->op_count; op++)
        if (is_write_of(op, read) && op->value == value)
            due_ns = u64_max(due_ns, u64_min(op->end_ns, sim->now_ns) + op->request.ttl_ms * MS);
    if (read->begin_ns > due_ns + LATE_NS + LATE_DELAY_COUNT * sim->weather.delay_max_ns)
        broken(sim, "E3", "ttl/%u is still there %llu ms after its TTL", read->request.key_index,
               (unsigned long long)((read->begin_ns - due_ns) / MS));
}

/* The operation has read or written the value. */
static void check_present(struct sim *sim, const struct expiry_op *op, uint32_t value, struct tag tag)
{
    struct expiry_op *put = &sim->expiry->ops[value];
    if (put->gone_ns < op->begin_ns && fate_of_op(sim, op) != FATE_GIVEN_UP)
        broken(sim, "E1", "ttl/%u has a value again that a client has seen gone", op->request.key_index);
    if (put->known_ns != UINT64_MAX && !tag_equal(put->tag, tag) && fate_of_op(sim, op) == FATE_KEPT)
        broken(sim, "renewal", "a value of ttl/%u has two tags", op->request.key_index);
    if (op->request.kind == CLIENT_GET && (put->request.ttl_ms > 0) != (op->ttl_left_ms > 0))
        broken(sim, "E3", "a value of ttl/%u has lost its TTL, or gained one", op->request.key_index);
    if (op->request.kind == CLIENT_GET && put->request.ttl_ms > 0 && is_fair(sim))
        check_in_time(sim, op, value);
    put->tag = tag;
    put->known_ns = u64_min(put->known_ns, sim->now_ns);
}

static uint32_t value_of(const struct sim *sim, const struct client_done *done)
{
    struct slice joined;
    uint32_t value;
    CHECK(client_join(done->pieces, done->piece_count, done->value_bytes, &joined) == AREG_OK);
    CHECK(joined.bytes == sizeof value);
    memcpy(&value, joined.at, sizeof value);
    slice_unref(&joined);
    CHECK(value < sim->expiry->op_count);
    return value;
}

static struct expiry_op *end_op(struct sim *sim, uint32_t client_index, enum areg_error error)
{
    struct expiry_op *op = sim->expiry->running[client_index];
    sim->expiry->running[client_index] = NULL;
    sim->open_op_count--;
    op->end_ns = sim->now_ns;
    op->error = error;
    trace_note(sim, "c%u ends its operation on ttl/%u: %s", client_index + 1, op->request.key_index, error_name(error));
    return op;
}

void expiry_done(struct sim *sim, uint32_t client_index, const struct client_done *done)
{
    struct expiry_op *op = end_op(sim, client_index, done->error);
    op->ttl_left_ms = done->ttl_left_ms;
    workload_count(&sim->report->decided.timed, done->error);
    if (done->error == AREG_OK)
        check_present(sim, op, op->request.kind == CLIENT_GET ? value_of(sim, done) : op->value, done->tag);
    else if (done->error == AREG_ENOTFOUND)
        check_absent(sim, op);
    else if ((done->error == AREG_EINVAL && !is_dropped(sim, op->pool)) || done->error == AREG_EVERSION)
        broken(sim, "outcome", "an operation on ttl/%u was refused: %s", op->request.key_index, done->detail);
}

void expiry_client_died(struct sim *sim, uint32_t client_index)
{
    if (expiry_is_running(sim, client_index))
        end_op(sim, client_index, AREG_EMAYBE);
}

/* ---------------------------------------------------------------- disasters, and the end of a run */

void expiry_linger(struct sim *sim)
{
    const uint64_t until_ns = sim->now_ns + LINGER_NS;
    for (unsigned i = 0; sim->expiry && i < LINGER_STEP_COUNT_MAX && !sim->is_broken && sim_step(sim, until_ns); i++)
        continue;
}

/* An operation of the first client. NULL: there is no room, or the run is over. */
static const struct expiry_op *run(struct sim *sim, struct expiry_request request)
{
    while (sim->expiry->running[0] && !sim->is_broken && sim_step(sim, UINT64_MAX))
        continue;
    const struct expiry_op *op = sim->is_broken ? NULL : expiry_begin(sim, 0, request);
    while (op && op->end_ns == UINT64_MAX && !sim->is_broken && sim_step(sim, UINT64_MAX))
        continue;
    return op;
}

void expiry_replace_lost(struct sim *sim)
{
    if (!expiry_is_possible(sim, 0))
        return;
    const uint32_t op_count_max = sim->expiry->op_count_max;
    sim->expiry->op_count_max = 0; /* Otherwise the client may never be free. */
    for (unsigned i = 0; i < EXPIRY_KEY_COUNT; i++) {
        const struct expiry_op *read = run(sim, (struct expiry_request){CLIENT_GET, .key_index = i});
        if (read && (read->error == AREG_ECORRUPT || read->error == AREG_EUNAVAIL))
            run(sim, (struct expiry_request){CLIENT_PUT, .key_index = i});
    }
    sim->expiry->op_count_max = op_count_max;
}

void expiry_begin_anew(struct sim *sim)
{
    for (uint32_t i = 0; sim->expiry && i < sim->expiry->op_count; i++) {
        struct expiry_op *op = &sim->expiry->ops[i];
        if (fate_of_op(sim, op) == FATE_KEPT)
            continue;
        op->error = op->error == AREG_OK ? AREG_EMAYBE : op->error;
        op->known_ns = op->gone_ns = UINT64_MAX;
    }
}

void expiry_put_all(struct sim *sim, uint64_t ttl_ms)
{
    for (unsigned i = 0; i < EXPIRY_KEY_COUNT && expiry_is_possible(sim, 0); i++)
        run(sim, (struct expiry_request){CLIENT_PUT, i, ttl_ms, false});
}

/* A restart may give a key its whole TTL again, and clocks keep their speed after the faults. */
static uint64_t gone_ns(const struct sim *sim)
{
    uint64_t ttl_ms = 0;
    for (uint32_t i = 0; i < sim->expiry->op_count; i++)
        ttl_ms = u64_max(ttl_ms, sim->expiry->ops[i].request.ttl_ms);
    return (ttl_ms * MS + LATE_NS + AFTERMATH_NS) * (sim->report->fault_counts[FAULT_CLOCK] ? 2 : 1) +
           LATE_DELAY_COUNT * sim->weather.delay_max_ns;
}

static void check_gone(struct sim *sim)
{
    for (unsigned i = 0; i < EXPIRY_KEY_COUNT && expiry_is_possible(sim, 0); i++) {
        const struct expiry_op *read = run(sim, (struct expiry_request){CLIENT_GET, .key_index = i});
        if (read && read->error != AREG_ENOTFOUND && (read->error != AREG_OK || read->ttl_left_ms > 0))
            broken(sim, "E3", "ttl/%u of pool %s is not gone %llu ms after the faults: %s, with %llu ms left", i,
                   pool_of(sim, read->pool)->name, (unsigned long long)(gone_ns(sim) / MS), error_name(read->error),
                   (unsigned long long)read->ttl_left_ms);
    }
}

void expiry_await(struct sim *sim)
{
    if (!sim->expiry || sim->expiry->op_count == 0)
        return;
    sim_pass(sim, gone_ns(sim));
    check_gone(sim);
}

void expiry_check_pools(struct sim *sim)
{
    for (uint32_t i = 0; sim->expiry && i < sim->maps.pool_count && !sim->is_broken; i++) {
        if (is_dropped(sim, i + 1) || sim->maps.pools[i].key_count == 0)
            continue;
        pools_turn_to(sim, 0, sim->maps.pools[i].key_first);
        check_gone(sim);
        pools_turn_to(sim, 0, 0);
    }
}
