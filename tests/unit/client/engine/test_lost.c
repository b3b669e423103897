/*
 * Reads, writes and moves of registers that have met more faults than their code tolerates.
 */
#include "core/register/key_page.h"
#include "server/store/store_memory.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const struct {
    const char *code;
    const char *hosts;
    bool is_decided;
} pools[] = {{"repl:1", "0", false},       {"repl:1", "0", true},      {"repl:3", "012", false},
             {"repl:3", "012", true},      {"rs:5,3", "01234", false}, {"rs:5,3", "01234", true},
             {"ldr:3,3", "012345", false}, {"grid:2x2", "0123", false}};
enum { POOL_COUNT = sizeof pools / sizeof pools[0] };

static struct slice values[6];

static int make_values(void **)
{
    for (unsigned i = 0; i < 6; i++)
        values[i] = value_of(i, 100 + i);
    return 0;
}

static int drop_values(void **)
{
    for (unsigned i = 0; i < 6; i++)
        slice_unref(&values[i]);
    return 0;
}

static enum areg_error get(void)
{
    return world_do((struct client_op){.kind = CLIENT_GET}, "k");
}

static enum areg_error put(unsigned number)
{
    return world_do((struct client_op){.kind = CLIENT_PUT, .access.value = values[number]}, "k");
}

static void assert_reads(unsigned number)
{
    assert_int_equal(get(), AREG_OK);
    assert_true(world_has_read(values[number]));
}

static const char *digits_of(unsigned bits, char text[WORLD_HOST_COUNT + 1])
{
    unsigned count = 0;
    for (unsigned i = 0; i < WORLD_HOST_COUNT; i++)
        if (bits >> i & 1)
            text[count++] = (char)('0' + i);
    text[count] = 0;
    return text;
}

/* Returns the tag of value 1, which has replaced value 0 on all members. */
static struct tag open_written(unsigned pool_index)
{
    world_open_pool((struct pool){.kind = pools[pool_index].is_decided ? POOL_DECIDED : POOL_PLAIN},
                    pools[pool_index].code, pools[pool_index].hosts);
    assert_int_equal(put(0), AREG_OK);
    assert_int_equal(put(1), AREG_OK);
    const struct tag tag = world.done.tag;
    world_settle();
    return tag;
}

/* Each member of rs:5,3 has another value, confirmed, and has dropped the earlier ones. */
static void open_restored(bool is_decided)
{
    char text[WORLD_HOST_COUNT + 1];
    world_open_pool((struct pool){.kind = is_decided ? POOL_DECIDED : POOL_PLAIN}, "rs:5,3", "01234");
    for (unsigned host = 0; host < 5; host++) {
        for (unsigned number = 0; number <= host; number++)
            world_hold(0, digits_of(1U << host, text), "k", tag_of(100 + number), values[number]);
        const struct request confirm = {
            .kind = MESSAGE_CONFIRM, .key = slice_borrow("k", 1), .confirm.tag = tag_of(100 + host)};
        (void)world_request(0, host, confirm);
        test_host_pass(world_host(host), 2000 * MS);
    }
}

static enum areg_error move(unsigned target, const struct rescue_order *order)
{
    const struct client_op op = {
        .kind = CLIENT_MOVE,
        .move = {.source = world.descriptors[0], .target = world.descriptors[target], .order = order}};
    return world_do(op, "k");
}

/* ---------------------------------------------------------------- reads and writes */

static void with_any_corrupt_records_a_read_is_right_or_fails_and_a_write_works(void **)
{
    char text[WORLD_HOST_COUNT + 1];
    for (unsigned pool = 0; pool < POOL_COUNT; pool++) {
        for (unsigned bits = 0; bits < 1U << strlen(pools[pool].hosts); bits++) {
            const struct tag tag = open_written(pool);
            const struct code code = world.configs[0].code;
            const struct voters corrupt = {bits};
            const struct voters intact = voters_minus(voters_all(code.n), corrupt);
            const struct voters unseen = voters_minus(voters_all(code.n), voters_common(intact, code_deciders(code)));
            world_corrupt(0, digits_of(bits, text), "k");
            const uint64_t begin_ns = world.now_ns;
            if (voters_count(voters_common(intact, code_holders(code))) >= code.k &&
                !code_is_quorum(code, QUORUM_WRITE, unseen))
                assert_reads(1);
            else
                assert_int_equal(get(), AREG_ECORRUPT);
            assert_true(world.now_ns - begin_ns < 200 * MS);
            assert_int_equal(put(2), AREG_OK);
            assert_true(tag_compare(world.done.tag, tag) > 0);
            assert_reads(2);
            world_close();
        }
    }
}

