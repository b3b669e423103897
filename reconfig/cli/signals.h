/* Lets a command that waits notice Ctrl-C, SIGTERM and SIGHUP, so that it can say what it leaves behind. */
#ifndef RECONFIG_CLI_SIGNALS_H
#define RECONFIG_CLI_SIGNALS_H

#include "core/base/exit_code.h"

/** Returns a signalfd; -1 on failure, and then a signal ends the program. Signals ignored at startup stay ignored. */
int signals_open(void);
/** Whether a signal has arrived since the last call. */
bool signals_take(int signal_fd);
/** Whether signals_take() has ever returned true. */
bool signals_were_taken(void);
/** Unblock the signals, so that the next one ends the program at once. */
void signals_close(int signal_fd);

/** From now on, a signal that is not blocked prints this borrowed text, and exits with 6. NULL ends that. */
void signals_exit_with(const char *text);
/** The same with another exit code. */
void signals_exit_as(enum exit_code code, const char *text);

#endif
