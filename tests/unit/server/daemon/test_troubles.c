/* Each problem of a host is logged once, with its cause. */
#include "server/daemon/troubles.h"
#include "server/store/backend.h"
#include "tests/unit/server/daemon/capture.h"

#define START_NS UINT64_C(1000000000000)
#define MINUTE_NS UINT64_C(60000000000)

static const struct log LOG = {.level = LOG_INFO, .format = LOG_TEXT, .host = "s1"};

static unsigned count_of(const char *text, const char *part)
{
    unsigned count = 0;
    for (; (text = strstr(text, part)); text++)
        count++;
    return count;
}

static void run_out_of_room(const struct log *log)
{
    struct troubles troubles;
    troubles_init(&troubles, log);
    struct store *store;
    assert_int_equal(store_memory_open(&store, &(struct store_options){.quota_bytes = 1 << 20}), AREG_OK);
    troubles_note_no_room(&troubles, START_NS, store, 2 << 20);
    troubles_watch_room(&troubles, store);
    troubles_note_no_room(&troubles, START_NS + 100 * MINUTE_NS, store, 2 << 20);

    store_set_quota(store, 4 << 20, 0);
    troubles_watch_room(&troubles, store);
    troubles_watch_room(&troubles, store);
    troubles_note_no_room(&troubles, START_NS + MINUTE_NS - 1, store, 8 << 20);
    troubles_note_no_room(&troubles, START_NS + MINUTE_NS, store, 10);
    store_close(store);
}

static void no_room_is_logged_once_until_the_refused_fragment_fits(void **state)
{
    char text[4096];
    capture(state, &LOG, run_out_of_room, text, sizeof text);
    assert_int_equal(count_of(text, "\n"), 3);
    assert_int_equal(count_of(text, "the quota is reached"), 1);
    assert_int_equal(count_of(text, "there is room again"), 1);
    assert_int_equal(count_of(text, "the disk is full"), 1);
}

static enum areg_error only_pages_are_free(struct store_txn *txn, struct usage *usage)
{
    (void)txn;
    *usage = (struct usage){.reusable_bytes = 1 << 20,
                            .free_page_bytes = 1 << 20,
                            .growth_bytes = UINT32_MAX,
                            .spare_page_bytes = HEADROOM_BYTES,
                            .block_headroom_bytes = HEADROOM_BYTES};
    return AREG_OK;
}

static enum areg_error files_cannot_grow(struct store_txn *txn, struct usage *usage)
{
    const enum areg_error error = only_pages_are_free(txn, usage);
    usage->disk_free_bytes = UINT32_MAX;
    usage->growth_bytes = 0;
    return error;
}

static void refuse_large_fragment(const struct log *log, enum areg_error (*usage)(struct store_txn *, struct usage *))
{
    struct troubles troubles;
    troubles_init(&troubles, log);
    struct store *store;
    assert_int_equal(store_memory_open(&store, &(struct store_options){0}), AREG_OK);
    struct backend full = *store->backend;
    full.usage = usage;
    store->backend = &full;
    troubles_note_no_room(&troubles, START_NS, store, 4096);
    troubles_watch_room(&troubles, store);
    store_close(store);
}

static void fill_the_disk(const struct log *log)
{
    refuse_large_fragment(log, only_pages_are_free);
}

static void reach_the_file_size(const struct log *log)
{
    refuse_large_fragment(log, files_cannot_grow);
}

static void free_pages_of_the_index_are_no_room_for_a_large_fragment(void **state)
{
    char text[4096];
    capture(state, &LOG, fill_the_disk, text, sizeof text);
    assert_int_equal(count_of(text, "the disk is full"), 1);
    assert_int_equal(count_of(text, "there is room again"), 0);
}

static void free_pages_do_not_hide_the_limit_on_file_sizes(void **state)
{
    char text[4096];
    capture(state, &LOG, reach_the_file_size, text, sizeof text);
    assert_int_equal(count_of(text, "the limit on file sizes is reached"), 1);
}

static void meet_much_damage(const struct log *log)
{
    struct troubles troubles;
    troubles_init(&troubles, log);
    for (unsigned i = 0; i <= 1000; i++) {
        const uint8_t key[] = {'\n', (uint8_t)(i / 10)};
        const struct request request = {.key = slice_borrow(key, sizeof key)};
        troubles_note_damage(&troubles, START_NS + (i == 1000 ? MINUTE_NS : 0), &request);
    }
}

static void damaged_registers_are_named_escaped_and_do_not_flood_the_log(void **state)
{
    char text[4096];
    capture(state, &LOG, meet_much_damage, text, sizeof text);
    assert_int_equal(count_of(text, "\n"), LOG_LIMIT_COUNT_MAX + 1);
    assert_int_equal(count_of(text, "\"\\x0a\\x00\""), 1);
    assert_int_equal(count_of(text, "(similar messages suppressed: 950)"), 1);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, scratch_create, scratch_destroy)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(no_room_is_logged_once_until_the_refused_fragment_fits),
        CASE(free_pages_of_the_index_are_no_room_for_a_large_fragment),
        CASE(free_pages_do_not_hide_the_limit_on_file_sizes),
        CASE(damaged_registers_are_named_escaped_and_do_not_flood_the_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
