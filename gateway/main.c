/*
 * areg-s3: serves an object pool to S3 clients. It reaches the cluster only through areg.h.
 */
#include "gateway/commands.h"

static const struct command *const commands[] = {&command_serve_s3, &command_file_user, NULL};
static const char *const unsupported_commands[] = {NULL};

static const struct program program = {
    .name = "areg-s3",
    .help_begin = "usage: areg-s3 COMMAND [FLAG...] [WORD...]\n\n"
                  "Serve an object pool of an areg cluster to S3 clients.\n\ncommands:\n",
    .help_end =
        "\nFor the flags of a command: areg-s3 COMMAND --help. The cluster and its keys are found as by areg.\n\n"
        "exit codes: 0 ok, 1 error, 2 usage or settings, 3 no such user, 5 the user exists, 7 access denied\n\n"
        "examples:\n"
        "  areg-reconfig pool create s3 --objects --code ec:3+2\n"
        "  areg-s3 user add alice --users users.conf --create-buckets\n"
        "  areg-s3 serve --pool s3 --users users.conf\n",
    .timeout_help = "give up on a step after TIME: 5s, or milliseconds",
    .timeout_default = "5000",
    .verbose_help = "log every request, not only the failed ones",
    .has_cluster_flags = true,
    .has_pool_flag = true,
    .commands = commands,
    .unsupported_commands = unsupported_commands,
};

int main(int argc, char **argv)
{
    struct call call = {.program = &program};
    return program_main(&call, argc, argv);
}
