/* The commands of areg-lab, and their shared helpers for error messages, signals and paths. */
#ifndef LAB_PROGRAM_H
#define LAB_PROGRAM_H

#include "client/cli/program.h"
#include "core/os/program_path.h"

extern const struct command command_bench;
extern const struct command command_check;
extern const struct command command_compare;
extern const struct command command_down;
extern const struct command command_exp;
extern const struct command command_host;
extern const struct command command_plot;
extern const struct command command_report;
extern const struct command command_shell;
extern const struct command command_sim;
extern const struct command command_summary;
extern const struct command command_up;

/**
 * Print "areg-lab: ..." to stderr, and return the error's exit code. Codes above EXIT_CODE_UNAVAILABLE become
 * EXIT_CODE_ERROR.
 */
int program_fail(enum areg_error error, const char *format, ...) __attribute__((format(printf, 2, 3)));
/** The same for wrong usage, with EXIT_CODE_USAGE. */
int program_fail_usage(const char *format, ...) __attribute__((format(printf, 1, 2)));
/** Find `word` among `names`, which end with a NULL. If it is not there, print "UNKNOWN "word"...ADVICE", and return
 * -1. */
int program_choose(const char *word, const char *const *names, const char *unknown, const char *advice);

/**
 * Block the termination signals and return a signalfd for them; -1 after a message. Signals that were ignored at
 * startup stay ignored.
 */
int program_open_signals(void);
/** Discard pending signals and unblock them, so that the next one ends the program at once. */
void program_release_signals(int signal_fd);

/** The directory of the local cluster: the flag, AREG_LAB_DIR, or ./areg-cluster. */
const char *program_lab_dir(const char *flag);
/** A folder that comes with areg: share/areg/INSTALLED of an installation, or SOURCE of the tree with the build. */
bool program_find_folder(const char *installed, const char *source, char path[PATH_MAX]);

#endif
