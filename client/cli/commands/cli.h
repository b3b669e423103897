/*
 * The commands of areg, and the functions that they share. What all programs share is in client/cli/program.h.
 */
#ifndef CLIENT_CLI_COMMANDS_CLI_H
#define CLIENT_CLI_COMMANDS_CLI_H

#include "client/cli/program.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"

extern const struct command command_backup;
extern const struct command command_collect;
extern const struct command command_del;
extern const struct command command_du;
extern const struct command command_export;
extern const struct command command_get;
extern const struct command command_import;
extern const struct command command_lease;
extern const struct command command_log;
extern const struct command command_ls;
extern const struct command command_ping;
extern const struct command command_put;
extern const struct command command_queue;
extern const struct command command_stat;
extern const struct command command_txn;
extern const struct command command_upload;
extern const struct command command_watch;

enum { CLI_WHY_BYTES = 1024 };

/** Close the handle. With --verbose, first print the costs: time, round trips and bytes. */
void cli_close(const struct call *call, struct areg_client *client);
/** Print why an operation on the register words[0] has failed: the error, and the handle's detail. */
enum exit_code cli_fail_operation(const struct call *call, const struct areg_client *client, enum areg_error error,
                                  struct areg_tag tag);
/** The same for errors whose message names no register and no tag. */
enum exit_code cli_fail(const struct call *call, const struct areg_client *client, enum areg_error error);
/** Write the reason why a call on a log or a queue has failed to `why`, and return `why`. */
const char *cli_why(enum areg_error error, const char *detail, char why[CLI_WHY_BYTES]);
/** Print that reason. */
enum exit_code cli_fail_why(const struct call *call, enum areg_error error, const char *detail);
/** The end of an error's message: what to do next. It may be empty. */
const char *cli_next_step(enum areg_error error);
/** The key words[0] as the end of a suggested command. */
struct shell_word cli_quote_key(const struct call *call);
void cli_json_tag(struct json_writer *json, struct areg_tag tag);
/** The members "key", which is words[0], and "tag". */
void cli_json_register(struct json_writer *json, const struct call *call, struct areg_tag tag);
/** The member "error" after a list, which may be incomplete. Later errors go only to stderr. */
void cli_json_outcome(struct json_writer *json, struct call *call, enum areg_error error);
/** Handle SIGHUP, SIGINT and SIGTERM, unless they are ignored. */
void cli_catch_signals(void (*handler)(int number));
/** A shell leaves its loop after Ctrl-C only if the signal itself ends the process. Safe in a handler. */
void cli_end_by_signal(int number);

#endif
