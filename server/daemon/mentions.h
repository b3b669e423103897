/*
 * Keeps a recurring problem from flooding the log: each subject (a caller, a register, a host) is logged once, and
 * all subjects together are subject to a rate limit.
 */
#ifndef SERVER_DAEMON_MENTIONS_H
#define SERVER_DAEMON_MENTIONS_H

#include "core/buffer.h"
#include "server/daemon/log.h"

/* The same subject is logged again after this time. */
#define MENTION_REPEAT_NS UINT64_C(600000000000)

enum {
    /* As many as the rate limit lets through before they expire, so none is forgotten early. */
    MENTION_COUNT = (MENTION_REPEAT_NS / LOG_LIMIT_PERIOD_NS + 1) * LOG_LIMIT_COUNT_MAX,
    MENTION_SUFFIX_BYTES = 64,
};

struct mention {
    uint64_t until_ns;
    uint64_t subject_hash;
};

/** The subjects of one kind of message. Zero it before the first use. Threads may share it. */
struct mentions {
    pthread_mutex_t lock; /* zero is a valid one (PTHREAD_MUTEX_INITIALIZER) */
    struct log_limit limit;
    unsigned oldest;
    struct mention logged[MENTION_COUNT];
};

/** Whether to log `subject` now. If so, `suffix` ends the line: it counts the suppressed lines, or is empty. */
bool mentions_take(struct mentions *mentions, uint64_t now_ns, struct slice subject, char suffix[MENTION_SUFFIX_BYTES]);

#endif
