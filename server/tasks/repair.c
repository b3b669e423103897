#include "server/tasks/repair.h"

#include "codec/codec.h"
#include "core/plant.h"
#include "server/dap/handoff.h"

/* The timeout of an operation, and the slowest link over which a value still arrives in time. */
#define PATIENCE_NS UINT64_C(10000000000)
enum { SLOWEST_BYTES_PER_S = 16 << 10 };
/* A note that has had no effect after this time was dropped, for example because the disk is full. */
#define STORE_NS UINT64_C(5000000000)
/* The time for a write that is on too few members to reach the others, before it counts as abandoned. */
#define WRITER_NS UINT64_C(10000000000)
/* A disk may damage each new fragment. The next survey continues a repair that has stored so many. */
enum { NOTE_COUNT_MAX = MEMBER_COUNT_MAX };

static const struct stored_entry *find_entry(const struct stored_register *held, struct tag tag)
{
    for (unsigned i = 0; i < held->entry_count; i++)
        if (tag_equal(held->entries[i].entry.tag, tag))
            return &held->entries[i];
    return NULL;
}

bool post_covers(const struct post *post, const struct stored_register *held, struct tag tag)
{
    if (find_entry(held, tag) || tag_compare(tag, held->trimmed) <= 0 || tag_compare(tag, held->confirmed) < 0)
        return true;
    /* Where each value replaces the one before it, an older one cannot be stored. */
    return code_speaks(post->code) == DAP_ABD && held->entry_count > 0 &&
           tag_compare(tag, held->entries[0].entry.tag) < 0;
}

const struct stored_entry *register_marked(const struct stored_register *held)
{
    for (unsigned i = held->entry_count; i-- > 0;)
        if (held->entries[i].entry.flags & ENTRY_DAMAGED)
            return &held->entries[i];
    return NULL;
}

void repair_init(struct repair *repair, const struct post *post, struct slice key, enum lack_kind lack)
{
    *repair = (struct repair){.state = REPAIR_DUE, .step = REPAIR_LOOK, .post = post, .key = key, .lack = lack};
}

static void drop_result(struct repair *repair)
{
    slice_unref(&repair->fragment);
    slice_unref(&repair->mend.entry.lineage);
}

void repair_fini(struct repair *repair)
{
    drop_result(repair);
    slice_unref(&repair->key);
    slice_unref(&repair->successor);
    repair->state = REPAIR_FREE;
}

uint32_t repair_busy_bytes(const struct repair *repair)
{
    const bool is_fetching =
        (repair->step == REPAIR_FETCH && repair->state != REPAIR_DUE) || repair->step == REPAIR_SUCCESSOR;
    const bool is_storing = repair->step == REPAIR_STORE && !repair->is_unmarking;
    return repair->state != REPAIR_FREE && (is_fetching || is_storing) ? repair->mend.entry.value_bytes : 0;
}

static void go_on(struct repair *repair, enum repair_step step)
{
    repair->step = step;
    repair->state = REPAIR_DUE;
}

static void end(struct repair *repair, enum lack_kind lack)
{
    repair->lack = lack;
    repair->state = REPAIR_ENDED;
}

/* ---------------------------------------------------------------- the other members */

bool repair_submit(struct repair *repair, struct client *client, uint64_t now_ns)
{
    const uint64_t transit_ns = repair->mend.entry.value_bytes * UINT64_C(1000000000) / SLOWEST_BYTES_PER_S;
    struct client_op op = {.kind = CLIENT_STAT,
                           .key = repair->key,
                           .deadline_ns = now_ns + PATIENCE_NS + transit_ns,
                           .context = repair->post->task};
    if (repair->step == REPAIR_COMPLETE) {
        op.is_in_shard = op.access.sees_intents = true;
        op.shard = repair->post->shard;
    } else {
        op.kind = CLIENT_REBUILD;
        op.move.source = repair->step == REPAIR_SUCCESSOR ? repair->successor : repair->post->descriptor;
        op.move.registration = repair->post->task->host->self;
        op.move.wants_fragment = repair->step == REPAIR_FETCH;
        op.move.handoff = repair->mend.handoff;
        op.move.preferred = repair->newer;
    }
    if (client_submit(client, now_ns, &op, &repair->id) != AREG_OK)
        return false;
    repair->state = REPAIR_RUNNING;
    return true;
}

