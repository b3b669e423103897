/*
 * Common parts of all operations: states, options of their asks, timers, error details and completion.
 */
#include "client/engine/engine.h"

#include "client/dap/excuse.h"
#include "client/engine/early_read.h"
#include "client/engine/listing.h"
#include "core/ablation.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- states */

uint64_t operation_new_id(struct client *client, uint32_t slot)
{
    const uint64_t generation_mask = (UINT64_C(1) << GENERATION_BITS) - 1;
    client->generation++;
    if ((client->generation & generation_mask) == 0)
        client->generation++;
    return (uint64_t)client->number << (GENERATION_BITS + SLOT_BITS) |
           (client->generation & generation_mask) << SLOT_BITS | slot;
}

static void change_state(struct operation *operation, enum operation_state to)
{
    static const uint16_t allowed[] = {
        [OP_FREE] = 1 << OP_WAITING,
        [OP_WAITING] = 1 << OP_GETTING_TAG | 1 << OP_GETTING_DATA | 1 << OP_LISTING | 1 << OP_RECONFIGURING |
                       1 << OP_ON_ERRAND | 1 << OP_REGISTERING | 1 << OP_READING_NEXT | 1 << OP_PUTTING,
        [OP_GETTING_TAG] = 1 << OP_PUTTING | 1 << OP_GETTING_DATA | 1 << OP_LINKING | 1 << OP_SETTLING,
        [OP_GETTING_DATA] =
            1 << OP_GETTING_TAG | 1 << OP_PUTTING | 1 << OP_LINKING | 1 << OP_SETTLING | 1 << OP_READING_NEXT,
        [OP_PUTTING] = 1 << OP_LINKING | 1 << OP_SETTLING | 1 << OP_GETTING_DATA | 1 << OP_READING_NEXT,
        [OP_DECIDING] = 1 << OP_LINKING | 1 << OP_SETTLING | 1 << OP_GETTING_DATA,
        [OP_LISTING] = 1 << OP_LINKING | 1 << OP_SETTLING,
        [OP_LINKING] = 1 << OP_GETTING_TAG | 1 << OP_GETTING_DATA | 1 << OP_PUTTING | 1 << OP_LISTING,
        [OP_SETTLING] = 1 << OP_GETTING_TAG | 1 << OP_GETTING_DATA | 1 << OP_PUTTING | 1 << OP_LISTING,
        [OP_READING_NEXT] = 1 << OP_GETTING_TAG | 1 << OP_GETTING_DATA | 1 << OP_LISTING,
        [OP_ENDED] = 1 << OP_FREE,
    };
    const bool is_active = operation->state != OP_FREE && operation->state != OP_ENDED;
    /* An active operation may also repeat its phase (in the next configuration), reach a decided one, or end. */
    CHECK(allowed[operation->state] & 1 << to ||
          (is_active && (to == operation->state || to == OP_DECIDING || to == OP_ENDED)));
    operation->state = to;
}

/* ---------------------------------------------------------------- asking */

/* The worker's own host, if it is a member under its present incarnation. Otherwise it has no data. */
static struct voters near_members(const struct operation *operation)
{
    struct voters near = {0};
    const struct config *config = &operation->view->config;
    const bool is_worker = operation->kind == CLIENT_MOVE && !SWITCHED_OFF(ABLATION_DIRECT_TRANSFER);
    const int own = is_worker ? config_member_index(config, &operation->move.worker.host) : -1;
    if (own >= 0 && (config->members[own].incarnation == 0 ||
                     config->members[own].incarnation == operation->move.worker.incarnation))
        voters_add(&near, (unsigned)own);
    return near;
}

bool operation_is_of_reader(const struct client *client, const struct operation *operation)
{
    return peer_may_only_read(client, operation->shard) && !operation_is_write(operation) &&
           !PLANTED(PLANT_READER_WRITES_BACK);
}

static bool leads_elsewhere(const struct client *client, const struct view *view, unsigned member_index)
{
    return client->peers[view->peers[member_index]].is_up && peer_is_other(client, view, member_index);
}

struct voters operation_absent(struct client *client, const struct operation *operation, uint64_t now_ns)
{
    const struct view *view = operation->view;
    struct voters absent = {0};
    for (unsigned i = 0; i < view->config.member_count; i++)
        if (leads_elsewhere(client, view, i) || peer_is_absent(client, view->peers[i], now_ns))
            voters_add(&absent, i);
    return absent;
}

