#include "codec/checksum.h"

#include "codec/xxh3.h"
#include "core/base/check.h"
#include "core/limits.h"

#include <isa-l/crc.h>
#include <limits.h>

static_assert(PACKET_PAYLOAD_BYTES_MAX <= INT_MAX, "whatever a peer sends must fit the length of crc32_iscsi()");

uint32_t checksum_fragment(struct slice fragment)
{
    CHECK(fragment.bytes <= INT_MAX);
    /* ISA-L leaves CRC32C's initial and final inversion to the caller. It only reads the bytes, but lacks const. */
    unsigned char *const at = (unsigned char *)(uintptr_t)fragment.at;
    return ~crc32_iscsi(at, (int)fragment.bytes, ~UINT32_C(0));
}

uint32_t checksum_crc32(uint32_t before, struct slice bytes)
{
    return bytes.bytes > 0 ? crc32_gzip_refl(before, bytes.at, bytes.bytes) : before;
}

uint64_t checksum_value(struct slice value)
{
    return checksum_value_pieces(&value, 1);
}

uint64_t checksum_value_pieces(const struct slice *pieces, unsigned piece_count)
{
#ifdef AREG_XXH3_AVX2
    if (__builtin_cpu_supports("avx2"))
        return xxh3_avx2(pieces, piece_count);
#endif
    return xxh3_plain(pieces, piece_count);
}