static void a_corrupt_record_stays_while_the_others_are_a_quorum(void **)
{
    open_written(4);
    world_corrupt(0, "0", "k");
    assert_int_equal(put(2), AREG_OK);
    world_settle();
    const struct request get_tag = {.kind = MESSAGE_GET_TAG, .key = slice_borrow("k", 1)};
    assert_int_equal(world_request(0, 0, get_tag), REPLY_CORRUPT);
    world_close();
}

static void a_corrupt_record_never_counts_as_empty(void **)
{
    world_open("repl:3", "012");
    world_hold(0, "012", "k", tag_of(1), values[0]);
    world_hold(0, "01", "k", tag_of(2), values[1]);
    world_corrupt(0, "0", "k");
    world.hosts[1].is_silent = true;
    const struct client_op read = {.kind = CLIENT_GET, .deadline_ns = world.now_ns + 5000 * MS};
    assert_int_equal(world_do(read, "k"), AREG_EUNAVAIL);
    /* The write cannot see the last tag, and still has to end up above it. */
    assert_int_equal(put(2), AREG_OK);
    world.hosts[1].is_silent = false;
    world.hosts[2].is_silent = true;
    assert_reads(2);
    world_close();
}

static void a_write_that_cannot_see_the_last_tag_ends_up_above_that_of_an_import(void **)
{
    const uint64_t year_us = UINT64_C(365) * 24 * 3600 * 1000000;
    for (unsigned is_decided = 0; is_decided <= 1; is_decided++) {
        world_open_pool((struct pool){.kind = is_decided ? POOL_DECIDED : POOL_PLAIN}, "repl:3", "012");
        world_hold(0, "01", "k", tag_of(RESCUE_LEAP_Z + year_us), values[1]);
        world_corrupt(0, "0", "k");
        world.hosts[1].is_silent = true;
        assert_int_equal(put(2), AREG_OK);
        world.hosts[1].is_silent = false;
        world.hosts[0].is_silent = true;
        assert_reads(2);
        world_close();
    }
}

static uint64_t slow_until_ns;

static bool host_4_stores_slowly(unsigned host_index, const struct request *request)
{
    return host_index != 4 || request->kind != MESSAGE_PUT_DATA || world.now_ns >= slow_until_ns;
}

static void a_put_waits_for_a_slow_member_beside_a_corrupt_one(void **)
{
    for (unsigned is_read = 0; is_read <= 1; is_read++) {
        open_written(4);
        world_hold(0, "123", "k", tag_of(7), values[2]);
        world_corrupt(0, "0", "k");
        slow_until_ns = world.now_ns + 2500 * MS;
        world.on_request = host_4_stores_slowly;
        assert_int_equal(is_read ? get() : put(3), AREG_OK);
        world_close();
    }
}

static void a_slow_write_does_not_replace_corrupt_records_below_a_completed_tag(void **)
{
    world_open("rs:5,3", "01234");
    const uint64_t id = world_submit((struct client_op){.kind = CLIENT_PUT, .access.value = values[2]}, "k");
    world_exchange((struct voters){0x18});
    world_hold(0, "0123", "k", tag_of(7), values[1]);
    world_corrupt(0, "012", "k");
    assert_true(world_run(id, world.now_ns + 5000 * MS));
    assert_int_equal(world.done.tag.z, 8);
    assert_reads(2);
    world_close();
}

static void copies_of_different_ages_are_lost_until_they_are_written_or_deleted(void **)
{
    for (unsigned variant = 0; variant < 4; variant++) {
        const bool is_decided = variant & 1;
        open_restored(is_decided);
        const uint64_t begin_ns = world.now_ns;
        assert_int_equal(get(), AREG_ECORRUPT);
        assert_true(world.now_ns - begin_ns < 200 * MS);
        const struct client_op create = {.kind = CLIENT_PUT, .access = {.value = values[5], .is_conditional = true}};
        assert_int_equal(world_do(create, "k"), AREG_ECORRUPT);
        assert_int_equal(variant & 2 ? put(5) : world_do((struct client_op){.kind = CLIENT_DEL}, "k"), AREG_OK);
        const struct tag tag = world.done.tag;
        assert_true(tag.z > 103);
        assert_int_equal(get(), variant & 2 ? AREG_OK : AREG_ENOTFOUND);
        if (is_decided)
            assert_true(tag_equal(lineage_horizon(world_newest(0, 0, "k")->lineage), tag_before(tag)));
        world_close();
    }
}

