/*
 * What an operation in a decided configuration can tell from the value that it has found (`carried`). An empty
 * register has zero tags and an empty lineage.
 */
#ifndef CLIENT_ENGINE_FOUND_H
#define CLIENT_ENGINE_FOUND_H

#include "client/engine/engine.h"

struct tag found_tag(const struct operation *operation);
struct slice found_lineage(const struct operation *operation);
struct tag found_version(const struct operation *operation);
struct tag found_visible_tag(const struct operation *operation);
struct tag found_horizon(const struct operation *operation);
/** The floor of the configuration that the operation has reached. */
struct tag found_floor(const struct operation *operation);
bool found_has_value(const struct operation *operation);
/** Its timer is 0 unless the value is an intent. */
struct intent_mark found_intent(const struct operation *operation);
/** Whether the register is empty, or could be: a change may drop its tombstone (protocol.md, "Compaction"). */
bool found_may_be_empty(const struct operation *operation);
/**
 * Whether the entry of a timer is above all that was found, and so belongs to an abandoned write. It could still take
 * effect, until a larger tag is complete (docs/internals/expiry.md, "Timers").
 */
bool found_is_below_timer(const struct operation *operation);
/** Whether a rescue has to give the value a new version. */
bool found_needs_new_version(const struct operation *operation);
/** Whether a conditional write may replace the value. */
bool found_matches_base(const struct operation *operation);
/** The version under which this write has led to the value; zero: it has not, as far as the lineage shows. */
struct tag found_applied_version(const struct operation *operation);
/** Whether the lineage may have dropped a version of this write. */
bool found_may_lack_write(const struct operation *operation);
/** Fill in the tags and attributes of the outcome. */
void found_report(struct operation *operation);

#endif
