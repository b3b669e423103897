/* An object pool without a quorum delays neither the sweep nor the collection of another pool on the same host. */
#include "client/call/object/stored.h"
#include "core/register/lineage.h"
#include "server/tasks/task.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { DEAD, HEALTHY, POOL_COUNT };
enum { SHARD_COUNT = 64, SLOT_COUNT = POOL_COUNT * SHARD_COUNT, ENGINE_ROOM = 256 };

/* Operations in the dead pool never end. All others find nothing. */
static struct host {
    struct task_host shared;
    struct task *tasks[TASK_COUNT];
    struct map map;
    struct config_entry joined[SLOT_COUNT];
    struct config_snapshot configs;
    uint64_t now_ns;
    uint64_t last_id;
    unsigned stuck_count;
    unsigned served_count; /* operations in the healthy pool */
    unsigned queued_count;
    struct client_done queue[ENGINE_ROOM];
} host;

static uint32_t first_shard(unsigned pool)
{
    return (1 + pool) * POOL_SHARD_SPAN;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
unsigned __wrap_client_room(const struct client *client);
unsigned __wrap_client_room(const struct client *client)
{
    (void)client;
    return ENGINE_ROOM - host.stuck_count - host.queued_count;
}

enum areg_error __wrap_client_submit(struct client *client, uint64_t now_ns, const struct client_op *op, uint64_t *id);
enum areg_error __wrap_client_submit(struct client *client, uint64_t now_ns, const struct client_op *op, uint64_t *id)
{
    (void)now_ns;
    if (__wrap_client_room(client) == 0)
        return AREG_EBUSY;
    *id = ++host.last_id;
    if (shard_pool_number(op->shard) == shard_pool_number(first_shard(DEAD))) {
        host.stuck_count++;
        return AREG_OK;
    }
    host.served_count += op->shard != MAP_SHARD;
    host.queue[host.queued_count++] = (struct client_done){.id = *id,
                                                           .kind = op->kind,
                                                           .context = op->context,
                                                           .error = op->kind == CLIENT_LIST ? AREG_OK : AREG_ENOTFOUND};
    return AREG_OK;
}

const struct map *__wrap_client_map(const struct client *client);
const struct map *__wrap_client_map(const struct client *client)
{
    (void)client;
    return &host.map;
}

uint64_t __wrap_replica_beat_count(const struct replica *replica);
uint64_t __wrap_replica_beat_count(const struct replica *replica)
{
    (void)replica;
    return 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static struct store_txn *begin(enum store_mode mode)
{
    struct store_txn *txn;
    assert_int_equal(store_begin(host.shared.store, mode, &txn), AREG_OK);
    return txn;
}

static void add_task(enum task_id id, const struct task_type *type)
{
    struct task *task = host.tasks[id] = calloc(1, type->state_bytes);
    assert_non_null(task);
    *task = (struct task){.type = type, .host = &host.shared, .siblings = host.tasks};
    struct store_txn *txn = begin(STORE_READ);
    assert_int_equal(type->load(task, &(struct task_input){.configs = &host.configs}, txn), AREG_OK);
    store_abort(txn);
}

/* The host is the first member of all shards. The dead pool has the first slots. */
static int open_host(void **)
{
    world_open("repl:1", "0");
    host = (struct host){.now_ns = 1, .map.pool_count = POOL_COUNT};
    assert_int_equal(store_memory_open(&host.shared.store, &(struct store_options){.path = ""}), AREG_OK);
    for (unsigned i = 0; i < POOL_COUNT; i++)
        host.map.pools[i].pool = (struct pool){.shard_first = first_shard(i), .shard_count = SHARD_COUNT};
    for (uint32_t i = 0; i < SLOT_COUNT; i++)
        host.joined[i] = (struct config_entry){.descriptor = world.descriptors[0],
                                               .shard = first_shard(i / SHARD_COUNT) + i % SHARD_COUNT,
                                               .kind = POOL_OBJECTS,
                                               .slot = 1 + i,
                                               .is_final = true};
    host.configs = (struct config_snapshot){
        .reference_count = 1, .map = &host.map, .joined_count = SLOT_COUNT, .joined = host.joined};
    add_task(TASK_SWEEPER, &sweeper_task);
    add_task(TASK_COLLECTOR, &collector_task);
    return 0;
}

static int close_host(void **)
{
    for (struct task **task = host.tasks; task < host.tasks + TASK_COUNT; task++) {
        while (*task && task_next_effect(*task))
            task_drop_effect(*task);
        if (*task)
            (*task)->type->fini(*task);
        free(*task);
    }
    store_close(host.shared.store);
    world_close();
    return 0;
}

/* Until only the dead pool has operations. Returns how many the healthy pool has served meanwhile. */
static unsigned run(struct task *task)
{
    host.served_count = 0;
    do {
        for (unsigned i = 0; i < host.queued_count; i++)
            task->type->done(task, host.now_ns, &host.queue[i]);
        host.queued_count = 0;
        task->wake_ns = UINT64_MAX;
        struct store_txn *txn = begin(STORE_READ);
        task->type->read(task, &(struct task_turn){.now_ns = host.now_ns}, txn);
        store_abort(txn);
        task->type->step(task, NULL, host.now_ns);
    } while (host.queued_count > 0 || task->wake_ns == 0);
    return host.served_count;
}

static void each_scrub_sweeps_a_pool_beside_one_that_is_down(void **)
{
    for (unsigned i = 0; i < 3; i++) {
        host.tasks[TASK_SWEEPER]->is_asked = true;
        assert_true(run(host.tasks[TASK_SWEEPER]) >= SHARD_COUNT);
    }
    assert_in_range(host.stuck_count, 1, 4);
}

/* Store names with timers, and let these become due. All names are alike, apart from their pools. */
static void add_due_names(unsigned pool, unsigned count)
{
    static unsigned number;
    struct lineage lineage;
    lineage_init_root(&lineage, (struct tag){1, 1});
    lineage_add_attributes(&lineage, &(struct attributes){.ttl_ms = 1});
    struct store_txn *txn = begin(STORE_WRITE);
    for (unsigned i = 0; i < count; i++) {
        char key[16];
        const int key_bytes = snprintf(key, sizeof key, "%cname%u", OBJECT_KEY_NAME, number++);
        struct stored_register name = {.entry_count = 1};
        name.entries[0].entry = (struct entry){.tag = {1, 1}, .lineage = lineage_slice(&lineage), .ttl_left_ms = 1};
        const uint32_t slot = 1 + pool * SHARD_COUNT + i % SHARD_COUNT;
        assert_int_equal(store_register_put(txn, slot, slice_borrow(key, (size_t)key_bytes), &name), AREG_OK);
    }
    store_time_set(txn, store_time_ms(txn) + 10);
    assert_int_equal(store_commit(txn), AREG_OK);
}

static void due_names_are_collected_beside_a_pool_that_is_down(void **)
{
    enum { NAME_COUNT = 100 };
    add_due_names(DEAD, 2000);
    assert_int_equal(run(host.tasks[TASK_COLLECTOR]), 0);
    assert_in_range(host.stuck_count, 1, ENGINE_ROOM / 2);
    add_due_names(HEALTHY, NAME_COUNT);
    assert_in_range(run(host.tasks[TASK_COLLECTOR]), NAME_COUNT, UINT32_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_scrub_sweeps_a_pool_beside_one_that_is_down, open_host, close_host),
        cmocka_unit_test_setup_teardown(due_names_are_collected_beside_a_pool_that_is_down, open_host, close_host),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
