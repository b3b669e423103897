/*
 * Allow-lists. What is accepted is sorted, has no other encoding, and merges with a part of itself to the same list.
 */
#include "core/cluster/allow.h"

#include "core/base/check.h"
#include "tests/fuzz/fuzz.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    struct allow_list *list;
    struct allow_list *hosts;
    struct allow_list *merged;
    const enum areg_error error = allow_decode(&list, slice_borrow(at, bytes));
    CHECK(error == AREG_OK || error == AREG_EINVAL);
    if (error)
        return 0;
    for (unsigned i = 0; i < list->record_count; i++) {
        const struct allow_record *record = &list->records[i];
        CHECK(i == 0 || memcmp(&record[-1].key, &record->key, sizeof record->key) < 0);
        CHECK(allow_find(list, &record->key) == record);
        CHECK(record->version < allow_next_version(list));
    }
    CHECK(allow_select_hosts(&hosts, list) == AREG_OK);
    CHECK(allow_covers(list, hosts));
    CHECK(allow_merge(&merged, hosts, list) == AREG_OK);
    CHECK(slice_equal(merged->encoded, slice_borrow(at, bytes)));
    allow_unref(merged);
    allow_unref(hosts);
    allow_unref(list);
    return 0;
}
