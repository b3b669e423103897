/* areg-reconfig: the admin's program. It parses words and prints; the procedures of reconfig/run/ decide. */
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/console.h"

static const struct command *const commands[] = {&command_init,
                                                 &command_init_host,
                                                 &command_restore,
                                                 &command_status,
                                                 &command_top,
                                                 &command_plan,
                                                 &command_advise,
                                                 &command_autopilot,
                                                 &command_apply,
                                                 &command_progress,
                                                 &command_resume,
                                                 &command_pause,
                                                 &command_throttle,
                                                 &command_ok_to_stop,
                                                 &command_scrub,
                                                 &command_repair,
                                                 &command_rescue,
                                                 &command_history,
                                                 &command_undo,
                                                 &command_host,
                                                 &command_replace,
                                                 &command_auto_rebuild,
                                                 &command_pool,
                                                 &command_keygen,
                                                 &command_allow,
                                                 &command_rotate,
                                                 &command_secure,
                                                 &command_seeds,
                                                 NULL};
static const char *const unsupported_commands[] = {NULL};

static const struct program program = {
    .name = "areg-reconfig",
    .help_begin = "usage: areg-reconfig COMMAND [FLAG...] [WORD...]\n\n"
                  "Show and change the hosts, codes and keys of an areg cluster while it is in use.\n\ncommands:\n",
    .help_end =
        "\nFor the flags of a command: areg-reconfig COMMAND --help. The cluster is found by --seeds, --config or\n"
        "AREG_SEEDS, in this order; the file's security settings always apply.\n\n"
        "exit codes: 0 ok, 1 error, 2 usage or settings, 3 not found, 4 unavailable, 5 conflict (the configuration\n"
        "            changed after the plan was made), 6 outcome unknown, 7 denied, 8 version mismatch,\n"
        "            9 refused as unsafe;\n"
        "            status, scrub, repair, rescue: 10 degraded, 11 at risk, 12 unavailable or full\n\n"
        "examples:\n"
        "  export AREG_SEEDS=tcp://127.0.0.1:7601,tcp://127.0.0.1:7602\n"
        "  areg-reconfig status\n"
        "  areg-reconfig plan host add s6@tcp://127.0.0.1:7606\n"
        "  areg-reconfig pool set default --code ec:3+2 -m \"a third of the space\"\n"
        "  areg-reconfig ok-to-stop s3 && systemctl restart aregd\n",
    .timeout_help = "give up after TIME without progress: 5s, or milliseconds",
    .timeout_default = "5000",
    .verbose_help = "print more details",
    .has_cluster_flags = true,
    .commands = commands,
    .unsupported_commands = unsupported_commands,
};

int main(int argc, char **argv)
{
    struct call call = {.program = &program};
    struct inquiry inquiry = {0};
    struct admin admin = {.inquiry = &inquiry, .console = &terminal_console, .call = &call};
    const struct flag flags[] = {
        {"pool", 0, FLAG_TEXT, &admin.pool_name, "POOL", "only this pool (default: all)", 0, 0},
        {"plans", 0, FLAG_TEXT, &admin.plans, "DIR", "where plans and history are kept (default: ~/.cache/areg)", 0, 0},
        {0}};
    call.program_flags = flags;
    call.own = &admin;
    const int code = program_main(&call, argc, argv);
    inquiry_fini(&inquiry);
    areg_close(admin.client);
    return code;
}
