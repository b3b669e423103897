/* areg-lab: runs local and simulated clusters, loads, checks and experiments. */
#include "lab/program.h"
#include "lab/simulator/tenants.h"

static const struct command *const commands[] = {
    &command_up,    &command_down,    &command_host, &command_shell,  &command_bench, &command_exp, &command_summary,
    &command_check, &command_compare, &command_plot, &command_report, &command_sim,   &command_env, NULL};
static const char *const unsupported_commands[] = {"demo", NULL};

static const struct program program = {
    .name = "areg-lab",
    .help_begin = "usage: areg-lab COMMAND [FLAG...]\n\n"
                  "Run local and simulated clusters, loads, checks and experiments.\n\ncommands:\n",
    .help_end = "\nFor the flags of a command: areg-lab COMMAND --help\n\n"
                "examples:\n"
                "  export AREG_SEEDS=$(areg-lab up --code ec:3+2 --transactional)\n"
                "  areg-lab bench --mix a --run 10s --history load.jsonl\n"
                "  areg-lab check load.jsonl\n"
                "  areg-lab down\n",
    .timeout_help = "give up after TIME: 5s, or milliseconds",
    .timeout_default = "no limit",
    .verbose_help = "print more details",
    .commands = commands,
    .unsupported_commands = unsupported_commands,
};

int main(int argc, char **argv)
{
    struct call call = {.program = &program};
    return program_main(&call, argc, argv);
}
