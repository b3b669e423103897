/*
 * XXH3-64 for any processor, and the reference for the vectorised version.
 */
#include "codec/xxh3.h"

#include "codec/xxh3_body.h"

uint64_t xxh3_plain(const struct slice *pieces, unsigned piece_count)
{
    return xxh3_body(pieces, piece_count);
}
