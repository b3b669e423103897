/*
 * A body in aws-chunked, after one byte for its kind and one for the size of the cuts. The outcome does not depend on
 * the cuts. Signatures have a key of zeroes, and all signed bodies of the corpus have the same data.
 */
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "gateway/s3/protocol/chunks.h"
#include "tests/fuzz/fuzz.h"

static enum s3_error decode(uint8_t kind, struct slice body, size_t cut_bytes, struct hasher *decoded)
{
    struct signature signature = {0};
    struct chunks chunks = {.signature = kind % 2 ? &signature : NULL, .trailer.algorithm = kind / 2 % ALGORITHM_MD5};
    enum s3_error error = S3_OK;
    CHECK(hasher_begin(decoded, ALGORITHM_CRC64NVME));
    for (size_t at = 0; !error && at < body.bytes; at += cut_bytes) {
        struct slice input = slice_borrow(body.at + at, u64_min(cut_bytes, body.bytes - at));
        for (struct slice data; !error && input.bytes > 0; hasher_add(decoded, data))
            error = chunks_take(&chunks, &input, &data);
    }
    error = error ? error : chunks_end(&chunks);
    chunks_fini(&chunks);
    return error;
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    struct hasher whole = {0};
    struct hasher cut = {0};
    struct hasher known = {.algorithm = ALGORITHM_CRC64NVME};
    if (bytes < 2)
        return 0;
    const struct slice body = slice_borrow(at + 2, bytes - 2);
    const enum s3_error error = decode(at[0], body, bytes, &whole);
    CHECK(decode(at[0], body, 1 + at[1], &cut) == error && whole.crc == cut.crc);
    hasher_add(&known, slice_of_text("hello, world"));
    CHECK(error || at[0] % 2 == 0 || whole.crc == known.crc);
    return 0;
}
