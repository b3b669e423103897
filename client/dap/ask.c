#include "client/dap/ask.h"

#include "client/dap/direct_put.h"
#include "client/dap/excuse.h"
#include "client/dap/handoff.h"
#include "client/dap/list.h"
#include "client/dap/room.h"
#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"

#include <stdlib.h>
#include <string.h>

void ask_init(struct ask *ask)
{
    memset(ask, 0, sizeof *ask);
    ask->state = ASK_DONE;
    ask->chosen = -1;
}

static void free_candidates(struct ask *ask)
{
    free(ask->candidates);
    ask->candidates = NULL;
    ask->candidate_room = 0;
}

void ask_fini(struct ask *ask)
{
    for (unsigned i = 0; i < ask->candidate_count; i++)
        coded_value_fini(&ask->candidates[i].value);
    ask->candidate_count = 0;
    if (ask->candidate_room > CANDIDATE_KEPT_MAX)
        free_candidates(ask);
    pieces_drop(ask->pieces, &ask->piece_count);
    coded_value_fini(&ask->value);
    if (ask->kind == ASK_LIST_KEYS && ask->config)
        for (unsigned i = 0; i < ask->config->member_count; i++)
            if (voters_has(ask->replied, i))
                slice_unref(&ask->pages[i]);
    slice_unref(&ask->next);
    slice_unref(&ask->later);
    slice_unref(&ask->location);
    slice_unref(&ask->joined);
    ask->replied = (struct voters){0};
    ask->due = (struct voters){0};
    ask->chosen = -1;
    ask->config = NULL;
}

void ask_destroy(struct ask *ask)
{
    ask_fini(ask);
    free_candidates(ask);
}

void ask_finish(struct ask *ask)
{
    CHECK(ask->state == ASK_WAITING);
    CHECK(excuse_has_quorum(ask) || PLANTED(PLANT_LOW_TAG)); /* I11 */
    ask->state = ASK_DONE;
}

bool ask_is_patient(struct ask *ask, struct voters members, uint64_t now_ns)
{
    if (ask->quorum_ns == 0)
        ask->quorum_ns = now_ns;
    const uint64_t until_ns = ask->quorum_ns + ask->patience_ns;
    struct voters awaited = voters_minus(voters_minus(members, ask->replied), voters_union(ask->absent, ask->gone));
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (ask->members[i].status != REPLY_OK && ask->members[i].status != REPLY_BUSY)
            voters_remove(&awaited, i);
    if (ask->patience_ns == 0 || awaited.bits == 0 || now_ns >= until_ns)
        return false;
    ask_wake_at(ask, until_ns);
    return true;
}

void ask_finish_patiently(struct ask *ask, uint64_t now_ns)
{
    if (!ask_is_patient(ask, voters_all(ask->config->member_count), now_ns))
        ask_finish(ask);
}

void ask_fail(struct ask *ask, enum areg_error error)
{
    CHECK(ask->state == ASK_WAITING);
    CHECK(error != AREG_OK);
    ask->state = ASK_FAILED;
    ask->error = error;
}

void ask_want(struct ask *ask, unsigned member_index)
{
    voters_add(&ask->due, member_index);
}

void ask_want_data(struct ask *ask, unsigned member_index, struct get_data wanted)
{
    ask->members[member_index].wanted = wanted;
    ask->members[member_index].is_awaited = false;
    ask_want(ask, member_index);
}

uint64_t ask_limit_patience_ns(const struct ask *ask, uint64_t usual_ns)
{
    return u64_min(usual_ns, u64_max(ask->hedge_ns, ask->hedge_ns_max));
}

void ask_wake_at(struct ask *ask, uint64_t at_ns)
{
    ask->wake_ns = u64_min(ask->wake_ns, at_ns);
}

/* ---------------------------------------------------------------- a quorum first */

/* Slow members are asked later, if at all, unless the quorum needs them. */
static enum areg_error begin_with_quorum(struct ask *ask, uint64_t now_ns)
{
    const enum areg_error error = ask->dap->begin(ask, now_ns);
    const struct voters fast = voters_minus(ask->due, ask->slow);
    if (error != AREG_OK || ask->asks_all || !ask->dap->is_quorum(ask, fast))
        return error;
    ask->spared = voters_minus(ask->due, fast);
    ask->spared_until_ns =
        now_ns + ask_limit_patience_ns(ask, ask->hedge_ns + ask->awaited_bytes * ask->hedge_kib_ns / 1024);
    ask->due = fast;
    if (ask->spared.bits)
        ask_wake_at(ask, ask->spared_until_ns);
    return AREG_OK;
}

