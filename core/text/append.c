#include "core/text/append.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void text_append(char *to, size_t room_bytes, const char *format, ...)
{
    const size_t used_bytes = strlen(to);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(to + used_bytes, room_bytes - used_bytes, format, arguments);
    va_end(arguments);
}
