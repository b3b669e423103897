/*
 * The commands of "areg log", and the functions that they share. The log's name is words[0].
 */
#ifndef CLIENT_CLI_LOG_H
#define CLIENT_CLI_LOG_H

#include "client/cli/cli.h"

extern const struct command command_log_append;
extern const struct command command_log_follow;
extern const struct command command_log_read;

/** Like call_open(). Until cli_log_close(), the first SIGINT or SIGTERM only interrupts the handle. */
bool cli_log_open(const struct call *call, struct areg_client **client, enum exit_code *code);
void cli_log_close(const struct call *call, struct areg_client *client);
/** Whether such a signal has arrived. */
bool cli_log_is_interrupted(void);
/** Print the beginning of a JSON document: its version and the log's name. */
void cli_log_begin_json(const struct call *call);

#endif