/*
 * These operations do not wait for a member that is down to find out whether a value is lost. Hosts try again later,
 * and a write that replaces the value does not need it. After its first put it does, to learn its outcome. A rescue
 * waits for all survivors of its source.
 */
static bool is_impatient(const struct operation *operation)
{
    if (operation_is_write(operation))
        return (!operation->write.is_conditional || !tag_is_zero(operation->timer_tag)) &&
               !operation->write.may_have_effect;
    return operation->kind == CLIENT_REBUILD ||
           (operation->kind == CLIENT_MOVE && (!operation->has_order || operation->view == operation->target));
}

/* After so many large values, the next one is expected to be large, too. */
enum { LARGE_READ_COUNT = 2 };

/*
 * A member that sends a large fragment replies after all that send none, however fast it is. So the order of replies
 * would turn the reads of large values to the parity fragments, which need arithmetic, and room in the hosts' caches.
 */
static bool expects_large_value(const struct operation *operation)
{
    const bool follows_large = operation->kind == CLIENT_GET && operation->view->large_read_count == LARGE_READ_COUNT;
    return (operation->expected_bytes > 0 || follows_large) && operation->view->config.code.k > 1;
}

/* Members to ask only if the others are not enough. */
static struct voters slow_members(const struct client *client, const struct operation *operation, uint64_t now_ns)
{
    const struct view *view = operation->view;
    const struct code code = view->config.code;
    struct voters slow = expects_large_value(operation) ? view->late : view->slow;
    /* A host seems silent while it sends a fragment, so that time does not count. */
    const uint64_t sending_ns = operation->expected_bytes / 1024 / code.k * HEDGE_FACTOR * client->kib_ns;
    for (unsigned i = 0; i < view->config.member_count; i++)
        if (leads_elsewhere(client, view, i) ||
            peer_is_slow(client, view->peers[i], now_ns - u64_min(sending_ns, now_ns)))
            voters_add(&slow, i);
    if (!expects_large_value(operation))
        return slow;
    const struct voters all = code_deciders(code);
    return voters_minus(all, code_least_quorum(code, QUORUM_READ, voters_minus(all, slow)));
}

struct ask_options operation_ask_options(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct view *view = operation->view;
    if (expects_large_value(operation) && view->piece_count++ % ALL_ASKED_INTERVAL == 0)
        view->late = (struct voters){0};
    struct ask_options options = {
        .config = &view->config,
        .codec = view->codec,
        .random = &client->random,
        .phase = ++operation->phase,
        /* No client waits for a move, so a fragment from one more member would cost more than it saves. */
        .hedge_ns = operation->kind == CLIENT_MOVE ? HEDGE_NS_MOVE : peer_hedge_ns(client),
        .hedge_kib_ns = HEDGE_FACTOR * client->kib_ns,
        .hedge_ns_max = (operation->deadline_ns - now_ns) / 4,
        .awaited_bytes = operation->expected_bytes / view->config.code.k,
        .near = near_members(operation),
        .slow = slow_members(client, operation, now_ns),
        .absent = operation_absent(client, operation, now_ns),
        .connected = peer_reachable_members(client, view),
        .is_impatient = is_impatient(operation),
        .growth = operation_is_write(operation) ? operation->write.growth : GROWTH_IRRELEVANT,
        /* A reader that writes is for the hosts to deny. */
        .role = client->role == ROLE_READ && !operation_is_of_reader(client, operation) ? ROLE_WRITE : client->role,
        /* While configurations change, ask all members at once: operations must be faster than the changes. */
        .asks_all = operation->source || view != sequence_known(client, operation->shard) ||
                    view->question_count++ % ALL_ASKED_INTERVAL == 0,
    };
    /* Only all members together can show that such a value is complete. */
    options.asks_all |= view->meets_new_values && !operation_is_write(operation);
    return options;
}

static bool has_found_unconfirmed(const struct ask *ask)
{
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (tag_compare(ask->members[i].confirmed, ask->tag) >= 0)
            return false;
    return true;
}

static uint64_t reply_ns(const struct ask_member *member)
{
    return member->replied_ns - u64_min(member->posted_ns, member->replied_ns);
}

