/* The replay of logs that are made by hand in memory: unreadable blocks, and commits of another time or store. */
#include "server/store/wal_replay.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { BLOCK_COUNT = 8, FILE_BYTES = BLOCK_COUNT * WAL_BLOCK_BYTES, SALT = 77, FIRST_BLOCK = 2 };

/** Each commit changes one register, whose key is a letter. */
struct log {
    uint8_t files[2][FILE_BYTES];
    unsigned unreadable[2]; /* one bit for each block */
    char replayed[16];      /* the letters, and '|' between the generations */
    struct wal_replay replay;
};

static enum areg_error read_file(void *files, unsigned index, uint64_t offset, uint8_t *to, size_t bytes)
{
    const struct log *const log = files;
    assert_true(offset + bytes <= FILE_BYTES);
    memcpy(to, log->files[index] + offset, bytes);
    return log->unreadable[index] >> offset / WAL_BLOCK_BYTES & 1 ? AREG_EIO : AREG_OK;
}

static enum areg_error note_change(const struct change *change, void *arg)
{
    char *const replayed = arg;
    replayed[strlen(replayed)] = (char)change->key.at[0];
    return AREG_OK;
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
    head.file_bytes = FILE_BYTES;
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

/** From generation 3 on. NULL: the log is refused. */
static void expect(struct log *log, const char *letters)
{
    memset(log->replayed, 0, sizeof log->replayed);
    log->replay = (struct wal_replay){.salt = SALT,
                                      .generation = 3,
                                      .file_bytes = {FILE_BYTES, FILE_BYTES},
                                      .read = read_file,
                                      .files = log,
                                      .apply = note_change,
                                      .rotate = note_rotation,
                                      .arg = log->replayed};
    assert_int_equal(wal_replay_run(&log->replay), letters ? AREG_OK : AREG_ECORRUPT);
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
    assert_int_equal(log->replay.end.number, 16);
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
    assert_int_equal(log->replay.end.generation, 4);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_replay_ends_before_what_another_generation_or_store_has_left, set_up),
        cmocka_unit_test_setup(one_unreadable_block_is_a_torn_write_unless_a_commit_follows, set_up),
        cmocka_unit_test_setup(two_unreadable_blocks_could_hide_a_commit_in_either_file, set_up),
        cmocka_unit_test_setup(before_a_later_generation_no_commit_may_be_missing, set_up),
        cmocka_unit_test_setup(a_damaged_value_ends_the_replay_only_in_the_very_last_commit, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
