/* Keeps control characters and invalid UTF-8 in free text away from terminals. */
#ifndef CORE_TEXT_PRINTABLE_H
#define CORE_TEXT_PRINTABLE_H

#include <stddef.h>

/** How many bytes at `text` a terminal must not see: 0, 1, or 2 for U+0080 to U+009F. */
size_t unprintable_bytes(const char *text, bool is_utf8);
/** Replace those bytes by '?' in place, in a message that repeats a user's words. Returns `text`. */
const char *make_printable(char *text);

#endif
