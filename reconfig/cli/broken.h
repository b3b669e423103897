/*
 * Names the logs, queues and objects that lack a register. Hosts cannot see that: each register is intact. The check
 * is a form of the export, so libareg runs it.
 */
#ifndef RECONFIG_CLI_BROKEN_H
#define RECONFIG_CLI_BROKEN_H

#include "core/text/json_writer.h"
#include "reconfig/cli/program.h"
#include "reconfig/run/scrubbing.h"

/**
 * Run the check if the scrub asks for it, and print a line for each finding; with `json`, the member "findings"
 * instead. `*broken_count` gets those that are certain. An exit code means that the check is incomplete.
 */
enum exit_code broken_print(const struct scrubbing *scrubbing, struct json_writer *json,
                            uint64_t *broken_count) MUST_USE;

#endif
