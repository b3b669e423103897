/* The flags of the commands that change hosts and pools. `plan` takes all of them, so that it fits before each. */
#ifndef RECONFIG_CLI_EDIT_FLAGS_H
#define RECONFIG_CLI_EDIT_FLAGS_H

#include "reconfig/cli/program.h"
#include "reconfig/run/edit_flags.h"

/** call_parse() with the flags of these verbs. */
bool edit_flags_parse(struct call *call, unsigned verbs, struct edit_flags *flags, enum exit_code *code);
/** Check that the flags fit the verb, and are valid. */
enum exit_code edit_flags_check(const struct admin *admin, enum edit_verb verb, struct edit_flags *flags) MUST_USE;

#endif
