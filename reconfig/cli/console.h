/* The console of areg-reconfig: the terminal, signals and the local cache, for the procedures of reconfig/run/. */
#ifndef RECONFIG_CLI_CONSOLE_H
#define RECONFIG_CLI_CONSOLE_H

#include "reconfig/run/console.h"

/** For an admin with a `call`. Results go to stdout, messages and progress to stderr. */
extern const struct console terminal_console;

#endif
