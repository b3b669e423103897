/*
 * Move one register from a configuration, the source, to its successor, the target [ARES, update-config;
 * docs/internals/protocol.md, "The transfer"]: get-data from members of the source that know the target, then put-data
 * to the target. Members that had the same fragment before copy it on their own disk: mostly, only new members receive
 * any, and the worker fetches just these from the members that they replace. A small value comes with the worker's page
 * of keys, and its move begins with the put-data.
 *
 * Hosts also ask the members of one configuration for listings, for a value to repair, and whether they know of another
 * incarnation of this host. Those questions are here, too.
 */
#include "client/engine/engine.h"

#include "client/dap/excuse.h"
#include "client/engine/listing.h"
#include "core/ablation.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"

#include <stdlib.h>
#include <string.h>

struct voters move_adopters(const struct config *source, const struct config *target)
{
    struct voters adopters = {0};
    for (unsigned i = 0; i < target->member_count && !SWITCHED_OFF(ABLATION_ADOPT); i++) {
        const int before = config_member_index(source, &target->members[i].id);
        if (before < 0 || !code_same_fragment(source->code, (unsigned)before, target->code, i))
            continue;
        const uint64_t incarnation = source->members[before].incarnation;
        if (incarnation == 0 || incarnation == target->members[i].incarnation)
            voters_add(&adopters, i);
    }
    return adopters;
}

struct voters move_receivers(const struct config *source, const struct config *target)
{
    return voters_minus(code_holders(target->code), move_adopters(source, target));
}

/*
 * The replaced members, if they have the fragments that the receivers need, and these are less than the value. A member
 * that is replaced by itself has lost its fragments.
 */
static struct voters donors_of(const struct config *source, const struct config *target)
{
    const struct voters receivers = move_receivers(source, target);
    bool can_copy = code_equal(source->code, target->code) && voters_count(receivers) < source->code.k &&
                    !SWITCHED_OFF(ABLATION_TWO_STEP_GET_DATA);
    for (unsigned i = 0; i < target->member_count && can_copy; i++)
        can_copy = !voters_has(receivers, i) || !host_id_equal(&source->members[i].id, &target->members[i].id);
    return can_copy ? receivers : (struct voters){0};
}

/* A donor that is silent would hold up every move until its reply is late. */
static bool can_use_donors(struct client *client, const struct operation *operation, uint64_t now_ns)
{
    for (unsigned i = 0; i < operation->source->config.member_count; i++)
        if (voters_has(operation->move.donors, i) && peer_is_absent(client, operation->source->peers[i], now_ns))
            return false;
    return true;
}

static enum areg_error submit_registration(struct operation *operation, const struct client_op *op)
{
    const struct config *config = &operation->source->config;
    if (config->member_count == 1 || config_member_index(config, &op->move.registration.host) < 0)
        return AREG_EINVAL;
    operation->question = calloc(1, sizeof *operation->question);
    if (!operation->question)
        return AREG_ENOMEM;
    operation->question->registration = op->move.registration;
    return AREG_OK;
}

static enum areg_error submit_rebuild(struct operation *operation, const struct client_op *op)
{
    operation->move.needs_value = op->move.wants_fragment;
    operation->move.worker = op->move.registration;
    operation->move.preferred = op->move.preferred;
    const int own = config_member_index(&operation->source->config, &op->move.registration.host);
    operation->move.donors = op->move.handoff.bits || own < 0 ? op->move.handoff : voters_only((unsigned)own);
    return own >= 0 || !op->move.wants_fragment ? AREG_OK : AREG_EINVAL;
}

static enum areg_error submit_order(struct client *client, struct operation *operation,
                                    const struct rescue_order *order)
{
    operation->has_order = true;
    operation->order = *order;
    operation->order.earlier = (struct slice){0};
    if (order->earlier.bytes == 0)
        return AREG_OK;
    operation->earlier = sequence_view(client, order->earlier);
    if (!operation->earlier)
        return AREG_ENOMEM;
    return config_id_equal(operation->earlier->config.id, operation->source->config.parent) ? AREG_OK : AREG_EINVAL;
}

