#include "server/replica/memberships.h"

#include "core/base/check.h"

#include <stdlib.h>

enum { HEAD_BITS = 12 };

bool memberships_init(struct memberships *memberships)
{
    /* All zero is a NULL pointer or a 0, atomic or not, on every machine that this runs on. */
    *memberships = (struct memberships){.heads = calloc(1 << HEAD_BITS, sizeof *memberships->heads),
                                        .reader_count = calloc(1, sizeof *memberships->reader_count)};
    return memberships->heads && memberships->reader_count;
}

static void free_removed(struct memberships *memberships)
{
    while (memberships->removed) {
        struct membership *removed = memberships->removed;
        memberships->removed = removed->also;
        free(removed);
    }
}

void memberships_fini(struct memberships *memberships)
{
    free_removed(memberships);
    for (uint32_t i = 0; i < memberships->count + memberships->joining_count; i++)
        free(memberships->all[i]);
    free(memberships->all);
    free(memberships->heads);
    free(memberships->reader_count);
    *memberships = (struct memberships){0};
}

/* ---------------------------------------------------------------- any thread */

void memberships_enter(const struct memberships *memberships)
{
    atomic_fetch_add(memberships->reader_count, 1);
}

void memberships_leave(const struct memberships *memberships)
{
    atomic_fetch_sub(memberships->reader_count, 1);
}

bool memberships_have_no_reader(const struct memberships *memberships)
{
    return atomic_load(memberships->reader_count) == 0;
}

/* Fibonacci hashing, because the shards of different pools have the same low bits. */
static _Atomic(struct membership *) *head_of(const struct memberships *memberships, uint32_t shard)
{
    return &memberships->heads[shard * UINT32_C(2654435769) >> (32 - HEAD_BITS)];
}

static struct membership *first_of_shard(struct membership *found, uint32_t shard)
{
    while (found && found->shard != shard)
        found = atomic_load(&found->next);
    return found;
}

struct membership *memberships_of_shard(const struct memberships *memberships, uint32_t shard)
{
    return first_of_shard(atomic_load(head_of(memberships, shard)), shard);
}

struct membership *memberships_older(const struct membership *membership)
{
    return first_of_shard(atomic_load(&membership->next), membership->shard);
}

struct membership *memberships_find(const struct memberships *memberships, uint32_t shard, struct config_id id)
{
    struct membership *found = memberships_of_shard(memberships, shard);
    while (found && !config_id_equal(found->config.id, id))
        found = memberships_older(found);
    return found;
}

/* ---------------------------------------------------------------- the writer */

struct membership *memberships_from(const struct memberships *memberships, uint32_t slot)
{
    uint32_t low = 0;
    for (uint32_t high = memberships->count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        if (memberships->all[middle]->slot < slot)
            low = middle + 1;
        else
            high = middle;
    }
    return low < memberships->count ? memberships->all[low] : NULL;
}

struct membership *memberships_join(struct memberships *memberships, const struct config *config, uint32_t slot,
                                    unsigned member_index)
{
    const struct dap_answer *dap = dap_answer_of(config->code);
    const uint32_t end = memberships->count + memberships->joining_count;
    CHECK(dap && member_index < config->member_count && (end == 0 || memberships->all[end - 1]->slot < slot));
    if (end == memberships->room_count) {
        struct membership **all = realloc(memberships->all, (2 * end + 16) * sizeof(struct membership *));
        if (!all)
            return NULL;
        memberships->all = all;
        memberships->room_count = 2 * end + 16;
    }
    struct membership *joined = malloc(sizeof *joined);
    if (!joined)
        return NULL;
    *joined = (struct membership){
        .shard = config->shard, .slot = slot, .member_index = member_index, .answer = dap, .config = *config};
    joined->has_news = true; /* so that it stays out of `changed` */
    memberships->all[end] = joined;
    memberships->joining_count++;
    return joined;
}

static struct membership *change(struct memberships *memberships, struct membership *membership)
{
    if (!membership->has_news) {
        membership->has_news = true;
        membership->also = memberships->changed;
        memberships->changed = membership;
    }
    return membership;
}

