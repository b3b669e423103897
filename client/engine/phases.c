/*
 * Runs reads, writes and listings through their phases and across configurations [ARES, read, write]: begins each ask,
 * keeps its results, and decides when the operation is complete.
 */
#include "client/engine/engine.h"

#include "client/dap/excuse.h"
#include "client/dap/room.h"
#include "client/engine/listing.h"
#include "core/ablation.h"
#include "core/base/check.h"
#include "core/cluster/floor.h"
#include "core/cluster/switch_command.h"
#include "core/plant.h"

#include <stdio.h>
#include <stdlib.h>

#define CLOSED_NS UINT64_C(10000000000)

/* ---------------------------------------------------------------- questions */

/* Ask the question of a phase in the present configuration. */
static enum areg_error begin_ask(struct client *client, struct operation *operation, enum operation_state state,
                                 uint64_t now_ns)
{
    struct ask_options options = operation_ask_options(client, operation, now_ns);
    switch (state) {
    case OP_GETTING_TAG:
        /* Writes that began together stay together, in common packets, only if they wait for the same members. */
        options.asks_all = options.asks_all || client->inflight_count > 1;
        return ask_begin_get_tag(&operation->ask, &options, operation->write.value.bytes, now_ns);
    case OP_GETTING_DATA:
        return ask_begin_get_data(&operation->ask, &options, operation->kind == CLIENT_GET, now_ns);
    default:
        CHECK(state == OP_LISTING);
        break;
    }
    options.asks_all |= operation->list.hears_all;
    const enum areg_error error = ask_begin_list_keys(&operation->ask, &options, &operation->list.keys, now_ns);
    if (operation->list.hears_all)
        operation->ask.patience_ns = ask_limit_patience_ns(&operation->ask, ASK_PATIENCE_NS);
    return error;
}

static enum operation_state first_phase(const struct operation *operation)
{
    if (operation_is_write(operation))
        return OP_GETTING_TAG;
    return operation->kind == CLIENT_LIST ? OP_LISTING : OP_GETTING_DATA;
}

static enum areg_error begin_question(struct client *client, struct operation *operation, enum ask_kind kind,
                                      uint64_t now_ns)
{
    const struct ask_options options = operation_ask_options(client, operation, now_ns);
    if (!operation->question)
        operation->question = calloc(1, sizeof *operation->question);
    if (!operation->question)
        return AREG_ENOMEM;
    operation->question->descriptor = operation->next;
    return config_ask_begin(&operation->ask, &options, kind, operation->question, now_ns);
}

/*
 * [ABLATION_PIGGYBACKED_NEXT] The paper's read-config, before and after the phases of an operation. Every reply already
 * carries the successor, so the result is unused: the round only adds its cost. `then` is OP_ENDED after the last
 * phase.
 */
static enum areg_error read_next(struct client *client, struct operation *operation, enum operation_state then,
                                 uint64_t now_ns)
{
    operation->resumed = then;
    const enum areg_error error = begin_question(client, operation, ASK_READ_CONFIG, now_ns);
    if (error == AREG_OK)
        operation_enter(client, operation, OP_READING_NEXT, now_ns);
    return error;
}

/* ---------------------------------------------------------------- putting */

/* Put the carried value into the present configuration, except to members that already have it. */
static void put_carried(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct carried *carried = &operation->carried;
    const struct voters holders = carried->view == operation->view ? carried->holders : (struct voters){0};
    struct coded_value value;
    const struct ask_options options = operation_ask_options(client, operation, now_ns);
    enum areg_error error = carried_give(carried, operation->view, &value);
    if (error == AREG_OK)
        error = ask_begin_put_data(&operation->ask, &options, &value, holders, now_ns);
    operation->ask.is_new_value = operation_has_new_value(operation);
    operation_replace_corrupt(operation);
    coded_value_fini(&value); /* Already empty if the ask took it. */
    operation_enter_or_give_up(client, operation, OP_PUTTING, error, now_ns);
}

/* Before returning a value, write it back to the members that lack it [ARES, read]. */
static void write_back(struct client *client, struct operation *operation, uint64_t now_ns)
{
    if (operation_is_of_reader(client, operation)) {
        settle_read(client, operation, operation->outcome.tag, now_ns);
        return;
    }
    operation->outcome.wrote_back = true;
    if (SWITCHED_OFF(ABLATION_ONE_ROUND_READ))
        operation->carried.holders = (struct voters){0};
    put_carried(client, operation, now_ns);
}

