/*
 * Keys and values may have any bytes, so areg takes them as they are written. Some were probably meant otherwise, like
 * the lines of a list that was saved on Windows. Those get a warning, unless such a key exists.
 */
#ifndef CLIENT_CLI_COMMANDS_DOUBTS_H
#define CLIENT_CLI_COMMANDS_DOUBTS_H

#include "client/cli/program.h"
#include "core/base/buffer.h"

#define UTF16_REMEDY "convert it with: iconv -f UTF-16 -t UTF-8 | tr -d '\\r'"

/* Each returns the end of a sentence like "the key ...", with the remedy, or NULL. */

/** A line of text, or its beginning: the marks that an editor puts before the first one. */
const char *doubt_of_begin(struct slice text);
/** A line, or its end: the line ends of other systems. `is_ended`: a newline follows. */
const char *doubt_of_end(struct slice text, bool is_ended);
/** A key that is alone on its line: both of these, and the separators of other formats. */
const char *doubt_of_key(struct slice key);

/** Whether the register or the object exists. False if that is unknown. */
bool doubt_is_settled(struct areg_client *client, struct slice key);
/** Warn about the first doubtful word of the command line. */
void doubt_words(const struct call *call, struct areg_client *client);

#endif
