#include "client/dap/config.h"

#include "client/dap/excuse.h"
#include "core/base/check.h"
#include "core/base/digest.h"
#include "core/base/minmax.h"
#include "core/cluster/map.h"
#include "core/plant.h"

#include <string.h>

#define PARTS_ALL UINT32_MAX
static_assert(TRANSFER_PART_COUNT == 32, "a bit for each part");

int ballot_compare(struct ballot a, struct ballot b)
{
    if (a.round != b.round)
        return a.round < b.round ? -1 : 1;
    return a.proposer == b.proposer ? 0 : a.proposer < b.proposer ? -1 : 1;
}

bool config_is_founding(const struct config *config, struct slice descriptor)
{
    struct config first;
    return config->shard == 0 && config_decode(descriptor, &first) == AREG_OK && first.shard == MAP_SHARD &&
           first.index == 0 && first.kind >= POOL_DECIDED && config_id_equal(first.cluster, config->cluster);
}

/* ---------------------------------------------------------------- runs */

static struct host_run *find_run(const struct ask *ask, unsigned member_index)
{
    struct host_runs *runs = ask->question->runs;
    for (unsigned i = 0; i < runs->count; i++)
        if (host_id_equal(&runs->items[i].host, &ask->config->members[member_index].id))
            return &runs->items[i];
    return NULL;
}

/* A run that was learned in this ask is later than the workers' reports, so no request may name it yet. */
static struct finalize name_run(const struct ask *ask, unsigned member_index)
{
    if (!ask->question->runs)
        return (struct finalize){0};
    const struct host_run *known = ask->question->has_new_run ? NULL : find_run(ask, member_index);
    return (struct finalize){.names_run = true, .run = known ? known->run : 0};
}

static void note_run(struct ask *ask, unsigned member_index, uint64_t run)
{
    struct host_runs *runs = ask->question->runs;
    if (!runs || run == 0)
        return;
    struct host_run *known = find_run(ask, member_index);
    if (!known) {
        runs->count %= sizeof runs->items / sizeof runs->items[0]; /* Hosts show a forgotten run again. */
        known = &runs->items[runs->count++];
    }
    *known = (struct host_run){ask->config->members[member_index].id, run};
    ask->question->has_new_run |= ask->kind == ASK_FINALIZE;
}

/* ---------------------------------------------------------------- beginning and requests */

/* REGISTER: the member that registers. */
static unsigned own_index(const struct ask *ask)
{
    const int index = config_member_index(ask->config, &ask->question->registration.host);
    CHECK(index >= 0);
    return (unsigned)index;
}

/* The members whose replies count towards the quorum. */
static struct voters voters_of(const struct ask *ask)
{
    struct voters voters = voters_all(ask->config->member_count);
    switch (ask->kind) {
    case ASK_JOIN:
    case ASK_GREET:
    case ASK_TRANSFER:
    case ASK_ROLL_CALL:
        return voters;
    case ASK_REGISTER:
        voters_remove(&voters, own_index(ask));
        return voters;
    default:
        return code_deciders(ask->config->code);
    }
}

/*
 * How many of the n - 1 other members, m, must record an incarnation, so that a later incarnation cannot find m members
 * without the record. The record is missing on the n - 1 - m members that were down, and on those that have lost their
 * disks. At most `lost` disks are lost (the code's tolerance), including that of the member itself. So m > n - 1 - m +
 * lost - 1.
 */
static unsigned register_quorum(struct code code)
{
    const unsigned lost_max = code_tolerance(code) > 1 ? code_tolerance(code) : 1;
    return (code.n + lost_max) / 2;
}

static bool question_is_quorum(const struct ask *ask, struct voters members)
{
    switch (ask->kind) {
    case ASK_JOIN:
    case ASK_GREET:
        return voters_count(members) == ask->config->member_count ||
               (voters_count(voters_union(members, ask->question->named)) == ask->config->member_count &&
                code_is_quorum(ask->config->code, QUORUM_WRITE, members) &&
                code_is_quorum(ask->config->code, QUORUM_DECIDE, members));
    case ASK_TRANSFER:
        return members.bits != 0;
    case ASK_ROLL_CALL:
        return code_is_quorum(ask->config->code, QUORUM_WRITE, members) ||
               voters_count(voters_union(members, ask->question->named)) == ask->config->member_count;
    case ASK_REGISTER:
        return voters_count(voters_common(voters_of(ask), members)) >= register_quorum(ask->config->code);
    default:
        return code_is_quorum(ask->config->code, QUORUM_DECIDE, members);
    }
}

