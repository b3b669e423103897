/*
 * Pages of hints. What is accepted of a page is, put together again, the same bytes.
 */
#include "core/register/watch_page.h"

#include "core/base/check.h"
#include "core/register/key.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    struct bytes_reader reader = bytes_reader_on(at, bytes);
    uint8_t *again = malloc(bytes + 1);
    CHECK(again != NULL);
    struct bytes_writer writer = bytes_writer_on(again, bytes);
    struct watch_hint hint;
    enum areg_error error;
    while ((error = watch_page_get(&reader, &hint)) == AREG_OK) {
        CHECK(hint.kind != WATCH_HINT_KEY || key_is_valid(hint.key));
        CHECK((hint.kind == WATCH_HINT_LINK) == (hint.next.status != LINK_NONE));
        CHECK(watch_page_put(&writer, &hint));
    }
    CHECK(error == AREG_ENOTFOUND || error == AREG_EINVAL);
    CHECK(slice_equal(slice_borrow(again, writer.used_bytes), slice_borrow(at, writer.used_bytes)));
    CHECK(error == AREG_EINVAL || writer.used_bytes == bytes);
    free(again);
    return 0;
}
