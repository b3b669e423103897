/*
 * Export files. A fuzzer cannot guess checksums, so the input is also read as a set-up, as a single record, and as a
 * file whose checksums are mended.
 */
#include "client/backup/logs.h"
#include "client/backup/setup.h"
#include "codec/checksum.h"
#include "core/base/check.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static void check_setup(struct slice bytes)
{
    static struct cluster_setup setup;
    const bool is_accepted = setup_decode(bytes, &setup) == AREG_OK;
    for (unsigned i = 0; is_accepted && i < setup.pool_count; i++)
        CHECK(setup.pools[i].shard_count > 0 && strnlen(setup.pools[i].name, sizeof setup.pools[i].name) > 0);
    setup_fini(&setup);
}

static void check_settings(struct slice bytes)
{
    struct cluster_settings settings;
    if (cluster_settings_decode(bytes, &settings) != AREG_OK)
        return;
    struct slice again = cluster_settings_encode(&settings);
    CHECK(slice_equal(again, bytes));
    slice_unref(&again);
    cluster_settings_fini(&settings);
}

/* An accepted record is written again with the same content. */
static void check_record(struct slice bytes)
{
    struct export_record record;
    struct export_record again;
    if (!export_record_get(bytes, &record) || (record.kind == EXPORT_HEADER && record.header.version != EXPORT_VERSION))
        return;
    const size_t room_bytes = EXPORT_FIELDS_BYTES_MAX + record.value.bytes + EXPORT_TAIL_BYTES_MAX;
    struct bytes_writer writer = bytes_writer_on(malloc(room_bytes), room_bytes);
    CHECK(writer.at != NULL);
    export_record_put(&writer, &record);
    bytes_put_raw(&writer, record.value.at, record.value.bytes);
    export_record_put_tail(&writer, &record);
    CHECK(!writer.failed && export_record_get(slice_borrow(writer.at, writer.used_bytes), &again));
    CHECK(again.kind == record.kind && again.flags == record.flags && tag_equal(again.tag, record.tag));
    CHECK(slice_equal(again.key, record.key) && slice_equal(again.value, record.value));
    CHECK(again.size.bytes == record.size.bytes && again.header.origin.id == record.header.origin.id);
    CHECK(unit_key(&record).bytes <= record.key.bytes);
    free(writer.at);
}

static void check_file(struct slice bytes)
{
    const int fd = memfd_create("export", MFD_CLOEXEC);
    CHECK(fd >= 0 && pwrite(fd, bytes.at, bytes.bytes, 0) == (ssize_t)bytes.bytes);
    struct areg_backup_report report = {0};
    const enum areg_error error = areg_import_check(NULL, &(struct areg_import_options){.fd = fd}, &report);
    CHECK(error == AREG_EVERSION || error == (report.damage_count > 0 ? AREG_ECORRUPT : AREG_OK));
    CHECK(report.value_bytes <= bytes.bytes && report.file_bytes <= bytes.bytes);
    close(fd);
}

static uint64_t get_big_endian(const uint8_t *at, unsigned bytes)
{
    uint64_t number = 0;
    for (unsigned i = 0; i < bytes; i++)
        number = number << 8 | at[i];
    return number;
}

static void mend_checksums(uint8_t *at, size_t bytes)
{
    while (bytes >= EXPORT_HEAD_BYTES) {
        struct export_head head = {.id = get_big_endian(at + 2, 8),
                                   .offset = get_big_endian(at + 11, 8),
                                   .record_bytes = (uint32_t)get_big_endian(at + 20, 4)};
        const size_t left_bytes = bytes - EXPORT_HEAD_BYTES;
        const struct slice record =
            slice_borrow(at + EXPORT_HEAD_BYTES, head.record_bytes < left_bytes ? head.record_bytes : left_bytes);
        head.record_checksum = checksum_crc32(0, record);
        export_head_put(at, &head);
        check_record(record);
        at += EXPORT_HEAD_BYTES + record.bytes;
        bytes -= EXPORT_HEAD_BYTES + record.bytes;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    check_setup(slice_borrow(at, bytes));
    check_settings(slice_borrow(at, bytes));
    check_record(slice_borrow(at, bytes));
    check_file(slice_borrow(at, bytes));
    uint8_t *mended = malloc(bytes + 1);
    CHECK(mended != NULL);
    memcpy(mended, at, bytes);
    mend_checksums(mended, bytes);
    check_file(slice_borrow(mended, bytes));
    free(mended);
    return 0;
}