/* Members that a read has done without, or whose fragment took far longer than the fastest one. At least k are left. */
static struct voters late_members(const struct ask *ask)
{
    struct voters skipped = {0};
    uint64_t fastest_ns = UINT64_MAX;
    for (unsigned i = 0; (uint64_t)ask->decoded_from.bits >> i; i++) {
        if (voters_has(ask->decoded_from, i))
            fastest_ns = u64_min(fastest_ns, reply_ns(&ask->members[i]));
        else
            voters_add(&skipped, i);
    }
    struct voters late = skipped;
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (voters_has(ask->decoded_from, i) && reply_ns(&ask->members[i]) > HEDGE_FACTOR * fastest_ns + ask->hedge_ns)
            voters_add(&late, i);
    return voters_count(late) + ask->config->code.k <= ask->config->member_count ? late : skipped;
}

void operation_note_slow(struct operation *operation)
{
    const struct code code = operation->view->config.code;
    if (code_hands_off(code) && operation->ask.kind == ASK_GET_DATA && !operation_is_write(operation))
        operation->view->meets_new_values = has_found_unconfirmed(&operation->ask);
    if (expects_large_value(operation) && operation->ask.kind == ASK_GET_DATA && operation->ask.piece_count > 0)
        operation->view->late = late_members(&operation->ask);
    else
        operation->view->slow =
            voters_minus(code_deciders(code), code_least_quorum(code, QUORUM_READ, operation->ask.first));
    if (operation->ask.kind != ASK_GET_DATA || operation->kind != CLIENT_GET)
        return;
    const bool is_large = operation->ask.piece_count > 0 && operation->ask.decoded.value_bytes > PIECE_BYTES_MAX;
    uint8_t *count = &operation->view->large_read_count;
    *count = is_large ? (uint8_t)u64_min(*count + 1, LARGE_READ_COUNT) : 0;
}

void operation_close_ask(struct client *client, struct operation *operation)
{
    struct ask *ask = &operation->ask;
    operation->outcome.rounds += ask->round_count;
    if (ask->round_count > 0 && operation->view->config.index > operation->outcome.configuration)
        operation->outcome.configuration = operation->view->config.index;
    if (ask->round_count > 0)
        operation->view->ceiling_z = u64_max(operation->view->ceiling_z, ask->ceiling_z);
    client->counters.retransmits += ask->retransmit_count;
    client->counters.hedges += ask->hedge_count;
    ask->round_count = ask->retransmit_count = ask->hedge_count = 0;
    ask_fini(ask);
}

static uint64_t wake_ns_of(const struct operation *operation)
{
    if (!operation_is_asking(operation))
        return u64_min(operation->deadline_ns, operation->hint_ns);
    const uint64_t next_ns = operation->ask.config ? operation->ask.wake_ns : operation->again_ns;
    return u64_min(operation->deadline_ns, u64_min(next_ns, operation->hint_ns));
}

void operation_settle(struct client *client, struct operation *operation)
{
    CHECK(operation->state != OP_FREE && operation->state != OP_ENDED);
    const struct timer timer = {
        .due_ns = wake_ns_of(operation), .place = &operation->timer_place, .subject = operation};
    timer_heap_set(&client->timers, &timer);
    if (!operation_is_asking(operation) || operation->ask.due.bits == 0 || operation->is_ready)
        return;
    operation->is_ready = true;
    operation->ready_next = NULL;
    if (client->ready.last)
        client->ready.last->ready_next = operation;
    else
        client->ready.first = operation;
    client->ready.last = operation;
}

void operation_enter(struct client *client, struct operation *operation, enum operation_state state, uint64_t now_ns)
{
    change_state(operation, state);
    operation->entered_ns = now_ns;
    operation->hint_ns = now_ns + HINT_NS_FIRST;
    lateness_advise(client, operation);
    if (operation->view && operation->ask.spared.bits == 0)
        confirm_ride(client, operation->view, now_ns);
    operation_settle(client, operation);
}

void operation_enter_or_give_up(struct client *client, struct operation *operation, enum operation_state state,
                                enum areg_error error, uint64_t now_ns)
{
    if (error == AREG_OK)
        operation_enter(client, operation, state, now_ns);
    else
        operation_give_up(client, operation, error);
}

/* ---------------------------------------------------------------- error details */

