#include "lab/program.h"

#include "core/text/suggest.h"

#include <errno.h>
#include <linux/limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

int program_fail(enum areg_error error, const char *format, ...)
{
    const enum exit_code code = exit_code_of(error);
    va_list arguments;
    va_start(arguments, format);
    program_talk("areg-lab", NULL, format, arguments);
    va_end(arguments);
    return code <= EXIT_CODE_UNAVAILABLE ? code : EXIT_CODE_ERROR;
}

int program_fail_usage(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    program_talk("areg-lab", NULL, format, arguments);
    va_end(arguments);
    return EXIT_CODE_USAGE;
}

int program_choose(const char *word, const char *const *names, const char *unknown, const char *advice)
{
    const int index = text_find(word, names);
    const char *near = text_suggest(word, names);
    if (index < 0)
        program_fail_usage("%s \"%s\"%s%s%s%s", unknown, word, near ? " (did you mean " : "", near ? near : "",
                           near ? "?)" : "", advice);
    return index;
}

/* ---------------------------------------------------------------- signals */

static const int ending_signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};

int program_open_signals(void)
{
    sigset_t signals;
    sigemptyset(&signals);
    for (unsigned i = 0; i < sizeof ending_signals / sizeof ending_signals[0]; i++) {
        struct sigaction action;
        /* Signals are ignored under nohup, and when a shell starts the program in the background. */
        if (sigaction(ending_signals[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            sigaddset(&signals, ending_signals[i]);
    }
    const int fd = sigprocmask(SIG_BLOCK, &signals, NULL) < 0 ? -1 : signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
    if (fd < 0)
        program_fail(AREG_EIO, "signalfd: %s", strerror(errno));
    return fd;
}

void program_release_signals(int signal_fd)
{
    struct signalfd_siginfo told;
    while (read(signal_fd, &told, sizeof told) == sizeof told)
        continue;
    sigset_t signals;
    sigemptyset(&signals);
    for (unsigned i = 0; i < sizeof ending_signals / sizeof ending_signals[0]; i++)
        sigaddset(&signals, ending_signals[i]);
    sigprocmask(SIG_UNBLOCK, &signals, NULL);
}

/* ---------------------------------------------------------------- paths */

const char *program_lab_dir(const char *flag)
{
    if (flag)
        return flag;
    const char *from_environment = getenv("AREG_LAB_DIR");
    return from_environment && from_environment[0] ? from_environment : "areg-cluster";
}

bool program_find_folder(const char *installed, const char *source, char path[PATH_MAX])
{
    char own_dir[PATH_MAX];
    if (!program_own_dir(own_dir, sizeof own_dir))
        return false;
    if (snprintf(path, PATH_MAX, "%s/../share/areg/%s", own_dir, installed) < PATH_MAX && access(path, R_OK) == 0)
        return true;
    return snprintf(path, PATH_MAX, "%s/../../../%s", own_dir, source) < PATH_MAX && access(path, R_OK) == 0;
}
