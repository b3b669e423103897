#include "client/dap/excuse.h"

static struct voters excused_of(const struct ask *ask)
{
    return voters_union(ask->gone, ask->corrupt);
}

/* Members that were asked, or will be, and may still answer. */
static struct voters awaited_of(const struct ask *ask)
{
    struct voters asked = voters_union(ask->due, ask->spared);
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (ask->members[i].sent_count > 0)
            voters_add(&asked, i);
    return voters_minus(voters_minus(asked, ask->replied), excused_of(ask));
}

/* A rescue waits for all survivors. Otherwise a member that could still complete a real quorum gets a moment. */
static bool waits_for_others(struct ask *ask, uint64_t now_ns)
{
    const struct voters awaited = awaited_of(ask);
    if (ask->gone.bits || ask->is_forced)
        return awaited.bits != 0;
    if (ask->excused_ns == 0)
        ask->excused_ns = now_ns;
    if (voters_minus(awaited, ask->absent).bits == 0 || now_ns >= ask->excused_ns + ASK_PATIENCE_NS)
        return false;
    ask_wake_at(ask, ask->excused_ns + ASK_PATIENCE_NS);
    return true;
}

static bool is_enough_with_excused(struct ask *ask, uint64_t now_ns)
{
    return !excuse_has_quorum(ask) && ask->dap->is_quorum(ask, voters_union(ask->replied, excused_of(ask))) &&
           !waits_for_others(ask, now_ns);
}

void excuse_note_corrupt(struct ask *ask, unsigned member_index)
{
    if (voters_has(ask->corrupt, member_index))
        return;
    voters_add(&ask->corrupt, member_index);
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (ask->members[i].sent_count > 0)
            voters_add(&ask->outdated, i);
}

/*
 * An earlier reply may lack a write that has completed since, with the help of a record that is now corrupt. Returns
 * whether there are such replies.
 */
static bool ask_outdated_again(struct ask *ask)
{
    const struct voters again = voters_common(ask->outdated, ask->replied);
    ask->outdated = voters_minus(ask->outdated, again);
    ask->replied = voters_minus(ask->replied, again);
    ask->due = voters_union(ask->due, again);
    return again.bits != 0;
}

void excuse_members(struct ask *ask, uint64_t now_ns)
{
    ask->is_excusing = false;
    if (excused_of(ask).bits == 0 && !ask->is_forced)
        return;
    if (ask->kind == ASK_PUT_DATA) {
        if (!ask->dap->is_quorum(ask, voters_minus(voters_all(ask->config->member_count), ask->corrupt)) ||
            (ask->is_move && is_enough_with_excused(ask, now_ns)))
            ask_fail(ask, AREG_ECORRUPT);
        return;
    }
    ask->is_excusing = is_enough_with_excused(ask, now_ns) && !ask_outdated_again(ask);
}

bool excuse_has_quorum(const struct ask *ask)
{
    return ask->is_excusing || (!ask->is_forced && ask->dap->is_quorum(ask, ask->replied));
}

/* With LDR, only the tags of directories count. */
bool excuse_meets_all_writes(const struct ask *ask)
{
    const struct code code = ask->config->code;
    const struct voters witnesses = voters_common(ask->replied, code_deciders(code));
    return !code_is_quorum(code, QUORUM_WRITE, voters_minus(voters_all(code.n), witnesses));
}

struct voters excuse_hopes(const struct ask *ask)
{
    struct voters hopes = voters_minus(ask_missing(ask), voters_union(excused_of(ask), ask->emptied));
    for (unsigned i = 0; i < ask->config->member_count && ask->is_impatient; i++)
        if (voters_has(ask->absent, i) || ask->members[i].status != REPLY_OK)
            voters_remove(&hopes, i);
    return hopes;
}
