/*
 * Reports of commit numbers. One that is accepted gives all its items, each within the limits.
 */
#include "core/base/check.h"
#include "server/replica/numbers.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    struct report report;
    struct report_item item;
    if (!report_open(&report, slice_borrow(at, bytes)))
        return 0;
    CHECK(name_is_valid(report.head.sender.host.text, HOST_ID_BYTES_MAX));
    for (unsigned count = report.left_count; count > 0; count--) {
        CHECK(report_next(&report, &item));
        CHECK(name_is_valid(item.of.host.text, HOST_ID_BYTES_MAX) && item.number.count <= COMMIT_COUNT_MAX);
    }
    CHECK(!report_next(&report, &item));
    return 0;
}
