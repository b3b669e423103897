/*
 * Prepares the text of a settings file for libconfig, which reports only "syntax error" for much that editors and
 * people write. Lines keep their numbers, and no value changes.
 */
#ifndef CORE_CLI_SYNTAX_H
#define CORE_CLI_SYNTAX_H

#include <stddef.h>

/** Skip a comment or a string that begins at `at`. Returns `at` itself if none does. */
const char *syntax_skip_opaque(const char *at);

/**
 * Blank out byte-order marks, no-break spaces, line comments and trailing commas, and end lines with LF where they end
 * with CR alone. A NUL follows the `text_bytes`. Returns NULL, or a sentence on why `*line` cannot be read.
 */
const char *syntax_mend(char *text, size_t text_bytes, unsigned *line);

#endif
