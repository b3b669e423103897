/* Prints the result of `plan` on stdout. */
#ifndef RECONFIG_CLI_PRINT_PREVIEW_PRINT_H
#define RECONFIG_CLI_PRINT_PREVIEW_PRINT_H

#include "reconfig/run/change/preview.h"

void preview_print(const struct admin *admin, const struct preview *preview);
void preview_print_json(const struct admin *admin, const struct preview *preview);

#endif