void repair_done(struct repair *repair, const struct client_done *done)
{
    if (repair->step == REPAIR_COMPLETE) {
        repair->has_completed = true;
        go_on(repair, REPAIR_LOOK);
        return;
    }
    if (repair->step == REPAIR_SUCCESSOR) {
        const bool is_there = done->error == AREG_OK && !tag_is_zero(done->entry.tag) &&
                              tag_compare(done->entry.tag, repair->mend.entry.tag) >= 0;
        /* Until the value is complete there, it still depends on the fragments here. */
        end(repair, !is_there ? LACK_LOST : done->is_complete ? LACK_NOTHING : repair->lack);
        return;
    }
    if (done->error == AREG_ECORRUPT) {
        repair->lack = LACK_LOST;
        repair->state = REPAIR_ANSWERED;
        return;
    }
    if (done->error != AREG_OK) {
        end(repair, repair->lack);
        return;
    }
    drop_result(repair);
    if (repair->step == REPAIR_LOOK || !tag_equal(done->entry.tag, repair->mend.entry.tag)) /* FETCH may hear fewer. */
        repair->listers = (struct voters){0};
    repair->listers = voters_union(
        repair->listers, PLANTED(PLANT_HANDOFF_DROPPED_EARLY) ? voters_all(repair->post->code.n) : done->members);
    repair->mend.entry = done->entry;
    repair->mend.is_complete = done->is_complete;
    if (tag_is_zero(repair->newer)) {
        repair->current = done->entry.tag;
        repair->is_current_complete = done->is_complete;
        repair->abandoned = TAG_ZERO;
    } else if (repair->step == REPAIR_LOOK && repair->lack == LACK_DAMAGED && done->has_heard_all &&
               !tag_equal(done->entry.tag, repair->newer)) {
        repair->abandoned = repair->newer;
    }
    repair->fragment = slice_ref(done->pieces[0]);
    repair->mend.entry.lineage = slice_ref(done->pieces[1]);
    repair->state = REPAIR_ANSWERED;
}

/* ---------------------------------------------------------------- the store */

/* What the record alone shows of an entry. */
static enum lack_kind flaw_of(const struct stored_register *held, const struct stored_entry *stored)
{
    if (stored->entry.flags & ENTRY_DAMAGED)
        return LACK_DAMAGED;
    const bool is_superseded = tag_compare(stored->entry.tag, held->confirmed) < 0;
    return !is_superseded && handoff_hollow_of(held, stored).bits ? LACK_HOLLOW : LACK_NOTHING;
}

/* The first entry above a tag that has a flaw; NULL: none. */
static const struct stored_entry *find_flawed(const struct stored_register *held, struct tag above)
{
    for (const struct stored_entry *stored = held->entries; stored < held->entries + held->entry_count; stored++)
        if (tag_compare(stored->entry.tag, above) > 0 && flaw_of(held, stored) != LACK_NOTHING)
            return stored;
    return NULL;
}

/* Without its handoffs, unless they have caused the mark. */
static enum lack_kind lack_of(const struct repair *repair, const struct stored_register *held)
{
    const struct tag tag = repair->mend.entry.tag;
    const struct stored_entry *stored = find_entry(held, tag);
    if (stored)
        return stored->entry.flags & ENTRY_DAMAGED ? LACK_DAMAGED : LACK_NOTHING;
    return post_covers(repair->post, held, tag) ? LACK_NOTHING : LACK_MISSING;
}

/* Whether the entry's handoff at one position is damaged, or is hollow and has room. */
static bool needs_rebuild(struct store_txn *txn, const struct stored_register *held, const struct stored_entry *stored,
                          struct voters position)
{
    const struct stored_entry *row = store_handoff_find(held, stored->entry.tag, position);
    if (!row)
        return voters_common(stored->handoffs, position).bits && handoff_can_fill(txn, held, stored);
    return (stored->entry.flags & ENTRY_DAMAGED) && store_fragment_verify(txn, row) != AREG_OK;
}

/* The position of the next handoff to rebuild; empty: none. A member that lists the entry needs none. */
static struct voters choose_handoff(const struct repair *repair, struct store_txn *txn,
                                    const struct stored_register *held, const struct stored_entry *stored)
{
    for (struct voters left = voters_minus(stored->handoffs, repair->listers); left.bits;) {
        const struct voters position = voters_only(voters_take_first(&left));
        if (needs_rebuild(txn, held, stored, position))
            return position;
    }
    return (struct voters){0};
}

/* If the note is lost, the next survey repeats it. */
static void hand_back(struct repair *repair, const struct stored_register *held, const struct stored_entry *stored)
{
    if (!code_hands_off(repair->post->code) || !repair->mend.is_complete ||
        (tag_compare(stored->entry.tag, held->confirmed) <= 0 &&
         voters_common(stored->handoffs, repair->listers).bits == 0))
        return;
    const struct request note = {.kind = MESSAGE_HAND_BACK,
                                 .shard = repair->post->shard,
                                 .config = repair->post->id,
                                 .key = repair->key,
                                 .hand_back = {.tag = stored->entry.tag, .members = repair->listers}};
    repair->has_handed_back = task_note(repair->post->task, &note);
}

