/* Pages in the order of the hosts become pages in the order of the bytes, also if few keys may be held. */
#include "client/call/listing/byte_order.h"
#include "core/register/key.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { KEY_COUNT = 60, GROUP_KEY_COUNT = 20 };

static uint8_t texts[KEY_COUNT][AREG_KEY_BYTES_MAX];
static struct listed_key by_bytes[KEY_COUNT];
static struct listed_key by_hosts[KEY_COUNT];

static int compare_as_hosts(const void *a, const void *b)
{
    return key_compare(((const struct listed_key *)a)->key, ((const struct listed_key *)b)->key);
}

/* Three groups. Some are preceded by the key that consists of their shared bytes. */
static void draw_keys(struct random_source *random)
{
    static const size_t lengths[] = {449, 463, 464, 600, AREG_KEY_BYTES_MAX};
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        memset(texts[i], (int)random_below(random, 256), sizeof texts[i]);
        memset(texts[i], 'a' + (int)(i / GROUP_KEY_COUNT), KEY_SORT_PREFIX_BYTES);
        texts[i][KEY_SORT_PREFIX_BYTES] = (uint8_t)i;
        const bool is_short = i % GROUP_KEY_COUNT == 0 && random_below(random, 2);
        by_hosts[i] = by_bytes[i] = (struct listed_key){
            .key = slice_borrow(texts[i], is_short ? KEY_SORT_PREFIX_BYTES : lengths[random_below(random, 5)]),
            .tag = {i + 1, 1},
            .is_tombstone = random_below(random, 5) == 0};
    }
    qsort(by_hosts, KEY_COUNT, sizeof *by_hosts, compare_as_hosts);
}

/* Replace a page by the hosts' next one. */
static void fetch(struct listed_page *page, uint64_t key_count)
{
    struct buffer *room = buffer_create(KEY_PAGE_BYTES_MAX);
    struct bytes_writer writer = bytes_writer_on(buffer_at(room), KEY_PAGE_BYTES_MAX);
    unsigned next = 0;
    while (next < KEY_COUNT && key_compare(by_hosts[next].key, page->after) <= 0)
        next++;
    for (; next < KEY_COUNT && key_count > 0; key_count--)
        assert_true(key_page_put(&writer, &by_hosts[next++]));
    slice_unref(&page->keys);
    slice_unref(&page->after);
    *page = (struct listed_page){slice_of(room, 0, writer.used_bytes), slice_copy(by_hosts[next - 1].key),
                                 next < KEY_COUNT};
}

static unsigned next_with_value(unsigned index)
{
    while (index < KEY_COUNT && by_bytes[index].is_tombstone)
        index++;
    return index;
}

static void list_from(struct random_source *random, unsigned first, uint32_t kept_count_max)
{
    const struct slice passed = first > 0 ? by_bytes[first - 1].key : (struct slice){0};
    struct byte_order order = {.kept_count_max = kept_count_max, .passed = slice_copy(passed)};
    struct listed_page page = {.after = slice_copy(byte_order_host_start(passed)), .has_more = true};
    unsigned next = next_with_value(first);
    for (unsigned count = 0; page.has_more; count++) {
        assert_in_range(count, 0, KEY_COUNT * GROUP_KEY_COUNT);
        fetch(&page, 1 + random_below(random, 12));
        assert_int_equal(byte_order_sort(&order, &page), AREG_OK);
        assert_in_range(order.held.bytes, 0, 2 * kept_count_max * (AREG_KEY_BYTES_MAX + 32));
        struct bytes_reader reader = bytes_reader_on(page.keys.at, page.keys.bytes);
        for (struct listed_key listed; key_page_get(&reader, &listed) == AREG_OK;) {
            if (listed.is_tombstone)
                continue;
            assert_int_equal(listed.tag.z, next + 1);
            next = next_with_value(next + 1);
        }
    }
    assert_int_equal(next, KEY_COUNT);
    slice_unref(&page.keys);
    slice_unref(&page.after);
    byte_order_fini(&order);
}

static void each_key_comes_once_and_in_order_from_any_start(void **)
{
    struct random_source random = test_random();
    for (unsigned run = 0; run < 300; run++) {
        draw_keys(&random);
        list_from(&random, (unsigned)random_below(&random, KEY_COUNT + 1), 1 + (uint32_t)random_below(&random, 12));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_key_comes_once_and_in_order_from_any_start)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
