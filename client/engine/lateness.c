/* Judges the members of each write with handoffs, and finds the ones that are usually late. */
#include "client/engine/lateness.h"

#include "client/dap/handoff.h"
#include "client/engine/engine.h"

enum {
    /* A member is lagging if it was late in so many of its last writes. */
    LAGGING_LATE_COUNT = 3,
    LAGGING_WINDOW = 4,
    /* Among busy hosts that happens by chance, so it takes twice the evidence. */
    LAGGING_LATE_COUNT_BUSY = 6,
    LAGGING_WINDOW_BUSY = 8,
    /* A member is prompt again after so many timely writes. That limits the handoffs for rare stalls to a few percent.
     */
    PROMPT_TIMELY_COUNT = 256,
    /* After so many writes without a verdict, one write waits for a lagging member again. */
    UNSURE_COUNT_MAX = 16,
};

/* ---------------------------------------------------------------- verdicts */

enum verdict { VERDICT_TIMELY, VERDICT_LATE };

static void record(struct lateness *lateness, enum verdict verdict)
{
    lateness->history = lateness->history << 1 | (verdict == VERDICT_LATE);
    if (verdict == VERDICT_LATE)
        lateness->probation_count = PROMPT_TIMELY_COUNT;
    else if (lateness->probation_count > 0)
        lateness->probation_count--;
    lateness->unsure_count = 0;
    lateness->open_op = 0;
}

void lateness_note_put(struct client *client, const struct operation *operation, uint64_t now_ns)
{
    struct handoff_timing timing;
    if (!handoff_time(&operation->ask, &timing))
        return;
    for (struct voters left = timing.judged; left.bits;) {
        const unsigned member_index = voters_take_first(&left);
        struct lateness *lateness = &client->peers[operation->view->peers[member_index]].lateness;
        if (lateness->open_op && now_ns >= lateness->open_late_ns)
            record(lateness, VERDICT_LATE);
        if (lateness->owed_ns == 0 && !voters_has(operation->ask.replied, member_index))
            lateness->owed_ns = timing.begun_ns;
        const bool is_timely = voters_has(timing.timely, member_index);
        const bool is_late = !is_timely && now_ns >= timing.late_ns;
        if (is_late)
            lateness->probation_count = PROMPT_TIMELY_COUNT;
        /* One stall delays all writes that run at that time, so only one of them enters the history. */
        if (lateness->open_op || timing.begun_ns < lateness->judged_ns)
            continue;
        lateness->judged_ns = now_ns;
        if (is_timely || is_late) {
            record(lateness, is_late ? VERDICT_LATE : VERDICT_TIMELY);
        } else {
            lateness->open_op = operation->id;
            lateness->open_phase = operation->ask.phase;
            lateness->open_late_ns = timing.late_ns;
        }
    }
}

void lateness_note_reply(struct lateness *lateness, const struct reply *reply, uint64_t now_ns)
{
    if (message_is_put(reply->kind) && reply->status == REPLY_OK) {
        lateness->owed_ns = 0;
        lateness->is_crowded = reply->is_crowded;
    }
    if (lateness->open_op == 0 || reply->op != lateness->open_op || reply->phase != lateness->open_phase ||
        reply->status != REPLY_OK)
        return;
    if (now_ns < lateness->open_late_ns) {
        record(lateness, VERDICT_TIMELY);
        return;
    }
    /* A client reads replies only during a call, so this one may have arrived in time. */
    lateness->open_op = 0;
    if (++lateness->unsure_count < UNSURE_COUNT_MAX)
        return;
    /* Keep only so many verdicts that one more late write makes the member lagging again. */
    lateness->history &= (UINT32_C(1) << (LAGGING_LATE_COUNT - 1)) - 1;
    lateness->unsure_count = 0;
}

/* ---------------------------------------------------------------- advice */

static unsigned late_count_of(const struct lateness *lateness, unsigned window)
{
    return (unsigned)__builtin_popcount(lateness->history & ((UINT32_C(1) << window) - 1));
}

/* Whether more members have been late recently than handoffs could replace. */
static bool are_busy(const struct client *client, const struct view *view)
{
    struct voters prompt = {0};
    for (unsigned i = 0; i < view->config.member_count; i++)
        if (client->peers[view->peers[i]].lateness.probation_count == 0)
            voters_add(&prompt, i);
    return !code_is_quorum(view->config.code, QUORUM_WRITE, prompt);
}

static struct voters find_lagging(const struct client *client, const struct view *view, struct voters absent)
{
    const bool are_hosts_busy = are_busy(client, view);
    struct voters lagging = {0};
    for (unsigned i = 0; i < view->config.member_count; i++) {
        const struct lateness *lateness = &client->peers[view->peers[i]].lateness;
        const bool is_often_late = are_hosts_busy
                                       ? late_count_of(lateness, LAGGING_WINDOW_BUSY) >= LAGGING_LATE_COUNT_BUSY
                                       : late_count_of(lateness, LAGGING_WINDOW) >= LAGGING_LATE_COUNT;
        /* Silence alone is no sign, because all hosts are silent for a while if they are busy. */
        if (is_often_late || (voters_has(absent, i) && late_count_of(lateness, 1) == 1))
            voters_add(&lagging, i);
    }
    return lagging;
}

bool lateness_expects_handoffs(struct client *client, const struct operation *operation, uint64_t now_ns)
{
    const struct view *view = operation->view;
    return code_hands_off(view->config.code) &&
           (voters_count(peer_reachable_members(client, view)) < view->config.member_count ||
            find_lagging(client, view, operation_absent(client, operation, now_ns)).bits);
}

/*
 * The lagging members that a write waits for after all, because their handoffs would take the room of later writes.
 * A member that has stopped storing is not among them: it would hold up every write.
 */
static struct voters find_awaited(const struct client *client, const struct view *view, const struct ask *ask)
{
    struct voters storing = {0};
    bool is_crowded = false;
    for (unsigned i = 0; i < view->config.member_count; i++) {
        const struct lateness *lateness = &client->peers[view->peers[i]].lateness;
        is_crowded |= lateness->is_crowded && !voters_has(voters_union(ask->plan.lagging, ask->absent), i);
        if (lateness->owed_ns == 0 || ask->plan.begun_ns < lateness->owed_ns + ASK_PATIENCE_NS)
            voters_add(&storing, i);
    }
    return is_crowded ? voters_common(storing, ask->plan.lagging) : (struct voters){0};
}

void lateness_advise(const struct client *client, struct operation *operation)
{
    struct ask *ask = &operation->ask;
    if (!ask->config || ask->kind != ASK_PUT_DATA || !code_hands_off(ask->config->code))
        return;
    const struct view *view = operation->view;
    ask->plan.are_hosts_busy = are_busy(client, view);
    ask->plan.lagging = find_lagging(client, view, ask->absent);
    const struct voters awaited = find_awaited(client, view, ask);
    ask->plan.lagging = voters_minus(ask->plan.lagging, awaited);
    ask->plan.are_hosts_busy |= awaited.bits != 0;
}