static void look_at(struct repair *repair, struct tag newer, enum lack_kind lack)
{
    repair->newer = newer;
    repair->lack = lack;
    repair->is_unmarking = false;
    go_on(repair, REPAIR_LOOK);
}

static void end_with_rest(struct repair *repair)
{
    end(repair, repair->hollow.bits ? LACK_HOLLOW : repair->stays_missing ? LACK_MISSING : LACK_NOTHING);
}

/*
 * Beside a silent member, an abandoned write may pass for the value. The acknowledged one is then an older entry.
 * Returns the worst flaw of those, and notes their hollow handoffs.
 */
static enum lack_kind note_older_flaws(struct repair *repair, const struct stored_register *held)
{
    enum lack_kind worst = LACK_NOTHING;
    for (unsigned i = 0; i < held->entry_count && !repair->is_current_complete; i++) {
        const struct stored_entry *stored = &held->entries[i];
        if (tag_compare(stored->entry.tag, held->confirmed) < 0 || tag_compare(stored->entry.tag, repair->current) >= 0)
            continue;
        worst = flaw_of(held, stored) > worst ? flaw_of(held, stored) : worst;
        repair->hollow = voters_union(repair->hollow, handoff_hollow_of(held, stored));
    }
    return worst;
}

/*
 * A write that k members list looks complete once the others are lost, and then reads need its fragments. One that
 * fewer list may still go on: for a while if it is a client's, and until the end of the change if it is a transfer's.
 */
static void choose_for_unbuilt(struct repair *repair, struct tag tag)
{
    const bool is_newer = tag_compare(tag, repair->current) > 0;
    if (is_newer && (!tag_equal(tag, repair->abandoned) || !repair->post->is_final)) {
        end(repair, LACK_DAMAGED);
    } else if (is_newer && !repair->has_awaited_writer) {
        repair->has_awaited_writer = true;
        repair->due_ns += WRITER_NS;
        look_at(repair, TAG_ZERO, LACK_DAMAGED);
    } else {
        repair->is_unmarking = true;
        repair->mend.entry.tag = tag;
        repair->mend.handoff = (struct voters){0};
        go_on(repair, REPAIR_STORE);
    }
}

/* An entry that is still marked after all newer ones have had their turn is superseded, or cannot be rebuilt. */
static void turn_to_others(struct repair *repair, const struct stored_register *held)
{
    const struct stored_entry *newer = find_flawed(held, tag_max(repair->current, repair->newer));
    const struct stored_entry *marked = register_marked(held);
    const enum lack_kind older_flaw = note_older_flaws(repair, held);
    if (newer) {
        look_at(repair, newer->entry.tag, flaw_of(held, newer));
    } else if (older_flaw != LACK_NOTHING && repair->has_completed) {
        end(repair, older_flaw);
    } else if (older_flaw != LACK_NOTHING) {
        look_at(repair, TAG_ZERO, older_flaw);
        go_on(repair, REPAIR_COMPLETE);
    } else if (!marked) {
        end_with_rest(repair);
    } else if (tag_equal(marked->entry.tag, repair->current)) { /* That mark is new. */
        look_at(repair, TAG_ZERO, LACK_DAMAGED);
    } else {
        choose_for_unbuilt(repair, marked->entry.tag);
    }
}

static bool has_room(const struct repair *repair, struct store_txn *txn, const struct stored_register *held)
{
    const struct entry *entry = &repair->mend.entry;
    const size_t bytes = repair->post->is_holder ? codec_fragment_bytes(entry->value_bytes, repair->post->code.k) : 0;
    return (entry->flags & ENTRY_TOMBSTONE) || store_room_for(txn, held, bytes) >= STORE_ROOM_TO_REPLACE;
}

/* `handoff`: as in struct mend. */
static void rebuild(struct repair *repair, struct voters handoff)
{
    const bool has_fragment = repair->step == REPAIR_FETCH && repair->mend.handoff.bits == handoff.bits;
    repair->mend.handoff = handoff;
    go_on(repair, has_fragment ? REPAIR_STORE : REPAIR_FETCH);
}

static void choose_for_missing(struct repair *repair, struct store_txn *txn, const struct stored_register *held)
{
    const bool must_complete =
        repair->post->is_decided && !repair->mend.is_complete && !PLANTED(PLANT_HAND_BACK_INCOMPLETE);
    repair->stays_missing = !has_room(repair, txn, held) || (must_complete && repair->has_completed);
    if (repair->stays_missing)
        turn_to_others(repair, held);
    else if (must_complete)
        go_on(repair, REPAIR_COMPLETE);
    else
        rebuild(repair, (struct voters){0});
}