/* A rescue has its own rules for reading, and LDR's lists have no fragments. */
static void submit_listing(struct operation *operation, const struct client_op *op)
{
    const struct config *source = &operation->source->config;
    const int own = config_member_index(source, &op->move.registration.host);
    operation->list.keys.wants_values =
        op->list.wants_values && op->list.parts != 0 && !op->move.order && dap_ask_of(source->code) == &treas_ask;
    operation->list.near = (struct voters){0};
    if (own >= 0 && !SWITCHED_OFF(ABLATION_DIRECT_TRANSFER))
        voters_add(&operation->list.near, (unsigned)own);
}

/* Carry the value from the page of keys, encoded for the target. */
static enum areg_error submit_listed(struct operation *operation, const struct listed_key *listed)
{
    struct view *target = operation->target;
    struct coded_value *value = &operation->carried.value;
    const struct voters all = voters_all(target->config.member_count);
    const enum areg_error error = codec_encode(target->codec, listed->content, all, value->fragments);
    if (error != AREG_OK)
        return error;
    value->entry = (struct entry){.tag = listed_stored_tag(listed),
                                  .value_digest = listed->value_digest,
                                  .value_bytes = listed->value_bytes,
                                  .flags = listed->is_tombstone ? ENTRY_TOMBSTONE : 0};
    value->present = all;
    value->summed = (struct voters){0};
    lineage_set(&value->lineage, listed->lineage);
    operation->carried.view = view_ref(target);
    operation->carried.holders = operation->carried.unconfirmed = (struct voters){0};
    operation->carried.is_complete = false;
    operation->move.is_listed = true;
    return AREG_OK;
}

/* A worker submits thousands of operations about the same configurations. One reference; NULL: as sequence_view(). */
static struct view *view_like_last(struct client *client, struct view **last, struct slice descriptor)
{
    if (!*last || !slice_equal((*last)->descriptor, descriptor))
        view_set(last, sequence_view(client, descriptor));
    return view_ref(*last);
}

static uint64_t member_down_ns(struct client *client, uint64_t now_ns, const struct view *view, const struct map *map)
{
    uint64_t down_ns = 0;
    for (unsigned i = 0; view && i < view->config.member_count; i++) {
        const struct member *member = &view->config.members[i];
        const int position = client->peers[view->peers[i]].is_up ? -1 : map_host_index(map, &member->id);
        if (position >= 0 && map->hosts[position].weight > 0 &&
            strcmp(map->hosts[position].address, member->address) == 0)
            down_ns = u64_max(down_ns, peer_down_ns(client, view->peers[i], now_ns));
    }
    return down_ns;
}

uint64_t client_member_down_ns(struct client *client, uint64_t now_ns, struct slice source, struct slice target,
                               const struct map *map)
{
    struct view *from = view_like_last(client, &client->last_source, source);
    struct view *to = view_like_last(client, &client->last_target, target);
    uint64_t down_ns = member_down_ns(client, now_ns, from, map);
    if (to && code_hands_off(to->config.code))
        down_ns = u64_max(down_ns, member_down_ns(client, now_ns, to, map));
    view_unref(from);
    view_unref(to);
    return down_ns;
}

enum areg_error move_submit(struct client *client, struct operation *operation, const struct client_op *op)
{
    operation->source = op->move.target.bytes > 0 ? view_like_last(client, &client->last_source, op->move.source)
                                                  : sequence_view(client, op->move.source);
    if (!operation->source)
        return AREG_ENOMEM;
    operation->shard = operation->source->config.shard;
    if (op->kind == CLIENT_REGISTER)
        return submit_registration(operation, op);
    if (op->kind == CLIENT_REBUILD)
        return submit_rebuild(operation, op);
    if (op->kind == CLIENT_LIST && op->move.target.bytes == 0)
        return AREG_OK;
    operation->target = view_like_last(client, &client->last_target, op->move.target);
    if (!operation->target)
        return AREG_ENOMEM;
    const struct config *source = &operation->source->config;
    const struct config *target = &operation->target->config;
    if (target->shard != source->shard || !config_id_equal(target->parent, source->id))
        return AREG_EINVAL;
    if (op->kind == CLIENT_MOVE) {
        operation->move.donors = op->move.order || op->move.listed ? (struct voters){0} : donors_of(source, target);
        operation->move.needs_value =
            (move_receivers(source, target).bits && !operation->move.donors.bits) ||
            (op->move.order && (op->move.order->earlier.bytes || target->kind >= POOL_DECIDED));
        operation->move.worker = op->move.registration;
        operation->move.bytes = 0;
        operation->move.target_check = TARGET_UNREAD;
        operation->move.salvages_target = operation->move.is_listed = false;
    } else {
        submit_listing(operation, op);
    }
    if (op->move.order)
        return submit_order(client, operation, op->move.order);
    return op->kind == CLIENT_MOVE && op->move.listed ? submit_listed(operation, op->move.listed) : AREG_OK;
}

