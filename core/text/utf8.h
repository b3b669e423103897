/*
 * Which bytes are text: JSON, XML and terminals take only UTF-8.
 */
#ifndef CORE_TEXT_UTF8_H
#define CORE_TEXT_UTF8_H

#include <stddef.h>

/** Whether the bytes are well-formed UTF-8 (RFC 3629: shortest form, no surrogates). */
bool utf8_is_valid(const void *data, size_t bytes);

#endif
