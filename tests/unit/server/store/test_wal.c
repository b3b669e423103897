/* The files of the log and the format of its commits: what is written in which order, and what a failed call leaves. */
#include "server/store/wal.h"

#include "bench.h"
#include "calls.h"
#include "server/store/record.h"
#include "tests/unit/helpers.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

enum { MIB = 1 << 20 };
#define WRITES "pwrite *|fsync *|ftruncate *"

/* Global, like the calls. Each change has a letter as its key. */
static struct site {
    char path[64];
    int directory;
    struct wal wal;
    struct wal_replay replay;
    char replayed[16];
} site;
static uint8_t values[2 * MIB];

static struct change change_of(const char *letter, size_t value_bytes)
{
    return (struct change){
        .table = TABLE_REGISTERS, .key = slice_borrow(letter, 1), .value = slice_borrow(values, value_bytes)};
}

static void add(const char *letter, size_t value_bytes)
{
    const struct change change = change_of(letter, value_bytes);
    assert_int_equal(wal_add(&site.wal, &change), AREG_OK);
}

static void commit(const char *letter, size_t value_bytes)
{
    add(letter, value_bytes);
    assert_int_equal(wal_commit(&site.wal), AREG_OK);
}

static enum areg_error note_change(const struct change *change, void *arg)
{
    (void)arg;
    site.replayed[strlen(site.replayed)] = (char)change->key.at[0];
    return AREG_OK;
}

/** Replay from this generation on, into `*wal`. */
static enum areg_error replay(struct wal *wal, uint64_t generation)
{
    memset(site.replayed, 0, sizeof site.replayed);
    site.replay = (struct wal_replay){.salt = site.wal.salt, .generation = generation, .apply = note_change};
    wal_init(wal, true);
    return wal_open(wal, site.directory, &site.replay);
}

/** What a start would find now. */
static void expect_replay(const char *letters)
{
    struct wal other;
    assert_int_equal(replay(&other, 1), AREG_OK);
    assert_string_equal(site.replayed, letters);
    assert_true(other.salt == site.wal.salt && other.generation == site.wal.generation &&
                other.number == site.wal.number && other.end_bytes == site.wal.end_bytes);
    wal_fini(&other);
}

static void expect_size(unsigned index, uint64_t bytes)
{
    assert_int_equal(site.wal.files[index].bytes, bytes);
    assert_int_equal(lseek(site.wal.files[index].descriptor, 0, SEEK_END), bytes);
}

/* ---------------------------------------------------------------- writing */

static void a_commit_is_one_direct_write_and_one_flush_and_an_empty_one_is_none(void **)
{
    calls_record(WRITES);
    commit("a", 10);
    assert_int_equal(wal_commit(&site.wal), AREG_OK);
    assert_string_equal(calls_recorded(), "pwrite wal.1 direct, fsync wal.1");
    add("b", 10);
    calls_record(WRITES);
    assert_int_equal(wal_rotate(&site.wal), AREG_OK);
    assert_string_equal(calls_recorded(), "pwrite wal.1 direct, fsync wal.1, pwrite wal.0 direct, fsync wal.0");
    commit("c", 10);
    expect_replay("abc");
}

