#include "sim/acceptances.h"

#include "core/cluster/handoffs.h"

struct accepted_tag accepted_tag_of(const struct entry *entry, struct voters handoffs)
{
    return (struct accepted_tag){entry->tag, entry->value_bytes == 0 ? HANDOFFS_ALL : handoffs};
}

void acceptances_add(struct acceptances *all, unsigned member_index, struct voters handoffs)
{
    voters_add(&handoffs, member_index);
    all->fragments[member_index] = voters_union(all->fragments[member_index], handoffs);
}

static unsigned count_holders(const struct acceptances *all, struct code code, unsigned position)
{
    unsigned count = 0;
    for (unsigned i = 0; i < code.n; i++)
        count += voters_has(all->fragments[i], position);
    return count;
}

bool acceptances_complete(const struct acceptances *all, struct code code)
{
    unsigned own_count = 0;
    unsigned covered_count = 0;
    for (unsigned i = 0; i < code.n; i++) {
        const bool has_own = voters_has(all->fragments[i], i);
        own_count += has_own;
        covered_count += has_own || count_holders(all, code, i) + code.k > code.n;
    }
    if (code_hands_off(code))
        return own_count >= code.k && covered_count == code.n;
    return 2 * own_count >= (unsigned)code.n + code.k; /* Any two such sets share k members. */
}

/* Whether `found` grows to k positions with any `count` of the members from `first` on. */
// NOLINTNEXTLINE(misc-no-recursion): at most n deep
static bool always_suffice(const struct acceptances *all, struct code code, struct voters found, unsigned first,
                           unsigned count)
{
    if (voters_count(found) >= code.k || first + count > code.n)
        return true;
    return count > 0 && always_suffice(all, code, voters_union(found, all->fragments[first]), first + 1, count - 1) &&
           always_suffice(all, code, found, first + 1, count);
}

bool acceptances_survive(const struct acceptances *all, struct code code)
{
    return always_suffice(all, code, (struct voters){0}, 0, code.k);
}
