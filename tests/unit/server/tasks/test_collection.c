/* A collection of garbage beside a rescue: no piece is deleted by a name that was read after the hold was put. */
#include "server/tasks/collection.h"

#include "client/call/machine.h"
#include "client/call/object/stored.h"
#include "core/register/key_page.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { NAME_COUNT = 3, QUEUE_COUNT_MAX = 8 };

static const struct pool pool = {.shard_first = POOL_SHARD_SPAN, .shard_count = 1};

/* The names a, b and c do not exist, and each has one piece. */
static struct fake {
    unsigned hold_after;        /* the hold is put just before the name with this number is read */
    enum areg_error hold_error; /* what a look for it finds then */
    bool has_hold;
    unsigned deleted_count;
    unsigned queued_count;
    uint64_t last_id;
    struct client_done queue[QUEUE_COUNT_MAX];
} fake;

static struct slice list_pieces(struct slice prefix)
{
    uint8_t room[1024];
    struct bytes_writer writer = bytes_writer_on(room, sizeof room);
    for (unsigned i = 0; i < NAME_COUNT; i++) {
        struct object_key key;
        const struct listed_key listed = {
            .key = object_key((struct object_place){.level = OBJECT_PIECE, .name = slice_borrow(&"abc"[i], 1)}, &key),
            .tag = {.z = 1},
            .has_size = true,
            .value_bytes = 1};
        if (memcmp(listed.key.at, prefix.at, prefix.bytes) == 0)
            assert_true(key_page_put(&writer, &listed));
    }
    return writer.used_bytes > 0 ? slice_copy(slice_borrow(room, writer.used_bytes)) : (struct slice){0};
}

static struct client_done answer(const struct client_op *op)
{
    struct client_done done = {.id = ++fake.last_id, .kind = op->kind};
    if (op->is_in_shard && op->shard == MAP_SHARD) {
        assert_true(slice_equal(op->key, slice_borrow("hold/1", 6)));
        fake.has_hold &= op->kind != CLIENT_DEL;
        done.error = op->kind != CLIENT_STAT ? AREG_OK : fake.has_hold ? fake.hold_error : AREG_ENOTFOUND;
    } else if (op->kind == CLIENT_LIST) {
        done.page = list_pieces(op->key);
    } else if (op->kind == CLIENT_DEL) {
        fake.deleted_count++;
    } else {
        assert_int_equal(op->kind, CLIENT_GET);
        fake.has_hold |= (unsigned)(op->key.at[1] - 'a') == fake.hold_after;
        done.error = AREG_ENOTFOUND;
    }
    return done;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
enum areg_error __wrap_client_submit(struct client *client, uint64_t now_ns, const struct client_op *op, uint64_t *id);
enum areg_error __wrap_client_submit(struct client *client, uint64_t now_ns, const struct client_op *op, uint64_t *id)
{
    (void)client, (void)now_ns;
    fake.queue[fake.queued_count] = answer(op);
    *id = fake.queue[fake.queued_count++].id;
    return AREG_OK;
}

unsigned __wrap_client_room(const struct client *client);
unsigned __wrap_client_room(const struct client *client)
{
    (void)client;
    return QUEUE_COUNT_MAX - fake.queued_count;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static enum areg_error sweep_as_host(void)
{
    struct task task = {0};
    enum areg_error error;
    struct collection *collection = collection_create_sweep(&pool, pool.shard_first, 1);
    assert_non_null(collection);
    while (!collection_step(collection, &task, NULL, 1, &error)) {
        assert_true(fake.queued_count > 0);
        struct client_done *done = &fake.queue[--fake.queued_count];
        assert_true(collection_take(collection, 1, done));
        slice_unref(&done->page);
    }
    collection_destroy(collection);
    return error;
}

static enum areg_error collect_as_client(const char *name)
{
    static struct machine machine;
    const struct machine_time time = {.now_ns = 1};
    const struct areg_call_request request = {.kind = AREG_CALL_OBJECT_COLLECT, .key = name, .key_bytes = strlen(name)};
    const struct machine_options options = {
        .timeout_ms = 1000, .listing = {.shard_first = pool.shard_first, .shard_count = pool.shard_count}};
    assert_int_equal(machine_init(&machine, &request, &options, time), AREG_OK);
    while (machine.step.kind == MACHINE_SUBMIT) {
        const unsigned slot = machine.step.slot;
        struct client_done done = answer(&machine.step.op);
        machine_submitted(&machine);
        machine_take_done(&machine, time, slot, &done);
        slice_unref(&done.page);
    }
    assert_int_equal(machine.step.kind, MACHINE_DONE);
    const enum areg_error error = machine.result.error;
    machine_fini(&machine);
    return error;
}

static void a_rescue_that_begins_stops_the_collection_of_a_host_and_of_a_client(void **)
{
    for (unsigned is_host = 0; is_host <= 1; is_host++)
        for (unsigned count = 0; count <= NAME_COUNT; count++) {
            fake = (struct fake){.hold_after = count};
            assert_int_equal(is_host ? sweep_as_host() : collect_as_client(""),
                             count < NAME_COUNT ? AREG_EBUSY : AREG_OK);
            assert_int_equal(fake.deleted_count, count);
        }
    fake = (struct fake){.hold_after = 0};
    assert_int_equal(collect_as_client("a"), AREG_EBUSY);
    assert_int_equal(fake.deleted_count, 0);
}

static void a_hold_that_cannot_be_read_counts_as_one(void **)
{
    static const enum areg_error errors[] = {AREG_EUNAVAIL, AREG_ECORRUPT};
    for (unsigned is_host = 0; is_host <= 1; is_host++)
        for (unsigned i = 0; i < 2; i++) {
            fake = (struct fake){.hold_after = 1, .hold_error = errors[i]};
            assert_int_not_equal(is_host ? sweep_as_host() : collect_as_client(""), AREG_OK);
            assert_int_equal(fake.deleted_count, 1);
        }
}

static void only_the_collection_of_the_whole_pool_ends_a_hold(void **)
{
    fake = (struct fake){.hold_after = NAME_COUNT, .has_hold = true};
    assert_int_equal(collect_as_client("b"), AREG_OK);
    assert_true(fake.has_hold && fake.deleted_count == 1);
    assert_int_equal(collect_as_client(""), AREG_OK);
    assert_true(!fake.has_hold && fake.deleted_count == 1 + NAME_COUNT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rescue_that_begins_stops_the_collection_of_a_host_and_of_a_client),
        cmocka_unit_test(a_hold_that_cannot_be_read_counts_as_one),
        cmocka_unit_test(only_the_collection_of_the_whole_pool_ends_a_hold),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
