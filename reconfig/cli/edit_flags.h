/* The flags of the commands that change hosts and pools. `plan` takes all of them, so that it fits before each. */
#ifndef RECONFIG_CLI_EDIT_FLAGS_H
#define RECONFIG_CLI_EDIT_FLAGS_H

#include "reconfig/cli/program.h"
#include "reconfig/run/edit_flags.h"

enum edit_verb {
    EDIT_APPLY = 1 << 0, /* also undo and host move */
    EDIT_HOST_ADD = 1 << 1,
    EDIT_HOST_REMOVE = 1 << 2,
    EDIT_HOST_SET = 1 << 3,
    EDIT_POOL_CREATE = 1 << 4,
    EDIT_POOL_SET = 1 << 5,
    EDIT_POOL_DELETE = 1 << 6,
    EDIT_LIST = 1 << 7,
    EDIT_POOL_COMPACT = 1 << 8,
    EDIT_HOST = EDIT_APPLY | EDIT_HOST_ADD | EDIT_HOST_REMOVE | EDIT_HOST_SET,
    EDIT_POOL = EDIT_POOL_CREATE | EDIT_POOL_SET | EDIT_POOL_DELETE | EDIT_POOL_COMPACT,
};

/** call_parse() with the flags of these verbs. */
bool edit_flags_parse(struct call *call, unsigned verbs, struct edit_flags *flags, enum exit_code *code);
/** Check that the flags fit the verb, and are valid. */
enum exit_code edit_flags_check(const struct admin *admin, enum edit_verb verb, struct edit_flags *flags) MUST_USE;

#endif
