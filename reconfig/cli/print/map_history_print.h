/* Prints the kept maps, oldest first, each with the changes that it has brought. */
#ifndef RECONFIG_CLI_PRINT_MAP_HISTORY_PRINT_H
#define RECONFIG_CLI_PRINT_MAP_HISTORY_PRINT_H

#include "core/text/json_writer.h"
#include "reconfig/run/map/map_history.h"
#include "reconfig/run/settings_access.h"

/** With `json`, the member "maps"; with NULL, lines on stdout. */
void map_history_print(const struct map_history *history, struct json_writer *json);
/** The same for the edits of the settings. */
void settings_history_print(const struct settings_history *history, struct json_writer *json);
/** One edit of the settings, with a line for each field. */
void settings_changes_print(struct settings_changes changes);
void settings_changes_print_json(struct json_writer *json, const char *name, struct settings_changes changes);

#endif
