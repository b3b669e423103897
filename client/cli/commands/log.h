/*
 * The commands of "areg log", and the functions that they share. The log's name is words[0].
 */
#ifndef CLIENT_CLI_COMMANDS_LOG_H
#define CLIENT_CLI_COMMANDS_LOG_H

#include "client/cli/commands/cli.h"
#include "core/text/json_writer.h"

struct log_tail {
    uint64_t id; /* 0: there is no log */
    uint64_t last;
    uint64_t trimmed;
};

extern const struct command command_log_append;
extern const struct command command_log_follow;
extern const struct command command_log_read;

/** Like call_open(). Until cli_log_close(), the first SIGINT or SIGTERM only interrupts the handle. */
bool cli_log_open(const struct call *call, struct areg_client **client, enum exit_code *code);
void cli_log_close(const struct call *call, struct areg_client *client);
/** Whether such a signal has arrived. */
bool cli_log_is_interrupted(void);
/** Like cli_why(), with the handle's detail, or with the signal as the reason. */
const char *cli_log_why(const struct areg_client *client, enum areg_error error, char why[CLI_WHY_BYTES]);
/** Wait until a call has paused or ended. Returns its error, and copies its detail. */
enum areg_error cli_log_await(struct areg_client *client, struct areg_call *running, char detail[CLI_WHY_BYTES]);
/** Whether the reader of stdout has gone, or goes within `wait_ms`. */
bool cli_log_is_output_closed(int wait_ms);
/** Like cli_log_await(), for long waits: flushes stdout first, and gives AREG_ECANCELED when it is closed. */
enum areg_error cli_log_await_news(struct areg_client *client, struct areg_call *running, char detail[CLI_WHY_BYTES]);
/** Like areg_log_tail(), with the log's id. */
enum areg_error cli_log_tail(const struct call *call, struct areg_client *client, struct log_tail *tail,
                             char detail[CLI_WHY_BYTES]);
/** The member "log_id": a string, since many parsers round numbers of 64 bits. */
void cli_json_log_id(struct json_writer *json, uint64_t id);

#endif
