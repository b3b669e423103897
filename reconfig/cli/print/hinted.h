/* Text for stdout that suggests commands. They get the seeds and settings of the running command (client/cli/hint.h).
 */
#ifndef RECONFIG_CLI_PRINT_HINTED_H
#define RECONFIG_CLI_PRINT_HINTED_H

#include "client/cli/program.h"

#include <stdio.h>

struct hinted {
    const struct call *call;
    FILE *to;
    FILE *stream; /* NULL: out of memory */
    char *text;
    size_t bytes;
};

/** Returns the stream to write to. */
FILE *hinted_open(struct hinted *hinted, const struct call *call, FILE *to);
/** Print the text to `to`. Returns whether it suggests a command that needs more than a reader's key. */
bool hinted_close(struct hinted *hinted);

#endif
