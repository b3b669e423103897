#include "sim/history/register_history.h"

#include "core/base/check.h"

void register_finding_leave_out(struct register_finding *finding, size_t count, uint32_t a, uint32_t b)
{
    if (finding->left_out_count == 0) {
        finding->left_out[0] = a;
        finding->left_out[1] = b;
    }
    finding->left_out_count += (uint32_t)count;
}

bool register_finding_accuse(struct register_finding *finding, enum violation_kind kind, uint32_t a, uint32_t b)
{
    CHECK(finding->violation.kind == VIOLATION_NONE);
    finding->violation.kind = kind;
    violation_add_op(&finding->violation, a);
    violation_add_op(&finding->violation, b);
    return false;
}

void violation_add_op(struct violation *violation, uint32_t op_index)
{
    for (unsigned i = 0; i < violation->op_count; i++)
        if (violation->op_indices[i] == op_index)
            return;
    CHECK(violation->op_count < VIOLATION_OPS_MAX);
    violation->op_indices[violation->op_count++] = op_index;
}

const char *violation_sentence(enum violation_kind kind)
{
    static const char *const sentences[] = {
        [VIOLATION_NONE] = "no violation",
        [VIOLATION_VERSION_TWICE] = "two writes have the same version",
        [VIOLATION_ZERO_WRITTEN] = "a write has the version of a register that was never written",
        [VIOLATION_UNKNOWN_VERSION] = "a read returned a version that nobody wrote",
        [VIOLATION_UNKNOWN_VALUE] = "a read returned a value that nobody wrote",
        [VIOLATION_FAILED_SEEN] = "a read returned the value of a failed write",
        [VIOLATION_OTHER_VALUE] = "two operations have the same version and different values",
        [VIOLATION_FUTURE_READ] = "a read returned a value whose write began after the read ended",
        [VIOLATION_STALE_READ] = "a read returned an older version than an operation that had ended before it began",
        [VIOLATION_STALE_WRITE] = "a write has an older version than an operation that had ended before it began",
        [VIOLATION_FORGOTTEN] = "a read found the register unwritten, although an earlier operation had seen a write",
        [VIOLATION_VALUE_RETURNED] = "each of two values must have come before the other one",
        [VIOLATION_BASE_MISSED] = "a compare-and-set took effect, but not directly after its base",
        [VIOLATION_BASE_UNKNOWN] = "a compare-and-set found a version that nobody wrote",
        [VIOLATION_BASE_REFUSED] = "a compare-and-set was refused, although it found its base",
        [VIOLATION_HALF_FAILED] = "one write of a transaction took effect, and another one failed",
        [VIOLATION_CYCLE] = "the order of transactions has a cycle",
    };
    return sentences[kind];
}
