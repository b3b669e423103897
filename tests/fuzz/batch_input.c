/* The stdin of get, put and del with many keys. The items do not depend on how the bytes are divided among reads. */
#include "client/cli/commands/batch_input.h"

#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "tests/fuzz/fuzz.h"

#include <unistd.h>

/* The first byte chooses the format. Returns a hash of the items. */
static uint64_t parse(const uint8_t *at, size_t bytes, size_t step_bytes)
{
    int ends[2];
    CHECK(pipe(ends) == 0);
    struct batch_input input = {
        .descriptor = ends[0], .format = at[0] / 2 % 3, .has_values = at[0] % 2, .has_bases = at[0] / 6 % 2};
    uint64_t hash = 0;
    const char *why;
    for (size_t offset = 1; !input.is_at_end;) {
        const size_t part_bytes = u64_min(step_bytes, bytes - offset);
        CHECK(part_bytes > 0 ? write(ends[1], at + offset, part_bytes) == (ssize_t)part_bytes : close(ends[1]) == 0);
        offset += part_bytes;
        CHECK(batch_input_read(&input, &why) == AREG_OK);
        struct input_item item;
        for (enum areg_error error; (error = batch_input_take(&input, &item, &why)) != AREG_ENOTFOUND;) {
            CHECK(error ? why != NULL : item.key.bytes + item.value.bytes + item.unknown[0].bytes < bytes);
            CHECK(input.format == INPUT_JSON || (item.ttl_ms == 0 && !item.has_base && item.unknown_count == 0));
            hash += input.item_count + item.ttl_ms + item.base.z;
            hash = hash * 31 + (error ? 1 : checksum_fragment(item.key) + 7 * (uint64_t)checksum_fragment(item.value));
        }
    }
    close(ends[0]);
    batch_input_fini(&input);
    return hash;
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    enum { BYTES_MAX = 4096 }; /* fits any pipe */
    CHECK(bytes == 0 || bytes > BYTES_MAX || parse(at, bytes, BYTES_MAX) == parse(at, bytes, 3));
    return 0;
}
