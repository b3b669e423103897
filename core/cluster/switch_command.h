/* The command that makes a pool transactional, for all messages that advise it. */
#ifndef CORE_CLUSTER_SWITCH_COMMAND_H
#define CORE_CLUSTER_SWITCH_COMMAND_H

#include "core/cluster/code.h"
#include "core/limits.h"

enum { SWITCH_COMMAND_BYTES = 48 + POOL_NAME_BYTES_MAX + CODE_TEXT_BYTES };

/** `code` is the pool's current one. For ldr and grid, the command also changes the code. Returns `text`. */
const char *switch_command_print(const char *pool_name, struct code code, char text[SWITCH_COMMAND_BYTES]);

#endif
