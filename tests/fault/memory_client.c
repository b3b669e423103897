/*
 * The client engine without memory: every allocation of a few operations fails once, or it and all after it.
 */
#include "memory.h"

#include "core/base/check.h"
#include "tests/unit/fixture/world.h"

#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { VALUE_BYTES = 3000 };

/* A code, and whom an abandoned write reaches: enough to read it from, not enough to complete it. */
struct ground {
    const char *code;
    unsigned abandoned_to;
    bool is_decided;
};
static const struct ground grounds[] = {{"rs:5,3", 0x15, false}, {"ldr:3,3", 0x19, false}, {"rs:5,3", 0x15, true}};

static unsigned put_hosts; /* that put-data gets through to */

static bool lets_through(unsigned host_index, const struct request *request)
{
    return !message_is_put(request->kind) || (put_hosts >> host_index & 1);
}

/* The hosts always have memory. */
static void open_hosts(const struct ground *ground)
{
    world_open_hosts((struct pool){.kind = ground->is_decided ? POOL_DECIDED : POOL_PLAIN}, ground->code, NULL);
    world.on_request = lets_through;
    world.on_rest = memory_rest;
    world.on_resume = memory_resume;
}

static struct slice filled_with(unsigned number)
{
    struct buffer *buffer = buffer_create(VALUE_BYTES);
    memset(buffer_at(buffer), (int)number, VALUE_BYTES);
    return slice_of(buffer, 0, VALUE_BYTES);
}

/* The outcome is in `world.done`, and its error is returned. Number 1 goes to another key. */
static enum areg_error operate(enum client_op_kind kind, unsigned number)
{
    struct client_op op = {.kind = kind, .key = slice_borrow("k", 1), .deadline_ns = world.now_ns + 10000 * MS};
    memory_rest();
    if (kind == CLIENT_PUT)
        op.access.value = filled_with(number);
    if (number == 1)
        op.key = slice_borrow("another", 7);
    if (kind == CLIENT_LIST) {
        op.key = (struct slice){0};
        op.list.key_count_max = 1;
    }
    memory_resume();
    uint64_t id;
    enum areg_error error = client_submit(world.client, world.now_ns, &op, &id);
    slice_unref(&op.access.value);
    if (error != AREG_OK) {
        CHECK(error == AREG_ENOMEM);
        return error;
    }
    CHECK(world_run(id, UINT64_MAX - 1));
    error = world.done.error;
    if (error == AREG_OK && kind == CLIENT_GET) {
        size_t bytes = 0;
        for (unsigned i = 0; i < world.done.piece_count; i++)
            for (size_t j = 0; j < world.done.pieces[i].bytes; j++, bytes++)
                CHECK(world.done.pieces[i].at[j] == world.done.pieces[0].at[0]);
        CHECK(bytes == VALUE_BYTES && world.done.value_bytes == VALUE_BYTES);
    }
    return error;
}

static bool is_write(enum client_op_kind kind)
{
    return kind == CLIENT_PUT || kind == CLIENT_DEL;
}

/* All kinds of operations; with a host down in between, so that fragments must be computed, and with writes that reach
 * few, so that they must be computed to be written back. */
static void all_operations(const struct ground *ground, uint64_t nth, bool for_good)
{
    static const struct {
        enum client_op_kind kind;
        bool is_one_down;
        bool is_abandoned;
    } steps[] = {
        {CLIENT_PUT, false, false}, {CLIENT_PUT, false, false},  {CLIENT_GET, true, false},  {CLIENT_PUT, true, false},
        {CLIENT_GET, true, false},  {CLIENT_STAT, false, false}, {CLIENT_PUT, false, true},  {CLIENT_GET, false, false},
        {CLIENT_PUT, false, true},  {CLIENT_STAT, false, false}, {CLIENT_LIST, true, false}, {CLIENT_DEL, false, false},
        {CLIENT_GET, false, false}, {CLIENT_LIST, false, false},
    };
    static const char *const seeds[] = {"tcp://10.0.0.1:1"};
    const struct client_options options = {.random_seed = nth, .inflight_max = 4, .seeds = seeds, .seed_count = 1};
    memory_fail(nth, for_good);
    world.client = client_create(&options, world.now_ns);
    for (unsigned i = 0; world.client && i < sizeof steps / sizeof steps[0]; i++) {
        world.hosts[1].is_silent = steps[i].is_one_down;
        put_hosts = steps[i].is_abandoned ? ground->abandoned_to : UINT_MAX;
        const enum areg_error error = operate(steps[i].kind, i + 1);
        CHECK(error == AREG_OK || error == AREG_ENOMEM || error == AREG_ENOTFOUND || error == AREG_EUNAVAIL ||
              (error == AREG_EMAYBE && is_write(steps[i].kind)));
        world_drop();
    }
    memory_calm();
    /* With memory, all is well again. */
    world.hosts[1].is_silent = false;
    put_hosts = UINT_MAX;
    if (world.client) {
        assert_int_equal(operate(CLIENT_PUT, 98), AREG_OK);
        assert_int_equal(operate(CLIENT_GET, 0), AREG_OK);
        assert_int_equal(world.done.pieces[0].at[0], 98);
        world_drop();
        client_check(world.client);
    }
}

static void fail_all(const struct ground *ground, bool for_good)
{
    uint64_t nth = 0;
    bool has_failed = true;
    while (has_failed) {
        const int64_t before = memory_blocks();
        open_hosts(ground);
        all_operations(ground, ++nth, for_good);
        has_failed = memory_calm();
        world_close();
        assert_int_equal(memory_blocks(), before);
    }
    print_message("%s: %u allocations\n", ground->code, (unsigned)nth - 1);
    assert_true(nth > 30);
}

static void every_allocation_of_the_client_may_fail(void **)
{
    for (unsigned i = 0; i < sizeof grounds / sizeof grounds[0]; i++) {
        fail_all(&grounds[i], false);
        fail_all(&grounds[i], true);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_allocation_of_the_client_may_fail)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
