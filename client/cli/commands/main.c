/*
 * areg: reads and writes registers and objects from the command line, by calls of libareg.
 */
#include "client/cli/commands/cli.h"

#include "client/cli/commands/doubts.h"

static const struct command *const commands[] = {
    &command_get,    &command_put,     &command_del,    &command_stat,   &command_ls,     &command_du,
    &command_watch,  &command_ping,    &command_log,    &command_queue,  &command_lease,  &command_txn,
    &command_upload, &command_collect, &command_export, &command_import, &command_backup, NULL};
static const char *const unsupported_commands[] = {"trace", NULL};

static const struct program program = {
    .name = "areg",
    .help_begin = "usage: areg COMMAND [FLAG...] [WORD...]\n\n"
                  "Read and write atomic registers and objects of an areg cluster.\n\ncommands:\n",
    .help_end =
        "\nFor the flags of a command: areg COMMAND --help. The cluster is found by --seeds, --config or AREG_SEEDS, "
        "in\n"
        "this order; the file's other settings always apply.\n"
        "For a secured cluster, give a key file by --secret, security.secret in the settings, or\n"
        "AREG_SECURITY_SECRET. With security.values or AREG_SECURITY_VALUES, values are encrypted in the client.\n\n"
        "exit codes: 0 ok, 1 error, 2 usage or settings, 3 not found, 4 unavailable, 5 conflict (a condition "
        "such as\n"
        "            --base has failed, or the log has changed), 6 outcome unknown, 7 access denied (by the hosts, or "
        "a\n"
        "            key is missing or unusable), 8 version mismatch, 9 not confirmed, 12 the export lacks data\n\n"
        "examples:\n"
        "  export AREG_SEEDS=tcp://127.0.0.1:7601,tcp://127.0.0.1:7602\n"
        "  areg put greeting hello\n"
        "  areg get greeting\n"
        "  areg put backup @disk.img && areg get backup -o copy.img\n",
    .timeout_help = "give up after TIME: 5s, or milliseconds",
    .timeout_default = "5000",
    .verbose_help = "also print time, round trips and bytes",
    .has_cluster_flags = true,
    .has_pool_flag = true,
    .names_errors = true,
    .check_words = doubt_words,
    .commands = commands,
    .unsupported_commands = unsupported_commands,
};

int main(int argc, char **argv)
{
    struct call call = {.program = &program};
    return program_main(&call, argc, argv);
}