/* The put reaches three members. Before it reaches the others, a reader overtakes it, and those three rot. */
static bool overtakes_and_loses_the_put(unsigned host_index, const struct request *request)
{
    if (request->kind != MESSAGE_PUT_DATA || host_index < 3)
        return true;
    const struct tag ballot = tag_of(request->put_data.entry.tag.z + 1);
    const struct request claim = {
        .kind = MESSAGE_CLAIM, .key = request->key, .claim = {.ballot = ballot, .newest_max = TAG_ABOVE_ALL}};
    world.on_request = NULL;
    for (unsigned host = 0; host < 5; host++)
        assert_int_equal(world_request(0, host, claim), REPLY_OK);
    world_corrupt(0, "012", "k");
    return true;
}

static void a_decided_write_is_not_repeated_over_its_own_lost_value(void **)
{
    open_written(5);
    world.on_request = overtakes_and_loses_the_put;
    assert_int_equal(put(2), AREG_EMAYBE);
    world_close();
}

static void a_value_is_not_called_lost_while_a_member_that_is_down_may_have_it(void **)
{
    open_written(4);
    world_damage(0, "01", "k");
    world.hosts[4].is_silent = true;
    const struct client_op read = {.kind = CLIENT_GET, .deadline_ns = world.now_ns + 5000 * MS};
    assert_int_equal(world_do(read, "k"), AREG_EUNAVAIL);
    world.hosts[4].is_silent = false;
    assert_reads(1);
    world_close();
}

static void a_member_that_is_down_does_not_hide_a_value_that_was_written_anew_during_a_change(void **)
{
    for (unsigned pool = 4; pool <= 5; pool++) {
        open_written(pool);
        world_damage(0, "01", "k");
        world.hosts[4].is_silent = true;
        world_install(world_describe(0, "rs:5,3", "01235"), "0123");
        const struct client_op read = {.kind = CLIENT_GET, .deadline_ns = world.now_ns + 5000 * MS};
        assert_int_equal(world_do(read, "k"), AREG_EUNAVAIL);
        assert_int_equal(put(2), AREG_OK);
        assert_reads(2);
        world_close();
    }
}

/* ---------------------------------------------------------------- moves */

static void a_dead_host_and_a_corrupt_record_do_not_stop_a_move(void **)
{
    for (unsigned pool = 4; pool <= 5; pool++) {
        open_written(pool);
        world_corrupt(0, "0", "k");
        world.hosts[4].is_silent = true;
        const unsigned target = world_describe(0, "rs:5,3", "01235");
        world_install(target, "012");
        assert_int_equal(move(target, NULL), AREG_OK);
        world_finalize(target, "01235");
        assert_reads(1);
        world_close();
    }
}

static void a_move_replaces_a_corrupt_record_that_the_target_needs_for_a_quorum(void **)
{
    for (unsigned pool = 4; pool <= 5; pool++) {
        open_written(pool);
        const unsigned target = world_describe(0, "rs:5,3", "01235");
        world_install(target, "012");
        world_hold(target, "0", "k", tag_of(1), values[0]);
        world_corrupt(target, "0", "k");
        world.hosts[5].is_silent = true;
        assert_int_equal(move(target, NULL), AREG_OK);
        world_finalize(target, "01234");
        assert_reads(1);
        world_close();
    }
}

static void a_move_that_has_reached_a_minority_does_not_hold_up_decided_reads(void **)
{
    const struct tag version = open_written(3);
    client_flush(world.client, world.now_ns);
    world_settle();
    for (unsigned host = 0; host < 3; host++)
        test_host_pass(world_host(host), 2000 * MS);
    const unsigned target = world_describe(0, "repl:3", "345");
    world_install(target, "012");
    for (unsigned host = 4; host <= 5; host++)
        store_set_quota(world_host(host)->store, 1, 0);
    assert_int_equal(move(target, NULL), AREG_EFULL);
    assert_non_null(world_newest(target, 3, "k"));
    assert_reads(1);
    assert_true(tag_equal(world.done.tag, version));
    world_close();
}

