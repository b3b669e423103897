#include "net/daemon/log.h"

#include "core/base/check.h"
#include "core/limits.h"
#include "core/text/json_writer.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

static const char *const LEVEL_NAMES[] = {"error", "warn", "info", "debug"};

static_assert(sizeof LEVEL_NAMES / sizeof LEVEL_NAMES[0] == LOG_LEVEL_COUNT, "every level has a name");

const char *log_level_name(enum log_level level)
{
    return (unsigned)level < LOG_LEVEL_COUNT ? LEVEL_NAMES[level] : NULL;
}

/** "2025-03-01T12:00:00.123Z" */
static void print_time(char text[32])
{
    struct timespec now;
    struct tm parts;
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &parts);
    char seconds[24];
    strftime(seconds, sizeof seconds, "%Y-%m-%dT%H:%M:%S", &parts);
    snprintf(text, 32, "%s.%03dZ", seconds, (int)(now.tv_nsec / 1000000 % 1000));
}

/* ---------------------------------------------------------------- stderr */

/** One system call for a line, so that lines do not mix; more only if it was cut short. Whether all of it went out. */
static bool write_fully(struct iovec *parts, int part_count)
{
    while (part_count > 0) {
        ssize_t written = writev(STDERR_FILENO, parts, part_count);
        if (written < 0 && errno == EAGAIN) { /* another program has made it non-blocking */
            struct pollfd stderr_poll = {.fd = STDERR_FILENO, .events = POLLOUT};
            poll(&stderr_poll, 1, -1);
        } else if (written < 0 && errno != EINTR) {
            return false;
        }
        for (; part_count > 0 && written >= (ssize_t)parts->iov_len; part_count--)
            written -= (ssize_t)parts++->iov_len;
        if (part_count > 0 && written > 0) {
            parts->iov_base = (char *)parts->iov_base + written;
            parts->iov_len -= (size_t)written;
        }
    }
    return true;
}

/** False if a write would block: the pipe is full, or the terminal is stopped. */
static bool stderr_takes_more(void)
{
    struct pollfd stderr_poll = {.fd = STDERR_FILENO, .events = POLLOUT};
    return poll(&stderr_poll, 1, 0) != 0;
}

/* ---------------------------------------------------------------- queue */

/** Concatenated lines, and the number of lines dropped after them. */
struct log_batch {
    uint64_t lost_count;
    size_t used_bytes;
    char lines[LOG_QUEUE_BYTES_MAX];
};

/** One batch is filled while the thread writes the other one. */
struct log_queue {
    struct log log; /* for the thread's own messages; has no queue */
    char host[HOST_ID_BYTES_MAX + 1];
    pthread_t thread;
    pthread_mutex_t lock; /* guards all below, except the batch that is being written; never held while writing */
    pthread_cond_t has_work;
    pthread_cond_t is_idle;
    bool is_stopping;
    bool is_writing;
    unsigned filled; /* index of the batch */
    struct log_batch batches[2];
};

static bool batch_is_empty(const struct log_batch *batch)
{
    return batch->used_bytes == 0 && batch->lost_count == 0;
}

/** Once a line is dropped, so are all others until the thread takes the batch. That leaves a single gap in the log. */
static void queue_add(struct log_queue *queue, const struct iovec *parts, int part_count)
{
    size_t bytes = 0;
    for (int i = 0; i < part_count; i++)
        bytes += parts[i].iov_len;
    pthread_mutex_lock(&queue->lock);
    struct log_batch *batch = &queue->batches[queue->filled];
    if (batch->lost_count > 0 || bytes > sizeof batch->lines - batch->used_bytes) {
        batch->lost_count++;
    } else {
        for (int i = 0; i < part_count; i++) {
            memcpy(batch->lines + batch->used_bytes, parts[i].iov_base, parts[i].iov_len);
            batch->used_bytes += parts[i].iov_len;
        }
    }
    pthread_cond_signal(&queue->has_work);
    pthread_mutex_unlock(&queue->lock);
}

