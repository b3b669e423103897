#include "sim/subjects/sessions.h"

#include "client/call/session.h"
#include "core/cluster/floor.h"
#include "sim/inside.h"

#include <stdlib.h>
#include <string.h>

enum { CHAIN_COUNT = 8, FUNCTION_COUNT_MAX = 5, HIT_TRY_COUNT = 3 };
/* The checks look only at so many of the latest operations. That can hide a violation, but never invent one. */
enum { LOOK_BACK_COUNT = 256 };

/** A session, and what the checks know about it without its barrier and its token. */
struct chain {
    struct session session;
    uint32_t client_index;
    unsigned functions_left;
    uint32_t first_op;  /* earlier operations began before its last step, so it cannot adopt them */
    uint64_t causes_ns; /* what had completed by then may be a cause of something that it has read or written */
    struct tag met[SIM_KEY_MAX];
};

struct sim_sessions {
    struct sim *sim;
    struct random_source random;
    uint32_t first_op; /* as in struct losses */
    struct chain chains[CHAIN_COUNT];
    struct cache caches[SIM_CLIENT_MAX];
    uint32_t lives[SIM_CLIENT_MAX]; /* of the clients that have filled them */
};

static struct cache_name name_of(const struct sim *sim, uint32_t key_index)
{
    return cache_name_of("", slice_borrow(sim->keys[key_index].text, sim->keys[key_index].text_bytes));
}

/** Cached in place of a value, whose bytes a put does not keep. */
struct stand_in {
    uint64_t value_digest;
    uint64_t value_bytes;
};

static void read_from(struct sim_op *op, const struct cached *entry)
{
    struct stand_in value;
    CHECK(entry->piece_count == 1 && entry->value_bytes == sizeof value);
    memcpy(&value, entry->pieces[0].at, sizeof value);
    op->kind = CLIENT_GET;
    op->value_digest = value.value_digest;
    op->value_bytes = (uint32_t)value.value_bytes;
}

/* ---------------------------------------------------------------- K1 and K2 */

static const struct sim_op *first_looked_at(const struct sim *sim)
{
    return sim->ops + u64_max(sim->losses.first_op, sim->op_count - u64_min(sim->op_count, LOOK_BACK_COUNT));
}

static bool shows_version(const struct sim_op *op)
{
    return op->has_ended && op->kind != CLIENT_LIST && (op->error == AREG_OK || op->error == AREG_ENOTFOUND) &&
           !tag_is_floor(op->tag);
}

static struct tag completed_by(const struct sim *sim, uint32_t key_index, uint64_t time_ns)
{
    struct tag completed = TAG_ZERO;
    for (const struct sim_op *op = first_looked_at(sim); op < sim->ops + sim->op_count; op++)
        if (op->key_index == key_index && shows_version(op) && op->end_ns <= time_ns)
            completed = tag_max(completed, op->tag);
    return completed;
}

/* The writer may have known all that had completed when its write began. A put is found by its unique value. */
static void meet(const struct sim *sim, struct chain *chain, const struct sim_op *read)
{
    if (!tag_is_floor(read->tag))
        chain->met[read->key_index] = tag_max(chain->met[read->key_index], read->tag);
    for (const struct sim_op *op = first_looked_at(sim); op < sim->ops + sim->op_count; op++) {
        const bool is_its_put = op->kind == CLIENT_PUT && read->kind != CLIENT_DEL && read->error == AREG_OK &&
                                op->value_digest == read->value_digest && op->value_bytes == read->value_bytes;
        const bool is_its_delete = op->kind == CLIENT_DEL && shows_version(op) && tag_equal(op->tag, read->tag);
        if (op->key_index == read->key_index && !op->is_step && (is_its_put || is_its_delete))
            chain->causes_ns = u64_max(chain->causes_ns, op->start_ns);
    }
}

static void check_hit(struct sim *sim, struct chain *chain, uint32_t key_index, const struct cached *entry)
{
    const char *key = sim->keys[key_index].text;
    const struct tag cause = tag_max(chain->met[key_index], completed_by(sim, key_index, chain->causes_ns));
    if (tag_compare(entry->tag, cause) < 0)
        broken(sim, "K1", "%s: a session reads tag " TAG_FORMAT ", although it depends on " TAG_FORMAT, key,
               TAG_ARGUMENTS(entry->tag), TAG_ARGUMENTS(cause));
    const struct tag aged = completed_by(sim, key_index, sim->now_ns - u64_min(sim->now_ns, chain->session.max_age_ns));
    if (tag_compare(entry->tag, aged) < 0)
        broken(sim, "K2", "%s: a session reads tag " TAG_FORMAT ", which " TAG_FORMAT " replaced over max_age ago", key,
               TAG_ARGUMENTS(entry->tag), TAG_ARGUMENTS(aged));
    struct sim_op read = {.key_index = key_index, .tag = entry->tag};
    read_from(&read, entry);
    meet(sim, chain, &read);
    sim->report->sessions.hits++;
}

/* ---------------------------------------------------------------- chains */

static void begin_chain(struct sim_sessions *sessions, struct chain *chain)
{
    for (uint32_t i = 0; i < sessions->sim->options.key_count; i++)
        chain->met[i] = TAG_ZERO;
    chain->causes_ns = 0;
    chain->first_op = sessions->sim->op_count;
    chain->functions_left = 1 + (unsigned)random_below(&sessions->random, FUNCTION_COUNT_MAX);
    session_init(&chain->session, MS << random_below(&sessions->random, 20));
}