static void a_decided_read_finds_a_moved_value_that_only_a_dead_member_of_the_predecessor_has(void **)
{
    for (unsigned is_unfinished = 0; is_unfinished <= 1; is_unfinished++) {
        const struct tag version = open_written(3);
        const unsigned target = world_describe(0, "repl:3", "345");
        world_install(target, "012");
        for (unsigned host = 4; host <= 5; host++)
            store_set_quota(world_host(host)->store, is_unfinished, 0);
        assert_int_equal(move(target, NULL), is_unfinished ? AREG_EFULL : AREG_OK);
        store_set_quota(world_host(4)->store, 0, 0);
        world.hosts[5].is_silent = true; /* So the read hears host 3, which has the value. */
        world_corrupt(0, "01", "k");
        world.hosts[2].is_silent = true;
        assert_reads(1);
        assert_true(tag_equal(world.done.tag, version));
        world_close();
    }
}

static void a_move_reports_a_lost_value_without_the_dead_host_until_it_is_deleted(void **)
{
    for (unsigned is_decided = 0; is_decided <= 1; is_decided++) {
        open_restored(is_decided);
        world.hosts[4].is_silent = true;
        const unsigned target = world_describe(0, "rs:5,3", "01235");
        world_install(target, "012");
        assert_int_equal(move(target, NULL), AREG_ECORRUPT);
        assert_int_equal(world_do((struct client_op){.kind = CLIENT_DEL}, "k"), AREG_OK);
        assert_int_equal(move(target, NULL), AREG_OK);
        world_finalize(target, "01235");
        assert_int_equal(get(), AREG_ENOTFOUND);
        world_close();
    }
}

static uint64_t submit_listing(unsigned target)
{
    const struct client_op op = {.kind = CLIENT_LIST,
                                 .move = {.source = world.descriptors[0], .target = world.descriptors[target]},
                                 .list.key_count_max = 1};
    return world_submit(op, "");
}

static bool ends_with_key(uint64_t id, const char *key)
{
    struct listed_key listed;
    assert_true(world_run(id, world.now_ns + 5000 * MS));
    assert_int_equal(world.done.error, AREG_OK);
    struct bytes_reader reader = bytes_reader_on(world.done.page.at, world.done.page.bytes);
    return key_page_get(&reader, &listed) == AREG_OK && slice_equal(listed.key, slice_borrow(key, strlen(key)));
}

static void a_listing_asks_all_members_if_one_cannot_read_a_key(void **)
{
    char key[AREG_KEY_BYTES_MAX + 1] = "";
    memset(key, 'k', AREG_KEY_BYTES_MAX);
    for (unsigned is_ldr = 0; is_ldr <= 1; is_ldr++) {
        world_open(is_ldr ? "ldr:3,3" : "repl:3", is_ldr ? "012345" : "012");
        world.hosts[1].is_silent = true;
        assert_int_equal(world_do((struct client_op){.kind = CLIENT_PUT, .access.value = values[0]}, key), AREG_OK);
        world.hosts[1].is_silent = false;
        world.hosts[2].is_silent = true; /* Now that one counts as slow. */
        assert_int_equal(world_do((struct client_op){.kind = CLIENT_GET}, "other"), AREG_ENOTFOUND);
        world.hosts[2].is_silent = false;
        const struct seat seat = test_host_seat(world_host(0), &world.configs[0], STORE_READ);
        store_abort(seat.txn);
        const uint64_t bit_of_key = 8 * AREG_KEY_BYTES_MAX / 2;
        assert_int_equal(
            store_memory_rot_record(world_host(0)->store, seat.slot, slice_borrow(key, strlen(key)), bit_of_key),
            AREG_OK);
        const unsigned target = world_describe(0, "repl:1", "7");
        world_install(target, "012");
        const uint64_t id = submit_listing(target);
        world_exchange((struct voters){0x3});
        assert_true(ends_with_key(id, key));
        world.hosts[2].is_silent = true; /* A dead host does not hold up the change. */
        assert_false(ends_with_key(submit_listing(target), key));
        world_close();
    }
}

