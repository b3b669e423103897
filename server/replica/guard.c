#include "server/replica/guard.h"

#include "core/key.h"
#include "core/plant.h"

#include <string.h>

static bool covers(const struct grant *grant, struct slice key)
{
    for (unsigned i = 0; i < grant->prefix_count; i++)
        if (key_has_prefix(key, slice_borrow(grant->prefixes[i], strlen(grant->prefixes[i]))))
            return true;
    return grant->prefix_count == 0;
}

enum denial guard_judge(const struct grant *grant, const struct request *request)
{
    const bool is_planted = PLANTED(PLANT_WRITER_INSTALLS) && request->kind == MESSAGE_WRITE_CONFIG;
    const unsigned senders = is_planted ? SENDERS_WRITERS : message_row(request->kind).senders;
    if (!(senders >> grant->role & 1))
        return DENIAL_ROLE;
    if (request->kind == MESSAGE_LIST_KEYS)
        return covers(grant, request->list_keys.prefix) ? DENIAL_NONE : DENIAL_PREFIX;
    return !request_has_key(request) || covers(grant, request->key) ? DENIAL_NONE : DENIAL_PREFIX;
}
