/* Prints a proposal, and the problems that prevent a change. */
#ifndef RECONFIG_CLI_PRINT_PROPOSAL_PRINT_H
#define RECONFIG_CLI_PRINT_PROPOSAL_PRINT_H

#include "core/text/json_writer.h"
#include "reconfig/cli/program.h"
#include "reconfig/run/change/proposal.h"

void proposal_print(const struct shards *shards, const struct proposal *proposal, FILE *to);
/** The members "plan" and "shards". */
void proposal_print_json(struct json_writer *json, const struct proposal *proposal);

/** The end of `plan`: a line for each problem, and one for the plan's id, unless that is NULL. */
void problems_print(const struct admin *admin, const struct problems *problems, const char *plan_id, bool can_apply);
/** An array of the texts. The commands in them get the seeds and settings of `call`. */
void problems_print_json(struct json_writer *json, const char *name, const struct call *call,
                         const struct problems *problems);

#endif