/* Choose the write's final tag, larger than all tags seen, and begin put-data. */
static void put_new_value(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct view *view = operation->view;
    const unsigned n = view->config.member_count;
    struct tag newest = tag_max(operation->write.newest, operation->write.tag_floor);
    if (!PLANTED(PLANT_TAG_REUSE))
        newest = tag_max(newest, client->tag_floor);
    if (tag_source_is_spent(&client->tags))
        tag_source_init(&client->tags, random_next(&client->random));
    struct coded_value value;
    const enum areg_error error = carried_cut(operation, view, &value);
    if (error != AREG_OK) {
        operation_end(client, operation, error);
        return;
    }
    value.entry.tag = tag_source_next(&client->tags, newest);
    if (PLANTED(PLANT_TAG_REUSE))
        value.entry.tag.w = client->tags.random40;
    operation->outcome.tag = value.entry.tag;
    operation->outcome.value_bytes = value.entry.value_bytes;
    if (PLANTED(PLANT_EARLY_CONFIRM))
        confirm_later(client, view, operation->key, value.entry.tag, voters_all(n), now_ns);
    carried_take(&operation->carried, view, &value);
    put_carried(client, operation, now_ns);
}

/* ---------------------------------------------------------------- one phase in one configuration */

/* Begin a phase in the present configuration. */
static void begin(struct client *client, struct operation *operation, enum operation_state phase, uint64_t now_ns)
{
    if (operation->view->config.kind >= POOL_DECIDED && phase != OP_LISTING) {
        struct view *current = sequence_known(client, operation->shard);
        if (operation->has_skipped_absent)
            operation->outcome.detail[0] = 0; /* It calls the value lost, but the predecessor is asked again. */
        decide_begin(client, operation, current->config.index < operation->view->config.index ? current : NULL, now_ns);
        return;
    }
    if (phase == OP_DECIDING) {
        operation_give_up(client, operation, AREG_EUNAVAIL); /* A faulty host has named a plain successor. */
        return;
    }
    if (phase == OP_PUTTING) {
        put_carried(client, operation, now_ns);
        return;
    }
    const enum areg_error error = begin_ask(client, operation, phase, now_ns);
    operation_enter_or_give_up(client, operation, phase, error, now_ns);
}

/* A closed configuration would only name its successor. A restore may undo that, so it is asked again in time. */
static void skip_closed(struct operation *operation, uint64_t now_ns)
{
    const struct view *view = operation->view;
    if (view->closed_ns != 0 && now_ns < view->closed_ns + CLOSED_NS && operation->kind != CLIENT_LIST)
        view_set(&operation->view, view_ref(view->successor));
}

void phase_begin(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const enum operation_state phase = first_phase(operation);
    skip_closed(operation, now_ns);
    if (SWITCHED_OFF(ABLATION_PIGGYBACKED_NEXT) && read_next(client, operation, phase, now_ns) == AREG_OK)
        return;
    begin(client, operation, phase, now_ns);
}

/* Begin the phase in this configuration, whose reference is taken over. */
static void begin_in(struct client *client, struct operation *operation, enum operation_state phase, struct view *view,
                     uint64_t now_ns)
{
    view_set(&operation->view, view);
    begin(client, operation, phase, now_ns);
}

/* ---------------------------------------------------------------- after a phase */

/* End an operation whose tag is complete: every later operation, on any client, will see it. */
static void complete(struct client *client, struct operation *operation, struct voters unconfirmed, uint64_t now_ns)
{
    if (SWITCHED_OFF(ABLATION_PIGGYBACKED_NEXT) && operation->state != OP_READING_NEXT) {
        operation->carried.unconfirmed = unconfirmed;
        if (read_next(client, operation, OP_ENDED, now_ns) == AREG_OK)
            return;
    }
    if (operation_is_write(operation) && operation->write.is_stale) {
        operation_end(client, operation, AREG_ESTALE);
        return;
    }
    confirm_later(client, operation->view, operation->key, operation->outcome.tag, unconfirmed, now_ns);
    const bool has_value = operation_is_write(operation) || !(operation->carried.value.entry.flags & ENTRY_TOMBSTONE);
    operation_end(client, operation, has_value ? AREG_OK : AREG_ENOTFOUND);
}