static void begin_function(struct sim_sessions *sessions, struct chain *chain, uint32_t client_index)
{
    struct sim *sim = sessions->sim;
    chain->client_index = client_index;
    chain->first_op = sim->op_count;
    if (--chain->functions_left == 0) {
        begin_chain(sessions, chain);
        return;
    }
    char token[AREG_SESSION_TEXT_BYTES];
    session_print(&chain->session, token);
    session_init(&chain->session, chain->session.max_age_ns);
    CHECK(session_load(&chain->session, &sessions->caches[client_index], token, sim->now_ns));
    sim->report->sessions.tokens++;
}

/* As if the session had run this operation. */
static void adopt(struct sim *sim, struct chain *chain, struct cache *cache, const struct sim_op *op)
{
    if (op->kind == CLIENT_STAT || (op->error != AREG_OK && op->error != AREG_ENOTFOUND))
        return;
    if (op->kind == CLIENT_DEL || op->error == AREG_ENOTFOUND)
        session_include(&chain->session, sim->now_ns);
    else
        session_note(&chain->session, cache, (struct session_key){name_of(sim, op->key_index), op->tag}, sim->now_ns);
    meet(sim, chain, op);
    chain->first_op = sim->op_count;
}

static void step_chain(struct sim_sessions *sessions, struct chain *chain, uint32_t op_index)
{
    struct sim *sim = sessions->sim;
    const struct sim_op *op = &sim->ops[op_index];
    struct cache *cache = &sessions->caches[op->client_index];
    const bool is_here = chain->client_index == op->client_index;
    if (is_here && op_index >= chain->first_op && random_below(&sessions->random, 2))
        adopt(sim, chain, cache, op);
    else if (random_below(&sessions->random, 8) == 0)
        begin_function(sessions, chain, op->client_index);
    else if (!is_here)
        return;
    for (uint64_t i = random_below(&sessions->random, HIT_TRY_COUNT + 1); i > 0; i--) {
        const uint32_t key_index = (uint32_t)random_below(&sessions->random, sim->options.key_count);
        const struct cached *entry = session_hit(&chain->session, cache, name_of(sim, key_index), sim->now_ns);
        if (entry && fate_of(sim, key_index) == FATE_KEPT) {
            check_hit(sim, chain, key_index, entry);
            chain->first_op = sim->op_count;
        }
    }
}

/* ---------------------------------------------------------------- caches */

/* Values of any size are checked by a stat, since most are small here. */
static void tell_cache(struct sim *sim, struct cache *cache, struct sim_op *op)
{
    const struct cache_sighting sighting = {name_of(sim, op->key_index), op->tag, op->start_ns, op->end_ns};
    const struct stand_in value = {op->value_digest, op->value_bytes};
    const struct slice piece = slice_borrow(&value, sizeof value);
    const struct cache_outcome outcome = {op->kind, op->error, op->kind == CLIENT_DEL ? NULL : &piece, 1};
    const struct cached *entry = cache_end(cache, &sighting, &outcome);
    if (entry) {
        read_from(op, entry);
        sim->report->sessions.checked++;
    }
}

/* After a lapse, clients start anew. */
static void restart(struct sim_sessions *sessions)
{
    sessions->first_op = sessions->sim->losses.first_op;
    for (uint32_t i = 0; i < sessions->sim->options.client_count; i++)
        cache_clear(&sessions->caches[i]);
    for (unsigned i = 0; i < CHAIN_COUNT; i++)
        begin_chain(sessions, &sessions->chains[i]);
}

static void take_outcome(uint32_t op_index, const struct client_done *done, void *arg)
{
    (void)done;
    struct sim_sessions *sessions = arg;
    struct sim *sim = sessions->sim;
    struct sim_op *op = &sim->ops[op_index];
    if (op->kind == CLIENT_LIST || op->key_index >= sim->options.key_count || op_index < sim->losses.first_op ||
        fate_of(sim, op->key_index) != FATE_KEPT)
        return;
    if (sessions->first_op != sim->losses.first_op)
        restart(sessions);
    if (sessions->lives[op->client_index] != op->client_life)
        cache_clear(&sessions->caches[op->client_index]);
    sessions->lives[op->client_index] = op->client_life;
    tell_cache(sim, &sessions->caches[op->client_index], op);
    for (unsigned i = 0; i < CHAIN_COUNT; i++)
        step_chain(sessions, &sessions->chains[i], op_index);
}

struct sim_sessions *sessions_create(struct sim *sim)
{
    if (!sim->options.has_sessions)
        return NULL;
    struct sim_sessions *sessions = calls_allocate(sizeof *sessions);
    sessions->sim = sim;
    sessions->random.state = sim->options.seed ^ UINT64_C(0x6361636865);
    /* From no room at all to room for some hundred values. */
    for (uint32_t i = 0; i < sim->options.client_count; i++)
        cache_resize(&sessions->caches[i], (size_t)256 << random_below(&sessions->random, 10));
    restart(sessions);
    sim->on_done = take_outcome;
    sim->on_done_arg = sessions;
    sim->report->sessions.runs = 1;
    return sessions;
}

void sessions_free(struct sim_sessions *sessions)
{
    for (uint32_t i = 0; sessions && i < SIM_CLIENT_MAX; i++)
        cache_clear(&sessions->caches[i]);
    free(sessions);
}
