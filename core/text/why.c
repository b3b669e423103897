#include "core/text/why.h"

#include <stdarg.h>
#include <stdio.h>

enum areg_error why_fail(char why[WHY_TEXT_BYTES], enum areg_error error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why, WHY_TEXT_BYTES, format, arguments);
    va_end(arguments);
    return error;
}

enum areg_error why_fail_io(char why[WHY_TEXT_BYTES], const char *doing, const char *path)
{
    return why_fail(why, AREG_EIO, "%s %.400s: %m", doing, path);
}
