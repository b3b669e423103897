/* Reads values from files and writes them to files, without extra copies in memory. */
#ifndef CLIENT_CLI_COMMANDS_CONTENT_H
#define CLIENT_CLI_COMMANDS_CONTENT_H

#include <areg.h>

#include <stddef.h>

enum { CONTENT_WHY_BYTES = 512 };

/**
 * Read the value for an argument: "@FILE" is the file's content, "-" is stdin, and anything else is the argument
 * itself, which must outlive the value. Returns AREG_ETOOBIG (as early as possible), AREG_EIO or AREG_ENOMEM, with a
 * message in `why`.
 */
enum areg_error content_read(const char *word, struct areg_value **value, char why[CONTENT_WHY_BYTES]) AREG_MUST_USE;

/**
 * Write a value to a file. At any time, the file has either its old content or all of the value; its permissions stay.
 * "-" is stdout. Pipes, devices and open descriptors (/dev/stdout) are written to directly, and a symbolic link stays.
 * AREG_EIO; `why` is a sentence.
 */
enum areg_error content_write(const char *path, const struct areg_value *value,
                              char why[CONTENT_WHY_BYTES]) AREG_MUST_USE;

#endif