static enum areg_error question_begin(struct ask *ask, uint64_t now_ns)
{
    /* FINALIZE goes to all members, not only to those that vote. */
    ask->due = ask->kind == ASK_FINALIZE ? voters_all(ask->config->member_count) : voters_of(ask);
    ask->question->begun_ns = now_ns;
    ask->question->servers = (struct voters){0};
    if (ask->kind == ASK_ROLL_CALL)
        ask_wake_at(ask, now_ns + ASK_PATIENCE_NS); /* Perhaps no member answers. */
    return AREG_OK;
}

static enum areg_error question_request(struct ask *ask, unsigned member_index, struct request *request)
{
    const struct config_question *question = ask->question;
    request->knows_maps = ask->kind == ASK_JOIN || ask->kind == ASK_PREPARE || ask->kind == ASK_ACCEPT;
    request->map_serial = question->map_serial;
    switch (ask->kind) {
    case ASK_WRITE_CONFIG:
    case ASK_JOIN:
        request->descriptor = question->descriptor;
        break;
    case ASK_FINALIZE:
        request->config = question->config; /* The target's id, even when the old members are asked. */
        request->descriptor = question->descriptor;
        request->finalize = name_run(ask, member_index);
        break;
    case ASK_PREPARE:
        request->prepare.ballot = question->ballot;
        break;
    case ASK_ACCEPT:
        request->descriptor = question->descriptor;
        request->accept.ballot = question->ballot;
        break;
    case ASK_GREET:
        request->hello.wants_cluster = !question->trusts_cluster;
        break;
    case ASK_REGISTER:
        request->registration = question->registration;
        break;
    case ASK_TRANSFER:
        request->transfer = (struct transfer){
            .parts = question->parts_given[member_index] & ~question->parts_moved,
            .sets_pace = question->sets_pace && question->heard_ns[member_index] == 0, /* others may change it later */
            .is_paused = question->is_paused,
            .bytes_per_s = question->bytes_per_s,
        };
        if (request->transfer.parts)
            request->descriptor = question->descriptor;
        if (question->heard_ns[member_index] == 0)
            request->payload = question->order;
        break;
    case ASK_ROLL_CALL:
        request->roll_call = question->roll_call;
        break;
    case ASK_WRITE_MAP:
        request->payload = question->map;
        digest_of(question->map, request->write_map.digest);
        break;
    default:
        break;
    }
    return AREG_OK;
}

/* ---------------------------------------------------------------- replies */

static void note_consensus(struct ask *ask, unsigned member_index, const struct consensus_reply *consensus)
{
    struct config_question *question = ask->question;
    if (ballot_compare(consensus->promised, question->promised) > 0)
        question->promised = consensus->promised;
    if (!consensus->is_granted) {
        if (!ask_sees_next(ask))
            ask_fail(ask, AREG_EBUSY); /* Another proposer has a larger ballot. */
        return;
    }
    voters_add(&ask->replied, member_index);
    if (ask->kind != ASK_PREPARE)
        return;
    voters_add(&question->promisers, member_index);
    if (consensus->descriptor.bytes <= sizeof question->accepted_descriptor &&
        ballot_compare(consensus->accepted, question->accepted) > 0) {
        question->accepted = consensus->accepted;
        question->accepted_bytes = consensus->descriptor.bytes;
        if (consensus->descriptor.bytes > 0)
            memcpy(question->accepted_descriptor, consensus->descriptor.at, consensus->descriptor.bytes);
    }
}