static void a_key_stays_listed_if_the_put_that_replaced_its_corrupt_record_was_refused(void **)
{
    world_open("repl:3", "012");
    world_hold(0, "01", "k", tag_of(1), values[0]);
    world_corrupt(0, "0", "k");
    world.hosts[1].is_silent = true;
    const uint64_t id = world_submit((struct client_op){.kind = CLIENT_PUT, .access.value = values[1]}, "k");
    assert_false(world_run(id, world.now_ns + 500 * MS));
    store_set_quota(world_host(0)->store, 1, 0);
    store_set_quota(world_host(2)->store, 1, 0);
    assert_false(world_run(id, world.now_ns + 1000 * MS));
    assert_int_equal(client_cancel(world.client, world.now_ns, id), AREG_OK);
    assert_true(world_run(id, world.now_ns + MS));
    store_set_quota(world_host(0)->store, 0, 0);
    store_set_quota(world_host(2)->store, 0, 0);
    const unsigned target = world_describe(0, "repl:1", "7");
    world_install(target, "02");
    assert_true(ends_with_key(submit_listing(target), "k"));
    world_close();
}

/* Hosts 3 and 4 are gone, and took one fragment each of value 1. Value 0 is whole on the survivors. */
static unsigned open_rescue(bool is_decided)
{
    world_open_pool((struct pool){.delta = 2, .kind = is_decided ? POOL_DECIDED : POOL_PLAIN}, "rs:5,3", "01234");
    world_hold(0, "01234", "k", tag_of(100), values[0]);
    world_hold(0, "1234", "k", tag_of(200), values[1]);
    world.hosts[3].is_silent = world.hosts[4].is_silent = true;
    const unsigned target = world_describe(0, "rs:5,3", "01256");
    world_install(target, "012");
    return target;
}

static void a_rescue_replaces_a_lost_value_only_as_it_is_ordered(void **)
{
    for (unsigned is_decided = 0; is_decided <= 1; is_decided++) {
        for (enum on_lost on_lost = ON_LOST_KEEP; on_lost <= ON_LOST_OLDER; on_lost++) {
            const unsigned target = open_rescue(is_decided);
            const struct rescue_order order = {.gone = {0x18}, .on_lost = on_lost};
            assert_int_equal(move(target, &order), on_lost == ON_LOST_KEEP ? AREG_ECORRUPT : AREG_OK);
            world_finalize(target, "01256");
            assert_int_equal(get(), on_lost == ON_LOST_OLDER ? AREG_OK : AREG_ENOTFOUND);
            assert_true(on_lost != ON_LOST_OLDER || world_has_read(values[0]));
            assert_true(on_lost == ON_LOST_KEEP || world.done.tag.z > 200);
            world_close();
        }
    }
}

static void a_rescue_keeps_the_version_of_a_value_that_a_client_has_written_to_the_target(void **)
{
    const unsigned target = open_rescue(true);
    world_hold(target, "01256", "k", tag_of(150), values[2]);
    assert_int_equal(move(target, &(struct rescue_order){.gone = {0x18}}), AREG_OK);
    world_finalize(target, "01256");
    assert_reads(2);
    assert_int_equal(world.done.tag.z, 150);
    world_close();
}

static void a_rescue_can_delete_a_decided_value_that_is_lost_only_in_the_target(void **)
{
    for (unsigned has_source = 0; has_source <= 1; has_source++) {
        world_open_pool((struct pool){.kind = POOL_DECIDED}, "rs:5,3", "01234");
        world_hold(0, has_source ? "01234" : "", "k", tag_of(100), values[0]);
        const unsigned target = world_describe(0, "rs:3,3", "012");
        world_install(target, "012");
        world_hold(target, "012", "k", tag_of(200), values[1]);
        world_corrupt(target, "0", "k");
        assert_int_equal(move(target, &(struct rescue_order){.on_lost = ON_LOST_DELETE}), AREG_OK);
        world_finalize(target, "01234");
        assert_int_equal(get(), AREG_ENOTFOUND);
        world_close();
    }
}

