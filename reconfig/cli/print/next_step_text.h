/* Prints the next step of an admin, as text and as JSON. */
#ifndef RECONFIG_CLI_PRINT_NEXT_STEP_TEXT_H
#define RECONFIG_CLI_PRINT_NEXT_STEP_TEXT_H

#include "client/cli/program.h"
#include "core/text/json_writer.h"
#include "reconfig/run/status/newcomer_advice.h"
#include "reconfig/run/status/next_step.h"

/** The line "next: ..." and its details; nothing if there is nothing to do. */
void next_step_print(FILE *to, const struct next_step *next);
/** The same on stdout, with the seeds and settings of `call`. Returns as hinted_close() does. */
bool next_step_show(const struct call *call, const struct next_step *next);
/** An object, or null. Its commands get the seeds and settings of `call`, which may be NULL. */
void next_step_write_json(struct json_writer *json, const char *name, const struct call *call,
                          const struct next_step *next);
/** Commands that can be pasted are indented, and have a line of their own. */
void newcomer_advice_print(FILE *to, const struct cluster_view *view, const struct newcomer_advice *advice);

#endif
