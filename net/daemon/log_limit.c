#include "net/daemon/log_limit.h"

#include "core/register/key.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

static bool was_logged(const struct log_limit *limit, uint64_t now_ns, uint64_t hash)
{
    for (unsigned i = 0; i < LOG_LIMIT_SUBJECT_COUNT; i++)
        if (limit->subjects[i].hash == hash && now_ns < limit->subjects[i].until_ns)
            return true;
    return false;
}

static bool take_line(struct log_limit *limit, uint64_t now_ns, uint64_t *hidden_count)
{
    if (now_ns - limit->period_start_ns >= LOG_LIMIT_PERIOD_NS) {
        limit->period_start_ns = now_ns;
        limit->logged_count = 0;
    }
    const bool may_log = limit->logged_count < LOG_LIMIT_COUNT_MAX;
    *hidden_count = may_log ? limit->hidden_count : 0;
    limit->logged_count += may_log;
    limit->hidden_count = may_log ? 0 : limit->hidden_count + 1;
    return may_log;
}

bool log_limit_take(struct log_limit *limit, uint64_t now_ns, struct slice subject, uint64_t *hidden_count)
{
    const bool has_subject = subject.bytes > 0;
    const uint64_t hash = has_subject ? key_hash(subject) : 0;
    pthread_mutex_lock(&limit->lock);
    const bool may_log = !(has_subject && was_logged(limit, now_ns, hash)) && take_line(limit, now_ns, hidden_count);
    if (may_log && has_subject) {
        const uint64_t repeat_ns = limit->repeat_ns ? limit->repeat_ns : LOG_LIMIT_REPEAT_NS;
        limit->subjects[limit->oldest] = (struct log_subject){now_ns + repeat_ns, hash};
        limit->oldest = (limit->oldest + 1) % LOG_LIMIT_SUBJECT_COUNT;
    }
    pthread_mutex_unlock(&limit->lock);
    return may_log;
}

bool log_about(const struct log *log, struct log_limit *limit, uint64_t now_ns, struct slice subject,
               enum log_level level, const char *format, ...)
{
    char message[LOG_LINE_BYTES_MAX];
    uint64_t hidden_count;
    if (!log_limit_take(limit, now_ns, subject, &hidden_count))
        return false;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    if (hidden_count > 0)
        log_write(log, level, "%s (similar messages suppressed: %" PRIu64 ")", message, hidden_count);
    else
        log_write(log, level, "%s", message);
    return true;
}