/*
 * Whether a fragment requested from this member will not come, or is almost late. The time allowed depends on the
 * fragment's size, if that is known.
 */
static bool fails_to_bring(const struct ask *ask, unsigned member_index, uint64_t now_ns)
{
    const struct ask_member *member = &ask->members[member_index];
    if (member->wanted.want == WANT_TAGS || voters_has(voters_union(ask->replied, ask->due), member_index))
        return false;
    const struct candidate *newest = ask->candidate_count ? &ask->candidates[ask->candidate_count - 1] : NULL;
    const size_t bytes =
        newest ? codec_fragment_bytes(newest->value.entry.value_bytes, ask->config->code.k) : ask->awaited_bytes;
    return !member->is_awaited || now_ns + ask->hedge_ns / 4 >= list_payload_late_ns(ask, member_index, bytes);
}

/* Ask the members that were spared so far. Some of them are asked for fragments, too, in place of members that fail to
 * send theirs. */
static void ask_spared(struct ask *ask, uint64_t now_ns)
{
    unsigned missing_count = 0;
    for (unsigned i = 0; i < ask->config->member_count && ask->spared.bits; i++)
        missing_count += fails_to_bring(ask, i, now_ns);
    for (unsigned i = 0; i < ask->config->member_count && missing_count > 0; i++) {
        if (!voters_has(ask->spared, i))
            continue;
        ask->members[i].wanted.want = WANT_NEWEST;
        ask->hedge_count++;
        missing_count--;
    }
    /* A get-tag or a claim asks these members if another one is late. That is no second round. */
    ask->round_count += ask->kind != ASK_GET_TAG && !ask->is_claim && ask->spared.bits && !ask->due.bits;
    ask->due = voters_union(ask->due, ask->spared);
    ask->spared = (struct voters){0};
}

bool ask_awaits_someone(const struct ask *ask)
{
    struct voters awaited = ask->due;
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (ask->members[i].is_awaited)
            voters_add(&awaited, i);
    return voters_minus(awaited, ask->is_impatient ? voters_union(ask->gone, ask->absent) : ask->gone).bits != 0;
}

/* ---------------------------------------------------------------- beginning */

const struct dap_ask *dap_ask_of(struct code code)
{
    switch (code_speaks(code)) {
    case DAP_ABD: /* TREAS with k = 1 */
    case DAP_TREAS:
        return &treas_ask;
    case DAP_LDR:
        return &ldr_ask;
    default:
        return NULL;
    }
}

