/* The replay of logs that are made by hand in memory: unreadable blocks, and commits of another time or store. */
#include "server/store/wal_replay.h"

#include "server/store/record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { BLOCK_COUNT = 8, FILE_BYTES = BLOCK_COUNT * WAL_BLOCK_BYTES, SALT = 77, FIRST_BLOCK = 2 };

/* It is added to all generations and numbers, which may exceed 32 bits. */
#define BASE (UINT64_C(1) << 32)

/** Each commit changes one register, whose key is a letter. */
struct log {
    uint8_t files[2][FILE_BYTES];
    unsigned unreadable[2]; /* one bit for each block */
    char replayed[16];      /* the letters, and '|' between the generations */
    bool has_next;
    unsigned call_count;
    unsigned failing_call; /* of the callbacks, counted from 1 */
    struct wal_replay replay;
};

static enum areg_error read_file(void *files, unsigned index, uint64_t offset, uint8_t *to, size_t bytes)
{
    struct log *const log = files;
    if (++log->call_count == log->failing_call)
        return AREG_ENOMEM;
    assert_true(offset + bytes <= FILE_BYTES);
    memcpy(to, log->files[index] + offset, bytes);
    return log->unreadable[index] >> offset / WAL_BLOCK_BYTES & 1 ? AREG_EIO : AREG_OK;
}

static enum areg_error note_change(const struct change *change, void *arg)
{
    struct log *const log = arg;
    log->replayed[strlen(log->replayed)] = (char)change->key.at[0];
    return ++log->call_count == log->failing_call ? AREG_ENOMEM : AREG_OK;
}

static enum areg_error note_rotation(void *arg)
{
    return note_change(&(struct change){.key = slice_borrow("|", 1)}, arg);
}

/** Without a letter, the commit opens its generation. */
static void commit_at(struct log *log, size_t block, struct wal_head head, char letter)
{
    uint8_t *const at = log->files[head.generation % 2] + block * WAL_BLOCK_BYTES;
    const struct change change = {
        .table = TABLE_REGISTERS, .key = slice_borrow(&letter, 1), .value = slice_borrow("a record", 8)};
    head.salt = head.salt ? head.salt : SALT;
    head.generation += BASE;
    head.number += BASE;
    head.file_bytes = head.file_bytes ? head.file_bytes : FILE_BYTES;
    head.body_bytes = letter ? (uint32_t)wal_change_bytes(&change) : 0;
    if (letter)
        wal_change_encode(&change, at + WAL_HEAD_BYTES);
    wal_commit_seal(head, at);
}

static void generation_write(struct log *log, uint64_t generation, uint64_t number, const char *letters)
{
    commit_at(log, 0, (struct wal_head){.generation = generation, .number = number}, 0);
    for (size_t i = 0; letters[i]; i++)
        commit_at(log, FIRST_BLOCK + i, (struct wal_head){.generation = generation, .number = ++number}, letters[i]);
}

/** From generation 3 on. */
static enum areg_error run(struct log *log)
{
    log->call_count = 0;
    memset(log->replayed, 0, sizeof log->replayed);
    log->replay = (struct wal_replay){.salt = SALT,
                                      .generation = BASE + 3,
                                      .has_next = log->has_next,
                                      .file_bytes = {FILE_BYTES, FILE_BYTES},
                                      .read = read_file,
                                      .files = log,
                                      .apply = note_change,
                                      .rotate = note_rotation,
                                      .arg = log};
    return wal_replay_run(&log->replay);
}

/** NULL: the log is refused. */
static void expect(struct log *log, const char *letters)
{
    assert_int_equal(run(log), letters ? AREG_OK : AREG_ECORRUPT);
    if (letters)
        assert_string_equal(log->replayed, letters);
}

static int set_up(void **state)
{
    static struct log log;
    memset(&log, 0, sizeof log);
    generation_write(&log, 1, 1, "uvwxyz");
    generation_write(&log, 2, 8, "rst");
    generation_write(&log, 3, 12, "abc");
    *state = &log;
    return 0;
}

static void the_replay_ends_before_what_another_generation_or_store_has_left(void **state)
{
    struct log *const log = *state;
    expect(log, "abc");
    assert_int_equal(log->replay.end.number, BASE + 16);
    assert_int_equal(log->replay.end.offset, (FIRST_BLOCK + 3) * WAL_BLOCK_BYTES);
    commit_at(log, FIRST_BLOCK + 3, (struct wal_head){.salt = SALT + 1, .generation = 3, .number = 16}, 'd');
    expect(log, "abc");
    commit_at(log, FIRST_BLOCK + 3, (struct wal_head){.generation = 1, .number = 16}, 'd');
    expect(log, "abc");
    commit_at(log, FIRST_BLOCK + 3, (struct wal_head){.generation = 3, .number = 15}, 'd');
    expect(log, "abc");
    commit_at(log, FIRST_BLOCK + 3, (struct wal_head){.generation = 3, .number = 17}, 'd');
    expect(log, NULL);
}

