/*
 * Keeps a recurring problem from flooding the log. Of one kind of message, a few lines are logged per period, and the
 * next line counts the rest. A message about a subject (a caller, a register, a host) is also logged only once.
 */
#ifndef NET_DAEMON_LOG_LIMIT_H
#define NET_DAEMON_LOG_LIMIT_H

#include "core/base/buffer.h"
#include "core/os/clock.h"
#include "net/daemon/log.h"

#define LOG_LIMIT_PERIOD_NS UINT64_C(10000000000)
/* The same subject is logged again after this time. */
#define LOG_LIMIT_REPEAT_NS UINT64_C(600000000000)

enum {
    LOG_LIMIT_COUNT_MAX = 5,
    /* As many as the rate limit lets through before they expire, so none is forgotten early. */
    LOG_LIMIT_SUBJECT_COUNT = (LOG_LIMIT_REPEAT_NS / LOG_LIMIT_PERIOD_NS + 1) * LOG_LIMIT_COUNT_MAX,
};

/** The limit of one kind of message. Zero it before the first use. Threads may share it. */
struct log_limit {
    pthread_mutex_t lock; /* zero is a valid one (PTHREAD_MUTEX_INITIALIZER) */
    uint64_t repeat_ns;   /* may be set below LOG_LIMIT_REPEAT_NS; 0: that */
    uint64_t period_start_ns;
    unsigned logged_count;
    uint64_t hidden_count;
    unsigned oldest;
    struct log_subject {
        uint64_t until_ns;
        uint64_t hash;
    } subjects[LOG_LIMIT_SUBJECT_COUNT];
};

/**
 * Whether a message may be logged. `subject` may be empty. `*hidden_count` is the number of messages that the rate
 * limit has suppressed since the last logged one.
 */
bool log_limit_take(struct log_limit *limit, uint64_t now_ns, struct slice subject, uint64_t *hidden_count);
/** log_write(), if the limit allows it. Returns whether it does. */
bool log_about(const struct log *log, struct log_limit *limit, uint64_t now_ns, struct slice subject,
               enum log_level level, const char *format, ...) __attribute__((format(printf, 6, 7)));
/** The same, now and without a subject. */
#define log_limited(log, limit, ...) log_about(log, limit, clock_now_ns(), (struct slice){0}, __VA_ARGS__)

#endif