static void a_write_goes_on_after_an_interruption_a_short_write_or_a_refusal_of_direct_writes(void **)
{
    static const struct {
        int code;
        const char *calls; /* of this commit and the next */
    } cases[] = {
        {EINTR, "pwrite wal.1 direct, pwrite wal.1 direct, pwrite wal.1 direct"},
        {CALL_IS_CUT_SHORT, "pwrite wal.1 direct, pwrite wal.1, pwrite wal.1 direct"},
        {EINVAL, "pwrite wal.1 direct, pwrite wal.1, pwrite wal.1"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        calls_fail("pwrite *", 0, cases[i].code);
        calls_record("pwrite *");
        commit("a", 100);
        errno = EINVAL; /* It means nothing after a call that has worked. */
        commit("b", 100);
        assert_string_equal(calls_recorded(), cases[i].calls);
        calls_calm();
    }
    calls_fail("pread *", 0, EINTR);
    calls_fail("pread *", 0, CALL_IS_CUT_SHORT);
    expect_replay("ababab");
    calls_calm();
    add("c", 10);
    calls_fail("pwrite *", 0, EINVAL);
    assert_int_equal(wal_commit(&site.wal), AREG_EIO);
}

static void a_failed_commit_is_erased_if_it_was_begun_and_can_be_repeated(void **)
{
    static const struct {
        const char *call;
        int code;
        enum areg_error error;
        const char *calls;
    } cases[] = {
        {"pwrite *", ENOSPC, AREG_EFULL, "pwrite wal.1 direct"},
        {"pwrite *", EIO, AREG_EIO, "pwrite wal.1 direct"},
        {"pwrite *", CALL_DOES_NOTHING, AREG_EIO, "pwrite wal.1 direct"},
        {"fsync *", ENOSPC, AREG_EFULL, "pwrite wal.1 direct, fsync wal.1, pwrite wal.1 direct, fsync wal.1"},
    };
    add("a", 10);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        calls_fail(cases[i].call, 0, cases[i].code);
        calls_record(WRITES);
        errno = i % 2 ? ENOSPC : EINVAL;
        assert_int_equal(wal_rotate(&site.wal), cases[i].error);
        assert_string_equal(calls_recorded(), cases[i].calls);
        calls_calm();
        expect_replay("");
    }
    assert_int_equal(wal_commit(&site.wal), AREG_OK);
    expect_replay("a");
}

static void a_failed_commit_that_cannot_be_erased_is_an_error_of_the_disk(void **)
{
    add("a", 10);
    calls_fail_all("fsync *", ENOSPC);
    assert_int_equal(wal_commit(&site.wal), AREG_EIO);
    calls_calm();
    calls_fail("fsync *", 0, ENOSPC);
    calls_fail("pwrite *", 1, ENOSPC);
    assert_int_equal(wal_commit(&site.wal), AREG_EIO);
}

static void a_rotation_that_fails_leaves_neither_copy_of_its_opening(void **)
{
    calls_fail("fsync wal.0", 0, ENOSPC);
    assert_int_equal(wal_rotate(&site.wal), AREG_EFULL);
    calls_calm();
    commit("a", 10);
    expect_replay("a");
}

static void changes_survive_a_lack_of_memory_and_only_a_large_buffer_is_freed(void **)
{
    const struct change large = change_of("x", MIB);
    add("a", 10);
    calls_fail("aligned_alloc", 0, ENOMEM);
    assert_int_equal(wal_add(&site.wal, &large), AREG_ENOMEM);
    const size_t body_bytes = site.wal.body_bytes;
    add("x", MIB);
    wal_take_back(&site.wal, body_bytes);
    commit("b", 10);
    assert_int_equal(site.wal.commit_room, 0);
    calls_fail("aligned_alloc", 0, ENOMEM);
    assert_int_equal(wal_rotate(&site.wal), AREG_ENOMEM);
    commit("c", MIB - 100);
    calls_record("aligned_alloc");
    commit("d", MIB - 100);
    assert_string_equal(calls_recorded(), "");
    expect_replay("abcd");
}

static void a_body_may_have_its_limit_but_no_byte_more(void **)
{
    const struct change empty = change_of("a", 0);
    const size_t most_bytes = WAL_BODY_BYTES_MAX - wal_change_bytes(&empty);
    const size_t sizes[] = {most_bytes, most_bytes + 1, 4 * GIB};
    calls_fail_all("aligned_alloc", ENOMEM);
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        const struct change change = change_of("a", sizes[i]);
        assert_int_equal(wal_add(&site.wal, &change), i == 0 ? AREG_ENOMEM : AREG_EFULL);
    }
}

/* ---------------------------------------------------------------- sizes */

