/* Reads values from files and writes them to files, without extra copies in memory. */
#ifndef CLIENT_CLI_COMMANDS_CONTENT_H
#define CLIENT_CLI_COMMANDS_CONTENT_H

#include "core/os/replacement.h"

#include <areg.h>

#include <stddef.h>

enum { CONTENT_WHY_BYTES = 512 };

/**
 * Read the value for an argument: "@FILE" is the file's content, "-" is stdin, and anything else is the argument
 * itself, which must outlive the value. Returns AREG_ETOOBIG (as early as possible), AREG_EIO or AREG_ENOMEM, with a
 * message in `why`.
 */
enum areg_error content_read(const char *word, struct areg_value **value, char why[CONTENT_WHY_BYTES]) AREG_MUST_USE;
/** The same where a file or stdin has a lower limit than a value. */
enum areg_error content_read_within(const char *word, size_t bytes_max, struct areg_value **value,
                                    char why[CONTENT_WHY_BYTES]) AREG_MUST_USE;

/**
 * A file that is being written; a process has one at a time. At any time, the file has either its old content or all
 * of the new; its owner and mode stay. "-" is stdout. Pipes, devices and open descriptors (/dev/stdout) are written to
 * directly, and a symbolic link stays. The functions return AREG_EIO; `why` is a sentence.
 */
struct content_output {
    const char *name;
    int fd;
    bool is_inherited;
    struct file_target target;
};

enum areg_error content_output_open(struct content_output *output, const char *path,
                                    char why[CONTENT_WHY_BYTES]) AREG_MUST_USE;
/** Up to AREG_PIECES_MAX. */
enum areg_error content_output_write(const struct content_output *output, const struct areg_piece *pieces, size_t count,
                                     char why[CONTENT_WHY_BYTES]) AREG_MUST_USE;
/** With an `error`, keep the old content, and return that error. */
enum areg_error content_output_close(struct content_output *output, enum areg_error error,
                                     char why[CONTENT_WHY_BYTES]) AREG_MUST_USE;
/** All three, for a value. */
enum areg_error content_write(const char *path, const struct areg_value *value,
                              char why[CONTENT_WHY_BYTES]) AREG_MUST_USE;

#endif