/* A directory that was refused may have registered with a few members, so a member's own word counts most. */
static void note_read(struct ask *ask, unsigned member_index, const struct config_reply *reply)
{
    uint64_t *registered = ask->question->registered;
    ask->question->is_restored |= reply->is_restored;
    voters_add(&ask->question->servers, member_index);
    for (unsigned i = 0; i < reply->incarnation_count; i++)
        if (reply->incarnations[i] != 0 && (registered[i] == 0 || i == member_index))
            registered[i] = reply->incarnations[i];
}

static void forget_reports(struct config_question *question)
{
    memset(question->parts_given, 0, sizeof question->parts_given);
    memset(question->heard_ns, 0, sizeof question->heard_ns);
    question->parts_moved = 0;
}

/* A worker that was not accepted may count registers as moved that the accepted copies of other members lack. */
static void note_progress(struct ask *ask, uint64_t now_ns, unsigned member_index,
                          const struct transfer_progress *progress)
{
    struct config_question *question = ask->question;
    voters_add(&ask->replied, member_index);
    if (progress->is_restored && !question->has_restored) {
        question->has_restored = true;
        forget_reports(question);
        memset(question->progress, 0, sizeof question->progress);
    }
    if (question->has_restored && !progress->is_restored)
        return;
    question->progress[member_index] = *progress;
    question->heard_ns[member_index] = now_ns;
    question->parts_moved |= progress->parts_moved;
    ask->members[member_index].sent_count = 1; /* A poll is not a retry: no backoff. */
    ask->members[member_index].retry_ns = now_ns + TRANSFER_POLL_NS;
}

/*
 * Whether the member has the expected id and belongs to this cluster. A host of another cluster would take our
 * finalization for its own, and delete its data.
 */
static bool is_expected(const struct ask *ask, unsigned member_index, const struct reply *reply)
{
    struct config_id cluster;
    digest_of(reply->payload, cluster.bytes);
    return host_id_equal(&reply->hello.host, &ask->config->members[member_index].id) && reply->hello.incarnation != 0 &&
           (ask->question->trusts_cluster || config_id_equal(cluster, ask->question->cluster));
}

static enum areg_error question_reply(struct ask *ask, uint64_t now_ns, unsigned member_index,
                                      const struct reply *reply)
{
    switch (ask->kind) {
    case ASK_PREPARE:
    case ASK_ACCEPT:
        note_consensus(ask, member_index, &reply->consensus);
        /* A reply that shows a decided successor is valid, but is not a vote. */
        return AREG_OK;
    case ASK_GREET:
        if (!is_expected(ask, member_index, reply))
            return AREG_OK;
        ask->question->incarnations[member_index] = reply->hello.incarnation;
        ask->question->hello = reply->hello;
        ask->question->hello.numbers = (struct slice){0};
        break;
    case ASK_JOIN:
    case ASK_FINALIZE:
        note_run(ask, member_index, reply->run);
        break;
    case ASK_READ_CONFIG:
        note_read(ask, member_index, &reply->config);
        break;
    case ASK_READ_MAP:
        *ask->question->copy = slice_ref(reply->payload);
        break;
    case ASK_TRANSFER:
        note_progress(ask, now_ns, member_index, &reply->transfer);
        return AREG_OK;
    default:
        break;
    }
    voters_add(&ask->replied, member_index);
    return AREG_OK;
}

/* ---------------------------------------------------------------- handing out parts */

static bool is_heard(const struct config_question *question, unsigned member_index, uint64_t now_ns)
{
    const uint64_t heard_ns = question->heard_ns[member_index];
    return heard_ns != 0 && now_ns < heard_ns + TRANSFER_SILENCE_NS;
}

/* The responsive member with the fewest parts left; -1: none. */
static int least_busy(const struct ask *ask, struct voters among, uint64_t now_ns)
{
    const struct config_question *question = ask->question;
    int least = -1;
    unsigned least_count = 0;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        if (!voters_has(among, i) || !is_heard(question, i, now_ns))
            continue;
        const uint32_t left = question->parts_given[i] & ~question->parts_moved;
        const unsigned count = (unsigned)__builtin_popcount(left);
        if (least < 0 || count < least_count) {
            least = (int)i;
            least_count = count;
        }
    }
    return least;
}

