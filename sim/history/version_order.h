/*
 * Checks one register for linearizability by its versions.
 *
 * Versions are totally ordered and unique per write, so no search is needed: operations must take effect in the order
 * of their versions, each write before its reads. The checker verifies that
 *
 *   - no version is written twice, and 0.0 is never written (failed writes do not count);
 *   - a read returns the value that was written under its version, by a write that did not fail;
 *   - if A ended before B began, B's version is at least as new as A's, and newer if B is a write. So no read returns a
 *     value that is written only later;
 *   - a compare-and-set that took effect directly follows its base. A refused one counts as a read of another version.
 *
 * These conditions hold if and only if the history is linearizable in the order of its versions. A write of unknown
 * outcome counts from its start if it was read or built on, and is ignored otherwise. If a completed operation has no
 * version, the whole register is left out. docs/research/histories.md defines the version for each status.
 *
 * The checker is independent of the protocol, and treats its input as untrusted.
 */
#ifndef SIM_HISTORY_VERSION_ORDER_H
#define SIM_HISTORY_VERSION_ORDER_H

#include "sim/history/register_history.h"

/** Takes O(n log n) time. May return AREG_ENOMEM. */
enum areg_error version_order_check(const struct register_history *history, struct register_finding *finding) MUST_USE;

#endif
