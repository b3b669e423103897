/*
 * The lines that a test logs.
 */
#ifndef TESTS_DAEMON_CAPTURE_H
#define TESTS_DAEMON_CAPTURE_H

#include "net/daemon/log.h"
#include "tests/unit/server/daemon/scratch.h"

#include <fcntl.h>

/** What `write_some` puts on stderr. */
static inline void capture(void **state, const struct log *log, void (*write_some)(const struct log *log), char *text,
                           size_t room_bytes)
{
    char path[SCRATCH_PATH_BYTES];
    const int saved = dup(STDERR_FILENO);
    const int file = open(scratch_path(*state, "log", path), O_RDWR | O_CREAT | O_TRUNC, 0600);
    assert_true(saved >= 0 && file >= 0);
    dup2(file, STDERR_FILENO);
    write_some(log);
    dup2(saved, STDERR_FILENO);
    const ssize_t bytes = pread(file, text, room_bytes - 1, 0);
    assert_true(bytes >= 0);
    text[bytes] = 0;
    close(file);
    close(saved);
}

#endif
