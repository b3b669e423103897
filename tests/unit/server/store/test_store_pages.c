/* The parser of LMDB's file, on a small file that is made by hand: each of its rules is broken alone. */
#include "server/store/store_lmdb_pages.h"

#include <lmdb.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- LMDB's layout */

enum { PAGE_BYTES = 4096, KEY_BYTES_MAX = 511 };
enum { BRANCH = 1, LEAF = 2, OVERFLOW = 4, META = 8 };
enum { NODE_PLAIN, NODE_OVERFLOW, NODE_TREE };

struct head {
    size_t number;
    uint16_t unused;
    uint16_t kind;
    union {
        struct {
            uint16_t offsets_end;
            uint16_t nodes_start;
        };
        uint32_t run_count;
    };
};

union page {
    struct {
        struct head head;
        union {
            uint16_t offsets[8];
            struct pages_meta meta;
        };
    };
    uint8_t at[PAGE_BYTES];
};

struct __attribute__((packed)) node {
    uint32_t value_bytes;
    uint16_t kind;
    uint16_t key_bytes;
    uint8_t key[];
};

/* ---------------------------------------------------------------- the file */

/*
 * The main tree has ROOT above LEFT (a, b) and RIGHT (m, z). The value of z fills LARGE and the page behind it. Commit
 * 7 has freed FREED and OLD_LIST, in which commit 6 had listed OLD_FREED.
 */
enum { OLDER, NEWER, ROOT, LEFT, RIGHT, LIST, OLD_LIST, OLD_FREED, FREED, LARGE, PAGE_COUNT = LARGE + 2 };
enum { LARGE_BYTES = 2 * sizeof(union page) - sizeof(struct head) };

/* Global, so that the cases stay short. */
static union page image[PAGE_COUNT];
static struct pages_meta *const newer = &image[NEWER].meta;
static struct pages_meta *const older = &image[OLDER].meta;
static size_t gap_count; /* of unused pages behind the meta pages */
static size_t cut_bytes; /* that the file lacks at its end */

static size_t number_of(unsigned page)
{
    return page < ROOT ? page : page + gap_count;
}

static void page_begin(unsigned page, uint16_t kind)
{
    image[page] = (union page){
        .head = {
            .number = number_of(page), .kind = kind, .offsets_end = sizeof(struct head), .nodes_start = PAGE_BYTES}};
}

static struct node *node_at(unsigned page, unsigned index)
{
    return (struct node *)(image[page].at + image[page].offsets[index]);
}

static struct node *node_add(unsigned page, struct slice key, struct slice value)
{
    struct head *const head = &image[page].head;
    const unsigned index = (head->offsets_end - sizeof *head) / 2;
    head->nodes_start -= (sizeof(struct node) + key.bytes + value.bytes + 1) / 2 * 2;
    head->offsets_end += 2;
    image[page].offsets[index] = head->nodes_start;
    struct node *const node = node_at(page, index);
    *node = (struct node){.value_bytes = (uint32_t)value.bytes, .key_bytes = (uint16_t)key.bytes};
    memcpy(mempcpy(node->key, key.at, key.bytes), value.at, value.bytes);
    return node;
}

static struct slice text(const char *string)
{
    return slice_borrow(string, strlen(string));
}

static void child_add(unsigned page, struct slice key, size_t number)
{
    struct node *const node = node_add(page, key, text(""));
    node->value_bytes = (uint32_t)number;
    node->kind = (uint16_t)(number >> 32);
}

static void root_make(const char *separator, size_t right_number)
{
    page_begin(ROOT, BRANCH);
    child_add(ROOT, text(""), number_of(LEFT));
    child_add(ROOT, text(separator), right_number);
}

static void left_make(struct slice first_key, struct slice second_key)
{
    page_begin(LEFT, LEAF);
    node_add(LEFT, first_key, text("1"));
    node_add(LEFT, second_key, text("22"));
}

/** A record of free pages: their count, then their numbers. */
#define FREE_ADD(page, commit, ...)                                                                                    \
    node_add(page, slice_borrow(&(size_t){commit}, sizeof(size_t)),                                                    \
             slice_borrow((size_t[]){__VA_ARGS__}, sizeof((size_t[]){__VA_ARGS__})))

static void list_begin(void)
{
    page_begin(LIST, LEAF);
    FREE_ADD(LIST, 6, 1, number_of(OLD_FREED));
}