static const char *silence_of(enum reply_status status)
{
    switch (status) {
    case REPLY_UNKNOWN_CONFIG:
        return "does not know the configuration";
    case REPLY_RETIRED:
        return "has retired the configuration";
    case REPLY_BUSY:
    case REPLY_HELD:
        return "is busy";
    case REPLY_FULL:
        return "is full";
    case REPLY_DENIED:
        return "denies access";
    case REPLY_INVALID:
        return "rejected the request as invalid, or sent an invalid reply";
    case REPLY_VERSION:
        return "speaks another protocol version";
    case REPLY_UNSUPPORTED:
        return "runs a release that does not support this request";
    case REPLY_OVERTAKEN:
        return "has promised the register to another writer";
    case REPLY_CORRUPT:
        return "its record of the register is corrupt";
    case REPLY_OLD_MAP:
        return "has a later map";
    case REPLY_DELETED:
        return "has deleted the pool";
    case REPLY_OK:
        break;
    }
    return "no answer";
}

/* If a list of hosts has needed more room than the detail has, end it after the last host that fits. */
static void end_list(struct operation *operation, size_t needed_bytes)
{
    static const char more[] = "; ...";
    char *text = operation->outcome.detail;
    if (needed_bytes < sizeof operation->outcome.detail)
        return;
    size_t end = sizeof operation->outcome.detail - sizeof more;
    while (end > 0 && text[end] != ';')
        end--;
    if (end > 0)
        memcpy(text + end, more, sizeof more);
}

void operation_describe(struct operation *operation, const struct config *config, struct voters members,
                        const char *problem)
{
    char *text = operation->outcome.detail;
    const size_t room_bytes = sizeof operation->outcome.detail;
    size_t used_bytes = 0;
    for (unsigned i = 0; i < config->member_count && used_bytes < room_bytes; i++)
        if (voters_has(members, i))
            used_bytes +=
                (size_t)snprintf(text + used_bytes, room_bytes - used_bytes, "%s%s %s: %s", used_bytes ? "; " : "",
                                 config->members[i].id.text, config->members[i].address, problem);
    end_list(operation, used_bytes);
}

static void describe_damaged(struct operation *operation)
{
    const struct ask *ask = &operation->ask;
    struct voters damaged = {0};
    for (unsigned i = 0; i < ask->candidate_count; i++)
        damaged = voters_union(damaged, ask->candidates[i].damaged);
    if (ask->corrupt.bits)
        operation_describe(operation, ask->config, ask->corrupt, silence_of(REPLY_CORRUPT));
    else if (damaged.bits)
        operation_describe(operation, ask->config, damaged, "its fragment is damaged");
    else if (ask->kind == ASK_GET_DATA)
        operation->outcome.detail[0] = 0; /* The sentence of the error says it all. */
}

/* Why a peer has not answered; `status` is that of its last reply, and `before` the detail so far. */
static const char *silence_at(const struct client *client, const struct client_peer *peer, enum reply_status status,
                              const char *before)
{
    if (peer->denial == DENIAL_HOST_UNTRUSTED || peer->denial == DENIAL_HOST_OPEN)
        return "has no trusted key";
    if (peer->is_too_old)
        return strstr(before, LEVEL_TOO_OLD_TEXT) ? "runs an older release, too" : LEVEL_TOO_OLD_TEXT;
    if (peer->is_up && directory_is_foreign(&peer->directory))
        return "came back as a new cluster";
    if (peer_is_of_other_cluster(client, peer))
        return "has another cluster file";
    if (!client->cluster && peer->outvoted_count > 0)
        return "has another cluster file than most hosts";
    if (peer->fence == FENCE_WAITING)
        return "is starting, and waits for other members";
    if (peer->fence != FENCE_NONE)
        return peer->fence == FENCE_DAMAGED ? "is fenced (its store is damaged)"
                                            : "is fenced (its data went back in time)";
    return silence_of(peer->denial == DENIAL_NONE ? status : REPLY_DENIED);
}

static void describe_search(const struct client *client, struct operation *operation)
{
    char *text = operation->outcome.detail;
    const size_t room_bytes = sizeof operation->outcome.detail;
    if (operation->has_shard && operation->shard == MAP_SHARD && client->map->serial == 0)
        snprintf(text, room_bytes, "too few hosts serve to tell whether the cluster has a map");
    else if (operation->has_shard)
        snprintf(text, room_bytes, "no member of shard %u answers; run: areg-reconfig status", operation->shard);
    else
        snprintf(text, room_bytes, "too few hosts serve to look up the pool %s; run: areg-reconfig status",
                 client->pool.name);
}

