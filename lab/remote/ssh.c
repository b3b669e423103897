#include "lab/remote/ssh.h"

#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "lab/cluster/local_hosts.h"
#include "lab/program.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { END_WAIT_MS = 1000 };

const char *ssh_path(const char *path)
{
    const char *inside = strcmp(path, "~") == 0 ? "" : strncmp(path, "~/", 2) == 0 ? path + 2 : path;
    return inside[0] ? inside : ".";
}

/* Single quotes are the same in all shells. For free(); NULL: out of memory. */
static char *print_command(const struct ssh *ssh)
{
    const char *programs = ssh->machine->programs[0] ? ssh_path(ssh->machine->programs) : "";
    char *command = NULL;
    size_t command_bytes;
    FILE *to = open_memstream(&command, &command_bytes);
    if (!to)
        return NULL;
    fputs(programs[0] && programs[0] != '/' ? "'./" : "'", to);
    for (const char *at = programs; *at; at++)
        fprintf(to, *at == '\'' || *at == '\\' || *at == '!' ? "'\\%c'" : "%c", *at);
    fprintf(to, "%sareg-lab' exp agent %u", programs[0] ? "/" : "", ssh->timeout_ms);
    fclose(to);
    return command;
}

static enum areg_error spawn(struct ssh *ssh, const char *program, const char *command)
{
    /* The first value of an option counts, so these hold whatever the user's settings are. */
    static const char *const fixed[] = {"BatchMode=yes", "RequestTTY=no", "RemoteCommand=none", NULL};
    const struct machine *machine = ssh->machine;
    const char *argv[2 * TESTBED_OPTION_MAX + 16] = {program};
    unsigned count = 1;
    const char *const *const lists[] = {fixed, machine->ssh_options};
    for (unsigned i = 0; i < 2; i++)
        for (const char *const *option = lists[i]; *option; option++) {
            argv[count++] = "-o";
            argv[count++] = *option;
        }
    if (machine->ssh_config[0]) {
        argv[count++] = "-F";
        argv[count++] = machine->ssh_config;
    }
    argv[count++] = "--";
    argv[count++] = machine->ssh;
    argv[count] = command;
    return process_spawn_talking(argv, ssh->log, &ssh->process, &ssh->fd);
}

enum areg_error ssh_open(struct ssh *ssh, char why[WHY_TEXT_BYTES])
{
    char program[PATH_MAX];
    if (!program_find("ssh", program))
        return why_fail(why, AREG_EINVAL, "a testbed needs ssh, which is not in PATH: install openssh-client");
    char *command = print_command(ssh);
    const enum areg_error error = command ? spawn(ssh, program, command) : AREG_ENOMEM;
    free(command);
    if (error)
        return why_fail_io(why, "cannot start", program);
    struct channel_options options = site_channel_options();
    options.in_fd = options.out_fd = ssh->fd;
    options.lost_fd = ssh->lost_fd;
    options.timeout_ms = ssh->timeout_ms;
    ssh->channel = channel_create(&options);
    if (ssh->channel)
        return AREG_OK;
    close(ssh->fd);
    return why_fail(why, AREG_EIO, "out of memory or descriptors");
}

enum areg_error ssh_explain(const struct ssh *ssh, char why[WHY_TEXT_BYTES])
{
    const enum channel_state state = ssh->channel ? channel_state(ssh->channel) : CHANNEL_OPEN;
    const char *name = ssh->machine->ssh;
    char line[240];
    if (state == CHANNEL_OPEN)
        return AREG_OK;
    if (state == CHANNEL_OTHER_BUILD)
        return why_fail(why, AREG_EVERSION,
                        "machine %.80s has areg-lab %s, but this one is %s: install the same build on all machines",
                        name, channel_other_build(ssh->channel), site_channel_options().build);
    if (state == CHANNEL_SILENT)
        return why_fail(why, AREG_EUNAVAIL, "machine %.80s is lost: it has stopped answering", name);
    process_await_end(ssh->process, END_WAIT_MS); /* for its last message */
    local_last_log_line(ssh->log, line, sizeof line);
    if (state != CHANNEL_UNANSWERED)
        return why_fail(why, AREG_EUNAVAIL, "machine %.80s is lost: %s", name,
                        state == CHANNEL_GARBLED ? "its messages are garbled"
                        : line[0]                ? line
                                                 : "its areg-lab has ended");
    /* The remote shell names the program that it cannot run, and so does an areg-lab without agents. */
    return why_fail(why, AREG_EUNAVAIL, "cannot start areg-lab on machine %.80s: %s; %s", name,
                    line[0] ? line : "no answer",
                    strstr(line, "areg-lab") ? "it needs this build of areg in \"programs\" or in PATH"
                                             : "check that ssh reaches it without a prompt");
}

void ssh_hang_up(struct ssh *ssh)
{
    if (!ssh->channel)
        return;
    /* An agent of another build also ends with its input. */
    const enum channel_state state = channel_state(ssh->channel);
    if (state != CHANNEL_OTHER_BUILD && (state != CHANNEL_OPEN || !channel_is_greeted(ssh->channel)))
        (void)!process_signal(ssh->process, SIGKILL); /* there is no agent to wait for */
    channel_destroy(ssh->channel);
    ssh->channel = NULL;
    close(ssh->fd);
}

void ssh_await_end(struct ssh *ssh, uint64_t deadline_ms)
{
    if (!process_await_end(ssh->process, (uint32_t)(deadline_ms - u64_min(deadline_ms, clock_now_ms()))) &&
        process_signal(ssh->process, SIGKILL) == AREG_OK)
        process_await_end(ssh->process, END_WAIT_MS);
}
