#include "sim/subjects/floors.h"

#include "sim/inside.h"

/* Zero: the operation is no delete, or is not known to have taken effect. */
static struct tag tombstone_of(const struct sim *sim, const struct sim_op *op)
{
    if (op->kind != CLIENT_DEL)
        return TAG_ZERO;
    const struct named *plain = names_find(&sim->names, op->key_index, op->sent.plain);
    return tag_is_zero(op->sent.effective) && plain && plain->is_completed ? op->sent.plain : op->sent.effective;
}

struct tag floors_tombstone(const struct sim *sim, uint32_t key_index, struct tag version, struct tag floor)
{
    struct tag smallest = floor;
    for (uint32_t i = 0; i < sim->op_count && !tag_is_zero(floor); i++) {
        const struct tag tag = sim->ops[i].key_index == key_index ? tombstone_of(sim, &sim->ops[i]) : TAG_ZERO;
        if (!tag_is_zero(tag) && tag_compare(tag, version) >= 0 && tag_compare(tag, smallest) < 0)
            smallest = tag;
    }
    /* A forced rescue gives a tombstone a version that no delete has sent. */
    for (size_t i = 0; fate_of(sim, key_index) == FATE_RENUMBERED && i < sim->names.room; i++) {
        const struct named *named = &sim->names.table[i];
        const struct tag tag = named->facts.version;
        if (named->key_index == key_index && (named->flags & ENTRY_TOMBSTONE) && named->facts.is_chosen &&
            tag_compare(tag, version) >= 0 && tag_compare(tag, smallest) < 0)
            smallest = tag;
    }
    return tag_equal(smallest, floor) ? TAG_ZERO : smallest;
}

bool floors_may_drop(const struct sim *sim, uint32_t number, uint32_t key_index, struct tag version)
{
    return !tag_is_zero(floors_tombstone(sim, key_index, version, config_floor(&sim->configs[number]->config)));
}

struct tag floors_resolve(const struct sim *sim, const struct sim_op *op, struct tag tag)
{
    if (!tag_is_floor(tag))
        return tag;
    return tag_is_zero(op->floor) ? TAG_ZERO : floors_tombstone(sim, op->key_index, op->floor, tag);
}

struct tag floors_last(const struct sim *sim, const struct sim_op *op)
{
    const struct sequence *sequence = sim->keys[op->key_index].sequence;
    return config_floor(&sim->configs[sequence->numbers[sequence->count - 1]]->config);
}

bool floors_have_passed(const struct sim *sim, const struct sim_op *op)
{
    const struct sequence *sequence = sim->keys[op->key_index].sequence;
    const struct tag oldest = tag_is_zero(op->sent.plain) ? op->sent.first : op->sent.plain;
    return op->base_index < sequence->base &&
           tag_compare(oldest, config_floor(&sim->configs[sequence_base(sequence)]->config)) < 0;
}

static bool shows_floor(const struct sim_op *op)
{
    return op->has_ended && op->kind != CLIENT_LIST && (op->error == AREG_ENOTFOUND || op->error == AREG_ESTALE) &&
           tag_is_floor(op->tag);
}

void floors_watch_shown(struct sim *sim, const struct sim_op *op)
{
    const struct sim_op *first = NULL;
    if (!sim->options.is_transactional || !shows_floor(op))
        return;
    for (const struct sim_op *other = sim->ops; other < op; other++) {
        if (other->key_index != op->key_index || !other->has_ended)
            continue;
        if (!first && shows_floor(other) && tag_equal(other->tag, op->tag))
            first = other;
        const bool has_value = other->error == AREG_OK && other->kind != CLIENT_DEL && other->kind != CLIENT_LIST;
        if (first && has_value && other->start_ns > first->end_ns && other->end_ns < op->start_ns)
            broken_for(sim, op->key_index, "D3", "%s shows the floor tag " TAG_FORMAT " before and after a value",
                       sim->keys[op->key_index].text, TAG_ARGUMENTS(op->tag));
    }
}
