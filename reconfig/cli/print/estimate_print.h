/* Prints what an edit of the map would do. */
#ifndef RECONFIG_CLI_PRINT_ESTIMATE_PRINT_H
#define RECONFIG_CLI_PRINT_ESTIMATE_PRINT_H

#include "client/cli/program.h"
#include "core/text/json_writer.h"
#include "reconfig/run/map/change_estimate.h"

void change_estimate_print(const struct change_estimate *estimate, const struct call *call, FILE *to);
/** Print members of a JSON object, without enclosing braces. */
void change_estimate_print_json(struct json_writer *json, const struct change_estimate *estimate,
                                const struct call *call);

#endif