void memberships_retire(struct memberships *memberships, struct membership *membership)
{
    if (membership->next_stage == MEMBERSHIP_ACTIVE)
        change(memberships, membership)->next_stage = MEMBERSHIP_RETIRED;
}

void memberships_empty(struct memberships *memberships, struct membership *membership)
{
    CHECK(membership->stage >= MEMBERSHIP_RETIRED); /* I10 */
    change(memberships, membership)->next_stage = MEMBERSHIP_EMPTIED;
}

void memberships_empty_again(struct memberships *memberships, struct membership *membership)
{
    if (membership->stage == MEMBERSHIP_EMPTIED) {
        membership->stage = MEMBERSHIP_RETIRED;
        memberships->emptied_count--;
    }
    if (membership->next_stage == MEMBERSHIP_EMPTIED)
        membership->next_stage = MEMBERSHIP_RETIRED;
}

void memberships_speak(struct memberships *memberships, struct membership *membership)
{
    change(memberships, membership)->speaks = true;
}

void memberships_raise(struct memberships *memberships, struct membership *membership, uint64_t ceiling_z)
{
    change(memberships, membership)->ceiling.raised_z = ceiling_z;
}

void memberships_remove(struct memberships *memberships, struct membership *membership)
{
    CHECK(membership->stage == MEMBERSHIP_EMPTIED);
    _Atomic(struct membership *) *link = head_of(memberships, membership->shard);
    while (atomic_load(link) && atomic_load(link) != membership)
        link = &atomic_load(link)->next;
    if (atomic_load(link))
        atomic_store(link, atomic_load(&membership->next));
    change(memberships, membership)->leaves = true;
}

static void settle_one(struct memberships *memberships, struct membership *membership, bool is_committed)
{
    if (is_committed && membership->next_stage != membership->stage) {
        memberships->retired_count += membership->stage == MEMBERSHIP_ACTIVE;
        memberships->emptied_count += membership->next_stage == MEMBERSHIP_EMPTIED;
        membership->stage = membership->next_stage;
    }
    membership->next_stage = membership->stage;
    if (is_committed && membership->speaks)
        atomic_store_explicit(&membership->is_silent, false, memory_order_release);
    if (is_committed && membership->ceiling.raised_z > 0)
        atomic_store(&membership->ceiling.z, membership->ceiling.raised_z);
    membership->ceiling.raised_z = 0;
    membership->leaves &= is_committed;
    membership->speaks = membership->has_news = false;
}

static void settle_joining(struct memberships *memberships, bool is_committed)
{
    for (uint32_t i = 0; i < memberships->joining_count; i++) {
        struct membership *joined = memberships->all[memberships->count + i];
        _Atomic(struct membership *) *head = head_of(memberships, joined->shard);
        if (!is_committed) {
            free(joined);
            continue;
        }
        settle_one(memberships, joined, true);
        atomic_store(&joined->next, atomic_load(head));
        atomic_store(head, joined);
    }
    memberships->count += is_committed ? memberships->joining_count : 0;
    memberships->joining_count = 0;
}

static void take_out_leaving(struct memberships *memberships)
{
    uint32_t kept_count = 0;
    for (uint32_t i = 0; i < memberships->count; i++) {
        struct membership *membership = memberships->all[i];
        if (!membership->leaves) {
            memberships->all[kept_count++] = membership;
            continue;
        }
        membership->also = memberships->removed;
        memberships->removed = membership;
        memberships->retired_count--;
        memberships->emptied_count--;
    }
    memberships->count = kept_count;
}

void memberships_settle(struct memberships *memberships, bool is_committed)
{
    bool has_leaving = false;
    settle_joining(memberships, is_committed);
    for (; memberships->changed; memberships->changed = memberships->changed->also) {
        settle_one(memberships, memberships->changed, is_committed);
        has_leaving |= memberships->changed->leaves;
    }
    if (has_leaving)
        take_out_leaving(memberships);
    if (memberships->removed && memberships_have_no_reader(memberships))
        free_removed(memberships);
}
