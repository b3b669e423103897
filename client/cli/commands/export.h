/*
 * What the commands export, import and backup share.
 */
#ifndef CLIENT_CLI_COMMANDS_EXPORT_H
#define CLIENT_CLI_COMMANDS_EXPORT_H

#include "client/cli/backup_display.h"

/** backup_display_end(), and the end of its JSON. */
void cli_end_display(struct backup_display *display, const struct areg_backup_report *report, enum areg_error error);
/** Close the handle, which may be NULL, and return `code`; unless a signal has caused the error. */
enum exit_code cli_leave_backup(struct call *call, struct areg_client *client, enum areg_error error,
                                enum exit_code code);
/** Print why an export to `path` has failed, and what to do. NULL: it went to stdout. */
enum exit_code cli_fail_export(const struct call *call, const struct areg_backup_report *report, enum areg_error error,
                               const char *path);

#endif
