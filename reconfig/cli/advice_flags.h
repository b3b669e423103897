/* Parses the flags that advise and autopilot share. */
#ifndef RECONFIG_CLI_ADVICE_FLAGS_H
#define RECONFIG_CLI_ADVICE_FLAGS_H

#include "reconfig/cli/program.h"
#include "reconfig/run/tuning/advice_flags.h"

/** call_parse() with these flags and the command's `own`, and check their values. */
bool advice_flags_parse(struct call *call, const struct flag *own, struct advice_flags *flags, enum exit_code *code);

#endif