static void begin(struct ask *ask, enum ask_kind kind, const struct ask_options *options)
{
    CHECK(ask->candidate_count == 0 && ask->value.present.bits == 0 && ask->piece_count == 0);
    CHECK(ask->next.bytes == 0 && ask->later.bytes == 0 && ask->location.bytes == 0);
    /* With force, the replicas of LDR are read like the members of any other code, without the directories. */
    ask->dap = options->is_forced ? &treas_ask : dap_ask_of(options->config->code);
    CHECK(ask->dap != NULL); /* A configuration that this build cannot serve is refused when it is learned. */
    ask->kind = kind;
    ask->state = ASK_WAITING;
    ask->error = AREG_OK;
    ask->phase = options->phase;
    ask->wake_ns = options->gone.bits ? 0 : UINT64_MAX; /* If all members are gone, no reply comes. */
    ask->config = options->config;
    ask->codec = options->codec;
    ask->random = options->random;
    ask->hedge_ns = options->hedge_ns;
    ask->hedge_kib_ns = options->hedge_kib_ns;
    ask->hedge_ns_max = options->hedge_ns_max;
    ask->awaited_bytes = options->awaited_bytes;
    ask->delivering = (struct voters){0};
    ask->slow = options->slow;
    ask->absent = options->absent;
    ask->connected = options->connected;
    ask->near = options->near;
    ask->donors = options->donors;
    ask->asks_all = options->asks_all;
    ask->is_for_repair = options->is_for_repair;
    ask->preferred = options->preferred;
    ask->is_impatient = options->is_impatient;
    ask->is_forced = options->is_forced;
    ask->gone = options->gone;
    ask->corrupt = ask->outdated = ask->emptied = ask->replaced = (struct voters){0};
    ask->is_excusing = false;
    ask->excused_ns = 0;
    ask->role = options->role;
    ask->growth = options->growth;
    ask->full_ns = 0;
    ask->due = ask->spared = (struct voters){0};
    ask->replied = ask->first = (struct voters){0};
    ask->full = ask->refused = (struct voters){0};
    ask->more = (struct voters){0};
    ask->shown = (struct voters){0};
    ask->link = options->link;
    ask->patience_ns = 0;
    ask->adopters = (struct voters){0};
    ask->is_move = ask->is_new_value = false;
    ask->question = NULL;
    for (unsigned i = 0; i < ask->config->member_count; i++)
        ask->members[i] = (struct ask_member){.retry_ns = UINT64_MAX};
    ask->round_count = 1;
    ask->bent_round_count = ask->same_round_count = ask->overrun_count = 0;
    ask->was_overrun = ask->has_new_trim = false;
    ask->hedge_count = 0;
    ask->retransmit_count = 0;
    ask->ceiling_z = 0;
    ask->tag = TAG_ZERO;
    ask->has_floor = false;
    ask->floor = TAG_ABOVE_ALL;
    ask->forgotten = TAG_ZERO;
    ask->quorum_ns = 0;
    ask->decoded_ns = ask->late_ns = 0;
    ask->again_ns = UINT64_MAX;
    ask->chosen = -1;
    ask->is_complete = false;
    ask->writes_back = ask->is_left_incomplete = false;
    ask->is_claim = ask->avoids_full = ask->is_denied = false;
    ask->promised = ask->dead_min = TAG_ZERO;
    ask->brief = options->is_brief ? voters_all(ask->config->member_count) : (struct voters){0};
    ask->awaits_intent = options->awaits_intent;
    ask->lacks_offer = false;
    ask->direct = (struct direct_put){0};
    ask->value.lineage.bytes = 0;
    ask->value.entry = (struct entry){0};
    ask->value.summed = (struct voters){0};
}

enum areg_error ask_begin_get_tag(struct ask *ask, const struct ask_options *options, size_t value_bytes,
                                  uint64_t now_ns)
{
    begin(ask, ASK_GET_TAG, options);
    ask->fragment_bytes = room_needed_bytes(options, value_bytes);
    return begin_with_quorum(ask, now_ns);
}

enum areg_error ask_begin_get_data(struct ask *ask, const struct ask_options *options, bool wants_value,
                                   uint64_t now_ns)
{
    begin(ask, ASK_GET_DATA, options);
    ask->wants_value = wants_value;
    const struct voters fast = voters_minus(ask->brief, ask->slow);
    if (ask->brief.bits)
        voters_remove(&ask->brief, (unsigned)__builtin_ctz(fast.bits ? fast.bits : ask->brief.bits));
    return begin_with_quorum(ask, now_ns);
}

enum areg_error ask_begin_claim(struct ask *ask, const struct ask_options *options, const struct claim *claim,
                                bool wants_value, uint64_t now_ns)
{
    CHECK(options->config->kind >= POOL_DECIDED);
    begin(ask, ASK_GET_DATA, options);
    ask->wants_value = wants_value;
    ask->is_claim = true;
    ask->claim = *claim;
    ask->granted = claim->is_open ? TAG_ZERO : claim->ballot;
    return begin_with_quorum(ask, now_ns);
}

enum areg_error ask_begin_put_data(struct ask *ask, const struct ask_options *options, struct coded_value *value,
                                   struct voters holders, uint64_t now_ns)
{
    begin(ask, ASK_PUT_DATA, options);
    ask->tag = value->entry.tag;
    coded_value_move(&ask->value, value);
    /* A member that already reported the tag counts as acknowledged. */
    ask->replied = holders;
    return ask->dap->begin(ask, now_ns);
}

