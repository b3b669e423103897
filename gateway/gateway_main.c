/*
 * areg-gateway: serves the HTTP API and S3. It reaches the cluster only through areg.h.
 */
#include "gateway/commands.h"

static const struct command *const commands[] = {&command_serve, &command_user, NULL};
static const char *const unsupported_commands[] = {NULL};

static const struct program program = {
    .name = "areg-gateway",
    .help_begin = "usage: areg-gateway COMMAND [FLAG...] [WORD...]\n\n"
                  "Serve an areg cluster over HTTP: registers by the API, and objects by S3.\n\ncommands:\n",
    .help_end = "\nFor the flags of a command: areg-gateway COMMAND --help. The cluster and its keys are found as by "
                "areg.\n\n"
                "exit codes: 0 ok, 1 error, 2 usage or settings, 3 no such user, 4 unavailable, 5 the user exists,\n"
                "            6 outcome unknown, 7 access denied\n\n"
                "examples:\n"
                "  areg-reconfig pool create users --transactional --shards 1 --code repl:3\n"
                "  areg-reconfig keygen --values users.secret\n"
                "  areg-gateway user add root --admin --users-key users.secret\n"
                "  areg-gateway serve --users-key users.secret --api 7690\n",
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