/* Ask the members of the present configuration. Answers of source members count only if they show the target: then a
 * write that completes there later is shown the target, too, and continues there. */
static void ask_members(struct client *client, struct operation *operation, enum operation_state state, uint64_t now_ns)
{
    const bool is_in_target = operation->view == operation->target;
    struct ask_options options = operation_ask_options(client, operation, now_ns);
    if (operation->target && !is_in_target)
        options.link = operation->target->descriptor;
    if (operation->has_order && (!is_in_target || operation->move.is_salvaging))
        salvage_set_options(operation, &options);
    if (operation->kind == CLIENT_MOVE && !is_in_target)
        options.donors = operation->move.donors;
    options.is_for_repair = operation->kind == CLIENT_REBUILD;
    options.preferred = options.is_for_repair ? operation->move.preferred : TAG_ZERO;
    const int own = options.is_for_repair ? config_member_index(options.config, &operation->move.worker.host) : -1;
    if (own >= 0) /* Do not count on its fragment. */
        voters_add(&options.slow, (unsigned)own);
    const bool is_with_handoffs = options.is_for_repair && code_hands_off(options.config->code);
    if (is_with_handoffs && operation->move.needs_value) /* Another member may have that very fragment. */
        options.donors = operation->move.donors;
    const bool wants_value = (operation->move.needs_value && !is_with_handoffs) || is_in_target;
    enum areg_error error;
    if (state == OP_REGISTERING)
        error = config_ask_begin(&operation->ask, &options, ASK_REGISTER, operation->question, now_ns);
    else if (state == OP_LISTING)
        error = ask_begin_list_keys(&operation->ask, &options, &operation->list.keys, now_ns);
    else
        error = ask_begin_get_data(&operation->ask, &options, wants_value, now_ns);
    /* A rescue looks there before it gives a value up. After a restore, a quorum may have too few of its fragments. */
    const bool is_last_hope = is_in_target && operation->has_order;
    const bool is_thorough = (is_with_handoffs && !operation->move.needs_value) || !tag_is_zero(options.preferred);
    if (state == OP_LISTING ? operation->list.hears_all : is_last_hope || is_thorough)
        operation->ask.patience_ns = ASK_PATIENCE_NS;
    operation_enter_or_give_up(client, operation, state, error, now_ns);
}

/* The candidate to move: what get-data has chosen. */
static struct coded_value *chosen_value(struct ask *ask)
{
    if (PLANTED(PLANT_SECOND_NEWEST) && ask->chosen > 0 &&
        voters_count(ask->candidates[ask->chosen - 1].value.present) >= ask->config->code.k)
        return &ask->candidates[ask->chosen - 1].value;
    return &ask->candidates[ask->chosen].value;
}

/* Put the carried value into the target. If it is the source's, members may have their fragments already. */
static void put_carried(struct client *client, struct operation *operation, bool is_of_source, uint64_t now_ns)
{
    struct coded_value value;
    view_set(&operation->view, view_ref(operation->target));
    if (operation->move.target_check == TARGET_DUE) {
        operation->lost_floor = TAG_ZERO;
        ask_members(client, operation, OP_GETTING_DATA, now_ns);
        return;
    }
    const struct ask_options options = operation_ask_options(client, operation, now_ns);
    const struct voters adopters = move_adopters(&operation->source->config, &operation->target->config);
    const struct voters nobody = {0};
    enum areg_error error = carried_give(&operation->carried, operation->target, &value);
    operation->outcome.tag = value.entry.tag;
    if (error == AREG_OK)
        error = ask_begin_move(&operation->ask, &options, &value, is_of_source ? adopters : nobody, now_ns);
    operation->ask.plan.preferred = move_receivers(&operation->source->config, &operation->target->config);
    operation_replace_corrupt(operation);
    coded_value_fini(&value);
    carried_fini(&operation->carried);
    operation_enter_or_give_up(client, operation, OP_PUTTING, error, now_ns);
}