enum areg_error ask_begin_move(struct ask *ask, const struct ask_options *options, struct coded_value *value,
                               struct voters adopters, uint64_t now_ns)
{
    const enum areg_error error = ask_begin_put_data(ask, options, value, (struct voters){0}, now_ns);
    ask->adopters = adopters;
    ask->is_move = true;
    ask->patience_ns = ASK_PATIENCE_NS;
    return error;
}

enum areg_error ask_begin_list_keys(struct ask *ask, const struct ask_options *options,
                                    const struct list_keys *list_keys, uint64_t now_ns)
{
    begin(ask, ASK_LIST_KEYS, options);
    ask->list_keys = *list_keys;
    ask->has_gap = false;
    return begin_with_quorum(ask, now_ns);
}

enum areg_error ask_begin_question(struct ask *ask, const struct ask_options *options, const struct dap_ask *table,
                                   enum ask_kind kind, struct config_question *question, uint64_t now_ns)
{
    begin(ask, kind, options);
    ask->dap = table;
    ask->question = question;
    return ask->dap->begin(ask, now_ns);
}

/* ---------------------------------------------------------------- sending */

unsigned ask_draw(const struct ask *ask, struct voters members)
{
    CHECK(members.bits != 0);
    for (uint64_t skipped_count = random_below(ask->random, voters_count(members)); skipped_count > 0; skipped_count--)
        members.bits &= members.bits - 1;
    return (unsigned)__builtin_ctz(members.bits);
}

enum message_kind ask_message_kind(enum ask_kind kind)
{
    static const enum message_kind kinds[] = {
        [ASK_GET_TAG] = MESSAGE_GET_TAG,
        [ASK_GET_DATA] = MESSAGE_GET_DATA,
        [ASK_PUT_DATA] = MESSAGE_PUT_DATA,
        [ASK_LIST_KEYS] = MESSAGE_LIST_KEYS,
        [ASK_SETTLE] = MESSAGE_SETTLE,
        [ASK_READ_CONFIG] = MESSAGE_READ_CONFIG,
        [ASK_WRITE_CONFIG] = MESSAGE_WRITE_CONFIG,
        [ASK_PREPARE] = MESSAGE_PREPARE,
        [ASK_ACCEPT] = MESSAGE_ACCEPT,
        [ASK_JOIN] = MESSAGE_JOIN,
        [ASK_FINALIZE] = MESSAGE_FINALIZE,
        [ASK_GREET] = MESSAGE_HELLO,
        [ASK_TRANSFER] = MESSAGE_TRANSFER,
        [ASK_REGISTER] = MESSAGE_REGISTER,
        [ASK_ROLL_CALL] = MESSAGE_RESCUE,
        [ASK_READ_MAP] = MESSAGE_READ_MAP,
        [ASK_WRITE_MAP] = MESSAGE_WRITE_MAP,
    };
    return kinds[kind];
}

/* The message that makes a member store the successor in `link`. */
static enum message_kind link_kind(const struct ask *ask)
{
    return role_is_limited(ask->role) ? MESSAGE_SETTLE : MESSAGE_WRITE_CONFIG;
}

bool ask_expects(const struct ask *ask, enum message_kind kind)
{
    return kind == ask_message_kind(ask->kind) || (kind == link_kind(ask) && ask->link.bytes > 0) ||
           (kind == MESSAGE_ADOPT && ask->kind == ASK_PUT_DATA) || (kind == MESSAGE_PUT_DATA && ask->writes_back) ||
           (kind == MESSAGE_CLAIM && ask->is_claim) || (kind == MESSAGE_DIRECT_PUT && ask->kind == ASK_PUT_DATA);
}

/* Fill in the request's body. Some members get a WRITE_CONFIG, SETTLE or ADOPT instead of the ask's own message. */
static enum areg_error fill_in(struct ask *ask, unsigned member_index, struct request *request)
{
    if (ask->members[member_index].lacks_link) {
        request->kind = link_kind(ask);
        if (request->kind == MESSAGE_SETTLE)
            request->settle = (struct settle){.goal = SETTLE_SUCCESSOR, .config_index = ask->config->index};
        else
            request->descriptor = ask->link;
        return AREG_OK;
    }
    if (voters_has(ask->adopters, member_index) && !handoff_choose(ask, member_index).lacks_own) {
        request->kind = MESSAGE_ADOPT;
        request->adopt.entry = ask->value.entry;
        request->adopt.entry.lineage = lineage_slice(&ask->value.lineage);
        return AREG_OK;
    }
    return ask->dap->request(ask, member_index, request);
}