/*
 * Assign every unfinished part to a responsive worker. A silent worker may still be moving its parts; moving a register
 * twice does no harm.
 */
static void hand_out(struct ask *ask, uint64_t now_ns)
{
    struct config_question *question = ask->question;
    uint32_t held = question->parts_moved;
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (is_heard(question, i, now_ns))
            held |= question->parts_given[i] | question->progress[i].parts_given;
    for (unsigned part = 0; part < TRANSFER_PART_COUNT; part++) {
        if (held >> part & 1)
            continue;
        int worker = least_busy(ask, question->preferred, now_ns);
        if (worker < 0)
            worker = least_busy(ask, voters_all(ask->config->member_count), now_ns);
        if (worker < 0)
            return;
        question->parts_given[worker] |= UINT32_C(1) << part;
        ask_want(ask, (unsigned)worker);
    }
}

static uint32_t stuck_parts(const struct ask *ask, uint64_t now_ns)
{
    uint32_t parts = 0;
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (is_heard(ask->question, i, now_ns) && ask->question->progress[i].stuck_count > 0)
            parts |= ask->question->progress[i].parts_given;
    return parts;
}

/* Parts that were moved before this ask may be from before a restore. Only the other members can show that. */
static bool may_believe_workers(struct ask *ask, uint64_t now_ns)
{
    const struct config_question *question = ask->question;
    uint32_t earlier_parts = 0;
    for (unsigned i = 0; i < ask->config->member_count; i++)
        earlier_parts |= question->progress[i].parts_moved & ~question->parts_given[i];
    return earlier_parts == 0 || (code_is_quorum(ask->config->code, QUORUM_WRITE, ask->replied) &&
                                  !ask_is_patient(ask, voters_all(ask->config->member_count), now_ns));
}

/* Poll all workers before assigning parts, to learn what an earlier reconfigurer has assigned. */
static void decide_transfer(struct ask *ask, uint64_t now_ns)
{
    struct config_question *question = ask->question;
    if (question->parts_moved == PARTS_ALL || (PLANTED(PLANT_FINALIZE_EARLY) && question->has_given)) {
        if (may_believe_workers(ask, now_ns))
            ask_finish(ask);
        return;
    }
    if (question->order.bytes > 0 && (question->parts_moved | stuck_parts(ask, now_ns)) == PARTS_ALL) {
        ask_fail(ask, AREG_ECORRUPT);
        return;
    }
    /* Any worker but a receiver sends each fragment twice, so wait longer for the first one. A rescue hurries. */
    const bool lacks_receiver = question->order.bytes == 0 && question->preferred.bits &&
                                !voters_common(question->preferred, ask->replied).bits;
    const uint64_t open_ns = question->begun_ns + ask->hedge_ns + (lacks_receiver ? ASK_PATIENCE_NS : 0);
    if (ask_missing(ask).bits && now_ns < open_ns) {
        ask_wake_at(ask, open_ns);
        return;
    }
    question->has_given = ask->replied.bits != 0;
    hand_out(ask, now_ns);
    ask_wake_at(ask, now_ns + TRANSFER_SILENCE_NS);
}

/* ---------------------------------------------------------------- deciding */

/* One member that has recorded another incarnation is proof. Those that accept may have lost their disks, too. */
static void fail_if_denied(struct ask *ask)
{
    for (unsigned i = 0; i < ask->config->member_count && ask->state == ASK_WAITING; i++)
        if (ask->members[i].status == REPLY_DENIED && ask->members[i].denial == DENIAL_NONE)
            ask_fail(ask, AREG_EACCES);
}

/*
 * A named member that starts, or is slow, may still be a survivor. And before a rescue turns to force, any host that
 * knows a later configuration gets the time to say so.
 */