static void one_unreadable_block_is_a_torn_write_unless_a_commit_follows(void **state)
{
    struct log *const log = *state;
    static const char *const results[BLOCK_COUNT] = {"abc", "abc", NULL, NULL, "ab", "abc", "abc", "abc"};
    for (unsigned block = 0; block < BLOCK_COUNT; block++) {
        log->unreadable[1] = 1U << block;
        expect(log, results[block]);
    }
}

static void two_unreadable_blocks_could_hide_a_commit_in_either_file(void **state)
{
    struct log *const log = *state;
    log->unreadable[1] = 3 << (FIRST_BLOCK + 2);
    expect(log, NULL);
    log->unreadable[1] = 0;
    log->unreadable[0] = 3;
    expect(log, NULL);
}

static void before_a_later_generation_no_commit_may_be_missing(void **state)
{
    struct log *const log = *state;
    generation_write(log, 4, 16, "de");
    expect(log, "abc|de");
    assert_int_equal(log->replay.end.generation, BASE + 4);
    log->unreadable[1] = 1 << (FIRST_BLOCK + 2);
    expect(log, NULL);
    log->unreadable[1] = 0;
    memset(log->files[0], 0, WAL_OPENING_BYTES);
    expect(log, NULL);
}

static void a_damaged_value_ends_the_replay_only_in_the_very_last_commit(void **state)
{
    struct log *const log = *state;
    uint8_t *const value =
        memmem(log->files[1] + (size_t)(FIRST_BLOCK + 2) * WAL_BLOCK_BYTES, WAL_BLOCK_BYTES, "cord", 4);
    *value ^= 1;
    expect(log, "ab");
    generation_write(log, 4, 16, "");
    expect(log, "abc|");
}

static void an_error_of_any_callback_ends_the_replay_at_once(void **state)
{
    struct log *const log = *state;
    for (unsigned generation_count = 1; generation_count <= 2; generation_count++) {
        log->failing_call = 0;
        expect(log, generation_count == 1 ? "abc" : "abc|de");
        for (log->failing_call = log->call_count; log->failing_call > 0; log->failing_call--) {
            assert_int_equal(run(log), AREG_ENOMEM);
            assert_int_equal(log->call_count, log->failing_call);
        }
        generation_write(log, 4, 16, "de");
    }
}

static void a_generation_that_is_known_to_exist_must_be_there(void **state)
{
    struct log *const log = *state;
    log->has_next = true;
    expect(log, NULL);
    assert_string_equal(log->replay.problem, "wal.0 does not begin with the commit that data.mdb needs");
    generation_write(log, 4, 16, "");
    expect(log, "abc|");
}

static void a_commit_may_end_with_its_file_but_not_behind_it(void **state)
{
    struct log *const log = *state;
    generation_write(log, 3, 12, "abcdef");
    expect(log, "abcdef");
    uint8_t *const last = log->files[1] + FILE_BYTES - WAL_BLOCK_BYTES;
    struct bytes_writer body_bytes = bytes_writer_on(last + RECORD_SEAL_BYTES + 4 * sizeof(uint64_t), 4);
    bytes_put_u32(&body_bytes, WAL_BLOCK_BYTES);
    record_seal(last, WAL_HEAD_BYTES - RECORD_SEAL_BYTES);
    expect(log, "abcde");
    commit_at(log, BLOCK_COUNT - 1, (struct wal_head){.generation = 3, .number = 18, .file_bytes = FILE_BYTES + 1},
              'f');
    expect(log, NULL);
    assert_string_equal(log->replay.problem, "wal.1 is cut off");
}

static void an_intact_commit_with_one_copy_of_a_record_of_the_host_is_refused(void **state)
{
    struct log *const log = *state;
    struct wal_head head;
    uint8_t *const last = log->files[1] + (size_t)(FIRST_BLOCK + 2) * WAL_BLOCK_BYTES;
    assert_true(wal_head_decode(last, &head));
    last[WAL_HEAD_BYTES] = TABLE_HOST;
    wal_commit_seal(head, last);
    expect(log, NULL);
    assert_string_equal(log->replay.problem, "wal.1 has a malformed commit");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_replay_ends_before_what_another_generation_or_store_has_left, set_up),
        cmocka_unit_test_setup(one_unreadable_block_is_a_torn_write_unless_a_commit_follows, set_up),
        cmocka_unit_test_setup(two_unreadable_blocks_could_hide_a_commit_in_either_file, set_up),
        cmocka_unit_test_setup(before_a_later_generation_no_commit_may_be_missing, set_up),
        cmocka_unit_test_setup(a_damaged_value_ends_the_replay_only_in_the_very_last_commit, set_up),
        cmocka_unit_test_setup(an_error_of_any_callback_ends_the_replay_at_once, set_up),
        cmocka_unit_test_setup(a_generation_that_is_known_to_exist_must_be_there, set_up),
        cmocka_unit_test_setup(a_commit_may_end_with_its_file_but_not_behind_it, set_up),
        cmocka_unit_test_setup(an_intact_commit_with_one_copy_of_a_record_of_the_host_is_refused, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