/* A worker tries again later, and a writer reports AREG_EFULL. All others wait until members have room again. */
static bool fails_without_room(const struct ask *ask)
{
    return ask->is_move || (ask->is_claim && ask->claim.needed_bytes > 0);
}

enum areg_error ask_request(struct ask *ask, unsigned member_index, uint64_t now_ns, struct request *request)
{
    CHECK(ask->state == ASK_WAITING && voters_has(ask->due, member_index));
    *request = (struct request){.kind = ask_message_kind(ask->kind),
                                .phase = ask->phase,
                                .shard = ask->config->shard,
                                .config = ask->config->id};
    const enum areg_error error = fill_in(ask, member_index, request);
    if (error != AREG_OK)
        return error;
    request->may_exceed_quota = room_may_exceed_quota(ask, member_index, request->kind);

    struct ask_member *member = &ask->members[member_index];
    voters_remove(&ask->due, member_index);
    if (member->is_awaited)
        ask->retransmit_count++;
    /* Keep the time of the first request: repeating it does not make a late member less late. */
    if (!member->is_awaited || member->sent_ns == 0)
        member->sent_ns = now_ns;
    member->posted_ns = now_ns;
    member->retry_ns = UINT64_MAX;
    member->sent_count++;
    member->is_awaited = true;
    /* The member may store now what it refused before. */
    if (!fails_without_room(ask))
        voters_remove(&ask->refused, member_index);
    if (ask->has_floor)
        ask_wake_at(ask, now_ns + ask->hedge_ns);
    return AREG_OK;
}

void ask_resend(struct ask *ask, unsigned member_index, uint64_t before_ns)
{
    const struct ask_member *member = &ask->members[member_index];
    voters_remove(&ask->slow, member_index);
    if (ask->state == ASK_WAITING && member->is_awaited && member->posted_ns < before_ns)
        ask_want(ask, member_index);
}

uint64_t ask_awaited_since(const struct ask *ask, unsigned member_index)
{
    const bool is_awaited = ask->state == ASK_WAITING && ask->members[member_index].is_awaited;
    return is_awaited && !voters_has(ask->due, member_index) ? ask->members[member_index].posted_ns : 0;
}

void ask_lost(struct ask *ask, unsigned member_index)
{
    voters_add(&ask->slow, member_index);
    /* A send time of 0 makes the reply count as late. */
    ask->members[member_index].sent_ns = 0;
    ask_spared(ask, 0);
    if (ask->kind == ASK_SETTLE || handoff_is_awaited(ask) || ask->direct.declined.bits ||
        (ask->has_floor && ask->members[member_index].wanted.want != WANT_TAGS))
        ask->wake_ns = 0;
}

/* ---------------------------------------------------------------- events */

/* Reset `wake_ns` to the next retry of a refused request. The DAP may lower it when it decides. */
static void settle_wake(struct ask *ask)
{
    ask->wake_ns = UINT64_MAX;
    for (unsigned i = 0; i < ask->config->member_count; i++)
        ask_wake_at(ask, ask->members[i].retry_ns);
}

/* Fail now, instead of at the deadline, if permanent refusals leave no quorum. */
static void fail_if_shut_out(struct ask *ask)
{
    struct voters left = voters_all(ask->config->member_count);
    bool speaks_other_version = false;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        const enum reply_status status = ask->members[i].status;
        const bool is_other_version = status == REPLY_VERSION || status == REPLY_UNSUPPORTED;
        speaks_other_version = speaks_other_version || is_other_version;
        if (status == REPLY_DENIED || is_other_version)
            voters_remove(&left, i);
    }
    /* Not for a put-data: once its first message has left, the outcome is unknown until the deadline. */
    if (!ask->dap->is_quorum(ask, left) && ask->kind != ASK_PUT_DATA)
        ask_fail(ask, speaks_other_version ? AREG_EVERSION : AREG_EACCES);
}

