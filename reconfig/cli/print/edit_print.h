/* Prints an edit of the map, for `plan`. */
#ifndef RECONFIG_CLI_PRINT_EDIT_PRINT_H
#define RECONFIG_CLI_PRINT_EDIT_PRINT_H

#include "reconfig/run/edit.h"

/** The `show_plan` of an edit. */
void edit_print_plan(const struct edit *edit, bool is_kept);

#endif
