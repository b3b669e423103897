#include "reconfig/cli/signals.h"

#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

static void list_signals(sigset_t *set)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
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
    return signal_fd >= 0 && read(signal_fd, &signal, sizeof signal) == (ssize_t)sizeof signal;
}

void signals_close(int signal_fd)
{
    sigset_t set;
    list_signals(&set);
    sigprocmask(SIG_UNBLOCK, &set, NULL);
    if (signal_fd >= 0)
        close(signal_fd);
}
