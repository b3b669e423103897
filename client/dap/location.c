#include "client/dap/location.h"

#include "core/base/bytes.h"

enum areg_error location_encode(struct voters replicas, struct slice *location)
{
    uint8_t encoded[LOCATION_BYTES];
    struct bytes_writer writer = bytes_writer_on(encoded, sizeof encoded);
    bytes_put_u32(&writer, replicas.bits);
    *location = slice_copy(slice_borrow(encoded, sizeof encoded));
    return location->owner ? AREG_OK : AREG_ENOMEM;
}

bool location_decode(struct slice location, struct code code, struct voters *replicas)
{
    struct bytes_reader reader = bytes_reader_on(location.at, location.bytes);
    *replicas = (struct voters){bytes_get_u32(&reader)};
    const struct voters all = code_holders(code);
    return bytes_reader_is_done(&reader) && voters_minus(*replicas, all).bits == 0 &&
           voters_count(*replicas) >= quorum_majority(voters_count(all));
}