/* If the move has to begin again, it reads the source like any other. */
static void put_listed(struct client *client, struct operation *operation, uint64_t now_ns)
{
    operation->move.is_listed = false;
    if (operation->target->config.kind >= POOL_DECIDED)
        decide_begin_move(client, operation, now_ns);
    else
        put_carried(client, operation, true, now_ns);
}

void move_begin(struct client *client, struct operation *operation, uint64_t now_ns)
{
    static const enum operation_state states[] = {[CLIENT_LIST] = OP_LISTING,
                                                  [CLIENT_REGISTER] = OP_REGISTERING,
                                                  [CLIENT_MOVE] = OP_GETTING_DATA,
                                                  [CLIENT_REBUILD] = OP_GETTING_DATA};
    if (operation->kind == CLIENT_MOVE) {
        operation->lost_floor = operation->move.newest = TAG_ZERO;
        operation->move.takes_older = false;
        operation->move.is_salvaging = operation->has_order;
        operation->move.needs_value |= !can_use_donors(client, operation, now_ns);
        if (operation->move.is_listed) {
            put_listed(client, operation, now_ns);
            return;
        }
        carried_fini(&operation->carried);
    }
    const bool begins_in_target = operation->kind == CLIENT_MOVE && operation->move.salvages_target;
    view_set(&operation->view, view_ref(begins_in_target ? operation->target : operation->source));
    if (operation->kind == CLIENT_MOVE && operation->target->config.kind >= POOL_DECIDED && !operation->has_order) {
        view_set(&operation->view, view_ref(operation->target));
        decide_begin(client, operation, operation->source, now_ns);
        return;
    }
    ask_members(client, operation, states[operation->kind], now_ns);
}

static void put(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct ask *ask = &operation->ask;
    if (ask->chosen < 0) {
        operation_end(client, operation, AREG_OK); /* No write to this register has ever completed. */
        return;
    }
    carried_take(&operation->carried, operation->view, chosen_value(ask));
    operation_close_ask(client, operation);
    put_carried(client, operation, operation->view == operation->source, now_ns);
}

/*
 * The value is lost in the source. But a client may have written or deleted the register since the target became known.
 * Then the target has a tag that is at least as new as any that can have completed in the source, and there is nothing
 * to move. Only make sure that every later operation finds that tag.
 */
static void look_in_target(struct client *client, struct operation *operation, uint64_t now_ns)
{
    view_set(&operation->view, view_ref(operation->target));
    ask_members(client, operation, OP_GETTING_DATA, now_ns);
}

/* The target's value is not known to be new enough. But it may be the newest that is left. */
static void keep_older_of_target(struct operation *operation)
{
    struct ask *ask = &operation->ask;
    const bool takes_older = operation->order.is_forced || operation->order.on_lost == ON_LOST_OLDER;
    if (takes_older && ask->state == ASK_DONE && ask->chosen >= 0 &&
        (!operation->carried.view || tag_compare(ask->tag, operation->carried.value.entry.tag) > 0))
        carried_take(&operation->carried, operation->target, &ask->candidates[ask->chosen].value);
}

/* The value is lost in the target, too. A rescue may write another one, as any client would. */
static void put_substitute(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct tag newest = tag_max(operation->move.newest, ask_newest_known(&operation->ask));
    if (operation->has_order)
        keep_older_of_target(operation);
    if (!operation->has_order || !salvage_substitute(operation)) {
        operation_close_ask(client, operation);
        operation_end(client, operation, AREG_ECORRUPT);
        return;
    }
    operation_close_ask(client, operation);
    if (tag_source_is_spent(&client->tags))
        tag_source_init(&client->tags, random_next(&client->random));
    operation->carried.value.entry.tag = tag_source_next(&client->tags, newest);
    put_carried(client, operation, false, now_ns);
}

/*
 * Whether the value that was found in the target needs no put. A confirmation does not show that: a read also confirms
 * a value there that is complete only in the source, unless the code has handoffs.
 */
static bool has_arrived(const struct ask *ask)
{
    const struct code code = ask->config->code;
    return ask->is_complete &&
           (ask->chosen < 0 || code_hands_off(code) || code_is_quorum(code, QUORUM_WRITE, ask_chosen_holders(ask)));
}