static void image_make(void)
{
    memset(image, 0, sizeof image);
    cut_bytes = 0;
    for (unsigned i = OLDER; i <= NEWER; i++) {
        image[i].head = (struct head){.number = i, .kind = META};
        image[i].meta = (struct pages_meta){
            .magic = 0xBEEFC0DE,
            .version = 1,
            .free = {PAGE_BYTES, MDB_INTEGERKEY, .depth = 1, .leaf_count = 1, .record_count = 1 + i,
                     .root = number_of(i == NEWER ? LIST : OLD_LIST)},
            .main = {.depth = 2, 1, 2, .overflow_count = 2, .record_count = 4, .root = number_of(ROOT)},
            .last_page = number_of(PAGE_COUNT - 1),
            .commit = 6 + i};
    }
    root_make("m", number_of(RIGHT));
    left_make(text("a"), text("b"));
    page_begin(RIGHT, LEAF);
    node_add(RIGHT, text("m"), text(""));
    struct node *const large = node_add(RIGHT, text("z"), slice_borrow(&(size_t){number_of(LARGE)}, sizeof(size_t)));
    large->kind = NODE_OVERFLOW;
    large->value_bytes = LARGE_BYTES;
    memset(&image[LARGE], 'v', 2 * sizeof *image);
    image[LARGE].head = (struct head){.number = number_of(LARGE), .kind = OVERFLOW, .run_count = 2};
    page_begin(OLD_LIST, LEAF);
    FREE_ADD(OLD_LIST, 6, 1, number_of(OLD_FREED));
    list_begin();
    FREE_ADD(LIST, 7, 2, number_of(FREED), number_of(OLD_LIST));
}

static int file_make(void)
{
    const int file = memfd_create("data.mdb", MFD_CLOEXEC);
    for (unsigned i = 0; i < PAGE_COUNT; i++)
        assert_int_equal(pwrite(file, &image[i], PAGE_BYTES, (off_t)(number_of(i) * PAGE_BYTES)), PAGE_BYTES);
    assert_int_equal(ftruncate(file, (off_t)(number_of(PAGE_COUNT) * PAGE_BYTES - cut_bytes)), 0);
    return file;
}

static enum areg_error note_record(struct pages *pages, const struct pages_record *record, void *arg)
{
    uint8_t stored[LARGE_BYTES];
    assert_int_equal(pread(pages->file, stored, record->value.bytes, (off_t)record->value_offset), record->value.bytes);
    assert_true(slice_equal(record->value, slice_borrow(stored, record->value.bytes)));
    char *const keys = arg;
    keys[strlen(keys)] = (char)(record->is_tree ? '*' : record->key.at[0]);
    return AREG_OK;
}

/** The first letters of the keys; or else the problem. */
static const char *file_check(int file)
{
    static struct pages pages;
    static char keys[16];
    memset(keys, 0, sizeof keys);
    enum areg_error error = pages_init(&pages, file);
    if (error == AREG_OK)
        error = pages_check_commit(&pages);
    if (error == AREG_OK)
        error = pages_walk(&pages, &pages.newer.main, note_record, keys);
    pages_fini(&pages);
    close(file);
    return error == AREG_OK ? keys : error == AREG_ECORRUPT ? pages.problem : error_name(error);
}

/** Check the image, and make it intact again. */
#define EXPECT(result)                                                                                                 \
    do {                                                                                                               \
        assert_string_equal(file_check(file_make()), result);                                                          \
        image_make();                                                                                                  \
    } while (0)

/* ---------------------------------------------------------------- cases */

static void an_intact_file_passes_also_beyond_4_gib_and_beyond_2_to_the_32_pages(void **)
{
    static const size_t gap_counts[] = {0, (size_t)1 << 20, (size_t)1 << 32};
    for (size_t i = 0; i < sizeof gap_counts / sizeof *gap_counts; i++) {
        gap_count = gap_counts[i];
        image_make();
        EXPECT("abmz");
    }
}