static enum areg_error decide(struct ask *ask, uint64_t now_ns)
{
    settle_wake(ask);
    direct_put_decide(ask, now_ns);
    if (ask->state == ASK_WAITING)
        excuse_members(ask, now_ns);
    if (ask->state != ASK_WAITING)
        return AREG_OK;
    if (ask->first.bits == 0 && excuse_has_quorum(ask))
        ask->first = ask->replied;
    const bool has_waited = !ask_awaits_someone(ask) || now_ns >= ask->spared_until_ns;
    const enum areg_error error = room_is_awaited(ask, now_ns) ? AREG_OK : ask->dap->decide(ask, now_ns);
    if (error == AREG_OK && ask->state == ASK_WAITING && ask->spared.bits) {
        if (has_waited)
            ask_spared(ask, now_ns);
        else
            ask_wake_at(ask, ask->spared_until_ns);
    }
    if (error == AREG_OK && ask->state == ASK_WAITING)
        fail_if_shut_out(ask);
    if (error == AREG_OK && ask->state == ASK_WAITING && fails_without_room(ask) && room_is_refused(ask, now_ns))
        ask_fail(ask, AREG_EFULL);
    return error;
}

static void receive_refusal(struct ask *ask, uint64_t now_ns, unsigned member_index, enum reply_status status)
{
    struct ask_member *member = &ask->members[member_index];
    member->status = status == REPLY_HELD ? REPLY_BUSY : status;
    ask_spared(ask, now_ns);
    const uint64_t soon_ns = ASK_BUSY_NS + random_below(ask->random, ASK_BUSY_NS);
    /* A member may register soon, or stay full or silent for ever. */
    const struct backoff backoff = {.first_ns = soon_ns, .max_ns = 128 * soon_ns};
    if (status == REPLY_HELD)
        member->retry_ns =
            now_ns + backoff_ns((struct backoff){ASK_HELD_NS_MIN, ASK_HELD_NS_MAX}, member->sent_count - 1);
    else if (status == REPLY_BUSY)
        member->retry_ns = now_ns + soon_ns;
    else if (status == REPLY_UNKNOWN_CONFIG || status == REPLY_FULL)
        member->retry_ns = now_ns + backoff_ns(backoff, member->sent_count);
    else
        member->retry_ns = now_ns + ASK_REFUSED_NS;
    /* A duplicate of the request may still be stored, so a write that fails by this has an unknown outcome. */
    if (status == REPLY_FULL && !voters_has(ask->replied, member_index))
        voters_add(&ask->refused, member_index);
}

/* Whether a finalized configuration is later than the one that is asked. ASK_JOIN asks members of a configuration that
 * is only planned: there, another one with the same index means that the plan is too late. */
static bool is_news(const struct ask *ask, uint32_t final_index)
{
    return final_index > ask->config->index || (ask->kind == ASK_JOIN && final_index == ask->config->index);
}

/*
 * Validate the later configuration that a reply names. A pending one must be the only successor of the configuration
 * being asked (I1); a finalized one may be any later one.
 */
static bool next_is_sound(const struct ask *ask, const struct reply *reply)
{
    struct config next;
    /* FINALIZE may be about the successor of the configuration being asked, so a pending `next` is ignored. */
    if (reply->next.status == LINK_NONE || (ask->kind == ASK_FINALIZE && reply->next.status == LINK_PENDING))
        return true;
    const struct slice known = reply->next.status == LINK_PENDING ? ask->next : ask->later;
    if (known.bytes > 0 && slice_equal(reply->next.descriptor, known))
        return true;
    if (config_decode(reply->next.descriptor, &next) != AREG_OK || !config_same_shard(&next, ask->config) ||
        !dap_ask_of(next.code))
        return false;
    if (reply->next.status == LINK_FINALIZED)
        return reply->status == REPLY_UNKNOWN_CONFIG || is_news(ask, next.index);
    if (next.index != ask->config->index + 1 || !config_id_equal(next.parent, ask->config->id))
        return false;
    return ask->next.bytes == 0 && (ask->link.bytes == 0 || slice_equal(reply->next.descriptor, ask->link));
}

static bool is_later(const struct ask *ask, struct slice descriptor)
{
    struct config config;
    return config_decode(descriptor, &config) == AREG_OK && config_same_shard(&config, ask->config) &&
           is_news(ask, config.index);
}

/* Only the members that decide on a successor store it. The replies of others tell nothing about it. */
static bool keeps_next(const struct ask *ask, unsigned member_index)
{
    return voters_has(code_deciders(ask->config->code), member_index);
}