/* Check a conditional write's expected tag against the tag that a read would return (operation->carried). */
static void compare_with_expected(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct carried *carried = &operation->carried;
    const struct tag current = carried->view ? carried->value.entry.tag : TAG_ZERO;
    if (tag_equal(current, operation->write.expected_tag)) {
        carried_fini(&operation->carried);
        put_new_value(client, operation, now_ns);
        return;
    }
    operation->outcome.tag = current;
    operation->write.is_stale = true;
    /* The caller is told this tag, as if it had read it. So every later read must find it, too: write it back. */
    if (!carried->view || carried->is_complete)
        operation_end(client, operation, AREG_ESTALE);
    else
        write_back(client, operation, now_ns);
}

/* Drop what a get-data has found, and begin a phase in the current configuration. */
static void start_over(struct client *client, struct operation *operation, enum operation_state phase, uint64_t now_ns)
{
    carried_fini(&operation->carried);
    operation->lost_floor = TAG_ZERO;
    operation->has_skipped_absent = false;
    operation->outcome.detail[0] = 0;
    begin_in(client, operation, phase, view_ref(sequence_current(client, operation->shard)), now_ns);
}

/* The size of the current value is known, or the value is lost: ask for room again. */
static void after_measuring(struct client *client, struct operation *operation, uint64_t now_ns)
{
    operation_note_growth(operation);
    start_over(client, operation, OP_GETTING_TAG, now_ns);
}

/* All configurations have been asked for their data. */
static void after_get_data(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct carried *carried = &operation->carried;
    const struct tag found = carried->view ? carried->value.entry.tag : TAG_ZERO;
    if (operation_is_measuring(operation)) {
        after_measuring(client, operation, now_ns);
        return;
    }
    if (tag_compare(found, operation->lost_floor) < 0) {
        if (operation->has_skipped_absent)
            start_over(client, operation, OP_GETTING_DATA, now_ns);
        else
            operation_end(client, operation, AREG_ECORRUPT);
        return;
    }
    if (operation_is_write(operation)) {
        compare_with_expected(client, operation, now_ns);
        return;
    }
    if (!carried->view) {
        operation_end(client, operation, AREG_ENOTFOUND);
        return;
    }
    operation->outcome.tag = carried->value.entry.tag;
    operation->outcome.value_bytes = carried->value.entry.value_bytes;
    const bool is_repeated = SWITCHED_OFF(ABLATION_ONE_ROUND_READ) && operation->kind == CLIENT_GET;
    if ((!carried->is_complete || is_repeated) && !PLANTED(PLANT_NO_WRITE_BACK)) {
        write_back(client, operation, now_ns);
        return;
    }
    const bool is_here = carried->view == operation->view;
    complete(client, operation, is_here ? carried->unconfirmed : (struct voters){0}, now_ns);
}

/* Too few members have shown room for the value. They still take it if it is no larger than the current one. */
static void after_lack_of_room(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct code code = operation->view->config.code;
    const struct voters roomy = voters_minus(voters_all(code.n), operation->write.full);
    const bool is_new_key = tag_is_zero(operation->write.newest);
    if (operation->write.growth != GROWTH_UNKNOWN || (is_new_key && !code_is_quorum(code, QUORUM_WRITE, roomy))) {
        operation_describe(operation, &operation->view->config, operation->write.full, "is full");
        operation_give_up(client, operation, AREG_EFULL);
        return;
    }
    operation->write.is_measuring = true;
    begin_in(client, operation, OP_GETTING_DATA, view_ref(sequence_current(client, operation->shard)), now_ns);
}

/* All configurations have been asked for their tags. */
static void after_get_tag(struct client *client, struct operation *operation, uint64_t now_ns)
{
    if (operation->write.lacks_room) {
        after_lack_of_room(client, operation, now_ns);
        return;
    }
    if (!operation->write.is_conditional || tag_equal(operation->write.newest, operation->write.expected_tag) ||
        PLANTED(PLANT_BASE_IGNORED)) {
        put_new_value(client, operation, now_ns);
        return;
    }
    /*
     * Some member has a newer tag than the expected one. It may be left over from an abandoned write that no read
     * returns, which is no reason to refuse. So find out what a read would return.
     */
    begin_in(client, operation, OP_GETTING_DATA, view_ref(sequence_current(client, operation->shard)), now_ns);
}

