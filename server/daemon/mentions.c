#include "server/daemon/mentions.h"

#include "core/key.h"

#include <inttypes.h>
#include <stdio.h>

static bool is_mentioned(const struct mentions *mentions, uint64_t now_ns, uint64_t subject_hash)
{
    for (unsigned i = 0; i < MENTION_COUNT; i++)
        if (mentions->logged[i].subject_hash == subject_hash && now_ns < mentions->logged[i].until_ns)
            return true;
    return false;
}

bool mentions_take(struct mentions *mentions, uint64_t now_ns, struct slice subject, char suffix[MENTION_SUFFIX_BYTES])
{
    const uint64_t subject_hash = key_hash(subject);
    uint64_t hidden_count = 0;
    pthread_mutex_lock(&mentions->lock);
    const bool is_news =
        !is_mentioned(mentions, now_ns, subject_hash) && log_limit_take(&mentions->limit, now_ns, &hidden_count);
    if (is_news) {
        mentions->logged[mentions->oldest] = (struct mention){now_ns + MENTION_REPEAT_NS, subject_hash};
        mentions->oldest = (mentions->oldest + 1) % MENTION_COUNT;
    }
    pthread_mutex_unlock(&mentions->lock);
    suffix[0] = 0;
    if (is_news && hidden_count > 0)
        snprintf(suffix, MENTION_SUFFIX_BYTES, " (similar messages suppressed: %" PRIu64 ")", hidden_count);
    return is_news;
}
