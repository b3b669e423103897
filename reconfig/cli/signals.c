#include "reconfig/cli/signals.h"

#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
static const char *_Atomic exit_text;
static _Atomic int exit_status;
static bool was_taken;

static void list_signals(sigset_t *set)
{
    sigemptyset(set);
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++) {
        struct sigaction action;
        if (sigaction(signals[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            sigaddset(set, signals[i]);
    }
}

int signals_open(void)
{
    sigset_t set;
    list_signals(&set);
    if (sigprocmask(SIG_BLOCK, &set, NULL) != 0)
        return -1;
    const int fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    if (fd < 0)
        sigprocmask(SIG_UNBLOCK, &set, NULL);
    return fd;
}

bool signals_take(int signal_fd)
{
    struct signalfd_siginfo signal;
    const bool has_arrived = signal_fd >= 0 && read(signal_fd, &signal, sizeof signal) == (ssize_t)sizeof signal;
    was_taken |= has_arrived;
    return has_arrived;
}

bool signals_were_taken(void)
{
    return was_taken;
}

void signals_close(int signal_fd)
{
    sigset_t set;
    list_signals(&set);
    sigprocmask(SIG_UNBLOCK, &set, NULL);
    if (signal_fd >= 0)
        close(signal_fd);
}

static void exit_at_once(int number)
{
    (void)number;
    const char *text = exit_text;
    (void)!write(STDERR_FILENO, text, strlen(text));
    _exit(exit_status);
}

void signals_exit_with(const char *text)
{
    signals_exit_as(EXIT_CODE_UNKNOWN_OUTCOME, text);
}

void signals_exit_as(enum exit_code code, const char *text)
{
    struct sigaction action = {.sa_handler = text ? exit_at_once : SIG_DFL};
    list_signals(&action.sa_mask);
    exit_status = (int)code;
    if (text)
        exit_text = text;
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++)
        if (sigismember(&action.sa_mask, signals[i]))
            sigaction(signals[i], &action, NULL);
}