/* ---------------------------------------------------------------- lines */

/** Write a line to the queue, or to stderr if there is no queue. False if stderr failed. */
static bool add_line(const struct log *log, const char *line, size_t line_bytes, const char *object, const char *end)
{
    struct iovec parts[] = {
        {(void *)(uintptr_t)line, line_bytes},
        {(void *)(uintptr_t)object, strlen(object)},
        {(void *)(uintptr_t)end, strlen(end)},
    };
    if (!log->queue)
        return write_fully(parts, 3);
    queue_add(log->queue, parts, 3);
    return true;
}

static bool add_text(const struct log *log, enum log_level level, const char *message, const char *object)
{
    char line[LOG_LINE_BYTES_MAX + 128];
    char time_text[32];
    print_time(time_text);
    snprintf(line, sizeof line, "%s %-5s %s%s%s%s", time_text, log_level_name(level), log->host ? log->host : "",
             log->host ? ": " : "", message, object ? " " : "");
    /* Replace control characters: a message may contain a peer's bytes, and must stay on one line. */
    for (char *at = line; *at; at++)
        if ((unsigned char)*at < 0x20)
            *at = '?';
    return add_line(log, line, strlen(line), object ? object : "", "\n");
}

static bool add_json(const struct log *log, enum log_level level, const char *message, const char *object)
{
    char line[JSON_ESCAPE_BYTES_MAX * LOG_LINE_BYTES_MAX + 512];
    char time_text[32];
    print_time(time_text);
    struct json_writer json = json_writer_in(line, sizeof line);
    json_begin_object(&json, NULL);
    json_string(&json, "time", time_text);
    json_string(&json, "level", log_level_name(level));
    json_string(&json, "host", log->host);
    json_substring(&json, "message", message, strnlen(message, LOG_LINE_BYTES_MAX));
    if (object)
        json_raw(&json, "object", ""); /* It has any length, so add_line() inserts it. */
    const size_t begin_bytes = json.used_bytes;
    json_end_document(&json);
    return add_line(log, line, begin_bytes, object ? object : "", line + begin_bytes);
}

static bool add_message(const struct log *log, enum log_level level, const char *message, const char *object)
{
    return log->format == LOG_JSON ? add_json(log, level, message, object) : add_text(log, level, message, object);
}