static void decide_roll_call(struct ask *ask, uint64_t now_ns)
{
    const uint64_t until_ns = ask->question->begun_ns + ASK_PATIENCE_NS;
    bool waits = !code_is_quorum(ask->config->code, QUORUM_DECIDE, ask->replied);
    bool is_starting = false;
    ask->question->strangers = (struct voters){0};
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        const struct ask_member *member = &ask->members[i];
        if (member->status == REPLY_UNKNOWN_CONFIG)
            voters_add(&ask->question->strangers, i);
        if (voters_has(voters_union(ask->replied, ask->gone), i))
            continue;
        waits |= member->status == REPLY_OK && !voters_has(ask->absent, i);
        is_starting |= member->status == REPLY_BUSY && now_ns < member->posted_ns + ASK_PATIENCE_NS;
    }
    ask->question->present = ask->replied;
    if (is_starting)
        ask_wake_at(ask, now_ns + ASK_PATIENCE_NS);
    else if (waits && now_ns < until_ns && ask->gone.bits == 0)
        ask_wake_at(ask, until_ns);
    else if (excuse_has_quorum(ask))
        ask_finish(ask);
}

static enum areg_error question_decide(struct ask *ask, uint64_t now_ns)
{
    if (ask->state != ASK_WAITING)
        return AREG_OK;
    switch (ask->kind) {
    case ASK_TRANSFER:
        decide_transfer(ask, now_ns);
        return AREG_OK;
    case ASK_ROLL_CALL:
        decide_roll_call(ask, now_ns);
        return AREG_OK;
    case ASK_JOIN:
    case ASK_GREET:
    case ASK_WRITE_MAP:
        for (unsigned i = 0; i < ask->config->member_count && ask->state == ASK_WAITING; i++)
            if (!voters_has(voters_union(ask->replied, ask->question->named), i) &&
                ask->members[i].status == REPLY_INVALID)
                ask_fail(ask, AREG_EINVAL);
        break;
    case ASK_REGISTER:
        fail_if_denied(ask);
        break;
    default:
        break;
    }
    const struct voters awaited =
        ask->kind == ASK_PREPARE || ask->kind == ASK_REGISTER ? voters_of(ask) : voters_all(ask->config->member_count);
    if (ask->state == ASK_WAITING && excuse_has_quorum(ask) && !ask_is_patient(ask, awaited, now_ns))
        ask_finish(ask);
    return AREG_OK;
}

static const struct dap_ask config_ask = {
    .begin = question_begin,
    .request = question_request,
    .reply = question_reply,
    .decide = question_decide,
    .is_quorum = question_is_quorum,
};

enum areg_error config_ask_begin(struct ask *ask, const struct ask_options *options, enum ask_kind kind,
                                 struct config_question *question, uint64_t now_ns)
{
    CHECK(kind >= ASK_READ_CONFIG);
    const enum areg_error error = ask_begin_question(ask, options, &config_ask, kind, question, now_ns);
    if (kind == ASK_JOIN || kind == ASK_FINALIZE || kind == ASK_REGISTER || kind == ASK_TRANSFER)
        ask->patience_ns = ASK_PATIENCE_NS;
    return error;
}

void config_ask_forget_progress(struct config_question *question)
{
    forget_reports(question);
    question->sets_pace = question->has_new_run = question->has_restored = false;
}

bool config_ask_has_reports(const struct config_question *question)
{
    for (unsigned i = 0; i < MEMBER_COUNT_MAX; i++)
        if (question->heard_ns[i] != 0)
            return true;
    return false;
}

struct transfer_progress config_ask_progress(const struct config_question *question, unsigned member_count)
{
    struct transfer_progress all = {.parts_moved = question->parts_moved};
    uint64_t latest_ns = 0;
    for (unsigned i = 0; i < member_count; i++) {
        const struct transfer_progress *one = &question->progress[i];
        all.parts_given |= one->parts_given;
        all.register_count += one->register_count;
        all.bytes += one->bytes;
        all.stuck_count += one->stuck_count;
        all.is_paused |= one->is_paused;
        /* The limit may have changed since the last report of a worker that has finished. */
        if (question->heard_ns[i] > latest_ns)
            all.bytes_per_s = one->bytes_per_s;
        else if (question->heard_ns[i] == latest_ns)
            all.bytes_per_s = u64_max(all.bytes_per_s, one->bytes_per_s);
        latest_ns = u64_max(latest_ns, question->heard_ns[i]);
    }
    return all;
}
