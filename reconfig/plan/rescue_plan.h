/* Parses the words of a rescue, and finds what is left of it to do in one configuration. */
#ifndef RECONFIG_PLAN_RESCUE_PLAN_H
#define RECONFIG_PLAN_RESCUE_PLAN_H

#include "reconfig/plan/change.h"
#include "reconfig/plan/plan.h"
#include "reconfig/plan/remedy.h"

/**
 * Read the words OLD=NEW@ADDRESS, OLD=NEW and OLD, which may be none, as replacements and removals. Returns AREG_EINVAL
 * and a sentence in `why`.
 *
 * @code  The text of --code, or NULL.
 */
enum areg_error rescue_parse(const char *const *words, unsigned word_count, const char *code, struct change *change,
                             char why[CHANGE_WHY_BYTES]) MUST_USE;

/**
 * Plan the successor of `last`. Parts of the change that an earlier run has made are left out, so a rescue can be
 * repeated. With CHANGE_NOTHING, `plan` renews the configuration on the same hosts.
 */
enum change_verdict rescue_plan(const struct change *change, const struct config_facts *last,
                                const struct cluster *cluster, struct plan *plan, char why[CHANGE_WHY_BYTES]) MUST_USE;

#endif
