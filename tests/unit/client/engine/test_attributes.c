/*
 * A client meets a value that a later release has written.
 */
#include "core/register/lineage.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct lineage later;

static void show_later(unsigned host_index, struct reply *reply)
{
    (void)host_index;
    if (reply->kind != MESSAGE_GET_DATA && reply->kind != MESSAGE_CLAIM)
        return;
    for (unsigned i = 0; i < reply->data.entry_count; i++)
        reply->data.entries[i].lineage = lineage_slice(&later);
}

static void an_unknown_attribute_stops_reads_and_writes_of_its_key(void **)
{
    static const enum client_op_kind kinds[] = {CLIENT_GET, CLIENT_STAT, CLIENT_PUT, CLIENT_DEL};
    const struct tag tag = {1, 1};
    struct slice value = value_of(1, 100);
    world_open_pool((struct pool){.kind = POOL_DECIDED}, "repl:3", "012");
    world_hold(0, "012", "k", tag, value);
    lineage_init_child(&later, (struct slice){0}, tag);
    uint8_t *const type = later.at + later.bytes;
    lineage_add_attributes(&later, &(struct attributes){.ttl_ms = 1});
    *type = UINT8_MAX;
    world.on_reply = show_later;
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const struct client_op op = {.kind = kinds[i],
                                     .access.value = kinds[i] == CLIENT_PUT ? value : (struct slice){0}};
        assert_int_equal(world_do(op, "k"), AREG_EVERSION);
        assert_non_null(strstr(world.done.detail, "upgrade"));
    }
    assert_true(world_holds(0, "012", "k", tag, value));
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_PUT, .access.value = value}, "other"), AREG_OK);
    world_close();
    slice_unref(&value);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_unknown_attribute_stops_reads_and_writes_of_its_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
