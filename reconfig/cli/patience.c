#include "reconfig/cli/patience.h"

#include "core/minmax.h"

#include <stdio.h>
#include <string.h>

#define GRACE_NS UINT64_C(1000000000)

static uint64_t left_ns(const struct patience *patience, uint64_t timeout_ns)
{
    return timeout_ns - u64_min(patience->wasted_ns, timeout_ns);
}

uint64_t patience_for_replies_ns(const struct patience *patience, uint64_t timeout_ns)
{
    return u64_max(left_ns(patience, timeout_ns), u64_min(timeout_ns, GRACE_NS));
}

uint64_t patience_for_polling_ns(const struct patience *patience, uint64_t timeout_ns)
{
    return u64_max(left_ns(patience, timeout_ns), u64_min(timeout_ns / 4, GRACE_NS));
}

bool patience_is_used_up(const struct patience *patience, uint64_t timeout_ns)
{
    return left_ns(patience, timeout_ns) < u64_min(timeout_ns, GRACE_NS);
}

/* `silent_count` if the address is not listed. */
static unsigned find_silent(const struct patience *patience, const char *address)
{
    unsigned index = 0;
    while (index < patience->silent_count && strcmp(patience->silent[index], address) != 0)
        index++;
    return index;
}

bool patience_was_silent(const struct patience *patience, const char *address)
{
    return find_silent(patience, address) < patience->silent_count;
}

void patience_note_silent(struct patience *patience, const char *address)
{
    if (!patience_was_silent(patience, address) && patience->silent_count < HOST_COUNT_MAX)
        snprintf(patience->silent[patience->silent_count++], sizeof patience->silent[0], "%s", address);
}

void patience_note_heard(struct patience *patience, const char *address)
{
    const unsigned index = find_silent(patience, address);
    if (index < patience->silent_count)
        memmove(patience->silent[index], patience->silent[--patience->silent_count], sizeof patience->silent[0]);
}
