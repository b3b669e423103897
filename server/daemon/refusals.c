#include "server/daemon/refusals.h"

#include "core/key.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    KIND_ROLE = REFUSAL_COUNT,
    KIND_PREFIX,
    KIND_COUNT,
    /* As many as the rate limit lets through before they expire, so none is forgotten early. */
    MENTION_COUNT = (REFUSAL_REPEAT_NS / LOG_LIMIT_PERIOD_NS + 1) * LOG_LIMIT_COUNT_MAX,
};

/** A caller that was logged. */
struct mention {
    uint64_t until_ns;
    uint64_t caller_hash;
};

struct tally {
    uint64_t count;
    struct log_limit limit;
    unsigned oldest;
    struct mention mentions[MENTION_COUNT];
};

struct refusals {
    const struct log *log;
    pthread_mutex_t lock;
    struct tally tallies[KIND_COUNT];
};

struct refusals *refusals_create(const struct log *log)
{
    struct refusals *refusals = calloc(1, sizeof *refusals);
    if (!refusals)
        return NULL;
    refusals->log = log;
    pthread_mutex_init(&refusals->lock, NULL);
    return refusals;
}

void refusals_destroy(struct refusals *refusals)
{
    if (!refusals)
        return;
    pthread_mutex_destroy(&refusals->lock);
    free(refusals);
}

static bool is_mentioned(const struct tally *tally, uint64_t now_ns, uint64_t caller_hash)
{
    for (unsigned i = 0; i < MENTION_COUNT; i++)
        if (tally->mentions[i].caller_hash == caller_hash && now_ns < tally->mentions[i].until_ns)
            return true;
    return false;
}

/** Count a refusal, and return whether to log it. */
static bool count(struct refusals *refusals, unsigned kind, uint64_t now_ns, const struct caller *caller,
                  uint64_t *hidden_count)
{
    struct tally *tally = &refusals->tallies[kind];
    const uint64_t caller_hash = key_hash(caller->has_key ? slice_borrow(&caller->key, sizeof caller->key)
                                                          : slice_borrow(caller->address, strlen(caller->address)));
    pthread_mutex_lock(&refusals->lock);
    tally->count++;
    const bool is_news =
        !is_mentioned(tally, now_ns, caller_hash) && log_limit_take(&tally->limit, now_ns, hidden_count);
    if (is_news) {
        tally->mentions[tally->oldest] = (struct mention){now_ns + REFUSAL_REPEAT_NS, caller_hash};
        tally->oldest = (tally->oldest + 1) % MENTION_COUNT;
    }
    pthread_mutex_unlock(&refusals->lock);
    return is_news;
}

static void tell(const struct refusals *refusals, const char *what, const struct caller *caller, const char *why,
                 uint64_t hidden_count)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    char who[HOST_ID_BYTES_MAX + PUBLIC_KEY_TEXT_BYTES + 16] = "";
    char hidden[64] = "";
    if (caller->has_key)
        snprintf(who, sizeof who, " (%s%skey %s)", caller->name, caller->name[0] ? ", " : "",
                 public_key_print(&caller->key, key));
    if (hidden_count > 0)
        snprintf(hidden, sizeof hidden, " (similar messages suppressed: %" PRIu64 ")", hidden_count);
    log_write(refusals->log, LOG_WARN, "%s from %s%s: %s%s", what, caller->address, who, why, hidden);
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
    uint64_t hidden_count;
    if (count(refusals, refusal, now_ns, caller, &hidden_count))
        tell(refusals, refusal == REFUSAL_FORGED ? "closed a connection" : "refused a connection", caller,
             REASONS[refusal], hidden_count);
}

static const char *deed_of(enum message_kind kind)
{
    switch (kind) {
    case MESSAGE_GET_DATA:
    case MESSAGE_SETTLE:
        return "read";
    case MESSAGE_GET_TAG:
    case MESSAGE_PUT_DATA:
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
    uint64_t hidden_count;
    if (!count(refusals, denial == DENIAL_PREFIX ? KIND_PREFIX : KIND_ROLE, now_ns, caller, &hidden_count))
        return;
    if (denial == DENIAL_PREFIX)
        snprintf(why, sizeof why, "its prefixes do not allow it to %s \"%s\"", deed_of(request->kind),
                 key_print(request->kind == MESSAGE_LIST_KEYS ? request->list_keys.prefix : request->key, key));
    else
        snprintf(why, sizeof why, "the role %s may not %s", role_name(role), deed_of(request->kind));
    tell(refusals, "denied a request", caller, why, hidden_count);
}

void refusals_figures(struct refusals *refusals, struct refusal_figures *figures)
{
    pthread_mutex_lock(&refusals->lock);
    for (unsigned i = 0; i < REFUSAL_COUNT; i++)
        figures->counts[i] = refusals->tallies[i].count;
    figures->denied_count = refusals->tallies[KIND_ROLE].count + refusals->tallies[KIND_PREFIX].count;
    pthread_mutex_unlock(&refusals->lock);
}
