#include "server/daemon/refusals.h"

#include "core/cluster/map.h"
#include "core/register/key.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    KIND_ROLE = REFUSAL_COUNT,
    KIND_PREFIX,
    KIND_COUNT,
};

struct refusals {
    const struct log *log;
    atomic_uint_least64_t counts[KIND_COUNT];
    struct log_limit limits[KIND_COUNT];
};

struct refusals *refusals_create(const struct log *log)
{
    struct refusals *refusals = calloc(1, sizeof *refusals);
    if (!refusals)
        return NULL;
    refusals->log = log;
    return refusals;
}

void refusals_destroy(struct refusals *refusals)
{
    free(refusals);
}

static void note(struct refusals *refusals, unsigned kind, uint64_t now_ns, const struct caller *caller,
                 const char *why)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    char who[HOST_ID_BYTES_MAX + PUBLIC_KEY_TEXT_BYTES + 16] = "";
    const struct slice subject = caller->has_key ? slice_borrow(&caller->key, sizeof caller->key)
                                                 : slice_borrow(caller->address, strlen(caller->address));
    const char *what = kind >= KIND_ROLE        ? "denied a request"
                       : kind == REFUSAL_FORGED ? "closed a connection"
                                                : "refused a connection";
    atomic_fetch_add(&refusals->counts[kind], 1);
    if (caller->has_key)
        snprintf(who, sizeof who, " (%s%skey %s)", caller->name, caller->name[0] ? ", " : "",
                 public_key_print(&caller->key, key));
    log_about(refusals->log, &refusals->limits[kind], now_ns, subject, LOG_WARN, "%s from %s%s: %s", what,
              caller->address, who, why);
}

void refusals_note(struct refusals *refusals, uint64_t now_ns, enum refusal refusal, const struct caller *caller)
{
    static const char *const REASONS[REFUSAL_COUNT] = {
        [REFUSAL_UNLISTED] = "the key is not in the allow-list",
        [REFUSAL_REMOVED] = "the key was removed from the allow-list",
        [REFUSAL_OPEN] = "it has no key, and the cluster is closed",
        [REFUSAL_HANDSHAKE] = "the handshake was malformed, forged or replayed",
        [REFUSAL_FORGED] = "a packet was changed, invented or replayed",
    };
    note(refusals, refusal, now_ns, caller, REASONS[refusal]);
}

static const char *deed_of(enum message_kind kind)
{
    switch (kind) {
    case MESSAGE_GET_DATA:
    case MESSAGE_SETTLE:
        return "read";
    case MESSAGE_GET_TAG:
    case MESSAGE_PUT_DATA:
    case MESSAGE_DIRECT_PUT:
    case MESSAGE_CONFIRM:
    case MESSAGE_CLAIM:
        return "write";
    case MESSAGE_LIST_KEYS:
        return "list";
    case MESSAGE_ALLOW:
        return "use the allow-list";
    case MESSAGE_ADOPT:
    case MESSAGE_REGISTER:
        return "act as a host";
    default:
        return "change a configuration";
    }
}

void refusals_note_denied(struct refusals *refusals, uint64_t now_ns, enum denial denial, const struct caller *caller,
                          enum role role, const struct request *request)
{
    char key[KEY_TEXT_BYTES];
    char why[KEY_TEXT_BYTES + 64];
    if (denial == DENIAL_PREFIX)
        snprintf(why, sizeof why, "its %s do not allow it to %s \"%s\"",
                 shard_is_genesis(request->shard) ? "prefixes" : "pools and prefixes", deed_of(request->kind),
                 key_print(request->kind == MESSAGE_LIST_KEYS ? request->list_keys.prefix : request->key, key));
    else
        snprintf(why, sizeof why, "the role %s may not %s", role_name(role), deed_of(request->kind));
    note(refusals, denial == DENIAL_PREFIX ? KIND_PREFIX : KIND_ROLE, now_ns, caller, why);
}

void refusals_figures(struct refusals *refusals, struct refusal_figures *figures)
{
    for (unsigned i = 0; i < REFUSAL_COUNT; i++)
        figures->counts[i] = atomic_load(&refusals->counts[i]);
    figures->denied_count = atomic_load(&refusals->counts[KIND_ROLE]) + atomic_load(&refusals->counts[KIND_PREFIX]);
}