static void after_listing(struct client *client, struct operation *operation, uint64_t now_ns)
{
    bool must_ask_all;
    const enum areg_error error = listing_merge_for_application(operation, &must_ask_all);
    if (must_ask_all)
        begin_in(client, operation, OP_LISTING, view_ref(sequence_current(client, operation->shard)), now_ns);
    else
        operation_end(client, operation, error);
}

/* ---------------------------------------------------------------- results of a phase */

/* Keep the value that a get-data has found, if it is the newest so far. */
static void keep_found(struct operation *operation)
{
    struct ask *ask = &operation->ask;
    struct carried *carried = &operation->carried;
    if (ask->chosen < 0)
        return;
    const int order = carried->view ? tag_compare(ask->tag, carried->value.entry.tag) : 1;
    if (order < 0)
        return;
    /* For equal tags, prefer the later configuration's copy: it may need no write-back. */
    const bool was_complete = order == 0 && carried->is_complete;
    carried_take_chosen(operation);
    carried->is_complete = ask->is_complete || was_complete;
    /* Rule R would take a confirmation for handoffs that this configuration lacks. */
    if (!ask->is_complete && code_hands_off(ask->config->code))
        carried->unconfirmed = (struct voters){0};
}

/* Before an ask is closed, save its results or the value that it was putting. */
static enum areg_error keep(struct operation *operation)
{
    struct ask *ask = &operation->ask;
    operation_note_slow(operation);
    switch (operation->state) {
    case OP_GETTING_TAG:
        operation->write.newest = tag_max(operation->write.newest, ask->tag);
        if (ask->is_excusing && !excuse_meets_all_writes(ask))
            operation->write.newest.z += BLIND_LEAP_Z;
        operation->write.full = ask->full;
        operation->write.lacks_room = room_is_lacking(ask);
        operation_note_corrupt(operation);
        return AREG_OK;
    case OP_GETTING_DATA:
        keep_found(operation);
        operation_note_corrupt(operation);
        return AREG_OK;
    case OP_PUTTING:
        carried_take(&operation->carried, operation->view, &ask->value);
        return AREG_OK;
    case OP_LISTING:
        return listing_keep(operation);
    default:
        return AREG_OK;
    }
}

/* ---------------------------------------------------------------- from one configuration to another */

/*
 * A reply has named a later, finalized configuration. It holds all registers, so earlier configurations are no longer
 * asked. The operation keeps its results so far, and the value to be put.
 */
void phase_jump(struct client *client, struct operation *operation, struct view *view, uint64_t now_ns)
{
    const bool is_between =
        operation->state == OP_LINKING || operation->state == OP_SETTLING || operation->state == OP_READING_NEXT;
    const enum operation_state phase = is_between ? operation->resumed : operation->state;
    if (phase == OP_ENDED)
        return; /* It is complete, and only waits for the extra round of read_next(). */
    /* Drop the answers of an unfinished question, but keep a value that was to be put. */
    const enum areg_error error = operation->state == OP_PUTTING ? keep(operation) : AREG_OK;
    CHECK(error == AREG_OK);
    slice_unref(&operation->next);
    operation->lost_floor = TAG_ZERO;
    operation_close_ask(client, operation);
    if (PLANTED(PLANT_OLD_ANSWER) && phase == OP_GETTING_DATA) {
        after_get_data(client, operation, now_ns);
        return;
    }
    begin_in(client, operation, phase, view_ref(view), now_ns);
}

/* Repeat the phase in the successor, whose descriptor is in operation->next. */
static void begin_in_next(struct client *client, struct operation *operation, enum operation_state phase,
                          uint64_t now_ns)
{
    struct slice next = operation->next;
    operation->next = (struct slice){0};
    struct view *view = sequence_successor(client, operation->view, next);
    slice_unref(&next);
    if (view && phase == OP_DECIDING && view->config.kind >= POOL_DECIDED)
        operation->view->closed_ns = now_ns;
    if (view)
        begin_in(client, operation, phase, view, now_ns);
    else
        operation_give_up(client, operation, AREG_ENOMEM);
}

/*
 * Some member has shown a successor: continue the phase there. If only few members have shown it, later operations
 * might not find the successor, nor the value that this operation leaves there. Then a quorum of this configuration has
 * to store the successor first (S9).
 */
