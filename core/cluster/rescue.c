#include "core/cluster/rescue.h"

#include "core/base/check.h"

#include <string.h>

bool config_is_of_rescue(const struct config *config)
{
    return strcmp(config->reason, RESCUE_REASON) == 0 || strcmp(config->reason, RESCUE_REASON_FORCED) == 0;
}

struct slice rescue_order_encode(const struct rescue_order *order, uint8_t room[RESCUE_ORDER_BYTES_MAX])
{
    uint8_t digest[DIGEST_BYTES];
    struct bytes_writer writer = bytes_writer_on(room, RESCUE_ORDER_BYTES_MAX);
    bytes_put_u64(&writer, order->attempt);
    bytes_put_u32(&writer, order->gone.bits);
    bytes_put_u8(&writer, order->is_forced);
    bytes_put_u8(&writer, (uint8_t)order->on_lost);
    bytes_put_u32(&writer, order->earlier_gone.bits);
    bytes_put_text(&writer, order->earlier.at, order->earlier.bytes);
    digest_of(slice_borrow(room, writer.used_bytes), digest);
    bytes_put_raw(&writer, digest, sizeof digest);
    CHECK(!writer.failed);
    return slice_borrow(room, writer.used_bytes);
}

bool rescue_order_decode(struct slice encoded, struct rescue_order *order)
{
    uint8_t digest[DIGEST_BYTES];
    if (encoded.bytes < DIGEST_BYTES || encoded.bytes > RESCUE_ORDER_BYTES_MAX)
        return false;
    const size_t body_bytes = encoded.bytes - DIGEST_BYTES;
    digest_of(slice_borrow(encoded.at, body_bytes), digest);
    struct bytes_reader reader = bytes_reader_on(encoded.at, body_bytes);
    order->attempt = bytes_get_u64(&reader);
    order->gone.bits = bytes_get_u32(&reader);
    order->is_forced = bytes_get_u8(&reader) != 0;
    order->on_lost = (enum on_lost)bytes_get_u8(&reader);
    order->earlier_gone.bits = bytes_get_u32(&reader);
    order->earlier = bytes_get_text(&reader);
    return bytes_reader_is_done(&reader) && memcmp(digest, encoded.at + body_bytes, DIGEST_BYTES) == 0 &&
           order->on_lost <= ON_LOST_OLDER && (order->is_forced || order->earlier.bytes == 0);
}

/* A deciding quorum shares a member with every write quorum. */
bool rescue_is_safe(struct code code, struct voters survivors)
{
    return code_is_quorum(code, QUORUM_DECIDE, survivors) &&
           voters_count(voters_common(survivors, code_holders(code))) >= code.k;
}

struct voters rescue_named(const struct rescue *rescue, const struct config *config)
{
    struct voters named = {0};
    for (unsigned i = 0; i < rescue->host_count; i++) {
        const int member_index = config_member_index(config, &rescue->hosts[i]);
        if (member_index >= 0)
            voters_add(&named, (unsigned)member_index);
    }
    return named;
}
