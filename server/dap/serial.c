#include "server/dap/serial.h"

#include "core/base/bytes.h"

#define SERIAL_NAME "map.serial"

enum areg_error serial_get(struct store_txn *txn, uint64_t *serial)
{
    struct slice record;
    *serial = 0;
    const enum areg_error error = store_meta_get(txn, SERIAL_NAME, &record);
    if (error != AREG_OK)
        return error == AREG_ENOTFOUND ? AREG_OK : error;
    struct bytes_reader reader = bytes_reader_on(record.at, record.bytes);
    *serial = bytes_get_u64(&reader);
    return bytes_reader_is_done(&reader) ? AREG_OK : AREG_ECORRUPT;
}

enum areg_error serial_raise(struct store_txn *txn, uint64_t serial)
{
    uint64_t stored;
    const enum areg_error error = serial_get(txn, &stored);
    if (error != AREG_OK || serial <= stored)
        return error;
    uint8_t record[sizeof serial];
    struct bytes_writer writer = bytes_writer_on(record, sizeof record);
    bytes_put_u64(&writer, serial);
    return store_meta_put(txn, SERIAL_NAME, slice_borrow(record, sizeof record));
}
