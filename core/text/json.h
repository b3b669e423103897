/*
 * Which bytes a JSON string can hold.
 */
#ifndef CORE_TEXT_JSON_H
#define CORE_TEXT_JSON_H

#include <stdbool.h>
#include <stddef.h>

/** Whether the bytes are well-formed UTF-8 (RFC 3629: shortest form, no surrogates). */
bool json_is_utf8(const void *data, size_t bytes);

#endif
