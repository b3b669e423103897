/*
 * The keys, names, bodies and summaries of an object pool. What is accepted keeps its meaning when it is encoded again,
 * and the pieces of a table add up to its size.
 */
#include "client/call/object/stored.h"
#include "core/base/check.h"
#include "tests/fuzz/fuzz.h"

enum { WALKED_COUNT_MAX = 1000 };

static void check_table(struct slice table, uint64_t bytes)
{
    struct piece_walk walk = {0};
    while (walk.count < WALKED_COUNT_MAX && table_walk(table, &walk)) {
        CHECK(walk.bytes > 0 && walk.bytes <= bytes);
        bytes -= walk.bytes;
    }
    CHECK(bytes == 0 || table.bytes == 0 || walk.count == WALKED_COUNT_MAX);
}

static void check_body(struct slice input)
{
    struct object_body body;
    if (!object_body_decode(input, &body))
        return;
    struct slice again = object_body_encode(&body);
    CHECK(slice_equal(again, input));
    slice_unref(&again);
    check_table(body.table, body.bytes);
}

static void check_name(struct slice input)
{
    __attribute__((cleanup(name_fini))) struct object_name name = {0};
    __attribute__((cleanup(name_fini))) struct object_name again = {0};
    if (name_decode(input, &name) != AREG_OK)
        return;
    check_table(name.manifest.table, name.manifest.bytes);
    check_body(name.manifest.body);
    name_put(&name, (struct name_item){.id = name.manifest.id, .state = ITEM_ABORTED});
    struct slice encoded = name_encode(&name);
    CHECK(name_decode(encoded, &again) == AREG_OK && again.item_count == name.item_count);
    CHECK(again.has_manifest == name.has_manifest && slice_equal(again.manifest.body, name.manifest.body));
    uint8_t room[SUMMARY_BYTES_MAX];
    const struct summary summary = name_summary(&again);
    CHECK(slice_equal(summary_decode(slice_borrow(room, summary_encode(&summary, room))).label, summary.label));
    slice_unref(&encoded);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    const struct slice input = slice_borrow(at, bytes);
    struct object_place place;
    struct object_key room;
    if (object_key_parse(input, &place))
        CHECK(slice_equal(object_key(place, &room), input));
    CHECK(summary_decode(input).label.bytes <= SUMMARY_LABEL_BYTES_MAX);
    check_body(input);
    check_name(input);
    return 0;
}