static enum areg_error note_next(struct ask *ask, unsigned member_index, const struct reply *reply)
{
    struct slice *known = reply->next.status == LINK_PENDING ? &ask->next : &ask->later;
    if (reply->next.status == LINK_NONE || (ask->kind == ASK_FINALIZE && reply->next.status == LINK_PENDING))
        return AREG_OK;
    if (reply->next.status == LINK_PENDING && !keeps_next(ask, member_index))
        return AREG_OK;
    if (reply->next.status == LINK_PENDING && (reply->status == REPLY_OK || reply->status == REPLY_CORRUPT))
        voters_add(&ask->shown, member_index);
    else if (!is_later(ask, reply->next.descriptor))
        return AREG_OK;
    if (known->bytes > 0)
        return AREG_OK; /* One later configuration is enough: its members know whether there are more. */
    *known = slice_copy(reply->next.descriptor);
    return known->owner ? AREG_OK : AREG_ENOMEM;
}

/* The member has not adopted its fragment. */
static void send_fragment(struct ask *ask, unsigned member_index)
{
    voters_remove(&ask->adopters, member_index);
    if (voters_count(ask->value.present) >= ask->config->code.k || ask->value.entry.value_bytes == 0)
        ask_want(ask, member_index);
    else
        ask_fail(ask, AREG_EBUSY);
}

/* Whether a reply that is OK answers the question itself. If not, the next request to this member is made due here. */
static bool is_answer(struct ask *ask, uint64_t now_ns, unsigned member_index, const struct reply *reply)
{
    struct ask_member *member = &ask->members[member_index];
    if (reply->kind == MESSAGE_ADOPT) {
        if (!reply->adopt.is_adopted)
            send_fragment(ask, member_index);
        return reply->adopt.is_adopted;
    }
    if (ask->link.bytes == 0 || !keeps_next(ask, member_index))
        return true;
    if (reply->kind == link_kind(ask)) {
        member->lacks_link = false;
        ask_want(ask, member_index);
        return false;
    }
    if (reply->next.status != LINK_NONE)
        return true;
    /* The member does not know the successor yet. So it could still acknowledge a put-data after this reply, and the
     * transfer would miss that value: the reply does not count. */
    if (PLANTED(PLANT_TRANSFER_WITHOUT_NEXT))
        return true;
    member->lacks_link = true;
    if (member->sent_count > 8)
        member->retry_ns = now_ns + ASK_REFUSED_NS; /* it acknowledges the successor, but never shows it */
    else
        ask_want(ask, member_index);
    return false;
}