static void leave_for_next(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct ask *ask = &operation->ask;
    const enum operation_state phase = operation->state;
    const bool is_known = code_is_quorum(ask->config->code, QUORUM_DECIDE, ask->shown);
    operation->next = slice_ref(ask->next);
    enum areg_error error = keep(operation);
    operation_close_ask(client, operation);
    if (error == AREG_OK &&
        (is_known || PLANTED(PLANT_SKIP_PUT_CONFIG) || (PLANTED(PLANT_CAS_OPEN_PARENT) && phase == OP_DECIDING))) {
        begin_in_next(client, operation, phase, now_ns);
        return;
    }
    operation->resumed = phase;
    if (error == AREG_OK && role_is_limited(client->role)) {
        settle_successor(client, operation, now_ns);
        return;
    }
    if (error == AREG_OK)
        error = begin_question(client, operation, ASK_WRITE_CONFIG, now_ns);
    operation_enter_or_give_up(client, operation, OP_LINKING, error, now_ns);
}

static void end_reading(struct client *client, struct operation *operation, uint64_t now_ns)
{
    operation_close_ask(client, operation);
    complete(client, operation, operation->carried.unconfirmed, now_ns);
}

/* With a longer prefix, the detail could lose the end of its command. */
enum { SHOWN_PREFIX_BYTES_MAX = 32 };

/* The prefix of a pool in which the operation would work, if it is short and safe to print; otherwise NULL. */
static const char *fitting_prefix(const struct cluster *cluster, const struct operation *operation)
{
    for (const struct pool *pool = cluster->pools; pool < cluster->pools + cluster->pool_count; pool++) {
        unsigned bytes = 0;
        while (pool->prefix[bytes] > ' ' && pool->prefix[bytes] <= '~')
            bytes++;
        const bool fits =
            pool->kind >= (operation->least_pool == POOL_TRANSACTIONAL ? POOL_TRANSACTIONAL : POOL_DECIDED);
        if (fits && bytes > 0 && bytes <= SHOWN_PREFIX_BYTES_MAX && !pool->prefix[bytes])
            return pool->prefix;
    }
    return NULL;
}

void phase_refuse_pool(struct client *client, struct operation *operation)
{
    const struct pool *first = cluster_pool_of_shard(client->cluster, operation->shard);
    const char *name = first ? first->name : client->pool.name;
    const char *prefix = client_pool(client) ? NULL : fitting_prefix(client->cluster, operation);
    const char *lack =
        operation->least_pool == POOL_TRANSACTIONAL ? "its keys cannot expire" : "it has no compare-and-set";
    char command[SWITCH_COMMAND_BYTES];
    char advice[SHOWN_PREFIX_BYTES_MAX + 48] = "to change that";
    if (prefix)
        snprintf(advice, sizeof advice, "use a key under %.*s or", SHOWN_PREFIX_BYTES_MAX, prefix);
    snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
             "pool %s is not transactional, so %s; %s, as an admin, run: %s", name,
             operation->is_of_transaction ? "it has no transactions" : lack, advice,
             switch_command_print(name, operation->view->config.code, command));
    operation_end(client, operation, AREG_EINVAL);
}

/* The phase is over in the last configuration. */
static void finish_phase(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const enum operation_state phase = operation->state;
    const struct voters all = voters_all(operation->view->config.member_count);
    const enum areg_error error = keep(operation);
    operation_close_ask(client, operation);
    if (error != AREG_OK) {
        operation_give_up(client, operation, error);
        return;
    }
    if (operation->least_pool > POOL_PLAIN && phase == first_phase(operation)) {
        phase_refuse_pool(client, operation);
        return;
    }
    switch (phase) {
    case OP_GETTING_TAG:
        after_get_tag(client, operation, now_ns);
        break;
    case OP_GETTING_DATA:
        after_get_data(client, operation, now_ns);
        break;
    case OP_PUTTING:
        complete(client, operation, all, now_ns);
        break;
    case OP_LISTING:
        after_listing(client, operation, now_ns);
        break;
    case OP_LINKING:
        begin_in_next(client, operation, operation->resumed, now_ns);
        break;
    case OP_READING_NEXT:
        begin(client, operation, operation->resumed, now_ns);
        break;
    default:
        CHECK(!"an operation that asks nothing has no answer");
    }
}

static bool jump_if_retired(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct ask *ask = &operation->ask;
    if (ask->later.bytes == 0)
        return false;
    struct view *view = sequence_view(client, ask->later);
    if (!view)
        return false;
    sequence_advance(client, view);
    phase_jump(client, operation, view, now_ns);
    view_unref(view);
    return true;
}