static void a_file_grows_in_steps_before_a_commit_needs_it_and_the_spare_shrinks(void **)
{
    const uint64_t room_bytes = WAL_FILE_BYTES_MIN - WAL_OPENING_BYTES - WAL_HEAD_BYTES;
    assert_true(wal_has_room(&site.wal, room_bytes) && !wal_has_room(&site.wal, room_bytes + 1));
    assert_int_equal(wal_grow(&site.wal, room_bytes), AREG_OK);
    expect_size(1, MIB);
    calls_record("fsync *");
    assert_int_equal(wal_grow(&site.wal, room_bytes + 1), AREG_OK);
    assert_string_equal(calls_recorded(), "fsync wal.1");
    expect_size(1, 2 * (uint64_t)MIB);
    commit("a", MIB + MIB / 2);
    commit("b", 2 * (size_t)MIB);
    const uint64_t bytes = site.wal.end_bytes;
    expect_size(1, bytes);
    assert_int_equal(wal_extra_bytes(&site.wal), bytes - MIB);
    expect_replay("ab");
    wal_trim_spare(&site.wal, 0);
    assert_int_equal(wal_rotate(&site.wal), AREG_OK);
    wal_trim_spare(&site.wal, bytes + MIB);
    calls_fail("ftruncate *", 0, EIO);
    wal_trim_spare(&site.wal, 0);
    expect_size(1, bytes);
    wal_trim_spare(&site.wal, 2 * MIB + 1);
    expect_size(1, 2 * (uint64_t)MIB);
    wal_trim_spare(&site.wal, 0);
    expect_size(1, MIB);
}

static void a_file_that_cannot_grow_keeps_its_size(void **)
{
    add("a", MIB);
    for (unsigned n = 0; n < 5; n++) { /* four writes and a flush */
        calls_fail("pwrite *|fsync *", n, ENOSPC);
        calls_record("ftruncate *");
        assert_int_equal(wal_commit(&site.wal), AREG_EFULL);
        assert_string_equal(calls_recorded(), n > 0 ? "ftruncate wal.1" : "");
        calls_calm();
        expect_size(1, MIB);
    }
    calls_fail("pwrite *", 1, ENOSPC);
    calls_fail("ftruncate *", 0, EIO);
    assert_int_equal(wal_commit(&site.wal), AREG_EIO);
}

static void a_file_may_be_larger_than_4_gib(void **)
{
    struct wal other;
    struct wal_head head;
    uint8_t block[WAL_HEAD_BYTES];
    struct wal_file *const file = &site.wal.files[1];
    file->bytes = site.wal.end_bytes = 5 * GIB;
    assert_int_equal(ftruncate(file->descriptor, (off_t)(5 * GIB)), 0);
    add("a", 10);
    calls_fail("fsync *", 0, ENOSPC);
    assert_int_equal(wal_commit(&site.wal), AREG_EFULL);
    expect_size(1, 5 * GIB);
    assert_int_equal(wal_rotate(&site.wal), AREG_OK);
    assert_int_equal(pread(file->descriptor, block, sizeof block, (off_t)(5 * GIB)), sizeof block);
    assert_true(wal_head_decode(block, &head) && head.file_bytes == 5 * GIB + MIB);
    assert_int_equal(wal_extra_bytes(&site.wal), 5 * GIB);
    wal_trim_spare(&site.wal, 5 * GIB);
    expect_size(1, 5 * GIB);
    calls_fail("pread *", 0, ENOMEM);
    assert_int_equal(replay(&other, 2), AREG_ENOMEM);
    assert_int_equal(other.files[1].bytes, 5 * GIB);
    wal_fini(&other);
}

