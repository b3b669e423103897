/* Builds a message from parts. */
#ifndef CORE_TEXT_APPEND_H
#define CORE_TEXT_APPEND_H

#include <stddef.h>

/** Append to the string in `to`, as far as there is room. */
void text_append(char *to, size_t room_bytes, const char *format, ...) __attribute__((format(printf, 3, 4)));

#endif