/*
 * A closed configuration decides nothing more. The answers of a quorum only show whether the successor is stored.
 * `first` is empty if all members of that quorum have corrupt records.
 */
static void proceed_deciding(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct ask *ask = &operation->ask;
    const bool is_closed = ask->next.bytes > 0 && !decision_asks_parent(&operation->decision);
    if (is_closed && (ask->state != ASK_WAITING || ask->first.bits || ask->is_excusing))
        leave_for_next(client, operation, now_ns);
    else
        decide_proceed(client, operation, now_ns);
}

/* Whether a worker has found a complete tag that refutes the base. After a switch, a floor tag may match any base. */
static bool is_settled_stale(const struct operation *operation)
{
    const struct tag found = operation->ask.settled.tag;
    return !tag_equal(found, operation->write.expected_tag) && !tag_is_floor(found);
}

/* A worker has read the register in place of an overrun get-data, or has failed to. */
static void after_overrun(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct ask *ask = &operation->ask;
    const bool has_result = ask->state == ASK_DONE && ask->settled.result != SETTLED_NOTHING;
    if (has_result && !operation_is_write(operation)) {
        settle_end_read(client, operation);
    } else if (has_result && is_settled_stale(operation)) {
        operation->outcome.tag = ask->settled.tag;
        operation_end(client, operation, AREG_ESTALE);
    } else if (operation->resumed == OP_DECIDING) {
        phase_jump(client, operation, operation->view, now_ns);
    } else {
        operation_close_ask(client, operation);
        start_over(client, operation, OP_GETTING_DATA, now_ns);
    }
}

static void proceed_settling(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct ask *ask = &operation->ask;
    if (ask->state == ASK_WAITING) {
        operation_settle(client, operation);
    } else if (settle_has_no_tag(&ask->settle)) {
        after_overrun(client, operation, now_ns);
    } else if (ask->state == ASK_FAILED) {
        operation_give_up(client, operation, ask->error);
    } else if (ask->settled.result == SETTLED_NOTHING) {
        /* The only host that has the successor or the value may be down by now. */
        phase_jump(client, operation, operation->view, now_ns);
    } else if (ask->settle.goal == SETTLE_SUCCESSOR) {
        operation_close_ask(client, operation);
        begin_in_next(client, operation, operation->resumed, now_ns);
    } else {
        settle_end_read(client, operation);
    }
}

void phase_proceed(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct ask *ask = &operation->ask;
    if (operation->state == OP_READING_NEXT && operation->resumed == OP_ENDED) {
        if (ask->state == ASK_WAITING && ask->later.bytes == 0)
            operation_settle(client, operation);
        else
            end_reading(client, operation, now_ns);
        return;
    }
    if (jump_if_retired(client, operation, now_ns) || settle_overrun(client, operation, now_ns))
        return;
    if (operation->state == OP_DECIDING) {
        proceed_deciding(client, operation, now_ns);
        return;
    }
    if (operation->state == OP_SETTLING) {
        proceed_settling(client, operation, now_ns);
        return;
    }
    const bool is_lost = ask->state == ASK_FAILED && ask->error == AREG_ECORRUPT && ask->next.bytes > 0;
    if (ask->state == ASK_FAILED && ask->error == AREG_ECORRUPT && !is_lost && operation_is_measuring(operation)) {
        operation_close_ask(client, operation);
        after_measuring(client, operation, now_ns);
        return;
    }
    if (ask->state == ASK_FAILED && !is_lost) {
        operation_give_up(client, operation, ask->error);
        return;
    }
    if (is_lost) {
        /* Values that were written after the successor was known are stored only there, and may be newer. */
        if (operation->state == OP_GETTING_DATA)
            operation_note_lost(operation);
        leave_for_next(client, operation, now_ns);
        return;
    }
    /* A put has to be complete in the last configuration only, so do not wait for this one. */
    const bool has_next = ask->next.bytes > 0 && operation->state != OP_LINKING && operation->state != OP_READING_NEXT;
    if (has_next && (ask->state == ASK_DONE || operation->state == OP_PUTTING))
        leave_for_next(client, operation, now_ns);
    else if (ask->state == ASK_WAITING)
        operation_settle(client, operation);
    else
        finish_phase(client, operation, now_ns);
}