static void after_target(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct ask *ask = &operation->ask;
    const struct tag found = ask->chosen >= 0 ? ask->tag : TAG_ZERO;
    const bool has_value = operation->carried.view && tag_is_zero(operation->lost_floor);
    const struct tag tag = operation->carried.value.entry.tag;
    operation_note_corrupt(operation);
    operation->move.target_check = TARGET_READ;
    if (has_value && (ask->state == ASK_DONE ? tag_compare(found, tag) < 0
                                             : excuse_meets_all_writes(ask) && tag_compare(ask->floor, tag) <= 0)) {
        operation_close_ask(client, operation);
        put_carried(client, operation, false, now_ns);
    } else if (ask->state == ASK_FAILED || tag_compare(found, operation->lost_floor) < 0) {
        put_substitute(client, operation, now_ns);
    } else if (has_arrived(ask)) {
        operation_end(client, operation, AREG_OK);
    } else {
        put(client, operation, now_ns);
    }
}

/* A rescue has read one of its sources. */
static void after_survivors(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct view *next = salvage_keep(operation);
    operation_close_ask(client, operation);
    if (next) {
        view_set(&operation->view, view_ref(next));
        ask_members(client, operation, OP_GETTING_DATA, now_ns);
        return;
    }
    operation->move.is_salvaging = false;
    const bool is_lost = salvage_is_lost(operation);
    if (operation->target->config.kind >= POOL_DECIDED) {
        /* Without force or a substitute, a value that a client has written to the target keeps its version. */
        const bool has_substitute = is_lost && salvage_substitute(operation);
        struct tag floor = has_substitute || operation->order.is_forced ? operation->move.newest : TAG_ZERO;
        floor.z += operation->order.is_forced ? RESCUE_LEAP_Z : has_substitute;
        decide_begin_rescue(client, operation, floor, now_ns);
    } else if (is_lost) {
        look_in_target(client, operation, now_ns);
    } else if (operation->carried.view) {
        put_carried(client, operation, operation->carried.view == operation->source, now_ns);
    } else {
        operation_end(client, operation, AREG_OK);
    }
}

static void after_get_data(struct client *client, struct operation *operation, uint64_t now_ns)
{
    if (operation->move.is_salvaging) {
        after_survivors(client, operation, now_ns);
    } else if (operation->view == operation->target) {
        after_target(client, operation, now_ns);
    } else if (operation->ask.state == ASK_FAILED) {
        operation_note_lost(operation);
        operation_close_ask(client, operation);
        look_in_target(client, operation, now_ns);
    } else {
        put(client, operation, now_ns);
    }
}

static void after_listing(struct client *client, struct operation *operation, uint64_t now_ns)
{
    enum areg_error error = listing_keep(operation);
    if (error == AREG_OK && operation->earlier && operation->view == operation->source) {
        operation_close_ask(client, operation);
        view_set(&operation->view, view_ref(operation->earlier));
        ask_members(client, operation, OP_LISTING, now_ns);
        return;
    }
    const struct listing_page *pages = operation->list.pages;
    const unsigned page_count = PLANTED(PLANT_LIST_SHORT) ? 1 : operation->list.page_count;
    if (error == AREG_OK)
        error = operation->target
                    ? listing_merge_parts(operation, page_count)
                    : listing_merge(pages, page_count, true, operation->list.keys.key_count_max, &operation->outcome);
    for (unsigned i = 0; i < page_count && error == AREG_OK && !operation->target; i++)
        operation->outcome.pieces[operation->outcome.piece_count++] = slice_ref(pages[i].page);
    operation->outcome.members = operation->ask.replied;
    operation_end(client, operation, error);
}

/* A finalized configuration later than the source; empty: none is known. */
static struct slice later_finalized(const struct client *client, const struct operation *operation)
{
    const struct view *current = sequence_known(client, operation->shard);
    if (operation->ask.later.bytes > 0)
        return operation->ask.later;
    return current && current->config.index > operation->source->config.index ? current->descriptor : (struct slice){0};
}

/* Whether the configuration that is asked is known to be retired, or the target to be finalized. */
static bool is_superseded(const struct client *client, const struct operation *operation)
{
    const struct ask *ask = &operation->ask;
    return later_finalized(client, operation).bytes > 0 ||
           (operation->view == operation->target && ask->next.bytes > 0);
}

static void end_with_cost(struct client *client, struct operation *operation, enum areg_error error)
{
    if (operation->kind == CLIENT_MOVE)
        operation->outcome.value_bytes = operation->move.bytes;
    operation_end(client, operation, error);
}