/* Whether an intent is the cause, rather than hosts that have gone silent since it was found. */
static bool is_held_by_intent(const struct operation *operation)
{
    return operation->state == OP_DECIDING && operation->decision.wait_count > 0 &&
           (!operation->ask.config || operation->deadline_ns < operation->entered_ns + HINT_NS_AGAIN);
}

/* Write the error detail: "s2 tcp://...: no answer; s3 ...". */
static void describe_missing(struct client *client, struct operation *operation, enum areg_error error)
{
    char *text = operation->outcome.detail;
    const size_t room_bytes = sizeof operation->outcome.detail;
    size_t used_bytes = 0;
    text[0] = 0;
    if (!operation_is_asking(operation)) {
        if (operation->is_queued) {
            snprintf(text, room_bytes, "waiting for an earlier write to this key");
            return;
        }
        if (client->cluster) {
            describe_search(client, operation);
            return;
        }
        for (unsigned i = 0; i < client->seed_count && used_bytes < room_bytes; i++)
            used_bytes +=
                (size_t)snprintf(text + used_bytes, room_bytes - used_bytes, "%s%s: %s", i ? "; " : "",
                                 client->peers[i].address, silence_at(client, &client->peers[i], REPLY_OK, text));
        end_list(operation, used_bytes);
        return;
    }
    const struct ask *ask = &operation->ask;
    if (is_held_by_intent(operation)) {
        snprintf(text, room_bytes,
                 "a transaction has locked the key; hosts free it within seconds, so try again. If it stays locked, "
                 "run: areg-reconfig status");
        return;
    }
    if (operation->state == OP_DECIDING && operation->decision.pause_count > 0)
        used_bytes = (size_t)snprintf(text, room_bytes, "other writers competed for the register");
    for (unsigned i = 0; ask->config && i < ask->config->member_count && used_bytes < room_bytes; i++) {
        const bool is_full = voters_has(ask->full, i);
        if ((voters_has(ask->replied, i) && !is_full) || ask->members[i].sent_count == 0)
            continue;
        const enum reply_status status = is_full ? REPLY_FULL : ask->members[i].status;
        const struct member *member = &ask->config->members[i];
        const struct client_peer *peer = &client->peers[operation->view->peers[i]];
        if (error == AREG_EFULL && status == REPLY_OK && peer->is_up)
            continue; /* The operation has not waited for its answer. */
        const bool is_other = leads_elsewhere(client, operation->view, i) && !directory_is_foreign(&peer->directory);
        used_bytes += (size_t)snprintf(text + used_bytes, room_bytes - used_bytes, "%s%s %s: %s%s",
                                       used_bytes ? "; " : "", member->id.text, member->address,
                                       is_other ? "the address leads to host " : silence_at(client, peer, status, text),
                                       is_other ? peer->proved.text : "");
    }
    end_list(operation, used_bytes);
}

/* ---------------------------------------------------------------- ending */

/* Whether silent hosts may be the cause. */
static bool is_about_hosts(enum areg_error error)
{
    return error != AREG_OK && error != AREG_ENOTFOUND && error != AREG_ESTALE && error != AREG_EINVAL &&
           error != AREG_ENOMEM;
}

void operation_note_corrupt(struct operation *operation)
{
    const struct ask *ask = &operation->ask;
    const struct code code = ask->config->code;
    const bool can_put = code_is_quorum(code, QUORUM_WRITE, voters_minus(voters_all(code.n), ask->corrupt));
    operation->corrupt = ask->is_excusing || (!can_put && !code_counts(code)) ? ask->corrupt : (struct voters){0};
    operation->corrupt_index = operation->view->config.index;
}

void operation_replace_corrupt(struct operation *operation)
{
    if (operation->corrupt_index == operation->view->config.index)
        operation->ask.replaced = operation->corrupt;
}

void operation_note_lost(struct operation *operation)
{
    CHECK(operation->ask.error == AREG_ECORRUPT);
    describe_damaged(operation); /* in case no other configuration has the value */
    operation->lost_floor = tag_max(operation->lost_floor, operation->ask.floor);
    /* Any tag may have completed unseen, and a plain successor also takes late writes. Only a leap is surely newer. */
    if (operation->ask.config->kind == POOL_PLAIN && !excuse_meets_all_writes(&operation->ask))
        operation->lost_floor = tag_max(operation->lost_floor, (struct tag){BLIND_LEAP_Z, 0});
}