static void a_start_tells_a_damaged_file_from_a_failure_of_the_system(void **)
{
    static const struct {
        const char *call;
        int code;
        enum areg_error error;
        const char *problem;
    } cases[] = {
        {"open wal.0", ENOENT, AREG_ECORRUPT, "wal.0 is missing"},
        {"open wal.1", EIO, AREG_ECORRUPT, "wal.1 cannot be read"},
        {"pread wal.0", EIO, AREG_ECORRUPT, "wal.0 cannot be read"},
        {"open wal.1", EACCES, AREG_EIO, ""},
        {"fsync wal.0", EIO, AREG_EIO, ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct wal other;
        calls_fail_all(cases[i].call, cases[i].code);
        assert_int_equal(replay(&other, 1), cases[i].error);
        assert_string_equal(site.replay.problem, cases[i].problem);
        calls_calm();
        wal_fini(&other);
    }
}

static void each_new_log_has_a_salt_of_its_own(void **)
{
    const uint64_t salt = site.wal.salt;
    commit("a", 10);
    wal_fini(&site.wal);
    wal_init(&site.wal, true);
    assert_int_equal(wal_create(&site.wal, site.directory), AREG_OK);
    assert_true(site.wal.salt != salt && site.wal.generation == 1 && site.wal.number == 2);
    expect_replay("");
}

/* ---------------------------------------------------------------- the format */

static void a_head_keeps_all_bits_of_its_fields_and_zeroes_fill_the_commit(void **)
{
    static const uint8_t zeroes[WAL_BLOCK_BYTES - WAL_HEAD_BYTES];
    uint8_t blocks[WAL_OPENING_BYTES];
    const struct wal_head head = {.salt = 5 * GIB, .generation = 6 * GIB, .number = 7 * GIB, .file_bytes = 8 * GIB};
    wal_commit_seal(head, memset(blocks, 0xff, sizeof blocks));
    for (uint8_t *block = blocks; block < blocks + sizeof blocks; block += WAL_BLOCK_BYTES) {
        struct wal_head found;
        assert_true(wal_head_decode(block, &found));
        assert_memory_equal(&found, &head, offsetof(struct wal_head, body_checksum));
        assert_memory_equal(block + WAL_HEAD_BYTES, zeroes, sizeof zeroes);
        const uint32_t body_bytes = WAL_BODY_BYTES_MAX + (block > blocks);
        struct bytes_writer writer = bytes_writer_on(block + RECORD_SEAL_BYTES + 4 * sizeof(uint64_t), 4);
        bytes_put_u32(&writer, body_bytes);
        assert_false(wal_head_decode(block, &found));
        record_seal(block, WAL_HEAD_BYTES - RECORD_SEAL_BYTES);
        assert_int_equal(wal_head_decode(block, &found), body_bytes == WAL_BODY_BYTES_MAX);
    }
}

struct copy {
    uint8_t kind; /* the table; 0x80: a deletion */
    uint16_t key_bytes;
    uint32_t value_bytes;
};

static bool is_well_formed(const struct copy *copies, unsigned count)
{
    uint8_t body[2 * TABLE_KEY_BYTES_MAX];
    struct change change;
    struct bytes_writer writer = bytes_writer_on(body, sizeof body);
    for (const struct copy *copy = copies; copy < copies + count; copy++) {
        bytes_put_u8(&writer, copy->kind);
        bytes_put_u32(&writer, copy->value_bytes);
        bytes_put_text(&writer, values, copy->key_bytes);
        bytes_put_raw(&writer, values, copy->value_bytes);
    }
    struct bytes_reader reader = bytes_reader_on(body, writer.used_bytes);
    const bool is_decoded = wal_change_decode(&reader, &change);
    assert_int_equal(reader.failed, !is_decoded);
    assert_false(is_decoded && (wal_change_decode(&reader, &change) || reader.failed));
    return is_decoded;
}

static void a_change_needs_a_table_and_a_key_and_one_of_the_host_needs_its_second_copy(void **)
{
    const struct copy of_host = {TABLE_HOST, 1, 5};
    assert_true(is_well_formed(&(struct copy){TABLE_COUNT - 1, TABLE_KEY_BYTES_MAX, 0}, 1));
    assert_false(is_well_formed(&(struct copy){TABLE_COUNT, 1, 0}, 1));
    assert_false(is_well_formed(&(struct copy){TABLE_REGISTERS, TABLE_KEY_BYTES_MAX + 1, 0}, 1));
    assert_false(is_well_formed(&(struct copy){TABLE_REGISTERS, 0, 0}, 1));
    assert_true(is_well_formed(&(struct copy){TABLE_HOST | 0x80, 1, 0}, 1));
    assert_false(is_well_formed(&(struct copy){TABLE_REGISTERS | 0x80, 1, 1}, 1));
    assert_true(is_well_formed((struct copy[]){of_host, of_host}, 2));
    assert_false(is_well_formed(&of_host, 1));
    assert_false(is_well_formed((struct copy[]){of_host, {TABLE_REGISTERS, 1, 5}}, 2));
    assert_false(is_well_formed((struct copy[]){of_host, {TABLE_HOST | 0x80, 1, 0}}, 2));
}

static void damage_counts_as_that_of_a_frame_up_to_the_end_of_the_seal(void **)
{
    enum { VALUE_BYTES = 10 };
    uint8_t block[WAL_BLOCK_BYTES];
    uint8_t *const body = block + WAL_HEAD_BYTES;
    const struct change change = change_of("a", VALUE_BYTES);
    struct wal_head head = {.body_bytes = (uint32_t)wal_change_bytes(&change)};
    wal_change_encode(&change, body);
    wal_commit_seal(head, block);
    assert_true(wal_head_decode(block, &head));
    for (size_t i = 0; i < head.body_bytes; i++) {
        const bool is_frame = i < head.body_bytes - VALUE_BYTES + RECORD_SEAL_BYTES;
        body[i] ^= 1;
        assert_int_equal(wal_body_check(&head, body), is_frame ? WAL_BODY_BAD_FRAMES : WAL_BODY_BAD_VALUES);
        body[i] ^= 1;
    }
    assert_int_equal(wal_body_check(&head, body), WAL_BODY_INTACT);
    head.body_bytes++;
    assert_int_equal(wal_body_check(&head, body), WAL_BODY_BAD_FRAMES);
}

/* ---------------------------------------------------------------- main */

static int set_up(void **)
{
    calls_reset();
    directory_make(site.path);
    site.directory = open(site.path, O_RDONLY | O_DIRECTORY);
    wal_init(&site.wal, true);
    return wal_create(&site.wal, site.directory) != AREG_OK;
}

static int tear_down(void **)
{
    calls_calm();
    wal_fini(&site.wal);
    close(site.directory);
    directory_remove(site.path);
    return calls_open_count();
}

#define CASE(claim) cmocka_unit_test_setup_teardown(claim, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_commit_is_one_direct_write_and_one_flush_and_an_empty_one_is_none),
        CASE(a_write_goes_on_after_an_interruption_a_short_write_or_a_refusal_of_direct_writes),
        CASE(a_failed_commit_is_erased_if_it_was_begun_and_can_be_repeated),
        CASE(a_failed_commit_that_cannot_be_erased_is_an_error_of_the_disk),
        CASE(a_rotation_that_fails_leaves_neither_copy_of_its_opening),
        CASE(changes_survive_a_lack_of_memory_and_only_a_large_buffer_is_freed),
        CASE(a_body_may_have_its_limit_but_no_byte_more),
        CASE(a_file_grows_in_steps_before_a_commit_needs_it_and_the_spare_shrinks),
        CASE(a_file_that_cannot_grow_keeps_its_size),
        CASE(a_file_may_be_larger_than_4_gib),
        CASE(a_start_tells_a_damaged_file_from_a_failure_of_the_system),
        CASE(each_new_log_has_a_salt_of_its_own),
        CASE(a_head_keeps_all_bits_of_its_fields_and_zeroes_fill_the_commit),
        CASE(a_change_needs_a_table_and_a_key_and_one_of_the_host_needs_its_second_copy),
        CASE(damage_counts_as_that_of_a_frame_up_to_the_end_of_the_seal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
