#include "client/engine/found.h"

#include "core/base/minmax.h"
#include "core/cluster/floor.h"
#include "core/plant.h"

#include <string.h>

struct tag found_tag(const struct operation *operation)
{
    return operation->carried.view ? operation->carried.value.entry.tag : TAG_ZERO;
}

struct slice found_lineage(const struct operation *operation)
{
    return operation->carried.view ? lineage_slice(&operation->carried.value.lineage) : (struct slice){0};
}

struct tag found_version(const struct operation *operation)
{
    return lineage_version(found_lineage(operation), found_tag(operation));
}

struct tag found_visible_tag(const struct operation *operation)
{
    return lineage_visible_tag(found_lineage(operation), found_tag(operation));
}

bool found_has_value(const struct operation *operation)
{
    return operation->carried.view && !(operation->carried.value.entry.flags & ENTRY_TOMBSTONE);
}

struct intent_mark found_intent(const struct operation *operation)
{
    return found_has_value(operation) ? lineage_attributes(found_lineage(operation)).intent : (struct intent_mark){0};
}

/* ---------------------------------------------------------------- floors */

struct tag found_floor(const struct operation *operation)
{
    return config_floor(&operation->decision.view->config);
}

/* Any version below this may have been dropped. While a change is pending, its predecessor still has them all. */
static struct tag floor_of_dropped(const struct operation *operation)
{
    const struct view *parent = operation->decision.parent;
    return parent ? config_floor(&parent->config) : found_floor(operation);
}

/* `tag` is the version or the visible tag. After a rollback, the visible tag can be the floor itself. */
static bool is_absent_up_to(const struct operation *operation, struct tag tag, struct tag floor)
{
    return !found_has_value(operation) && tag_compare(tag, floor) <= 0;
}

bool found_may_be_empty(const struct operation *operation)
{
    return is_absent_up_to(operation, found_version(operation), found_floor(operation));
}

/* The version or visible tag, or else the floor tag of an absent key. */
static struct tag shown(const struct operation *operation, struct tag tag)
{
    if (!is_absent_up_to(operation, tag, found_floor(operation)))
        return tag;
    return PLANTED(PLANT_DROP_TAG_ZERO) ? TAG_ZERO : found_floor(operation);
}

struct tag found_horizon(const struct operation *operation)
{
    if (operation->carried.view || PLANTED(PLANT_DROP_NO_HORIZON))
        return lineage_horizon(found_lineage(operation));
    return PLANTED(PLANT_DROP_HORIZON_EARLY) ? found_floor(operation) : floor_of_dropped(operation);
}

bool found_is_below_timer(const struct operation *operation)
{
    return !tag_is_zero(operation->timer_tag) && !PLANTED(PLANT_TIMER_LEAVES_ABANDONED) &&
           tag_compare(tag_max(found_tag(operation), found_floor(operation)), operation->timer_tag) < 0;
}

bool found_needs_new_version(const struct operation *operation)
{
    return tag_compare(found_version(operation), operation->decision.version_floor) < 0;
}

/* ---------------------------------------------------------------- writes */

/* Whether the register has had no value since it showed this floor tag. `tag` is the one that the write compares. */
static bool matches_floor(const struct operation *operation, struct tag tag, struct tag floor)
{
    const bool is_known = tag_equal(floor, found_floor(operation)) ||
                          (tag_equal(floor, floor_of_dropped(operation)) && !PLANTED(PLANT_DROP_OLD_BASE));
    return is_known && is_absent_up_to(operation, tag, floor);
}

bool found_matches_base(const struct operation *operation)
{
    const struct tag tag = operation->write.is_on_version ? found_version(operation) : found_visible_tag(operation);
    const struct tag base = operation->write.expected_tag;
    const struct tag base_floor = operation->decision.base_floor;
    if (operation->write.needs_value && !found_has_value(operation))
        return found_is_below_timer(operation);
    if (!operation->carried.view && !tag_is_zero(base_floor) && matches_floor(operation, tag, base_floor))
        return true;
    if (!tag_is_floor(base))
        return tag_equal(tag, base);
    return matches_floor(operation, tag,
                         tag_is_zero(base) && !operation->write.is_zero_exact ? found_floor(operation) : base);
}

struct tag found_applied_version(const struct operation *operation)
{
    const struct attempts *attempts = &operation->decision.attempts;
    /* A plain write takes effect just before the next larger plain tag, whether or not it has reached a host. */
    if (!tag_is_zero(attempts->plain) && tag_compare(attempts->plain, lineage_root(found_lineage(operation))) <= 0)
        return attempts->plain;
    return tag_is_zero(attempts->first) ? TAG_ZERO : lineage_find(found_lineage(operation), attempts->first.w);
}

bool found_may_lack_write(const struct operation *operation)
{
    const struct attempts *attempts = &operation->decision.attempts;
    /* A root may have covered the plain write, and be gone with its tombstone, with a lost value, or by force. */
    const bool misses_root = !tag_is_zero(attempts->plain) && tag_is_zero(lineage_root(found_lineage(operation)));
    if (misses_root && tag_compare(attempts->plain, found_horizon(operation)) <= 0)
        return true;
    return !tag_is_zero(attempts->first) && tag_compare(attempts->first, found_horizon(operation)) <= 0;
}

/* ---------------------------------------------------------------- the outcome */

void found_report(struct operation *operation)
{
    struct client_done *outcome = &operation->outcome;
    outcome->tag = shown(operation, found_visible_tag(operation));
    outcome->version = shown(operation, found_version(operation));
    outcome->intent = found_intent(operation);
    if (operation->kind != CLIENT_GET && operation->kind != CLIENT_STAT)
        return;
    const uint64_t left_ms = operation->carried.value.entry.ttl_left_ms;
    const struct attributes attributes = lineage_attributes(found_lineage(operation));
    const uint64_t whole_ms = attributes.intent.timer_ms ? attributes.intent.timer_ms : attributes.ttl_ms;
    outcome->ttl_left_ms = left_ms ? u64_min(left_ms, whole_ms) : whole_ms;
    outcome->summary_bytes = (uint8_t)attributes.summary.bytes;
    if (attributes.summary.bytes > 0)
        memcpy(outcome->summary, attributes.summary.at, attributes.summary.bytes);
}
