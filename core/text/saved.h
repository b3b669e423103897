/*
 * What editors and other systems add to a text when they save it: byte-order marks, and other line ends than LF.
 */
#ifndef CORE_TEXT_SAVED_H
#define CORE_TEXT_SAVED_H

#include <stddef.h>

/** The length of the UTF-8 byte-order mark that the text begins with; 0: it has none. */
size_t saved_mark_bytes(const char *text, size_t bytes);
/** Whether the text begins with a byte-order mark of UTF-16, as binary data may do, too. */
bool saved_has_utf16_mark(const char *text, size_t bytes);
/** Whether that mark is followed by two ASCII characters, or by one and the end: this is no binary data. */
bool saved_is_utf16(const char *text, size_t bytes);
/** Remove a byte-order mark, and end all lines with LF. `text` has a NUL after `*bytes`, and keeps one. */
void saved_normalize(char *text, size_t *bytes);

#endif