/*
 * Whether a rescue into a decided configuration no longer has the source's value. An overtaken put takes the value with
 * it. And an abandoned write replaces it, but may be missing from the next quorum.
 */
static bool must_read_source_again(const struct operation *operation)
{
    const struct ask *ask = &operation->ask;
    if (!operation->has_order || !ask->config)
        return false;
    return ask->error == AREG_ESTALE || (operation->state == OP_DECIDING && operation->decision.origin == ORIGIN_HERE &&
                                         ask->kind == ASK_GET_DATA && ask->state == ASK_DONE && ask->chosen < 0);
}

/* The refused value is not needed if a client has since replaced or deleted it. */
static void after_full_target(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct ask *ask = &operation->ask;
    operation->move.target_check = TARGET_READ;
    if (ask->state == ASK_FAILED || ask->chosen < 0 || tag_compare(ask->tag, operation->outcome.tag) <= 0) {
        end_with_cost(client, operation, AREG_EFULL);
        return;
    }
    operation->outcome.detail[0] = 0;
    if (has_arrived(ask))
        end_with_cost(client, operation, AREG_OK);
    else
        put(client, operation, now_ns);
}

/* With handoffs, a read of a value that is not confirmed needs all members, or it writes the value back. */
static void end_put(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct code code = operation->view->config.code;
    if (operation->state == OP_PUTTING && code_hands_off(code) && !operation->has_order)
        confirm_later(client, operation->view, operation->key, operation->ask.tag, voters_all(code.n), now_ns);
    end_with_cost(client, operation, AREG_OK);
}

void move_proceed(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct ask *ask = &operation->ask;
    if (is_superseded(client, operation)) {
        /* The change that this move belongs to has been finished by others: nothing is left to move. */
        operation->outcome.current = slice_ref(later_finalized(client, operation));
        operation_end(client, operation, AREG_ESTALE);
    } else if (salvage_wants_target(operation)) {
        operation->move.target_gone = ask_missing(ask);
        operation->move.salvages_target = operation->move.needs_value = true;
        operation_close_ask(client, operation);
        move_begin(client, operation, now_ns);
    } else if (must_read_source_again(operation)) {
        decision_note_unreadable(operation);
        operation_close_ask(client, operation);
        move_begin(client, operation, now_ns);
    } else if (ask->config && ask->error == AREG_EBUSY && operation->kind == CLIENT_MOVE &&
               !operation->move.needs_value) {
        operation_close_ask(client, operation); /* A member could not adopt its fragment, or needs handoffs. */
        operation->move.needs_value = true;
        operation->decision.must_send = true;
        move_begin(client, operation, now_ns);
    } else if (operation->state == OP_DECIDING) {
        decide_proceed(client, operation, now_ns);
    } else if (ask->state == ASK_WAITING) {
        operation_settle(client, operation);
    } else if (operation->kind == CLIENT_REBUILD) {
        rebuild_end(client, operation);
    } else if (operation->state == OP_GETTING_DATA && operation->move.target_check == TARGET_FULL) {
        after_full_target(client, operation, now_ns);
    } else if (operation->state == OP_GETTING_DATA && (ask->state == ASK_DONE || ask->error == AREG_ECORRUPT)) {
        after_get_data(client, operation, now_ns);
    } else if (operation->state == OP_PUTTING && ask->error == AREG_ECORRUPT &&
               operation->move.target_check == TARGET_UNREAD) {
        operation_close_ask(client, operation); /* Only a put that follows a get may replace corrupt records. */
        operation->move.needs_value = true;
        operation->move.target_check = TARGET_DUE;
        move_begin(client, operation, now_ns);
    } else if (operation->state == OP_PUTTING && ask->error == AREG_EFULL &&
               operation->move.target_check == TARGET_UNREAD) {
        operation_describe(operation, ask->config, ask->refused, "is full");
        operation_close_ask(client, operation);
        operation->move.target_check = TARGET_FULL;
        look_in_target(client, operation, now_ns);
    } else if (ask->state == ASK_FAILED) {
        end_with_cost(client, operation, ask->error);
    } else if (operation->state == OP_LISTING) {
        after_listing(client, operation, now_ns);
    } else {
        end_put(client, operation, now_ns);
    }
}
