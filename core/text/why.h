/* Failing with a message: functions that can fail in many ways take a buffer `why` for a sentence to the user. */
#ifndef CORE_TEXT_WHY_H
#define CORE_TEXT_WHY_H

#include "core/base/error.h"

enum { WHY_TEXT_BYTES = 512 };

/** Write the message, cut off at WHY_TEXT_BYTES, and return `error`. */
enum areg_error why_fail(char why[WHY_TEXT_BYTES], enum areg_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/** Write "DOING PATH: " and the text of errno, and return AREG_EIO. */
enum areg_error why_fail_io(char why[WHY_TEXT_BYTES], const char *doing, const char *path);

#endif
