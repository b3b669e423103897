/*
 * The commands of "areg log", and the functions that they share. The log's name is words[0].
 */
#ifndef CLIENT_CLI_COMMANDS_LOG_H
#define CLIENT_CLI_COMMANDS_LOG_H

#include "client/cli/commands/cli.h"

enum { CLI_LOG_WHY_BYTES = 1024 };

extern const struct command command_log_append;
extern const struct command command_log_follow;
extern const struct command command_log_read;

/** Like call_open(). Until cli_log_close(), the first SIGINT or SIGTERM only interrupts the handle. */
bool cli_log_open(const struct call *call, struct areg_client **client, enum exit_code *code);
void cli_log_close(const struct call *call, struct areg_client *client);
/** Whether such a signal has arrived. */
bool cli_log_is_interrupted(void);
/** Write the reason why a call on a log has failed to `why`, and return `why`. */
const char *cli_log_why(const struct areg_client *client, enum areg_error error, char why[CLI_LOG_WHY_BYTES]);
/** Print that reason. */
enum exit_code cli_log_fail(const struct call *call, const struct areg_client *client, enum areg_error error);
/** Print the beginning of a JSON document: its version and the log's name. */
void cli_log_begin_json(const struct call *call);

#endif