static void each_field_of_each_meta_page_is_checked(void **)
{
    static const uint32_t bad_sizes[] = {PAGE_BYTES / 2, PAGE_BYTES * 3, 64 << 10};
    for (unsigned i = OLDER; i <= NEWER; i++) {
        const char *const problem = i == OLDER ? "meta page 0 is invalid" : "meta page 1 is invalid";
        image[i].head.number = !i;
        EXPECT(problem);
        image[i].head.kind = LEAF;
        EXPECT(problem);
        image[i].meta.magic++;
        EXPECT(problem);
        image[i].meta.free.flags = 0;
        EXPECT(problem);
        for (size_t j = 0; j < sizeof bad_sizes / sizeof *bad_sizes; j++) {
            image[i].meta.free.page_bytes = bad_sizes[j];
            EXPECT(problem);
        }
        image[i].meta.version++;
        EXPECT("the two meta pages do not match");
        image[i].meta.commit += 4;
        EXPECT("the two meta pages do not match");
    }
    older->commit = 7;
    newer->commit = 8;
    EXPECT("the two meta pages do not match");
    newer->free.page_bytes *= 2;
    EXPECT("the two meta pages do not match");
    older->version = newer->version = 2;
    EXPECT(error_name(AREG_EVERSION));
}

static void the_numbers_of_the_commits_must_be_those_in_their_lists_of_free_pages(void **)
{
    older->commit += 2;
    newer->commit += 2;
    EXPECT("a meta page has a wrong commit number");
    node_at(OLD_LIST, 0)->key[0] = 8;
    EXPECT("a meta page has a wrong commit number");
    node_at(OLD_LIST, 0)->key[0] = 7;
    EXPECT("abmz");
    page_begin(OLD_LIST, LEAF);
    FREE_ADD(OLD_LIST, 6, 1, PAGE_COUNT);
    EXPECT("it refers to page 11, which does not exist");
}

static void only_free_pages_may_lie_beyond_the_end_of_the_file(void **)
{
    enum { LAST_MAX = PAGE_COUNT + PAGE_COUNT * (PAGE_BYTES / sizeof(size_t)) };
    newer->last_page++;
    list_begin();
    FREE_ADD(LIST, 7, 1, PAGE_COUNT);
    EXPECT("abmz");
    newer->last_page++;
    EXPECT("the file is cut off before the end of page 11");
    newer->last_page = LAST_MAX;
    EXPECT("the file is cut off before the end of page 11");
    newer->last_page = LAST_MAX + 1;
    EXPECT("the file ends long before its last page, 5644");
    older->last_page = 0;
    EXPECT("the file ends long before its last page, 0");
    cut_bytes = 1;
    EXPECT("the file is cut off before the end of page 10");
    cut_bytes = sizeof image - PAGE_BYTES;
    EXPECT("the file is cut off before the end of page 1");
    cut_bytes = sizeof image;
    EXPECT("the file is empty");
}

static void a_record_of_free_pages_has_a_commit_a_count_and_descending_numbers(void **)
{
    const char *const invalid = "the list of free pages has an invalid record";
    node_at(LIST, 0)->key[0] = 0;
    EXPECT(invalid);
    list_begin();
    FREE_ADD(LIST, 7, 2, FREED);
    EXPECT(invalid);
    list_begin();
    node_add(LIST, slice_borrow(&(size_t){7}, sizeof(size_t)), text(""));
    EXPECT(invalid);
    list_begin();
    FREE_ADD(LIST, 7, 1, FREED, ROOT); /* LMDB may leave room behind the numbers. */
    EXPECT("abmz");
    list_begin();
    FREE_ADD(LIST, 7, 2, OLD_LIST, FREED);
    EXPECT("the free pages are out of order");
    list_begin();
    FREE_ADD(LIST, 7, 2, FREED, FREED);
    EXPECT("the free pages are out of order");
    list_begin();
    node_add(LIST, text("seven"), slice_borrow(&(size_t){0}, sizeof(size_t)));
    EXPECT("the keys of page 5 are out of order");
}

static void commits_are_ordered_as_numbers_and_their_tree_may_have_a_branch_with_one_child(void **)
{
    older->commit = 256;
    newer->commit = 257;
    list_begin();
    FREE_ADD(LIST, 257, 1, OLD_LIST);
    page_begin(FREED, BRANCH);
    child_add(FREED, text(""), LIST);
    newer->free.root = FREED;
    newer->free.depth = 2;
    newer->free.branch_count = 1;
    EXPECT("abmz");
    page_begin(ROOT, BRANCH);
    child_add(ROOT, text(""), LEFT);
    EXPECT("page 2 has an invalid layout");
}

