/*
 * A service's log: one line per event on stderr, as text or JSON. Any thread may log; lines of different threads never
 * mix. Logging never fails.
 *
 * Between log_start() and log_stop() it never blocks either: a separate thread writes the lines, and if its queue is
 * full, lines are dropped and counted. stderr is not set to O_NONBLOCK, because other programs may share the terminal
 * or pipe.
 */
#ifndef NET_DAEMON_LOG_H
#define NET_DAEMON_LOG_H

#include "core/base/error.h"

#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

enum log_level { LOG_ERROR = 0, LOG_WARN, LOG_INFO, LOG_DEBUG, LOG_LEVEL_COUNT };
enum log_format { LOG_TEXT = 0, LOG_JSON };

/** "error", "warn", "info", "debug". NULL if out of range, so that callers can iterate. */
const char *log_level_name(enum log_level level);

struct log {
    enum log_level level; /* less urgent lines are left out */
    enum log_format format;
    const char *host;        /* its id, lent for the life of the log; NULL: not known yet */
    struct log_queue *queue; /* NULL: each thread writes its lines to stderr itself */
};

enum {
    LOG_LINE_BYTES_MAX = 2048,
    /* The size of each of the two batches: thousands of lines, or several of the longest status. */
    LOG_QUEUE_BYTES_MAX = 512 << 10,
};

/** Start the thread that writes to stderr. Returns AREG_ENOMEM; then lines are written as before. */
enum areg_error log_start(struct log *log) MUST_USE;
/** Wait until all lines are written, unless stderr is blocked. For a process that must exit at once. */
void log_flush(const struct log *log);
/**
 * Stop the thread after it has written all lines, or after 250 ms if stderr is blocked. Call it when no other thread
 * logs any more. Also allowed after log_start() has failed.
 */
void log_stop(struct log *log);

/** Log a message; time, level and host are added. It is truncated to LOG_LINE_BYTES_MAX. */
void log_write(const struct log *log, enum log_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/** A message with a JSON object, of any length. */
void log_object(const struct log *log, enum log_level level, const char *message, const char *object);

#endif