static void choose_for_listed(struct repair *repair, struct store_txn *txn, const struct stored_register *held,
                              const struct stored_entry *stored)
{
    const struct voters handoff = choose_handoff(repair, txn, held, stored);
    repair->lack = flaw_of(held, stored);
    if (handoff.bits || repair->lack == LACK_DAMAGED) {
        rebuild(repair, handoff);
        return;
    }
    repair->hollow = voters_union(repair->hollow, voters_minus(handoff_hollow_of(held, stored), repair->listers));
    hand_back(repair, held, stored);
    turn_to_others(repair, held);
}

static void choose_step(struct repair *repair, struct store_txn *txn, const struct stored_register *held)
{
    const struct stored_entry *stored = find_entry(held, repair->mend.entry.tag);
    const bool is_for_value = tag_is_zero(repair->newer);
    repair->lack = lack_of(repair, held);
    if (stored && (is_for_value || tag_equal(stored->entry.tag, repair->newer)))
        choose_for_listed(repair, txn, held, stored);
    else if (is_for_value && repair->lack == LACK_MISSING)
        choose_for_missing(repair, txn, held);
    else
        turn_to_others(repair, held);
}

static void look_in_successor(struct repair *repair, struct store_txn *txn)
{
    struct link link;
    struct stored_register held;
    const bool has_record = store_register_get(txn, repair->post->slot, repair->key, &held) == AREG_OK;
    repair->lack = has_record && register_marked(&held) ? LACK_DAMAGED : LACK_NOTHING;
    if (store_link_get(txn, repair->post->slot, &link) == AREG_OK && link.status == LINK_PENDING)
        repair->successor = slice_copy(link.descriptor);
    if (repair->successor.owner)
        go_on(repair, REPAIR_SUCCESSOR);
    else
        end(repair, LACK_LOST);
}

/* If the note is lost, the repair fails after STORE_NS, and the next survey repeats it. */
static void send_note(struct repair *repair, uint64_t now_ns)
{
    repair->state = REPAIR_RUNNING;
    repair->until_ns = now_ns + STORE_NS;
    repair->note_count++;
    repair->noted_bytes = (uint32_t)repair->fragment.bytes;
    struct request note = {.shard = repair->post->shard, .config = repair->post->id, .key = repair->key};
    if (repair->is_unmarking) {
        note.kind = MESSAGE_MARK;
        note.mark = (struct mark){.tag = repair->mend.entry.tag};
    } else {
        note.kind = MESSAGE_MEND;
        note.mend = repair->mend;
        note.payload = repair->fragment;
    }
    task_note(repair->post->task, &note);
}

/* Other repairs may take the room of a hollow handoff first. Then the next LOOK counts it. */
static void await_note(struct repair *repair, struct store_txn *txn, const struct stored_register *held,
                       uint64_t now_ns)
{
    const struct mend *mend = &repair->mend;
    const struct stored_entry *stored = find_entry(held, mend->entry.tag);
    drop_result(repair);
    if (mend->handoff.bits ? stored && needs_rebuild(txn, held, stored, mend->handoff)
                           : lack_of(repair, held) != LACK_NOTHING) {
        if (now_ns >= repair->until_ns) /* A read may have renewed a mark that was just removed. */
            end(repair, repair->is_unmarking ? LACK_DAMAGED : repair->lack);
        return;
    }
    if (mend->handoff.bits ? store_handoff_find(held, mend->entry.tag, mend->handoff) != NULL : !repair->is_unmarking) {
        repair->stored_count++;
        repair->stored_bytes += repair->noted_bytes;
    }
    const struct stored_entry *flawed = find_flawed(held, TAG_ZERO);
    repair->hollow = (struct voters){0};
    if (!flawed)
        end_with_rest(repair);
    else if (repair->note_count >= NOTE_COUNT_MAX)
        end(repair, flaw_of(held, flawed));
    else
        look_at(repair, TAG_ZERO, flaw_of(held, flawed));
}

void repair_inspect(struct repair *repair, struct store_txn *txn, uint64_t now_ns)
{
    const bool is_storing = repair->step == REPAIR_STORE && repair->state == REPAIR_RUNNING;
    if (repair->state != REPAIR_ANSWERED && !is_storing)
        return;
    if (repair->lack == LACK_LOST) {
        look_in_successor(repair, txn);
        return;
    }
    struct stored_register held;
    const enum areg_error error = store_register_get(txn, repair->post->slot, repair->key, &held);
    if (error != AREG_OK && error != AREG_ENOTFOUND) {
        end(repair, error == AREG_ECORRUPT ? LACK_BAD_RECORD : repair->lack);
        return;
    }
    if (is_storing) {
        await_note(repair, txn, &held, now_ns);
        return;
    }
    repair->due_ns = now_ns;
    choose_step(repair, txn, &held);
    if (repair->step == REPAIR_STORE)
        send_note(repair, now_ns);
}
