/* Prints configurations as text and as JSON. */
#ifndef RECONFIG_CLI_PRINT_PRINT_H
#define RECONFIG_CLI_PRINT_PRINT_H

#include "core/cluster/config.h"
#include "core/cluster/quorum.h"
#include "core/text/json_writer.h"
#include "core/text/printable.h"
#include "reconfig/health/shards.h"

#include <stdio.h>

/** "c3 rs:5,3 on s1 s2 s3 s4 s5", followed by " (decided pool)" if it is decided. */
void print_config(FILE *to, const struct config *config);
/** "s1 s2 s3": the members at these positions, with a separator between them. */
void print_members(FILE *to, const struct config *config, struct voters which, const char *separator);

/** "pool default, shard 3", or "pool default, shards 3..7". */
void print_shard_range(FILE *to, const char *pool, unsigned first, unsigned last);
/** Print free text from a descriptor, with '?' for control characters and invalid UTF-8. */
void print_text(FILE *to, const char *text);

/** `{"index":3,"id":...,"members":[...]...}`, or `null` for NULL. */
void print_config_json(struct json_writer *json, const char *name, const struct config *config);
/** `["s1","s2"]`. */
void print_members_json(struct json_writer *json, const char *name, const struct config *config, struct voters which);

enum { TIME_TEXT_BYTES = 24 };
/** "2026-07-30T12:00:00Z", or "-" for 0. */
const char *print_time(uint64_t time_ns, char text[TIME_TEXT_BYTES]);

#endif
