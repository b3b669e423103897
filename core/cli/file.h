/*
 * Whole files that programs read and write. A write that fails, as on a full disk, is never missed.
 */
#ifndef CORE_CLI_FILE_H
#define CORE_CLI_FILE_H

#include "core/text/why.h"

#include <stdio.h>

/** The content and a NUL, for free(). NULL with errno, which is EFBIG above `bytes_max`. The file may be a pipe. */
char *file_read(const char *path, size_t bytes_max, size_t *bytes);

/** Close a file that was written. False with errno if this or any earlier write failed; fclose() alone misses those. */
bool file_close(FILE *file) MUST_USE;

/** Begin to replace a file by a draft (core/os/replacement.h); a device or a pipe is written to. NULL with errno. */
FILE *file_replace_begin(const char *path);
/** Commit and close the draft, or explain why `file` is NULL. AREG_EIO. */
enum areg_error file_replace_end(FILE *file, const char *path, char why[WHY_TEXT_BYTES]) MUST_USE;
/** Close and remove the draft. */
void file_replace_cancel(FILE *file, const char *path);

/** Remove a file, or a directory with its content, as far as possible. Symbolic links are not followed. */
void file_remove_tree(const char *path);

#endif
