/*
 * The decisions about chains, for every folder of up to six files.
 */
#include "client/cli/backup_chains.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* A file has one of three states, and is full, follows the file before it, or follows a missing one. */
enum { FILE_COUNT_MAX = 6, VARIANT_COUNT = 3 * 3, MISSING_ID = 99 };

struct folder {
    struct chain_file truth[FILE_COUNT_MAX];
    struct chain_file seen[FILE_COUNT_MAX];
    struct chains chains;
};

static void check(size_t position, void *arg)
{
    struct folder *folder = arg;
    assert_int_equal(folder->seen[position].state, CHAIN_FILE_UNCHECKED);
    folder->seen[position] = folder->truth[position];
}

/* Each number stands for another folder. False: it has too many files. */
static bool make_folder(struct folder *folder, unsigned number)
{
    size_t count = 0;
    for (; number > 0 && count < FILE_COUNT_MAX; number /= VARIANT_COUNT, count++) {
        const unsigned variant = --number % VARIANT_COUNT;
        const uint64_t since_ids[] = {0, count + 1, MISSING_ID};
        folder->truth[count] = (struct chain_file){variant < 3, CHAIN_FILE_DAMAGED + variant % 3, count + 2,
                                                   since_ids[variant / 3], false};
        folder->seen[count] = (struct chain_file){.is_full = variant < 3};
    }
    folder->chains = (struct chains){folder->seen, count, check, folder};
    return number == 0;
}

static bool begins_good_chain(const struct chain_file *file)
{
    return file->is_full && file->state == CHAIN_FILE_COMPLETE;
}

static void only_a_complete_export_deletes_and_only_complete_chains_count_as_kept(void **)
{
    struct folder folder;
    for (uint64_t keep_count = 1; keep_count <= 3; keep_count++) {
        for (unsigned number = 1; make_folder(&folder, number); number++) {
            const size_t first = chains_count_obsolete(&folder.chains, keep_count);
            uint64_t later_count = 0;
            for (size_t i = first + 1; i < folder.chains.count; i++)
                later_count += begins_good_chain(&folder.truth[i]);
            if (folder.truth[folder.chains.count - 1].state != CHAIN_FILE_COMPLETE)
                assert_int_equal(first, 0);
            else if (first > 0)
                assert_true(begins_good_chain(&folder.truth[first]) && later_count == keep_count - 1);
            else
                assert_true(later_count < keep_count);
        }
    }
}

static void a_chain_goes_on_exactly_if_it_can_be_restored(void **)
{
    struct folder folder;
    for (unsigned number = 0; make_folder(&folder, number); number++) {
        bool restores = false;
        bool is_good = false;
        unsigned complete_count = 0;
        for (const struct chain_file *file = folder.truth; file < folder.truth + folder.chains.count; file++) {
            restores = (restores || file->is_full) && file->state != CHAIN_FILE_DAMAGED && file->since_id != MISSING_ID;
            is_good = file->is_full ? begins_good_chain(file) : is_good;
            complete_count = (file->is_full ? 0 : complete_count) + (file->state == CHAIN_FILE_COMPLETE);
        }
        const struct chain_plan plan = chains_plan(&folder.chains, 3);
        assert_int_equal(plan.step != CHAIN_BEGIN, restores);
        assert_int_equal(plan.step == CHAIN_CONTINUE, restores && is_good && complete_count < 3);
        assert_int_equal(plan.has_complete_start, restores && is_good);
        assert_int_equal(plan.broken == SIZE_MAX, restores || number == 0);
    }
}

static void partial_exports_never_make_a_chain_too_long_for_an_import(void **)
{
    static struct chain_file files[BACKUP_CHAIN_COUNT_MAX];
    for (size_t i = 0; i < BACKUP_CHAIN_COUNT_MAX; i++)
        files[i] = (struct chain_file){i == 0, i == 0 ? CHAIN_FILE_COMPLETE : CHAIN_FILE_PARTIAL, i + 1, i, false};
    struct chains chains = {.files = files, .count = BACKUP_CHAIN_COUNT_MAX - 1};
    assert_int_equal(chains_plan(&chains, 7).step, CHAIN_CONTINUE);
    chains.count++;
    assert_int_equal(chains_plan(&chains, 7).step, CHAIN_BEGIN);
}

static void a_chain_with_a_file_that_lacks_sizes_is_renewed(void **)
{
    for (size_t lacking = 0; lacking < 4; lacking++) {
        struct chain_file files[4];
        for (size_t i = 0; i < 4; i++)
            files[i] = (struct chain_file){i < 2, CHAIN_FILE_COMPLETE, i + 1, i < 2 ? 0 : i, i == lacking};
        const struct chain_plan plan = chains_plan(&(struct chains){.files = files, .count = 4}, 7);
        assert_int_equal(plan.step, lacking == 0 ? CHAIN_CONTINUE : CHAIN_RENEW);
    }
}

static void no_file_is_checked_while_there_are_too_few_chains_to_delete_one(void **)
{
    struct chain_file files[] = {{.is_full = false}, {.is_full = true}, {.is_full = false}};
    assert_int_equal(chains_count_obsolete(&(struct chains){.files = files, .count = 3}, 2), 0);
    assert_int_equal(chains_count_obsolete(&(struct chains){.files = files, .count = 3}, UINT64_C(1) << 32), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_complete_export_deletes_and_only_complete_chains_count_as_kept),
        cmocka_unit_test(a_chain_goes_on_exactly_if_it_can_be_restored),
        cmocka_unit_test(partial_exports_never_make_a_chain_too_long_for_an_import),
        cmocka_unit_test(a_chain_with_a_file_that_lacks_sizes_is_renewed),
        cmocka_unit_test(no_file_is_checked_while_there_are_too_few_chains_to_delete_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