/* Force gives each value a new version, so it needs the fragments. A claim alone shows no damage. */
static void force_replaces_a_decided_value_whose_fragments_in_the_target_are_damaged(void **)
{
    for (unsigned has_source = 0; has_source <= 1; has_source++) {
        for (enum on_lost on_lost = has_source ? ON_LOST_KEEP : ON_LOST_DELETE; on_lost <= ON_LOST_DELETE; on_lost++) {
            world_open_pool((struct pool){.kind = POOL_DECIDED}, "rs:5,3", "01234");
            world_hold(0, has_source ? "01234" : "", "k", tag_of(100), values[0]);
            const unsigned target = world_describe(0, "repl:3", "012");
            world_install(target, "01234");
            world_hold(target, "012", "k", tag_of(200), values[1]);
            world_damage(target, "012", "k");
            assert_int_equal(move(target, &(struct rescue_order){.is_forced = true, .on_lost = on_lost}), AREG_OK);
            world_finalize(target, "01234");
            assert_int_equal(get(), has_source ? AREG_OK : AREG_ENOTFOUND);
            assert_true(!has_source || world_has_read(values[0]));
            world_close();
        }
    }
}

static void the_older_value_may_be_one_that_only_the_target_has(void **)
{
    for (unsigned is_decided = 0; is_decided <= 1; is_decided++) {
        const unsigned target = open_rescue(is_decided);
        world_hold(target, "01256", "k", tag_of(300), values[2]);
        world_hold(target, "0125", "k", tag_of(400), values[3]);
        world_corrupt(target, "01", "k");
        assert_int_equal(move(target, &(struct rescue_order){.gone = {0x18}, .on_lost = ON_LOST_OLDER}), AREG_OK);
        world_finalize(target, "01256");
        assert_reads(2);
        world_close();
    }
}

static void a_rescue_needs_no_fragments_of_a_tombstone(void **)
{
    for (unsigned is_decided = 0; is_decided <= 1; is_decided++) {
        world_open_pool((struct pool){.kind = is_decided ? POOL_DECIDED : POOL_PLAIN}, "rs:5,3", "01234");
        world_hold(0, "01234", "k", tag_of(100), values[0]);
        world_hold_tombstone(0, "1234", "k", tag_of(200));
        world.hosts[3].is_silent = world.hosts[4].is_silent = true;
        const unsigned target = world_describe(0, "repl:3", "012");
        world_install(target, "012");
        assert_int_equal(move(target, &(struct rescue_order){.gone = {0x18}}), AREG_OK);
        world_finalize(target, "012");
        assert_int_equal(get(), AREG_ENOTFOUND);
        assert_int_equal(world.done.tag.z, 200);
        world_close();
    }
}

static void force_takes_the_newest_whole_value_and_raises_decided_versions_once(void **)
{
    for (unsigned is_decided = 0; is_decided <= 1; is_decided++) {
        const unsigned target = open_rescue(is_decided);
        const struct rescue_order order = {.gone = {0x18}, .is_forced = true};
        assert_int_equal(move(target, &order), AREG_OK);
        const struct tag first = world.done.tag;
        assert_int_equal(move(target, &order), AREG_OK);
        world_finalize(target, "01256");
        assert_reads(0);
        assert_true(tag_equal(world.done.tag, first));
        assert_true(is_decided ? first.z > 200 + RESCUE_LEAP_Z : first.z == 100);
        world_close();
    }
}

static void force_deletes_no_register_that_has_a_whole_value(void **)
{
    for (unsigned is_decided = 0; is_decided <= 1; is_decided++) {
        const unsigned target = open_rescue(is_decided);
        const struct rescue_order order = {.gone = {0x18}, .is_forced = true, .on_lost = ON_LOST_DELETE};
        assert_int_equal(move(target, &order), AREG_OK);
        world_finalize(target, "01256");
        assert_reads(0);
        world_close();
    }
}

/* Tags of a decided register do not show which configuration has the later value. */
static void force_reads_a_pending_configuration_without_a_quorum_and_its_predecessor(void **)
{
    for (unsigned is_decided = 0; is_decided <= 1; is_decided++)
        for (unsigned pending_z = 0; pending_z <= 300; pending_z += 150) {
            world_open_pool((struct pool){.kind = is_decided ? POOL_DECIDED : POOL_PLAIN}, "repl:3", "012");
            world_hold(0, "12", "k", tag_of(200), values[0]);
            const unsigned pending = world_describe(0, "repl:3", "356");
            world_install(pending, "012");
            world_hold(pending, pending_z ? "3" : "", "k", tag_of(pending_z), values[1]);
            world.hosts[0].is_silent = world.hosts[5].is_silent = world.hosts[6].is_silent = true;
            const unsigned target = world_describe(pending, "repl:1", "7");
            world_install(target, "");
            const struct rescue_order order = {
                .gone = {0x6}, .is_forced = true, .earlier = world.descriptors[0], .earlier_gone = {0x1}};
            const struct client_op op = {
                .kind = CLIENT_MOVE,
                .move = {.source = world.descriptors[pending], .target = world.descriptors[target], .order = &order}};
            assert_int_equal(world_do(op, "k"), AREG_OK);
            assert_int_equal(world_newest(target, 7, "k")->value_bytes,
                             values[pending_z > (is_decided ? 0 : 200)].bytes);
            assert_int_equal(world_state(pending, 3).link.descriptor.bytes, 0);
            world_close();
        }
}

