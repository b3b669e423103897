/*
 * Checks one register for linearizability by its values, without trusting the order of versions.
 *
 * If all writes have different values, each read identifies its write, and no search is needed [Gibbons and Korach,
 * "Testing Shared Memories", SIAM J. Comput. 26(4), 1997, section 3]. A write and its reads form a *cluster*, which is
 * contiguous in any valid order. So cluster A must come before cluster B if the first end in A is smaller than the last
 * start in B. Two clusters that must each come before the other are a violation. Every longer cycle implies such a pair
 * (otherwise the first ends would decrease all the way round a shortest cycle). Hence a register is linearizable if and
 * only if
 *
 *   - every value read has a write that did not fail, and no read precedes its write;
 *   - no operation on a written value precedes a read of the initial state;
 *   - no two clusters A, B have first_end(A) < last_start(B) and first_end(B) < last_start(A).
 *
 * The third condition is checked by sorting zones, in O(n log n). A cluster's *zone* lies between its first end and its
 * last start. The zone is *forward* if the first end is smaller: the register held the value throughout. Otherwise it
 * is *backward*: all its operations share an instant. Forward zones must not overlap, and a backward zone must not lie
 * inside a forward zone. Zones may touch, and two backward zones never conflict.
 *
 * A write of unknown outcome counts from its start if its value was read, and is ignored otherwise.
 *
 * The checker leaves out and counts the following operations, and checks the rest. This never causes a false violation.
 *
 *   - The writes and reads of a value that was read and has two or more writes that did not fail, unless an order
 *     exists in which all of them are contiguous. A read that precedes all these writes is still a violation, except
 *     in a partial history.
 *   - A read that found no value, if its delete cannot be identified. The read's version identifies the delete, and
 *     0.0 is the initial state; this is the only use of versions here. Without a matching version, the read saw the
 *     initial state if it ended before any delete began, and is left out otherwise. So for deletes without versions,
 *     the checker verifies only their place in time, not that the value is gone.
 */
#ifndef SIM_HISTORY_VALUE_ORDER_H
#define SIM_HISTORY_VALUE_ORDER_H

#include "sim/history/register_history.h"

/** Takes O(n log n) time. May return AREG_ENOMEM. */
enum areg_error value_order_check(const struct register_history *history, struct register_finding *finding) MUST_USE;

#endif
