/*
 * get, put and del with many keys. Operations run in groups, and their results are printed in the order of the input.
 * Nothing is read or printed while a group runs, so a slow pipe causes no timeout.
 */
#ifndef CLIENT_CLI_COMMANDS_BATCH_H
#define CLIENT_CLI_COMMANDS_BATCH_H

#include "client/cli/commands/cli.h"
#include "core/base/buffer.h"

struct batch_flags {
    bool reads_stdin;
    bool reads_json;
    bool has_zeros;
    uint64_t ttl_ms; /* of puts; 0: none */
};

/** The rows for a command's table of flags. */
#define BATCH_FLAGS(to, stdin_help)                                                                                      \
    {"stdin", 0, FLAG_SWITCH, &(to)->reads_stdin, NULL, stdin_help, 0, 0},                                               \
        {"stdin-json", 0, FLAG_SWITCH, &(to)->reads_json, NULL, "read JSON objects from stdin, one a line", 0, 0},       \
        {"null", '0', FLAG_SWITCH, &(to)->has_zeros, NULL, "zero bytes replace tabs and newlines in --stdin and stdout", \
         0,      0}

/** The end of the help text of each of the three commands. */
#define BATCH_HELP                                                                                                     \
    "\n\n--json then prints one document a line, and --stdin-json reads such lines: they have \"key\" "                \
    "and\n"                                                                                                            \
    "\"value\", or \"key_base64\" and \"value_base64\". Each key succeeds or fails by itself; a timeout or bad "       \
    "input\n"                                                                                                          \
    "stops the command. The exit code is 6 if any outcome is unknown, 3 if keys without a value are the only\n"        \
    "failures, and else that of the first other failure."

/** Whether the command line asks for more than the single key of the plain command. */
bool batch_is_wanted(const struct call *call, enum areg_op op, const struct batch_flags *flags);
enum batch_source { BATCH_OF_KEYS, BATCH_OF_PREFIX };
/** If `error` comes from an object pool, print how to repeat the command for each name. */
bool batch_refuses_pool(const struct call *call, struct areg_client *client, enum areg_error error,
                        enum batch_source source);
/** Run the operation on all keys of the words or of stdin. Also checks that there are any. */
enum exit_code batch_run(struct call *call, enum areg_op op, const struct batch_flags *flags);
/** Delete the listed keys that begin with `prefix`, and count the deletes that succeed. Prints only errors. */
enum exit_code batch_delete_prefix(const struct call *call, struct areg_client *client, struct slice prefix,
                                   uint64_t *deleted_count);

#endif
