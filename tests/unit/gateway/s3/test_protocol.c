/* The gateway's checksums, chunks, ranges and stored forms. */
#include "gateway/s3/protocol/chunks.h"
#include "gateway/s3/protocol/conditions.h"
#include "gateway/s3/stored.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct checksum checksum_of(enum algorithm algorithm, const void *data, size_t bytes)
{
    struct hasher hasher = {0};
    assert_true(hasher_begin(&hasher, algorithm));
    hasher_add(&hasher, slice_borrow(data, bytes));
    const struct checksum checksum = hasher_end(&hasher);
    hasher_fini(&hasher);
    return checksum;
}

static void test_crcs_have_their_standard_check_values(void **)
{
    static const char *const values[] = {"", "cbf43926", "e3069283", "ae8b14860a799888"};
    for (enum algorithm i = ALGORITHM_CRC32; i <= ALGORITHM_CRC64NVME; i++) {
        const struct checksum checksum = checksum_of(i, "123456789", 9);
        char text[CHECKSUM_TEXT_BYTES];
        assert_string_equal(hex_print(checksum.bytes, algorithm_row(i)->bytes, text), values[i]);
    }
}

static void test_a_crc_is_the_same_if_it_is_continued_or_combined_at_any_byte(void **)
{
    uint8_t data[600];
    for (size_t i = 0; i < sizeof data; i++)
        data[i] = (uint8_t)(i * i / 7);
    for (enum algorithm i = ALGORITHM_CRC32; i <= ALGORITHM_CRC64NVME; i++) {
        const struct checksum whole = checksum_of(i, data, sizeof data);
        for (size_t cut = 0; cut <= sizeof data; cut++) {
            const struct checksum rest = checksum_of(i, data + cut, sizeof data - cut);
            struct hasher continued = {.algorithm = i};
            hasher_add(&continued, slice_borrow(data, cut));
            struct hasher combined = continued;
            hasher_add(&continued, slice_borrow(data + cut, sizeof data - cut));
            hasher_combine(&combined, &rest, sizeof data - cut);
            const struct checksum ends[] = {hasher_end(&continued), hasher_end(&combined)};
            assert_true(checksum_equal(&ends[0], &whole) && checksum_equal(&ends[1], &whole));
        }
    }
}

static void test_chunks_are_refused_if_they_end_at_any_byte_before_the_last(void **)
{
    static const char body[] = "3\r\n0\r\n\r\n1\r\nx\r\n0\r\nx-amz-checksum-crc32:AAAAAQ==\r\n\r\n";
    struct chunks chunks = {.trailer.algorithm = ALGORITHM_CRC32};
    char decoded[sizeof body] = "";
    for (const char *at = body; *at; at++) {
        struct slice input = slice_borrow(at, 1);
        struct slice data;
        assert_int_not_equal(chunks_end(&chunks), S3_OK);
        assert_int_equal(chunks_take(&chunks, &input, &data), S3_OK);
        memcpy(decoded + strlen(decoded), data.at, data.bytes);
    }
    assert_int_equal(chunks_end(&chunks), S3_OK);
    assert_string_equal(decoded, "0\r\nx");
    assert_int_equal(chunks.trailer.bytes[3], 1);
}

static void test_a_range_begins_inside_the_object(void **)
{
    static const struct {
        const char *text;
        enum s3_error error;
        struct range range;
    } cases[] = {{"bytes=0-0", S3_OK, {0, 1}},
                 {"bytes=9-", S3_OK, {9, 10}},
                 {"bytes=-11", S3_OK, {0, 10}},
                 {"bytes=1-18446744073709551615", S3_OK, {1, 11}},
                 {"bytes=1-99999999999999999999", S3_OK, {1, 11}},
                 {"bytes=-99999999999999999999", S3_OK, {0, 10}},
                 {"bytes=18446744073709551617-", .error = S3_BAD_RANGE},
                 {"bytes=", .error = S3_BAD_ARGUMENT},
                 {"bytes=0-1x", .error = S3_BAD_ARGUMENT},
                 {"bytes=10-", .error = S3_BAD_RANGE},
                 {"bytes=-0", .error = S3_BAD_RANGE},
                 {"bytes=-", .error = S3_BAD_ARGUMENT},
                 {"bytes=2-1", .error = S3_BAD_ARGUMENT},
                 {"bytes=0-1,3-4", .error = S3_NOT_IMPLEMENTED}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct range range;
        assert_int_equal(range_parse(cases[i].text, 10, &range), cases[i].error);
        if (!cases[i].error)
            assert_memory_equal(&range, &cases[i].range, sizeof range);
    }
}

/* Directories of this release hold these bytes, and so do exports. */
static void test_labels_keep_their_stored_bytes(void **)
{
    const struct bucket bucket = {.id = 7, .is_deleting = true, .created_s = 5, .owner = "al"};
    const struct s3_label label = {7, {0xAB}, 2, ALGORITHM_SHA256, true, 0, false};
    uint8_t encoded[AREG_LABEL_BYTES_MAX];
    char text[2 * sizeof encoded + 1];
    assert_string_equal(hex_print(encoded, bucket_encode(&bucket, encoded), text),
                        "b30107000000000000000105000000616c");
    assert_string_equal(hex_print(encoded, label_encode(&label, encoded), text),
                        "a3010700000000000000ab00000000000000000000000000000002000501");
}

static void test_an_object_keeps_the_checksums_of_all_its_parts_or_of_none(void **)
{
    static struct areg_part parts[1000];
    const struct checksum checksum = {ALGORITHM_CRC32, {0, 0, 0, 1}};
    char text[CHECKSUM_TEXT_BYTES];
    for (size_t count = 1; count <= sizeof parts / sizeof *parts; count++) {
        struct metadata metadata = {.text = "expires: 0\n"};
        parts[count - 1].label_bytes = (uint32_t)part_encode(&checksum, &checksum, parts[count - 1].label);
        metadata_add_checksums(&metadata, &(struct checksum){.algorithm = ALGORITHM_CRC32}, parts, count);
        struct areg_object_info info = {.metadata = metadata.text, .metadata_bytes = metadata.bytes};
        info.label_bytes = (uint32_t)label_encode(&(struct s3_label){1, .algorithm = ALGORITHM_CRC32}, info.label);
        if (count == 1)
            assert_string_equal(metadata.text, "expires: 0\nchecksums: AAAAAA== AAAAAQ==");
        assert_string_equal(stored_checksum(&info, 0, text), "AAAAAA==");
        assert_int_equal(text_is(stored_checksum(&info, count, text), "AAAAAQ=="), count <= 906);
        assert_null(stored_checksum(&info, count <= 906 ? count + 1 : 1, text));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_crcs_have_their_standard_check_values),
        cmocka_unit_test(test_a_crc_is_the_same_if_it_is_continued_or_combined_at_any_byte),
        cmocka_unit_test(test_chunks_are_refused_if_they_end_at_any_byte_before_the_last),
        cmocka_unit_test(test_a_range_begins_inside_the_object),
        cmocka_unit_test(test_labels_keep_their_stored_bytes),
        cmocka_unit_test(test_an_object_keeps_the_checksums_of_all_its_parts_or_of_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