static void each_page_has_one_use(void **)
{
    root_make("m", LEFT);
    EXPECT("page 3 is used twice");
    root_make("m", FREED);
    EXPECT("page 8 is used twice");
    root_make("m", NEWER);
    EXPECT("it refers to page 1, which does not exist");
    root_make("m", PAGE_COUNT);
    EXPECT("it refers to page 11, which does not exist");
    root_make("m", RIGHT + ((size_t)1 << 32));
    EXPECT("it refers to page 4294967300, which does not exist");
    list_begin();
    FREE_ADD(LIST, 7, 1, LARGE);
    EXPECT("page 9 is used twice");
    list_begin();
    FREE_ADD(LIST, 7, 1, LARGE + 1);
    image[LARGE].head.run_count = 3;
    EXPECT("page 10 is used twice");
}

static void a_tree_must_match_its_description(void **)
{
    size_t *const counts[] = {&newer->main.branch_count, &newer->main.leaf_count, &newer->main.overflow_count,
                              &newer->main.record_count};
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        ++*counts[i];
        EXPECT("a table does not match its counts of pages and records");
    }
    newer->main.flags = MDB_DUPSORT;
    EXPECT("a table has invalid flags");
    newer->main.depth = 0;
    EXPECT("a table has an invalid depth");
    newer->main.root = SIZE_MAX;
    EXPECT("a table has an invalid depth");
    newer->main.depth = 33;
    EXPECT("a table has an invalid depth");
    newer->main.depth = 32;
    EXPECT("page 3 has an invalid header");
    newer->main.depth = 1;
    EXPECT("page 2 has an invalid header");
    newer->main = (struct pages_tree){.root = SIZE_MAX};
    EXPECT("");
}

static void each_field_of_the_header_of_a_page_is_checked(void **)
{
    const char *const invalid = "page 3 has an invalid header";
    struct head *const head = &image[LEFT].head;
    head->number++;
    EXPECT(invalid);
    head->offsets_end = sizeof *head;
    EXPECT(invalid);
    head->offsets_end++;
    EXPECT(invalid);
    head->offsets_end = head->nodes_start + 2;
    EXPECT(invalid);
    head->nodes_start = PAGE_BYTES + 2;
    EXPECT(invalid);
    image[LARGE].head.number++;
    EXPECT("page 9 has an invalid header");
    image[LARGE].head.kind = LEAF;
    EXPECT("page 9 has an invalid header");
    image[LARGE].head.run_count--;
    EXPECT("page 9 has an invalid header");
    node_at(RIGHT, 1)->value_bytes = sizeof image - sizeof *head;
    EXPECT("the file is cut off before the end of page 9");
    node_at(RIGHT, 1)->value_bytes = sizeof image - sizeof *head + 1;
    EXPECT("the record in page 9 is larger than the file");
    node_at(RIGHT, 1)->value_bytes = UINT32_MAX;
    EXPECT("the record in page 9 is larger than the file");
}

static void the_nodes_fill_the_end_of_their_page_exactly(void **)
{
    static const uint8_t zeroes[PAGE_BYTES];
    const char *const invalid = "page 3 has an invalid layout";
    struct head *const head = &image[LEFT].head;
    node_add(LEFT, text("c"),
             slice_borrow(zeroes, head->nodes_start - head->offsets_end - 2 - sizeof(struct node) - 1));
    newer->main.record_count++;
    EXPECT("abcmz");
    head->nodes_start -= 2;
    EXPECT(invalid);
    head->nodes_start += 2;
    EXPECT(invalid);
    image[LEFT].offsets[0] = PAGE_BYTES - 2;
    EXPECT(invalid);
    node_at(LEFT, 1)->value_bytes -= 2;
    EXPECT(invalid);
    node_at(LEFT, 0)->value_bytes += 2;
    EXPECT(invalid);
    node_at(LEFT, 0)->value_bytes = UINT32_MAX; /* In 32 bits, the node would end where it should. */
    node_at(LEFT, 0)->key_bytes = 3;
    EXPECT(invalid);
    image[LEFT].offsets[2] = image[LEFT].offsets[1];
    head->offsets_end += 2;
    EXPECT(invalid);
}

