#include "server/replica/guard.h"

#include "core/key.h"
#include "core/plant.h"

#include <string.h>

/* Sets of roles. */
enum {
    HOSTS = 1 << ROLE_HOST | 1 << ROLE_OPEN,
    ADMINS = HOSTS | 1 << ROLE_ADMIN,
    WRITERS = ADMINS | 1 << ROLE_WRITE,
    READERS = WRITERS | 1 << ROLE_READ,
};

/* There is no default, so that the compiler asks for the roles of a new kind. */
static unsigned roles_of(enum message_kind kind)
{
    switch (kind) {
    case MESSAGE_HELLO:
    case MESSAGE_GET_DATA:
    case MESSAGE_LIST_KEYS:
    case MESSAGE_STATUS:
    case MESSAGE_READ_CONFIG:
    case MESSAGE_HINT:
    case MESSAGE_SETTLE:
    case MESSAGE_READ_HISTORY:
        return READERS;
    case MESSAGE_GET_TAG: /* A reader's write fails here, before its outcome could become unknown. */
    case MESSAGE_PUT_DATA:
    case MESSAGE_CONFIRM: /* A false one makes hosts drop values. */
    case MESSAGE_CLAIM:
        return WRITERS;
    case MESSAGE_WRITE_CONFIG: /* A host cannot tell whether the successor was decided. */
        return PLANTED(PLANT_WRITER_INSTALLS) ? WRITERS : ADMINS;
    case MESSAGE_PREPARE:
    case MESSAGE_ACCEPT:
    case MESSAGE_JOIN:
    case MESSAGE_FINALIZE:
    case MESSAGE_TRANSFER:
    case MESSAGE_SCRUB:
    case MESSAGE_WRITE_HISTORY:
        return ADMINS;
    case MESSAGE_ALLOW:
        return ADMINS & ~(1 << ROLE_OPEN);
    case MESSAGE_ADOPT:
    case MESSAGE_REGISTER:
        return HOSTS;
    case MESSAGE_MARK:
    case MESSAGE_MEND:
    case MESSAGE_SCRUBBED:
    case MESSAGE_REGISTERED:
    case MESSAGE_TRANSFERRED:
        break;
    }
    return 0;
}

static bool covers(const struct grant *grant, struct slice key)
{
    for (unsigned i = 0; i < grant->prefix_count; i++)
        if (key_has_prefix(key, slice_borrow(grant->prefixes[i], strlen(grant->prefixes[i]))))
            return true;
    return grant->prefix_count == 0;
}

enum denial guard_judge(const struct grant *grant, const struct request *request)
{
    if (!(roles_of(request->kind) >> grant->role & 1))
        return DENIAL_ROLE;
    if (request->kind == MESSAGE_LIST_KEYS)
        return covers(grant, request->list_keys.prefix) ? DENIAL_NONE : DENIAL_PREFIX;
    return !request_has_key(request) || covers(grant, request->key) ? DENIAL_NONE : DENIAL_PREFIX;
}