enum areg_error ask_receive(struct ask *ask, uint64_t now_ns, unsigned member_index, const struct reply *reply)
{
    CHECK(ask->state == ASK_WAITING && member_index < ask->config->member_count);
    struct ask_member *member = &ask->members[member_index];
    if (PLANTED(PLANT_VOTES_PER_MESSAGE) && voters_has(ask->replied, member_index) && ask_missing(ask).bits)
        voters_add(&ask->replied, (unsigned)__builtin_ctz(ask_missing(ask).bits));
    if (member->sent_count == 0)
        return AREG_OK; /* no request was sent to this member */
    const bool is_sound = next_is_sound(ask, reply);
    const enum reply_status status = is_sound ? reply->status : REPLY_INVALID;
    member->status = status;
    member->is_held = status == REPLY_HELD;
    member->denial = status == REPLY_DENIED ? reply->denial : DENIAL_NONE;
    member->is_awaited = false;
    member->replied_ns = now_ns;
    member->retry_ns = UINT64_MAX;
    voters_remove(&ask->emptied, member_index);
    if (status == REPLY_UNKNOWN_CONFIG && reply->fence != FENCE_WAITING) /* Otherwise it may still register. */
        voters_add(&ask->emptied, member_index);
    if (status == REPLY_CORRUPT)
        excuse_note_corrupt(ask, member_index);
    else if (status == REPLY_OK && reply->kind != link_kind(ask))
        voters_remove(&ask->corrupt, member_index);
    enum areg_error error = is_sound ? note_next(ask, member_index, reply) : AREG_OK;
    if (error != AREG_OK)
        return error;
    if (reply->kind == MESSAGE_DIRECT_PUT && direct_put_is_declined(ask, status)) {
        direct_put_note_declined(ask, member_index, now_ns);
    } else if (status == REPLY_OVERTAKEN && ask->kind == ASK_PUT_DATA && ask->config->kind >= POOL_DECIDED &&
               !handoff_can_replace(ask, member_index)) {
        ask_fail(ask, AREG_ESTALE);
    } else if (status != REPLY_OK) {
        receive_refusal(ask, now_ns, member_index, status);
    } else if (is_answer(ask, now_ns, member_index, reply)) {
        /* The request arrived twice, and the second one found room. */
        voters_remove(&ask->refused, member_index);
        voters_remove(&ask->full, member_index);
        ask->ceiling_z = u64_max(ask->ceiling_z, reply->ceiling_z);
        ask->lacks_offer |= !reply->offers_direct;
        error = reply->kind == MESSAGE_ADOPT ? AREG_OK : ask->dap->reply(ask, now_ns, member_index, reply);
        if (error != AREG_OK)
            return error;
        if (reply->kind == MESSAGE_ADOPT)
            voters_add(&ask->replied, member_index);
        if (reply->kind == MESSAGE_ADOPT && code_hands_off(ask->config->code))
            handoffs_add(&ask->plan.stored, member_index, reply->adopt.handoffs);
        /* The reply was invalid. One damaged host must neither decide the result nor end the ask: ask again later. */
        if (!voters_has(ask->replied, member_index))
            receive_refusal(ask, now_ns, member_index, REPLY_INVALID);
    }
    return ask->state == ASK_WAITING ? decide(ask, now_ns) : AREG_OK;
}

enum areg_error ask_tick(struct ask *ask, uint64_t now_ns)
{
    if (ask->state != ASK_WAITING)
        return AREG_OK;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        struct ask_member *member = &ask->members[i];
        if (member->retry_ns > now_ns)
            continue;
        member->retry_ns = UINT64_MAX;
        ask_want(ask, i);
    }
    return decide(ask, now_ns);
}

/* ---------------------------------------------------------------- looking at the outcome */

bool ask_sees_next(const struct ask *ask)
{
    return ask->shown.bits || ask->later.bytes > 0;
}

struct voters ask_missing(const struct ask *ask)
{
    return voters_minus(voters_all(ask->config->member_count), ask->replied);
}

struct tag ask_newest_listed(const struct ask *ask)
{
    return ask->candidate_count ? ask->candidates[ask->candidate_count - 1].value.entry.tag : TAG_ZERO;
}

struct tag ask_newest_known(const struct ask *ask)
{
    struct tag newest = ask_newest_listed(ask);
    for (unsigned i = 0; i < ask->config->member_count; i++)
        newest = tag_max(newest, tag_max(ask->members[i].trimmed, ask->members[i].confirmed));
    return newest;
}

struct voters ask_chosen_holders(const struct ask *ask)
{
    CHECK(ask->chosen >= 0);
    return ask->candidates[ask->chosen].listed;
}

/*
 * If another operation completed the tag, that operation sends the confirmations. Then remind only the members that
 * still list an older tag, which they can drop, and in that case also the members that were not asked. Where reads ask
 * fewer members than a complete tag needs, remind all that lack the confirmation: otherwise each read would have to ask
 * the other members, too.
 */
struct voters ask_unconfirmed(const struct ask *ask)
{
    CHECK(ask->chosen >= 0);
    if (!ask->is_complete || ask->writes_back)
        return voters_all(ask->config->member_count);
    const struct code code = ask->config->code;
    struct voters unconfirmed = code_counts(code) && !code_hands_off(code) ? (struct voters){0} : ask->replied;
    for (int i = 0; i < ask->chosen; i++)
        if (tag_compare(ask->candidates[i].value.entry.tag, ask->tag) < 0)
            unconfirmed = voters_union(unconfirmed, ask->candidates[i].listed);
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (tag_compare(ask->members[i].confirmed, ask->tag) >= 0)
            voters_remove(&unconfirmed, i);
    for (unsigned i = 0; i < ask->config->member_count && unconfirmed.bits; i++)
        if (ask->members[i].sent_count == 0)
            voters_add(&unconfirmed, i);
    return unconfirmed;
}
