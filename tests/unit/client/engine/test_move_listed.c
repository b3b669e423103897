/*
 * Small values that come with a worker's page of keys: when the page has them, and how they are moved.
 */
#include "tests/unit/fixture/world.h"

#include "core/register/key.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const struct tag older = {6, 1};
static const struct tag tag = {7, 1};
static struct slice value;
static unsigned target;
static struct slice page; /* counted; of the last listing */

/* One host of rs:5,3 is replaced. */
static void open_change(bool is_decided, size_t value_bytes)
{
    world_open_pool((struct pool){.delta = 2, .kind = is_decided ? POOL_DECIDED : POOL_PLAIN}, "rs:5,3", "01234");
    target = world_describe(0, "rs:5,3", "01235");
    value = value_of(1, value_bytes);
}

static void close_change(void)
{
    world_close();
    slice_unref(&value);
    slice_unref(&page);
}

static struct client_op op_of(enum client_op_kind kind)
{
    return (struct client_op){.kind = kind,
                              .move = {.source = world.descriptors[0], .target = world.descriptors[target]}};
}

static struct bytes_reader list(uint32_t parts, struct slice after)
{
    struct client_op op = op_of(CLIENT_LIST);
    op.list.key_count_max = KEY_PAGE_COUNT_MAX;
    op.list.after = after;
    op.list.parts = parts;
    op.list.wants_values = true;
    assert_int_equal(world_do(op, ""), AREG_OK);
    slice_unref(&page);
    page = slice_ref(world.done.page);
    return bytes_reader_on(page.at, page.bytes);
}

/* Begin the change, and list its first register. */
static struct listed_key list_first(void)
{
    struct listed_key listed;
    world_install(target, "01234");
    struct bytes_reader reader = list(UINT32_MAX, (struct slice){0});
    assert_int_equal(key_page_get(&reader, &listed), AREG_OK);
    listed.content.owner = page.owner;
    return listed;
}

static void move(const struct listed_key *listed)
{
    struct client_op op = op_of(CLIENT_MOVE);
    op.move.listed = listed;
    assert_int_equal(world_do(op, "k"), AREG_OK);
}

static void a_listed_value_is_moved_without_a_get_data(void **)
{
    static const size_t sizes[] = {0, 1, 100, LISTED_VALUE_BYTES_MAX};
    for (unsigned i = 0; i < 2 * sizeof sizes / sizeof sizes[0]; i++) {
        const bool is_decided = i % 2;
        open_change(is_decided, sizes[i / 2]);
        world_hold(0, "01234", "k", tag, value);
        const struct listed_key listed = list_first();
        assert_true(listed.has_content && slice_equal(listed.content, value));
        move(&listed);
        assert_int_equal(world_count(0, MESSAGE_GET_DATA, -1), 0);
        assert_int_equal(world_count(0, MESSAGE_CLAIM, -1), is_decided ? 5 : 0);
        assert_int_equal(world_sent(0, MESSAGE_PUT_DATA, (int)target).bits, 1 << 5);
        assert_true(tag_equal(world.done.tag, tag));
        assert_true(world_holds(target, "01235", "k", world_newest(target, 5, "k")->tag, value));
        close_change();
    }
}

static void a_listed_value_does_not_replace_a_later_write(void **)
{
    for (unsigned is_decided = 0; is_decided <= 1; is_decided++) {
        open_change(is_decided, 100);
        world_hold(0, "01234", "k", tag, value);
        const struct listed_key listed = list_first();
        assert_int_equal(world_do((struct client_op){.kind = CLIENT_DEL}, "k"), AREG_OK);
        move(&listed);
        world_finalize(target, "012345");
        assert_int_equal(world_do((struct client_op){.kind = CLIENT_GET}, "k"), AREG_ENOTFOUND);
        close_change();
    }
}

static void a_page_has_the_value_only_if_k_members_send_the_newest_tag(void **)
{
    static const struct {
        size_t value_bytes;
        const char *holders; /* the others have an older value */
        const char *damaged;
        const char *corrupt;
        bool has_content;
    } cases[] = {
        {100, "123", "", "", true},
        {100, "0123", "0", "", true},
        {100, "01", "", "", false},
        {100, "3", "", "", false},
        {100, "0123", "01", "", false},
        {100, "0123", "", "3", false},
        {LISTED_VALUE_BYTES_MAX + 1, "0123", "", "", false},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        open_change(false, cases[i].value_bytes);
        struct slice old_value = value_of(2, 100);
        world_hold(0, "01234", "k", older, old_value);
        slice_unref(&old_value);
        world_hold(0, cases[i].holders, "k", tag, value);
        world_damage(0, cases[i].damaged, "k");
        world_corrupt(0, cases[i].corrupt, "k");
        world.hosts[4].is_silent = true;
        const struct listed_key listed = list_first();
        assert_int_equal(listed.has_content, cases[i].has_content);
        assert_true(!listed.has_content || slice_equal(listed.content, value));
        close_change();
    }
}

static void show_gap(unsigned host_index, struct reply *reply)
{
    if (reply->kind == MESSAGE_LIST_KEYS)
        reply->keys.has_gap = host_index == 0;
}

static void no_value_is_listed_beside_a_page_with_a_gap(void **)
{
    open_change(false, 100);
    world_hold(0, "01234", "k", tag, value);
    world.hosts[4].is_silent = true;
    world.on_reply = show_gap;
    assert_false(list_first().has_content);
    close_change();
}

static void a_host_scans_few_keys_for_a_page_and_the_pages_have_all_of_the_parts(void **)
{
    enum { COUNT = KEY_PAGE_SCAN_COUNT_MAX + 100, PARTS = 0x10 };
    unsigned left_count = 0;
    open_change(false, 1);
    for (unsigned i = 0; i < COUNT; i++) {
        char key[8];
        const int key_bytes = snprintf(key, sizeof key, "%u", i);
        world_hold(0, "0123", key, tag, value);
        left_count += key_is_in_parts(slice_borrow(key, (size_t)key_bytes), PARTS);
    }
    world.hosts[4].is_silent = true;
    world_install(target, "01234");
    struct slice after = {0};
    for (unsigned page_index = 0; page_index < 2; page_index++) {
        struct bytes_reader reader = list(PARTS, after);
        for (struct listed_key listed; key_page_get(&reader, &listed) == AREG_OK; left_count--)
            assert_true(key_is_in_parts(listed.key, PARTS) && listed.has_content);
        assert_int_equal(world.done.has_more, page_index == 0);
        slice_unref(&after);
        after = slice_ref(world.done.more_after);
    }
    assert_int_equal(left_count, 0);
    slice_unref(&after);
    close_change();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_listed_value_is_moved_without_a_get_data),
        cmocka_unit_test(a_listed_value_does_not_replace_a_later_write),
        cmocka_unit_test(a_page_has_the_value_only_if_k_members_send_the_newest_tag),
        cmocka_unit_test(no_value_is_listed_beside_a_page_with_a_gap),
        cmocka_unit_test(a_host_scans_few_keys_for_a_page_and_the_pages_have_all_of_the_parts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
