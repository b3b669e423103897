/*
 * The part of an edit (edit.h) that is in the cluster's settings: the names of machines, and the records of removed
 * hosts. It is written before the map, and does no harm if the map never follows.
 */
#ifndef RECONFIG_RUN_MAP_EDIT_SETTINGS_H
#define RECONFIG_RUN_MAP_EDIT_SETTINGS_H

#include "reconfig/run/map/edit.h"

/** After the survey: let the view have the newest settings, and `base` their names of machines. */
enum exit_code edit_settings_read(struct edit *edit) MUST_USE;
/** Whether `made` gives a host another machine than the settings have. */
bool edit_renames_machines(const struct edit *edit);
/** Before the map is written. */
enum exit_code edit_settings_write(const struct edit *edit) MUST_USE;
/** After that: drop the records of the hosts that are back. */
void edit_settings_complete(const struct edit *edit);

#endif