static void force_reads_any_one_copy_of_every_code(void **)
{
    for (unsigned pool = 0; pool < POOL_COUNT; pool++) {
        open_written(pool);
        const struct code code = world.configs[0].code;
        const struct rescue_order order = {.gone = voters_all(code.n - code.k), .is_forced = true};
        for (unsigned i = 0; i < code.n; i++)
            world.hosts[i].is_silent = voters_has(order.gone, i);
        const unsigned target = world_describe(0, "repl:1", "7");
        world_install(target, "");
        assert_int_equal(move(target, &order), AREG_OK);
        world_finalize(target, "7");
        world_finalize(target, pools[pool].hosts);
        assert_reads(1);
        world_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(with_any_corrupt_records_a_read_is_right_or_fails_and_a_write_works),
        cmocka_unit_test(a_corrupt_record_stays_while_the_others_are_a_quorum),
        cmocka_unit_test(a_corrupt_record_never_counts_as_empty),
        cmocka_unit_test(a_write_that_cannot_see_the_last_tag_ends_up_above_that_of_an_import),
        cmocka_unit_test(a_put_waits_for_a_slow_member_beside_a_corrupt_one),
        cmocka_unit_test(a_slow_write_does_not_replace_corrupt_records_below_a_completed_tag),
        cmocka_unit_test(copies_of_different_ages_are_lost_until_they_are_written_or_deleted),
        cmocka_unit_test(a_decided_write_is_not_repeated_over_its_own_lost_value),
        cmocka_unit_test(a_value_is_not_called_lost_while_a_member_that_is_down_may_have_it),
        cmocka_unit_test(a_member_that_is_down_does_not_hide_a_value_that_was_written_anew_during_a_change),
        cmocka_unit_test(a_dead_host_and_a_corrupt_record_do_not_stop_a_move),
        cmocka_unit_test(a_move_replaces_a_corrupt_record_that_the_target_needs_for_a_quorum),
        cmocka_unit_test(a_move_that_has_reached_a_minority_does_not_hold_up_decided_reads),
        cmocka_unit_test(a_decided_read_finds_a_moved_value_that_only_a_dead_member_of_the_predecessor_has),
        cmocka_unit_test(a_move_reports_a_lost_value_without_the_dead_host_until_it_is_deleted),
        cmocka_unit_test(a_listing_asks_all_members_if_one_cannot_read_a_key),
        cmocka_unit_test(a_key_stays_listed_if_the_put_that_replaced_its_corrupt_record_was_refused),
        cmocka_unit_test(a_rescue_replaces_a_lost_value_only_as_it_is_ordered),
        cmocka_unit_test(a_rescue_keeps_the_version_of_a_value_that_a_client_has_written_to_the_target),
        cmocka_unit_test(a_rescue_can_delete_a_decided_value_that_is_lost_only_in_the_target),
        cmocka_unit_test(force_replaces_a_decided_value_whose_fragments_in_the_target_are_damaged),
        cmocka_unit_test(the_older_value_may_be_one_that_only_the_target_has),
        cmocka_unit_test(a_rescue_needs_no_fragments_of_a_tombstone),
        cmocka_unit_test(force_takes_the_newest_whole_value_and_raises_decided_versions_once),
        cmocka_unit_test(force_deletes_no_register_that_has_a_whole_value),
        cmocka_unit_test(force_reads_a_pending_configuration_without_a_quorum_and_its_predecessor),
        cmocka_unit_test(force_reads_any_one_copy_of_every_code),
    };
    return cmocka_run_group_tests(tests, make_values, drop_values);
}