void log_write(const struct log *log, enum log_level level, const char *format, ...)
{
    if (level > log->level)
        return;
    char message[LOG_LINE_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    add_message(log, level, message, NULL);
}

void log_object(const struct log *log, enum log_level level, const char *message, const char *object)
{
    if (level <= log->level)
        add_message(log, level, message, object);
}

/* ---------------------------------------------------------------- the thread */

/** Returns the number of lines that could not be written, for example to a file on a full disk. */
static uint64_t write_lines(struct log_batch *batch)
{
    uint64_t refused_count = 0;
    char *const end = batch->lines + batch->used_bytes;
    for (char *line = batch->lines; line < end;) {
        char *const next = (char *)memchr(line, '\n', (size_t)(end - line)) + 1;
        struct iovec part = {line, (size_t)(next - line)};
        refused_count += !write_fully(&part, 1);
        line = next;
    }
    return refused_count;
}

/** Logged at every level, since the lost lines may have been urgent. */
static bool tell_lost(const struct log *log, uint64_t lost_count)
{
    char message[LOG_LINE_BYTES_MAX];
    snprintf(message, sizeof message, "%" PRIu64 " log line%s missing here: stderr was full", lost_count,
             lost_count == 1 ? " is" : "s are");
    return add_message(log, LOG_WARN, message, NULL);
}

static void *run(void *arg)
{
    struct log_queue *queue = arg;
    uint64_t lost_count = 0; /* not reported yet */
    pthread_mutex_lock(&queue->lock);
    for (;;) {
        struct log_batch *batch = &queue->batches[queue->filled];
        if (batch_is_empty(batch)) {
            if (queue->is_stopping)
                break;
            pthread_cond_wait(&queue->has_work, &queue->lock);
            continue;
        }
        queue->filled = !queue->filled;
        queue->is_writing = true;
        pthread_mutex_unlock(&queue->lock);
        lost_count += write_lines(batch) + batch->lost_count;
        if (lost_count > 0 && tell_lost(&queue->log, lost_count))
            lost_count = 0;
        batch->used_bytes = 0;
        batch->lost_count = 0;
        pthread_mutex_lock(&queue->lock);
        queue->is_writing = false;
        pthread_cond_broadcast(&queue->is_idle);
    }
    pthread_mutex_unlock(&queue->lock);
    return NULL;
}

/* ---------------------------------------------------------------- start, stop */

enum {
    TURN_MS = 10,
    FLUSH_FULL_TURNS_MAX = 1,
    STOP_FULL_TURNS_MAX = 25,
    /* An overall limit, because stderr on a hung file system still polls as writable. */
    TURNS_MAX = 500,
};

/** Wait until all lines are written (true), or until stderr has been full `full_turns_max` times. */
static bool queue_drain(struct log_queue *queue, unsigned full_turns_max)
{
    bool is_drained = false;
    unsigned full_turns = 0;
    pthread_mutex_lock(&queue->lock);
    for (unsigned turn = 0; turn < TURNS_MAX; turn++) {
        is_drained = !queue->is_writing && batch_is_empty(&queue->batches[queue->filled]);
        if (is_drained || full_turns == full_turns_max)
            break;
        struct timespec until;
        clock_gettime(CLOCK_MONOTONIC, &until);
        until.tv_nsec += TURN_MS * 1000000;
        until.tv_sec += until.tv_nsec / 1000000000;
        until.tv_nsec %= 1000000000;
        if (pthread_cond_timedwait(&queue->is_idle, &queue->lock, &until) == ETIMEDOUT)
            full_turns += !stderr_takes_more();
    }
    pthread_mutex_unlock(&queue->lock);
    return is_drained;
}

static void queue_free(struct log_queue *queue)
{
    pthread_cond_destroy(&queue->is_idle);
    pthread_cond_destroy(&queue->has_work);
    pthread_mutex_destroy(&queue->lock);
    free(queue);
}

enum areg_error log_start(struct log *log)
{
    CHECK(!log->queue);
    struct log_queue *queue = calloc(1, sizeof *queue);
    if (!queue)
        return AREG_ENOMEM;
    queue->log = *log;
    if (log->host) {
        snprintf(queue->host, sizeof queue->host, "%s", log->host);
        queue->log.host = queue->host;
    }
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_mutex_init(&queue->lock, NULL);
    pthread_cond_init(&queue->has_work, NULL);
    pthread_cond_init(&queue->is_idle, &monotonic);
    pthread_condattr_destroy(&monotonic);
    if (pthread_create(&queue->thread, NULL, run, queue) != 0) {
        queue_free(queue);
        return AREG_ENOMEM;
    }
    pthread_setname_np(queue->thread, "areg log"); /* for top -H and profilers */
    log->queue = queue;
    return AREG_OK;
}

void log_flush(const struct log *log)
{
    if (log->queue)
        queue_drain(log->queue, FLUSH_FULL_TURNS_MAX);
}

void log_stop(struct log *log)
{
    struct log_queue *queue = log->queue;
    if (!queue)
        return;
    if (!queue_drain(queue, STOP_FULL_TURNS_MAX)) {
        /* The thread may wait for ever: it keeps the queue, and ends with the process. */
        pthread_detach(queue->thread);
        return;
    }
    pthread_mutex_lock(&queue->lock);
    queue->is_stopping = true;
    pthread_cond_signal(&queue->has_work);
    pthread_mutex_unlock(&queue->lock);
    CHECK(pthread_join(queue->thread, NULL) == 0);
    queue_free(queue);
    log->queue = NULL;
}

/* ---------------------------------------------------------------- limits */