static void keys_rise_and_only_the_first_after_a_separator_may_equal_it(void **)
{
    uint8_t key[KEY_BYTES_MAX + 1];
    memset(key, 'b', sizeof key);
    left_make(text("a"), slice_borrow(key, KEY_BYTES_MAX));
    EXPECT("abmz");
    left_make(text("a"), slice_borrow(key, KEY_BYTES_MAX + 1));
    EXPECT("page 3 has an invalid layout");
    left_make(text("b"), text("a"));
    EXPECT("the keys of page 3 are out of order");
    left_make(text("a"), text("a"));
    EXPECT("the keys of page 3 are out of order");
    left_make(text(""), text("a"));
    EXPECT("the keys of page 3 are out of order");
    root_make("b", RIGHT);
    EXPECT("the keys of page 2 are out of order");
    root_make("n", RIGHT);
    EXPECT("the keys of page 4 are out of order");
    root_make("c", RIGHT);
    EXPECT("abmz");
}

static void only_the_main_tree_has_other_trees_as_records(void **)
{
    const struct pages_tree tree = {0};
    node_add(LEFT, text("c"), slice_borrow(&tree, sizeof tree))->kind = NODE_TREE;
    newer->main.record_count++;
    EXPECT("ab*mz");
    node_at(LEFT, 0)->kind = NODE_TREE;
    EXPECT("page 3 has a record of an unknown kind");
    node_at(LEFT, 0)->kind = 4;
    EXPECT("page 3 has a record of an unknown kind");
    list_begin();
    node_add(LIST, slice_borrow(&(size_t){7}, sizeof(size_t)), slice_borrow(&tree, sizeof tree))->kind = NODE_TREE;
    EXPECT("page 5 has a record of an unknown kind");
}

static void a_withdrawn_commit_leaves_the_last_one_in_both_meta_pages(void **)
{
    older->main.root = FREED; /* as after a failure of commit 8 */
    node_at(OLD_LIST, 0)->key[0] = 8;
    const int file = file_make();
    assert_string_equal(file_check(dup(file)), "a meta page has a wrong commit number");
    pages_withdraw_commit(file, PAGE_BYTES, 8);
    assert_string_equal(file_check(dup(file)), "abmz");
    assert_int_equal(ftruncate(file, 0), 0);
    pages_withdraw_commit(file, PAGE_BYTES, 8);
    assert_string_equal(file_check(file), "the file is empty");
}

static void a_file_is_blank_only_before_its_first_commit(void **)
{
    const off_t page_bytes = getpagesize() < 32768 ? getpagesize() : 32768;
    const int file = memfd_create("data.mdb", MFD_CLOEXEC);
    assert_true(pages_are_blank(file));
    assert_int_equal(ftruncate(file, 3 * page_bytes + 1), 0);
    assert_false(pages_are_blank(file));
    assert_int_equal(ftruncate(file, 3 * page_bytes), 0);
    for (unsigned i = OLDER; i <= NEWER; i++) {
        for (unsigned step = 0; step < 3; step++) { /* a commit, an invalid page, a new one */
            image[i].meta.commit = step == 0;
            image[i].head.kind = step == 1 ? LEAF : META;
            assert_int_equal(pwrite(file, &image[i], PAGE_BYTES, i * page_bytes), PAGE_BYTES);
            assert_int_equal(pages_are_blank(file), step == 2);
        }
    }
    close(file);
    assert_false(pages_are_blank(file));
}

static int set_up(void **)
{
    gap_count = 0;
    image_make();
    return 0;
}

#define CASE(claim) cmocka_unit_test_setup(claim, set_up)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(an_intact_file_passes_also_beyond_4_gib_and_beyond_2_to_the_32_pages),
        CASE(each_field_of_each_meta_page_is_checked),
        CASE(the_numbers_of_the_commits_must_be_those_in_their_lists_of_free_pages),
        CASE(only_free_pages_may_lie_beyond_the_end_of_the_file),
        CASE(a_record_of_free_pages_has_a_commit_a_count_and_descending_numbers),
        CASE(commits_are_ordered_as_numbers_and_their_tree_may_have_a_branch_with_one_child),
        CASE(each_page_has_one_use),
        CASE(a_tree_must_match_its_description),
        CASE(each_field_of_the_header_of_a_page_is_checked),
        CASE(the_nodes_fill_the_end_of_their_page_exactly),
        CASE(keys_rise_and_only_the_first_after_a_separator_may_equal_it),
        CASE(only_the_main_tree_has_other_trees_as_records),
        CASE(a_withdrawn_commit_leaves_the_last_one_in_both_meta_pages),
        CASE(a_file_is_blank_only_before_its_first_commit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