void operation_note_growth(struct operation *operation)
{
    const struct carried *carried = &operation->carried;
    const bool fits = carried->view && !(carried->value.entry.flags & ENTRY_TOMBSTONE) &&
                      operation->write.value.bytes <= carried->value.entry.value_bytes;
    operation->write.growth = fits ? GROWTH_NONE : GROWTH_SOME;
    operation->write.is_measuring = false;
}

/* Release what an operation needs only until it ends. */
static void release_means(struct operation *operation)
{
    if (operation_is_write(operation)) {
        slice_unref(&operation->write.value);
        slice_unref(&operation->write.genesis_value);
        client_cut_fini(&operation->write.cut);
    }
    if (operation->kind == CLIENT_LIST) {
        listing_drop_pages(operation);
        slice_unref(&operation->list.keys.after);
    }
    slice_unref(&operation->next);
    carried_fini(&operation->carried);
    free(operation->question);
    operation->question = NULL;
    early_read_drop(operation);
    view_set(&operation->decision.view, NULL);
    view_set(&operation->decision.parent, NULL);
    view_set(&operation->view, NULL);
    view_set(&operation->source, NULL);
    view_set(&operation->target, NULL);
    view_set(&operation->earlier, NULL);
}

void operation_release(struct operation *operation)
{
    struct client_done *outcome = &operation->outcome;
    release_means(operation);
    slice_unref(&operation->key);
    pieces_drop(outcome->pieces, &outcome->piece_count);
    slice_unref(&outcome->page);
    slice_unref(&outcome->more_after);
    slice_unref(&outcome->current);
    slice_unref(&outcome->pending);
}

static void count(struct client_counters *counters, const struct operation *operation)
{
    const struct client_done *outcome = &operation->outcome;
    if (operation_is_write(operation)) {
        counters->writes++;
        counters->write_rounds += outcome->rounds;
    } else if (operation->kind == CLIENT_GET || operation->kind == CLIENT_STAT) {
        counters->reads++;
        counters->read_rounds += outcome->rounds;
        counters->write_backs += outcome->wrote_back;
    }
}

void operation_tell(struct client *client, struct operation *operation)
{
    operation->done_next = NULL;
    if (client->done.last)
        client->done.last->done_next = operation;
    else
        client->done.first = operation;
    client->done.last = operation;
}

void operation_end(struct client *client, struct operation *operation, enum areg_error error)
{
    struct client_done *outcome = &operation->outcome;
    if (error == AREG_EACCES || error == AREG_EMAYBE)
        denials_describe(client, operation, error);
    if ((error == AREG_EUNAVAIL || error == AREG_EMAYBE) && outcome->detail[0] == 0)
        directories_describe(client, operation);
    if (error == AREG_ECORRUPT && operation->ask.config)
        describe_damaged(operation);
    else if (error != AREG_ECORRUPT && is_about_hosts(error) && outcome->detail[0] == 0)
        describe_missing(client, operation, error);
    if (operation->ask.config)
        operation_close_ask(client, operation);
    change_state(operation, OP_ENDED);
    if (operation->has_own_hold)
        client_release_holds(client, operation->hold.id);
    outcome->is_decided =
        operation->decision.view || (operation->source && operation->source->config.kind >= POOL_DECIDED);
    release_means(operation);
    timer_heap_remove(&client->timers, &operation->timer_place);
    outcome->error = error;
    if (error != AREG_OK)
        pieces_drop(outcome->pieces, &outcome->piece_count);
    if (operation == client->search.lookup)
        return; /* client_tick() takes its outcome. */
    count(&client->counters, operation);
    if (operation != client->trailing)
        operation_tell(client, operation);
    if (!operation_is_write(operation)) {
        CHECK(error != AREG_EMAYBE || operation->kind == CLIENT_RECONFIGURE);
        return;
    }
    CHECK(error != AREG_EMAYBE || operation->write.may_have_effect);
    /* Writes of one handle to one key take effect in order, also those of unknown outcome. So later writes get larger
     * tags. Those of other keys do, too, which does no harm. */
    if (error == AREG_EMAYBE)
        client->tag_floor = tag_max(client->tag_floor, outcome->tag);
    CHECK(!client->next_write);
    client->next_write = chain_leave(client, operation);
}

void operation_give_up(struct client *client, struct operation *operation, enum areg_error error)
{
    const bool may_have_effect =
        operation_is_write(operation) && operation->write.may_have_effect && !operation->write.is_ruled_out;
    operation_end(client, operation, may_have_effect ? AREG_EMAYBE : error);
}
